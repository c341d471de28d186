package consensus

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const nearbyRTT = time.Millisecond

func startNearbyVoters(t *testing.T) (c *cluster, leader string) {
	c = newCluster(t, nil, "a", "b", "c")
	c.config = func(cfg *Config) {
		from := cfg.Node
		cfg.Dial = func(_ context.Context, to string, snapshot bool) (Stream, error) {
			s, err := c.dial(from, to, snapshot)
			if err != nil {
				return nil, err
			}
			return withLatency(s, nearbyRTT/2), nil
		}
	}
	c.startAll(threeVoters)
	c.mustPropose(c.leader(1), 1, 1, "first")
	return c, c.leader(1)
}

func TestBusyGroupCollectsCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader := startNearbyVoters(t)
		defer c.stopAll()
		const commands = 1000
		var open sync.WaitGroup
		tick := time.Tick(nearbyRTT * 7 / 10)
		for i := range commands {
			start := <-tick
			open.Add(1)
			c.host(leader).Propose(1, fmt.Append(nil, i), func(_ any, err error) {
				defer open.Done()
				if took := time.Since(start); err != nil || took > entryInterval+2*nearbyRTT {
					t.Errorf("command %d took %v: %v", i, took, err)
				}
			})
		}
		open.Wait()
		if entries := c.host(leader).group(1).fsm.position().index; entries > commands/6 {
			t.Errorf("%d commands took %d entries", commands, entries)
		}
	})
}

func TestGroupCommitDoesNotSlowSendersThatWaitForAcks(t *testing.T) {
	for _, senders := range []int{1, 4, 2 * fullEntry} {
		synctest.Test(t, func(t *testing.T) {
			c, leader := startNearbyVoters(t)
			defer c.stopAll()
			const each = 4 * entryBurst
			var running sync.WaitGroup
			start := time.Now()
			for sender := range senders {
				running.Go(func() {
					for i := range each {
						if _, err := c.propose(leader, 1, fmt.Sprint(sender, "/", i)); err != nil {
							t.Error(err)
						}
					}
				})
			}
			running.Wait()
			if mean := time.Since(start) / each; mean > 3*nearbyRTT {
				t.Errorf("with %d senders, a command takes %v", senders, mean)
			}
		})
	}
}
