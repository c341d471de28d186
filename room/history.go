package room

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
)

// Said is an event as later ones have left it. A message has the text that it has now.
type Said struct {
	Event
	Fold
	Edited int64    // when it got its text, Unix milliseconds; 0 = it is the first one
	Mine   []string // how the reader has reacted
	Gone   bool     // the text is not there any more: it was taken back, or its time is over
}

// Range is a part of what stands in a room, or in one of its threads: messages, and who came,
// went and was given which role. What changes a message is not there by itself.
type Range struct {
	After, Before uint64 // what has a seq between the two; Before = 0 is up to the last
	Newest        bool   // take those next to Before, if there are too many, not those next to After
	Thread        uint64 // the seq of its first message; 0 = the room itself
	Pinned        bool   // only what is pinned: messages, also those in threads, or conversations
	Reader        string // for Said.Mine; "" = nobody
	Now           int64  // what has a ttl is gone at its end, Unix milliseconds
	Limit, Bytes  int    // of what is returned; one event comes whatever its size
	Hidden        Hidden // what the reader does not want to see
}

// lookedAt bounds the events that are read for one page: there may be many that only change
// others.
const lookedAt = 4000

// History returns what stands in a range, in order of seq, and up to where that is all: nothing
// else is from seq first to seq last. Who wants more asks for what is before or after.
func History(r Reader, decode func([]byte) (Event, error), id ID, in Range) (said []Said, first, last uint64) {
	head := uint64(0)
	if s, ok := Load(r, id); ok {
		head, in.After = s.Head, max(in.After, s.Cut, s.Anew(r, id, in.Reader))
	}
	if in.Before == 0 || in.Before > head {
		in.Before = head + 1
	}
	if in.Limit <= 0 || in.After+1 >= in.Before {
		return nil, in.After + 1, in.After
	}
	h := history{Reader: r, decode: decode, id: id, in: in, first: in.After + 1, last: in.Before - 1}
	if access, _, _ := private(id.Room); in.Pinned {
		h.index = appendKey(nil, tablePin, id)
	} else if access == Inbox {
		h.index = appendKey(nil, tableNewest, id)
	} else if in.Thread != 0 {
		h.index = appendSeqKey(nil, tableThread, id, in.Thread)
	}
	if in.Newest {
		h.backward()
	} else {
		h.forward()
	}
	for i := range h.said {
		h.fold(&h.said[i])
	}
	return h.said, h.first, h.last
}

// Folded returns one message, also of a thread, as History would. It uses the fields Reader, Now and
// Hidden of in. ok is false if the event is no message, has expired, or is not shown to the reader.
// The caller checks MayRead.
func Folded(r Reader, decode func([]byte) (Event, error), id ID, seq uint64, in Range) (message Said, ok bool) {
	s, _ := Load(r, id)
	if seq <= max(s.Cut, s.Anew(r, id, in.Reader)) || in.Hidden.Covers(seq) {
		return Said{}, false
	}
	if message.Event, _ = loadEvent(r, decode, id, seq); !message.Kind.speaks() {
		return Said{}, false
	}
	h := history{Reader: r, decode: decode, id: id, in: in}
	h.fold(&message)
	return message, true
}

// Amended returns the seqs, from first to last, of the messages that are edited or pinned. For a
// scan, that is cheaper than folding every message.
func Amended(r Reader, id ID, first, last uint64) (seqs []uint64) {
	r.Scan(appendSeqKey(nil, tableFold, id, first), appendSeqKey(nil, tableFold, id, last+1), func(key, value []byte) bool {
		if f := must(decodeFold(value)); len(f.Edits) > 0 || f.Pinned != 0 {
			seqs = append(seqs, seqOfKey(key))
		}
		return true
	})
	return seqs
}

type history struct {
	Reader
	decode      func([]byte) (Event, error)
	id          ID
	in          Range
	index       []byte // before the seqs of what stands there, if that is not all; else nil
	said        []Said
	size        int
	first, last uint64
}

// takes adds an event, if it stands there, and returns false if there is no place for it.
func (h *history) takes(e Event, size int) bool {
	inThread := e.Detail != nil && e.Detail.Thread != 0
	if e.Kind >= Edit && e.Kind <= Pin || e.Kind == Expire || e.Kind == Describe || h.in.Thread == 0 && inThread && !h.in.Pinned {
		return true
	}
	if n := len(h.said); n >= h.in.Limit || n > 0 && h.size+size > h.in.Bytes {
		return false
	}
	h.size += size
	h.said = append(h.said, Said{Event: e})
	return true
}

