package room

import (
	"fmt"
	"slices"
	"testing"
)

// A scheduled message is sent with its whole Detail, and a message with a TTL is due when that
// ends.
func TestListDue(t *testing.T) {
	s := newFixture()
	s.send(Command{ID: s.id, User: "alice", ClientMsgID: "1", Kind: Message, Content: "short", Access: Open, Detail: &Detail{TTL: 10}})
	inbox := ID{"acme", InboxID("alice")}
	for id, d := range map[string]*Detail{"2": {Mentions: []string{"bob"}, Silent: true}, "3": {}} {
		d.Until, d.Conversation = 20_000, &Conversation{Room: "lobby"}
		s.send(Command{ID: inbox, User: "alice", ClientMsgID: id, Kind: Later, Content: "later " + id, Detail: d})
	}
	waits := false
	list := func(now int64, limit int) []Due {
		due, _ := ListDue(s.store, parseJSON, nil, now, limit, func(ID, uint64) bool { return waits })
		return due
	}
	due := func(now int64) (texts []string) {
		for _, d := range list(now, 10) {
			texts = append(texts, d.Event.Content)
		}
		slices.Sort(texts)
		return texts
	}
	for now, want := range map[int64][]string{10_999: nil, 11_000: {"short"}, 19_999: {"short"}, 20_000: {"later 2", "later 3", "short"}} {
		if got := due(now); !slices.Equal(got, want) {
			t.Errorf("at %d %q are due, not %q", now, got, want)
		}
	}
	for _, d := range list(20_000, 10) {
		if d.Event.Kind != Later {
			continue
		}
		c := d.Command()
		if c.ID != s.id || c.Content != d.Event.Content || (c.Detail == nil) != (c.Content == "later 3") {
			t.Errorf("%q is sent as %+v", d.Event.Content, c)
		}
		if c.Detail != nil && (!c.Detail.Silent || !slices.Equal(c.Detail.Mentions, []string{"bob"}) || c.Detail.Until != 0) {
			t.Errorf("the scheduled message has the detail %+v", c.Detail)
		}
	}
	if all, some := list(20_000, 10), list(20_000, 2); len(all) != 3 || len(some) != 2 {
		t.Errorf("%d messages are due, and %d with a limit; want 3 and 2", len(all), len(some))
	}
	waits = true
	if left := list(20_000, 10); len(left) > 0 {
		t.Errorf("ListDue returned the skipped messages %v", left)
	}
	waits = false
	s.must(t, Command{ID: s.id, User: "server", ClientMsgID: "end", Kind: Delete, Rank: Owner})
	if left := due(20_000); !slices.Equal(left, []string{"later 2", "later 3"}) {
		t.Errorf("once the room is deleted %q are due", left)
	}
}

// Messages under a legal hold do not block those of other rooms, and are due once the hold ends.
func TestListDueSkipsLegalHold(t *testing.T) {
	s := newFixture()
	for n := range maxDueScan + 10 {
		s.machine.Apply(s.store, 1, [][]byte{Command{ID: s.id, User: "alice", ClientMsgID: fmt.Sprint(n), Kind: Message, Access: Open, Detail: &Detail{TTL: 1}}.Append(nil)})
	}
	hold := Command{ID: s.id, User: "alice", ClientMsgID: "hold", Kind: Set, Rank: Owner, Content: "yes", Detail: &Detail{Key: SettingHold}}
	s.must(t, hold)
	s.must(t, Command{ID: ID{"acme", "other"}, User: "alice", ClientMsgID: "1", Kind: Message, Access: Open, Detail: &Detail{TTL: 5}})
	var after []byte
	list := func() []Due {
		due, end := ListDue(s.store, parseJSON, after, 10_000, 7, func(ID, uint64) bool { return false })
		after = end
		return due
	}
	if due := list(); len(due) > 0 {
		t.Errorf("%d messages are due under a legal hold", len(due))
	}
	if due := list(); len(due) != 1 || due[0].ID.Room != "other" || after != nil {
		t.Errorf("the second page is %+v", due)
	}
	hold.ClientMsgID, hold.Content = "end", ""
	s.must(t, hold)
	first, second := list(), list()
	if len(first) != 7 || len(second) != 7 || first[6].Event.Seq != 7 || second[0].Event.Seq != 8 {
		t.Errorf("after the hold, the pages have %d and %d messages", len(first), len(second))
	}
}

