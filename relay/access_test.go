package relay

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A chunk ends at each event that may change read access, so that the writer can check again.
func TestChunksEndAtAccessChanges(t *testing.T) {
	var events [][]byte
	for i, e := range []*wire.Event{
		{Kind: wire.Kind_KIND_MESSAGE}, {Kind: wire.Kind_KIND_JOIN, User: "bob"}, {Kind: wire.Kind_KIND_MESSAGE}, {Kind: wire.Kind_KIND_REACT, Detail: &wire.Detail{TargetSeq: 1, Key: "x"}},
		{Kind: wire.Kind_KIND_KICK, User: "alice", Detail: &wire.Detail{Subject: "bob"}},
		{Kind: wire.Kind_KIND_SET, Content: "member", Detail: &wire.Detail{Key: "needs.read"}}, {Kind: wire.Kind_KIND_SET, Content: "x", Detail: &wire.Detail{Key: "title"}},
	} {
		e.Seq = uint64(i + 1)
		events = append(events, wire.EncodeEvent(e))
	}
	b := blockOf(1, events)
	at := uint64(0)
	for _, want := range []accessChange{
		{1, "bob", false, wire.Kind_KIND_JOIN, nil}, {4, "bob", false, wire.Kind_KIND_KICK, nil},
		{5, "", true, wire.Kind_KIND_SET, nil}, {},
	} {
		got := b.after(at, 1<<20)
		at += uint64(got.events)
		if want == (accessChange{}) {
			if got.accessChange != nil || at != 7 {
				t.Errorf("the last chunk has %d events, and %+v", got.events, got.accessChange)
			}
			continue
		}
		if got.accessChange == nil || *got.accessChange != want || at != uint64(want.index+1) || len(wire.SplitRun(got.run)) != got.events {
			t.Errorf("a chunk up to %d changes %+v, want %+v", at, got.accessChange, want)
		}
	}
}

// Whoever waits for access is checked again after a merged join, but learns nothing from one of others.
func TestMergedJoinConcernsItsUsers(t *testing.T) {
	detail := &wire.Detail{Users: []string{"ann", "bob"}}
	join := &wire.Event{Seq: 1, Kind: wire.Kind_KIND_JOIN, User: "ann", Detail: detail}
	change := blockOf(1, [][]byte{wire.EncodeEvent(join)}).after(0, 1<<20).accessChange
	for user, want := range map[string]bool{"ann": true, "bob": true, "eve": false} {
		s := new(Session)
		s.cfg.Peer.User = user
		got := s.needsAccessCheck(&cursor{denied: true}, change)
		if got != want || s.needsAccessCheck(new(cursor), change) {
			t.Errorf("%s is checked again: %v, want %v, and only if denied", user, got, want)
		}
	}
}

// A subscription ends with deleted after a deletion, and otherwise with epoch_changed.
func TestFinalErrors(t *testing.T) {
	c := &cursor{topic: &topic{}}
	for kind, code := range map[wire.Kind]string{wire.Kind_KIND_DELETE: wire.CodeDeleted, wire.Kind_KIND_CREATE: wire.CodeEpochChanged} {
		got := blockOf(1, [][]byte{wire.EncodeEvent(&wire.Event{Seq: 1, Kind: wire.Kind_KIND_MESSAGE}), wire.EncodeEvent(&wire.Event{Seq: 2, Kind: kind})}).after(0, 1<<20)
		if err := c.finalError(got.run); got.events != 2 || got.accessChange == nil || !got.accessChange.everyone || wire.Code(err) != code {
			t.Errorf("behind %v, the last of %d events, comes %v", kind, got.events, err)
		}
	}
}

// privateRoomFeed has an access-controlled room.
type privateRoomFeed struct{ *store }

func (c privateRoomFeed) Head(context.Context, room.ID) (Head, error) {
	return Head{Seq: c.head(), Epoch: 1, Guarded: true}, nil
}

// laggingBackend checks access as of each room's first event.
type laggingBackend struct{ backend }

func (*laggingBackend) Admit(context.Context, Peer, room.ID) (Entry, error) {
	return Entry{Upto: 1}, nil
}

// A removed user cannot subscribe past the removal through a lagging replica. A user who joined
// keeps the subscription.
func TestAccessCheckOnLaggingReplica(t *testing.T) {
	changes := map[string]*wire.Event{
		"eve": {Kind: wire.Kind_KIND_KICK, User: "alice", Detail: &wire.Detail{Subject: "eve"}},
		"bob": {Kind: wire.Kind_KIND_JOIN, User: "bob"},
	}
	for user, change := range changes {
		t.Run(user, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { subscribeAfterChange(t, user, change) }) })
	}
}

