package room

import (
	"fmt"
	"strings"
	"testing"
)

// Messages expire by age or by count. After an expiry, an idle room needs no further one.
func TestExpirable(t *testing.T) {
	s := newFixture()
	id := ID{"acme", "lobby"}
	n := 0
	say := func(ts int64, c Command) {
		t.Helper()
		n++
		c.ID, c.User, c.ClientMsgID, c.Access, c.Rank = id, "alice", fmt.Sprint(n), Open, Owner
		if r := s.machine.Apply(s.store, ts, [][]byte{c.Append(nil)})[0].(Result); r.Refusal != nil {
			t.Fatal(r.Refusal)
		}
	}
	for ts := range int64(5) { // 1 and 2, 3 and 4 …: a message, and a reaction to it
		say(ts*1000, Command{Kind: Message})
		say(ts*1000, Command{Kind: React, Detail: &Detail{Target: uint64(n), Key: "+"}})
	}
	for _, step := range []struct {
		keep Keeping
		upto uint64
	}{
		{Keeping{}, 0}, {Keeping{Since: 2000}, 4}, {Keeping{Messages: 5}, 0}, {Keeping{Messages: 6}, 0}, {Keeping{Messages: 4}, 2},
		{Keeping{Since: 1000, Messages: 3}, 4}, {Keeping{Since: 3000, Messages: 4}, 6}, {Keeping{Since: 9000}, 10},
	} {
		state, _ := Load(s.store, id)
		if upto := Expirable(s.store, parseJSON, Info{id, state}, step.keep); upto != step.upto {
			t.Errorf("%+v: Expirable = %d, want %d", step.keep, upto, step.upto)
		}
	}
	for _, keep := range []Keeping{{Messages: 2}, {Since: 9000}} {
		state, _ := Load(s.store, id)
		say(5000, Command{Kind: Expire, Detail: &Detail{Target: state.Cut + 1, Upto: Expirable(s.store, parseJSON, Info{id, state}, keep)}})
		state, _ = Load(s.store, id)
		if upto := Expirable(s.store, parseJSON, Info{id, state}, keep); upto != state.Cut {
			t.Errorf("%+v: after expiry up to %d, Expirable = %d", keep, state.Cut, upto)
		}
	}
}

// Expiry in a large room clears the previews in the inboxes of mentioned users.
func TestExpiryClearsInboxPreviews(t *testing.T) {
	s := newFixture()
	s.rank = Owner
	say := func(user string, k Kind, text string, d *Detail) {
		t.Helper()
		s.must(t, Command{ID: s.id, User: user, ClientMsgID: fmt.Sprint(user, k, text), Kind: k, Content: text, Access: Members, Detail: d, Rank: Owner})
	}
	say("alice", Create, "", nil)
	for n := range 3 * KeptMembers {
		say(fmt.Sprint("user", n), Join, "", nil)
	}
	shown := func() (n int) {
		s.updateInboxes(t)
		for key, value := range s.store.data {
			if strings.Contains(key, InboxID("")) && strings.Contains(string(value), "secret") {
				n++
			}
		}
		return n
	}
	say("alice", Message, "a secret for two", &Detail{Mentions: []string{"user1", "user2"}})
	if n := shown(); n != 2 {
		t.Errorf("%d inboxes have the preview, want 2", n)
	}
	say("alice", Message, "a secret for one", &Detail{Mentions: []string{"user1"}})
	say("alice", Message, "a secret for nobody", nil)
	if n := shown(); n != 1 {
		t.Errorf("%d inboxes have a preview, want 1", n)
	}
	state, _ := Load(s.store, s.id)
	say("alice", Expire, "", &Detail{Target: 1, Upto: state.Head})
	if n := shown(); n != 0 {
		t.Errorf("%d inboxes have the preview of an expired message", n)
	}
}
