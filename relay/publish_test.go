package relay

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A send has its user's rights. Only a backend that may manage the room acts as its owner and may
// import history.
func TestRankFromToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, hub := newStore()
		defer hub.Close()
		rooms, err := grant.RoomsOf(map[string][]string{"r": {"read", "send"}})
		if err != nil {
			t.Fatal(err)
		}
		peers := map[string]Peer{
			"user": {User: "alice"}, "server": {User: "shop", ActAs: true},
			"server without manage": {User: "shop", ActAs: true, Lacks: grant.Manage}, "server for certain rooms": {User: "shop", ActAs: true, Rooms: rooms},
		}
		for name, is := range peers {
			is.App = "demo"
			rank, refused := room.Role(99), 0
			b := &backend{publish: func(c room.Command, done func(*wire.Ack, error)) {
				rank = c.Rank
				done(&wire.Ack{}, nil)
			}}
			p := start(t, SessionConfig{Peer: is, Hub: hub, Backend: b, Refused: func(Peer, grant.Action, error) { refused++ }})
			publishes := func(what *wire.Publish, wanted room.Role, code string) {
				t.Helper()
				what.Room, what.ClientMsgId, rank = "r", "1", 99
				p.send(&wire.Frame{Id: 1, Body: &wire.Frame_Publish{Publish: what}})
				if f := p.recv(); f.GetError().GetCode() != code || code == "" && rank != wanted {
					t.Errorf("a %s that sends %v has the role %v, not %v; %v", name, what, rank, wanted, f)
				}
			}
			past, all, code := &wire.Detail{SentMs: 1, TargetSeq: 1}, room.Owner, ""
			if name != "server" {
				all, code = 0, wire.CodeForbidden
			}
			publishes(&wire.Publish{Kind: wire.Kind_KIND_RECALL, Detail: &wire.Detail{TargetSeq: 1}}, all, "")
			publishes(&wire.Publish{Kind: wire.Kind_KIND_RECALL, Detail: past}, all, code)
			code = ""
			if name == "user" {
				code = wire.CodeForbidden
			}
			publishes(&wire.Publish{Kind: wire.Kind_KIND_MESSAGE, Content: "hi", ActAs: "bob"}, 0, code)
			if name == "server" {
				for kind, detail := range map[wire.Kind]*wire.Detail{
					wire.Kind_KIND_RECALL: {TargetSeq: 1}, wire.Kind_KIND_PIN: {TargetSeq: 1},
					wire.Kind_KIND_DELETE: nil,
					wire.Kind_KIND_BAN:    {Subject: "cy"}, wire.Kind_KIND_SET: {Key: "title"},
				} {
					publishes(&wire.Publish{Kind: kind, Detail: detail, ActAs: "bob"}, 0, "")
				}
				publishes(&wire.Publish{Kind: wire.Kind_KIND_JOIN, ActAs: "bob"}, room.Owner, "")
				publishes(&wire.Publish{Kind: wire.Kind_KIND_RECALL, Detail: past, ActAs: "bob"}, room.Owner, "")
			}
			if want := map[string]int{"user": 1}[name]; refused != want {
				t.Errorf("%d calls of Refused for a %s, want %d", refused, name, want)
			}
		}
	})
}

// historyRecorder is a backend that records the last history request.
type historyRecorder struct {
	backend
	last *wire.History
}

func (b *historyRecorder) History(_ context.Context, _ Peer, _ room.ID, h *wire.History, _ int) (*wire.Page, error) {
	b.last = h
	return &wire.Page{}, nil
}

// The node-only fields of a client's history request are cleared.
func TestClientsCannotSetNodeHistoryFields(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, hub := newStore()
		defer hub.Close()
		b := new(historyRecorder)
		p := start(t, SessionConfig{Peer: Peer{App: "demo", User: "eve"}, Hub: hub, Backend: b})
		group := uint32(1)
		p.send(&wire.Frame{Id: 1, Body: &wire.Frame_History{History: &wire.History{Room: "r", User: "alice", Group: &group, Conversation: &wire.Conversation{Room: "r"}}}})
		if f := p.recv(); f.GetPage() == nil || b.last.User != "eve" || b.last.Group != nil || b.last.Conversation != nil {
			t.Errorf("asked for %v, and answered %v", b.last, f)
		}
	})
}

