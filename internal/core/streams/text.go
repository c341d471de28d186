package streams

import (
	"unicode/utf8"

	"github.com/starling-im/starling/wire"
)

// In an app with filters, readers see a growing text only after the filters have seen what follows
// it. All sizes count characters.
const (
	// heldBack is the end of the text that may still turn out to be a listed word or phrase.
	heldBack = 48
	// maxLink is how far the held-back part reaches into an unfinished word of ASCII, which may be
	// a link with a long host name. It is also how much released text the filters see again.
	maxLink = 320
)

// A growingText is one part of a message, as its writer has sent it.
type growingText struct {
	raw      []byte
	released int  // the bytes of raw that readers may see
	blocked  bool // a filter rejects the text after released
}

// write adds the part of text that continues raw, up to limit bytes in all. Text after a gap is
// ignored. fits is false if the limit cut the text.
func (t *growingText) write(offset uint32, text string, limit int) (fits bool, err error) {
	known := int64(len(t.raw)) - int64(offset)
	if known < 0 || known >= int64(len(text)) {
		return true, nil
	}
	if text = text[known:]; !utf8.ValidString(text) {
		return false, wire.Errorf(wire.CodeBadRequest, "the appended text is not valid UTF-8, or its offset %d does not count bytes of UTF-8", offset)
	}
	kept := truncate(text, limit-len(t.raw))
	t.raw = append(t.raw, kept...)
	return len(kept) == len(text), nil
}

// truncate returns the longest prefix of whole characters that has at most n bytes.
func truncate(text string, n int) string {
	if len(text) <= n {
		return text
	}
	for n > 0 && !utf8.RuneStart(text[n]) {
		n--
	}
	return text[:max(n, 0)]
}

// release returns the text that readers may now see in addition. preview may be nil.
func (t *growingText) release(preview Preview) string {
	if preview == nil {
		text := string(t.raw[t.released:])
		t.released = len(t.raw)
		return text
	}
	end := t.safeEnd()
	if t.blocked || end <= t.released {
		return ""
	}
	start := back(t.raw, t.released, maxLink)
	masked, blocked := preview(string(t.raw[start:]))
	from, to := utf8.RuneCount(t.raw[start:t.released]), utf8.RuneCount(t.raw[start:end])
	if blocked >= from && blocked < to { // a match further back comes from cutting a word at start
		t.blocked, to = true, blocked
	}
	t.released = end
	return string([]rune(masked)[from:to])
}

// safeEnd returns the offset up to which later text cannot change the filters' verdict.
func (t *growingText) safeEnd() int {
	word := len(t.raw)
	for word > 0 && len(t.raw)-word < maxLink && t.raw[word-1] > ' ' && t.raw[word-1] < utf8.RuneSelf {
		word--
	}
	return min(word, back(t.raw, len(t.raw), heldBack))
}

// back returns the offset that is n characters before another, or 0.
func back(text []byte, offset, n int) int {
	for ; n > 0 && offset > 0; n-- {
		_, size := utf8.DecodeLastRune(text[:offset])
		offset -= size
	}
	return offset
}
