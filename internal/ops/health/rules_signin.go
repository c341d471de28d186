package health

import (
	"fmt"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/shellcmd"
)

// signInGaps are the settings of earlier releases that do not say who may sign in. An upgrade or a restore
// brings them along.
type signInGaps struct {
	issuers []directory.AppIssuer
	logins  []admin.PutSSOArgs
}

func (s *Service) findSignInGaps() (gaps signInGaps) {
	for _, a := range s.cfg.Cluster.State().Apps() {
		for _, i := range a.Issuers {
			if len(i.Audiences) == 0 {
				gaps.issuers = append(gaps.issuers, directory.AppIssuer{App: a.Name, Issuer: i})
			}
		}
		if login, ok := s.cfg.LoginWithoutRule(a.Name); ok {
			gaps.logins = append(gaps.logins, admin.PutSSOArgs{App: a.Name, Settings: login})
		}
	}
	return gaps
}

func issuersWithoutAudience(c *snapshot) (findings []admin.Finding) {
	for _, i := range c.signIns.issuers {
		findings = append(findings, admin.Finding{
			Code: "issuer_without_audience", Severity: admin.SeverityCritical, Subject: "app " + i.App,
			Command: shellcmd.Format("edge-node apps issuers put %s %s %s --audience AUDIENCE",
				i.App, i.Issuer.URL, i.Issuer.KeySet),
			Summary:  fmt.Sprintf("App %s refuses all tokens of the issuer %s.", i.App, i.Issuer.URL),
			Evidence: []string{"the issuer has no audience"},
			Cause: "Only an audience tells the chat's tokens from those of other services. " +
				"Replace AUDIENCE with the aud claim of the chat's tokens.",
		})
	}
	return findings
}

func loginsWithoutRule(c *snapshot) (findings []admin.Finding) {
	for _, l := range c.signIns.logins {
		findings = append(findings, admin.Finding{
			Code: "login_without_rule", Severity: admin.SeverityWarning, Subject: "app " + l.App,
			Command: shellcmd.Format("edge-node sso put %s --app %s --secret-file FILE --allow CLAIM=VALUE",
				l.Settings.Issuer, l.App),
			Summary:  fmt.Sprintf("The single sign-on of app %s admits no new users.", l.App),
			Evidence: []string{"the login has no --allow rule"},
			Cause: "Without a rule, only users who have signed in before, or were invited or imported, can sign in. " +
				"Pass a rule such as groups=staff, or --allow everyone to admit every account of the provider. " +
				"FILE has the client secret; for a client without one, pass --public instead.",
		})
	}
	return findings
}
