package messaging_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/testseed"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// stepFaults makes every pre-send step wait and fail at random.
type stepFaults struct {
	mu  sync.Mutex
	rng *rand.Rand
}

// oneIn reports true once in n calls, on average.
func (f *stepFaults) oneIn(n int) bool { return f.intN(n) == 0 }

func (f *stepFaults) intN(n int) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.rng.IntN(n)
}

func (f *stepFaults) wrap(step router.Step) router.Step {
	return router.Step{Name: step.Name, Plan: func(c room.Command) (router.Plan, error) {
		plan, err := step.Plan(c)
		switch {
		case err != nil:
			return plan, err
		case f.oneIn(400):
			return router.Plan{}, wire.Errorf(wire.CodeOverloaded, "step %s is busy", step.Name)
		case !f.oneIn(8):
			return plan, nil
		}
		delay, fails, wait := time.Duration(f.intN(50))*time.Millisecond, f.oneIn(20), plan.Wait
		if f.oneIn(10) {
			delay *= 50 // long enough for an accepted send to be stored
		}
		plan.Wait = func(c room.Command) (room.Command, error) {
			time.Sleep(delay)
			switch {
			case fails:
				return c, wire.Errorf(wire.CodeStale, "step %s timed out", step.Name)
			case wait != nil:
				return wait(c)
			}
			return c, nil
		}
		return plan, nil
	}}
}

// groupScript returns the creation of a group and messages to it, at random ack levels. With more
// than one user, they are a backend's sends on their behalf.
func groupScript(rng *rand.Rand, name string, users []string, imported bool) []client.Message {
	script := []client.Message{{Kind: client.KindCreate, Access: client.AccessGroup, ActAs: users[0]}}
	for _, user := range users[1:] {
		script = append(script, client.Message{Kind: client.KindJoin, ActAs: user})
	}
	for range 10 {
		m := client.Message{Content: "private", ActAs: users[rng.IntN(len(users))]}
		if rng.IntN(3) > 0 {
			m.Level = client.LevelAccepted
		}
		script = append(script, m)
	}
	for i := range script {
		script[i].Room, script[i].ID = name, fmt.Sprint(i)
		if imported {
			script[i].Detail = &client.Detail{Sent: time.Now().Add(-time.Hour)}
		}
	}
	return script
}

// sendScript puts messages into a client's outbox, with a pause before each but the first two, and
// returns the error codes once all are answered.
func sendScript(t *testing.T, c *client.Client, script []client.Message, pause time.Duration) []string {
	var answered sync.WaitGroup
	codes := make([]string, len(script))
	for i, m := range script {
		if i > 1 {
			time.Sleep(pause)
		}
		answered.Add(1)
		c.Send(t.Context(), m, func(_ client.Ack, err error) {
			codes[i] = cmp.Or(client.ErrorCode(err), "ok")
			answered.Done()
		})
	}
	answered.Wait()
	return codes
}

// Users, backends and imports create groups and send to them without waiting for acks, while the
// pre-send steps wait and fail at random. Each room has its events in send order, and is private.
func TestSendOrderThroughSlowSteps(t *testing.T) {
	t.Parallel()
	for round := range simcluster.Rounds(2, 50) {
		synctest.Test(t, func(t *testing.T) {
			seed := testseed.Get(t)
			rng, faults := rand.New(rand.NewPCG(seed, 2*round)), &stepFaults{rng: rand.New(rand.NewPCG(seed, 2*round+1))}
			w := simcluster.NewWorld(t, "fra")
			w.Before = func(n *simcluster.NodeSetup) { n.WrapPreSend = faults.wrap }
			w.Start("fra-1")
			defer w.StopAll()
			alice, stranger := w.Dial("alice", 0), w.Dial("stranger", 0)
			defer alice.Close()
			defer stranger.Close()
			w.ActAs = "*"
			server := w.Dial("server", 0)
			defer server.Close()
			time.Sleep(time.Minute) // the feature level rises

			scripts := map[string][]client.Message{}
			var senders sync.WaitGroup
			for i := range 45 {
				kind := []string{"user", "backend", "import"}[i%3]
				c, users, name := server, []string{"ann", "bob", "cy"}, fmt.Sprint(kind, i)
				if kind == "user" {
					c, users = alice, []string{"alice"}
				}
				script, pause := groupScript(rng, name, users, kind == "import"), time.Duration(rng.IntN(3))*300*time.Millisecond
				scripts[name] = script
				senders.Go(func() {
					if codes := sendScript(t, c, script, pause); slices.ContainsFunc(codes, func(code string) bool { return code != "ok" }) {
						t.Errorf("round %d: the sends to %s got %v", round, name, codes)
					}
				})
			}
			senders.Wait()
			time.Sleep(5 * time.Minute) // the pending sends are committed
			for name, script := range scripts {
				var got, want []string
				for _, e := range w.Events(server, name) {
					got = append(got, e.ID)
				}
				for _, m := range script {
					want = append(want, m.ID)
				}
				if !slices.Equal(got, want) {
					t.Errorf("round %d: %s has the events %v, want %v", round, name, got, want)
				}
				if page, _ := stranger.History(t.Context(), name, 0, 0); len(page.Events) > 0 {
					t.Errorf("round %d: a stranger reads %s", round, name)
				}
			}
		})
	}
}

// An outbox holds a group's create and a message. Whatever a step does to the create, the message
// creates no open room.
func TestSendBehindFailedCreate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var failed sync.Map
		w := simcluster.NewWorld(t, "fra")
		w.Before = func(n *simcluster.NodeSetup) {
			n.WrapPreSend = func(step router.Step) router.Step {
				return router.Step{Name: step.Name, Plan: func(c room.Command) (router.Plan, error) {
					if c.Kind != room.Create {
						return step.Plan(c)
					}
					if _, again := failed.LoadOrStore(c.ID, true); again {
						return step.Plan(c)
					}
					return router.Plan{Command: c, Wait: func(c room.Command) (room.Command, error) {
						time.Sleep(2 * time.Second)
						return c, wire.Errorf(c.ID.Room, "the room's name is the error code")
					}}, nil
				}}
			}
		}
		w.Start("fra-1")
		defer w.StopAll()
		w.ActAs = "*"
		server := w.Dial("server", 0)
		defer server.Close()
		w.ActAs = ""
		stranger := w.Dial("stranger", 0)
		defer stranger.Close()
		for code, want := range map[string][]string{wire.CodeStale: {"ok", "ok"}, wire.CodeRejected: {wire.CodeRejected, wire.CodeNotFound}} {
			got := sendScript(t, server, []client.Message{
				{Room: code, Kind: client.KindCreate, Access: client.AccessGroup, ActAs: "ann"},
				{Room: code, Content: "private", ActAs: "ann", Level: client.LevelAccepted},
			}, 0)
			if !slices.Equal(got, want) {
				t.Errorf("the create fails once with %s: the sends got %v, want %v", code, got, want)
			}
			if page, _ := stranger.History(t.Context(), code, 0, 0); len(page.Events) > 0 {
				t.Errorf("the create fails once with %s: a stranger reads %+v", code, page.Events)
			}
		}
	})
}
