package room

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// must applies a command, and fails the test if it is refused.
func (s *fixture) must(t *testing.T, c Command) Ack {
	t.Helper()
	if c.Kind < kinds {
		c.Access = max(c.Access, Open)
	}
	r := s.machine.Apply(s.store, s.now, [][]byte{c.Append(nil)})[0].(Result)
	if r.Refusal != nil {
		t.Fatalf("%v: %v", c.Kind, r.Refusal)
	}
	return r.Ack
}

func TestRoomQueries(t *testing.T) {
	s := newFixture()
	id := ID{"acme", "group"}
	say := func(user, msg string, k Kind, text string, d *Detail) uint64 {
		t.Helper()
		return s.must(t, Command{ID: id, User: user, ClientMsgID: msg, Kind: k, Content: text, Detail: d, Rank: Owner}).Seq
	}
	s.must(t, Command{ID: id, User: "alice", ClientMsgID: "0", Kind: Create, Access: Channel})
	say("bob", "1", Join, "", nil)
	first := say("alice", "1", Message, "one", &Detail{Mentions: []string{"bob"}})
	say("alice", "2", Message, "two", nil)
	say("alice", "3", Pin, "", &Detail{Target: first})
	for n, name := range []string{"title", "slow_s", "keep_s"} {
		say("alice", fmt.Sprint("set", n), Set, "7", &Detail{Key: name})
	}
	say("alice", "4", Set, "", &Detail{Key: "keep_s"})
	settings := ""
	for _, e := range SettingsOf(s.store, parseJSON, id) {
		settings += e.Detail.Key + "=" + e.Content + " "
	}
	if pinned := Pinned(s.store, id); settings != "slow_s=7 title=7 " || !slices.Equal(pinned, []uint64{first}) {
		t.Errorf("there are the settings %q, and %v is pinned", settings, pinned)
	}
	if is := Look(s.store, parseJSON, id, "bob", Conversation{Room: "group"}); is.Unreads() != 2 || len(is.Mentions) != 1 || is.Last.Text != "two" || is.Role != Member {
		t.Errorf("bob sees %+v", is)
	}
	if is := Look(s.store, parseJSON, id, "eve", Conversation{Room: "group"}); is.Role >= Member || is.Last.Text != "" {
		t.Errorf("eve sees %+v", is)
	}
	for name, rule := range map[string]bool{"slow_s": true, "hold": true, "keep_s": true, "receipts": true, "needs.message": true, "title": false} {
		if IsRule(name) != rule {
			t.Errorf("%s is a rule: %v", name, !rule)
		}
	}
	if a, b, none := Parties(DirectID("a", "b")), Parties(InboxID("a")), Parties("group"); len(a) != 2 || !slices.Equal(b, []string{"a"}) || none != nil {
		t.Errorf("the parties are %q, %q and %q", a, b, none)
	}
	for page := 1; page < 4; page++ {
		if rooms := ListFor(s.store, "acme", "eve", "", page); len(rooms) != 1 {
			t.Errorf("eve is shown %v", rooms)
		}
	}
}

