package admin

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// Bot is a user of an app whose messages a language model writes. A zero setting
// selects its default. Answers never contain Key or Secret fields, or the values of headers,
// except for the tool secrets that PutBot has generated.
type Bot struct {
	// Name is the bot's user ID.
	Name string `json:"name"`
	// URL is the base URL of an OpenAI-compatible API, such as https://api.openai.com/v1.
	// Its query is sent with every request.
	URL    string `json:"url"`
	Model  string `json:"model"`
	System string `json:"system,omitempty"` // the system prompt
	// Key is the provider's API key. HasKey reports that one is stored; PutBot ignores it.
	Key    string `json:"key,omitempty"`
	HasKey bool   `json:"has_key"`
	// Knowledge names the knowledge bases that are searched for each question.
	Knowledge []string `json:"knowledge,omitempty"`
	// Presets are variants that a user selects by starting a message with /NAME.
	Presets map[string]BotPreset `json:"presets,omitempty"`
	// Fallback is asked if the model fails before its first token.
	Fallback *BotFallback `json:"fallback,omitempty"`
	// ContextTokens limits the prompt without the tool definitions, and MaxOutputTokens each
	// answer of the model.
	ContextTokens   int `json:"context_tokens,omitzero"`
	MaxOutputTokens int `json:"max_output_tokens,omitzero"`
	// Temperature is the sampling temperature; nil = the provider's default.
	Temperature *float64 `json:"temperature,omitempty"`
	// FirstTokenTimeout limits the wait for the first token, and SilenceTimeout for each later one.
	FirstTokenTimeout Duration `json:"first_token_timeout,omitzero"`
	SilenceTimeout    Duration `json:"silence_timeout,omitzero"`
	// MaxHops limits a chain of bot answers, counting the answer to the user.
	// With 1, the bot never answers another bot.
	MaxHops int `json:"max_hops,omitzero"`
	// AskerContextOnly leaves the messages of other users out of the prompt.
	AskerContextOnly bool `json:"asker_context_only,omitzero"`
	// Regions lists the regions whose nodes may call the provider; none = all.
	Regions []string  `json:"regions,omitempty"`
	Tools   []BotTool `json:"tools,omitempty"`
	// AutoContext derives the prompt's budget from the model's context window. ContextTokens
	// applies if the server reports none.
	AutoContext bool `json:"auto_context,omitzero"`
	// Request is added to each request to the model.
	Request *BotRequest `json:"request,omitempty"`
}

// Extended reports whether b has a setting that needs feature level 3.
func (b Bot) Extended() bool {
	return b.AutoContext || b.Request != nil || b.Fallback != nil && b.Fallback.Request != nil ||
		slices.ContainsFunc(b.Tools, func(t BotTool) bool { return len(t.Allow) > 0 })
}

// BotRequest holds what a provider needs in addition to a standard request.
type BotRequest struct {
	// Fields are set in the JSON body. A null value removes a field.
	Fields map[string]json.RawMessage `json:"fields,omitempty"`
	// Headers are HTTP headers. Each value is a secret and follows the rules of Bot.Key:
	// answers have the names with empty values.
	Headers map[string]string `json:"headers,omitempty"`
}

// BotPreset overrides some settings of a bot. An empty field keeps the bot's value.
type BotPreset struct {
	Model       string   `json:"model,omitempty"`
	System      string   `json:"system,omitempty"`
	Temperature *float64 `json:"temperature,omitempty"`
}

// BotFallback is a bot's second model. An empty URL or Model selects the bot's own.
// Without a Key, it uses the bot's key if both URLs have the same origin.
type BotFallback struct {
	URL    string `json:"url,omitempty"`
	Model  string `json:"model,omitempty"`
	Key    string `json:"key,omitempty"`
	HasKey bool   `json:"has_key"`
	// Request is added to each request to this model. Where the model uses the bot's key, it
	// also gets the bot's headers. It never gets the bot's fields.
	Request *BotRequest `json:"request,omitempty"`
}

// The types of a BotTool.
const (
	BotToolHTTP = "http" // one function behind a URL
	BotToolMCP  = "mcp"  // the tools of an MCP server
	// BotToolFunction is the onTool of the app's function that has the tool's name.
	BotToolFunction = "function"
)

