package importer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/stored"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/workspace"
	"github.com/starling-im/starling/internal/feature/webhook/slacktext"
	"github.com/starling-im/starling/room"
)

// maxTextBytes is the size at which a text is split. It leaves space for a message's files or their names.
const maxTextBytes = room.MessageBytes - room.AttachmentsBytes

// converter turns one channel into the events that its room lacks.
type converter struct {
	*Export
	tally
	room   *Room
	stored *stored.Room
	emit   func(*event, []workspace.File) error
	err    error // of emit; it ends the conversion
	model  model
	roots  map[int64]uint64 // the numbers of the threads' first messages, by key

	hasWalkins bool              // the room keeps members who may not be in its private channel
	tombstones []*stored.Message // the deleted first messages of threads

	lastTime int64 // of the last new message
	repeats  int   // the other new messages of that time
}

// tally counts what a conversion has emitted.
type tally struct {
	events, messages, attached int
	corrections                int // the events that change or remove something stored
	leftOut, changed           map[string]int
	links                      []workspace.File // the files to download
	missing                    []MissingMessage
}

// part is one event of a message.
type part struct {
	client.Message
	suffix string // of its ID
	detail client.Detail
	files  []workspace.File
}

func discard(*event, []workspace.File) error { return nil }

func (x *Export) newConverter(r *Room, have *stored.Room, emit func(*event, []workspace.File) error) *converter {
	return &converter{
		Export: x, room: r, stored: have, emit: emit, model: modelOf(have, r.Direct), roots: map[int64]uint64{},
		tally: tally{leftOut: map[string]int{}, changed: map[string]int{}},
	}
}

func (c *converter) run(ctx context.Context) error {
	channel := c.room.channel
	if !c.room.Direct {
		c.setUp()
	} else if channel.Topic != "" {
		c.leftOut["topics of direct conversations"]++
	}
	for i := 0; i < channel.Len() && c.err == nil; i++ {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		m, err := c.workspace.Message(channel, i)
		if err != nil {
			return err
		}
		c.message(&m, channel.SharesTime(i))
		c.advance(1, int64(c.workspace.Messages))
	}
	if c.err == nil && !c.room.vanished {
		c.deleteRoots()
		c.deleteRecorded()
		c.handleMissing()
		c.setArchived()
	}
	return c.err
}

// add emits an event and returns its number, or the reason why the room would reject it.
func (c *converter) add(micros int64, m client.Message, d client.Detail, files ...workspace.File) (uint64, error) {
	// A room's times never decrease, so a message that comes late has its own in its metadata.
	m.Room, m.Detail, d.Sent = c.room.ID, &d, time.UnixMilli(max(micros/1000, c.model.state.TS))
	if micros < c.stored.Time && (m.Kind == client.KindMessage || m.Kind == client.KindAction) {
		d.Metadata = fmt.Appendf(nil, `{"original_ts":%d}`, micros/1000)
		c.changed["messages come after newer events of their rooms"]++
	}
	if c.room.Direct && !c.room.lists(m.ActAs) {
		return 0, fmt.Errorf("%q is not a member", m.ActAs)
	}
	if err := m.Check(c.opts.App); err != nil {
		return 0, err
	}
	number, refusal := c.model.apply(command(c.opts.App, &m))
	if refusal != nil {
		return 0, refusal
	}
	c.record(&m, files)
	if c.err == nil {
		c.err = c.emit(&event{Message: m, number: number}, files)
	}
	return number, nil
}

func (t *tally) record(m *client.Message, files []workspace.File) {
	t.events++
	if m.Detail.Undo || slices.Contains([]client.Kind{client.KindEdit, client.KindRecall, client.KindLeave, client.KindKick}, m.Kind) {
		t.corrections++
	}
	for _, f := range files {
		if f.Path == "" {
			t.links = append(t.links, f)
		}
	}
}

// require is add for an event that must not be left out.
func (c *converter) require(micros int64, m client.Message, d client.Detail, files ...workspace.File) uint64 {
	number, err := c.add(micros, m, d, files...)
	if c.err == nil {
		c.err = err
	}
	return number
}

