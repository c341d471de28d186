package router

import (
	"cmp"
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// testChain is a pre-send chain that ends in a room which accepts everything.
type testChain struct {
	Router
	t    *testing.T
	stop context.CancelFunc

	resultsMu      sync.Mutex
	sent, outcomes []string
	generation     uint64 // of the last command that reached the room
}

func runChain(t *testing.T, test func(*testChain)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		c := &testChain{t: t, stop: cancel}
		c.cfg.Tasks = new(tasks.Group)
		c.cfg.Cluster = cluster.New(cluster.Config{})
		c.cfg.Tasks.Start(ctx)
		test(c)
	})
}

func (c *testChain) use(steps ...Step) {
	c.buildChain(steps, func(cmd room.Command, generation uint64, done Done) {
		c.resultsMu.Lock()
		c.sent, c.generation = append(c.sent, cmd.Content), generation
		c.resultsMu.Unlock()
		done(&wire.Ack{}, nil)
	})
}

func (c *testChain) submit(cmd room.Command) {
	c.Publish(cmd, c.Generation(), func(_ *wire.Ack, err error) {
		c.resultsMu.Lock()
		defer c.resultsMu.Unlock()
		c.outcomes = append(c.outcomes, cmd.Content+":"+cmp.Or(wire.Code(err), "ok"))
	})
}

// send submits one message of alice for each word.
func (c *testChain) send(words string) {
	for word := range strings.FieldsSeq(words) {
		c.submit(room.Command{User: "alice", Content: word})
	}
}

// after lets d pass, and checks what reached the room and the senders since its last call.
func (c *testChain) after(d time.Duration, sent, outcomes string) {
	c.t.Helper()
	time.Sleep(d)
	synctest.Wait()
	if err := c.CheckPreSend(); err != nil {
		c.t.Error(err)
	}
	c.resultsMu.Lock()
	defer c.resultsMu.Unlock()
	if got := strings.Join(c.sent, " "); got != sent {
		c.t.Errorf("the room got %q, want %q", got, sent)
	}
	if got := strings.Join(c.outcomes, " "); got != outcomes {
		c.t.Errorf("the senders got %q, want %q", got, outcomes)
	}
	c.sent, c.outcomes = nil, nil
}

// wait returns a WaitFunc that returns err after d, unless the node stops first.
func (c *testChain) wait(d time.Duration, err error) WaitFunc {
	return func(cmd room.Command) (room.Command, error) {
		select {
		case <-time.After(d):
			return cmd, err
		case <-c.cfg.Tasks.Context().Done():
			return cmd, wire.Errorf(wire.CodeShuttingDown, "the node is stopping")
		}
	}
}

// plans chooses a command's plan by its content.
type plans map[string]Plan

func (p plans) step() Step {
	return Step{Plan: func(c room.Command) (Plan, error) {
		plan := p[c.Content]
		plan.Command = c
		return plan, nil
	}}
}

var errRejected = wire.Errorf(wire.CodeRejected, "rejected")

func TestStepsRunInOrder(t *testing.T) {
	appending := func(text string) Step {
		return Step{Plan: func(c room.Command) (Plan, error) {
			c.Content += text
			return Plan{Command: c, Wait: func(c room.Command) (room.Command, error) {
				c.Content += strings.ToUpper(text)
				return c, nil
			}}, nil
		}}
	}
	runChain(t, func(c *testChain) {
		c.use(appending("a"), appending("b"), appending("c"))
		c.send("1")
		c.after(0, "1aAbBcC", "1:ok")
	})
}

func TestSlowStepsKeepSendOrder(t *testing.T) {
	runChain(t, func(c *testChain) {
		c.use(
			plans{"1": {Wait: c.wait(3*time.Second, nil)}, "3": {Wait: c.wait(2*time.Second, nil)}}.step(),
			plans{"2": {Wait: c.wait(time.Second, nil)}}.step(),
		)
		c.send("1 2 3 4")
		c.after(2*time.Second, "", "")
		c.after(time.Second, "1", "1:ok")
		c.send("5")
		c.after(time.Second, "2 3 4 5", "2:ok 3:ok 4:ok 5:ok")
	})
}

func TestSlowStepDelaysOnlyItsSenderAndRoom(t *testing.T) {
	runChain(t, func(c *testChain) {
		c.use(plans{"1": {Wait: c.wait(time.Second, nil)}}.step())
		c.send("1")
		c.submit(room.Command{User: "bob", Content: "bob"})
		c.submit(room.Command{User: "bob", Sender: "alice", Content: "as-bob"})
		c.submit(room.Command{User: "alice", ID: room.ID{Room: "other"}, Content: "other"})
		c.after(0, "bob other", "bob:ok other:ok")
		c.after(time.Second, "1 as-bob", "1:ok as-bob:ok")
	})
}

func TestRejectionStopsOnlyItsCommand(t *testing.T) {
	filter := Step{Plan: func(c room.Command) (Plan, error) {
		if c.Content == "2" {
			return Plan{}, errRejected
		}
		return Plan{Command: c}, nil
	}}
	runChain(t, func(c *testChain) {
		c.use(filter, plans{"1": {Wait: c.wait(time.Second, errRejected)}}.step())
		c.send("1 2 3")
		c.after(0, "", "2:rejected")
		c.after(time.Second, "3", "1:rejected 3:ok")
	})
}

func TestStepMapsLaterErrors(t *testing.T) {
	runChain(t, func(c *testChain) {
		forbid := Plan{MapError: func(error) error { return wire.Errorf(wire.CodeForbidden, "forbidden") }}
		c.use(plans{"1": forbid, "2": forbid}.step(), plans{"1": {Wait: c.wait(time.Second, errRejected)}}.step())
		c.send("1 2")
		c.after(time.Second, "2", "1:forbidden 2:ok")
	})
}

