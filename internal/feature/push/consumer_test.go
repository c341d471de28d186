package push

import (
	"fmt"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/room"
)

// changed applies the inbox event seq, which leaves these alerts in one room.
func (st *inboxState) changed(now time.Time, seq uint64, removal bool, seqs ...uint64) *alert {
	c := room.Conversation{Room: "lobby", Alerts: seqs, AlertsChanged: seq}
	st.alerts.update([]change{{room.AlertChange{Conversation: c, TS: now.UnixMilli()}, removal}}, now, now)
	return st.alerts["lobby"]
}

func TestARecallDuringTheWaitKeepsTheEarlierAlert(t *testing.T) {
	st, now := &inboxState{alerts: alerts{}}, time.Now()
	st.changed(now, 1, false, 5, 6)
	a := st.changed(now.Add(time.Second), 2, true, 5)
	if quiet := a.quiet(device{name: "phone"}); quiet || !a.waiting(now.Add(onlineDelay/2)) || a.waiting(now.Add(onlineDelay)) {
		t.Errorf("quiet is %v, and the wait ends after %v", quiet, a.deadline.Sub(now))
	}
}

func TestARecallIsQuietOnlyForNotifiedDevices(t *testing.T) {
	st, now := &inboxState{alerts: alerts{}}, time.Now()
	healthy, failing := device{name: "healthy"}, device{name: "failing"}
	a := st.changed(now, 1, false, 5, 6)
	st.alerts.sending([]*alert{a})
	if st.hasProgress() {
		t.Error("there is progress before a delivery")
	}
	st.apply(healthy, &deviceState{}, report{done: []*message{{Conversation: a.Conversation, seq: 6}}})
	st.apply(failing, &deviceState{}, report{failed: true})
	if !st.hasProgress() {
		t.Error("there is no progress after a delivery")
	}
	if st.changed(now, 2, true, 5); !a.quiet(healthy) || a.quiet(failing) || a.waiting(now) {
		t.Errorf("quiet is %v for the healthy device and %v for the failing one; waiting is %v", a.quiet(healthy), a.quiet(failing), a.waiting(now))
	}
}

func TestKeptInboxesAreLimited(t *testing.T) {
	var k keptInboxes
	now := time.Now()
	keep := func(app string, user int) bool {
		return k.keep(consumer.Key{ID: inboxOf(app, fmt.Sprint(user))}, now.Add(time.Minute), now)
	}
	fill := func(app string) (n int) {
		for n <= maxKeptInboxes && keep(app, n) {
			n++
		}
		return n
	}
	if a, b, c := fill("a"), fill("b"), fill("c"); a != maxAppKeptInboxes || a+b != maxKeptInboxes || c != 0 || !keep("a", 0) {
		t.Errorf("three apps keep %d, %d and %d inboxes, or one cannot renew its place", a, b, c)
	}
	if now = now.Add(2 * time.Minute); !keep("c", 0) {
		t.Error("expired places are not reused")
	}
}
