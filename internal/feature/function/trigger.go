package function

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/feature/function/deploy"
	"github.com/starling-im/starling/internal/feature/function/journal"
	"github.com/starling-im/starling/room"
)

const (
	// maxHops is the length of a chain of functions whose last message triggers nothing.
	maxHops = 3
	// clockSkew is how much older than its function an event may seem, since different nodes date them.
	clockSkew = time.Second
)

// message is an event as a function receives it: the data of a webhook's event, with its ID and
// kind. Unlike there, content is never absent.
type message struct {
	ID          string          `json:"id,omitempty"`
	Kind        string          `json:"kind"`
	App         string          `json:"app"`
	Room        string          `json:"room"`
	Seq         uint64          `json:"seq,omitzero"`
	Epoch       uint64          `json:"epoch,omitzero"`
	TS          int64           `json:"ts_ms"`
	User        string          `json:"user"`
	ClientMsgID string          `json:"client_msg_id,omitempty"`
	Type        string          `json:"type,omitempty"`
	Content     string          `json:"content"`
	Gone        bool            `json:"gone,omitzero"`
	Detail      json.RawMessage `json:"detail,omitempty"`
}

func messageOf(id room.ID, epoch uint64, e room.Event) message {
	m := message{
		ID: e.MsgID, Kind: e.Kind.String(), App: id.App, Room: id.Room, Seq: e.Seq, Epoch: epoch, TS: e.TS, User: e.User,
		ClientMsgID: e.ClientMsgID, Type: e.Type, Content: e.Content, Gone: e.Removed != "",
	}
	if e.Detail != nil {
		var envelope struct {
			Data struct{ Detail json.RawMessage }
		}
		_ = json.Unmarshal(hook.Encode(id, epoch, room.Event{Detail: e.Detail}), &envelope) // it is valid
		m.Detail = envelope.Data.Detail
	}
	return m
}

func (m message) encode() []byte {
	text, _ := json.Marshal(m) // strings, numbers and valid JSON
	return text
}

// messageID returns the client_msg_id of a function's message. It carries the number of hops.
func messageID(hops int, key string, index int) string {
	return fmt.Sprint("fn", hops, "-", key, "-", index)
}

// hopsOf returns the number of functions that led to an event of a function, and 0 for any other.
func hopsOf(e *room.Event) (hops int) {
	if strings.HasPrefix(e.User, deploy.AuthorPrefix) {
		_, _ = fmt.Sscanf(e.ClientMsgID, "fn%d-", &hops)
	}
	return hops
}

func detailOf(e *room.Event) room.Detail {
	if e.Detail == nil {
		return room.Detail{}
	}
	return *e.Detail
}

// isMessage reports whether an event is a complete new message, or the successful end of a streamed one.
func isMessage(kind room.Kind, d *room.Detail) bool {
	if d == nil || d.Stream == nil {
		return kind == room.Message
	}
	return kind == room.Edit && (d.Stream.State == room.StreamDone || d.Stream.State == room.StreamTooLong)
}

// wants reports whether a command may trigger a function. It runs on the sender's node; the leader decides.
func (s *Service) wants(app directory.App, c *room.Command) bool {
	if app.StoreVersion == "" || c.UsesE2EE() { // functions are kept in the app store
		return false
	}
	if !s.cfg.Deployed.Current(app.Name) { // first, or a new function could arrive in between
		return isPublic(c.ID.Room)
	}
	for _, f := range s.cfg.Deployed.Functions(app.Name) {
		if (f.Has(admin.ExportOnEvent) || f.Has(admin.ExportOnMessage) && isMessage(c.Kind, c.Detail)) && f.Covers(c.ID.Room) && c.User != f.Author() {
			return isPublic(c.ID.Room)
		}
	}
	return false
}

// Runs reports whether a command may make a function run, before or after it is stored.
func (s *Service) Runs(app directory.App, c room.Command) bool {
	checks := func(f *deploy.Function) bool { return f.Has(admin.ExportBeforeSend) && f.Covers(c.ID.Room) }
	hasText := c.Content != "" || c.Kind == room.Message || c.Kind == room.Action || c.Kind == room.Edit
	return s.wants(app, &c) || hasText && isPublic(c.ID.Room) && slices.ContainsFunc(s.cfg.Deployed.Functions(app.Name), checks)
}