func TestRetryableFailureCancelsQueuedCommands(t *testing.T) {
	runChain(t, func(c *testChain) {
		timeout := wire.Errorf(wire.CodeUnavailable, "timed out")
		p := plans{"1": {Wait: c.wait(time.Second, timeout)}, "3": {Wait: c.wait(time.Millisecond, nil)}}
		c.use(p.step())
		c.send("1 2 3")
		c.after(time.Second, "", "1:unavailable 2:out_of_order 3:out_of_order")
		clear(p)
		c.send("1 2 3")
		c.after(0, "1 2 3", "1:ok 2:ok 3:ok")
	})
}

// The failure of another sender does not fail a queued command, which leaves with the current generation.
func TestGenerationOfQueuedCommand(t *testing.T) {
	runChain(t, func(c *testChain) {
		c.use(plans{"1": {Wait: c.wait(time.Second, nil)}}.step())
		c.inFlight.generation.Store(7)
		c.send("1")
		c.inFlight.generation.Add(1)
		if c.after(time.Second, "1", "1:ok"); c.generation != 8 {
			c.t.Errorf("generation %d, want 8", c.generation)
		}
	})
}

// A command that waited for nothing can still fail, as just before an app gets its first hook.
func TestFailureOfUnqueuedCommandCancelsQueuedOnes(t *testing.T) {
	runChain(t, func(c *testChain) {
		c.use(plans{"2": {Wait: c.wait(time.Minute, nil)}}.step())
		commit := c.chain.send
		c.chain.send = func(_ room.Command, _ uint64, done Done) {
			time.AfterFunc(time.Second, func() { done(nil, wire.Errorf(wire.CodeMoved, "moved")) })
		}
		c.send("1 2 3")
		c.chain.send = commit
		c.after(time.Minute, "", "1:moved 2:out_of_order 3:out_of_order")
	})
}

func TestFailureCancelsCommandsAtEarlierSteps(t *testing.T) {
	runChain(t, func(c *testChain) {
		c.use(
			plans{"2": {Wait: c.wait(time.Minute, nil)}}.step(),
			plans{"1": {Wait: c.wait(time.Second, wire.Errorf(wire.CodeStale, "timed out"))}}.step(),
		)
		c.send("1 2 3")
		c.after(time.Minute, "", "1:stale 2:out_of_order 3:out_of_order")
	})
}

func TestRetryableRefusalSparesEarlierCommands(t *testing.T) {
	loading := Step{Plan: func(c room.Command) (Plan, error) {
		if c.Content == "2" {
			return Plan{}, wire.Errorf(wire.CodeUnavailable, "loading")
		}
		return Plan{Command: c}, nil
	}}
	runChain(t, func(c *testChain) {
		c.use(loading, plans{"1": {Wait: c.wait(time.Second, nil)}}.step())
		c.send("1 2 3")
		c.after(time.Second, "1", "1:ok 2:unavailable 3:out_of_order")
	})
}

// A sender that is over a limit must not fail the sends of others that wait for a room lookup.
func TestFailureAtStepSparesLookups(t *testing.T) {
	runChain(t, func(c *testChain) {
		c.use(plans{"1": {Wait: c.wait(time.Second, wire.Errorf(wire.CodeRateLimited, "slow down"))}}.step())
		before := c.Generation()
		c.send("1")
		c.after(time.Second, "", "1:rate_limited")
		if err := c.inFlight.failedSince(before); err != nil {
			c.t.Error(err)
		}
	})
}

type recovered struct{}

func (recovered) Recovered() {}

func TestRecoveredSendsKeepTheirOrder(t *testing.T) {
	runChain(t, func(c *testChain) {
		c.use(plans{"1": {Wait: c.wait(time.Second, nil)}}.step())
		c.submit(room.Command{User: "alice", Caller: recovered{}, Content: "1"})
		c.submit(room.Command{User: "bob", Caller: recovered{}, Content: "2"})
		c.after(time.Second, "1 2", "1:ok 2:ok")
	})
}

func TestWaitsOfOneSenderOverlap(t *testing.T) {
	runChain(t, func(c *testChain) {
		slow := Plan{Wait: c.wait(time.Second, nil)}
		all := plans{"1": slow, "2": slow, "3": slow}
		c.use(all.step(), all.step())
		c.send("1 2 3")
		c.after(2*time.Second, "1 2 3", "1:ok 2:ok 3:ok")
		if n := c.chain.queueCount.Load(); n != 0 {
			c.t.Errorf("%d queues are left", n)
		}
	})
}

func TestShutdownAnswersQueuedCommands(t *testing.T) {
	runChain(t, func(c *testChain) {
		slow := Plan{Wait: c.wait(time.Hour, nil)}
		c.use(plans{"1": slow, "3": slow}.step())
		c.send("1 2 3")
		time.AfterFunc(time.Second, c.stop)
		c.cfg.Tasks.Wait()
		c.after(0, "", "1:shutting_down 2:out_of_order 3:shutting_down")
	})
}

func TestIdleStepsDoNotAllocate(t *testing.T) {
	var rt Router
	sent := 0
	rt.buildChain([]Step{plans{}.step(), plans{}.step()}, func(room.Command, uint64, Done) { sent++ })
	if n := testing.AllocsPerRun(10, func() { rt.chain.submit(roomSender{sender: "alice"}, source{}, room.Command{User: "alice"}, 0, nil) }); n != 0 || sent != 11 {
		t.Errorf("%v allocations, and %d of 11 sends passed", n, sent)
	}
}
