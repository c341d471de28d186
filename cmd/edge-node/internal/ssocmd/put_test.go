package ssocmd

import (
	"fmt"
	"testing"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func TestParseRole(t *testing.T) {
	for text, want := range map[string]string{
		"admin:groups=cn=ops,dc=example":                 "{{groups cn=ops,dc=example} admin }",
		"moderator@shop:https://example.com/roles=a@b:c": "{{https://example.com/roles a@b:c} moderator shop}",
		"admin@:groups=ops":                              "",
		"admin:groups=":                                  "",
		"admin":                                          "",
	} {
		if got, ok := parseRole(text); ok != (want != "") || ok && fmt.Sprint(got) != want {
			t.Errorf("%s: got %v, %v; want %q", text, got, ok, want)
		}
	}
}

func TestPutKeepsRulesOnlyForTheSameIssuer(t *testing.T) {
	stored := admin.SSOSettings{
		Issuer: "https://id.test", ClientID: "chat", Everyone: true, SiteGraceSeconds: 600, Scopes: defaultChatScopes,
		OutageGraceSeconds: 600,
	}
	for _, c := range []struct {
		issuer string
		allow  []string
		want   string
	}{
		{stored.Issuer, nil, "chat true [] 600 []"},
		{stored.Issuer, []string{"groups=staff"}, "chat false [{groups staff}] 600 []"},
		{"https://other.test", nil, " false [] 0 []"},
		{"https://other.test", []string{"everyone"}, " true [] 0 []"},
	} {
		cmd := new(cobra.Command)
		p := putFlags{settings: admin.SSOSettings{Issuer: c.issuer}, public: true, keeper: cli.NewKeeper(cmd, keptSettings...)}
		cmd.Flags().StringArrayVar(&p.allow, "allow", nil, "")
		for _, rule := range c.allow {
			cli.Must(cmd.Flags().Set("allow", rule))
		}
		if err := p.complete(nil); err != nil {
			t.Fatal(err)
		}
		p.keepStored(stored)
		s := p.settings
		if s.OutageGraceSeconds != s.SiteGraceSeconds {
			t.Errorf("%s: the outage grace is %d, want %d", c.issuer, s.OutageGraceSeconds, s.SiteGraceSeconds)
		}
		if got := fmt.Sprintf("%s %v %v %d %v", s.ClientID, s.Everyone, s.Allow, s.SiteGraceSeconds, s.Scopes); got != c.want {
			t.Errorf("%s with %q: got %q, want %q", c.issuer, c.allow, got, c.want)
		}
	}
}
