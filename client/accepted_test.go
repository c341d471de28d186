package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/wire"
)

// outcomeLog records the outcomes that a client reports for its sends.
type outcomeLog struct {
	mu       sync.Mutex
	outcomes []string
}

func (h *outcomeLog) record(when, id string) func(Ack, error) {
	return func(a Ack, err error) {
		var rejected *Rejected
		var unknown *Unknown
		what := fmt.Sprint(a.Level, " ", a.Seq)
		switch {
		case errors.As(err, &rejected):
			what = rejected.Err.Code
		case errors.As(err, &unknown):
			what = "unknown"
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		h.outcomes = append(h.outcomes, id+when+what)
	}
}

func (h *outcomeLog) expect(t *testing.T, want ...string) {
	t.Helper()
	synctest.Wait()
	h.mu.Lock()
	defer h.mu.Unlock()
	if !slices.Equal(h.outcomes, want) {
		t.Errorf("got\n%q, want\n%q", h.outcomes, want)
	}
	h.outcomes = nil
}

// An accepted send is reported twice, at acceptance and with its final outcome, even across a
// reconnect.
func TestAcceptedThenSettled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeCluster(t)
		c := w.dial("a:1")
		var h outcomeLog
		send := func(ctx context.Context, id string) {
			c.Send(ctx, Message{Room: "r", ID: id, Level: LevelAccepted, Settled: h.record(" then ", id)}, h.record(" ", id))
		}
		send(t.Context(), "0")
		h.expect(t, "0 committed 1")
		w.mu.Lock()
		w.unreachable = true
		w.mu.Unlock()
		ctx, cancel := context.WithCancel(t.Context())
		for i := range 4 {
			send(ctx, fmt.Sprint(i+1))
		}
		h.expect(t, "1 accepted 0", "2 accepted 0", "3 accepted 0", "4 accepted 0")
		cancel() // does not abandon accepted sends

		w.cutAll()
		time.Sleep(time.Minute)
		h.expect(t)
		var again []string
		for _, p := range receivedFrames(w, (*wire.Frame).GetPublish)[5:] {
			again = append(again, p.ClientMsgId)
		}
		if !slices.Equal(again, []string{"1", "2", "3", "4"}) {
			t.Errorf("the next session resent %v", again)
		}
		w.commitPending("3")
		h.expect(t, "1 then committed 2", "2 then committed 3", "3 then not_member", "4 then committed 4")

		w.mu.Lock()
		w.unreachable = true
		w.mu.Unlock()
		send(t.Context(), "5")
		h.expect(t, "5 accepted 0")
		c.Close()
		h.expect(t, "5 then unknown")
	})
}

// After a reconnect, a backlog of accepted sends is resent in batches.
func TestAcceptedSendsAreResentWithinInFlightLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeCluster(t)
		c := w.dial("a:1")
		var h outcomeLog
		w.mu.Lock()
		w.unreachable = true
		w.mu.Unlock()
		const all = 10 * wire.InFlight
		for i := range all {
			if _, err := c.Publish(t.Context(), Message{Room: "r", ID: fmt.Sprint(i), Level: LevelAccepted, Settled: h.record("", "")}); err != nil {
				t.Fatal(err)
			}
		}
		w.mu.Lock()
		w.publish = func(*wire.Publish) (*wire.Error, cut) { return nil, ignore }
		w.frames = nil
		w.mu.Unlock()
		w.cutAll()
		time.Sleep(time.Second)
		if n := len(receivedFrames(w, (*wire.Frame).GetPublish)); n != wire.InFlight {
			t.Errorf("%d sends are in flight, want %d", n, wire.InFlight)
		}
		w.mu.Lock()
		w.publish = nil
		w.mu.Unlock()
		w.cutAll()
		time.Sleep(time.Minute)
		w.commitPending("")
		synctest.Wait()
		if h.mu.Lock(); len(h.outcomes) != all || h.outcomes[all-1] != fmt.Sprint("committed ", all) {
			t.Errorf("%d of %d are settled", len(h.outcomes), all)
		}
		h.mu.Unlock()
		c.Close()
	})
}
