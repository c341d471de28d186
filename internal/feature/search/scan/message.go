package scan

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/feature/search/fulltext"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxPageBytes limits the JSON of a page's hits. The rest of a frame is for the cursor and the unreachable rooms.
	maxPageBytes = 56 << 10
	// maxEventBytes limits an encoded event, so that one hit always fits into a page.
	maxEventBytes = 38 << 10
	// typeFile is the type of a message whose content describes a file.
	typeFile = "file"
)

// blockBuffer holds the encoded events of one block. It is reused, because garbage collections would delay sends.
type blockBuffer struct {
	data   []byte
	events [][]byte
}

// read returns the block that starts at a seq. It is valid until the next call.
func (b *blockBuffer) read(r room.Reader, id room.ID, first uint64) [][]byte {
	b.data, b.events = b.data[:0], b.events[:0]
	room.Visit(r, id, first-1, index.BlockEvents, func(event []byte) {
		b.data = append(b.data, event...) // if this moves the data, earlier events stay valid where they were
		b.events = append(b.events, b.data[len(b.data)-len(event):])
	})
	return b.events
}

// blockReader gives the current state of the messages in one block.
type blockReader struct {
	r         room.Reader
	id        room.ID
	decrypter Decrypter
	first     uint64
	events    [][]byte
	amended   uint32
	decodeErr error
}

func (b *blockReader) err() error { return cmp.Or(b.decodeErr, b.decrypter.Err()) }

func isMessage(event []byte) bool {
	kind := room.Kind(wire.EventKind(event))
	return kind == room.Message || kind == room.Action
}

// excluded reports whether the ith event is known not to match without decoding it.
func (b *blockReader) excluded(i int, m *fulltext.Matcher) bool {
	if b.amended&(1<<i) != 0 {
		return false
	}
	_, content, _, detail := wire.CutContent(b.events[i])
	return content != nil && len(detail) == 0 && m.Excludes(content)
}

// load fills m from the ith event. It returns false if that is no message, deleted or end-to-end encrypted.
// It ignores the message's TTL, because the index must not depend on the clock.
func (b *blockReader) load(i int, m *fulltext.Message) bool {
	if !isMessage(b.events[i]) {
		return false
	}
	var said room.Said
	var err error
	if b.amended&(1<<i) != 0 {
		said, _ = room.Folded(b.r, b.decrypter.Decode, b.id, b.first+uint64(i), room.Range{})
	} else if said.Event, err = b.decrypter.Decode(b.events[i]); err != nil {
		b.decodeErr = err
	}
	encrypted := said.Detail != nil && said.Detail.MLS != nil
	if said.Seq == 0 || said.Removed != "" || encrypted {
		return false
	}
	describe(&said, m)
	return true
}

// findAmended notes the messages whose stored event is not their current state.
func (b *blockReader) findAmended() {
	for _, seq := range room.Amended(b.r, b.id, b.first, b.first+uint64(len(b.events))-1) {
		b.amended |= 1 << (seq - b.first)
	}
}

// Words is the index.WordsFunc of search.
func Words(r room.Reader, id room.ID, first uint64, events [][]byte, d index.Decrypter, add func(uint64)) error {
	if !hasMessages(id.Room) {
		return nil
	}
	in := blockReader{r: r, id: id, decrypter: d, first: first, events: events}
	in.findAmended()
	var m fulltext.Message
	for i := range events {
		if in.load(i, &m) {
			fulltext.Keys(&m, add)
		}
	}
	return in.err()
}

// describe fills m from a message. The first text is the content, or the file name if
// isFile is set. The others are the names of the attachments.
func describe(said *room.Said, m *fulltext.Message) (isFile bool) {
	*m = fulltext.Message{Texts: append(m.Texts[:0], said.Content), Sender: said.User, Pinned: said.Pinned != 0}
	if said.Type == typeFile {
		var file struct{ Name string }
		if isFile = json.Unmarshal([]byte(said.Content), &file) == nil; isFile {
			m.Texts[0] = file.Name
		}
	}
	if d := said.Detail; d != nil {
		m.Mentions, m.Everyone, m.InThread = d.Mentions, d.Everyone, d.Thread != 0
		attachments, _ := room.ParseAttachments(d.Attachments) // they were checked when the message was sent
		for _, a := range attachments {
			m.Texts = append(m.Texts, a.Name)
		}
	}
	m.Structured = !isFile && said.Type != "" && said.Type != "text" && !strings.HasPrefix(said.Type, "text/")
	m.HasFile = isFile || len(m.Texts) > 1
	return isFile
}

func (j *job) hitOf(name string, said *room.Said) admin.SearchHit {
	hit := admin.SearchHit{Room: name, Seq: said.Seq, TS: said.TS}
	isFile := describe(said, &j.message)
	e := wire.SaidOf(said)
	if over := e.SizeVT() - maxEventBytes; over > 0 {
		e.Content, hit.Truncated = strings.ToValidUTF8(e.Content[:max(0, len(e.Content)-over)], ""), true
	}
	hit.Event = wire.EncodeEvent(e)
	for _, r := range j.matcher.Highlights(&j.message) {
		h := admin.Highlight{Field: "content", Start: r.Start, End: r.End}
		switch {
		case r.Text > 0:
			h.Field, h.Index = "attachment", r.Text-1
		case isFile:
			h.Field = "file"
		case r.End > len(e.Content):
			continue
		}
		hit.Highlights = append(hit.Highlights, h)
	}
	return hit
}

// sizeOf returns an upper bound for the size of a hit's JSON.
func sizeOf(hit admin.SearchHit) int {
	const keysAndNumbers, perHighlight = 120, 64
	name, _ := json.Marshal(hit.Room) // a string always encodes
	return keysAndNumbers + len(name) + base64.StdEncoding.EncodedLen(len(hit.Event)) + perHighlight*len(hit.Highlights)
}
