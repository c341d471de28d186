// Package slacktext converts Slack's markup, attachments and blocks to Markdown, for incoming webhooks
// and for the import of exports.
package slacktext

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"
)

// The limits of one payload. The caller limits its size.
const (
	maxAttachments = 100 // as in Slack
	maxDepth       = 32  // each level of nested blocks copies their text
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
	Everyone bool // the text has <!channel>, <!everyone> or <!here>
	Here     bool // it has only the last of these
}

// ParseWebhook converts the JSON payload of an incoming webhook.
func ParseWebhook(payload []byte) (Post, error) {
	var in struct {
		Text, Username string
		Blocks         []any
		Attachments    []Attachment
	}
	if !isShallowJSON(payload) || json.Unmarshal(payload, &in) != nil {
		return Post{}, ErrInvalidPayload
	}
	if len(in.Attachments) > maxAttachments {
		return Post{}, ErrTooManyAttachments
	}
	parts := []string{cmp.Or(WithBlocks("", in.Blocks), in.Text)} // beside blocks, Slack does not show the text
	for _, attachment := range in.Attachments {
		parts = append(parts, attachment.AppendTo(""))
	}
	markup, post := JoinLines(parts...), Post{Username: in.Username}
	post.Text = strings.TrimSpace(Markdown(markup, nil, func(id string) string {
		post.Mentions = append(post.Mentions, id)
		return "@" + id
	}))
	if post.Text == "" {
		return Post{}, ErrNoText
	}
	slices.Sort(post.Mentions)
	post.Mentions = slices.Compact(post.Mentions)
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
