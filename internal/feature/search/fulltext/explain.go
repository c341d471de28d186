package fulltext

import (
	"slices"
	"strings"
)

// Syntax is the version of the query language. Release 0.2.0 has 0.
const Syntax = 1

// Part is a word, a phrase or a filter of a query.
type Part struct {
	// Text is the part as it was written, without the minus that negates it.
	Text    string
	Negated bool
	// Filter is the name of the filter, or "".
	Filter string
	// Values are the IDs that a filter can mean, the most likely last, or else its value in lower case.
	Values []string
	// Name is the display name that the part can also mean, or "". A final * makes it a prefix.
	Name string
	// Extended means that a node with Syntax 0 would misread the part.
	Extended bool
}

// IsDate reports whether p is before:, after: or on:.
func (p Part) IsDate() bool { return p.Filter == "before" || p.Filter == "after" || p.Filter == "on" }

// sigils has the sign that people put before the ID in a filter.
var sigils = map[string]string{"from": "@", "mentions": "@", "in": "#"}

// values returns Part.Values. IDs can start with a sigil, so it stands for both readings.
func (p part) values(me string) []string {
	sigil := sigils[p.filter]
	switch id, marked := strings.CutPrefix(p.value, sigil); {
	case sigil == "":
		return []string{strings.ToLower(p.value)}
	case p.quoted:
	case sigil == "@" && strings.EqualFold(p.value, "me"):
		return []string{me}
	case marked && id != "":
		return []string{p.value, id}
	}
	return []string{p.value}
}

// Excluded returns the parts that are negated.
func (q *Query) Excluded() (texts []string) {
	for _, p := range q.Parts {
		if p.Negated {
			texts = append(texts, p.Text)
		}
	}
	return texts
}

// Contradicts reports whether the query also excludes all that p asks for.
func (q *Query) Contradicts(p Part) bool {
	return !p.Negated && slices.ContainsFunc(q.Parts, func(other Part) bool {
		// A phrase in quotes has no prefix, so "depl*" does not exclude all of depl*.
		return other.Negated && other.Filter == p.Filter && slices.Contains(other.Values, p.Values[len(p.Values)-1]) &&
			strings.HasSuffix(other.Text, "*") == strings.HasSuffix(p.Text, "*")
	})
}
