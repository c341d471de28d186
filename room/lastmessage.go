package room

import (
	"math"
	"unicode/utf8"
)

// maxPreviewScan limits the events searched for the last message. It allows for joins and leaves,
// and for one Recall of RangeEvents messages.
const maxPreviewScan = 200 + RangeEvents

// previewPageSize limits the events that the search reads at once.
const previewPageSize = 64

// lastMessage returns the preview of the last undeleted message up to t.head, and whether that
// message can alert users.
func (t *fanout) lastMessage() (last Glimpse, alerts bool) {
	if t.head == t.state.Head { // no later event has changed the newest
		e, _ := loadEvent(t, t.decode, t.id, t.head)
		if e.Kind.isMessage() && !e.Detail.onlyInThread() && !t.omits(e.Seq, e.User) {
			return t.previewOf(&e), e.alerts()
		}
	}
	// The newest event usually matches, so pages start small and double.
	for before, limit, seen := t.head+1, 1, 0; seen < maxPreviewScan; limit = min(2*limit, previewPageSize) {
		events, _, _ := History(t, t.decode, t.id, Range{Before: before, Newest: true, Limit: limit, Bytes: math.MaxInt, Now: t.state.TS, Hidden: t.hidden})
		if len(events) == 0 {
			break
		}
		for i := len(events) - 1; i >= 0; i-- {
			if e := &events[i]; e.Kind.isMessage() && !e.Gone && !t.omits(e.Seq, e.User) {
				return t.previewOf(&e.Event), e.alerts()
			}
		}
		before, seen = events[0].Seq, seen+len(events)
	}
	return Glimpse{}, false
}

// previewContent returns the start of e's content. It returns "" for a message with a Subject,
// because erasing that user would not find the copies in inboxes.
func (e *Event) previewContent() string {
	if e.Detail != nil && e.Detail.Subject != "" {
		return ""
	}
	return shortened(e.Content)
}

// shortened truncates text to GlimpseBytes, at a character boundary.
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
