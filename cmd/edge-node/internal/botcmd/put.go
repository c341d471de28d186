package botcmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/textfile"
)

const putLong = `Add or change a bot. The bot is the user NAME. A new one needs --url and --model. An existing
one keeps the settings that you omit.

--url is the base URL of an OpenAI-compatible API. It usually ends in /v1, and may have a
query. A private address or plain http requires the node setting hook_networks.

Keys and headers are stored encrypted and never shown again. If you omit one, the bot keeps
the stored one, unless the scheme, host or port of the URL changes. An HTTP tool without a
secret gets a new one, which the command prints once.

--file reads the settings from a JSON file in the format of "edge-node bots show --json".
It may have comments and trailing commas. Presets and tools can be set only there, and the
file replaces all of them. Flags override the file.
Any FILE can be "-" for standard input.

The command warns if the tools do not fit in the model's context window.`

// maxFileBytes limits each file that put reads.
const maxFileBytes = 256 << 10

// putFlags are the flags of put. Those that were given override the file.
type putFlags struct {
	bot                                        admin.Bot
	fallback                                   admin.BotFallback
	temperature                                float64
	file, systemFile, keyFile, fallbackKeyFile string
	fields, headerFiles, fallbackHeaderFiles   []string
	toolSecretFiles                            []string
	clearKeys, takeOver                        bool

	keeper  *cli.Keeper
	changed func(flag string) bool
	stdin   io.Reader // nil once it was read
}

func (a *app) putCommand() *cobra.Command {
	var p putFlags
	cmd := &cobra.Command{
		Use: "put APP NAME --url BASE_URL --model MODEL", Short: "Add or change a bot", Long: putLong,
		Example: `  edge-node bots put demo helper --url http://127.0.0.1:11434/v1 --model llama3.2 --auto-context
  edge-node bots put shop support --url https://api.openai.com/v1 --model gpt-4o-mini --key-file openai.key --knowledge manual
  edge-node bots put shop support --file support.json`,
		Args: cli.RequireArgs("APP", "NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			p.changed, p.stdin = cmd.Flags().Changed, a.Stdin
			name := admin.BotArgs{App: args[0], Name: args[1]}
			stored, err := cli.Stored(cli.CallOp(cmd.Context(), a.App, admin.ShowBot, name))
			if err != nil {
				return err
			}
			b, err := p.build(args[1], stored)
			if err != nil {
				return err
			}
			p.keeper.Report(a.App)
			put := admin.PutBotArgs{App: args[0], Bot: b, ClearKeys: p.clearKeys, Extended: b.Extended(), TakeOver: p.takeOver}
			info, err := cli.CallOp(cmd.Context(), a.App, admin.PutBot, put)
			if err != nil && b.Extended() && strings.Contains(err.Error(), `"bots.put"`) && strings.Contains(err.Error(), "argument") {
				return errors.New("auto_context, request and allow need feature level 3, which the node's release lacks: upgrade the cluster")
			}
			if err != nil {
				return err
			}
			for _, warning := range info.Warnings {
				a.Warn(cli.Printable(warning))
			}
			a.warnOfMissingKnowledge(cmd.Context(), args[0], b.Knowledge)
			return a.printWithBudget(cmd.Context(), args[0], info)
		},
	}
	p.define(cmd)
	return cmd
}

// warnOfMissingKnowledge names the knowledge bases that do not exist. They may be added later.
func (a *app) warnOfMissingKnowledge(ctx context.Context, app string, names []string) {
	if len(names) == 0 {
		return
	}
	bases, err := cli.CallOp(ctx, a.App, admin.KnowledgeBases, admin.AppArgs{App: app})
	for _, name := range names {
		if err == nil && !slices.ContainsFunc(bases, func(b admin.KnowledgeBase) bool { return b.Name == name }) {
			a.Warn(fmt.Sprintf("knowledge base %q does not exist; the bot cannot answer until you run \"edge-node knowledge add\"", name))
		}
	}
}

