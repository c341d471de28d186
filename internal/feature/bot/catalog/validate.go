package catalog

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/feature/bot/llm"
	"github.com/starling-im/starling/internal/feature/bot/toolset"
	"github.com/starling-im/starling/wire"
)

// The limits of bots.
const (
	// MaxBots limits the bots of one app.
	MaxBots = 100
	// MaxBotBytes limits a bot as JSON, without its credentials, so that it fits in one answer.
	MaxBotBytes = 48 << 10

	maxNameBytes   = 64
	maxURLBytes    = 1024
	maxModelBytes  = 256
	maxSecretBytes = 4096 // a key, header or tool secret
	maxSystemBytes = 32 << 10
	maxKnowledge   = 8
	maxPresets     = 16
	maxTools       = 16
	maxRegions     = 32
	maxTokens      = 2_000_000 // context_tokens and max_output_tokens
	maxHops        = 10
	maxTemperature = 2
	minTimeout     = admin.Duration(100 * time.Millisecond)
	maxTimeout     = admin.Duration(10 * time.Minute)
)

var (
	// botName keeps names mentionable as @NAME. It also excludes the system's users, which contain a slash.
	botName = regexp.MustCompile(`^[\pL\pN_]([\pL\pM\pN_.-]*[\pL\pM\pN_])?$`)
	// baseName is the form of a knowledge base's name.
	baseName = regexp.MustCompile(`^[\pL\pM\pN_.-]+$`)
	// toolName is the form of a function name in the chat completions API.
	toolName = regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`)
	// commands are the slash commands that every bot has.
	commands = []string{"stop", "regenerate", "approve", "deny"}
)

func normalName(name string) string { return norm.NFC.String(name) }

// normalize removes differences that have no meaning.
func normalize(b admin.Bot) admin.Bot {
	b.Name = normalName(b.Name)
	for _, e := range endpoints(&b) {
		*e.secret, *e.has = strings.TrimSpace(*e.secret), false
		e.editHeaders(normalizeHeaders)
	}
	return b
}

// validate returns why a bot cannot be stored. Its errors never quote a credential.
func validate(b admin.Bot) error {
	if err := checkName("bot name", b.Name); err != nil {
		return wire.Errorf(wire.CodeBadRequest, "%v", err)
	}
	if strings.HasPrefix(b.Name, "guest-") {
		return wire.Errorf(wire.CodeBadRequest, "invalid bot name %q: names that start with \"guest-\" are reserved for guests", b.Name)
	}
	for _, check := range []func(admin.Bot) error{checkModels, checkNumbers, checkLists, checkPresets, checkTools, checkSecrets, checkRequests} {
		if err := check(b); err != nil {
			return wire.Errorf(wire.CodeBadRequest, "bot %q: %v", b.Name, err)
		}
	}
	if encoded, _ := json.Marshal(describe(b)); len(encoded) > MaxBotBytes {
		return wire.Errorf(wire.CodeTooLarge, "bot %q has %d bytes as JSON, the limit is %d", b.Name, len(encoded), MaxBotBytes)
	}
	return nil
}

func checkName(what, name string) error {
	if len(name) > maxNameBytes || !botName.MatchString(name) {
		return fmt.Errorf("invalid %s %.80q: must be 1 to %d bytes of letters, digits and '_', with '-' or '.' only inside", what, name, maxNameBytes)
	}
	return nil
}

func checkModels(b admin.Bot) error {
	if b.Model == "" {
		return errors.New("the model is required")
	}
	if err := cmp.Or(checkBaseURL(b.URL), checkVariant(admin.BotPreset{Model: b.Model, System: b.System, Temperature: b.Temperature})); err != nil {
		return err
	}
	if f := b.Fallback; f != nil {
		if f.URL == "" && f.Model == "" {
			return errors.New("the fallback needs a URL or a model")
		}
		if err := cmp.Or(checkBaseURL(cmp.Or(f.URL, b.URL)), checkVariant(admin.BotPreset{Model: f.Model})); err != nil {
			return fmt.Errorf("fallback: %w", err)
		}
	}
	return nil
}

func checkURL(rawURL string) error {
	u, err := url.Parse(rawURL)
	switch {
	case rawURL == "":
		return errors.New("the URL is required")
	case len(rawURL) > maxURLBytes:
		return fmt.Errorf("the URL has %d bytes, the limit is %d", len(rawURL), maxURLBytes)
	case strings.Contains(rawURL, "@") && (err != nil || u.User != nil || u.Host == ""):
		return errors.New("the URL must not contain a user or password: set a key instead")
	}
	return hook.ValidateURL(rawURL)
}

func checkBaseURL(rawURL string) error {
	return cmp.Or(llm.CheckQuery(rawURL), checkURL(rawURL)) // only the second error quotes the URL
}

// checkVariant checks the settings that a preset can override.
func checkVariant(p admin.BotPreset) error {
	switch t := p.Temperature; {
	case len(p.Model) > maxModelBytes || strings.ContainsFunc(p.Model, unicode.IsControl):
		return fmt.Errorf("invalid model %.80q: must have at most %d bytes and no control characters", p.Model, maxModelBytes)
	case len(p.System) > maxSystemBytes:
		return fmt.Errorf("the system prompt has %d bytes, the limit is %d", len(p.System), maxSystemBytes)
	case t != nil && !(*t >= 0 && *t <= maxTemperature):
		return fmt.Errorf("invalid temperature %v: must be from 0 to %d", *t, maxTemperature)
	}
	return nil
}

func checkNumbers(b admin.Bot) error {
	return cmp.Or(
		checkRange("context_tokens", b.ContextTokens, 1, maxTokens),
		checkRange("max_output_tokens", b.MaxOutputTokens, 1, maxTokens),
		checkRange("max_hops", b.MaxHops, 1, maxHops),
		checkRange("first_token_timeout", b.FirstTokenTimeout, minTimeout, maxTimeout),
		checkRange("silence_timeout", b.SilenceTimeout, minTimeout, maxTimeout),
	)
}

func checkRange[T int | admin.Duration](name string, value, low, high T) error {
	if value != 0 && (value < low || value > high) {
		return fmt.Errorf("invalid %s %v: must be from %v to %v, or 0 for the default", name, value, low, high)
	}
	return nil
}

func checkCount(what string, n, limit int) error {
	if n > limit {
		return fmt.Errorf("it has %d %s, the limit is %d", n, what, limit)
	}
	return nil
}

func checkLists(b admin.Bot) error {
	if err := cmp.Or(
		checkCount("knowledge bases", len(b.Knowledge), maxKnowledge), checkCount("regions", len(b.Regions), maxRegions),
		checkCount("presets", len(b.Presets), maxPresets), checkCount("tools", len(b.Tools), maxTools),
	); err != nil {
		return err
	}
	for i, name := range b.Knowledge {
		if len(name) > maxNameBytes || !baseName.MatchString(name) {
			return fmt.Errorf("invalid knowledge base %.80q: must be 1 to %d bytes of letters, digits, '-', '_' or '.'", name, maxNameBytes)
		}
		if slices.Contains(b.Knowledge[:i], name) {
			return fmt.Errorf("knowledge base %q is listed twice", name)
		}
	}
	for _, region := range b.Regions {
		if identity.CheckName("region", region) != nil {
			return fmt.Errorf("invalid region %.80q: must be letters, digits, '-', '_' or '.'", region)
		}
	}
	return nil
}

func checkPresets(b admin.Bot) error {
	for _, name := range slices.Sorted(maps.Keys(b.Presets)) {
		if err := checkName("preset name", name); err != nil {
			return err
		}
		if slices.Contains(commands, strings.ToLower(name)) {
			return fmt.Errorf("invalid preset name %q: /%[1]s is a built-in command", name)
		}
		if err := checkVariant(b.Presets[name]); err != nil {
			return fmt.Errorf("preset %q: %w", name, err)
		}
	}
	return nil
}

func checkTools(b admin.Bot) error {
	for i, t := range b.Tools {
		if !toolName.MatchString(t.Name) {
			return fmt.Errorf("invalid tool name %.80q: must be 1 to 64 ASCII letters, digits, '_' or '-'", t.Name)
		}
		if slices.ContainsFunc(b.Tools[:i], func(other admin.BotTool) bool { return other.Name == t.Name }) {
			return fmt.Errorf("tool %q is listed twice", t.Name)
		}
		if err := checkTool(t); err != nil {
			return fmt.Errorf("tool %q: %w", t.Name, err)
		}
	}
	return nil
}

func checkTool(t admin.BotTool) error {
	var schema struct{ Type string }
	switch {
	case t.Allow != nil && t.Type != admin.BotToolMCP:
		return errors.New(`only an MCP server takes "allow"`)
	case t.Allow != nil && (len(t.Allow) == 0 || len(t.Allow) > toolset.MaxTools || slices.Contains(t.Allow, "")):
		return fmt.Errorf(`"allow" must list 1 to %d names of the server's tools`, toolset.MaxTools)
	case t.Type == admin.BotToolFunction:
		if t.URL != "" || t.Secret != "" || len(t.Parameters) > 0 || t.ReadOnly || t.Idempotent {
			return errors.New("a function describes itself: set only name, type and description")
		}
		return nil
	case t.Type != "" && t.Type != admin.BotToolHTTP && t.Type != admin.BotToolMCP:
		return fmt.Errorf("invalid type %.40q: must be http, mcp or function", t.Type)
	case len(t.Parameters) == 0:
	case t.Type == admin.BotToolMCP:
		return errors.New("an MCP server describes its own parameters: remove them")
	case json.Unmarshal(t.Parameters, &schema) != nil || schema.Type != "object":
		return errors.New(`the parameters must be a JSON Schema with "type": "object"`)
	}
	if t.Type == admin.BotToolMCP && t.URL == toolset.RoomURL {
		return nil
	}
	return checkURL(t.URL)
}

// checkSecrets refuses credentials that cannot be sent in an HTTP header.
func checkSecrets(b admin.Bot) error {
	for _, e := range endpoints(&b) {
		if len(*e.secret) > maxSecretBytes {
			return fmt.Errorf("the key of %s has %d bytes, the limit is %d", e.role, len(*e.secret), maxSecretBytes)
		}
		if strings.ContainsFunc(*e.secret, func(r rune) bool { return r <= ' ' || r > '~' }) {
			return fmt.Errorf("the key of %s must be one line of ASCII characters without spaces", e.role)
		}
	}
	return nil
}
