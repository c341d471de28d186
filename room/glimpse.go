package room

import (
	"math"
	"unicode/utf8"
)

// glimpsed bounds the events among which the last message is looked for: people may come and go,
// and one Recall can delete RangeEvents messages.
const glimpsed = 200 + RangeEvents

// glimpse returns the last message of the room up to the head that was not deleted.
func (t *telling) glimpse() Glimpse {
	before := t.head + 1
	for range glimpsed {
		said, _, _ := History(t, t.decode, t.id, Range{Before: before, Newest: true, Limit: 1, Bytes: math.MaxInt, Now: t.state.TS, Hidden: t.hidden})
		if len(said) == 0 {
			break
		}
		if e := &said[0]; e.Kind.speaks() && !e.Gone {
			return Glimpse{e.Seq, uint64(e.TS), e.User, e.Type, e.shown()}
		}
		before = said[0].Seq
	}
	return Glimpse{}
}

// shown returns what lists show of a message: no text if it is about a user, since that would not be
// found there when all of that user has to go.
func (e *Event) shown() string {
	if e.Detail != nil && e.Detail.Subject != "" {
		return ""
	}
	return shortened(e.Content)
}

// shortened returns the beginning of a text, whole characters of it.
func shortened(text string) string {
	if len(text) <= GlimpseBytes {
		return text
	}
	n := GlimpseBytes
	for n > 0 && !utf8.RuneStart(text[n]) {
		n--
	}
	return text[:n]
}
