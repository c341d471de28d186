// Package slacktext converts Slack's markup, attachments and blocks to Markdown, for incoming webhooks
// and for the import of exports.
package slacktext

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"
)

// The limits of one payload. The caller limits its size.
const (
	maxAttachments = 100 // as in Slack
	maxDepth       = 32  // each level of nested blocks copies their text
	maxRichTexts   = 200 // each is compared with a text; Slack allows 50 blocks
)

// The errors of ParseWebhook. Each text is Slack's answer, which has the status 400.
var (
	ErrInvalidPayload     = errors.New("invalid_payload")
	ErrNoText             = errors.New("no_text")
	ErrTooManyAttachments = errors.New("too_many_attachments")
)

// Post is the message of an incoming webhook.
type Post struct {
	Text     string // Markdown, of any length
	Username string // the name that the sender asks for
	// Mentions has the distinct IDs in <@ID>, in any number. They need not be valid user IDs.
	Mentions []string
	// Names has the distinct typed mentions that the sender wants to be resolved. Text has "@" before them.
	Names    []string
	Channel  string // the channel that the sender names
	Color    string // as #rrggbb, or ""
	Everyone bool   // the text has <!channel>, <!everyone> or <!here>
	Here     bool   // it has only the last of these
}

// message is the JSON of a payload.
type message struct {
	Text, Username string
	Blocks         []any
	Attachments    []Attachment
	Channel, Parse literal
	LinkNames      literal `json:"link_names"`
	Mrkdwn         literal
}

// prepare calls prepareBlocks for all of a message's blocks.
func (in message) prepare(post *Post) error {
	richTexts := post.prepareBlocks(in.Blocks, false)
	for _, attachment := range in.Attachments {
		richTexts += post.prepareBlocks(attachment.Blocks, false)
	}
	if richTexts > maxRichTexts {
		return ErrInvalidPayload
	}
	return nil
}

// markup returns all texts of a message in Slack's markup, and adds their typed mentions to post.
func (in message) markup(post *Post) (string, error) {
	if err := in.prepare(post); err != nil {
		return "", err
	}
	if in.Mrkdwn == "false" {
		in.Text = withoutFormatting(in.Text)
	}
	link := func(markup string) string { return markup }
	if in.LinkNames == "1" || in.LinkNames == "true" || in.Parse == "full" {
		link = post.linkNames
	}
	parts := []string{WithBlocks("", in.Blocks)}
	if parts[0] == "" { // beside blocks, Slack does not show the text
		parts[0] = link(in.Text)
	}
	for _, attachment := range in.Attachments {
		parts = append(parts, link(attachment.AppendTo("")))
	}
	return JoinLines(parts...), nil
}

var (
	// namedColors are Slack's, most severe first.
	namedColors = []struct{ name, value string }{{"danger", "#a30200"}, {"warning", "#daa038"}, {"good", "#2eb886"}}
	hexColor    = regexp.MustCompile(`^#?([0-9a-f]{3}|[0-9a-f]{6})$`)
)

// color returns the most severe of the attachments' named colours, or else the first colour.
func (in message) color() string {
	colorOf := func(a Attachment) string { return strings.ToLower(strings.TrimSpace(string(a.Color))) }
	for _, named := range namedColors {
		if slices.ContainsFunc(in.Attachments, func(a Attachment) bool { return colorOf(a) == named.name }) {
			return named.value
		}
	}
	for _, a := range in.Attachments {
		match := hexColor.FindStringSubmatch(colorOf(a))
		if match == nil {
			continue
		}
		if d := match[1]; len(d) == 3 {
			return string([]byte{'#', d[0], d[0], d[1], d[1], d[2], d[2]})
		}
		return "#" + match[1]
	}
	return ""
}

// ParseWebhook converts the JSON payload of an incoming webhook; see also [RepairJSON].
func ParseWebhook(payload []byte) (Post, error) { return parse(payload, message.markup) }

func parse(payload []byte, markupOf func(message, *Post) (string, error)) (Post, error) {
	var in message
	if payload = RepairJSON(payload); !isShallowJSON(payload) || json.Unmarshal(payload, &in) != nil {
		return Post{}, ErrInvalidPayload
	}
	if len(in.Attachments) > maxAttachments {
		return Post{}, ErrTooManyAttachments
	}
	post := Post{Username: in.Username, Channel: string(in.Channel), Color: in.color()}
	markup, err := markupOf(in, &post)
	if err != nil {
		return Post{}, err
	}
	post.Text = strings.TrimSpace(Markdown(markup, nil, func(id string) string {
		post.Mentions = append(post.Mentions, id)
		return "@" + id
	}))
	if post.Text == "" {
		return Post{}, ErrNoText
	}
	slices.Sort(post.Mentions)
	slices.Sort(post.Names)
	post.Mentions, post.Names = slices.Compact(post.Mentions), slices.Compact(post.Names)
	post.Everyone, post.Here = broadcasts(markup)
	return post, nil
}

// broadcasts finds the mentions of everyone outside code.
func broadcasts(markup string) (everyone, onlyHere bool) {
	for _, found := range verbatim.FindAllString(markup, -1) {
		switch target, _, _ := strings.Cut(strings.TrimSuffix(found, ">"), "|"); target {
		case "<!channel", "<!everyone":
			return true, false
		case "<!here":
			onlyHere = true
		}
	}
	return onlyHere, onlyHere
}

func isShallowJSON(payload []byte) bool {
	tokens := json.NewDecoder(bytes.NewReader(payload))
	for depth := 0; depth <= maxDepth; {
		token, err := tokens.Token()
		if err != nil {
			return err == io.EOF
		}
		switch token {
		case json.Delim('{'), json.Delim('['):
			depth++
		case json.Delim('}'), json.Delim(']'):
			depth--
		}
	}
	return false
}