// trigger is an event that a function must handle.
type trigger struct {
	at            journal.Cursor
	msgID         string
	user, subject string
	reader        string // see run.reader
	hops          int
	ttl           uint64
	merged        bool // it is one user's part of a merged join
	// event and message are the inputs of onEvent and onMessage, if they run.
	event, message *message
}

// triggerOf returns what an event means to a function, or false if it does not concern it.
func (v view) triggerOf(f *deploy.Function, e room.Event) (trigger, bool) {
	if v.state.Encrypted || e.IsErasedJoin() {
		return trigger{}, false
	}
	d, epoch := detailOf(&e), room.Epoch(v.store, v.id)
	if e.User == f.Author() || d.Imported() || time.UnixMilli(e.TS).Add(clockSkew).Before(f.Created) {
		return trigger{}, false
	}
	if d.TTL > 0 && e.TS+int64(d.TTL)*1000 <= v.now {
		d.Metadata, d.Attachments = "", ""
		e.Type, e.Content, e.Removed, e.Detail = "", "", "expired", &d
	}
	t := trigger{at: journal.Cursor{Seq: e.Seq, TS: e.TS}, msgID: e.MsgID, user: e.User, subject: e.User, hops: hopsOf(&e)}
	said := e
	if e.Kind == room.Edit {
		said = v.stored(d.Target)
	}
	t.ttl, t.reader = detailOf(&said).TTL, e.User
	if said.User == e.User {
		t.reader = v.state.ChainReader(v.store, v.decode, v.id, said)
	}
	if room.OfMesh(e.User) || d.Stream != nil && detailOf(&said).Subject != "" {
		t.subject = detailOf(&said).Subject
	}
	if d.Stream != nil { // a bot that answers a function is one more hop
		if asked := v.stored(detailOf(&said).ReplyTo); hopsOf(&asked) > 0 {
			t.hops = hopsOf(&asked) + 1
		}
	}
	if f.Has(admin.ExportOnEvent) {
		t.event = new(messageOf(v.id, epoch, e))
		t.event.TS = e.PositionTS()
	}
	if f.Has(admin.ExportOnMessage) && isMessage(e.Kind, e.Detail) && e.Removed == "" {
		messages := []room.Event{e}
		if e.Kind == room.Edit {
			messages, _ = v.messages(room.Range{After: d.Target - 1, Before: d.Target + 1, Thread: detailOf(&said).Thread, Limit: 1})
		}
		for _, m := range messages {
			t.message = new(messageOf(v.id, epoch, m))
		}
	}
	return t, t.hops < maxHops && (t.event != nil || t.message != nil)
}

// sequenced returns the events that functions get for a stored one.
func (v view) sequenced(e room.Event) []room.Event {
	return room.Sequenced(v.store, replica.DecodeEvent, v.id, []room.Event{e}, 1)
}

// triggerAt reads an event again. due is false if it no longer concerns the function.
func (l *lane) triggerAt(f *deploy.Function, at journal.Cursor) (t trigger, due bool, err error) {
	var found bool
	err = l.s.read(l.room, func(v view) {
		found = v.state.Head > 0
		if runs := v.sequenced(v.stored(at.Seq)); at.Left < len(runs) {
			t, due = v.triggerOf(f, runs[len(runs)-1-at.Left])
			t.at.Left, t.merged = at.Left, len(runs) > 1
		}
	})
	if err == nil && !found {
		err = errElsewhere(l.room)
	}
	return t, due && t.at == at, err
}

// runEvent runs a function on an event, and adds the effects to the lane if all its exports succeed.
func (l *lane) runEvent(ctx context.Context, f *deploy.Function, t trigger) error {
	r := l.newRun(f, t.user, "event", t.msgID)
	r.hops, r.subject, r.reader, r.ttl, r.payer = t.hops, t.subject, t.reader, t.ttl, t.subject
	if t.reader != t.user { // so that the floor also applies to what follows this run's messages
		r.subject = t.reader
	}
	if t.event != nil {
		if _, err := r.call(ctx, admin.ExportOnEvent, t.event.encode()); err != nil {
			return err
		}
	}
	if t.message != nil {
		if _, err := r.call(ctx, admin.ExportOnMessage, t.message.encode()); err != nil {
			return err
		}
	}
	l.accept(r)
	return nil
}
