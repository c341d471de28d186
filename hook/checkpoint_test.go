package hook

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/room"
)

// Failed reads and checkpoints are retried without a new event, and Stats reports the read failure.
func TestRoomThatCannotBeRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, n := newStore("good"), newInternet()
		deliver(t, s, n, func(c *Courier) {
			s.fail(errors.New("the key is missing"))
			id := room.ID{App: "a", Room: "r"}
			c.News(1, id, s.publish(id))
			time.Sleep(2 * KeptEvery)
			if stats := c.Stats("a"); len(stats) != 1 || stats[0].Failure != "the key is missing" || n.received("good.example") > 0 {
				t.Errorf("Stats returned %+v", stats)
			}
			s.fail(nil)
			time.Sleep(RetryMost)
			if n.received("good.example") != 1 {
				t.Error("the event was not delivered after recovery")
			}
			c.News(1, id, s.publish(id))
			time.Sleep(time.Millisecond)
			s.fail(errors.New("there is no leader"))
			time.Sleep(KeptEvery)
			s.fail(nil)
			time.Sleep(KeptEvery)
		})
		if len(s.backlogs) > 0 {
			t.Error("a delivered event is still in the backlog")
		}
	})
}

// The backlog of a room that moves into a group is delivered without a new event.
func TestBacklogOfMovedRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, n := newStore("good"), newInternet()
		deliver(t, s, n, func(c *Courier) {
			for range 2 {
				s.publish(room.ID{App: "a", Room: "r"})
				c.Turned(1, room.ID{App: "a", Room: "r"})
				time.Sleep(time.Millisecond)
			}
			if n.received("good.example") != 2 {
				t.Errorf("%d events of 2 were delivered", n.received("good.example"))
			}
		})
	})
}

// Replay redelivers all events to one webhook, including those in flight. Other webhooks get no
// duplicates, even after a leader change, and a new webhook gets no earlier events.
func TestReplayAffectsOneWebhook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, n := newStore("crm", "billing"), newInternet()
		id := room.ID{App: "a", Room: "r"}
		calls := func(what string, crm, billing int) {
			t.Helper()
			if a, b := n.called("crm.example"), n.called("billing.example"); a != crm || b != billing {
				t.Errorf("%s crm was called %d times, not %d, and billing %d, not %d", what, a, crm, b, billing)
			}
		}
		deliver(t, s, n, func(c *Courier) {
			for range 5 {
				c.News(1, id, s.publish(id))
			}
			time.Sleep(2 * KeptEvery)
			calls("at first", 5, 5)
			n.set("crm.example", "slow")
			c.News(1, id, s.publish(id))
			time.Sleep(5 * time.Millisecond)
			if err := c.Replay(t.Context(), 1, id, "crm", 0); err != nil {
				t.Error(err)
			}
			time.Sleep(2 * KeptEvery)
			calls("after a replay", 12, 6)
			n.set("crm.example", "hang")
			if err := c.Replay(t.Context(), 1, id, "crm", 0); err != nil {
				t.Error(err)
			}
		})
		n.set("crm.example", "fail")
		deliver(t, s, n, func(c *Courier) {
			time.Sleep(RetryMost)
			s.mu.Lock()
			late := s.hooks[0]
			late.Name, late.URL, late.Since = "late", "https://late.example", time.Now().UnixMilli()
			s.hooks = append(s.hooks[:2:2], late)
			s.mu.Unlock()
			time.Sleep(time.Millisecond)
			c.News(1, id, s.publish(id))
			time.Sleep(time.Second)
		})
		if n.called("billing.example") != 7 || n.called("late.example") != 1 {
			t.Errorf("with another leader billing was called %d times, and a webhook that came later %d times", n.called("billing.example"), n.called("late.example"))
		}
	})
}

// The store may hold events of which the Courier has not been notified.
func TestStoreIsAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, n := newStore("good"), newInternet()
		deliver(t, s, n, func(c *Courier) {
			id := room.ID{App: "a", Room: "r"}
			c.News(1, id, s.publish(id))
			time.Sleep(time.Millisecond)
			seq := s.publish(id)
			s.publish(id)
			c.News(1, id, seq)
			time.Sleep(time.Millisecond)
			if n.received("good.example") != 3 {
				t.Errorf("%d events of 3 were delivered", n.received("good.example"))
			}
		})
	})
}

// A busy room costs one checkpoint per KeptEvery.
func TestCheckpointInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, n := newStore("good"), newInternet()
		deliver(t, s, n, func(c *Courier) {
			id := room.ID{App: "a", Room: "r"}
			for range 6000 {
				c.News(1, id, s.publish(id))
				time.Sleep(10 * time.Millisecond)
			}
		})
		if usual := int(time.Minute / KeptEvery); s.writes > usual+1 || s.writes < usual-1 { // longer gaps mean more duplicates after a crash
			t.Errorf("%d writes for a minute of messages, not about %d", s.writes, usual)
		}
	})
}
