package hook

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
)

// receiver is an endpoint that takes batches.
type receiver struct {
	mu         sync.Mutex
	status     int // 0 = it accepts batches of up to maxEvents
	retryAfter string
	maxEvents  int
	calls      int
	seqs       []uint64
}

func (r *receiver) RoundTrip(request *http.Request) (*http.Response, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.calls++
	var events []envelope
	err := json.NewDecoder(request.Body).Decode(&events)
	w := httptest.NewRecorder()
	switch {
	case r.status != 0:
		w.Header().Set("Retry-After", r.retryAfter)
		w.WriteHeader(r.status)
	case len(events) > r.maxEvents:
		w.WriteHeader(http.StatusRequestEntityTooLarge)
	default:
		for _, e := range events {
			r.seqs = append(r.seqs, e.Data.Seq)
		}
	}
	return w.Result(), err
}

// after waits, and returns the number of requests and the delivered seqs.
func (r *receiver) after(wait time.Duration) (calls int, seqs []uint64) {
	time.Sleep(wait)
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.calls, slices.Clone(r.seqs)
}

func (r *receiver) accept(maxEvents int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.status, r.maxEvents = 0, maxEvents
}

// change changes the first webhook.
func (s *store) change(edit func(*directory.Hook)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hooks = slices.Clone(s.hooks)
	edit(&s.hooks[0])
}

// deliverTo runs a Courier with a backlog of ten events in one room. stores says whether
// it can store that the webhook is disabled.
func deliverTo(t *testing.T, r *receiver, stores bool, during func(*Courier, *store)) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore("crm")
		s.hooks[0].Batch = 100
		for range 10 {
			s.publish(room.ID{App: "a", Room: "r"})
		}
		c := NewCourier(s, NewCaller(nil, r, time.Now, func(string) {}), slog.New(slog.DiscardHandler))
		c.OnGone(func(context.Context, string, directory.Hook) error {
			if !stores {
				return errors.New("the feature level is too low")
			}
			s.change(func(h *directory.Hook) { h.Disabled = true })
			return nil
		})
		go c.Run(t.Context(), func() map[uint32]uint64 { return map[uint32]uint64{1: 1} })
		during(c, s)
		if _, seqs := r.after(2 * RetryMost); fmt.Sprint(seqs) != "[1 2 3 4 5 6 7 8 9 10]" {
			t.Errorf("in the end, the endpoint has %v", seqs)
		}
		if err := c.Check(); err != nil {
			t.Error(err)
		}
	})
}

func TestPauseAppliesToAllRooms(t *testing.T) {
	for _, x := range []struct {
		status     int
		retryAfter string
		want       time.Duration
	}{
		{429, "600", 10 * time.Minute}, {503, "120", 2 * time.Minute}, {429, "", ThrottlePause}, {429, "soon", ThrottlePause},
		{503, "Sat, 01 Jan 2000 00:10:00 GMT", 10 * time.Minute}, {410, "", GonePause},
	} {
		r := &receiver{status: x.status, retryAfter: x.retryAfter}
		deliverTo(t, r, false, func(c *Courier, s *store) {
			time.Sleep(2 * time.Second)
			other := room.ID{App: "a", Room: "other"}
			s.change(func(h *directory.Hook) { h.Events = []string{"message"} }) // the same endpoint
			c.News(1, other, s.publish(other))
			if calls, _ := r.after(x.want - 3*time.Second); calls != 1 || !strings.Contains(c.Stats("a")[0].Failure, "paused until") {
				t.Errorf("%+v: %d calls during the pause; %+v", x, calls, c.Stats("a"))
			}
			if err := c.Replay(context.Background(), 1, other, "crm", 1); err != nil { // skips its event
				t.Error(err)
			}
			r.accept(100)
		})
	}
}

func TestRetryAfterLimits(t *testing.T) {
	for value, want := range map[string]time.Duration{
		"99999999999999999999": MaxRetryAfter, "Fri, 01 Jan 2100 00:00:00 GMT": MaxRetryAfter, "-5": 0, "Mon, 01 Jan 1990 00:00:00 GMT": 0,
	} {
		if got := retryAfter(http.Header{"Retry-After": {value}}, time.Now()); got != want {
			t.Errorf("%s: got %v, want %v", value, got, want)
		}
	}
}

func TestPauseEndsEarly(t *testing.T) {
	for _, end := range []func(*Courier, *store){
		func(c *Courier, _ *store) { c.Resume("a", "crm") },
		func(_ *Courier, s *store) { s.change(func(h *directory.Hook) { h.URL += "new" }) },
	} {
		r := &receiver{status: 429, retryAfter: "3600"}
		deliverTo(t, r, true, func(c *Courier, s *store) {
			time.Sleep(time.Minute)
			r.accept(100)
			end(c, s)
		})
	}
}

func TestGoneDisablesTheWebhook(t *testing.T) {
	r := &receiver{status: 410}
	deliverTo(t, r, true, func(_ *Courier, s *store) {
		if calls, _ := r.after(GonePause + time.Minute); calls != 1 || !s.Hooks("a")[0].Disabled {
			t.Errorf("%d calls to %+v", calls, s.Hooks("a"))
		}
		r.accept(100)
		s.change(func(h *directory.Hook) { h.Disabled = false })
	})
}

func TestTooLargeBatchIsSplit(t *testing.T) {
	for _, maxEvents := range []int{9, 3, 1} {
		r := &receiver{maxEvents: maxEvents}
		deliverTo(t, r, true, func(*Courier, *store) {
			if calls, seqs := r.after(2 * time.Second); len(seqs) != 10 || calls > 13 {
				t.Errorf("at most %d events: %d calls delivered %v", maxEvents, calls, seqs)
			}
		})
	}
	r := &receiver{}
	deliverTo(t, r, true, func(c *Courier, _ *store) {
		time.Sleep(2 * time.Second)
		if failure := c.Stats("a")[0].Failure; !strings.Contains(failure, "replay a crm --room ROOM --from 2") {
			t.Errorf("a single event that is too large fails with %q", failure)
		}
		r.accept(100)
	})
}
