package room

import (
	"fmt"
	"slices"
	"testing"
)

// town is a room with many people, of whom some have inboxes that are looked at.
type town struct {
	*scene
	t *testing.T
	n int
}

func newTown(t *testing.T, people int) *town {
	w := &town{scene: newScene(), t: t}
	w.does("user0", Command{Kind: Create, Access: Members})
	for n := 1; n < people; n++ {
		w.does(fmt.Sprint("user", n), Command{Kind: Join})
	}
	w.tell(t)
	return w
}

func (w *town) does(user string, c Command) uint64 {
	w.t.Helper()
	w.n++
	c.ID, c.User, c.ClientMsgID = w.id, user, fmt.Sprint(w.n)
	r := w.machine.Apply(w.store, w.now, [][]byte{c.Append(nil)})[0].(Result)
	if r.Refusal != nil {
		w.t.Fatal(r.Refusal)
	}
	return r.Ack.Seq
}

func (w *town) of(user string) Conversation {
	c, _ := ConversationOf(w.store, parseJSON, ID{w.id.App, InboxID(user)}, w.id.Room)
	return c
}

// Where a room is too large for inboxes to hear of all, people are told what is for everyone, and
// what is not any more; and once it is small again, what they have said themselves counts as theirs.
func TestLargeRoomTells(t *testing.T) {
	w := newTown(t, KeptMembers+1)
	for n := range 30 {
		w.does(fmt.Sprint("user", 1+n%2), Command{Kind: Message, Content: "hello"})
	}
	if heard := w.tell(t); len(heard) > 0 {
		t.Errorf("of what is for nobody hear %q", heard)
	}
	for _, d := range []*Detail{{Everyone: Member}, {Everyone: Member, Here: true}} {
		all := w.does("user0", Command{Kind: Message, Content: "all!", Detail: d})
		if heard := w.tell(t); len(heard) != KeptMembers+1 || !slices.Equal(w.of("user7").Mentions, []uint64{all}) {
			t.Errorf("of %+v hear %d, and user7 has %v", d, len(heard), w.of("user7").Mentions)
		}
		w.does("user0", Command{Kind: Recall, Detail: &Detail{Target: all}})
		if w.tell(t); len(w.of("user7").Mentions) > 0 {
			t.Errorf("what was taken back is for user7: %v", w.of("user7").Mentions)
		}
	}
	w.does("user9", Command{Kind: Leave})
	w.tell(t)
	if one, other := w.of("user1"), w.of("user3"); one.Unreads() != 15 || other.Unreads() != 30 || !one.Kept {
		t.Errorf("user1 has %d to read and user3 %d: %+v", one.Unreads(), other.Unreads(), one)
	}
}

// Whom an edit calls, or does not call any more, hears of it in a large room too, also if the message goes.
func TestLargeRoomTellsOfEdits(t *testing.T) {
	w := newTown(t, KeptMembers+1)
	said := w.does("user0", Command{Kind: Message, Content: "you!", Detail: &Detail{Mentions: []string{"user7"}}})
	for _, step := range []struct {
		command Command
		whom    string
	}{
		{Command{Kind: Edit, Content: "or you!", Detail: &Detail{Target: said, Mentions: []string{"user8"}}}, "user8"},
		{Command{Kind: Edit, Content: "nobody", Detail: &Detail{Target: said}}, ""},
		{Command{Kind: Edit, Content: "or you!", Detail: &Detail{Target: said, Mentions: []string{"user9"}}}, "user9"},
		{Command{Kind: Recall, Detail: &Detail{Target: said}}, ""},
	} {
		w.tell(t)
		w.does("user0", step.command)
		w.tell(t)
		for _, user := range []string{"user7", "user8", "user9"} {
			if is := len(w.of(user).Mentions) > 0; is != (user == step.whom) {
				t.Errorf("after %v of %+v the message is for %s: %v", step.command.Kind, step.command.Detail, user, is)
			}
		}
	}
}

// A room that grows by many at once tells those who were there before that they have to ask it now.
func TestRoomGrowsAtOnce(t *testing.T) {
	w := newTown(t, KeptMembers-10)
	for n := range 5 * KeptMembers {
		w.does(fmt.Sprint("new", n), Command{Kind: Join})
	}
	if w.tell(t); w.of("user5").Kept {
		t.Error("user5 waits to hear of all")
	}
}

// What is told in pages is told to everybody once, and nobody is alerted by what is old.
func TestTellInPages(t *testing.T) {
	w := newTown(t, 2*fanoutPageSize+7)
	after := w.does("user1", Command{Kind: Message, Content: "all!", Rank: Moderator, Detail: &Detail{Everyone: Member}}) - 1
	heard := map[string]int{}
	for what, pages := (Telling{After: after}), 1; ; pages++ {
		news, _, next := Tell(w.store, parseJSON, w.id, what)
		for _, c := range news {
			if heard[c.User]++; c.Detail.Silent != (c.User == "user1") {
				t.Errorf("%s is told %+v", c.User, c.Detail)
			}
		}
		if what.From = next; next == "" {
			if len(heard) != 2*fanoutPageSize+7 || pages != 3 {
				t.Errorf("%d hear of it, in %d pages", len(heard), pages)
			}
			break
		}
	}
	news, _, _ := Tell(w.store, parseJSON, w.id, Telling{After: after, Late: map[string]uint64{"user1": after + 1, "user2": after}, Old: w.now + 1})
	if len(news) != 1 || news[0].User != "user2" || !news[0].Detail.Silent {
		t.Errorf("told to user2 alone, and late: %+v", news)
	}
}

// A deleted room whose events are gone is told of all the same, up to its end.
func TestTellOfWhatIsGone(t *testing.T) {
	w := newTown(t, 3)
	end := w.does("server", Command{Kind: Delete, Rank: Owner})
	w.machine.Apply(w.store, w.now, [][]byte{Command{ID: w.id, Kind: Remove}.Append(nil)})
	if _, upto, _ := Tell(w.store, parseJSON, w.id, Telling{}); upto != end {
		t.Errorf("it is told up to %d of %d", upto, end)
	}
}

// After a part of a room was lost, who asks sees what is new, though the room is shorter than it was.
func TestLookAfterLoss(t *testing.T) {
	w := newTown(t, KeptMembers+1)
	was := w.of("user1")
	was.Epoch, was.Head, was.Read, was.Own = was.Epoch+7, 10_000, 9_000, []uint64{9_999}
	w.does("user2", Command{Kind: Message, Content: "hello"})
	head, _ := Load(w.store, w.id)
	is := Look(w.store, parseJSON, w.id, "user1", was)
	if is.Head != head.Head || is.Read > head.Head || len(is.Own) > 0 || is.Last.Text != "hello" {
		t.Errorf("it looks as %+v", is)
	}
}
