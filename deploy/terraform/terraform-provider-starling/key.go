package main

import (
	"context"
	"errors"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
)

type key struct {
	App    string   `tfsdk:"app"`
	Name   string   `tfsdk:"name"`
	Scopes []string `tfsdk:"scopes"`
	Secret *string  `tfsdk:"secret"`
}

var scopes = []string{"read", "send", "manage", "act_as"}

func newKey() resource.Resource {
	return &kind[key]{
		name: "key", ids: []string{"app", "name"}, fixed: map[string]string{"scopes": ""},
		defaults: map[string]attr.Value{"scopes": stringSet(scopes...)},
		schema: schema.Schema{
			MarkdownDescription: "A key that a backend uses to sign user tokens. Any change replaces the key.",
			Attributes: map[string]schema.Attribute{
				"app":    required("The app that the key belongs to."),
				"name":   required("The `kid` header of tokens. Unique in the app."),
				"scopes": names("The scopes that its tokens can grant: `read`, `send`, `manage` and `act_as`. Defaults to all."),
				"secret": secret("The HS256 signing secret. Use it as a raw string. Returned only on creation, so an imported key has none."),
			},
		},
		create: func(ctx context.Context, m *mesh, is *key) error {
			return m.call(ctx, "AppService/CreateKey", fields{"app": is.App, "keyId": is.Name, "scopes": is.Scopes}, is)
		},
		read: readKey,
		check: func(_ context.Context, _ *mesh, is, _ *key) error {
			if is.Scopes != nil && len(is.Scopes) == 0 {
				return errors.New("scopes is empty: list some scopes, or remove it to allow all")
			}
			return eachOneOf("scope", is.Scopes, scopes...)
		},
		remove: func(ctx context.Context, m *mesh, is *key) error {
			return m.call(ctx, "AppService/DeleteKey", fields{"app": is.App, "keyId": is.Name}, &struct{}{})
		},
	}
}

func readKey(ctx context.Context, m *mesh, is *key) error {
	var list struct {
		Keys []struct {
			KeyID  string
			Scopes []string
		}
	}
	if err := m.call(ctx, "AppService/ListKeys", fields{"app": is.App}, &list); err != nil {
		return err
	}
	for _, k := range list.Keys {
		if k.KeyID == is.Name {
			is.Scopes = all(k.Scopes)
			return nil
		}
	}
	return errGone
}