// BotTool is an HTTP endpoint, an MCP server or a function that a bot's model may call.
type BotTool struct {
	Name        string `json:"name"`
	Description string `json:"description,omitempty"`
	URL         string `json:"url"`
	Type        string `json:"type,omitempty"` // BotToolHTTP (the default), BotToolMCP or BotToolFunction
	// Parameters is the JSON Schema of an HTTP tool's arguments.
	Parameters json.RawMessage `json:"parameters,omitempty"`
	// Secret authenticates the calls. HasSecret reports that one is stored; PutBot ignores it.
	// For an HTTP tool without one, PutBot generates a secret and returns it once.
	Secret    string `json:"secret,omitempty"`
	HasSecret bool   `json:"has_secret"`
	// ReadOnly tools change nothing, so they run without the asker's approval.
	ReadOnly bool `json:"read_only,omitzero"`
	// Idempotent tools honor the idempotency key, so a call with an unknown outcome is repeated.
	Idempotent bool `json:"idempotent,omitzero"`
	// Allow lists the tools of an MCP server that the bot may use, by the server's names; none = all.
	Allow []string `json:"allow,omitempty"`
}

// Duration is a time.Duration whose JSON form is a string such as "90s".
type Duration time.Duration

// String formats d like a time.Duration.
func (d Duration) String() string { return time.Duration(d).String() }

// MarshalText implements encoding.TextMarshaler.
func (d Duration) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *Duration) UnmarshalText(text []byte) error {
	parsed, err := time.ParseDuration(string(text))
	if err != nil {
		return fmt.Errorf("invalid duration %.40q: must have a unit, such as 90s or 2m", text)
	}
	*d = Duration(parsed)
	return nil
}

// The defaults of a Bot.
const (
	DefaultBotContextTokens     = 3072
	DefaultBotMaxOutputTokens   = 2048
	DefaultBotFirstTokenTimeout = Duration(2 * time.Minute) // a local server may first load the model
	DefaultBotSilenceTimeout    = Duration(30 * time.Second)
	DefaultBotMaxHops           = 3
)

// WithDefaults returns a copy of b in which defaults replace the zero settings.
func (b Bot) WithDefaults() Bot {
	b.ContextTokens = cmp.Or(b.ContextTokens, DefaultBotContextTokens)
	b.MaxOutputTokens = cmp.Or(b.MaxOutputTokens, DefaultBotMaxOutputTokens)
	b.FirstTokenTimeout = cmp.Or(b.FirstTokenTimeout, DefaultBotFirstTokenTimeout)
	b.SilenceTimeout = cmp.Or(b.SilenceTimeout, DefaultBotSilenceTimeout)
	b.MaxHops = cmp.Or(b.MaxHops, DefaultBotMaxHops)
	if b.Fallback != nil {
		fallback := *b.Fallback
		fallback.URL, fallback.Model = cmp.Or(fallback.URL, b.URL), cmp.Or(fallback.Model, b.Model)
		b.Fallback = &fallback
	}
	b.Tools = slices.Clone(b.Tools)
	for i := range b.Tools {
		b.Tools[i].Type = cmp.Or(b.Tools[i].Type, BotToolHTTP)
	}
	return b
}

// BotInfo describes a bot, with its defaults and without its keys and secrets.
type BotInfo struct {
	Bot
	// Warnings name nodes that cannot call the bot's URLs, and keys that were not kept.
	// Only PutBot sets them.
	Warnings []string `json:"warnings,omitempty"`
}

// BotsArgs are the arguments of Bots.
type BotsArgs struct {
	App   string `arg:"app"`
	After string `arg:"optional"` // the last bot of the previous page
}

// BotPage is the result of Bots.
type BotPage struct {
	Bots []BotInfo `json:"bots"`
	More bool      `json:"more,omitzero"`
}

// BotArgs name one bot.
type BotArgs struct {
	App  string `arg:"app"`
	Name string
	// Release, for DeleteBot, lets any token have the name, also that of a bot that was deleted earlier.
	Release bool `arg:"flag=release"`
}

// PutBotArgs are the arguments of PutBot.
type PutBotArgs struct {
	App string `arg:"app"`
	// Bot replaces all settings. An empty or omitted key, header or tool secret keeps the stored one,
	// unless the scheme, host or port of its URL changes.
	Bot Bot `arg:"json"`
	// ClearKeys keeps no stored key, header or tool secret.
	ClearKeys bool `arg:"flag=clear_keys"`
	// Extended should be Bot.Extended(). A node of release 0.2.0 then refuses the call,
	// instead of storing the bot without the settings that it does not know.
	Extended bool `arg:"flag=extended"`
	// TakeOver lets a new bot have the ID, and the conversations, of a user who has signed in.
	TakeOver bool `arg:"flag=take_over"`
}

