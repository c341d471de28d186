package sso

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
)

// claims are a provider's statements about a user.
type claims map[string]any

// UnmarshalJSON keeps the digits of numbers, which can be IDs.
func (c *claims) UnmarshalJSON(b []byte) error {
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()
	return d.Decode((*map[string]any)(c))
}

// find returns the claim with a name or a dotted path. Names can contain dots themselves.
func (c claims) find(path string) any {
	if value, ok := c[path]; ok {
		return value
	}
	for i := range len(path) {
		if inner, ok := c[path[:i]].(map[string]any); ok && path[i] == '.' {
			if value := claims(inner).find(path[i+1:]); value != nil {
				return value
			}
		}
	}
	return nil
}

// values returns a claim as a list of strings. An email address counts only if it is verified.
func (c claims) values(path string) (values []string) {
	if path == "email" && c.text("email_verified") != "true" && c.text("xms_edov") != "true" { // the latter is Entra's
		return nil
	}
	list, ok := c.find(path).([]any)
	if !ok {
		list = []any{c.find(path)}
	}
	for _, value := range list {
		switch value.(type) {
		case string, bool, json.Number:
			values = append(values, normalize(path, fmt.Sprint(value)))
		}
	}
	return values
}

// normalize puts an email address in lower case, as an import does. It leaves alone the two
// letters that would become the ASCII letters of someone else's address.
func normalize(claim, value string) string {
	if claim == "email" && !strings.ContainsAny(value, "\u0130\u212a") {
		return strings.ToLower(value)
	}
	return value
}

// text returns the first value of a claim, or "".
func (c claims) text(path string) string { return append(c.values(path), "")[0] }

func (c claims) match(m admin.SSOMatch) bool {
	return slices.Contains(c.values(m.Claim), normalize(m.Claim, m.Value))
}

// user returns the claim that identifies the user.
func (c claims) user(claim string) (string, error) {
	switch values := c.values(claim); {
	case len(values) == 1:
		return values[0], nil
	case claim == "email":
		return "", refused("the identity provider has no verified email address for your account. Its administrator must send email_verified: in Entra ID add the optional claims email and xms_edov, and in Authentik change the email scope mapping")
	}
	return "", refused("the identity provider must send one value in the claim %q, which identifies users", claim)
}

// omittedGroups explains a refusal if Entra ID has left out the groups, as it does above 200.
func (c claims) omittedGroups() string {
	if c.find("_claim_names.groups") == nil && c.text("hasgroups") != "true" {
		return ""
	}
	return ". The identity provider has omitted your groups because there are too many: its administrator can send only the groups that are assigned to the application"
}