func TestScheduledMessageLimit(t *testing.T) {
	s := newFixture()
	for n := range LaterKept + 1 {
		c := Command{ID: ID{"acme", InboxID("alice")}, User: "alice", ClientMsgID: fmt.Sprint(n), Kind: Later, Detail: &Detail{Until: 20_000, Conversation: &Conversation{Room: "lobby"}}}
		r := s.machine.Apply(s.store, 1, [][]byte{c.Append(nil)})[0].(Result)
		if codeOf(r.Refusal) != map[bool]string{true: CodeTooMany}[n == LaterKept] {
			t.Fatalf("scheduled message %d: %v", n+1, r.Refusal)
		}
	}
}

// A session holds a device slot until another takes it. A resumed session never displaces another.
func TestDeviceSlots(t *testing.T) {
	s := newFixture()
	for _, step := range []struct {
		session string
		keep    bool
		code    string
		known   bool
	}{
		{"a", true, "", false}, {"a", false, "", true}, {"b", true, CodeConflict, false}, {"b", false, "", false}, {"a", true, CodeConflict, false}, {"b", true, "", true},
	} {
		c := Command{ID: ID{"acme", InboxID("alice")}, User: "alice", Kind: Enter, Rank: Owner, Detail: &Detail{Key: "phone", Subject: step.session, Undo: step.keep}}
		r := s.machine.Apply(s.store, 1, [][]byte{c.Append(nil)})[0].(Result)
		if codeOf(r.Refusal) != step.code || r.Ack.Duplicate != step.known {
			t.Errorf("%+v: %+v", step, r)
		}
	}
}

// A user who sends many messages and reads none has a bounded entry with a correct unread count.
func TestOwnMessagesAreBounded(t *testing.T) {
	c := Conversation{Room: "r"}
	for head := uint64(1); head <= 3*OwnKept; head++ {
		c = c.merge(&Conversation{Room: "r", Role: Member, Epoch: 1, Head: head, Count: head, Own: []uint64{head}})
		if len(c.Own) > OwnKept || c.Unreads() != 0 || c.OwnMore != head-uint64(len(c.Own)) {
			t.Fatalf("after %d messages: len(Own) = %d, OwnMore = %d, Unreads = %d", head, len(c.Own), c.OwnMore, c.Unreads())
		}
	}
	if c = c.read(3*OwnKept, 3*OwnKept); len(c.Own)+int(c.OwnMore) != 0 || c.Unreads() != 0 {
		t.Errorf("after reading everything: %+v", c)
	}
}

// Validate refuses inconsistent conversations.
func TestRefusedConversations(t *testing.T) {
	for name, c := range map[string]Conversation{
		"no room": {}, "more messages than events": {Room: "r", Head: 1, Count: 2}, "more read than there is": {Room: "r", Read: 1, ReadCount: 2},
		"no role": {Room: "r", Role: Owner + 1}, "no time": {Room: "r", Muted: maxTS + 1}, "no seq": {Room: "r", Read: lastSeq},
	} {
		mark := Command{ID: ID{"acme", InboxID("alice")}, User: "alice", ClientMsgID: "1", Kind: Mark, Detail: &Detail{Key: MarkRead, Conversation: &c}}
		if err := mark.Validate(); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

func TestUnsentCopyReplacesScheduledMessage(t *testing.T) {
	s := newFixture()
	inbox := ID{"acme", InboxID("alice")}
	for n := range LaterKept {
		d := &Detail{Until: 20_000, Key: "signer", Conversation: &Conversation{Room: "lobby"}}
		s.must(t, Command{ID: inbox, User: "alice", ClientMsgID: fmt.Sprint(n), Kind: Later, Content: "text", Detail: d})
	}
	list := func(now int64) []Due {
		due, _ := ListDue(s.store, parseJSON, nil, now, 2*LaterKept, func(ID, uint64) bool { return false })
		return due
	}
	refused, cancelled := list(20_000)[0], list(20_000)[1]
	s.must(t, refused.Unsent("archived")) // although the inbox is full
	if !refused.Refused(s.store) || cancelled.Refused(s.store) {
		t.Error("a new leader cannot tell which message was refused")
	}
	s.must(t, refused.Done())
	s.must(t, cancelled.Done())
	if s.send(cancelled.Unsent("archived")); cancelled.Refused(s.store) {
		t.Error("a cancelled message has come back")
	}
	if n := len(list(UnsentSeconds * 1000)); n != LaterKept-2 {
		t.Errorf("%d messages are due before the copy expires, want %d", n, LaterKept-2)
	}
	kept := list(2 * UnsentSeconds * 1000)[LaterKept-2].Event
	if !kept.Unsent() || kept.Content != "text" || kept.Detail.Key != "archived" || kept.Signer() != "" {
		t.Errorf("the copy is %+v with %+v", kept, kept.Detail)
	}
}
