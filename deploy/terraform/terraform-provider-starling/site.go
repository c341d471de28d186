package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// siteRemovalTimeout limits the wait for a site's nodes to hand over their data.
const siteRemovalTimeout = 30 * time.Minute

type site struct {
	Name      *string    `tfsdk:"name"`
	Apps      []string   `tfsdk:"apps"`
	Nodes     *int64     `tfsdk:"nodes"`
	LifeS     *int64     `tfsdk:"life_s"`
	ChatPage  *bool      `tfsdk:"chat_page"`
	Limited   *bool      `tfsdk:"limited"`
	Exception *bool      `tfsdk:"exception"`
	Signer    *string    `tfsdk:"signer"`
	Tokens    types.List `tfsdk:"tokens"`
}

func newSite() resource.Resource {
	return &kind[site]{
		name: "site", ids: []string{"name"},
		fixed: map[string]string{"limited": "Remove the site, and add it under a new name."},
		schema: schema.Schema{
			MarkdownDescription: "An on-premises site. Destroying it moves its rooms to an ordinary region, and fails while the site is offline.",
			Attributes: map[string]schema.Attribute{
				"name":      required("The name of the site and of its region."),
				"apps":      schema.SetAttribute{Required: true, ElementType: types.StringType, MarkdownDescription: "The apps that the site serves. Apps can be added, but not removed."},
				"nodes":     schema.Int64Attribute{Optional: true, MarkdownDescription: "The number of nodes to create tokens for: 1, the default, or 3."},
				"life_s":    schema.Int64Attribute{Optional: true, MarkdownDescription: "The lifetime of the tokens in seconds. Defaults to a day. At most a week."},
				"chat_page": schema.BoolAttribute{Optional: true, MarkdownDescription: "Turns on the chat page of the apps, on all nodes. Other sites may need the page, so only `starling_app` turns it off."},
				"limited":   schema.BoolAttribute{Optional: true, MarkdownDescription: "Limits a new site to its own rooms and users. It cannot be changed later."},
				"exception": schema.BoolAttribute{Optional: true, MarkdownDescription: "Exempts the site's rooms from the apps' residency rules. Without it, the site cannot get an app whose residency rule covers them."},
				"signer":    schema.StringAttribute{Optional: true, Sensitive: true, MarkdownDescription: "The output of `edge-node sites signer`. Required to create the site. A removed site needs a new one."},
				"tokens": schema.ListAttribute{Computed: true, Sensitive: true, ElementType: types.StringType,
					MarkdownDescription: "A value for `edge-node sites join --token` for each node that the site lacked. Changing `nodes` or `life_s` creates new ones."},
			},
		},
		create: addSite, read: readSite, remove: removeSite, check: checkSite, warn: warnOfChatPage,
		update: func(ctx context.Context, m *mesh, is, _ *site) error {
			planned := is.Tokens
			err := addSite(ctx, m, is)
			if !planned.IsUnknown() {
				is.Tokens = planned
			}
			return err
		},
		replan: func(plan, was attributes) error {
			if !plan["nodes"].Equal(was["nodes"]) || !plan["life_s"].Equal(was["life_s"]) {
				plan["tokens"] = tftypes.NewValue(plan["tokens"].Type(), tftypes.UnknownValue)
			}
			return nil
		},
	}
}

func warnOfChatPage(plan, was attributes, diags *diag.Diagnostics) {
	on := tftypes.NewValue(tftypes.Bool, true)
	if was["chat_page"].Equal(on) && (len(plan) == 0 || plan["chat_page"].IsKnown() && !plan["chat_page"].Equal(on)) {
		diags.AddWarning("The chat page of the site's apps stays on",
			"It is a setting of each app, and other sites may need it. To turn it off, set chat_page = false in the starling_app.")
	}
}

func checkSite(_ context.Context, _ *mesh, is, was *site) error {
	if n := valueOf(is.Nodes); n != 0 && n != 1 && n != 3 {
		return fmt.Errorf("invalid nodes %d: must be 1 or 3", n)
	}
	if was != nil && *is.Name == *was.Name {
		for _, app := range was.Apps {
			if !slices.Contains(is.Apps, app) {
				return fmt.Errorf("app %s cannot be removed from site %s: apps can only be added", app, *is.Name)
			}
		}
	} else if was != nil && (is.Signer == nil || *is.Signer == valueOf(was.Signer)) {
		return fmt.Errorf("a new name replaces site %s, and site %s needs its own signer", *was.Name, *is.Name)
	}
	_, err := is.signer()
	return errors.Join(err, inRange("life_s", is.LifeS, 0, maxTokenSeconds))
}

func (is *site) signer() (signer map[string]string, _ error) {
	if is.Signer != nil && json.Unmarshal([]byte(*is.Signer), &signer) != nil {
		return nil, errors.New("signer must be the output of `edge-node sites signer`")
	}
	return signer, nil
}

func addSite(ctx context.Context, m *mesh, is *site) error {
	signer, err := is.signer()
	if err != nil {
		return err
	}
	var added struct{ Tokens []string }
	err = m.call(ctx, "SiteService/AddSite", fields{
		"site": is.Name, "apps": is.Apps, "nodes": is.Nodes, "lifeS": is.LifeS, "chatPage": is.ChatPage, "limited": is.Limited,
		"signerChain": signer["signer_chain"], "signerKey": signer["signer_key"], "exception": is.Exception,
	}, &added)
	tokens := []attr.Value{}
	for _, token := range added.Tokens {
		tokens = append(tokens, types.StringValue(token+"@"+m.Nodes[0].Addr))
	}
	is.Tokens = types.ListValueMust(types.StringType, tokens)
	return err
}

type siteState struct {
	State   string
	Apps    []string
	Limited bool
}

func readSite(ctx context.Context, m *mesh, is *site) error {
	var list struct{ Sites []siteState }
	if err := m.call(ctx, "SiteService/ListSites", fields{"site": is.Name}, &list); err != nil {
		return err
	}
	if len(list.Sites) != 1 || list.Sites[0].State == "removed" || list.Sites[0].State == "stolen" {
		return errGone
	}
	is.Apps = all(list.Sites[0].Apps)
	// Null, unlike false, lets the configuration drop the attribute. It is never set to true here:
	// a site that is added again stays limited, and Terraform replaces a new site that differs from its plan.
	if valueOf(is.Limited) && !list.Sites[0].Limited {
		is.Limited = nil
	}
	return nil
}

func removeSite(ctx context.Context, m *mesh, is *site) error {
	poll := time.NewTicker(time.Second)
	defer poll.Stop()
	for deadline := time.Now().Add(siteRemovalTimeout); time.Now().Before(deadline); <-poll.C {
		var removed struct{ Site siteState }
		if err := m.call(ctx, "SiteService/RemoveSite", fields{"site": is.Name}, &removed); err != nil || removed.Site.State != "removing" {
			return err
		}
	}
	return fmt.Errorf("the site is still handing over its data after %v: apply again to continue", siteRemovalTimeout)
}
