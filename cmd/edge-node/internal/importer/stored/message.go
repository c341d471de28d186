package stored

import (
	"crypto/sha256"
	"slices"
	"strconv"
	"strings"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/room"
)

// Message is an imported message. Its ID is SYSTEM-TIME-N, where N counts the messages of that time.
type Message struct {
	ID, User string
	Time     int64   // in Unix microseconds
	Parts    []*Part // the first has the reactions and the pin
	Kept     bool    // the export has it, or may have it

	matched bool
}

// Part is one event of a message, which is split if it is long or gets files later.
type Part struct {
	Suffix      string // of its ID
	Seq, Thread uint64
	Gone        bool // deleted, erased or expired
	HasFiles    bool
	Notes       string // see CutNotes
	Preview     string // the start of the text, as last imported
	LocalText   bool
	LocalReply  bool // its thread has one that is not deleted
	PinSettled  bool // the pin was changed locally, or removed
	Reactions   []Reaction

	text [16]byte // as last imported
}

// Reaction is a reaction that a message has or had.
type Reaction struct {
	User, Key     string
	Undone, Local bool
}

const notePrefix = "(file not imported: "

// Note returns the line that stands for a missing file.
func Note(name string) string { return notePrefix + strings.ReplaceAll(name, "\n", " ") + ")" }

// CutNotes splits the lines of Note off the end of a text. They depend on an import's flags, so they are no edit.
func CutNotes(text string) (words, notes string) {
	for words = text; ; {
		i := strings.LastIndexByte(words, '\n')
		if !strings.HasPrefix(words[i+1:], notePrefix) {
			return words, strings.TrimPrefix(text[len(words):], "\n")
		}
		words = words[:max(i, 0)]
	}
}

// maxPreviewBytes limits Part.Preview, because all messages of a room are in memory.
const maxPreviewBytes = 48

func previewOf(text string) string {
	return strings.Clone(strings.ToValidUTF8(text[:min(len(text), maxPreviewBytes)], ""))
}

func digestOf(text string) [16]byte {
	words, _ := CutNotes(text)
	sum := sha256.Sum256([]byte(words))
	return [16]byte(sum[:])
}

// HasText reports whether a part was last imported with a text, apart from notes.
func (p *Part) HasText(text string) bool { return p.text == digestOf(text) }

// Is reports whether r is a user's reaction with a key.
func (r Reaction) Is(user, key string) bool { return r.User == user && room.SameReaction(r.Key, key) }

// Part returns the part whose ID has a suffix, or nil.
func (m *Message) Part(suffix string) *Part {
	if i := slices.IndexFunc(m.Parts, func(p *Part) bool { return p.Suffix == suffix }); i >= 0 {
		return m.Parts[i]
	}
	return nil
}

// Lacks reports whether the message was imported without a file.
func (m *Message) Lacks(name string) bool {
	return slices.ContainsFunc(m.Parts, func(p *Part) bool { return strings.Contains(p.Notes, Note(name)) })
}

// Match returns the stored form of an export's message, or nil. sharesTime says that the export has
// others of its time. Mattermost has no message IDs, and can export those of one millisecond in any
// order. Only the text tells them apart, so an edited one counts as a new one.
func (r *Room) Match(micros int64, user, text string, sharesTime bool) *Message {
	all := r.Messages[micros]
	if len(all) == 1 && !sharesTime {
		all[0].Kept = true
		return all[0]
	}
	var own []*Message
	for _, m := range all {
		remapped := r.isPlaceholder(m.User) != r.isPlaceholder(user)
		if m.User == user || remapped {
			own = append(own, m)
		}
	}
	for _, m := range own {
		if !m.matched && m.Parts[0].HasText(text) {
			m.matched, m.Kept = true, true
			return m
		}
	}
	// A deleted message has no text to compare, so this could be it, or an edit of any other.
	deleted := slices.IndexFunc(own, func(m *Message) bool { return m.Parts[0].Gone })
	if deleted < 0 {
		return nil
	}
	for _, m := range own {
		m.Kept = true
	}
	return own[deleted]
}

func (r *Room) isPlaceholder(user string) bool { return strings.HasPrefix(user, r.system+":") }

func (r *Room) addPart(e *client.Event) {
	fields := strings.SplitN(e.ID, "-", 4)
	micros, err := strconv.ParseInt(fields[1], 10, 64)
	if err != nil || len(fields) < 3 {
		return
	}
	id := strings.Join(fields[:3], "-")
	_, notes := CutNotes(e.Content)
	p := &Part{
		Suffix: strings.Clone(e.ID[len(id):]), Seq: e.Seq, Thread: e.Detail.Thread, Gone: e.Removed,
		HasFiles: len(e.Detail.Attachments) > 0, Notes: strings.Clone(notes), Preview: previewOf(e.Content), text: digestOf(e.Content),
	}
	r.parts[e.Seq] = p
	if p.Suffix == "" {
		r.Messages[micros] = append(r.Messages[micros], &Message{ID: id, Time: micros, User: strings.Clone(e.User)})
	}
	for _, m := range r.Messages[micros] {
		if m.ID == id {
			m.Parts = append(m.Parts, p)
		}
	}
}

// amend applies an edit, a reaction or a pin.
func (r *Room) amend(e *client.Event, local bool) {
	d := e.Detail
	switch p := r.parts[d.Target]; {
	case p == nil:
	case e.Kind == client.KindEdit && local:
		p.LocalText = true
	case e.Kind == client.KindEdit:
		p.text, p.Preview, p.LocalText = digestOf(e.Content), previewOf(e.Content), false
	case e.Kind == client.KindPin:
		p.PinSettled = local || d.Undo
	case !e.Removed:
		p.Reactions = slices.DeleteFunc(p.Reactions, func(r Reaction) bool { return r.Is(e.User, d.Key) })
		p.Reactions = append(p.Reactions, Reaction{e.User, d.Key, d.Undo, local})
	}
}
