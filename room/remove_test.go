package room

import (
	"fmt"
	"strings"
	"testing"
)

// named returns what is behind the table of a key, and the time where one comes first: app and room,
// if it is of any.
func named(key string) string {
	if key[0] == tableDue {
		return key[1+8:]
	}
	return key[1:]
}

// keysOf counts the keys that name an app.
func (s *scene) keysOf(app string) (n int) {
	for key := range s.store.data {
		if strings.HasPrefix(named(key), app+"\x00") {
			n++
		}
	}
	return n
}

// everywhere puts a key of a room in each table of which plain messages fill none. They are
// named here again, since the list of those that are removed is what is tested.
func (s *scene) everywhere(id ID) {
	for _, table := range []byte{
		tableMember, tableFold, tableReaction, tableThread, tablePin, tableSetting,
		tableConversation, tableNewest, tableDeviceSlot, tableInboxBacklog, tableWebhookBacklog,
	} {
		s.store.Set(append(appendKey(nil, table, id), "u"...), nil)
	}
}

// gossipOf has rooms of some apps in which something was said.
func gossipOf(apps ...string) *scene {
	s := newScene()
	for n := range 3000 {
		for _, app := range apps {
			c := say(ID{app, fmt.Sprint("room", n%40)}, "u", fmt.Sprint(n), "hello")
			if n%7 == 0 {
				c.Detail = &Detail{Mentions: []string{"v"}, TTL: uint64(1 + n)}
			}
			s.machine.Apply(s.store, int64(n), [][]byte{c.Append(nil)})
		}
	}
	return s
}

// An app that is removed leaves nothing, and what others have stays as it is.
func TestRemoveApp(t *testing.T) {
	s, alone := gossipOf("ac", "acme", "acmes"), gossipOf("ac", "acmes")
	s.everywhere(ID{"acme", "room1"})
	steps := 0
	for left := uint64(1); left > 0; steps++ {
		// One more message in the same batch must not bring its room back.
		late := say(ID{"acme", "room1"}, "u", fmt.Sprint("late", steps), "hello")
		r := s.machine.Apply(s.store, 1, [][]byte{late.Append(nil), RemoveApp("acme").Append(nil)})[1].(Result)
		if r.Refusal != nil {
			t.Fatal(r.Refusal)
		}
		left = r.Ack.Seq
	}
	if n := s.keysOf("acme"); n > 0 || steps < 3 {
		t.Errorf("%d keys are left after %d steps", n, steps)
	}
	if Hash(s.store) != Hash(alone.store) || CountRooms(s.store) != 80 {
		t.Errorf("other apps are not as they were without it: %d rooms", CountRooms(s.store))
	}
}

// One room is removed in steps, and takes nothing until the last of it is gone; then it may begin anew,
// with all that a new room has to tell.
func TestRemoveRoom(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		s := newScene()
		create := Command{ID: s.id, User: "bot", ClientMsgID: "create", Kind: Create, Access: Members}
		s.must(t, create)
		s.must(t, Command{ID: s.id, User: "bot", ClientMsgID: "ttl", Kind: Message, Owed: true, Detail: &Detail{TTL: 1}})
		s.chatter("1500")
		s.must(t, say(ID{"acme", "other"}, "u", "1", "hello"))
		steps := 1
		for ; s.must(t, Command{ID: s.id, Kind: Remove}).Seq > 0; steps++ {
			if r := s.machine.Apply(s.store, 1, [][]byte{say(s.id, "bot", "late", "x").Append(nil)})[0].(Result); codeOf(r.Refusal) != CodeStale {
				t.Errorf("a room that is half removed takes a message: %+v", r)
			}
			if restarts {
				s.machine.Reset()
			}
		}
		if n := s.keysOf("acme"); steps < 2 || CountRooms(s.store) != 1 || n != 3 {
			t.Errorf("after %d steps there are %d rooms with %d keys", steps, CountRooms(s.store), n)
		}
		create.Owed = true
		a := s.must(t, create)
		_, webhooks := OwedOf(s.store, Webhooks, s.id)
		if _, inboxes := OwedOf(s.store, Inboxes, s.id); a.Seq != 1 || !webhooks || !inboxes {
			t.Errorf("it begins anew with %+v, owed to webhooks: %v, to inboxes: %v", a, webhooks, inboxes)
		}
	}
}

// Each time that a group is to scrub its disks is counted.
func TestScrubs(t *testing.T) {
	s := newScene()
	for n := uint64(1); n < 4; n++ {
		if a := s.must(t, Command{ID: s.id, Kind: Scrub}); a.Seq != n || Scrubs(s.store) != n {
			t.Errorf("scrub %d is %+v, %d are noted", n, a, Scrubs(s.store))
		}
	}
}

// What is erased of a user, and a room that is removed, as inboxes are, wait to go from the disks. Who never
// was there has nothing wait.
func TestErasedWaits(t *testing.T) {
	s := newScene()
	waits := func(want bool, c Command) {
		t.Helper()
		s.must(t, c)
		if is := Litter(s.store) > 0; is != want {
			t.Errorf("after %v something waits to be scrubbed: %v", c.Kind, is)
		}
	}
	waits(false, say(s.id, "u", "1", "hello"))
	waits(false, Command{ID: ID{s.id.App, InboxID("v")}, Kind: Remove})
	waits(true, Command{ID: s.id, User: "server", ClientMsgID: "erase", Kind: Recall, Rank: Owner, Detail: &Detail{Target: 1, Upto: 1, Subject: "u"}})
	waits(false, Command{ID: s.id, Kind: Scrub})
	waits(true, Command{ID: s.id, Kind: Remove})
}
