package slacktext

import (
	"cmp"
	"fmt"
	"strings"
	"unicode"
)

// standIn is the text that Slack gives some messages whose words are only in their blocks.
const standIn = "This message contains interactive elements."

var escape = strings.NewReplacer("<", "&lt;", ">", "&gt;", "&", "&amp;").Replace

// WithBlocks adds what only the blocks say, in Slack's markup. A person's text usually repeats the rich
// text blocks, but an integration's text is often only a summary for notifications.
func WithBlocks(text string, blocks any) string {
	list, _ := blocks.([]any)
	if text == standIn && len(list) > 0 {
		text = ""
	}
	lines := []string{text}
	for _, block := range list {
		if b, _ := block.(map[string]any); text != "" && b["type"] == "rich_text" {
			if _, repeated := skipWords(text, b); repeated {
				continue
			}
		}
		if more := JoinLines(blockTexts(nil, block)...); more != text {
			lines = append(lines, more)
		}
	}
	return JoinLines(lines...)
}

// skipWords reports whether text has the words of a rich text element in order, and returns what follows them.
func skipWords(text string, element map[string]any) (rest string, found bool) {
	if words, _ := element["text"].(string); element["type"] == "text" {
		for word := range strings.FieldsFuncSeq(words, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }) {
			if _, text, found = strings.Cut(text, word); !found {
				return "", false
			}
		}
	}
	children, _ := element["elements"].([]any)
	for _, child := range children {
		inner, _ := child.(map[string]any)
		if text, found = skipWords(text, inner); !found {
			return "", false
		}
	}
	return text, true
}

// blockTexts appends the texts of a block, in Slack's markup.
func blockTexts(texts []string, block any) []string {
	switch b := block.(type) {
	case string:
		return append(texts, b)
	case float64:
		return append(texts, numberText(b))
	case []any:
		for _, child := range b {
			texts = blockTexts(texts, child)
		}
	case map[string]any:
		if text, ok := elementText(b); ok {
			return append(texts, text)
		}
		for _, key := range textKeys(b) {
			if rows, isList := b[key].([]any); isList && key == "rows" {
				texts = rowTexts(texts, rows)
				continue
			}
			texts = blockTexts(texts, b[key])
		}
	}
	return texts
}

// elementText converts an element that is more than the sum of its parts.
func elementText(element map[string]any) (string, bool) {
	field := func(key string) string { s, _ := element[key].(string); return escape(s) }
	inner := func(key string) string { return strings.Join(blockTexts(nil, element[key]), "") }
	switch field("type") {
	case "text", "raw_text":
		return styled(field("text"), element["style"]), true
	case "raw_number":
		return cmp.Or(field("text"), inner("value")), true
	case "markdown":
		text, _ := element["text"].(string)
		return protectMarkdown(text), true
	case "plain_text":
		return escapeAngles(inner("text")), true
	case "link":
		return link(field("url"), field("text")), true
	case "button", "workflow_button":
		return link(field("url"), inner("text")), true
	case "image":
		return link(field("image_url"), cmp.Or(inner("title"), field("alt_text"))), true
	case "user":
		return "<@" + field("user_id") + ">", true
	case "channel":
		return "<#" + field("channel_id") + ">", true
	case "usergroup":
		return "<!subteam^" + field("usergroup_id") + ">", true
	case "color":
		return field("value"), true
	case "broadcast":
		return "<!" + field("range") + ">", true
	case "emoji":
		return ":" + field("name") + ":", true
	case "team":
		return "", true
	case "date":
		return field("fallback"), true
	case "header":
		return enclose(inner("text"), "*"), true
	case "rich_text_section":
		return inner("elements"), true
	case "rich_text_quote":
		return "&gt;" + strings.ReplaceAll(inner("elements"), "\n", "\n&gt;"), true
	case "rich_text_preformatted":
		return "```" + inner("elements") + "```", true
	case "rich_text_list":
		return listText(blockTexts(nil, element["elements"]), field("style") == "ordered"), true
	}
	return "", false
}

func listText(items []string, ordered bool) string {
	for i, item := range items {
		items[i] = "• " + item
		if ordered {
			items[i] = fmt.Sprintf("%d. %s", i+1, item)
		}
	}
	return JoinLines(items...)
}

func styled(text string, style any) string {
	styles, _ := style.(map[string]any)
	for _, s := range [...]struct{ name, mark string }{{"code", "`"}, {"bold", "*"}, {"italic", "_"}, {"strike", "~"}} {
		if on, _ := styles[s.name].(bool); on {
			text = enclose(text, s.mark)
		}
	}
	return text
}

// enclose puts marks around a phrase. They cannot span lines or touch the spaces at its ends.
func enclose(text, mark string) string {
	phrase := strings.TrimSpace(text)
	if phrase == "" || strings.Contains(phrase, "\n") {
		return text
	}
	return strings.Replace(text, phrase, mark+phrase+mark, 1)
}
