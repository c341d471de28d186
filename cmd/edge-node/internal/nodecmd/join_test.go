package nodecmd

import (
	"testing"
)

// The join address comes from the flag, else from the environment, else from the token.
func TestWhereToJoin(t *testing.T) {
	for _, c := range []struct{ flag, variable, want string }{
		{"", "", "token:1"}, {"", "variable:1", "variable:1"}, {"flag:1", "variable:1", "flag:1"},
	} {
		t.Setenv("STARLING_JOIN", c.variable)
		o := joinOptions{join: c.flag, token: invitation("sjt1", "token:1")}
		if token, err := o.parseInvitation(); token != "sjt1" || o.join != c.want || err != nil {
			t.Errorf("%+v: %q at %q, %v", c, token, o.join, err)
		}
	}
}
