package api

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/wire"
)

func (service) ListBots(ctx context.Context, r *apiv1.ListBotsRequest) (*apiv1.ListBotsResponse, error) {
	page, err := query(ctx, admin.Bots, admin.BotsArgs{App: r.App, After: r.PageToken})
	response := new(apiv1.ListBotsResponse)
	for _, b := range page.Bots {
		response.Bots = append(response.Bots, botMessage(b))
		if page.More {
			response.NextPageToken = b.Name
		}
	}
	return response, err
}

func (service) GetBot(ctx context.Context, r *apiv1.GetBotRequest) (*apiv1.Bot, error) {
	info, err := query(ctx, admin.ShowBot, admin.BotArgs{App: r.App, Name: r.Name})
	m := botMessage(info)
	if err != nil || !r.WithBudget {
		return m, err
	}
	b, err := query(ctx, admin.ShowBotBudget, admin.BotArgs{App: r.App, Name: r.Name})
	m.Budget = &apiv1.BotBudget{
		Window: uint32(b.Window), Tools: uint32(b.Tools), ToolCount: uint32(b.ToolCount), Output: uint32(b.Output), Context: uint32(b.Context),
		System: uint32(b.System), Passages: uint32(b.Passages), Conversation: uint32(b.Conversation), Warnings: b.Warnings,
	}
	return m, err
}

func (service) SetBot(ctx context.Context, r *apiv1.SetBotRequest) (*apiv1.Bot, error) {
	b, err := botSettings(r.Bot)
	if err != nil {
		return nil, err
	}
	info, err := query(ctx, admin.PutBot, admin.PutBotArgs{
		App: r.App, Bot: b, ClearKeys: r.ClearKeys, Extended: b.Extended(), TakeOver: r.TakeOver,
	})
	return botMessage(info), err
}

func (service) DeleteBot(ctx context.Context, r *apiv1.DeleteBotRequest) (*apiv1.Bot, error) {
	info, err := query(ctx, admin.DeleteBot, admin.BotArgs{App: r.App, Name: r.Name})
	return botMessage(info), err
}

func (service) TestBot(ctx context.Context, r *apiv1.TestBotRequest) (*apiv1.TestBotResponse, error) {
	id := cmp.Or(r.TestId, rand.Text())
	t, err := query(ctx, admin.TestBot, admin.TestBotArgs{ID: id, App: r.App, Name: r.Name, Prompt: r.Prompt, Fallback: r.Fallback})
	if !t.Running {
		id = ""
	}
	var checks []*apiv1.BotCheck
	if t.Report != nil {
		for _, c := range t.Report.Checks {
			checks = append(checks, &apiv1.BotCheck{Name: c.Name, Status: c.Status, Detail: c.Detail})
		}
	}
	return &apiv1.TestBotResponse{
		TestId: id, Node: t.Node, Model: t.Model, Answer: t.Answer, FirstTokenMs: uint32(t.FirstTokenMs), TookMs: uint32(t.Ms),
		InputTokens: uint32(t.InputTokens), OutputTokens: uint32(t.OutputTokens), Estimated: t.Estimated, Failure: t.Failure, Checks: checks,
	}, err
}

