package emailcmd

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
)

func TestSetupFlags(t *testing.T) {
	for _, c := range []struct {
		stdin, want string
		change      func(*setupFlags)
	}{
		{"\ufeff pass word \r\n", `" pass word " 900 <nil>`, func(*setupFlags) {}},
		{"\n", "must hold 1 to", func(*setupFlags) {}},
		{strings.Repeat("x", maxFileBytes+1), "must hold 1 to", func(*setupFlags) {}},
		{"x", "--to with", func(s *setupFlags) { s.to = "" }},
		{"x", "or neither", func(s *setupFlags) { s.passwordFile = "" }},
		{"x", "invalid --delay", func(s *setupFlags) { s.delay = 0 }},
		{"x", "cannot read --ca-file", func(s *setupFlags) { s.caFile = t.TempDir() + "/missing" }},
	} {
		s := setupFlags{
			settings: admin.EmailSettings{From: "chat@example.com", User: "chat"},
			to:       "ops@example.com", delay: 15 * time.Minute, passwordFile: "-",
		}
		c.change(&s)
		err := s.complete(strings.NewReader(c.stdin))
		got := fmt.Sprintf("%.20q %d %v", s.settings.Password, s.settings.DelaySeconds, err)
		if !strings.Contains(got, c.want) {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}
