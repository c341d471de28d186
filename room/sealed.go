package room

import (
	"slices"
	"unicode/utf8"
)

// What people say may come sealed: encrypted by the node that brings it, under a key that no
// replica needs (docs/adr/0020-encryption-at-rest.md). A room orders, counts and removes
// such a text like any other.
//
// One begins with SealedMark, as no UTF-8 does, so that nothing people say is taken for it. Then
// come the number of its prints, these, and what only who has the key can read. A print stands for
// what the command says in all hashes. It is a hash of that with a key: what is sent again is sealed
// anew, and has the same print. There is one for each key that another node may have used.
const (
	SealedMark = 0xff
	// OpenedMark begins a text that was sealed, and is on its way to where other keys are. It has
	// its prints, since the room's digest is made of them.
	OpenedMark = 0xfe
	// PrintBytes is the size of a print, of which a text has PrintsMost at most.
	PrintBytes = 16
	PrintsMost = 3
	// SealBytes bounds what a text grows by when it is sealed.
	SealBytes = 2 + PrintsMost*PrintBytes + 128
)

// Marked returns a text with its prints behind a mark.
func Marked(mark byte, prints, rest string) string {
	return string([]byte{mark, byte(len(prints) / PrintBytes)}) + prints + rest
}

// Unmarked takes apart what Marked made. Any other text has the mark 0, and no prints.
func Unmarked(text string) (mark byte, prints, rest string) {
	if text == "" || text[0] < OpenedMark || len(text) < 2+PrintBytes {
		return 0, "", text
	}
	n := int(text[1]) * PrintBytes
	if n == 0 || n > PrintsMost*PrintBytes || len(text) < 2+n {
		return 0, "", text
	}
	return text[0], text[2 : 2+n], text[2+n:]
}

// Sealed reports whether a text needs a key to be read.
func Sealed(text string) bool {
	mark, _, _ := Unmarked(text)
	return mark == SealedMark
}

func marked(text string) bool {
	mark, _, _ := Unmarked(text)
	return mark != 0
}

// said returns what stands for a text in hashes.
func said(text string) string {
	if _, prints, _ := Unmarked(text); prints != "" {
		return prints[:PrintBytes]
	}
	return text
}

// exceeds reports whether a text is longer than it may be.
func exceeds(text string, most int) bool {
	if marked(text) {
		most += SealBytes
	}
	return len(text) > most
}

// readable reports whether a text is UTF-8, as far as one can see.
func readable(text string) bool {
	mark, _, rest := Unmarked(text)
	return mark == SealedMark || utf8.ValidString(rest)
}

// marked reports whether something that c says is sealed, or was.
func (c *Command) marked() bool {
	is := marked(c.Content)
	c.Detail.reword(func(text string) string {
		is = is || marked(text)
		return text
	})
	return is
}

// repeats reports whether c, with its payload, says what a receipt is of.
func (c *Command) repeats(payload, receipt [16]byte) bool {
	if payload == receipt {
		return true
	}
	_, prints, _ := Unmarked(c.Content)
	for print := range slices.Chunk([]byte(prints), PrintBytes) {
		if [PrintBytes]byte(print) == receipt {
			return true
		}
	}
	// Without content, the payload is made of the first prints of the other texts.
	for i := 1; i < PrintsMost && c.Content == "" && c.marked(); i++ {
		other := *c
		other.Detail = c.Detail.reword(func(text string) string {
			if mark, prints, rest := Unmarked(text); len(prints) > i*PrintBytes {
				return Marked(mark, prints[i*PrintBytes:], rest)
			}
			return text
		})
		if other.payload() == receipt {
			return true
		}
	}
	return false
}

// Payload returns the hash that stands for what c says.
func (c *Command) Payload() [PrintBytes]byte { return c.payload() }

// Reword has fn change what c says to people. What settings say that are rules stays as it is, and
// so do commands between nodes.
func (c *Command) Reword(fn func(text string) string) {
	if c.Kind >= kinds || c.Kind == Set && c.Detail != nil && IsRule(c.Detail.Key) {
		return
	}
	if c.Content != "" {
		c.Content = fn(c.Content)
	}
	c.Detail = c.Detail.reword(fn)
}

// Reword has fn change what e says to people.
func (e *Event) Reword(fn func(text string) string) {
	c := Command{Kind: e.Kind, Content: e.Content, Detail: e.Detail}
	c.Reword(fn)
	e.Content, e.Detail = c.Content, c.Detail
}

// Keep has the digest of e's room stay when e is sealed after it was stored, or comes from where
// it was not.
func (e *Event) Keep(id ID) {
	plain := false
	e.Reword(func(text string) string {
		plain = plain || !marked(text)
		return text
	})
	if plain && !marked(e.Content) {
		c := e.command(id)
		payload := c.payload()
		e.Content = Marked(OpenedMark, string(payload[:]), e.Content)
	}
}

func (d *Detail) reword(fn func(text string) string) *Detail {
	if d = d.rewordExtras(fn); d.stream() != nil {
		return d.rewordStream(fn)
	}
	if d == nil || d.Conversation == nil {
		return d
	}
	is, c := *d, *d.Conversation
	changed := false
	for _, text := range c.said() {
		if was := *text; was != "" {
			*text = fn(was)
			changed = changed || *text != was
		}
	}
	if !changed {
		return d
	}
	is.Conversation = &c
	return &is
}
