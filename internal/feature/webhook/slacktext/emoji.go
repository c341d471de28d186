package slacktext

import (
	"cmp"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/kyokomi/emoji/v2"
)

// skinTones has Slack's and Mattermost's suffixes. Of two that end alike, the longer comes first.
var skinTones = []struct{ slack, mattermost, modifier string }{
	{"::skin-tone-3", "_medium_light_skin_tone", "\U0001F3FC"},
	{"::skin-tone-5", "_medium_dark_skin_tone", "\U0001F3FE"},
	{"::skin-tone-2", "_light_skin_tone", "\U0001F3FB"},
	{"::skin-tone-4", "_medium_skin_tone", "\U0001F3FD"},
	{"::skin-tone-6", "_dark_skin_tone", "\U0001F3FF"},
}

// Emoji returns the emoji of a short code, or ":name:" for a custom one.
func Emoji(name string) string {
	for _, tone := range skinTones {
		base := strings.TrimSuffix(strings.TrimSuffix(name, tone.slack), tone.mattermost)
		if text := emoji.CodeMap()[":"+base+":"]; base != name && text != "" {
			_, n := utf8.DecodeRuneInString(text)
			return text[:n] + tone.modifier + strings.TrimPrefix(text[n:], "\uFE0F")
		}
	}
	code := ":" + name + ":"
	if strings.HasPrefix(name, "flag-") { // computed, not listed
		return strings.TrimSpace(emoji.Emojize(code))
	}
	return cmp.Or(emoji.CodeMap()[code], code)
}

// shortCode includes a word before the code, so that 10:100:20 can be told apart.
var shortCode = regexp.MustCompile(`\w*:[a-z0-9_+-]+(::skin-tone-[2-6])?:`)

// ReplaceEmoji replaces the short codes in running text.
func ReplaceEmoji(text string) string {
	if strings.Count(text, ":") < 2 {
		return text
	}
	return shortCode.ReplaceAllStringFunc(text, func(code string) string {
		if code[0] != ':' {
			return code
		}
		return Emoji(code[1 : len(code)-1])
	})
}
