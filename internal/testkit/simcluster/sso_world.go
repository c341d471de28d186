package simcluster

import (
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
)

// SSOClient returns the arguments that register an app with the mock identity provider. A chat
// without rules admits everyone.
func SSOClient(app string, s admin.SSOSettings) admin.PutSSOArgs {
	s.Issuer, s.ClientID, s.ClientSecret, s.URLs = OidcIssuer, app, OidcSecret, []string{"https://Chat.test:443/"}
	s.Everyone = app != directory.SystemApp && len(s.Allow) == 0
	return admin.PutSSOArgs{App: app, Settings: s}
}
