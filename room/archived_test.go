package room

import (
	"reflect"
	"testing"
)

func TestArchivedConversationReturns(t *testing.T) {
	dm := DirectID("ann", "bob")
	news := func(name string, head, last uint64, mentions ...uint64) Command {
		c := Conversation{Room: name, Role: Member, Epoch: 1, Head: head, Count: last, Mentions: mentions}
		c.Last, c.Alerts, c.Senders = Glimpse{Seq: last, User: "bob"}, []uint64{last}, []Sender{{last, "bob", last}}
		return newsForAnn(c)
	}
	archive := func(name string, after uint64) Command {
		return markForAnn(MarkArchived, Conversation{Room: name, Archived: true, ReturnAfter: after})
	}
	read := func(name string, seq, count uint64) Command {
		return markForAnn(MarkRead, Conversation{Room: name, Read: seq, ReadCount: count})
	}
	reply := func(name string, seq uint64) Command {
		d := unreadThread(name, 1, seq)
		return Command{ID: annsInbox, User: "ann", Kind: ThreadUpdate, Rank: Owner, Detail: &d, Options: Derived}
	}
	mute := markForAnn(MarkMuted, Conversation{Room: dm, Muted: maxTS})
	block := PutRecord("acme", "ann", RecordBlocks, "bob", "x")
	restored := newsForAnn(Conversation{Room: "r", Role: Member, Epoch: 2, Head: 2, Count: 2})
	mentionAfterRestore := news("r", 3, 3, 3)
	mentionAfterRestore.Detail.Conversation.Epoch = 2
	for name, tc := range map[string]struct {
		room     string
		then     []Command
		archived bool
		alert    uint64
	}{
		"a direct message":        {dm, []Command{news(dm, 6, 6)}, false, 6},
		"a muted one":             {dm, []Command{mute, news(dm, 6, 6)}, false, 0},
		"one that is only read":   {dm, []Command{read(dm, 6, 6)}, false, 0},
		"a direct reply":          {dm, []Command{reply(dm, 6)}, false, 0},
		"an earlier direct reply": {dm, []Command{reply(dm, 4)}, true, 0},
		"a reaction":              {dm, []Command{news(dm, 6, 5), read(dm, 6, 5)}, true, 0},
		"one during the mark":     {dm, []Command{news(dm, 6, 6), archive(dm, 5)}, false, 6},
		"one that was read":       {dm, []Command{news(dm, 6, 6), read(dm, 6, 6), archive(dm, 5)}, true, 0},
		"archived for good":       {dm, []Command{archive(dm, 0), news(dm, 6, 6, 6), reply(dm, 7)}, true, 0},
		"a channel's message":     {"r", []Command{news("r", 6, 6), reply("r", 7), read("r", 7, 6)}, true, 0},
		"a mention":               {"r", []Command{news("r", 6, 6, 6)}, false, 6},
		"a mention that was read": {"r", []Command{read("r", 6, 6), news("r", 6, 6, 6)}, false, 0},
		"an earlier mention":      {"r", []Command{news("r", 6, 6, 4)}, true, 0},
		"a blocked user":          {"r", []Command{block, news("r", 6, 6, 6)}, true, 0},
		"a reused seq":            {"r", []Command{restored, mentionAfterRestore}, false, 3},
	} {
		t.Run(name, func(t *testing.T) {
			s := newFixture()
			for _, c := range append([]Command{news(tc.room, 5, 5), read(tc.room, 5, 5), archive(tc.room, 5)}, tc.then...) {
				s.must(t, c)
			}
			c, _ := ConversationOf(s.store, parseJSON, annsInbox, tc.room)
			if c.Archived != tc.archived || c.LastAlert() != tc.alert || !c.Archived && c.ReturnAfter != 0 {
				t.Errorf("got %+v, want archived %t and the alert %d", c, tc.archived, tc.alert)
			}
		})
	}
}

func TestReturnAfterIsEncoded(t *testing.T) {
	c := &Conversation{Room: "r", Archived: true, Notify: NotifyNone, ReturnAfter: 300, AlertsChanged: 2}
	if got := decodeConversation(string(c.append(nil))); !reflect.DeepEqual(got, c) {
		t.Errorf("got %+v, want %+v", got, c)
	}
}