// subscribeAfterChange subscribes a user from just after the event that changed their access.
func subscribeAfterChange(t *testing.T, user string, change *wire.Event) {
	s := new(store)
	s.hub = NewHub(HubConfig{Feed: privateRoomFeed{s}})
	defer s.hub.Close()
	for i, e := range []*wire.Event{{Kind: wire.Kind_KIND_CREATE, User: "alice"}, change, {Kind: wire.Kind_KIND_MESSAGE, User: "alice"}} {
		e.Seq = uint64(i + 1)
		s.events = append(s.events, wire.EncodeEvent(e))
	}
	c := start(t, SessionConfig{Peer: Peer{App: "demo", User: user}, Hub: s.hub, Backend: new(laggingBackend)})
	c.send(follow(9, 2))
	if f := c.recv(); f.GetFollowed() == nil {
		t.Errorf("%s is answered %v", user, f)
	}
	if f := c.recv(); len(f.GetEvents().GetEvents()) != 1 || f.GetEvents().Events[0].Seq != 2 {
		t.Errorf("%s got %v", user, f)
	}
	f, joined := c.recv(), change.Kind == wire.Kind_KIND_JOIN
	if received := f.GetEvents().GetEvents(); joined != (len(received) == 1 && received[0].Seq == 3) || joined == (f.GetError().GetCode() == wire.CodeEpochChanged) {
		t.Errorf("and then %v", f)
	}
}

// A removed user cannot read through a new replica that does not know the room yet.
func TestSubscribeBeforeRoomIsKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, hub := newStore()
		defer hub.Close()
		eve := start(t, SessionConfig{Peer: Peer{App: "demo", User: "eve"}, Hub: hub, Backend: new(backend)})
		eve.send(follow(9, 2))
		if f := eve.recv(); f.GetFollowed() == nil {
			t.Errorf("eve is answered %v", f)
		}
		for i, e := range []*wire.Event{
			{Kind: wire.Kind_KIND_CREATE, User: "alice"}, {Kind: wire.Kind_KIND_KICK, User: "alice", Detail: &wire.Detail{Subject: "eve"}}, {Kind: wire.Kind_KIND_MESSAGE, User: "alice"},
		} {
			e.Seq = uint64(i + 1)
			s.take(theRoom, wire.EncodeEvent(e))
		}
		if f := eve.recv(); f.GetError().GetCode() != wire.CodeEpochChanged {
			t.Errorf("eve got %v", f)
		}
	})
}

// The head comes from a replica that has the room, and the access check from a new one that does not.
func TestAccessCheckOnEmptyReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(store)
		s.hub = NewHub(HubConfig{Feed: privateRoomFeed{s}})
		defer s.hub.Close()
		s.events = [][]byte{wire.EncodeEvent(&wire.Event{Seq: 1, Kind: wire.Kind_KIND_CREATE}), wire.EncodeEvent(&wire.Event{Seq: 2, Content: "secret"})}
		eve := start(t, SessionConfig{Peer: Peer{App: "demo", User: "eve"}, Hub: s.hub, Backend: new(backend)})
		eve.send(follow(9, 0))
		if first, next := eve.recv(), eve.recv(); first.GetFollowed() == nil || next.GetError().GetCode() != wire.CodeEpochChanged {
			t.Errorf("eve gets %v, then %v", first, next)
		}
	})
}

// A node without a reachable replica checks no access if Tail calls the room public.
func TestTailIsPublicOnlyIfKnown(t *testing.T) {
	private := &wire.Event{Seq: 2, Kind: wire.Kind_KIND_SET, Content: "member", Detail: &wire.Detail{Key: "needs.read"}}
	for name, events := range map[string][]*wire.Event{
		"public":             {{Seq: 1}},
		"created":            {{Seq: 1, Kind: wire.Kind_KIND_CREATE}},
		"unknown to replica": {{Seq: 7}},
		"made private":       {{Seq: 1}, private},
	} {
		synctest.Test(t, func(t *testing.T) {
			_, hub := newStore()
			defer hub.Close()
			topic, _ := hub.acquire(theRoom, 0, true)
			defer hub.release(topic, true)
			if head, err := topic.heads.get(t.Context(), topic); err != nil || head.Seq != 0 {
				t.Fatal(head, err)
			}
			topic.begin(0, 1)
			for _, e := range events {
				topic.append(e.Seq, wire.EncodeEvent(e))
			}
			if _, head, ok := hub.Tail(theRoom, maxSeq, 0); !ok || head.Guarded == (name == "public") {
				t.Errorf("%s: the head is %+v, %v", name, head, ok)
			}
		})
	}
}
