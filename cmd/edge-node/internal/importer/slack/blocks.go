package slack

import (
	"strings"

	"github.com/starling-im/starling/cmd/edge-node/internal/importer/workspace"
)

var escape = strings.NewReplacer("<", "&lt;", ">", "&gt;", "&", "&amp;").Replace

// withBlocks adds what only the blocks say. A person's text repeats the rich text blocks, but an
// integration's text is often only a summary for notifications.
func withBlocks(text string, blocks any) string {
	lines := []string{text}
	list, _ := blocks.([]any)
	for _, block := range list {
		if b, _ := block.(map[string]any); text != "" && b["type"] == "rich_text" {
			continue
		}
		if more := workspace.JoinLines(blockTexts(nil, block)...); more != text {
			lines = append(lines, more)
		}
	}
	return workspace.JoinLines(lines...)
}

// blockTexts appends the texts of a block, in Slack's markup.
func blockTexts(texts []string, block any) []string {
	switch b := block.(type) {
	case string:
		return append(texts, b)
	case []any:
		for _, child := range b {
			texts = blockTexts(texts, child)
		}
	case map[string]any:
		return elementTexts(texts, b)
	}
	return texts
}

func elementTexts(texts []string, element map[string]any) []string {
	field := func(key string) string { s, _ := element[key].(string); return escape(s) }
	switch field("type") {
	case "text", "raw_text":
		return append(texts, field("text"))
	case "link":
		return append(texts, "<"+field("url")+"|"+field("text")+">")
	case "user":
		return append(texts, "<@"+field("user_id")+">")
	case "channel":
		return append(texts, "<#"+field("channel_id")+">")
	case "broadcast":
		return append(texts, "<!"+field("range")+">")
	case "emoji":
		return append(texts, ":"+field("name")+":")
	case "rich_text_section", "rich_text_quote", "rich_text_preformatted":
		return append(texts, strings.Join(blockTexts(nil, element["elements"]), ""))
	}
	for _, key := range []string{"title", "text", "fields", "elements", "rows", "accessory", "url", "image_url", "video_url"} {
		texts = blockTexts(texts, element[key])
	}
	return texts
}
