package main

import (
	"context"
	"errors"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

type rule struct {
	App     string   `tfsdk:"app" json:"-"`
	Pattern string   `tfsdk:"pattern" json:"pattern"`
	Homes   []string `tfsdk:"homes" json:"homes"`
	Survive *string  `tfsdk:"survive" json:"survive"`
	Allow   []string `tfsdk:"allow" json:"allow"`
	Forbid  []string `tfsdk:"forbid" json:"forbid"`
	Transit *bool    `tfsdk:"transit" json:"transit"`

	// These are options of the request, which the cluster does not store.
	FewerCopies *bool `tfsdk:"fewer_copies" json:"-"`
	Exception   *bool `tfsdk:"exception" json:"-"`
}

func newRule() resource.Resource {
	set := func(ctx context.Context, m *mesh, is *rule) error {
		request := fields{"app": is.App, "rule": is, "fewerCopies": is.FewerCopies, "exception": is.Exception}
		return m.call(ctx, "AppService/SetRule", request, &struct{}{})
	}
	return &kind[rule]{
		name: "rule", ids: []string{"app", "pattern"},
		defaults: map[string]attr.Value{"allow": noNames, "forbid": noNames, "transit": off},
		schema: schema.Schema{
			MarkdownDescription: "A placement rule for an app's new rooms. The first matching rule applies, in creation order. Use `depends_on` to set the order. Existing rooms move only if they break `allow` or `forbid`.",
			Attributes: map[string]schema.Attribute{
				"app":     required("The app that the rule belongs to."),
				"pattern": required("A room ID, or an ID prefix followed by `*`."),
				"homes":   schema.SetAttribute{Required: true, ElementType: types.StringType, MarkdownDescription: "The regions across which the rooms are distributed."},
				"survive": text("The failure that the rooms tolerate: `node`, `region` or `none`. `survive`, `allow` and `forbid` require groups with exactly that policy. Create them with `edge-node groups add`."),
				"allow":   names("The only regions that may store the rooms."),
				"forbid":  names("The regions that must not store the rooms."),
				"transit": yes("Allows clients to connect through nodes in other regions."),

				"fewer_copies": schema.BoolAttribute{Optional: true, MarkdownDescription: "Accepts that older rooms no longer survive the failure of a node once they have moved. To use it for destroying the rule, apply it first."},
				"exception":    schema.BoolAttribute{Optional: true, MarkdownDescription: "Accepts that a narrower rule lets rooms be stored against the `allow` or `forbid` of a broader one."},
			},
		},
		create: set, read: readRule,
		check: func(_ context.Context, _ *mesh, is, _ *rule) error {
			if len(is.Homes) == 0 {
				return errors.New("homes is empty: list at least one region")
			}
			return oneOf("survive", is.Survive, "node", "region", "none")
		},
		update: func(ctx context.Context, m *mesh, is, _ *rule) error { return set(ctx, m, is) },
		remove: func(ctx context.Context, m *mesh, is *rule) error {
			request := fields{"app": is.App, "pattern": is.Pattern, "fewerCopies": is.FewerCopies}
			return m.call(ctx, "AppService/DeleteRule", request, &struct{}{})
		},
	}
}

func readRule(ctx context.Context, m *mesh, is *rule) error {
	var list struct{ Rules []rule }
	if err := m.call(ctx, "AppService/ListRules", fields{"app": is.App}, &list); err != nil {
		return err
	}
	for _, r := range list.Rules {
		if r.Pattern != is.Pattern {
			continue
		}
		r.App, r.Allow, r.Forbid = is.App, all(r.Allow), all(r.Forbid)
		r.FewerCopies, r.Exception = is.FewerCopies, is.Exception
		if r.Transit == nil {
			r.Transit = new(bool)
		}
		*is = r
		return nil
	}
	return errGone
}
