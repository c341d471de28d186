package mesh_test

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/starling-im/starling/directory"
)

// ownBackend is an in-memory app backend. As the guide recommends, it accepts each room's next
// event and skips duplicates.
type ownBackend struct {
	secret []byte
	fails  float64       // fraction of calls that fail
	asked  time.Duration // response latency; 0 = up to 400 ms
	away   atomic.Bool

	mu    sync.Mutex
	rng   *rand.Rand
	rooms map[string][]string // received events by room, starting at seq first
	first map[string]uint64
	twice int
	bad   error
}

func newOwnBackend(fails float64, seed uint64) *ownBackend {
	return &ownBackend{rng: rand.New(rand.NewPCG(seed, 7)), secret: []byte("0123456789abcdef0123456789abcdef"), fails: fails, rooms: map[string][]string{}, first: map[string]uint64{}}
}

// told holds the event fields that this file reads.
type told struct {
	ID, Type string
	Data     struct {
		Room, User, Content string
		Seq                 uint64
	}
}

func (b *ownBackend) RoundTrip(r *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	answer := httptest.NewRecorder()
	b.mu.Lock()
	chance, wait := b.rng.Float64(), cmp.Or(b.asked, time.Duration(b.rng.IntN(400))*time.Millisecond)
	b.mu.Unlock()
	if r.URL.Path == "/ask" {
		select {
		case <-time.After(wait):
		case <-r.Context().Done():
			return nil, r.Context().Err()
		}
		if chance < b.fails {
			answer.WriteHeader(http.StatusInternalServerError)
		}
		return answer.Result(), nil
	}
	switch {
	case b.away.Load(), chance < b.fails/2:
		return nil, errors.New("connection reset by peer")
	case chance < b.fails: // stored but not acknowledged
		defer answer.WriteHeader(http.StatusInternalServerError)
	}
	b.take(body, r.Header)
	return answer.Result(), nil
}

func (b *ownBackend) take(body []byte, h http.Header) {
	b.mu.Lock()
	defer b.mu.Unlock()
	verifier, err := standardwebhooks.NewWebhookRaw(b.secret)
	if err == nil {
		err = verifier.VerifyIgnoringTimestamp(body, h)
	}
	var e told
	if err == nil {
		err = json.Unmarshal(body, &e)
	}
	in, at := b.rooms[e.Data.Room], e.Data.Seq
	if len(in) == 0 {
		b.first[e.Data.Room] = at
	}
	switch next := b.first[e.Data.Room] + uint64(len(in)); {
	case err != nil:
	case at < b.first[e.Data.Room]:
		err = fmt.Errorf("%s begins with %d, and %d comes later", e.Data.Room, b.first[e.Data.Room], at)
	case at > next:
		err = fmt.Errorf("%d of %s comes where %d belongs", at, e.Data.Room, next)
	case at == next:
		b.rooms[e.Data.Room] = append(in, string(body))
	case in[at-b.first[e.Data.Room]] != string(body):
		err = fmt.Errorf("%s was\n%s, and is\n%s", e.Data.Room, in[at-b.first[e.Data.Room]], body)
	default:
		b.twice++
	}
	b.bad = errors.Join(b.bad, err)
}

// has returns the last seq that b has of a room.
func (b *ownBackend) has(room string) uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.first[room] + uint64(len(b.rooms[room])) - 1
}

// tell subscribes a backend to all events.
func tell(b *ownBackend) act {
	return func(s *story) {
		s.putHook("crm", directory.Hook{Name: "crm", Kind: directory.Webhook, URL: "https://crm.example.com/", Secrets: [][]byte{b.secret}, Since: time.Now().UnixMilli()})
	}
}

// allTold waits until a backend has received all messages.
func allTold(b *ownBackend) act {
	return func(s *story) {
		heal()(s)
		restart(s)
		if !s.quiet() {
			s.t.Fatalf("seed %d: it does not get quiet", s.seed)
		}
		if b.away.Load() { // the backlog is known even without new events
			chat(10 * time.Second)(s)
			if s.seed%2 == 0 {
				kill(all, 50)(s)
				restart(s)
			} else {
				move("lobby", nodes("iad-1"))(s)
				chat(10 * time.Second)(s)
			}
			b.away.Store(false)
		}
		heads := map[string]uint64{}
		for _, room := range s.rooms {
			heads[room] = s.export(s.clients[0], "reader", room)
		}
		behind := func(room string) bool { return b.has(room) < heads[room] }
		for deadline := time.Now().Add(5 * time.Minute); slices.ContainsFunc(s.rooms, behind); time.Sleep(100 * time.Millisecond) {
			if time.Now().After(deadline) {
				s.t.Fatalf("seed %d: the backend has %d and %d, of %v", s.seed, b.has("lobby"), b.has("kitchen"), heads)
			}
		}
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.bad != nil {
			s.t.Errorf("seed %d: %v", s.seed, b.bad)
		}
		s.t.Logf("seed %d: the backend has %d to %d of the lobby, %d came twice", s.seed, b.first["lobby"], heads["lobby"], b.twice)
	}
}

// A backend that fails intermittently receives every message despite node faults, once and in order
// if it skips duplicates.
func TestWebhooksHearAll(t *testing.T) {
	t.Parallel()
	for seed := range rounds(2, 50) {
		b := newOwnBackend(0.3, seed)
		holds(t, scenario{seed: seed, told: b, acts: []act{
			untilAcked, tell(b), chat(5 * time.Second),
			kill(leader, 50), chat(5 * time.Second), restart,
			move("lobby", nodes("sin-1")), chat(5 * time.Second),
			kill(all, 50), chat(time.Second), restart, chat(10 * time.Second),
			cut(leader), chat(10 * time.Second), heal(),
			func(*story) { b.away.Store(true) },
			chat(5 * time.Second), move("lobby", nodes("fra-1")), chat(time.Second),
			allTold(b),
		}})
	}
}

// Messages sent during a pre-send hook call keep their order, even if the call fails and the hook
// is fail-closed.
func TestBeforeSendKeepsOrder(t *testing.T) {
	t.Parallel()
	for seed := range rounds(2, 50) {
		b := newOwnBackend(0.05, seed)
		holds(t, scenario{seed: seed, told: b, acts: []act{
			untilAcked,
			func(s *story) {
				s.putHook("judge", directory.Hook{Name: "judge", Kind: directory.BeforeSend, URL: "https://crm.example.com/ask", Secrets: [][]byte{b.secret}, WithinMs: int(500 - 200*(seed%2)), Closed: seed%2 == 0})
			},
			busyChat(5 * time.Second), kill(leader, 50), chat(10 * time.Second), restart, chat(10 * time.Second),
		}})
	}
}
