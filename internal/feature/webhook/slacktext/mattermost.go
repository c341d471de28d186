package slacktext

import "strings"

// ParseMattermost is like [ParseWebhook], but reads the payload as Mattermost does: its texts are Markdown,
// and every typed mention counts.
func ParseMattermost(payload []byte) (Post, error) {
	return parse(payload, message.mattermostMarkup)
}

func (in message) mattermostMarkup(post *Post) (string, error) {
	if err := in.prepare(post); err != nil {
		return "", err
	}
	parts := []string{post.fromMarkdown(in.Text), WithBlocks("", in.Blocks)}
	for _, a := range in.Attachments {
		a.Pretext, a.Text = post.fromMarkdown(a.Pretext), post.fromMarkdown(a.Text)
		for i, field := range a.Fields {
			a.Fields[i].Value = literal(post.fromMarkdown(string(field.Value)))
		}
		parts = append(parts, a.AppendTo(""))
	}
	return JoinLines(parts...), nil
}

// fromMarkdown returns the markup that [Markdown] turns back into the text. Only mentions, emoji and links in
// angle brackets change, and none of them in code.
func (p *Post) fromMarkdown(text string) string {
	text = p.linkTyped(text, mattermostBroadcasts)
	var out strings.Builder
	done := 0
	for _, at := range verbatim.FindAllStringIndex(text, -1) {
		out.WriteString(protectMarkdown(ReplaceEmoji(text[done:at[0]])))
		switch match := text[at[0]:at[1]]; {
		case match[0] == '`':
			out.WriteString(protectMarkdown(match))
		case match == "<!all>":
			out.WriteString("<!channel>")
		default:
			out.WriteString(match)
		}
		done = at[1]
	}
	return out.String() + protectMarkdown(ReplaceEmoji(text[done:]))
}