func (c *converter) message(m *workspace.Message, sharesTime bool) {
	parts := c.split(m)
	first, isRoot := parts[0], c.room.channel.HasReplies(m.Key)
	switch old := c.stored.Match(m.Time, first.ActAs, first.Content, sharesTime); {
	case old != nil:
		c.update(old, m, parts)
	case c.hasWalkins:
		c.leftOut["new messages of unlisted folders, because users joined their rooms while these were public"]++
	case c.erased[first.ActAs]:
		c.leftOut["messages of erased users"]++
	case c.room.Direct && !c.room.lists(first.ActAs):
		c.leftOut["messages of third parties, such as bots, in direct conversations"]++
	case first.Content == "" && len(first.files) == 0 && !isRoot:
		c.leftOut["messages without text or files"]++
	default:
		c.insert(m, parts)
	}
}

// insert emits a message that the room lacks.
func (c *converter) insert(m *workspace.Message, parts []part) {
	thread := parts[0].detail.Thread
	if m.Parent != 0 && thread == 0 {
		c.changed["replies without their thread's first message become ordinary messages"]++
	}
	if len(parts) > 1 {
		c.changed["messages are split, because of their length or their number of files"]++
	}
	id, first := c.newID(m.Time), c.model.state.Head+1
	for _, p := range parts {
		p.ID = id + p.suffix
		c.require(m.Time, p.Message, p.detail, p.files...)
		c.attached += len(p.files)
	}
	c.messages++
	if c.room.channel.HasReplies(m.Key) {
		c.roots[m.Key] = cmp.Or(thread, first)
	}
	c.annotate(id, m, &stored.Part{Seq: first})
}

// newID returns the next free ID for a message of a time.
func (c *converter) newID(micros int64) string {
	if micros != c.lastTime {
		c.lastTime, c.repeats = micros, 0
	}
	for {
		id := fmt.Sprintf("%s-%d-%d", c.system, micros, c.repeats)
		c.repeats++
		if !slices.ContainsFunc(c.stored.Messages[micros], func(m *stored.Message) bool { return m.ID == id }) {
			return id
		}
	}
}

// split returns the events of a message, without IDs. There is at least one.
func (c *converter) split(m *workspace.Message) (parts []part) {
	text, mentions, files := c.content(m)
	thread := c.threadOf(m)
	p := part{
		Message: client.Message{Kind: client.KindMessage, ActAs: c.users.ID(m.User)},
		detail:  client.Detail{Thread: thread, AlsoInRoom: m.AlsoInRoom && thread != 0, Mentions: mentions},
	}
	if m.Action && len(files) == 0 {
		p.Kind = client.KindAction
	}
	for len(parts) == 0 || text != "" || len(files) > 0 {
		if len(parts) > 0 {
			p.suffix = fmt.Sprint("-part", len(parts)+1)
		}
		p.Content, p.files = truncate(text, maxTextBytes), files[:min(len(files), room.MaxAttachments)]
		parts, text, files = append(parts, p), text[len(p.Content):], files[len(p.files):]
	}
	return parts
}

// threadOf returns the number of the first message of m's thread, or 0. In Slack a key is a time, which
// also finds a message from before the export's period.
func (c *converter) threadOf(m *workspace.Message) uint64 {
	if old := c.stored.Messages[m.Parent]; len(old) > 0 {
		first := old[0].Parts[0]
		if root := cmp.Or(first.Thread, first.Seq); c.model.isLive(root) {
			old[0].Kept = true // a deletion would close the thread
			return root
		}
	}
	return c.roots[m.Parent]
}

// content returns a message's Markdown, the users that it mentions, and the files to upload.
func (c *converter) content(m *workspace.Message) (text string, mentions []string, files []workspace.File) {
	text = c.workspace.Markdown(m.Text, func(key string) string {
		id := c.users.ID(key)
		if c.workspace.Users[key] != nil && len(mentions) < room.MentionedUsers && !slices.Contains(mentions, id) {
			mentions = append(mentions, id)
		}
		return "@" + id
	})
	for i, f := range m.Files {
		f.Name, f.Index = truncate(f.Name, maxFileNameBytes), i
		if f.Path != "" || f.URL != "" && c.opts.Downloads != nil {
			files = append(files, f)
		} else {
			c.leftOut["files that the export does not contain"]++
			text = noteMissingFile(text, f)
		}
	}
	return text, mentions, files
}

func noteMissingFile(text string, f workspace.File) string {
	return slacktext.JoinLines(text, stored.Note(f.Name))
}

// truncate returns the longest start of s that has whole characters and at most limit bytes.
func truncate(s string, limit int) string {
	for limit > 0 && limit < len(s) && !utf8.RuneStart(s[limit]) {
		limit--
	}
	return s[:min(limit, len(s))]
}
