package hook

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
)

// store is an in-memory Source with one group.
type store struct {
	hooks []directory.Hook

	mu       sync.Mutex
	heads    map[room.ID]uint64
	times    map[room.ID][]int64 // event times, Unix ms
	backlogs map[room.ID]room.Owed
	writes   int
	fails    error // returned by reads and writes
	online   bool  // all users are online
	lookups  []int // batch size of each presence lookup
}

func newStore(hooks ...string) *store {
	s := &store{heads: map[room.ID]uint64{}, times: map[room.ID][]int64{}, backlogs: map[room.ID]room.Owed{}}
	for _, name := range hooks {
		s.hooks = append(s.hooks, directory.Hook{Name: name, Kind: directory.Webhook, URL: "https://" + name + ".example/", Secrets: [][]byte{[]byte("secret")}, Since: 1})
	}
	return s
}

// publish adds an event to a room, and returns its seq.
func (s *store) publish(id room.ID) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.backlogs[id]; !ok {
		s.backlogs[id] = room.Owed{ID: id, After: s.heads[id]}
	}
	s.heads[id]++
	s.times[id] = append(s.times[id], time.Now().UnixMilli())
	return s.heads[id]
}

func (s *store) Hooks(string) []directory.Hook {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.hooks
}

func (s *store) Owing(_ uint32, after room.ID, limit int) (page []room.Owed) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, o := range s.backlogs {
		if id.App > after.App || id.App == after.App && id.Room > after.Room {
			page = append(page, o)
		}
	}
	slices.SortFunc(page, func(a, b room.Owed) int { return strings.Compare(a.ID.String(), b.ID.String()) })
	return page[:min(len(page), limit)]
}

func (s *store) Room(_ uint32, id room.ID) (room.Owed, uint64, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	o, ok := s.backlogs[id]
	if !ok {
		o = room.Owed{ID: id, After: s.heads[id]}
	}
	return o, s.heads[id], s.heads[id] > 0
}

func (s *store) Events(_ uint32, id room.ID, after uint64, limit, _ int) (events []room.Event, epoch uint64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for seq := after + 1; seq <= s.heads[id] && len(events) < limit && s.fails == nil; seq++ {
		e := room.Event{Seq: seq, TS: s.times[id][seq-1], Kind: room.Message, MsgID: fmt.Sprint(id.Room, "/", seq)}
		if isInbox(id) {
			e.Kind, e.Detail = room.News, &room.Detail{Conversation: &room.Conversation{Room: "r", Last: room.Glimpse{Seq: seq, User: "sender"}}}
		}
		events = append(events, e)
	}
	return events, 1, s.fails
}

// Away simulates the latency of distant nodes.
func (s *store) Away(_ context.Context, _ string, users []string) map[string]bool {
	time.Sleep(250 * time.Millisecond)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lookups = append(s.lookups, len(users))
	away := map[string]bool{}
	for _, u := range users {
		away[u] = !s.online
	}
	return away
}

func (s *store) setOnline(yes bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.online = yes
}

func (s *store) Badge(uint32, room.ID) uint64 { return 1 }

func (s *store) fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fails = err
}

func (s *store) Keep(_ uint32, o room.Owed, done func(error)) {
	s.mu.Lock()
	if err := s.fails; err != nil {
		s.mu.Unlock()
		done(err)
		return
	}
	s.writes++
	if o.After == s.heads[o.ID] {
		delete(s.backlogs, o.ID)
	} else {
		s.backlogs[o.ID] = o
	}
	s.mu.Unlock()
	done(nil)
}

// internet simulates endpoints that fail, hang or record requests.
type internet struct {
	mu       sync.Mutex
	behavior map[string]string // by host: fail, hang, slow, busy, or nothing
	calls    map[string]int
	got      map[string]int // events, once each
	seen     map[string]bool
	late     time.Duration // the longest delivery latency to good.example; see sent
	sent     map[string]time.Time
	workers  chan struct{} // of a busy endpoint
	longest  time.Duration // of its requests
}

func (n *internet) RoundTrip(r *http.Request) (*http.Response, error) {
	host := r.URL.Hostname()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.calls[host]++
	switch n.behavior[host] {
	case "fail":
		return nil, errors.New("connection refused")
	case "picky":
		if strings.HasPrefix(r.Header.Get("Webhook-Id"), "0/") {
			return &http.Response{StatusCode: 500, Body: http.NoBody}, nil
		}
	case "slow":
		n.mu.Unlock()
		time.Sleep(10 * time.Millisecond)
		n.mu.Lock()
	case "busy":
		n.mu.Unlock()
		start := time.Now()
		n.workers <- struct{}{}
		time.Sleep(200 * time.Millisecond)
		<-n.workers
		n.mu.Lock()
		n.longest = max(n.longest, time.Since(start))
	case "hang":
		n.mu.Unlock()
		<-r.Context().Done()
		n.mu.Lock()
		return nil, r.Context().Err()
	}
	id := r.Header.Get("Webhook-Id")
	if !n.seen[host+id] {
		n.seen[host+id] = true
		n.got[host]++
		if at, ok := n.sent[id]; ok && host == "good.example" {
			n.late = max(n.late, time.Since(at))
		}
	}
	return &http.Response{StatusCode: 204, Body: io.NopCloser(strings.NewReader(""))}, nil
}

func (n *internet) set(host, does string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.behavior[host] = does
}

func (n *internet) sentNow(id room.ID, seq uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.sent[fmt.Sprint(id.Room, "/", seq)] = time.Now()
}

func (n *internet) called(host string) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.calls[host]
}

func (n *internet) received(host string) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.got[host]
}

