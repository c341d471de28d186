package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
)

type webhook struct {
	App             string   `tfsdk:"app" json:"-"`
	Name            string   `tfsdk:"name" json:"name"`
	URL             *string  `tfsdk:"url" json:"url"`
	Before          *bool    `tfsdk:"before_send" json:"-"`
	Kind            string   `tfsdk:"-" json:"kind"`
	Events          []string `tfsdk:"events" json:"events"`
	Batch           *int64   `tfsdk:"batch" json:"batch"`
	WithinMs        *int64   `tfsdk:"within_ms" json:"withinMs"`
	Closed          *bool    `tfsdk:"closed" json:"closed"`
	FailOpen        *bool    `tfsdk:"fail_open" json:"failOpen"`
	FailOpenAtSites *bool    `tfsdk:"fail_open_at_sites" json:"failOpenAtSites"`
	Secret          *string  `tfsdk:"secret" json:"secret"`
}

const (
	heard = "HOOK_KIND_WEBHOOK"
	asked = "HOOK_KIND_BEFORE_SEND"
)

func newWebhook() resource.Resource {
	return &kind[webhook]{
		name: "webhook", ids: []string{"app", "name"}, fixed: map[string]string{"before_send": ""},
		defaults: map[string]attr.Value{
			"before_send": off, "events": noNames, "batch": zero, "within_ms": zero, "closed": off,
			"fail_open": off, "fail_open_at_sites": off,
		},
		schema: schema.Schema{
			MarkdownDescription: "A webhook that receives an app's room events, or a pre-send hook that checks its messages.",
			Attributes: map[string]schema.Attribute{
				"app":                required("The app that the webhook belongs to."),
				"name":               required("Unique in the app."),
				"url":                required("The endpoint URL."),
				"before_send":        yes("Makes this a pre-send hook, which can reject or rewrite a message before it is committed."),
				"events":             names("The event types to deliver, such as `message` or `offline`. Defaults to all except `offline`."),
				"batch":              number("Delivers arrays of up to this many events. If 0, delivers single events without an array."),
				"within_ms":          number("Required with `before_send`: the timeout in milliseconds, up to 5,000."),
				"closed":             yes("With `before_send`: messages wait while the hook fails, also at sites."),
				"fail_open":          yes("With `before_send`: accepts messages while the hook fails. By default they wait."),
				"fail_open_at_sites": yes("Like `fail_open`, but only at sites."),
				"secret":             secret("The secret that signs requests. Returned only on creation, so an imported webhook has none."),
			},
		},
		create: createWebhook, read: readWebhook, check: checkWebhook,
		update: func(ctx context.Context, m *mesh, is, _ *webhook) error { return is.set(ctx, m, &struct{}{}) },
		remove: func(ctx context.Context, m *mesh, is *webhook) error {
			return m.call(ctx, "HookService/DeleteHook", fields{"app": is.App, "name": is.Name}, &struct{}{})
		},
	}
}

// The API's limits for a webhook's batch, and for the timeout of a pre-send hook.
const (
	maxBatch    = 100
	maxWithinMs = 5000
)

var eventKinds = []string{
	"message", "action", "join", "leave", "create", "edit", "recall", "react", "pin", "invite", "kick", "ban", "mute", "appoint", "set",
	"expire", "delete", "describe", "offline",
}

func checkWebhook(_ context.Context, _ *mesh, is, was *webhook) error {
	if u, err := url.Parse(*is.URL); err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return errors.New("invalid url: must be an http or https URL")
	}
	before := valueOf(is.Before)
	switch {
	case was != nil && before != valueOf(was.Before):
		return nil // Terraform plans the replacement as a new resource
	case before && (len(is.Events) > 0 || valueOf(is.Batch) != 0):
		return errors.New("events and batch cannot be combined with before_send")
	case before:
		return inRange("within_ms", new(valueOf(is.WithinMs)), 1, maxWithinMs)
	case valueOf(is.WithinMs) != 0 || valueOf(is.Closed) || valueOf(is.FailOpen) || valueOf(is.FailOpenAtSites):
		return errors.New("within_ms, closed, fail_open and fail_open_at_sites require before_send")
	}
	return errors.Join(inRange("batch", is.Batch, 0, maxBatch), eachOneOf("event", is.Events, eventKinds...))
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
			err = fmt.Errorf("app %s already has a webhook %s with a different secret: import or delete it", is.App, is.Name)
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
		for _, choice := range []**bool{&h.Closed, &h.FailOpen, &h.FailOpenAtSites} {
			*choice = new(valueOf(*choice))
		}
		*is = h
		return nil
	}
	return errGone
}
