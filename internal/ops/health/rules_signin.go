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
}

func (s *Service) findSignInGaps() (gaps signInGaps) {
	for _, a := range s.cfg.Cluster.State().Apps() {
		for _, i := range a.Issuers {
			if len(i.Audiences) == 0 {
				gaps.issuers = append(gaps.issuers, directory.AppIssuer{App: a.Name, Issuer: i})
			}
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
