package consumer

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/room"
)

// memory implements room.Store.
type memory map[string][]byte

func (m memory) Get(key []byte) ([]byte, bool) { v, ok := m[string(key)]; return v, ok }
func (m memory) Set(key, value []byte)         { m[string(key)] = bytes.Clone(value) }
func (m memory) Delete(key []byte)             { delete(m, string(key)) }

func (m memory) Scan(from, to []byte, fn func(key, value []byte) bool) {
	for _, k := range slices.Sorted(maps.Keys(m)) {
		if k >= string(from) && k < string(to) && !fn([]byte(k), m[k]) {
			return
		}
	}
}

func (m memory) Last(from, to []byte) (last []byte, ok bool) {
	m.Scan(from, to, func(key, _ []byte) bool { last, ok = key, true; return true })
	return last, ok
}

// group is group 1 of a cluster: a real room.Machine whose store all nodes share.
type group struct {
	t *testing.T

	mu       sync.Mutex
	store    memory
	machine  *room.Machine
	leader   string
	term     uint64
	runners  map[string][]*Runner[struct{}] // by consumer
	messages int
	saves    int
	loads    int
	aligned  bool // for Limits.AlignCheckpoints
	saveErr  error
	ackDelay time.Duration // between the commit of a checkpoint and its acknowledgement
}

func newGroup(t *testing.T) *group {
	return &group{t: t, store: memory{}, leader: "n1", term: 1, runners: map[string][]*Runner[struct{}]{}, machine: room.NewMachine(room.Config{
		Group:  1,
		Encode: func(e *room.Event) []byte { b, _ := json.Marshal(e); return b },
		Decode: func(b []byte) (e room.Event, err error) { err = json.Unmarshal(b, &e); return e, err },
	})}
}

var testLimits = Limits{PollInterval: 100 * time.Millisecond, RescanInterval: time.Minute, CheckpointInterval: 10 * time.Second, MaxQueued: 16, MaxRooms: 16}

const testConcurrency = 4

// start runs a consumer on a node until the test ends.
func (g *group) start(node, name string, handle func(context.Context, Range) (Result, error)) *Runner[struct{}] {
	limits := testLimits
	limits.AlignCheckpoints = g.aligned
	r := NewRunner(RunnerConfig[struct{}]{
		Limits: limits, MaxConcurrent: testConcurrency, Store: records{g, name},
		Handle: func(ctx context.Context, events Range, _ *struct{}) (Result, error) { return handle(ctx, events) },
	})
	g.runners[name] = append(g.runners[name], r)
	var running sync.WaitGroup
	g.t.Cleanup(running.Wait)
	running.Go(func() {
		r.Run(g.t.Context(), func() map[uint32]uint64 {
			g.mu.Lock()
			defer g.mu.Unlock()
			if g.leader != node {
				return nil
			}
			return map[uint32]uint64{1: g.term}
		})
	})
	time.Sleep(2 * testLimits.PollInterval)
	return r
}

func (g *group) locked(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f()
}

func (g *group) elect(node string) { g.locked(func() { g.leader, g.term = node, g.term+1 }) }

// apply is called with mu held.
func (g *group) apply(c room.Command) room.Ack {
	result := g.machine.Apply(g.store, time.Now().UnixMilli(), [][]byte{c.Append(nil)})[0].(room.Result)
	if result.Refusal != nil {
		g.t.Errorf("%v: %v", c.Kind, result.Refusal)
	}
	return result.Ack
}

// send commits a message that is marked for some consumers, and wakes them on every node.
func (g *group) send(id room.ID, consumers string) {
	var published []room.Published
	g.locked(func() {
		g.messages++
		g.apply(room.Command{ID: id, User: "u", ClientMsgID: fmt.Sprint(g.messages), Kind: room.Message, Content: "x", Access: room.Open, Consumers: consumers})
		published = g.machine.Take()
	})
	for _, p := range published {
		for name := range strings.SplitSeq(p.Consumers, ",") {
			for _, r := range g.runners[name] {
				r.Notify(1, p.ID, p.Seq)
			}
		}
	}
}

func (g *group) backlogs(name string) []room.Owed {
	return records{g, name}.Backlogs(1, room.ID{}, 1000)
}

func (g *group) checkpoints() (n int) {
	g.locked(func() { n = g.saves })
	return n
}

// records implements Store for a named consumer.
type records struct {
	*group
	name string
}

func (s records) Backlogs(_ uint32, after room.ID, limit int) (page []room.Owed) {
	s.locked(func() { page = room.BacklogsAfter(s.store, s.name, after, limit) })
	return page
}

func (s records) Load(_ uint32, id room.ID) (room.Owed, uint64, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.loads++
	state, here := room.Load(s.store, id)
	record, ok := room.Backlog(s.store, s.name, id)
	if !ok {
		record = room.Owed{ID: id, After: state.Head}
	}
	return record, state.Head, here
}

func (s records) Save(_ context.Context, _ uint32, record room.Owed, done func(uint64, error)) {
	var head uint64
	var err error
	s.locked(func() {
		s.saves++
		if record.Consumer, err = s.name, s.saveErr; err == nil {
			head = s.apply(record.Command()).Seq
		}
	})
	time.Sleep(s.ackDelay)
	done(head, err)
}

// recorder is a handler that records the seqs it receives.
type recorder struct {
	mu    sync.Mutex
	seqs  map[room.ID][]uint64
	calls int
	err   error
	pause time.Duration
}

func (h *recorder) handle(_ context.Context, r Range) (Result, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.calls++; h.err != nil {
		return Result{}, h.err
	}
	if h.seqs == nil {
		h.seqs = map[room.ID][]uint64{}
	}
	for seq := r.After + 1; seq <= r.Head; seq++ {
		h.seqs[r.ID] = append(h.seqs[r.ID], seq)
	}
	return Result{Delivered: r.Head, Pause: h.pause}, nil
}

func (h *recorder) fail(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.err = err
}

func (h *recorder) called() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.calls
}

func (h *recorder) want(t *testing.T, id room.ID, seqs ...uint64) {
	t.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	if !slices.Equal(h.seqs[id], seqs) {
		t.Errorf("received %v of room %v, want %v", h.seqs[id], id, seqs)
	}
}
