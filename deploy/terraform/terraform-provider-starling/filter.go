package main

import (
	"context"
	"errors"
	"slices"
	"strings"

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

	WordList   *string `tfsdk:"word_list" json:"-"`
	DomainList *string `tfsdk:"domain_list" json:"-"`
}

const filterKind = "HOOK_KIND_FILTER"

// maxListEntries limits the lists that a refresh puts into the state. The plugin framework's time
// for a list is quadratic, so that 5,000 entries take minutes.
const maxListEntries = 500

func newFilter() resource.Resource {
	list := func(doc string) schema.Attribute {
		return schema.ListAttribute{Optional: true, ElementType: types.StringType, MarkdownDescription: doc}
	}
	return &kind[filter]{
		name: "filter", ids: []string{"app", "name"},
		schema: schema.Schema{
			MarkdownDescription: "A filter that rejects or masks messages with certain words or links.",
			Attributes: map[string]schema.Attribute{
				"app":         required("The app that the filter belongs to."),
				"name":        required("Unique among the app's filters and webhooks."),
				"words":       list("The blocked words. `*` before or after a word also matches it inside other words, and `!WORD` allows a word."),
				"domains":     list("The blocked link domains, with their subdomains. `*` matches all links, and `!DOMAIN` allows a domain."),
				"word_list":   optional("More words, one per line, as from `file`. Use it for over 500 words, because long lists make plans slow."),
				"domain_list": optional("More domains, one per line."),
				"mask":        toggle("Replaces matches with `*` instead of rejecting the message."),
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
			if len(entries(is.Words, is.WordList))+len(entries(is.Domains, is.DomainList)) == 0 {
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
	hook := filter{Name: is.Name, Kind: filterKind, Mask: is.Mask, Words: entries(is.Words, is.WordList), Domains: entries(is.Domains, is.DomainList)}
	return m.call(ctx, "HookService/SetHook", fields{"app": is.App, "hook": hook}, &struct{}{})
}

// entries returns a list followed by the lines of a text that are not blank.
func entries(list []string, text *string) []string {
	list = slices.Clone(list)
	for line := range strings.Lines(strings.TrimPrefix(valueOf(text), "\ufeff")) {
		if line = strings.TrimSpace(line); line != "" {
			list = append(list, line)
		}
	}
	return list
}

// refreshEntries returns the cluster's entries, in the state's form if they are the same.
func refreshEntries(list []string, text *string, cluster []string) ([]string, *string) {
	switch {
	case slices.Equal(entries(list, text), cluster):
		return list, text
	case text != nil || len(cluster) > maxListEntries:
		return nil, new(strings.Join(cluster, "\n") + "\n")
	}
	return cluster, nil
}

func readFilter(ctx context.Context, m *mesh, is *filter) error {
	var list struct{ Hooks []filter }
	if err := m.call(ctx, "HookService/ListHooks", fields{"app": is.App}, &list); err != nil {
		return err
	}
	for _, f := range list.Hooks {
		if f.Name == is.Name && f.Kind == filterKind {
			is.Words, is.WordList = refreshEntries(is.Words, is.WordList, f.Words)
			is.Domains, is.DomainList = refreshEntries(is.Domains, is.DomainList, f.Domains)
			is.Mask = optionalValue(is.Mask, f.Mask, false)
			return nil
		}
	}
	return errGone
}
