package chatcmd

import (
	"regexp"
	"slices"
	"strings"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/room"
)

// mention matches @name, but not an email address or a URL. Chinese has no spaces between words,
// so a name in Latin letters ends where they do.
var mention = regexp.MustCompile(`(?:^|[^\p{Latin}\p{N}_./@-])@([\p{Latin}\p{N}_][\p{Latin}\p{M}\p{N}_.-]*|\p{L}[\p{L}\p{M}\p{N}_.-]*)`)

// detail returns the users that the input mentions, or nil if there are none.
func (in chatInput) detail() *client.Detail {
	if in.kind != client.KindMessage && in.kind != client.KindAction || !strings.Contains(in.text, "@") {
		return nil
	}
	var users []string
	for _, match := range mention.FindAllStringSubmatch(in.text, -1) {
		name := strings.TrimRight(match[1], ".-")
		if len(name) <= room.NameBytes && len(users) < room.MentionedUsers && !slices.Contains(users, name) {
			users = append(users, name)
		}
	}
	if len(users) == 0 {
		return nil
	}
	return &client.Detail{Mentions: users}
}