// A user banned from a public room receives the ban and nothing after it. Others are unaffected.
func TestBanEndsFollow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, hub := newStore()
		defer hub.Close()
		account := new(Account)
		alice, eve := start(t, SessionConfig{Peer: Peer{App: "demo", User: "alice"}, Hub: hub, Backend: new(backend)}), start(t, SessionConfig{Peer: Peer{App: "demo", User: "eve"}, Hub: hub, Backend: new(backend), Account: account})
		s.apply(theRoom, 10)
		for _, p := range []*peer{alice, eve} {
			p.send(follow(9, 0))
			p.recv()
			p.recv()
		}
		say := func(e *wire.Event) {
			e.Seq = s.head() + 1
			s.mu.Lock()
			s.events = append(s.events, wire.EncodeEvent(e))
			s.mu.Unlock()
			hub.Append(theRoom, e.Seq, wire.EncodeEvent(e))
		}
		say(&wire.Event{Kind: wire.Kind_KIND_BAN, User: "alice", Detail: &wire.Detail{Subject: "eve"}})
		say(&wire.Event{Kind: wire.Kind_KIND_MESSAGE, User: "alice", Content: "she is gone"})
		if f := eve.recv(); len(f.GetEvents().GetEvents()) != 1 || f.GetEvents().Events[0].Seq != 2 {
			t.Errorf("eve got %v", f)
		}
		if f := eve.recv(); f.Id != 9 || f.GetError().GetCode() != wire.CodeEpochChanged {
			t.Errorf("and then %v", f)
		}
		eve.send(&wire.Frame{Id: 10, Body: &wire.Frame_Ping{Ping: &wire.Ping{}}})
		if f := eve.recv(); f.GetPong() == nil {
			t.Errorf("instead of Pong, got %v", f)
		}
		if used := account.Take(); used.Deliveries != 2 {
			t.Errorf("%d events went to her", used.Deliveries)
		}
		for seq := uint64(2); seq <= 3; {
			for _, e := range alice.recv().GetEvents().GetEvents() {
				if e.Seq != seq {
					t.Fatalf("alice got %v, not %d", e, seq)
				}
				seq++
			}
		}
	})
}

// longRoomFeed has a room with more events than a subscription replays.
type longRoomFeed struct{ *store }

func (longRoomFeed) Head(context.Context, room.ID) (Head, error) {
	return Head{Seq: wire.FollowsBack + 2, Epoch: 1}, nil
}

// A user who is too far behind must read history instead. Backends are exempt.
func TestReplayLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hub := NewHub(HubConfig{Feed: longRoomFeed{&store{hub: NewHub(HubConfig{})}}})
		defer hub.Close()
		for _, x := range []struct {
			peer  Peer
			after uint64
			code  string
		}{{Peer{User: "alice"}, 1, wire.CodeTooFar}, {Peer{User: "alice"}, 2, ""}, {Peer{User: "shop", ActAs: true}, 1, ""}} {
			x.peer.App = "demo"
			p := start(t, SessionConfig{Peer: x.peer, Hub: hub, Backend: new(backend)})
			p.send(follow(9, x.after))
			f := p.recv()
			if e := f.GetError(); e.GetCode() != x.code || e != nil && e.HeadSeq != wire.FollowsBack+2 {
				t.Errorf("%s follows after %d: %v", x.peer.User, x.after, f)
			}
		}
	})
}

func TestImportsAreExemptFromTheRoomRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, hub := newStore()
		defer hub.Close()
		p := start(t, SessionConfig{
			Peer: Peer{App: "demo", User: "shop", ActAs: true}, Hub: hub,
			Backend:   &backend{publish: func(_ room.Command, done func(*wire.Ack, error)) { done(&wire.Ack{}, nil) }},
			Admission: NewAdmission(AdmissionConfig{RoomPerSecond: 1, RoomBurst: 1}),
		})
		past := &wire.Detail{SentMs: 1}
		for i, c := range []struct {
			detail *wire.Detail
			code   string
		}{{past, ""}, {past, ""}, {nil, ""}, {past, ""}, {nil, wire.CodeRateLimited}} {
			m := &wire.Publish{Room: "r", ClientMsgId: "1", Kind: wire.Kind_KIND_MESSAGE, Detail: c.detail}
			p.send(&wire.Frame{Id: 1, Body: &wire.Frame_Publish{Publish: m}})
			if code := p.recv().GetError().GetCode(); code != c.code {
				t.Errorf("send %d: got the code %q, want %q", i, code, c.code)
			}
		}
	})
}
