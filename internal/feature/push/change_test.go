package push

import (
	"testing"
	"time"

	"github.com/starling-im/starling/room"
)

// changed applies an inbox event that leaves these alerts in one room.
func (st *inboxState) changed(seqs ...uint64) *change {
	c := room.Conversation{Room: "lobby", Alerts: seqs}
	st.applyStored(&storedChange{AlertChange: room.AlertChange{Conversation: c, TS: time.Now().UnixMilli()}}, true, time.Now())
	return st.changes[topicKey{room: "lobby"}]
}

func TestARecallDuringTheWaitKeepsTheEarlierAlert(t *testing.T) {
	var st inboxState
	st.reset()
	deadline := st.changed(5, 6).deadline
	if c := st.changed(5); c.quiet(&deviceState{}) || deadline.IsZero() || !c.deadline.Equal(deadline) {
		t.Errorf("quiet is %v, and the wait ends at %v, want %v", c.quiet(&deviceState{}), c.deadline, deadline)
	}
}

func TestARecallIsQuietOnlyForNotifiedDevices(t *testing.T) {
	var st inboxState
	st.reset()
	healthy, failing := &deviceState{device: device{name: "healthy"}}, &deviceState{device: device{name: "failing"}}
	c := st.changed(5, 6)
	st.sending([]*change{c}, time.Now())
	m := &message{change: c, version: c.version, seq: 6}
	m.record(healthy, time.Time{})
	m.record(failing, time.Now())
	if st.changed(5); !c.quiet(healthy) || c.quiet(failing) || !c.deadline.IsZero() {
		t.Errorf("quiet is %v for the healthy device and %v for the failing one; the wait ends at %v", c.quiet(healthy), c.quiet(failing), c.deadline)
	}
}

func TestADeletionAfterARestoreKeepsTheEarlierAlert(t *testing.T) {
	var st inboxState
	st.reset()
	restored := room.Conversation{Room: "lobby", Role: room.Member, Epoch: 1, Alerts: []uint64{5, 6}}
	topic, _ := st.topicOf(topicKey{room: "lobby"}, &restored, 2)
	topic.merge(&restored, []uint64{5}) // the room has deleted 6
	topic.merge(&room.Conversation{Room: "lobby", Role: room.Member, Epoch: 2, Own: []uint64{6}}, nil)
	if got := lastOf(topic.alerts); got != 5 {
		t.Errorf("the last alert is %d, want 5", got)
	}
}
