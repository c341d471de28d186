package migration

import (
	"fmt"
	"testing"
	"time"

	"github.com/starling-im/starling/room"
)

// Counts last for one to two days, cover a bounded number of rooms, and report when they start.
func TestPeopleAreCountedForADay(t *testing.T) {
	began := time.Unix(1_700_000_000, 0)
	p := newTrafficStats(began)
	lobby := room.ID{App: "demo", Room: "lobby"}
	check := func(sent, delivered uint64, senders int, since time.Time) {
		t.Helper()
		if all, from := p.total(lobby); all.sent != sent || all.delivered != delivered || len(all.senders) != senders || !from.Equal(since) {
			t.Errorf("%d sent by %d, %d delivered since %v; want %d by %d, %d since %v", all.sent, len(all.senders), all.delivered, from, sent, senders, delivered, since)
		}
	}
	p.recordSend(lobby, "alice", began.Add(time.Hour))
	p.recordDelivery(lobby, 3, began.Add(time.Hour))
	check(1, 3, 1, began)
	nextDay := began.Add(trafficPeriod)
	p.recordSend(lobby, "alice", nextDay)
	p.recordSend(lobby, "bob", nextDay)
	check(3, 3, 2, began)
	p.recordDelivery(lobby, 1, nextDay.Add(trafficPeriod))
	check(2, 1, 2, nextDay)

	now := nextDay.Add(trafficPeriod + time.Hour)
	for i := range maxTrackedRooms { // one more than fits, with the lobby
		p.recordSend(room.ID{App: "demo", Room: fmt.Sprint(i)}, "alice", now)
	}
	if len(p.current.rooms) > maxTrackedRooms || len(p.previous.rooms) > maxTrackedRooms {
		t.Errorf("%d and %d rooms are kept, the limit is %d", len(p.current.rooms), len(p.previous.rooms), maxTrackedRooms)
	}
	check(0, 1, 0, nextDay.Add(trafficPeriod))
	for i := range 2 * maxTrackedSenders {
		p.recordSend(lobby, fmt.Sprint("user ", i), now)
	}
	check(2*maxTrackedSenders, 1, maxTrackedSenders, nextDay.Add(trafficPeriod))
}
