package missed

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"strings"

	"github.com/starling-im/starling/internal/feature/email"
	"github.com/starling-im/starling/room"
)

const (
	// maxExcerptBytes and maxExcerptLines limit the text of one message in a mail, and maxQuotedBytes that of all.
	maxExcerptBytes, maxExcerptLines, maxQuotedBytes = 1000, 12, 16 << 10
	// maxSectionBytes leaves room for the end of the mail.
	maxSectionBytes = email.MaxTextBytes - 2<<10
)

// compose returns the mail about some conversations.
func (s *Service) compose(
	ctx context.Context, inbox room.ID, address string, q *queue, sections []section,
) email.Message {
	chat := s.cfg.Email.ChatURL(ctx, inbox.App)
	unsubscribe := unsubscribeURL(s.cfg.Email.Origin(ctx, inbox.App), inbox, q.Secret, address)
	var text strings.Builder
	messages, more := 0, q.Dropped
	for _, c := range sections {
		messages += len(c.messages)
	}
	for _, c := range sections {
		part := c.format(chat, min(maxExcerptBytes, maxQuotedBytes/messages))
		if text.Len()+len(part) <= maxSectionBytes {
			text.WriteString(part)
		} else {
			more = true
		}
	}
	if more {
		fmt.Fprintf(&text, "More conversations have unread messages:\n%s\n\n", chat)
	}
	fmt.Fprintf(&text, "-- \nYou have not read these messages yet. Reply in the chat, not to this mail.\n"+
		"Turn these mails off: %s\n", unsubscribe)
	return email.Message{
		To: address, Subject: subjectOf(sections), Text: text.String(), ID: messageID(inbox, sections),
		Unsubscribe: unsubscribe,
	}
}

// messageID is the same for each attempt to mail the same messages. It differs once another has joined them,
// or a mailbox that has the first mail would discard the second.
func messageID(inbox room.ID, sections []section) string {
	id := fmt.Sprintf("missed %q %q", inbox.App, inbox.Room)
	for _, c := range sections {
		for _, m := range c.messages {
			id += fmt.Sprintf(" %q %d %d", c.room, m.Seq, m.TS)
		}
	}
	return id
}

// subjectOf has no text of a message, because relays log subjects.
func subjectOf(sections []section) string {
	if len(sections) > 1 {
		return fmt.Sprintf("Unread messages in %d conversations", len(sections))
	}
	c := sections[0]
	author := c.messages[0].author
	for _, m := range c.messages {
		if m.author != author {
			author = ""
		}
	}
	switch {
	case author == "":
		return c.heading()
	case c.direct:
		return email.Line(author) + " wrote to you"
	}
	return email.Line(author) + " mentioned you" + c.place()
}

func (c section) heading() string {
	if c.direct {
		return "Unread direct messages"
	}
	return "You were mentioned" + c.place()
}

func (c section) place() string {
	if c.title == "" {
		return ""
	}
	return " in " + email.Line(c.title)
}

// format puts all that users have written after a label or a quotation mark, so that none of it can
// pass for a line of the mail's own.
func (c section) format(chat string, excerptBytes int) string {
	text := new(strings.Builder)
	fmt.Fprintf(text, "%s\n\n", c.heading())
	previous := ""
	for _, m := range c.messages {
		label := "From " + email.Line(m.author) + ":"
		switch {
		case m.Call:
			label = "Missed call from " + cmp.Or(email.Line(m.author), "someone") + "."
		case m.author == "":
			label = "Open the conversation to read what is new."
		case m.text == "":
			label += " a message that only the chat shows."
		}
		if label != previous {
			fmt.Fprintf(text, "%s\n", label)
		}
		previous = label
		if !m.Call {
			text.WriteString(quote(room.Shorten(m.text, excerptBytes)))
		}
	}
	first := c.messages[0]
	link := fmt.Sprintf("%s?room=%s&seq=%d", chat, url.QueryEscape(c.room), first.Seq)
	if first.Thread != 0 {
		link += fmt.Sprintf("&thread=%d", first.Thread)
	}
	fmt.Fprintf(text, "\nOpen: %s\n\n\n", link)
	return text.String()
}

// quote returns the start of a text, with each line marked as a quotation.
func quote(text string) string {
	lines := strings.FieldsFunc(text, isLineBreak)
	if len(lines) > maxExcerptLines {
		lines = append(lines[:maxExcerptLines], "…")
	}
	var quoted strings.Builder
	for _, line := range lines {
		fmt.Fprintf(&quoted, "> %s\n", line)
	}
	return quoted.String()
}

func isLineBreak(r rune) bool { return strings.ContainsRune("\n\v\f\r\u0085\u2028\u2029", r) }
