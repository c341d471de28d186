package relay

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// emptyPageBackend answers as for a direct room that does not exist, or that the user may not read.
type emptyPageBackend struct {
	backend
	barred bool
}

func (b *emptyPageBackend) History(context.Context, Peer, room.ID, *wire.History, int) (*wire.Page, error) {
	return &wire.Page{Epoch: 1, Guarded: !b.barred}, nil
}

// Bob blocks Ann between her page and her subscription. Only a head lookup reports that event.
func TestSubscribeAfterEmptyPage(t *testing.T) {
	const direct = "dm/3/ann/bob"
	for name, c := range map[string]struct {
		follow *wire.Follow
		pause  time.Duration
		barred bool
		head   uint64
	}{
		"at once":       {follow: &wire.Follow{Room: direct, Epoch: 1}},
		"later":         {follow: &wire.Follow{Room: direct}, pause: 2 * absentRoomLifetime, head: 1},
		"from the head": {follow: &wire.Follow{Room: direct, FromHead: true}, head: 1},
		"from a seq":    {follow: &wire.Follow{Room: direct, AfterSeq: 1}, head: 1},
		"another room":  {follow: &wire.Follow{Room: "r"}, head: 1},
		"barred":        {follow: &wire.Follow{Room: direct}, barred: true, head: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, hub := newStore()
			defer hub.Close()
			ann := start(t, SessionConfig{Peer: Peer{App: "demo", User: "ann"}, Hub: hub, Backend: &emptyPageBackend{barred: c.barred}})
			ann.send(&wire.Frame{Id: 1, Body: &wire.Frame_History{History: &wire.History{Room: direct}}})
			ann.recv()
			s.take(room.ID{App: "demo", Room: direct}, wire.EncodeEvent(&wire.Event{Seq: 1, Kind: wire.Kind_KIND_BAN, User: "bob", Detail: &wire.Detail{Subject: "ann"}}))
			time.Sleep(c.pause)
			ann.send(&wire.Frame{Id: 2, Body: &wire.Frame_Follow{Follow: c.follow}})
			if f := ann.recv(); f.GetFollowed() == nil || f.GetFollowed().HeadSeq != c.head {
				t.Errorf("%s: got %v, want head %d", name, f, c.head)
			} else if c.head == 0 && ann.recv().GetError().GetCode() != wire.CodeEpochChanged {
				t.Errorf("%s: the block did not end the subscription", name)
			}
		})
	}
}