// TestBotArgs are the arguments of TestBot.
type TestBotArgs struct {
	// ID identifies the test. Repeating the call with it waits for the same test.
	ID       string
	App      string `arg:"app"`
	Name     string
	Prompt   string `arg:"optional"`      // "" = a request for a short greeting, after a tool call
	Fallback bool   `arg:"flag=fallback"` // ask the fallback model
}

// BotTest is the result of TestBot.
type BotTest struct {
	// Running means that the model is still answering: repeat the call on the same node.
	Running bool   `json:"running,omitzero"`
	Node    string `json:"node"`
	Model   string `json:"model"`
	Answer  string `json:"answer"`
	// FirstTokenMs and Ms are the times until the first token and until the end.
	FirstTokenMs int64 `json:"first_token_ms"`
	Ms           int64 `json:"ms"`
	InputTokens  int   `json:"input_tokens"`
	OutputTokens int   `json:"output_tokens"`
	// Estimated means that the provider reported no token counts.
	Estimated bool   `json:"estimated,omitzero"`
	Failure   string `json:"failure,omitempty"`
	// Report is nil while the test runs, and from a node of release 0.2.0.
	Report *BotTestReport `json:"report,omitempty"`
}

// BotTestReport lists what a test has checked.
type BotTestReport struct {
	Checks []BotCheck `json:"checks"`
}

// The values of BotCheck.Status.
const (
	BotCheckOK      = "ok"
	BotCheckWarning = "warning"
	BotCheckFailed  = "failed"
)

// BotCheck is the outcome of one step of a test.
type BotCheck struct {
	Name   string `json:"name"` // such as "tool crm" or "knowledge manual"
	Status string `json:"status"`
	Detail string `json:"detail"`
}

// BotBudget shows how a bot divides its model's context window. Sizes are estimated tokens.
type BotBudget struct {
	// Window is 0 if it is unknown.
	Window int `json:"window"`
	// Tools is the size of the definitions of ToolCount tools.
	Tools     int `json:"tools"`
	ToolCount int `json:"tool_count"`
	// Output is reserved for the answer.
	Output int `json:"output"`
	// Context is the prompt's budget. The system prompt takes System, and passages at most
	// Passages. Conversation remains for the question, documents, tool results and history.
	Context      int `json:"context"`
	System       int `json:"system"`
	Passages     int `json:"passages"`
	Conversation int `json:"conversation"`
	// Warnings name tools that do not fit or are not available.
	Warnings []string `json:"warnings,omitempty"`
}

var (
	// Bots returns one page of an app's bots, ordered by name.
	Bots = Define[BotsArgs, BotPage](Spec{Name: "bots", Permission: AppRead})
	// ShowBot describes a bot.
	ShowBot = Define[BotArgs, BotInfo](Spec{Name: "bots.show", Permission: AppRead})
	// ShowBotBudget returns a bot's budget. The node asks the bot's servers for their window and tools.
	ShowBotBudget = Define[BotArgs, BotBudget](Spec{Name: "bots.budget", Permission: AppRead})
	// PutBot adds or replaces a bot. It returns once all reachable nodes have the change.
	PutBot = Define[PutBotArgs, BotInfo](Spec{Name: "bots.put", Permission: AppManage, Audit: AuditLeadingArgs, Throttled: true})
	// DeleteBot deletes a bot and describes it. Its messages remain.
	DeleteBot = Define[BotArgs, BotInfo](Spec{Name: "bots.delete", Permission: AppManage, Audit: AuditLeadingArgs, Throttled: true})
	// TestBot lets a bot answer one prompt with its tools and knowledge, outside any room. It runs
	// only read-only tools. See RunBotTest.
	TestBot = Define[TestBotArgs, BotTest](Spec{Name: "bots.test", Permission: AppManage, Audit: AuditLeadingArgs})
)

// AllBots returns all pages of an app's bots.
func AllBots(ctx context.Context, c Caller, app string) ([]BotInfo, error) {
	all, args := []BotInfo{}, BotsArgs{App: app}
	for {
		page, err := Bots.Call(ctx, c, args)
		if err != nil {
			return nil, err
		}
		if all = append(all, page.Bots...); !page.More || len(page.Bots) == 0 {
			return all, nil
		}
		args.After = all[len(all)-1].Name
	}
}

// RunBotTest calls TestBot until the test has ended. It chooses args.ID.
func RunBotTest(ctx context.Context, c Caller, args TestBotArgs) (BotTest, error) {
	args.ID = rand.Text()
	for {
		if result, err := TestBot.Call(ctx, c, args); err != nil || !result.Running {
			return result, err
		}
	}
}
