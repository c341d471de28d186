package simcluster

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
)

// OwnBackend is an in-memory app backend. As the guide recommends, it accepts each room's next
// event and skips duplicates.
type OwnBackend struct {
	Secret []byte
	fails  float64       // fraction of calls that fail
	Asked  time.Duration // response latency; 0 = up to 400 ms
	Away   atomic.Bool

	Mu    sync.Mutex
	rng   *rand.Rand
	rooms map[string][]string // received events by room, starting at seq first
	First map[string]uint64
	Twice int
	Bad   error
}

// NewOwnBackend returns a receiver of webhooks that fails the given fraction of requests.
func NewOwnBackend(fails float64, seed uint64) *OwnBackend {
	return &OwnBackend{rng: rand.New(rand.NewPCG(seed, 7)), Secret: []byte("0123456789abcdef0123456789abcdef"), fails: fails, rooms: map[string][]string{}, First: map[string]uint64{}}
}

// told holds the event fields that this file reads.
type told struct {
	ID, Type string
	Data     struct {
		Room, User, Content string
		Seq                 uint64
	}
}

func (b *OwnBackend) RoundTrip(r *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	answer := httptest.NewRecorder()
	b.Mu.Lock()
	chance, wait := b.rng.Float64(), cmp.Or(b.Asked, time.Duration(b.rng.IntN(400))*time.Millisecond)
	b.Mu.Unlock()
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
	case b.Away.Load(), chance < b.fails/2:
		return nil, errors.New("connection reset by peer")
	case chance < b.fails: // stored but not acknowledged
		defer answer.WriteHeader(http.StatusInternalServerError)
	}
	b.take(body, r.Header)
	return answer.Result(), nil
}

func (b *OwnBackend) take(body []byte, h http.Header) {
	b.Mu.Lock()
	defer b.Mu.Unlock()
	verifier, err := standardwebhooks.NewWebhookRaw(b.Secret)
	if err == nil {
		err = verifier.VerifyIgnoringTimestamp(body, h)
	}
	var e told
	if err == nil {
		err = json.Unmarshal(body, &e)
	}
	in, at := b.rooms[e.Data.Room], e.Data.Seq
	if len(in) == 0 {
		b.First[e.Data.Room] = at
	}
	switch next := b.First[e.Data.Room] + uint64(len(in)); {
	case err != nil:
	case at < b.First[e.Data.Room]:
		err = fmt.Errorf("%s begins with %d, and %d comes later", e.Data.Room, b.First[e.Data.Room], at)
	case at > next:
		err = fmt.Errorf("%d of %s comes where %d belongs", at, e.Data.Room, next)
	case at == next:
		b.rooms[e.Data.Room] = append(in, string(body))
	case in[at-b.First[e.Data.Room]] != string(body):
		err = fmt.Errorf("%s was\n%s, and is\n%s", e.Data.Room, in[at-b.First[e.Data.Room]], body)
	default:
		b.Twice++
	}
	b.Bad = errors.Join(b.Bad, err)
}

// Has returns the last seq that b has of a room.
func (b *OwnBackend) Has(room string) uint64 {
	b.Mu.Lock()
	defer b.Mu.Unlock()
	return b.First[room] + uint64(len(b.rooms[room])) - 1
}

// Hook sends a query about the demo app's hooks to a node.
func (w *World) Hook(what string, args ...string) (string, error) {
	answer, err := w.First().Operate(w.T.Context(), what, args...)
	return string(answer), err
}

func (w *World) PutHook(id string, h directory.Hook) {
	text, err := json.Marshal(h)
	OK(w.T, err)
	_, err = w.Hook("hooks.put", id, "demo", string(text))
	OK(w.T, err)
}

// OperateFirst runs an operation as an operator at the first running node.
func OperateFirst[A, R any](w *World, op admin.Op[A, R], args A) (result R) {
	w.T.Helper()
	q := op.Query(args)
	b, err := w.First().Operate(w.T.Context(), q.What, q.Args...)
	OK(w.T, err)
	OK(w.T, json.Unmarshal(b, &result))
	return result
}

// PutCRM registers a webhook named crm.
func PutCRM(w *World, id, url string) admin.HookInfo {
	h := directory.Hook{Name: "crm", Kind: directory.Webhook, URL: url, Events: []string{"message"}, Secrets: [][]byte{make([]byte, 32)}}
	return OperateFirst(w, admin.PutHook, admin.PutHookArgs{ID: id, App: "demo", Hook: h})[0]
}
