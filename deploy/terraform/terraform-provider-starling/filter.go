package main

import (
	"context"
	"errors"

	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// filter is both the state of a starling_filter and the API's Hook.
type filter struct {
	App     string   `tfsdk:"app" json:"-"`
	Name    string   `tfsdk:"name" json:"name"`
	Kind    string   `tfsdk:"-" json:"kind"`
	Words   []string `tfsdk:"words" json:"words"`
	Domains []string `tfsdk:"domains" json:"domains"`
	Mask    *bool    `tfsdk:"mask" json:"mask"`
}

const filterKind = "HOOK_KIND_FILTER"

func newFilter() resource.Resource {
	// Lists, because the time to compare sets is quadratic.
	list := func(doc string) schema.Attribute {
		return schema.ListAttribute{Optional: true, ElementType: types.StringType, MarkdownDescription: doc}
	}
	return &kind[filter]{
		name: "filter", ids: []string{"app", "name"},
		schema: schema.Schema{
			MarkdownDescription: "A filter that rejects or masks messages with certain words or links.",
			Attributes: map[string]schema.Attribute{
				"app":     required("The app that the filter belongs to."),
				"name":    required("Unique among the app's filters and webhooks."),
				"words":   list("The blocked words. `*` before or after a word also matches it inside other words, and `!WORD` allows a word."),
				"domains": list("The blocked link domains, with their subdomains. `*` matches all links, and `!DOMAIN` allows a domain."),
				"mask":    toggle("Replaces matches with `*` instead of rejecting the message."),
			},
		},
		create: func(ctx context.Context, m *mesh, is *filter) error {
			if err := refuseExisting(readFilter(ctx, m, &filter{App: is.App, Name: is.Name}), is.App, "a filter", is.Name); err != nil {
				return err
			}
			return setFilter(ctx, m, is, nil)
		},
		read: readFilter, update: setFilter,
		check: func(_ context.Context, _ *mesh, is, _ *filter) error {
			if len(is.Words)+len(is.Domains) == 0 {
				return errors.New("a filter requires at least one word or domain")
			}
			return nil
		},
		remove: func(ctx context.Context, m *mesh, is *filter) error {
			return m.call(ctx, "HookService/DeleteHook", fields{"app": is.App, "name": is.Name}, &struct{}{})
		},
	}
}

func setFilter(ctx context.Context, m *mesh, is, _ *filter) error {
	is.Kind = filterKind
	return m.call(ctx, "HookService/SetHook", fields{"app": is.App, "hook": is}, &struct{}{})
}

func readFilter(ctx context.Context, m *mesh, is *filter) error {
	var list struct{ Hooks []filter }
	if err := m.call(ctx, "HookService/ListHooks", fields{"app": is.App}, &list); err != nil {
		return err
	}
	for _, f := range list.Hooks {
		if f.Name == is.Name && f.Kind == filterKind {
			is.Words, is.Domains, is.Mask = optionalList(is.Words, f.Words), optionalList(is.Domains, f.Domains), optionalValue(is.Mask, f.Mask, false)
			return nil
		}
	}
	return errGone
}
