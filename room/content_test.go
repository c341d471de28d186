package room

import (
	"strings"
	"testing"
)

// Reword changes user content, including inbox previews, but not rules.
func TestReword(t *testing.T) {
	shows := &Detail{Conversation: &Conversation{Room: "r", Last: Glimpse{Text: "hello"}}}
	for name, c := range map[string]struct {
		Command
		want string
	}{
		"message":  {Command{Kind: Message, Content: "hello"}, "HELLO"},
		"title":    {Command{Kind: Set, Content: "hello", Detail: &Detail{Key: "title"}}, "HELLO"},
		"rule":     {Command{Kind: Set, Content: "owner", Detail: &Detail{Key: "needs.message"}}, "owner"},
		"news":     {Command{Kind: News, Detail: shows}, "HELLO"},
		"of nodes": {Command{Kind: Adopt, Content: "hello"}, "hello"},
		"empty":    {Command{Kind: Join}, ""},
	} {
		c.Reword(strings.ToUpper)
		got := c.Content
		if c.Detail != nil && c.Detail.Conversation != nil {
			got = c.Detail.Conversation.Last.Text
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
	if shows.Conversation.Last.Text != "hello" {
		t.Error("Reword changed the original Detail")
	}
	e := Event{Kind: News, Detail: shows}
	if e.Reword(strings.ToUpper); e.Detail.Conversation.Last.Text != "HELLO" {
		t.Errorf("Event.Reword gave %+v", e.Detail.Conversation)
	}
	sealed := Marked(SealedMark, strings.Repeat("p", PrintBytes), "x")
	for _, c := range []Command{{Kind: Message, Content: sealed}, {Kind: News, Detail: &Detail{Conversation: &Conversation{Last: Glimpse{Text: sealed}}}}} {
		if !c.marked() || !Sealed(sealed) {
			t.Errorf("%+v is not recognized as encrypted", c)
		}
	}
}

// An edit adds a mention to an inbox and a recall removes it. Leaving ends the conversation.
func TestMentionsFollowEditsAndRecalls(t *testing.T) {
	s := newFixture()
	id := ID{"acme", "ours"}
	s.must(t, Command{ID: id, User: "alice", ClientMsgID: "0", Kind: Create, Access: Members})
	for _, user := range []string{"bob", "carol"} {
		s.must(t, Command{ID: id, User: user, ClientMsgID: "0", Kind: Join})
	}
	first := s.must(t, messageCommand(id, "alice", "1", "hello")).Seq
	s.must(t, Command{ID: id, User: "alice", ClientMsgID: "2", Kind: Edit, Content: "hello bob", Detail: &Detail{Target: first, Mentions: []string{"bob"}}})
	s.updateInboxes(t)
	mentions := func(user string) int {
		c, _ := ConversationOf(s.store, parseJSON, ID{"acme", InboxID(user)}, "ours")
		return len(c.Mentions)
	}
	if mentions("bob") != 1 || mentions("carol") != 0 || mentions("alice") != 0 {
		t.Errorf("bob has %d mentions, carol %d", mentions("bob"), mentions("carol"))
	}
	s.must(t, Command{ID: id, User: "alice", ClientMsgID: "3", Kind: Recall, Detail: &Detail{Target: first}})
	s.must(t, Command{ID: id, User: "carol", ClientMsgID: "1", Kind: Leave})
	s.updateInboxes(t)
	if c, _ := ConversationOf(s.store, parseJSON, ID{"acme", InboxID("carol")}, "ours"); mentions("bob") != 0 || !c.Over() {
		t.Errorf("bob has %d mentions after the recall, and carol has %+v", mentions("bob"), c)
	}
}
