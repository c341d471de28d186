package main

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
)

type webhook struct {
	App      string   `tfsdk:"app" json:"-"`
	Name     string   `tfsdk:"name" json:"name"`
	URL      *string  `tfsdk:"url" json:"url"`
	Before   *bool    `tfsdk:"before_send" json:"-"`
	Kind     string   `tfsdk:"-" json:"kind"`
	Events   []string `tfsdk:"events" json:"events"`
	Batch    *int64   `tfsdk:"batch" json:"batch"`
	WithinMs *int64   `tfsdk:"within_ms" json:"withinMs"`
	Closed   *bool    `tfsdk:"closed" json:"closed"`
	Secret   *string  `tfsdk:"secret" json:"secret"`
}

const (
	heard = "HOOK_KIND_WEBHOOK"
	asked = "HOOK_KIND_BEFORE_SEND"
)

func newWebhook() resource.Resource {
	return &kind[webhook]{
		name: "webhook", ids: []string{"app", "name"}, fixed: map[string]string{"before_send": ""},
		schema: schema.Schema{
			MarkdownDescription: "A place where the backend of an app hears what happens in its rooms, or is asked before a message is said.",
			Attributes: map[string]schema.Attribute{
				"app":         required("The app whose events it hears of."),
				"name":        required("Unique in the app."),
				"url":         required("Where requests go."),
				"before_send": yes("It is asked before a message is committed, and may reject or rewrite it."),
				"events":      names("The kinds of events that it hears of, such as `message` or `offline`; all, if nothing is said."),
				"batch":       number("Requests have lists of up to so many events; 0 = one event, in no list."),
				"within_ms":   number("With `before_send`: how long it has for its answer."),
				"closed":      yes("With `before_send`: messages without an answer are refused."),
				"secret":      secret("Requests are signed with it. The mesh tells it once, so an imported webhook has none."),
			},
		},
		create: createWebhook, read: readWebhook,
		update: func(ctx context.Context, m *mesh, is, _ *webhook) error { return is.set(ctx, m, &struct{}{}) },
		remove: func(ctx context.Context, m *mesh, is *webhook) error {
			return m.call(ctx, "HookService/DeleteHook", fields{"app": is.App, "name": is.Name}, &struct{}{})
		},
	}
}

// set makes a webhook as it is to be. One that is there keeps its secret.
func (is webhook) set(ctx context.Context, m *mesh, answer any) error {
	is.Kind, is.Secret = heard, nil
	if is.Before != nil && *is.Before {
		is.Kind = asked
	}
	return m.call(ctx, "HookService/SetHook", fields{"app": is.App, "hook": is}, answer)
}

func createWebhook(ctx context.Context, m *mesh, is *webhook) error {
	there := webhook{App: is.App, Name: is.Name}
	if err := readWebhook(ctx, m, &there); !gone(err) {
		if err == nil {
			err = fmt.Errorf("app %s has a webhook %s, whose secret is known to others: import it, or delete it", is.App, is.Name)
		}
		return err
	}
	var made struct{ Secret string }
	err := is.set(ctx, m, &made)
	is.Secret = &made.Secret
	return err
}

func readWebhook(ctx context.Context, m *mesh, is *webhook) error {
	var list struct{ Hooks []webhook }
	if err := m.call(ctx, "HookService/ListHooks", fields{"app": is.App}, &list); err != nil {
		return err
	}
	for _, h := range list.Hooks {
		if h.Name != is.Name || h.Kind != heard && h.Kind != asked {
			continue
		}
		before := h.Kind == asked
		h.App, h.Before, h.Events, h.Secret = is.App, &before, all(h.Events), is.Secret
		for _, number := range []**int64{&h.Batch, &h.WithinMs} {
			if *number == nil {
				*number = new(int64)
			}
		}
		if h.Closed == nil {
			h.Closed = new(bool)
		}
		*is = h
		return nil
	}
	return errGone
}
