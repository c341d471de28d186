package usage

import (
	"fmt"
	"testing"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func TestEgressIsChargedToWhoCausesIt(t *testing.T) {
	quota := directory.Quota{Egress: 1000}
	for name, c := range map[string]struct {
		bytes   map[string]int // on each of ten nodes
		ofApp   float64
		limited string
		seconds int // until the debts are repaid
	}{
		"within the quota": {map[string]int{"a": 99}, 990, "", 0},
		"one reader":       {map[string]int{"a": 390, "b": 10}, 1000, "a", 3},
		"two readers":      {map[string]int{"a": 300, "b": 200, "c": 10}, 1000, "ab", 5},
		"everybody":        {map[string]int{"a": 30, "b": 30, "c": 30, "d": 30}, 1200, "", 0},
		"the backend":      {map[string]int{"": 500, "a": 10}, 5100, "", 0},
	} {
		s := &shares{accountOf: func(user string) uint64 { return uint64(user[0]) }}
		s.follow(quota)
		var coordinator quotaState
		var total peerop.Demand
		for node := range 10 {
			var d peerop.Demand
			for user, n := range c.bytes {
				s.Count(user, 0, n)
				d.Egress += float64(n)
			}
			_, d.Readers, _ = s.rates(s.take(), quota, time.Second)
			total = coordinator.aggregate(fmt.Sprint(node), map[string]peerop.Demand{"shop": d})["shop"]
		}
		_, total = s.charge(quota, peerop.Demand{}, total, time.Second)
		limited, seconds := "", 0
		for _, user := range []string{"a", "b", "c", "d"} {
			if _, err := s.Limits(user); err != nil {
				limited += user
			}
		}
		for ; s.limited.Load() != nil && seconds < 100; seconds++ {
			s.charge(quota, peerop.Demand{}, peerop.Demand{}, time.Second)
		}
		if total.Egress != c.ofApp || limited != c.limited || seconds != c.seconds {
			t.Errorf("%s: the app is charged %v, and %q are limited for %d s; want %+v", name, total.Egress, limited, seconds, c)
		}
	}
}

func TestSiteAveragesItsReaders(t *testing.T) {
	var r siteReport
	r.average(map[string]peerop.Demand{"shop": {Egress: 1000, Readers: peerop.UserRates{1: 800}}})
	if d := r.average(map[string]peerop.Demand{"shop": {}})["shop"]; d.Egress != 500 || d.Readers[1] != 400 {
		t.Errorf("the report is %+v, want 400 of 500 for the reader", d)
	}
}

func TestOneUserLeavesStorageToOthers(t *testing.T) {
	const quota = 10_000
	now, stored := time.Now(), uint64(0)
	u := usersOf(t, directory.Quota{Stored: quota}, &now)
	send := func(user string, kind room.Kind) (func(error) error, error) {
		u.meter.quotas.setTotal(map[string]peerop.Demand{"shop": {Stored: stored}})
		return u.takeCommand(&room.Command{ID: room.ID{App: "shop", Room: "lobby"}, User: user, Kind: kind, Caller: new(relay.Peer)}, quota)
	}
	for _, want := range []uint64{5000, 6000, 6800} {
		now = now.Add(dayLength)
		refund, err := send("alice", room.Message)
		for err = refund(err); err == nil && stored < quota; {
			if _, err = send("alice", room.Message); err == nil {
				stored++
			}
		}
		if stored != want || wire.Code(err) != wire.CodeTooMany {
			t.Fatalf("one user fills the app to %d, want %d: %v", stored, want, err)
		}
		for user, kind := range map[string]room.Kind{"bob": room.Message, "alice": room.Recall} {
			if _, err := send(user, kind); err != nil {
				t.Errorf("%s, %v: %v", user, kind, err)
			}
		}
	}
}

func TestBotHasNoShareOfStorage(t *testing.T) {
	u := usersOf(t, directory.Quota{Stored: 100}, new(time.Now()))
	u.meter.quotas.setTotal(map[string]peerop.Demand{"shop": {Stored: 60}})
	for range 20 {
		if _, err := u.takeCommand(&room.Command{ID: room.ID{App: "shop", Room: "lobby"}, User: "clerk", Kind: room.Join}, 100); err != nil {
			t.Fatal(err)
		}
	}
}

// A backend that sends in a user's name ignores that user's debt.
func TestUnstoppableAuthorIsChargedToTheApp(t *testing.T) {
	var s shares
	for second, want := range []float64{1000, 1000, 1000, 5000} {
		if got := s.chargeEgress(1000, peerop.Demand{Egress: 5000, Authors: peerop.UserRates{1: 5000}}, time.Second); got != want {
			t.Errorf("second %d: the app is charged %v, want %v", second, got, want)
		}
	}
}

func TestQuotaOfSendsCostsDeliveriesNothing(t *testing.T) {
	quota := directory.Quota{Sends: 10}
	s := &shares{accountOf: func(string) uint64 { t.Error("the reader's account was looked up"); return 0 }}
	s.follow(quota)
	s.charge(quota, peerop.Demand{}, peerop.Demand{Sends: 9, Senders: peerop.UserRates{1: 9}}, time.Second)
	s.Count("bob", 0, 100)
	for _, used := range s.take() {
		if err := s.ReadLimit("bob"); err != nil || used != nil {
			t.Fatalf("the reader gets %v, and is counted in %v", err, used)
		}
	}
}