func botSettings(m *apiv1.Bot) (admin.Bot, error) {
	if m == nil {
		return admin.Bot{}, wire.Errorf(wire.CodeBadRequest, "SetBot requires bot")
	}
	duration := func(ms uint32) admin.Duration { return admin.Duration(time.Duration(ms) * time.Millisecond) }
	b := admin.Bot{
		Name: m.Name, URL: m.Url, Model: m.Model, System: m.System, Key: m.Key, Knowledge: m.Knowledge, Presets: map[string]admin.BotPreset{},
		ContextTokens: int(m.ContextTokens), MaxOutputTokens: int(m.MaxOutputTokens), Temperature: m.Temperature,
		FirstTokenTimeout: duration(m.FirstTokenTimeoutMs), SilenceTimeout: duration(m.SilenceTimeoutMs),
		MaxHops: int(m.MaxHops), AskerContextOnly: m.AskerContextOnly, Regions: m.Regions, AutoContext: m.AutoContext,
	}
	var err error
	if b.Request, err = botRequest(m.RequestFields, m.RequestHeaders); err != nil {
		return b, err
	}
	for name, p := range m.Presets {
		b.Presets[name] = admin.BotPreset{Model: p.Model, System: p.System, Temperature: p.Temperature}
	}
	if f := m.Fallback; f != nil {
		b.Fallback = &admin.BotFallback{URL: f.Url, Model: f.Model, Key: f.Key}
		if b.Fallback.Request, err = botRequest(f.RequestFields, f.RequestHeaders); err != nil {
			return b, err
		}
	}
	for _, t := range m.Tools {
		if t.Parameters != "" && !json.Valid([]byte(t.Parameters)) {
			return b, wire.Errorf(wire.CodeBadRequest, "the parameters of tool %.80q are not valid JSON", t.Name)
		}
		b.Tools = append(b.Tools, admin.BotTool{
			Name: t.Name, Description: t.Description, URL: t.Url, Type: t.Type, Parameters: json.RawMessage(t.Parameters),
			Secret: t.Secret, ReadOnly: t.ReadOnly, Idempotent: t.Idempotent, Allow: t.Allow,
		})
	}
	if _, err := json.Marshal(b); err != nil {
		return b, wire.Errorf(wire.CodeBadRequest, "invalid temperature: must be a finite number")
	}
	return b, nil
}

func botMessage(b admin.BotInfo) *apiv1.Bot {
	ms := func(d admin.Duration) uint32 { return uint32(time.Duration(d).Milliseconds()) }
	m := &apiv1.Bot{
		Name: b.Name, Url: b.URL, Model: b.Model, System: b.System, HasKey: b.HasKey, Knowledge: b.Knowledge, Presets: map[string]*apiv1.BotPreset{},
		ContextTokens: uint32(b.ContextTokens), MaxOutputTokens: uint32(b.MaxOutputTokens), Temperature: b.Temperature,
		FirstTokenTimeoutMs: ms(b.FirstTokenTimeout), SilenceTimeoutMs: ms(b.SilenceTimeout),
		MaxHops: uint32(b.MaxHops), AskerContextOnly: b.AskerContextOnly, Regions: b.Regions, Warnings: b.Warnings, AutoContext: b.AutoContext,
	}
	m.RequestFields, m.RequestHeaders = botRequestParts(b.Request)
	for name, p := range b.Presets {
		m.Presets[name] = &apiv1.BotPreset{Model: p.Model, System: p.System, Temperature: p.Temperature}
	}
	if f := b.Fallback; f != nil {
		m.Fallback = &apiv1.BotFallback{Url: f.URL, Model: f.Model, HasKey: f.HasKey}
		m.Fallback.RequestFields, m.Fallback.RequestHeaders = botRequestParts(f.Request)
	}
	for _, t := range b.Tools {
		m.Tools = append(m.Tools, &apiv1.BotTool{
			Name: t.Name, Description: t.Description, Url: t.URL, Type: t.Type, Parameters: string(t.Parameters),
			Secret: t.Secret, HasSecret: t.HasSecret, ReadOnly: t.ReadOnly, Idempotent: t.Idempotent, Allow: t.Allow,
		})
	}
	return m
}

// botRequest returns nil if there are no fields and no headers.
func botRequest(fields string, headers map[string]string) (*admin.BotRequest, error) {
	r := &admin.BotRequest{Headers: headers}
	if fields != "" && json.Unmarshal([]byte(fields), &r.Fields) != nil {
		return nil, wire.Errorf(wire.CodeBadRequest, "invalid request_fields: must be a JSON object")
	}
	if len(r.Fields)+len(r.Headers) == 0 {
		return nil, nil
	}
	return r, nil
}

func botRequestParts(r *admin.BotRequest) (fields string, headers map[string]string) {
	if r == nil {
		return "", nil
	}
	if len(r.Fields) == 0 {
		return "", r.Headers
	}
	text, _ := json.Marshal(r.Fields) // they were decoded from JSON
	return string(text), r.Headers
}
