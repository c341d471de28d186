package main

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// bot is both the state of a starling_bot and the API's Bot, apart from the form of the tools.
type bot struct {
	App                 string               `tfsdk:"app" json:"-"`
	Name                string               `tfsdk:"name" json:"name"`
	URL                 *string              `tfsdk:"url" json:"url"`
	Model               *string              `tfsdk:"model" json:"model"`
	System              *string              `tfsdk:"system" json:"system"`
	Key                 *string              `tfsdk:"key" json:"key"`
	HasKey              bool                 `tfsdk:"-" json:"hasKey"`
	Knowledge           []string             `tfsdk:"knowledge" json:"knowledge"`
	Regions             []string             `tfsdk:"regions" json:"regions"`
	Temperature         *float64             `tfsdk:"temperature" json:"temperature"`
	ContextTokens       *int64               `tfsdk:"context_tokens" json:"contextTokens"`
	MaxOutputTokens     *int64               `tfsdk:"max_output_tokens" json:"maxOutputTokens"`
	FirstTokenTimeoutMs *int64               `tfsdk:"first_token_timeout_ms" json:"firstTokenTimeoutMs"`
	SilenceTimeoutMs    *int64               `tfsdk:"silence_timeout_ms" json:"silenceTimeoutMs"`
	MaxHops             *int64               `tfsdk:"max_hops" json:"maxHops"`
	AskerContextOnly    *bool                `tfsdk:"asker_context_only" json:"askerContextOnly"`
	Fallback            *botFallback         `tfsdk:"fallback" json:"fallback"`
	Presets             map[string]botPreset `tfsdk:"presets" json:"presets"`
	Tools               map[string]botTool   `tfsdk:"tools" json:"-"`
	ToolList            []botTool            `tfsdk:"-" json:"tools"`
	AutoContext         *bool                `tfsdk:"auto_context" json:"autoContext,omitempty"`
	RequestFields       *string              `tfsdk:"request_fields" json:"requestFields,omitempty"`
	RequestHeaders      map[string]string    `tfsdk:"request_headers" json:"requestHeaders,omitempty"`
	TakeOver            *bool                `tfsdk:"take_over" json:"-"`
}

type botFallback struct {
	URL            *string           `tfsdk:"url" json:"url"`
	Model          *string           `tfsdk:"model" json:"model"`
	Key            *string           `tfsdk:"key" json:"key"`
	HasKey         bool              `tfsdk:"-" json:"hasKey"`
	RequestFields  *string           `tfsdk:"request_fields" json:"requestFields,omitempty"`
	RequestHeaders map[string]string `tfsdk:"request_headers" json:"requestHeaders,omitempty"`
}

type botPreset struct {
	Model       *string  `tfsdk:"model" json:"model"`
	System      *string  `tfsdk:"system" json:"system"`
	Temperature *float64 `tfsdk:"temperature" json:"temperature"`
}

type botTool struct {
	Name        string   `tfsdk:"-" json:"name"`
	URL         *string  `tfsdk:"url" json:"url"`
	Type        *string  `tfsdk:"type" json:"type"`
	Description *string  `tfsdk:"description" json:"description"`
	Parameters  *string  `tfsdk:"parameters" json:"parameters"`
	Secret      *string  `tfsdk:"secret" json:"secret"`
	HasSecret   bool     `tfsdk:"-" json:"hasSecret"`
	ReadOnly    *bool    `tfsdk:"read_only" json:"readOnly"`
	Idempotent  *bool    `tfsdk:"idempotent" json:"idempotent"`
	Allow       []string `tfsdk:"allow" json:"allow,omitempty"`
}

func newBot() resource.Resource {
	return &kind[bot]{
		name: "bot", ids: []string{"app", "name"},
		schema: schema.Schema{
			MarkdownDescription: "A bot: a user whose messages a language model writes. The cluster never returns keys and secrets, so an imported bot has none in its state, and an update removes those that the configuration lacks.",
			Attributes:          botAttributes(),
		},
		create: createBot, read: readBot,
		update: func(ctx context.Context, m *mesh, is, _ *bot) error { return is.set(ctx, m) },
		remove: func(ctx context.Context, m *mesh, is *bot) error {
			return m.call(ctx, "BotService/DeleteBot", fields{"app": is.App, "name": is.Name}, &struct{}{})
		},
	}
}

