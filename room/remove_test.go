package room

import (
	"fmt"
	"strings"
	"testing"
)

// keyWithoutTable strips the table byte, and the due time if there is one, from a key.
func keyWithoutTable(key string) string {
	if key[0] == tableDue {
		return key[1+8:]
	}
	return key[1:]
}

// keysOf counts the keys that name an app.
func (s *fixture) keysOf(app string) (n int) {
	for key := range s.store.data {
		if strings.HasPrefix(keyWithoutTable(key), app+"\x00") {
			n++
		}
	}
	return n
}

// fillTables writes a key of the room into tables that plain messages do not use. It has its own
// list, because roomTables is under test.
func (s *fixture) fillTables(id ID) {
	for _, table := range []byte{
		tableMember, tableFold, tableReaction, tableThread, tablePin, tableSetting,
		tableConversation, tableNewest, tableDeviceSlot, tableInboxBacklog, tableWebhookBacklog,
	} {
		s.store.Set(append(appendKey(nil, table, id), "u"...), nil)
	}
}

// fixtureWithApps returns a fixture with rooms and messages for each app.
func fixtureWithApps(apps ...string) *fixture {
	s := newFixture()
	for n := range 3000 {
		for _, app := range apps {
			c := messageCommand(ID{app, fmt.Sprint("room", n%40)}, "u", fmt.Sprint(n), "hello")
			if n%7 == 0 {
				c.Detail = &Detail{Mentions: []string{"v"}, TTL: uint64(1 + n)}
			}
			s.machine.Apply(s.store, int64(n), [][]byte{c.Append(nil)})
		}
	}
	return s
}

// Removing an app deletes all of its keys, and none of other apps.
func TestRemoveApp(t *testing.T) {
	s, alone := fixtureWithApps("ac", "acme", "acmes"), fixtureWithApps("ac", "acmes")
	s.fillTables(ID{"acme", "room1"})
	steps := 0
	for left := uint64(1); left > 0; steps++ {
		// One more message in the same batch must not bring its room back.
		late := messageCommand(ID{"acme", "room1"}, "u", fmt.Sprint("late", steps), "hello")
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
		t.Errorf("the removal changed other apps: %d rooms", CountRooms(s.store))
	}
}

// A room is removed in batches, and refuses commands until the last. It can then be created again,
// with new backlog records.
func TestRemoveRoom(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		s := newFixture()
		create := Command{ID: s.id, User: "bot", ClientMsgID: "create", Kind: Create, Access: Members}
		s.must(t, create)
		s.must(t, Command{ID: s.id, User: "bot", ClientMsgID: "ttl", Kind: Message, Owed: true, Detail: &Detail{TTL: 1}})
		s.sendMany("1500")
		s.must(t, messageCommand(ID{"acme", "other"}, "u", "1", "hello"))
		steps := 1
		for ; s.must(t, Command{ID: s.id, Kind: Remove}).Seq > 0; steps++ {
			if r := s.machine.Apply(s.store, 1, [][]byte{messageCommand(s.id, "bot", "late", "x").Append(nil)})[0].(Result); codeOf(r.Refusal) != CodeStale {
				t.Errorf("a message to a partly removed room got %+v, want stale", r)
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
			t.Errorf("recreated with %+v; webhook backlog %v, inbox backlog %v", a, webhooks, inboxes)
		}
	}
}

func TestScrubs(t *testing.T) {
	s := newFixture()
	for n := uint64(1); n < 4; n++ {
		if a := s.must(t, Command{ID: s.id, Kind: Scrub}); a.Seq != n || Scrubs(s.store) != n {
			t.Errorf("scrub %d got %+v, and Scrubs = %d", n, a, Scrubs(s.store))
		}
	}
}

// Erasing a user's content or removing a room requests a purge. Removing a missing room does not.
func TestErasureMarksDataForPurge(t *testing.T) {
	s := newFixture()
	waits := func(want bool, c Command) {
		t.Helper()
		s.must(t, c)
		if is := Litter(s.store) > 0; is != want {
			t.Errorf("after %v, purge pending = %v", c.Kind, is)
		}
	}
	waits(false, messageCommand(s.id, "u", "1", "hello"))
	waits(false, Command{ID: ID{s.id.App, InboxID("v")}, Kind: Remove})
	waits(true, Command{ID: s.id, User: "server", ClientMsgID: "erase", Kind: Recall, Rank: Owner, Detail: &Detail{Target: 1, Upto: 1, Subject: "u"}})
	waits(false, Command{ID: s.id, Kind: Scrub})
	waits(true, Command{ID: s.id, Kind: Remove})
}