func (p *putFlags) define(cmd *cobra.Command) {
	f, b := cmd.Flags(), &p.bot
	f.StringVar(&b.URL, "url", "", "base URL of the model server, such as https://api.openai.com/v1")
	f.StringVar(&b.Model, "model", "", "name of the model")
	f.StringVar(&b.System, "system", "", "system prompt")
	f.StringVar(&p.systemFile, "system-file", "", "file that contains the system prompt")
	f.StringVar(&p.keyFile, "key-file", "", "file that contains the provider's API key")
	f.StringSliceVar(&b.Knowledge, "knowledge", nil, "knowledge bases to search for each question")
	f.StringVar(&p.file, "file", "", "JSON file with settings, including presets and tools")
	f.StringVar(&p.fallback.URL, "fallback-url", "", "base URL of the fallback model (default: --url)")
	f.StringVar(&p.fallback.Model, "fallback-model", "", "model to ask if the first one fails before it answers")
	f.StringVar(&p.fallbackKeyFile, "fallback-key-file", "", "file that contains the API key for --fallback-url")
	f.StringArrayVar(&p.toolSecretFiles, "tool-secret-file", nil, "TOOL=FILE: file that contains the secret of a tool; repeatable")
	f.StringArrayVar(&p.fields, "field", nil, "NAME=VALUE: field for each request to the model, as JSON or text; null removes it; repeatable")
	f.StringArrayVar(&p.headerFiles, "header-file", nil, "HEADER=FILE: file that contains the value of an HTTP header for the model server; repeatable")
	f.StringArrayVar(&p.fallbackHeaderFiles, "fallback-header-file", nil, "HEADER=FILE: the same for --fallback-url")
	f.BoolVar(&b.AutoContext, "auto-context", false, "derive the prompt's budget from the model's context window, if the server reports it")
	f.BoolVar(&p.clearKeys, "clear-keys", false, "remove the stored keys, headers and tool secrets instead of keeping them")
	f.BoolVar(&p.takeOver, "take-over", false, "give a new bot the ID and the conversations of the existing user NAME")
	f.Float64Var(&p.temperature, "temperature", 0, "sampling temperature from 0 to 2 (default: the provider's)")
	f.IntVar(&b.ContextTokens, "context-tokens", admin.DefaultBotContextTokens, "token budget of the prompt without tool definitions; older messages are left out")
	f.IntVar(&b.MaxOutputTokens, "max-output-tokens", admin.DefaultBotMaxOutputTokens, "maximum tokens of one answer")
	f.DurationVar((*time.Duration)(&b.FirstTokenTimeout), "first-token-timeout", time.Duration(admin.DefaultBotFirstTokenTimeout), "how long to wait for the first token")
	f.DurationVar((*time.Duration)(&b.SilenceTimeout), "silence-timeout", time.Duration(admin.DefaultBotSilenceTimeout), "how long to wait for each later token")
	f.IntVar(&b.MaxHops, "max-hops", admin.DefaultBotMaxHops, "longest chain of bot answers; with 1, the bot never answers another bot")
	f.BoolVar(&b.AskerContextOnly, "asker-context-only", false, "leave the messages of other users out of the prompt")
	f.StringSliceVar(&b.Regions, "regions", nil, "regions whose nodes may call the provider (default: all)")
	p.keeper = cli.NewKeeper(cmd, keptSettings...)
	cli.Must(cmd.MarkFlagFilename("file", "json"))
}

// build returns the bot that the file and the flags make of the stored one, which may be nil.
func (p *putFlags) build(name string, stored *admin.BotInfo) (b admin.Bot, err error) {
	if p.changed("system") && p.changed("system-file") {
		return b, cli.Usagef("cannot use --system with --system-file")
	}
	if math.IsNaN(p.temperature) || math.IsInf(p.temperature, 0) {
		return b, cli.Usagef("invalid --temperature %v: must be from 0 to 2", p.temperature)
	}
	file := ""
	if p.changed("file") {
		if file, err = p.read("file", p.file); err != nil {
			return b, err
		}
		if b, err = parseSettings(file); err != nil {
			return b, fmt.Errorf("invalid bot settings in %s: %w", p.file, err)
		}
	}
	if stored != nil {
		p.keepStored(&b, stored.Bot, file)
	}
	b.Name = name
	p.override(&b)
	switch {
	case b.URL == "":
		return b, cli.Usagef("missing --url: pass the base URL of the model server, such as http://127.0.0.1:11434/v1")
	case b.Model == "":
		return b, cli.Usagef("missing --model: pass the name of a model that the server offers")
	case p.changed("system-file"):
		if b.System, err = p.read("system-file", p.systemFile); err != nil {
			return b, err
		}
		b.System = strings.TrimSpace(b.System)
	}
	if err := p.readRequests(&b); err != nil {
		return b, err
	}
	err = p.readSecrets(&b)
	return b, err
}