func botAttributes() map[string]schema.Attribute {
	type attributes = map[string]schema.Attribute
	byName := func(doc string, nested attributes) schema.Attribute {
		return schema.MapNestedAttribute{Optional: true, MarkdownDescription: doc, NestedObject: schema.NestedAttributeObject{Attributes: nested}}
	}
	temperature := schema.Float64Attribute{Optional: true, MarkdownDescription: "The sampling temperature, from 0 to 2."}
	requestFields := optional("A JSON object whose fields are set in each request to this model. Use `jsonencode`.")
	requestHeaders := schema.MapAttribute{Optional: true, Sensitive: true, ElementType: types.StringType, MarkdownDescription: "HTTP headers for this model's server. They are stored like the key."}
	return attributes{
		"app":                    required("The app that the bot belongs to."),
		"name":                   required("The bot's user ID."),
		"url":                    required("The base URL of an OpenAI-compatible API."),
		"model":                  required("The name of the model."),
		"system":                 optional("The system prompt."),
		"key":                    sensitive("The provider's API key."),
		"knowledge":              optionalSet("The knowledge bases to search for each question."),
		"regions":                optionalSet("The regions whose nodes may call the provider. Defaults to all."),
		"temperature":            temperature,
		"context_tokens":         number("The token budget of the prompt, without the tool definitions."),
		"auto_context":           toggle("Derives the prompt's budget from the model's context window, if the server reports it."),
		"request_fields":         requestFields,
		"request_headers":        requestHeaders,
		"max_output_tokens":      number("The token limit of one answer."),
		"first_token_timeout_ms": number("The wait for the first token, in milliseconds."),
		"silence_timeout_ms":     number("The wait for each later token, in milliseconds."),
		"max_hops":               number("The longest chain of bot answers. With 1, the bot never answers another bot."),
		"asker_context_only":     toggle("Leaves the messages of other users out of the prompt."),
		"take_over": toggle("Gives a new bot the ID and the conversations of an existing user, " +
			"such as a bot that was deleted below feature level 8."),
		"fallback": schema.SingleNestedAttribute{Optional: true, MarkdownDescription: "The model to ask if the first one fails before it answers.", Attributes: attributes{
			"url":             optional("Defaults to the bot's URL."),
			"model":           optional("Defaults to the bot's model."),
			"key":             sensitive("Defaults to the bot's key if both models are on the same server."),
			"request_fields":  requestFields,
			"request_headers": requestHeaders,
		}},
		"presets": byName("Variants by name. A message that starts with `/NAME` selects one.", attributes{
			"model":       optional("Replaces the bot's model."),
			"system":      optional("Replaces the bot's system prompt."),
			"temperature": temperature,
		}),
		"tools": byName("The HTTP endpoints, MCP servers and functions that the model may call, by name.", attributes{
			"url":         optional("The endpoint URL. Required unless `type` is `function`."),
			"type":        optional("`http` (the default), `mcp`, or `function`, which calls the app's function of the same name."),
			"description": optional("Tells the model what the tool does."),
			"parameters":  optional("The JSON Schema of an HTTP tool's arguments. Use `jsonencode`."),
			"secret":      sensitive("Authenticates the calls. Required for an HTTP tool."),
			"read_only":   toggle("The tool changes nothing, so it runs without the asker's approval."),
			"idempotent":  toggle("The tool honors the idempotency key, so a call may be repeated."),
			"allow":       optionalSet("The tools of an MCP server that the bot may use. Defaults to all."),
		}),
	}
}

func (b bot) set(ctx context.Context, m *mesh) error {
	b.ToolList = nil
	for _, name := range slices.Sorted(maps.Keys(b.Tools)) {
		t := b.Tools[name]
		if t.Allow != nil && len(t.Allow) == 0 {
			return fmt.Errorf("tool %s: allow is empty: list some tools, or remove it to allow all", name)
		}
		// The cluster would generate another secret at each update, and the endpoint would know none of them.
		if kind := valueOf(t.Type); (kind == "" || kind == "http") && valueOf(t.Secret) == "" {
			return fmt.Errorf("tool %s: an HTTP tool needs a secret, with which its calls are signed", name)
		}
		t.Name = name
		b.ToolList = append(b.ToolList, t)
	}
	request := fields{"app": b.App, "bot": b, "clearKeys": true}
	if valueOf(b.TakeOver) { // an earlier release does not know the field
		request["takeOver"] = true
	}
	return m.call(ctx, "BotService/SetBot", request, &struct{}{})
}

