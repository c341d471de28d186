package slacktext

import (
	"regexp"
	"strings"
)

// typedMention matches a mention without angle brackets, and the character before it.
var typedMention = regexp.MustCompile(`(^|[\s(,;*_~])@([\p{L}\p{N}](?:[\p{L}\p{N}._-]{0,78}[\p{L}\p{N}])?)`)

// outside applies convert to the parts of a text that a pattern does not match.
func outside(pattern *regexp.Regexp, text string, convert func(string) string) string {
	var out strings.Builder
	done := 0
	for _, at := range pattern.FindAllStringIndex(text, -1) {
		out.WriteString(convert(text[done:at[0]]) + text[at[0]:at[1]])
		done = at[1]
	}
	return out.String() + convert(text[done:])
}

// The typed names that mention everyone, and their markup.
var (
	slackBroadcasts      = map[string]string{"here": "<!here>", "channel": "<!channel>", "everyone": "<!everyone>"}
	mattermostBroadcasts = map[string]string{"here": "<!here>", "channel": "<!channel>", "all": "<!channel>"}
)

func (p *Post) linkNames(markup string) string { return p.linkTyped(markup, slackBroadcasts) }

// linkTyped turns typed broadcasts into Slack's markup, and adds the other typed mentions to p.Names.
func (p *Post) linkTyped(markup string, broadcasts map[string]string) string {
	return outside(verbatim, markup, func(text string) string {
		return typedMention.ReplaceAllStringFunc(text, func(found string) string {
			before, name, _ := strings.Cut(found, "@")
			if broadcast, isBroadcast := broadcasts[name]; isBroadcast {
				return before + broadcast
			}
			p.Names = append(p.Names, name)
			return found
		})
	})
}

// prepareBlocks links the names in a payload's text objects, as Slack does unless they are verbatim. It also
// turns a quote within a quote into plain text, because each level would add a mark to every line. It
// returns the number of rich text blocks.
func (p *Post) prepareBlocks(node any, inQuote bool) (richTexts int) {
	switch n := node.(type) {
	case []any:
		for _, child := range n {
			richTexts += p.prepareBlocks(child, inQuote)
		}
	case map[string]any:
		kind, _ := n["type"].(string)
		isQuote := kind == "rich_text_quote"
		if text, isText := n["text"].(string); isText && kind == "mrkdwn" && n["verbatim"] != true {
			n["text"] = p.linkNames(text)
		}
		if isQuote && inQuote {
			n["type"] = "rich_text_section"
		}
		if kind == "rich_text" {
			richTexts++
		}
		for _, child := range n {
			richTexts += p.prepareBlocks(child, inQuote || isQuote)
		}
	}
	return richTexts
}

// withoutFormatting returns markup whose marks of emphasis stay visible.
func withoutFormatting(markup string) string {
	return outside(verbatim, markup, func(text string) string {
		lines := strings.Split(text, "\n")
		for i, line := range lines {
			for _, mark := range "*~_" {
				line = markPairs(line, mark, `\`)
			}
			lines[i] = protectEmphasis(line)
		}
		return strings.Join(lines, "\n")
	})
}
