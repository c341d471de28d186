package mesh_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/oracle"
	"github.com/starling-im/starling/internal/testkit/simdisk"
)

// scenario describes a chat in a mesh and the faults injected during it. In each region a user
// sends to every room, subscribes to it and polls its head.
type scenario struct {
	seed    uint64
	regions []string // default: fra, iad, sin
	rooms   []string // default: lobby, kitchen
	noSync  bool
	// calm: a single user sends and waits for each response, so a node with a stalled disk has one
	// command in flight. More would block on a mutex, which stops virtual time in a synctest bubble.
	calm bool
	// offline: every other send may be accepted before it is committed.
	offline bool
	over    string // client transport; "" = QUIC
	// told receives the hook requests.
	told http.RoundTripper
	acts []act
}

// act is one scenario step. Steps run in sequence; chat lets time pass.
type act func(s *story)

// story is a running scenario.
type story struct {
	*world
	rec *oracle.Recorder
	rng *rand.Rand
	scenario

	clients []*client.Client
	talk    sync.WaitGroup // sends and reads
	hush    context.CancelFunc
	silent  context.Context // stops the senders
	watch   sync.WaitGroup  // subscribers
	lull    atomic.Bool     // slows the senders; see chat
	copies  map[string]*simdisk.Disk
	named   map[string][]string // see mark
}

// Deadlines for recovery after all faults are healed.
const (
	openWithin = 60 * time.Second // in-flight sends get a response
	headWithin = 30 * time.Second // subscribers receive all acked messages
)

// play runs a scenario and returns the oracle's findings.
func play(t *testing.T, sc scenario) (found []oracle.Finding, h *oracle.History) {
	t.Helper()
	if sc.regions == nil {
		sc.regions = []string{"fra", "iad", "sin"}
	}
	if sc.rooms == nil {
		sc.rooms = []string{"lobby", "kitchen"}
	}
	rec := &oracle.Recorder{}
	bubble(t, func(t *testing.T) {
		s := &story{
			world: newWorld(t, sc.regions...), rec: rec, rng: rand.New(rand.NewPCG(sc.seed, 3)), scenario: sc,
			copies: map[string]*simdisk.Disk{}, named: map[string][]string{},
		}
		s.sync, s.transport = !sc.noSync, sc.over
		if sc.told != nil {
			s.before = func(n *nodeSetup) { n.Env.Transport = sc.told }
		}
		s.begin()
		for _, a := range sc.acts {
			a(s)
			s.check()
		}
		s.end()
	})
	h = rec.History()
	return oracle.Check(h), h
}

// bubble runs a simulation in virtual time. The recorded history can be checked afterwards, even if
// the test has already failed.
func bubble(t *testing.T, world func(t *testing.T)) {
	t.Run("lives", func(t *testing.T) { synctest.Test(t, world) })
}

// holds runs a scenario that must violate no guarantee.
func holds(t *testing.T, sc scenario) *oracle.History {
	t.Helper()
	found, h := play(t, sc)
	if len(found) > 0 {
		t.Errorf("seed %d: %s", sc.seed, oracle.Report(found))
	}
	acked, reads := 0, 0
	for _, s := range h.Sends {
		if s.Outcome == oracle.Acked {
			acked++
		}
	}
	for _, r := range h.Reads {
		if r.Linearizable && !r.Complete {
			reads++
		}
	}
	seen := 0
	for range h.Seen() {
		seen++
	}
	t.Logf("seed %d: %d of %d sends acked, %d events seen, %d reads, %d states", sc.seed, acked, len(h.Sends), seen, reads, len(h.States))
	return h
}

func (s *story) begin() {
	for _, p := range s.peers {
		s.start(p.ID)
	}
	s.silent, s.hush = context.WithCancel(s.t.Context())
	for i, p := range s.peers {
		nodes := []int{i}
		for k := range s.peers {
			if k != i {
				nodes = append(nodes, k)
			}
		}
		c := s.dial("user-"+p.Region, nodes...)
		s.clients = append(s.clients, c)
		for k, room := range s.rooms {
			if i+k == 0 || !s.calm {
				s.send(c, "user-"+p.Region, room)
			}
			s.ask(c, "reader-"+p.Region, room)
			s.follow(c, "follower-"+p.Region, room)
		}
	}
}

