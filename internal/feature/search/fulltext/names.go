package fulltext

import (
	"slices"
	"strings"
	"unicode"

	"github.com/starling-im/starling/internal/feature/profile/mention"
)

// name returns Part.Name.
func (p part) name() string {
	name, marked := strings.CutPrefix(p.value, "@")
	switch {
	case p.filter == "" && !strings.ContainsFunc(name, unicode.IsLetter):
		return ""
	case p.filter == "" && p.quoted:
		return strings.TrimRight(name, "*")
	case p.filter == "", sigils[p.filter] == "@" && marked && !p.quoted:
		return name
	}
	return ""
}

// mentionsIn returns where a message shows a name that the term stands for.
func (t *term) mentionsIn(m *Message) []mention.Span {
	named := func(user string) bool { return slices.Contains(t.users, user) }
	if len(m.Texts) == 0 || !slices.ContainsFunc(m.Mentions, named) {
		return nil
	}
	return slices.DeleteFunc(mention.Find(m.Texts[0], m.Mentions), func(s mention.Span) bool { return !named(s.User) })
}
