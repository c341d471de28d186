package relay

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func TestSendAfterRejectedCreateCreatesNoRoom(t *testing.T) {
	for name, x := range map[string]struct {
		create   *wire.Create
		outcome  string
		creating bool // whether the next send may create the room
	}{
		"rejected by the node":    {&wire.Create{Access: wire.Access_ACCESS_GROUP}, wire.CodeRejected, false},
		"rejected by the session": {&wire.Create{Access: wire.Access_ACCESS_GROUP, ActAs: "bob"}, wire.CodeForbidden, false},
		"an open room":            {&wire.Create{Access: wire.Access_ACCESS_OPEN}, wire.CodeRejected, true},
		"no type":                 {&wire.Create{}, wire.CodeBadRequest, true},
		"the room exists":         {&wire.Create{Access: wire.Access_ACCESS_GROUP}, wire.CodeExists, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			_, hub := newStore()
			defer hub.Close()
			var access room.Access
			b := &backend{publish: func(c room.Command, done func(*wire.Ack, error)) {
				if c.Kind == room.Create {
					done(nil, wire.Errorf(x.outcome, "no"))
					return
				}
				access = c.Access
				done(&wire.Ack{}, nil)
			}}
			p := start(t, SessionConfig{Peer: Peer{App: "demo", User: "alice"}, Hub: hub, Backend: b})
			x.create.Room, x.create.ClientMsgId = "r", "1"
			p.send(&wire.Frame{Id: 1, Body: &wire.Frame_Create{Create: x.create}})
			if f := p.recv(); f.GetError().GetCode() != x.outcome {
				t.Errorf("%s: the create got %v", name, f)
			}
			p.send(publish(2, 0))
			if p.recv(); (access == 0) != x.creating {
				t.Errorf("%s: the next send has the access %v", name, access)
			}
		})
	}
}

func TestOldestUnconfirmedCreateIsForgotten(t *testing.T) {
	var u unconfirmedCreates
	for i := range 5 {
		u.add(fmt.Sprint(i), 2)
	}
	if len(u.rooms) != 2 || u.order.Len() != 2 || u.rooms["3"] == nil || u.rooms["4"] == nil {
		t.Errorf("got %v, want the rooms 3 and 4", u.rooms)
	}
}