// send sends to a room without waiting for responses, like a device in rapid use.
func (s *story) send(c *client.Client, user, room string) {
	rng := rand.New(rand.NewPCG(s.seed, s.rng.Uint64()))
	s.talk.Go(func() {
		for n := 1; s.silent.Err() == nil; n++ {
			content := fmt.Sprint(user, " says ", n)
			x := oracle.Send{
				App: "demo", Room: room, User: user, Device: "one", N: n, ID: fmt.Sprintf("%s-%s-%d", user, room, n),
				Hash: oracle.Sum(content), Call: time.Now().UnixNano(), Outcome: oracle.Unknown,
			}
			s.talk.Add(1)
			answered := make(chan struct{})
			m := client.Message{Room: room, ID: x.ID, Content: content}
			ended := func(a client.Ack, err error) {
				defer s.talk.Done()
				defer close(answered)
				var rejected *client.Rejected
				switch x.Return = time.Now().UnixNano(); {
				case err == nil:
					x.Outcome, x.Seq = oracle.Acked, a.Seq
				case errors.As(err, &rejected):
					x.Outcome = oracle.Rejected
				}
				s.rec.Add(x)
			}
			if s.offline && rng.IntN(2) == 0 {
				m.Level, m.Settled = client.LevelAccepted, ended
			}
			c.Send(s.t.Context(), m, func(a client.Ack, err error) {
				if err != nil || a.Level == client.LevelCommitted {
					ended(a, err)
				}
			})
			if s.calm {
				<-answered
			}
			for range lullSlowdown {
				rest(s.silent, time.Duration(30+rng.IntN(150))*time.Millisecond)
				if !s.lull.Load() {
					break
				}
			}
		}
	})
}

