package hook

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/room"
)

// An endpoint takes 200 ms for each request, with a number of workers.
func TestWindowFollowsTheEndpoint(t *testing.T) {
	for workers, want := range map[int]struct {
		perSecond int
		longest   time.Duration
	}{1000: {2000, 200 * time.Millisecond}, 10: {45, 2 * time.Second}} {
		synctest.Test(t, func(t *testing.T) {
			s, n := newStore("good"), newInternet()
			n.workers = make(chan struct{}, workers)
			n.set("good.example", "busy")
			for i := range 25_000 {
				s.publish(room.ID{App: "a", Room: fmt.Sprint(i % 500)})
			}
			deliver(t, s, n, func(*Courier) {
				time.Sleep(5 * time.Second)
				before := n.received("good.example")
				time.Sleep(4 * time.Second)
				rate := (n.received("good.example") - before) / 4
				n.mu.Lock()
				defer n.mu.Unlock()
				if t.Logf("%d workers: %d events a second", workers, rate); rate < want.perSecond || n.longest > want.longest {
					t.Errorf("%d workers get %d events a second, and the longest request takes %v", workers, rate, n.longest)
				}
			})
		})
	}
}
