package workspace

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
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

// Card is the formatted part of an integration's message. Both systems call it an attachment.
type Card struct {
	Pretext, Title, Text, Footer, Fallback string
	Author                                 string `json:"author_name"`
	Image                                  string `json:"image_url"`
	TitleLink                              string `json:"title_link"`
	Fields                                 []struct{ Title, Value any }
}

// AppendTo adds the card's texts to a message's text.
func (c Card) AppendTo(text string) string {
	lines := []string{c.Pretext, c.Title, c.TitleLink, c.Text}
	for _, f := range c.Fields {
		if f.Value != nil {
			lines = append(lines, strings.TrimPrefix(fmt.Sprintf("%v: %v", cmp.Or(f.Title, ""), f.Value), ": "))
		}
	}
	return JoinLines(text, c.Author, cmp.Or(JoinLines(lines...), c.Fallback), c.Image, c.Footer)
}

// JoinLines joins the lines that are not empty.
func JoinLines(lines ...string) string {
	return strings.Join(slices.DeleteFunc(lines, func(s string) bool { return s == "" }), "\n")
}