// The badge counts unread messages, except in muted and archived conversations.
func TestBadge(t *testing.T) {
	s := newFixture()
	inbox := ID{"acme", InboxID("bob")}
	for n := range uint64(4) {
		c := &Conversation{Room: fmt.Sprint("r", n), Role: Member, Epoch: 1, Head: 10, Count: n + 1, Kept: true}
		s.must(t, Command{ID: inbox, User: "bob", Kind: News, Rank: Owner, Detail: &Detail{Conversation: c}})
	}
	s.must(t, Command{ID: inbox, User: "bob", ClientMsgID: "1", Kind: Later, Content: "x", Detail: &Detail{Until: 9000, Conversation: &Conversation{Room: "r0"}}})
	for _, step := range []struct {
		key  string
		is   Conversation
		want uint64
	}{
		{MarkPinned, Conversation{Room: "r0", Pinned: true}, 10}, {MarkArchived, Conversation{Room: "r3", Archived: true}, 6}, {MarkMuted, Conversation{Room: "r2", Muted: 5000}, 3},
		{MarkRead, Conversation{Room: "r1", Read: 10, ReadCount: 2}, 1},
	} {
		s.must(t, Command{ID: inbox, User: "bob", Kind: Mark, Detail: &Detail{Key: step.key, Conversation: &step.is}})
		if n := Badge(s.store, inbox, 4999); n != step.want {
			t.Errorf("after %s the badge is %d, not %d", step.key, n, step.want)
		}
	}
	if n := Badge(s.store, inbox, 5000); n != 4 {
		t.Errorf("when nothing is muted any more the badge is %d", n)
	}
	// Erasing a user removes their text from other users' previews.
	c := &Conversation{Room: "r0", Role: Member, Epoch: 1, Head: 11, Count: 2, Last: Glimpse{Seq: 11, User: "eve", Text: "a secret"}}
	seq := s.must(t, Command{ID: inbox, User: "bob", Kind: News, Rank: Owner, Detail: &Detail{Conversation: c}}).Seq
	s.must(t, Command{ID: inbox, User: "server", ClientMsgID: "2", Kind: Recall, Rank: Owner, Detail: &Detail{Target: 1, Upto: seq, Subject: "eve"}})
	if is, _ := ConversationOf(s.store, parseJSON, inbox, "r0"); is.Last.Text != "" || is.Last.User != "eve" || !is.Pinned {
		t.Errorf("bob is shown %+v", is)
	}
	// A repeated update does not restore it, and other users' texts remain.
	other := &Conversation{Room: "r1", Role: Member, Epoch: 1, Head: 12, Count: 3, Last: Glimpse{Seq: 12, User: "mia", Text: "no secret"}}
	last := s.must(t, Command{ID: inbox, User: "bob", Kind: News, Rank: Owner, Detail: &Detail{Conversation: other}}).Seq
	if again := s.must(t, Command{ID: inbox, User: "bob", Kind: News, Rank: Owner, Detail: &Detail{Conversation: c}}); !again.Duplicate {
		t.Errorf("the repeated update got %+v, want a duplicate", again)
	}
	s.must(t, Command{ID: inbox, User: "server", ClientMsgID: "3", Kind: Recall, Rank: Owner, Detail: &Detail{Target: 1, Upto: last, Subject: "bob"}})
	if is, _ := ConversationOf(s.store, parseJSON, inbox, "r1"); is.Last.Text != "no secret" {
		t.Errorf("bob is shown %+v", is)
	}
	for _, b := range s.store.data {
		if strings.Contains(string(b), "a secret") {
			t.Errorf("the erased text is still stored: %q", b)
		}
	}
	checkReplay(t, s.store, inbox)
}

// A repeated update has a different ciphertext, and must still be a duplicate.
func TestReencryptedInboxUpdateIsDuplicate(t *testing.T) {
	s := newFixture()
	for n, text := range []string{seal("hello", 1), seal("hello, sealed anew", 1)} {
		c := &Conversation{Room: "r", Role: Member, Epoch: 1, Head: 10, Count: 1, Last: Glimpse{Seq: 10, User: "eve", Text: text}}
		a := s.must(t, Command{ID: ID{"acme", InboxID("bob")}, User: "bob", Kind: News, Rank: Owner, Detail: &Detail{Conversation: c}})
		if a.Seq != 1 || a.Duplicate != (n > 0) {
			t.Errorf("update %d got %+v", n+1, a)
		}
	}
}

// Removing an app deletes its redirects, and does not affect other apps' cached rooms.
func TestRemoveAppDeletesRedirects(t *testing.T) {
	s := newFixture()
	for _, app := range []string{"acme", "other"} {
		s.must(t, messageCommand(ID{app, "here"}, "u", "1", "x"))
		s.must(t, messageCommand(ID{app, "gone"}, "u", "1", "x"))
		s.must(t, Command{ID: ID{app, "gone"}, Kind: Depart, Group: 7})
	}
	for s.machine.Apply(s.store, 1, [][]byte{RemoveApp("acme").Append(nil)})[0].(Result).Ack.Seq > 0 {
	}
	if n, is := len(Gone(s.store, ID{}, 9)), readPlacement(s.store).elsewhere; n != 1 || is != 1 {
		t.Errorf("%d rooms are elsewhere, and %d are counted", n, is)
	}
	if a := s.must(t, messageCommand(ID{"other", "here"}, "u", "2", "x")); a.Seq != 2 {
		t.Errorf("the other app's next message got %+v", a)
	}
	if a := s.must(t, messageCommand(ID{"acme", "here"}, "u", "1", "x")); a.Seq != 1 || a.Duplicate {
		t.Errorf("the recreated app's first message got %+v", a)
	}
}

func TestExpireRequiresOwner(t *testing.T) {
	s := newFixture()
	s.must(t, messageCommand(s.id, "u", "1", "x"))
	c := Command{ID: s.id, User: "u", ClientMsgID: "2", Kind: Expire, Rank: Admin, Detail: &Detail{Target: 1, Upto: 1}}
	if r := s.machine.Apply(s.store, 1, [][]byte{c.Append(nil)})[0].(Result); codeOf(r.Refusal) != CodeForbidden {
		t.Errorf("Expire by an admin: %+v, want forbidden", r)
	}
}
