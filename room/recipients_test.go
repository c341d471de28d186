package room

import (
	"fmt"
	"slices"
	"testing"
)

// recipients delivers the pending updates. It returns their recipients, those whose update has Kept
// set, and those who are alerted.
func (s *fixture) recipients(t *testing.T) (updated, kept, alerted []string) {
	t.Helper()
	if o, some := OwedOf(s.store, Inboxes, s.id); some {
		news, _ := allUpdates(s.store, s.id, o.After)
		for _, c := range news {
			updated = append(updated, c.User)
			if c.Detail.Conversation.Kept {
				kept = append(kept, c.User)
			}
			if !c.Detail.Silent {
				alerted = append(alerted, c.User)
			}
		}
	}
	s.updateInboxes(t)
	return updated, kept, alerted
}

// A room that outgrows KeptMembers updates all inboxes once, and then none for plain messages.
// Updates resume when it shrinks.
func TestFanoutAcrossSizeThreshold(t *testing.T) {
	s := newFixture()
	s.must(t, Command{ID: s.id, User: "alice", ClientMsgID: "0", Kind: Create, Access: Members})
	user := func(n int) string { return fmt.Sprintf("user%03d", n) }
	for n := 1; n < KeptMembers; n++ {
		s.must(t, Command{ID: s.id, User: user(n), ClientMsgID: "0", Kind: Join})
	}
	for _, step := range []struct {
		command                 Command
		notified, kept, alerted int
	}{
		{Command{User: "alice", Kind: Message}, 100, 100, 99},
		{Command{User: user(100), Kind: Join}, 101, 0, 0},
		{Command{User: "alice", Kind: Message}, 0, 0, 0},
		{Command{User: user(100), Kind: Leave}, 101, 101, 0},
		{Command{User: "alice", Kind: Message, Detail: &Detail{Silent: true}}, 100, 100, 0},
	} {
		c := step.command
		c.ID, c.ClientMsgID = s.id, fmt.Sprint(s.now)
		s.now++
		s.must(t, c)
		if notified, kept, alerted := s.recipients(t); len(notified) != step.notified || len(kept) != step.kept || len(alerted) != step.alerted {
			t.Errorf("%v by %s with %+v: %d recipients, %d with Kept, %d alerted", c.Kind, c.User, c.Detail, len(notified), len(kept), len(alerted))
		}
	}
}

func TestThreadsAlertOnlyMentionedUsers(t *testing.T) {
	s := newFixture()
	s.must(t, Command{ID: s.id, User: "alice", ClientMsgID: "0", Kind: Create, Access: Members})
	for _, user := range []string{"bob", "carol"} {
		s.must(t, Command{ID: s.id, User: user, ClientMsgID: "0", Kind: Join})
	}
	root := s.must(t, messageCommand(s.id, "alice", "1", "a topic")).Seq
	if _, _, alerted := s.recipients(t); !slices.Equal(alerted, []string{"bob", "carol"}) {
		t.Errorf("a message alerts %q", alerted)
	}
	s.must(t, Command{ID: s.id, User: "alice", ClientMsgID: "2", Kind: Message, Detail: &Detail{Thread: root, Mentions: []string{"carol"}}})
	if notified, _, alerted := s.recipients(t); len(notified) != 3 || !slices.Equal(alerted, []string{"carol"}) {
		t.Errorf("a thread reply updates %q and alerts %q", notified, alerted)
	}
}
