package consensus

import (
	"bytes"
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
		cfg.Deferrable = func(command []byte) bool { return bytes.HasPrefix(command, []byte("mark")) }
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
				if took := time.Since(start); err != nil || took > defaultCommitWindow+2*nearbyRTT {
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

// appliedIndex returns the last entry that a node has applied.
func appliedIndex(c *cluster, node string) uint64 { return c.host(node).group(1).fsm.position().index }

func TestDeferrableCommandsShareTheEntriesOfUrgentOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader := startNearbyVoters(t)
		defer c.stopAll()
		const rounds, gap = 200, 20 * time.Millisecond
		var open sync.WaitGroup
		propose := func(command string, limit time.Duration) {
			start := time.Now()
			open.Add(1)
			c.host(leader).Propose(1, []byte(command), func(_ any, err error) {
				defer open.Done()
				if took := time.Since(start); err != nil || took > limit {
					t.Errorf("%s took %v: %v", command, took, err)
				}
			})
		}
		for i := range rounds {
			propose(fmt.Sprint("message", i), 2*nearbyRTT)
			time.Sleep(nearbyRTT / 4)
			propose(fmt.Sprint("mark", i), maxDeferral+2*nearbyRTT)
			time.Sleep(gap / 2)
			for _, node := range []string{"a", "b", "c"} {
				if got, want := appliedIndex(c, node), appliedIndex(c, leader); got != want {
					t.Fatalf("while a mark waits, %s has applied entry %d of %d", node, got, want)
				}
			}
			time.Sleep(gap / 2)
		}
		open.Wait()
		if entries := appliedIndex(c, leader); entries > rounds*5/4 {
			t.Errorf("%d messages and as many marks took %d entries", rounds, entries)
		}
	})
}

func TestDeferralDoesNotSlowALoneSender(t *testing.T) {
	for _, kinds := range [][]string{{"mark"}, {"message", "mark"}} {
		synctest.Test(t, func(t *testing.T) {
			c, leader := startNearbyVoters(t)
			defer c.stopAll()
			const commands = 2000
			start := time.Now()
			for i := range commands {
				if _, err := c.propose(leader, 1, fmt.Sprint(kinds[i%len(kinds)], i)); err != nil {
					t.Fatal(err)
				}
			}
			if mean := time.Since(start) / commands; mean > nearbyRTT*5/4 {
				t.Errorf("with %v in turn, a command takes %v", kinds, mean)
			}
		})
	}
}

func TestFollowersOfABusyGroupApplyEachCommitAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader := startNearbyVoters(t)
		defer c.stopAll()
		for i := range 500 {
			c.host(leader).Propose(1, fmt.Append(nil, i), func(any, error) {})
			committed := appliedIndex(c, leader)
			time.Sleep(nearbyRTT * 7 / 10)
			synctest.Wait()
			for _, node := range c.names {
				if got := appliedIndex(c, node); got < committed {
					t.Fatalf("over one way after the commit of entry %d, %s has applied only %d", committed, node, got)
				}
			}
		}
	})
}