func createBot(ctx context.Context, m *mesh, b *bot) error {
	if err := refuseExisting(readBot(ctx, m, &bot{App: b.App, Name: b.Name}), b.App, "a bot", b.Name); err != nil {
		return err
	}
	return b.set(ctx, m)
}

// readBot replaces the state with the cluster's bot. Where both mean the same, it keeps
// the state's form, so that the plan stays empty.
func readBot(ctx context.Context, m *mesh, state *bot) error {
	b := bot{App: state.App, TakeOver: state.TakeOver}
	if err := m.call(ctx, "BotService/GetBot", fields{"app": state.App, "name": state.Name}, &b); err != nil {
		return err
	}
	b.Key = storedSecret(state.Key, b.HasKey)
	b.System, b.AskerContextOnly = optionalValue(state.System, b.System, ""), optionalValue(state.AskerContextOnly, b.AskerContextOnly, false)
	b.AutoContext = optionalValue(state.AutoContext, b.AutoContext, false)
	b.RequestFields, b.RequestHeaders = jsonValue(state.RequestFields, b.RequestFields, "{}"), storedHeaders(state.RequestHeaders, b.RequestHeaders)
	if b.Knowledge == nil && len(state.Knowledge) == 0 {
		b.Knowledge = state.Knowledge
	}
	if b.Regions == nil && len(state.Regions) == 0 {
		b.Regions = state.Regions
	}
	if f := b.Fallback; f != nil {
		var old botFallback
		if state.Fallback != nil {
			old = *state.Fallback
		}
		f.URL, f.Model, f.Key = optionalValue(old.URL, f.URL, *b.URL), optionalValue(old.Model, f.Model, *b.Model), storedSecret(old.Key, f.HasKey)
		f.RequestFields, f.RequestHeaders = jsonValue(old.RequestFields, f.RequestFields, "{}"), storedHeaders(old.RequestHeaders, f.RequestHeaders)
	}
	for name, p := range b.Presets {
		p.Model, p.System = optionalValue(state.Presets[name].Model, p.Model, ""), optionalValue(state.Presets[name].System, p.System, "")
		b.Presets[name] = p
	}
	if b.Presets == nil && len(state.Presets) == 0 {
		b.Presets = state.Presets
	}
	if len(b.ToolList) > 0 || state.Tools != nil {
		b.Tools = map[string]botTool{}
	}
	for _, t := range b.ToolList {
		b.Tools[t.Name] = t.merged(state.Tools[t.Name])
	}
	*state = b
	return nil
}

// merged returns the cluster's tool in the form of the state's.
func (t botTool) merged(old botTool) botTool {
	t.URL = optionalValue(old.URL, t.URL, "")
	t.Type, t.Description = optionalValue(old.Type, t.Type, "http"), optionalValue(old.Description, t.Description, "")
	t.ReadOnly, t.Idempotent = optionalValue(old.ReadOnly, t.ReadOnly, false), optionalValue(old.Idempotent, t.Idempotent, false)
	t.Secret, t.Parameters = storedSecret(old.Secret, t.HasSecret), jsonValue(old.Parameters, t.Parameters, "")
	return t
}

// jsonValue is optionalValue for JSON text, which the cluster reformats.
func jsonValue(state, cluster *string, byDefault string) *string {
	cluster = optionalValue(state, cluster, byDefault)
	var before, after any
	if state != nil && json.Unmarshal([]byte(*state), &before) == nil && json.Unmarshal([]byte(*cluster), &after) == nil && reflect.DeepEqual(before, after) {
		return state
	}
	return cluster
}

// storedHeaders returns the state's headers without those that the cluster has lost.
func storedHeaders(state, stored map[string]string) map[string]string {
	kept := maps.Clone(state)
	maps.DeleteFunc(kept, func(name, value string) bool {
		_, ok := stored[http.CanonicalHeaderKey(name)]
		return !ok && value != ""
	})
	return kept
}

// optionalValue returns the cluster's value of an attribute. The default is null unless the state spells it out.
func optionalValue[T comparable](state, cluster *T, byDefault T) *T {
	switch {
	case cluster != nil && *cluster != byDefault:
		return cluster
	case state == nil:
		return nil
	}
	return &byDefault
}

// storedSecret returns the state's secret, or null if the cluster has lost it.
func storedSecret(state *string, stored bool) *string {
	if !stored && state != nil && *state != "" {
		return nil
	}
	return state
}
