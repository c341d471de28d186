package room

import (
	"fmt"
	"slices"
	"testing"
)

// alertsRoom delivers the updates of an optionsRoom to its members' inboxes.
type alertsRoom struct {
	*optionsRoom
	delivered, cursor uint64
}

func (r *alertsRoom) deliver() {
	r.t.Helper()
	updates, upto, _ := Tell(r.store, parseJSON, r.id, Telling{After: r.delivered, Extended: true})
	for _, c := range slices.Concat(updates, updates) { // updates may be repeated
		r.expect("", c)
	}
	r.delivered = upto
}

func (r *alertsRoom) post(user string, d *Detail) uint64 {
	r.t.Helper()
	return r.must(user, Command{Kind: Message, Content: "text", Detail: d}).Seq
}

func (r *alertsRoom) mark(key string, c Conversation) {
	r.t.Helper()
	c.Room = r.id.Room
	r.expect("", Command{ID: annsInbox, User: "ann", Kind: Mark, Detail: &Detail{Key: key, Conversation: &c}})
}

// changes checks what a consumer of ann's inbox finds next: nothing, or a list of alerts.
func (r *alertsRoom) changes(want ...[]uint64) {
	r.t.Helper()
	r.deliver()
	s, _ := Load(r.store, annsInbox)
	var got [][]uint64
	for ; r.cursor < s.Head; r.cursor++ { // the smallest batches
		for _, change := range AlertChanges(r.store, parseJSON, annsInbox, r.cursor, r.cursor+1) {
			if cause, _ := loadEvent(r.store, parseJSON, annsInbox, r.cursor+1); change.TS != cause.TS {
				r.t.Errorf("the change has the time %d, want %d", change.TS, cause.TS)
			}
			got = append(got, change.Alerts)
		}
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		r.t.Errorf("alert changes: got %v, want %v", got, want)
	}
}

func (r *alertsRoom) entry() (Conversation, Event) {
	c, seq := ConversationOf(r.store, parseJSON, annsInbox, r.id.Room)
	e, _ := loadEvent(r.store, parseJSON, annsInbox, seq)
	return c, e
}

func TestAlertsFollowReadsAndRecalls(t *testing.T) {
	r := &alertsRoom{optionsRoom: newOptionsRoom(t)}
	r.changes()
	first, second := r.post("bea", nil), r.post("cid", nil)
	r.deliver()
	r.mark(MarkDelivered, Conversation{Delivered: second}) // replaces the event that alerted
	r.changes([]uint64{first, second})

	r.post("ann", nil)
	r.post("bea", &Detail{Silent: true})
	r.post("bea", &Detail{Thread: first})
	r.must("cid", Command{Kind: Edit, Content: "edited", Detail: &Detail{Target: second}})
	r.mark(MarkPinned, Conversation{Pinned: true, Head: 99, Alerts: []uint64{99}})
	r.changes()

	r.must("cid", Command{Kind: Recall, Detail: &Detail{Target: second}})
	r.changes([]uint64{first})
	reply := r.post("bea", &Detail{Thread: first, Mentions: []string{"ann"}})
	r.changes([]uint64{first, reply})
	r.mark(MarkRead, Conversation{Read: first, ReadCount: 1})
	r.changes()
	r.must("bea", Command{Kind: Recall, Detail: &Detail{Target: reply}})
	r.changes(nil)

	var many []uint64
	for range 2 * maxUpdateAlerts {
		many = append(many, r.post("bea", nil))
	}
	r.changes(many[len(many)-MaxAlerts:])
	r.mark(MarkRead, Conversation{Read: r.delivered})
	r.changes(nil)
	checkReplay(t, r.store, annsInbox)
}

func TestMutedAndStreamedAlerts(t *testing.T) {
	r := &alertsRoom{optionsRoom: newOptionsRoom(t)}
	r.deliver()
	r.mark(MarkMuted, Conversation{Muted: 1 << 40})
	r.post("bea", nil)
	r.changes()
	r.mark(MarkMuted, Conversation{})
	answer := r.must("bea", opening(Detail{})).Seq
	r.delivered = 0 // a new leader repeats earlier updates
	r.changes()
	r.must("bea", streamEdit(answer, "done", Stream{State: StreamDone}))
	r.changes([]uint64{answer})
	if _, e := r.entry(); e.Detail.Silent {
		t.Error("the end of a streamed message is silent")
	}
}

func TestBlockedUsersDoNotAlert(t *testing.T) {
	r := &alertsRoom{optionsRoom: newOptionsRoom(t)}
	r.expect("", PutRecord("acme", "ann", RecordBlocks, "bea", "1"))
	mention := &Detail{Mentions: []string{"ann"}}
	r.post("bea", mention)
	edited := r.post("bea", nil)
	r.must("bea", Command{Kind: Edit, Content: "now", Detail: &Detail{Target: edited, Mentions: mention.Mentions}})
	r.changes()
	if c, e := r.entry(); len(c.Mentions) > 0 || !e.Detail.Silent || c.Unreads() != 2 {
		t.Errorf("after a blocked user's mentions: %+v, silent %v", c, e.Detail.Silent)
	}
	wanted := r.post("cid", mention)
	for range MaxAlerts {
		r.post("bea", mention)
	}
	r.changes([]uint64{wanted})
	if c, e := r.entry(); !slices.Equal(c.Mentions, []uint64{wanted}) || e.Detail.Silent || len(c.Senders) > 0 {
		t.Errorf("after another user's mention: %+v, silent %v", c, e.Detail.Silent)
	}
	r.expect("", PutRecord("acme", "ann", RecordBlocks, "bea", ""))
	r.changes([]uint64{wanted, r.post("bea", nil)})
}

// Replicas below feature level 2 must never get the new fields.
func TestUpdatesAreExtendedOnlyOnRequest(t *testing.T) {
	r := newOptionsRoom(t)
	r.must("bea", Command{Kind: Message, Type: "poll", Content: `{"q":1}`, Detail: &Detail{Mentions: []string{"ann"}}})
	for _, extended := range []bool{false, true} {
		updates, _, _ := Tell(r.store, parseJSON, r.id, Telling{Extended: extended})
		for _, c := range updates {
			if decoded, err := DecodeCommand(c.Append(nil)); err != nil || decoded.Extended() != extended {
				t.Errorf("with Extended = %v: %+v, %v", extended, c.Detail.Conversation, err)
			}
		}
	}
}
