package ssocmd

import (
	"fmt"
	"testing"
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