func (h *history) forward() {
	for at, n := h.in.After, 0; ; n++ {
		seq, ok := h.next(at)
		if !ok {
			return
		}
		if _, last, hidden := h.in.Hidden.cover(seq); hidden {
			at = min(last, h.in.Before-1)
			continue
		}
		e, size := h.load(seq)
		if n >= lookedAt || !h.takes(e, size) {
			h.last = seq - 1
			return
		}
		at = seq
	}
}

func (h *history) backward() {
	for at, n := h.in.Before, 0; ; n++ {
		seq, ok := h.previous(at)
		if !ok {
			break
		}
		if first, _, hidden := h.in.Hidden.cover(seq); hidden {
			at = max(first, h.in.After+1)
			continue
		}
		e, size := h.load(seq)
		if n >= lookedAt || !h.takes(e, size) {
			h.first = seq + 1
			break
		}
		at = seq
	}
	slices.Reverse(h.said)
}

// next returns the seq of the event after one, in the room or the thread.
func (h *history) next(after uint64) (seq uint64, ok bool) {
	if h.index == nil {
		return after + 1, after+1 < h.in.Before
	}
	h.Scan(h.at(after+1), h.at(h.in.Before), func(key, _ []byte) bool {
		seq, ok = binary.BigEndian.Uint64(key[len(key)-8:]), true
		return false
	})
	return seq, ok
}

func (h *history) previous(before uint64) (seq uint64, ok bool) {
	if h.index == nil {
		return before - 1, before-1 > h.in.After
	}
	last, ok := h.Last(h.at(h.in.After+1), h.at(before))
	if !ok {
		return 0, false
	}
	return binary.BigEndian.Uint64(last[len(last)-8:]), true
}

// at returns the key of a seq in the index.
func (h *history) at(seq uint64) []byte {
	return binary.BigEndian.AppendUint64(bytes.Clone(h.index), seq)
}

func (h *history) load(seq uint64) (e Event, size int) {
	v, ok := h.Get(appendEventKey(nil, h.id, seq))
	if !ok {
		panic(refuse(CodeInternal, "event %d of room %v is missing", seq, h.id))
	}
	if refusal := checkFormat("event", v, eventVersion, 0); refusal != nil {
		panic(refusal)
	}
	return must(h.decode(v[1:])), len(v)
}

// fold has a message say what it says now.
func (h *history) fold(s *Said) {
	if !s.Kind.speaks() {
		return
	}
	if s.Fold = loadFold(h, h.id, s.Seq); s.Recalled != 0 {
		s.Edits = nil // they only say whom the message was for
	}
	if n := len(s.Edits); n > 0 {
		e, _ := h.load(s.Edits[n-1])
		s.Edited, s.Content = e.TS, e.Content
		if e.Type != "" {
			s.Type = e.Type
		}
		s.Detail = s.Detail.mentioning(e.Detail)
		s.Detail.Stream = e.Detail.stream()
		s.Detail.Metadata = cmp.Or(e.Detail, s.Detail).Metadata
	}
	if len(s.Reactions) > 0 && h.in.Reader != "" {
		s.Mine = reactionsOf(h, h.id, s.Seq, h.in.Reader)
	}
	if d := s.Detail; d != nil && d.TTL > 0 && s.TS+int64(d.TTL)*1000 <= h.in.Now {
		s.Type, s.Content, s.Gone = "", "", true
	}
	if s.Gone = s.Gone || s.Removed != ""; s.Gone && s.Detail != nil {
		s.Detail = s.Detail.mentioning(nil)
		s.Detail.Stream, s.Detail.Metadata, s.Detail.Attachments, s.Detail.Forward = nil, "", "", nil
	}
}

// mentioning returns d with the mentions of an edit instead of its own.
func (d *Detail) mentioning(edit *Detail) *Detail {
	var is Detail
	if d != nil {
		is = *d
	}
	is.Mentions, is.Everyone, is.Here = nil, 0, false
	if edit != nil {
		is.Mentions, is.Everyone, is.Here = edit.Mentions, edit.Everyone, edit.Here
	}
	return &is
}
