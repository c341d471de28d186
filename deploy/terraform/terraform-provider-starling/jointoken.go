package main

import (
	"context"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
)

// The API's limits for the lifetime of a token for one node, and for many.
const (
	maxTokenSeconds       = 7 * 24 * 3600
	maxSharedTokenSeconds = 5 * 366 * 24 * 3600
)

type joinToken struct {
	ID      *string `tfsdk:"id"`
	Region  *string `tfsdk:"region"`
	LifeS   *int64  `tfsdk:"life_s"`
	Many    *bool   `tfsdk:"many"`
	Signer  *bool   `tfsdk:"signer"`
	Expires *string `tfsdk:"expires"`
	Token   *string `tfsdk:"token"`
}

func newJoinToken() resource.Resource {
	return &kind[joinToken]{
		name: "join_token", ids: []string{"id"}, fixed: map[string]string{"region": "", "life_s": "", "many": "", "signer": ""},
		defaults: map[string]attr.Value{"many": off, "signer": off},
		schema: schema.Schema{
			MarkdownDescription: "A token that allows new nodes to join. An expired token is not replaced automatically, so machines that depend on it are not recreated. Use `terraform apply -replace` to create a new one.",
			Attributes: map[string]schema.Attribute{
				"region":  required("The region of the new nodes."),
				"life_s":  schema.Int64Attribute{Optional: true, MarkdownDescription: "The lifetime in seconds. Defaults to an hour. At most a week, or five years with `many`."},
				"many":    yes("Allows any number of nodes to join with the token."),
				"signer":  yes("Allows the new nodes to sign certificates for their region."),
				"id":      told("The token's ID, which is not secret."),
				"expires": told("The expiry time."),
				"token":   secret("The value for `edge-node run --token`, including a node's address after the `@`. Returned only on creation, so an imported token has none."),
			},
		},
		create: createJoinToken, read: readJoinToken,
		check: func(_ context.Context, _ *mesh, is, _ *joinToken) error {
			if valueOf(is.Many) {
				return inRange("life_s", is.LifeS, 0, maxSharedTokenSeconds)
			}
			return inRange("life_s", is.LifeS, 0, maxTokenSeconds)
		},
		remove: func(ctx context.Context, m *mesh, is *joinToken) error {
			return m.call(ctx, "MeshService/DeleteJoinToken", fields{"id": is.ID}, &struct{}{})
		},
	}
}

func createJoinToken(ctx context.Context, m *mesh, is *joinToken) error {
	var made struct{ ID, Token string }
	request := fields{"region": is.Region, "lifeS": is.LifeS, "many": is.Many, "signer": is.Signer}
	if err := m.call(ctx, "MeshService/CreateJoinToken", request, &made); err != nil {
		return err
	}
	made.Token += "@" + m.Nodes[0].Addr
	is.ID, is.Token = &made.ID, &made.Token
	return nil
}

func readJoinToken(ctx context.Context, m *mesh, is *joinToken) error {
	var list struct {
		Tokens []struct {
			ID, Region, Expires string
			Many, Signer        bool
		}
	}
	if err := m.call(ctx, "MeshService/ListJoinTokens", fields{}, &list); err != nil {
		return err
	}
	for _, t := range list.Tokens {
		if t.ID == *is.ID {
			is.Region, is.Expires, is.Many, is.Signer = &t.Region, &t.Expires, &t.Many, &t.Signer
			return nil
		}
	}
	if is.Expires != nil {
		if end, err := time.Parse(time.RFC3339, *is.Expires); err == nil && time.Now().After(end) {
			return nil // the mesh has forgotten it, as it does with those that have run out
		}
	}
	return errGone
}