// deliver runs a Courier for one group until during returns.
func deliver(t *testing.T, s *store, n *internet, during func(c *Courier)) {
	c := NewCourier(s, NewCaller(nil, n, time.Now, func(string) {}), slog.New(slog.DiscardHandler))
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		c.Run(ctx, func() map[uint32]uint64 { return map[uint32]uint64{1: 1} })
	}()
	time.Sleep(2 * pollInterval)
	during(c)
	if err := c.Check(); err != nil {
		t.Error(err)
	}
	stop()
	<-ended
}

func newInternet() *internet {
	return &internet{behavior: map[string]string{}, calls: map[string]int{}, got: map[string]int{}, seen: map[string]bool{}, sent: map[string]time.Time{}}
}

// A hanging endpoint gets few requests and does not delay other endpoints.
func TestHangingEndpointIsIsolated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, n := newStore("bad", "good"), newInternet()
		n.set("bad.example", "hang")
		deliver(t, s, n, func(c *Courier) {
			for i := range 3000 {
				id := room.ID{App: "a", Room: fmt.Sprint(i % 100)}
				seq := s.publish(id)
				n.sentNow(id, seq)
				c.News(1, id, seq)
				time.Sleep(100 * time.Millisecond)
				if err := c.Check(); err != nil {
					t.Fatal(err)
				}
			}
			if n.received("good.example") != 3000 || n.late > 50*time.Millisecond {
				t.Errorf("the good endpoint has %d events, one of them after %v", n.received("good.example"), n.late)
			}
			if calls := n.calls["bad.example"]; calls > 30 {
				t.Errorf("the endpoint that hangs was called %d times in five minutes", calls)
			}
			n.set("bad.example", "")
			time.Sleep(2 * RetryMost)
			if n.received("bad.example") != 3000 {
				t.Errorf("after recovery the endpoint has %d events", n.received("bad.example"))
			}
		})
		if len(s.backlogs) > 0 {
			t.Errorf("%d rooms still have a backlog", len(s.backlogs))
		}
	})
}

// A room whose deliveries always fail does not delay other rooms.
func TestFailingRoomIsIsolated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, n := newStore("good"), newInternet()
		n.set("good.example", "picky")
		deliver(t, s, n, func(c *Courier) {
			for i := range 300 {
				id := room.ID{App: "a", Room: fmt.Sprint(i % 3)}
				seq := s.publish(id)
				n.sentNow(id, seq)
				c.News(1, id, seq)
				time.Sleep(20 * time.Second)
			}
			if n.received("good.example") != 200 || n.late > time.Millisecond {
				t.Errorf("the backend has %d events, one of them after %v", n.received("good.example"), n.late)
			}
			if calls := n.calls["good.example"] - 200; calls > 200 {
				t.Errorf("the room that fails was tried %d times in 100 minutes", calls)
			}
			n.set("good.example", "")
			time.Sleep(2 * RetryMost)
			if n.received("good.example") != 300 {
				t.Errorf("in the end the backend has %d events", n.received("good.example"))
			}
		})
	})
}

// One endpoint's queue overflows, and another endpoint still receives all events.
func TestManyRoomsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const all = 3 * RoomsWaiting
		s, n := newStore("bad", "good"), newInternet()
		n.set("bad.example", "fail")
		for i := range all / 2 { // before this node led the group
			s.publish(room.ID{App: "a", Room: fmt.Sprintf("%06d", i)})
		}
		deliver(t, s, n, func(c *Courier) {
			for i := range all / 2 {
				id := room.ID{App: "a", Room: fmt.Sprintf("%06d", i+all/2)}
				c.News(1, id, s.publish(id))
				time.Sleep(time.Millisecond)
			}
			time.Sleep(time.Minute)
			if n.received("good.example") != all {
				t.Errorf("the good endpoint has %d events of %d", n.received("good.example"), all)
			}
			if c.Rooms() > RoomsWaiting+RoomsAtOnce {
				t.Errorf("%d rooms are in memory", c.Rooms())
			}
			n.set("bad.example", "") // noticed within RetryMost, while new events arrive
			for i := range all {     // the scan finds the last of these rooms first
				id := room.ID{App: "a", Room: fmt.Sprintf("!%06d", all-i)}
				c.News(1, id, s.publish(id))
				time.Sleep(2 * RetryMost / all)
			}
			time.Sleep(5 * time.Minute)
			if n.received("bad.example") != 2*all {
				t.Errorf("after recovery the endpoint has %d events of %d", n.received("bad.example"), 2*all)
			}
		})
		if len(s.backlogs) > 0 {
			t.Errorf("%d rooms still have a backlog", len(s.backlogs))
		}
	})
}

// Rooms that always fail use bounded memory, and other rooms are still delivered.
func TestManyRoomsFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const all = 2 * RoomsWaiting
		s, n := newStore("good"), newInternet()
		n.set("good.example", "picky")
		deliver(t, s, n, func(c *Courier) {
			for i := range all {
				for _, name := range []string{fmt.Sprint("fine/", i), fmt.Sprint("0/", i)} {
					id := room.ID{App: "a", Room: name}
					c.News(1, id, s.publish(id))
				}
				time.Sleep(time.Millisecond)
			}
			time.Sleep(10 * time.Second)
			if n.received("good.example") != all {
				t.Errorf("the endpoint has %d events of %d", n.received("good.example"), all)
			}
			if rooms := c.Rooms(); rooms > RoomsWaiting+RoomsAtOnce {
				t.Errorf("%d rooms are in memory", rooms)
			}
			n.set("good.example", "")
			time.Sleep(5 * time.Minute)
			if n.received("good.example") != 2*all {
				t.Errorf("after recovery the endpoint has %d events of %d", n.received("good.example"), 2*all)
			}
		})
	})
}