func (p *putFlags) override(b *admin.Bot) {
	fallback := cmp.Or(b.Fallback, new(admin.BotFallback))
	for flag, set := range map[string]func(){
		"url":                 func() { b.URL = p.bot.URL },
		"model":               func() { b.Model = p.bot.Model },
		"system":              func() { b.System = p.bot.System },
		"knowledge":           func() { b.Knowledge = p.bot.Knowledge },
		"temperature":         func() { b.Temperature = &p.temperature },
		"context-tokens":      func() { b.ContextTokens = p.bot.ContextTokens },
		"max-output-tokens":   func() { b.MaxOutputTokens = p.bot.MaxOutputTokens },
		"first-token-timeout": func() { b.FirstTokenTimeout = p.bot.FirstTokenTimeout },
		"silence-timeout":     func() { b.SilenceTimeout = p.bot.SilenceTimeout },
		"auto-context":        func() { b.AutoContext = p.bot.AutoContext },
		"max-hops":            func() { b.MaxHops = p.bot.MaxHops },
		"asker-context-only":  func() { b.AskerContextOnly = p.bot.AskerContextOnly },
		"regions":             func() { b.Regions = p.bot.Regions },
		"fallback-url":        func() { fallback.URL, b.Fallback = p.fallback.URL, fallback },
		"fallback-model":      func() { fallback.Model, b.Fallback = p.fallback.Model, fallback },
	} {
		if p.changed(flag) {
			set()
		}
	}
}

func (p *putFlags) readSecrets(b *admin.Bot) (err error) {
	if p.changed("key-file") {
		if b.Key, err = p.readKey("key-file", p.keyFile); err != nil {
			return err
		}
	}
	if p.changed("fallback-key-file") {
		if b.Fallback == nil {
			return cli.Usagef("--fallback-key-file requires --fallback-url or --fallback-model")
		}
		if b.Fallback.Key, err = p.readKey("fallback-key-file", p.fallbackKeyFile); err != nil {
			return err
		}
	}
	for _, arg := range p.toolSecretFiles {
		name, path, _ := strings.Cut(arg, "=")
		i := slices.IndexFunc(b.Tools, func(t admin.BotTool) bool { return t.Name == name })
		if i < 0 || path == "" {
			return cli.Usagef("invalid --tool-secret-file %q: must be TOOL=FILE, with a tool from --file or a stored one", arg)
		}
		if b.Tools[i].Secret, err = p.readKey("tool-secret-file", path); err != nil {
			return err
		}
	}
	return nil
}

// readKey reads a file that contains one key. Its errors do not quote the content.
func (p *putFlags) readKey(flag, path string) (string, error) {
	text, err := p.read(flag, path)
	if err != nil {
		return "", err
	}
	switch words := strings.Fields(text); len(words) {
	case 0:
		return "", fmt.Errorf("--%s: %s is empty", flag, path)
	case 1:
		return words[0], nil
	}
	return "", fmt.Errorf("--%s: %s must contain only the key, on one line and without spaces", flag, path)
}

// read returns the text of a file, or of standard input for "-".
func (p *putFlags) read(flag, path string) (string, error) {
	in, name := p.stdin, "standard input"
	switch {
	case path == "":
		return "", cli.Usagef("--%s needs a file name", flag)
	case path == "-" && in == nil:
		return "", cli.Usagef("--%s: only one file can be read from standard input", flag)
	case path == "-":
		p.stdin = nil
	default:
		f, err := textfile.Open(path)
		if err != nil {
			return "", fmt.Errorf("--%s: %w", flag, err)
		}
		defer f.Close()
		in, name = f, path
	}
	var text bytes.Buffer
	in, err := textfile.NewReader(name, in)
	if err == nil {
		_, err = text.ReadFrom(io.LimitReader(in, maxFileBytes+1))
	}
	if err == nil && text.Len() > maxFileBytes {
		err = fmt.Errorf("%s has more than %d bytes", name, maxFileBytes)
	}
	if err != nil {
		return "", fmt.Errorf("--%s: %w", flag, err)
	}
	return text.String(), nil
}
