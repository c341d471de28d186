package botcmd

import (
	"encoding/json"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// keptSettings are the settings that put keeps if it omits them.
var keptSettings = []string{
	"url", "model", "system", "knowledge", "fallback", "request", "auto-context", "temperature", "context-tokens",
	"max-output-tokens", "first-token-timeout", "silence-timeout", "max-hops", "asker-context-only", "regions",
	"presets", "tools",
}

// keepStored fills in the settings that neither the flags nor the file have. file is "" without --file.
func (p *putFlags) keepStored(b *admin.Bot, stored admin.Bot, file string) {
	var fields map[string]json.RawMessage
	_ = json.Unmarshal(standardJSON(file), &fields) // parseSettings has checked it
	inFile := map[string]bool{}
	for name := range fields {
		inFile[strings.ReplaceAll(strings.ToLower(name), "_", "-")] = true
	}
	// Only a file can remove tools and presets, so it has all of them.
	inFile["tools"], inFile["presets"] = file != "", file != ""

	k, s := botKeeper{p.keeper, inFile}, withoutDefaults(stored)
	keep(k, "url", &b.URL, s.URL)
	keep(k, "model", &b.Model, s.Model)
	keep(k, "system", &b.System, s.System, "system-file")
	keep(k, "knowledge", &b.Knowledge, s.Knowledge)
	keep(k, "fallback", &b.Fallback, s.Fallback)
	keep(k, "auto-context", &b.AutoContext, s.AutoContext)
	keep(k, "temperature", &b.Temperature, s.Temperature)
	keep(k, "context-tokens", &b.ContextTokens, s.ContextTokens)
	keep(k, "max-output-tokens", &b.MaxOutputTokens, s.MaxOutputTokens)
	keep(k, "first-token-timeout", &b.FirstTokenTimeout, s.FirstTokenTimeout)
	keep(k, "silence-timeout", &b.SilenceTimeout, s.SilenceTimeout)
	keep(k, "max-hops", &b.MaxHops, s.MaxHops)
	keep(k, "asker-context-only", &b.AskerContextOnly, s.AskerContextOnly)
	keep(k, "regions", &b.Regions, s.Regions)
	keep(k, "presets", &b.Presets, s.Presets)
	keep(k, "tools", &b.Tools, s.Tools)
	if s.Request != nil && len(s.Request.Fields) > 0 { // a node keeps the headers
		keep(k, "request", &b.Request, s.Request)
	}
}

type botKeeper struct {
	*cli.Keeper
	inFile map[string]bool
}

func keep[T any](k botKeeper, name string, value *T, stored T, others ...string) {
	if !k.inFile[name] {
		cli.Keep(k.Keeper, name, value, stored, others...)
	}
}

// withoutDefaults undoes admin.Bot.WithDefaults, so that a fallback on the bot's server follows a new URL.
func withoutDefaults(b admin.Bot) admin.Bot {
	d := admin.Bot{}.WithDefaults()
	dropIfEqual(&b.ContextTokens, d.ContextTokens)
	dropIfEqual(&b.MaxOutputTokens, d.MaxOutputTokens)
	dropIfEqual(&b.FirstTokenTimeout, d.FirstTokenTimeout)
	dropIfEqual(&b.SilenceTimeout, d.SilenceTimeout)
	dropIfEqual(&b.MaxHops, d.MaxHops)
	if b.Fallback != nil {
		b.Fallback = new(*b.Fallback)
		dropIfEqual(&b.Fallback.URL, b.URL)
		dropIfEqual(&b.Fallback.Model, b.Model)
	}
	return b
}

func dropIfEqual[T comparable](value *T, byDefault T) {
	if *value == byDefault {
		*value = *new(T)
	}
}
