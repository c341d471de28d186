package residency

import (
	"strings"
	"testing"

	"github.com/starling-im/starling/directory"
)

// parseRules reads rules such as "eu/*=fra,ams", where the regions are the allowed ones. "!" marks ForHomes.
func parseRules(text string) (rules []directory.Rule) {
	for field := range strings.FieldsSeq(text) {
		field, forHomes := strings.CutSuffix(field, "!")
		pattern, allow, restricted := strings.Cut(field, "=")
		rule := directory.Rule{Pattern: pattern, ForHomes: forHomes}
		if restricted {
			rule.Allow = strings.Split(allow, ",")
		}
		rules = append(rules, rule)
	}
	return rules
}

func TestCheckRules(t *testing.T) {
	for _, c := range []struct{ accepted, rules, want string }{
		{"", "eu/*=fra us/*=iad *", ""},
		{"", "eu/de/*=fra eu/*=ams,fra", ""},
		{"", "eu/x eu/*=fra", "eu/x over eu/*"},
		{"", "eu/x=iad eu/*=fra", "eu/x over eu/*"},
		{"", "eu/* eu/x=fra", "eu/* hides eu/x"},
		{"", "us/x us/*=iad eu/* eu/x=fra", "eu/* hides eu/x"},
		{"", "*=fra eu/*", ""},
		{"", "us/*=iad *=fra!", ""},
		{"", "us/* *=fra!", "us/* over *"},
		{"us/*=iad *=fra", "us/x=iad us/*=iad *=fra", ""},
		{"us/*=iad *=fra", "us/* *=fra", "us/* over *"},
	} {
		got := ""
		if found := CheckRules(parseRules(c.rules), parseRules(c.accepted)); found != nil {
			verb := map[bool]string{true: " hides ", false: " over "}[found.Hides()]
			got = found.Applied.Pattern + verb + found.Overridden.Pattern
		}
		if got != c.want {
			t.Errorf("%q after %q: got %q, want %q", c.rules, c.accepted, got, c.want)
		}
	}
}