// rest waits for d or until ctx is done.
func rest(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// ask polls the head of a room; the responses must be up to date.
func (s *story) ask(c *client.Client, observer, room string) {
	s.talk.Go(func() {
		for after := uint64(0); s.silent.Err() == nil; rest(s.silent, 300*time.Millisecond) {
			read := oracle.Read{Observer: observer, App: "demo", Room: room, Linearizable: true, Call: time.Now().UnixNano()}
			page, err := c.History(s.silent, room, after, 1, client.Linearizable())
			if err != nil {
				continue
			}
			after = page.Head
			read.Head, read.Return = page.Head, time.Now().UnixNano()
			s.rec.Add(read)
		}
	})
}

func (s *story) follow(c *client.Client, observer, room string) {
	f, err := c.Follow(s.t.Context(), room, 0)
	ok(s.t, err)
	s.watch.Go(func() {
		for {
			e, err := f.Next(s.t.Context())
			if err != nil {
				if !errors.Is(err, client.ErrClosed) {
					s.t.Errorf("%s of %s: %v", observer, room, err)
				}
				return
			}
			s.rec.Add(seenBy(observer, e))
		}
	})
}

func seenBy(observer string, e client.Event) oracle.Seen {
	is := oracle.Seen{Observer: observer, App: "demo", Room: e.Room, Seq: e.Seq, User: e.User, ID: e.ID, At: time.Now().UnixNano()}
	if !e.Removed { // a removed message matches any text
		is.Hash = oracle.Sum(e.Content)
	}
	return is
}

// quiet stops the senders and reports whether all sends and reads finish in time.
func (s *story) quiet() bool {
	s.hush()
	quiet := make(chan struct{})
	go func() { s.talk.Wait(); close(quiet) }()
	select {
	case <-quiet:
		return true
	case <-time.After(openWithin):
		return false
	}
}

// end heals all faults, waits for open operations and reads the final state.
func (s *story) end() {
	heal()(s)
	for _, p := range s.peers {
		if s.nodes[p.ID] == nil {
			s.start(p.ID)
		}
	}
	if !s.quiet() {
		s.t.Errorf("seed %d: sends or reads have no answer %v after everything is whole", s.seed, openWithin)
	}
	heads := map[string]uint64{}
	for i, p := range s.peers {
		for _, room := range s.rooms {
			heads[room] = max(heads[room], s.export(s.clients[i], "export-"+p.Region, room))
		}
	}
	s.reach(heads)
	s.even()
	for _, c := range s.clients {
		_ = c.Close()
	}
	s.talk.Wait()
	s.watch.Wait()
	s.stopAll()
}

// export reads a whole room of the first app and returns its head.
func (s *story) export(c *client.Client, observer, room string) uint64 {
	return headOf(s.exportOf(place{"demo", room}, c, observer))
}

func headOf(events []client.Event) uint64 {
	if len(events) == 0 {
		return 0
	}
	return events[len(events)-1].Seq
}

// exportOf returns all events of a room, or none on failure.
func (s *story) exportOf(at place, c *client.Client, observer string) (all []client.Event) {
	read := oracle.Read{Observer: observer, App: at.app, Room: at.room, Linearizable: true, Complete: true, Call: time.Now().UnixNano()}
	ctx, cancel := context.WithTimeout(s.t.Context(), openWithin)
	defer cancel()
	for after, more := uint64(0), true; more; {
		page, err := c.History(ctx, at.room, after, 0, client.Linearizable())
		if err != nil {
			s.t.Errorf("seed %d: %s of %s: %v", s.seed, observer, at.room, err)
			return nil
		}
		all = append(all, page.Events...)
		for _, e := range page.Events {
			after = e.Seq
			x := seenBy(observer, e)
			x.App = at.app
			s.rec.Add(x)
			itself(s.rec, at.app, e)
		}
		read.Head, read.Return, more = page.Head, time.Now().UnixNano(), page.More
	}
	s.rec.Add(read)
	return all
}

// even waits until each group's voters have the same applied index, then records the state of all
// replicas.
func (s *story) even() {
	var states []oracle.State
	behind := func() string {
		states = nil
		first := map[uint32]oracle.State{}
		voters := map[uint32]int{}
		for _, p := range s.peers {
			for _, is := range s.nodes[p.ID].node.States() {
				states = append(states, is)
				if !slices.Contains(s.first().VotersOf(is.Group), p.ID) {
					continue
				}
				if voters[is.Group]++; voters[is.Group] == 1 {
					first[is.Group] = is
				} else if f := first[is.Group]; f.Applied != is.Applied {
					return fmt.Sprintf("of group %d %s has applied %d, and %s %d", is.Group, f.Node, f.Applied, is.Node, is.Applied)
				}
			}
		}
		for group, n := range voters {
			if all := s.first().VotersOf(group); n != len(all) {
				return fmt.Sprintf("group %d has %d replicas, and is to be on %v", group, n, all)
			}
		}
		return ""
	}
	why := behind()
	for deadline := time.Now().Add(headWithin); why != "" && time.Now().Before(deadline); why = behind() {
		time.Sleep(100 * time.Millisecond)
	}
	if why != "" {
		s.t.Errorf("seed %d: %v after the last send: %s", s.seed, headWithin, why)
	}
	for _, is := range states {
		s.rec.Add(is)
	}
}

// reach waits until every subscriber has reached the head of every room.
func (s *story) reach(heads map[string]uint64) {
	behind := func() (names []string) {
		for _, p := range s.peers {
			for room, head := range heads {
				if at := s.rec.Cursor("follower-"+p.Region, "demo", room); at < head {
					names = append(names, fmt.Sprintf("follower-%s of %s at %d of %d", p.Region, room, at, head))
				}
			}
		}
		return names
	}
	for deadline := time.Now().Add(headWithin); len(behind()) > 0; time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			s.t.Errorf("seed %d: %v after the last send: %s", s.seed, headWithin, strings.Join(behind(), ", "))
			return
		}
	}
}
