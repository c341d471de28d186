// Package mention finds mentions in texts. A message stores a mention as "@" and the user's ID, so
// that it follows a change of name. Whatever shows the text to a person or a model replaces the ID.
package mention

import (
	"cmp"
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strings"

	"github.com/starling-im/starling/room"
)

// maxGuesses limits the result of Guess.
const maxGuesses = 50

var (
	codeOrSign = regexp.MustCompile("`[^`]+`|[@＠]")
	likelyID   = regexp.MustCompile(`^[\w.|:-]{0,127}\w`)
	emailID    = regexp.MustCompile(`^[\w.|:+-]{1,64}@[\w.-]{0,62}\w`)
	cutUUID    = regexp.MustCompile(`[@＠][0-9a-fA-F]{8}-[0-9a-fA-F-]{0,26}…?$`)
)

// Span is the byte range of one mention, including its sign.
type Span struct {
	User       string
	Start, End int
}

// signs yields the range of each "@" that begins a word outside code.
func signs(text string) iter.Seq2[int, int] {
	return func(yield func(int, int) bool) {
		for _, at := range codeOrSign.FindAllStringIndex(text, -1) {
			start := at[0]
			if text[start] == '`' || start > 0 && (inWord(text[start-1]) || text[start-1] == '/') {
				continue
			}
			if !yield(start, at[1]) {
				return
			}
		}
	}
}

func inWord(c byte) bool { return c == '_' || c-'0' < 10 || (c|0x20)-'a' < 26 }

// Find returns the mentions of users in a text, in order. Of two IDs that fit, the longer one wins.
func Find(text string, users []string) (spans []Span) {
	if len(users) == 0 {
		return nil
	}
	done := 0 // an ID may itself contain a sign
	for start, end := range signs(text) {
		longest := ""
		for _, user := range users {
			if rest, ok := strings.CutPrefix(text[end:], user); ok && len(user) > len(longest) && (rest == "" || !inWord(rest[0]) && rest[0] != '-') {
				longest = user
			}
		}
		if longest != "" && start >= done {
			done = end + len(longest)
			spans = append(spans, Span{longest, start, done})
		}
	}
	return spans
}

// Guess returns the words that may be mentioned IDs. Previews and forwarded copies have no list of them.
func Guess(text string) (users []string) {
	for _, end := range signs(text) {
		id := cmp.Or(emailID.FindString(text[end:]), likelyID.FindString(text[end:]))
		if id != "" && len(users) < maxGuesses && !slices.Contains(users, id) {
			users = append(users, id)
		}
	}
	return users
}

// In returns the users whose IDs in a message are shown as names.
func In(e *room.Event) []string {
	switch {
	case e.Detail == nil:
		return nil
	case e.Detail.Forward != nil:
		return Guess(e.Content)
	}
	return e.Detail.Mentions
}

// Replace puts names in place of the IDs of mentioned users. An ID without a name stays.
func Replace(text string, users []string, names map[string]string) string {
	var b strings.Builder
	at := 0
	for _, span := range Find(text, users) {
		if name := names[span.User]; name != "" {
			b.WriteString(text[at:span.Start] + "@" + name)
			at = span.End
		}
	}
	return b.String() + text[at:]
}

// TrimCut hides the rest of a UUID in which a preview ends.
func TrimCut(preview string) string { return cutUUID.ReplaceAllString(preview, "@…") }

// IsUUID reports whether an ID is a UUID, and so means nothing to people.
func IsUUID(id string) bool {
	return len(id) == 36 && id[8] == '-' && id[13] == '-' && id[18] == '-' && id[23] == '-' && strings.Trim(id, "0123456789abcdefABCDEF-") == ""
}

// Unnamed returns what stands for a user without a name: the ID, unless that is a UUID.
func Unnamed(id string) string {
	if IsUUID(id) {
		return "Unknown user"
	}
	return id
}

// Distinct numbers namesakes, so that a model does not take them for one person. No user
// gets another one's ID as a name.
func Distinct(users []string, names map[string]string) map[string]string {
	distinct, owner := map[string]string{}, map[string]string{}
	for _, user := range users {
		owner[user] = user
	}
	for _, user := range users {
		name := cmp.Or(names[user], user)
		for n := 2; cmp.Or(owner[name], user) != user; n++ {
			name = fmt.Sprintf("%s (%d)", names[user], n)
		}
		distinct[user], owner[name] = name, user
	}
	return distinct
}
