package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"

	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
)

// issuer is both the state of a starling_identity_provider and the API's Issuer.
type issuer struct {
	App           string   `tfsdk:"app" json:"-"`
	Issuer        string   `tfsdk:"issuer" json:"issuer"`
	KeySet        *string  `tfsdk:"jwks_uri" json:"jwksUri"`
	Audiences     []string `tfsdk:"audiences" json:"audiences"`
	AudienceClaim *string  `tfsdk:"audience_claim" json:"audienceClaim"`
}

func newIssuer() resource.Resource {
	return &kind[issuer]{
		name: "identity_provider", ids: []string{"app", "issuer"},
		schema: schema.Schema{
			MarkdownDescription: "An identity provider whose tokens sign in an app's users. Destroying it ends their sessions.",
			Attributes: map[string]schema.Attribute{
				"app":            required("The app whose users sign in."),
				"issuer":         required("The `iss` claim of the tokens."),
				"jwks_uri":       required("The HTTPS URL of the provider's JSON Web Key Set."),
				"audiences":      requiredSet("A token must name one of these."),
				"audience_claim": optional("The claim that names the audience. Defaults to `aud`."),
			},
		},
		create: func(ctx context.Context, m *mesh, is *issuer) error {
			if err := refuseExisting(readIssuer(ctx, m, &issuer{App: is.App, Issuer: is.Issuer}), is.App, "the identity provider", is.Issuer); err != nil {
				return err
			}
			return setIssuer(ctx, m, is, nil)
		},
		read: readIssuer, update: setIssuer, check: checkIssuer,
		remove: func(ctx context.Context, m *mesh, is *issuer) error {
			return m.call(ctx, "TenantService/DeleteIssuer", fields{"app": is.App, "issuer": is.Issuer}, &struct{}{})
		},
	}
}

var keySetURL = regexp.MustCompile(`^https://.|^http://(localhost|127\.0\.0\.1|\[::1\])([:/]|$)`)

func checkIssuer(_ context.Context, _ *mesh, is, _ *issuer) error {
	switch claim := valueOf(is.AudienceClaim); {
	case !keySetURL.MatchString(*is.KeySet):
		return fmt.Errorf("invalid jwks_uri %q: must use https, or http with a loopback address", *is.KeySet)
	case len(is.Audiences) == 0:
		return errors.New("audiences is empty: list the audiences of the tokens that are meant for the chat")
	case is.AudienceClaim != nil && claim == "":
		return errors.New("audience_claim is empty: name a claim, or remove it to use aud")
	}
	return nil
}

func setIssuer(ctx context.Context, m *mesh, is, _ *issuer) error {
	return m.call(ctx, "TenantService/SetIssuer", fields{"app": is.App, "issuer": is}, &struct{}{})
}

func readIssuer(ctx context.Context, m *mesh, is *issuer) error {
	var list struct{ Issuers []issuer }
	if err := m.call(ctx, "TenantService/ListIssuers", fields{"app": is.App}, &list); err != nil {
		return err
	}
	for _, i := range list.Issuers {
		if i.Issuer == is.Issuer {
			is.KeySet, is.Audiences, is.AudienceClaim = i.KeySet, i.Audiences, optionalValue(is.AudienceClaim, i.AudienceClaim, "aud")
			return nil
		}
	}
	return errGone
}
