package simcluster

import "github.com/starling-im/starling/api/admin"

// SSOClient returns the arguments that register an app with the mock identity provider.
func SSOClient(app string, s admin.SSOSettings) admin.PutSSOArgs {
	s.Issuer, s.ClientID, s.ClientSecret, s.URLs = OidcIssuer, app, OidcSecret, []string{"https://Chat.test:443/"}
	return admin.PutSSOArgs{App: app, Settings: s}
}
