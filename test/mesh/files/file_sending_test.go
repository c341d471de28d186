package files_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// slowSends delays a send after the check of its files, as a block list on another node or a
// distant leader does.
type slowSends struct {
	delay   atomic.Int64 // of the next send
	checked chan struct{}
}

func useSlowSends(w *simcluster.World) *slowSends {
	slow, configure := &slowSends{checked: make(chan struct{}, 1)}, w.Before
	wait := func(c room.Command) (room.Command, error) {
		if delay := time.Duration(slow.delay.Swap(0)); delay > 0 {
			slow.checked <- struct{}{}
			time.Sleep(delay)
		}
		return c, nil
	}
	w.Before = func(n *simcluster.NodeSetup) {
		if configure != nil {
			configure(n)
		}
		n.WrapPreSend = func(step router.Step) router.Step {
			if step.Name != "consumers" {
				return step
			}
			return router.Step{Name: step.Name, Plan: func(c room.Command) (router.Plan, error) {
				plan, err := step.Plan(c)
				plan.Wait = wait
				return plan, err
			}}
		}
	}
	return slow
}

// during sends a message, and calls do between the check of its files and its commit.
func (s *slowSends) during(t *testing.T, delay time.Duration, c *client.Client, m client.Message, do func()) error {
	s.delay.Store(int64(delay))
	result := make(chan error, 1)
	go func() {
		_, err := c.Publish(t.Context(), m)
		result <- err
	}()
	<-s.checked
	do()
	return <-result
}

// inBothStores runs a test with files on the nodes and in a bucket.
func inBothStores(t *testing.T, test func(*testing.T, *simcluster.World, *slowSends)) {
	for _, store := range []string{"nodes", "bucket"} {
		t.Run(store, func(t *testing.T) {
			simcluster.WithCopies(t, "fra fra fra", func(t *testing.T, w *simcluster.World) {
				if store == "bucket" {
					w.UseBucket("fra")
				}
				slow := useSlowSends(w)
				w.StartAll()
				test(t, w, slow)
			})
		})
	}
}

// The deletion waits for the first delay, and gives up before the second has passed.
var sendDelays = []time.Duration{time.Second, 4 * time.Second}

func TestPruneSparesFileThatIsBeingSent(t *testing.T) {
	inBothStores(t, func(t *testing.T, w *simcluster.World, slow *slowSends) {
		alice := w.Dial("alice", 1)
		defer simcluster.CloseAll(alice)
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "hello"})
		prune := func(f client.File) error {
			return w.Ask("fra-1", admin.DeleteUnusedFile.Name, new(admin.DeletedFile), "demo", "lobby", f.ID)
		}
		for _, delay := range sendDelays {
			f := uploadLabeled(w, alice, "lobby", "after "+delay.String())
			ok(t, slow.during(t, delay, alice, f.Message("lobby"), func() {
				if err := prune(f); wire.Code(err) != wire.CodeConflict {
					t.Errorf("pruning during a send of %v returned %v", delay, err)
				}
			}))
			w.ExpectFile(alice, "lobby", f)
		}

		f := uploadLabeled(w, alice, "lobby", "refused")
		refused := f.Message("lobby")
		refused.Detail = &client.Detail{Thread: 1000}
		if slow.during(t, time.Second, alice, refused, func() { ok(t, prune(f)) }) == nil {
			t.Error("a reply to no message was sent")
		}
		w.AwaitHolders("refused")
	})
}

// Bob sends Alice's file again while she is erased. His earlier message with it is deleted.
func TestErasureSparesFileThatAnotherUserIsSending(t *testing.T) {
	inBothStores(t, func(t *testing.T, w *simcluster.World, slow *slowSends) {
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 1)
		defer simcluster.CloseAll(alice, bob)
		for _, delay := range sendDelays {
			f, first := w.SendLabeled(alice, "lobby", "after "+delay.String())
			second := simcluster.Say(t, bob, f.Message("lobby"))
			time.Sleep(10 * time.Second)
			simcluster.Say(t, bob, simcluster.Recalling("lobby", second))
			ok(t, slow.during(t, delay, bob, f.Message("lobby"), func() {
				simcluster.Say(t, alice, simcluster.Recalling("lobby", first))
				for step := (admin.ErasedFilesInfo{More: true}); step.More; {
					step = admin.ErasedFilesInfo{}
					ok(t, w.Ask("fra-1", admin.EraseFiles.Name, &step, "demo", "alice"))
				}
			}))
			w.ExpectFile(bob, "lobby", f)
		}
	})
}
