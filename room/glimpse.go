package room

import (
	"math"
	"unicode/utf8"
)

// glimpsed bounds the events among which the last message is looked for: people may come and go,
// and one Recall can delete RangeEvents messages.
const glimpsed = 200 + RangeEvents

// glimpsePage bounds the events that are read at once for that.
const glimpsePage = 64

// glimpse returns the last message of the room up to the head that was not deleted.
func (t *telling) glimpse() Glimpse {
	// Mostly the first event is the one, so pages start small and double.
	for before, limit, seen := t.head+1, 1, 0; seen < glimpsed; limit = min(2*limit, glimpsePage) {
		said, _, _ := History(t, t.decode, t.id, Range{Before: before, Newest: true, Limit: limit, Bytes: math.MaxInt, Now: t.state.TS, Hidden: t.hidden})
		if len(said) == 0 {
			break
		}
		for i := len(said) - 1; i >= 0; i-- {
			if e := &said[i]; e.Kind.speaks() && !e.Gone {
				return t.glimpseOf(&e.Event)
			}
		}
		before, seen = said[0].Seq, seen+len(said)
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
