package operations_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// migration is a mesh whose rules and groups change while rooms are created, some of them by nodes
// with a stale directory.
type migration struct {
	*simcluster.World
	t     *testing.T
	rng   *rand.Rand
	gates map[string]*simcluster.Gate

	mu   sync.Mutex
	acks map[string]map[uint64][]string // messages by room and seq
	sent map[string][]uint64            // seqs in send order, by client and room
	bad  []string

	lone []directory.Group // single-voter groups
}

func newMigration(t *testing.T, seed uint64, asks bool) *migration {
	m := &migration{
		World: simcluster.NewWorld(t, "fra", "iad", "sin"), t: t, rng: rand.New(rand.NewPCG(seed, 7)),
		gates: map[string]*simcluster.Gate{}, acks: map[string]map[uint64][]string{}, sent: map[string][]uint64{},
	}
	m.Before = func(n *simcluster.NodeSetup) {
		g := &simcluster.Gate{}
		m.gates[n.ID()] = g
		n.BeforeDirectoryChange = g.Wait
		if !asks {
			n.SkipRoomLookup = true
		}
	}
	for _, p := range m.Peers {
		m.Start(p.ID)
	}
	for i, p := range m.Peers {
		m.lone = append(m.lone, directory.Group{ID: uint32(90 + i), Region: p.Region, Voters: []string{p.ID}, Class: directory.Class{Survive: "none"}})
	}
	return m
}

// change changes room placement while one node's directory is held back.
func (m *migration) change(step int) {
	regions := []string{"fra", "iad", "sin"}
	late, at := m.rng.IntN(3), m.rng.IntN(2)
	slow, fast := m.Peers[late].ID, m.Peers[(late+1+at)%3].ID
	m.gates[slow].Close()
	home := regions[m.rng.IntN(3)]
	rule := directory.Rule{Pattern: "r-*", Homes: []string{home}}
	if m.rng.IntN(2) == 0 && step > 0 {
		rule.Survive = "none"
	}
	c := directory.Change{PutRule: directory.AppRule{App: "demo", Rule: rule}}
	if step == 0 {
		c = directory.Change{AddGroups: m.lone}
	} else if step%3 == 2 {
		c = directory.Change{AddGroups: []directory.Group{{ID: uint32(100 + step), Region: home, Voters: []string{"fra-1", "iad-1", "sin-1"}}}}
	}
	if err := m.Nodes[fast].Node.Change(m.t.Context(), fmt.Sprint("change-", step), c); err != nil {
		m.t.Errorf("change %d: %v", step, err)
	}
	time.Sleep(time.Duration(500+m.rng.IntN(1500)) * time.Millisecond)
	m.gates[slow].Open()
	time.Sleep(time.Duration(m.rng.IntN(500)) * time.Millisecond)
}

// say sends a message and records its seq.
func (m *migration) say(c *client.Client, room, id string, open *sync.WaitGroup) {
	open.Add(1)
	lane := fmt.Sprintf("%p to %s", c, room)
	m.mu.Lock()
	nth := len(m.sent[lane])
	m.sent[lane] = append(m.sent[lane], 0)
	m.mu.Unlock()
	c.Send(m.t.Context(), client.Message{Room: room, ID: id, Content: id}, func(a client.Ack, err error) {
		defer open.Done()
		m.mu.Lock()
		defer m.mu.Unlock()
		if err != nil {
			m.bad = append(m.bad, fmt.Sprintf("%s to %s: %v", id, room, err))
			return
		}
		m.sent[lane][nth] = a.Seq
		if m.acks[room] == nil {
			m.acks[room] = map[uint64][]string{}
		}
		m.acks[room][a.Seq] = append(m.acks[room][a.Seq], id)
	})
}

// run creates rooms from all regions concurrently and sends to existing ones while the placement
// changes. It returns the rooms that ended up with two histories.
func (m *migration) run(changes int) (split []string) {
	clients := []*client.Client{m.Dial("fra", 0), m.Dial("iad", 1), m.Dial("sin", 2)}
	_, err := clients[0].Publish(m.t.Context(), client.Message{Room: "first", Content: "ready"})
	ok(m.t, err)
	var open sync.WaitGroup
	changed := make(chan struct{})
	rng := rand.New(rand.NewPCG(m.rng.Uint64(), 0))
	go func() {
		defer close(changed)
		for step := range changes {
			m.change(step)
		}
	}()
	ctx, stop := context.WithCancel(m.t.Context())
	seen := map[string][]*simcluster.Observer{}
	for k := 0; ; k++ {
		select {
		case <-changed:
		default:
			room := fmt.Sprint("r-", k)
			if k%8 == 0 { // before it exists
				for _, c := range clients {
					seen[room] = append(seen[room], m.Observe(ctx, c, room))
				}
			}
			for i, c := range clients {
				m.say(c, room, fmt.Sprintf("%d-%d", i, k), &open)
				m.say(c, fmt.Sprint("r-", rng.IntN(k+1)), fmt.Sprintf("%d-%d-more", i, k), &open)
			}
			time.Sleep(100 * time.Millisecond)
			continue
		}
		break
	}
	open.Wait()
	for room, seqs := range m.acks {
		for seq := range uint64(len(seqs)) {
			if len(seqs[seq+1]) != 1 {
				split = append(split, fmt.Sprintf("%s: %v at seq %d", room, seqs[seq+1], seq+1))
			}
		}
	}
	if len(split) == 0 {
		m.checkSeen(seen, clients)
		for lane, seqs := range m.sent {
			if !slices.IsSorted(seqs) {
				m.t.Errorf("%s: sent in order, but they have the seqs %v", lane, seqs)
			}
		}
	}
	stop()
	for _, c := range clients {
		_ = c.Close()
	}
	return split
}

// checkSeen checks that subscribers received every event of a room, and that a history page from
// any node has them.
func (m *migration) checkSeen(seen map[string][]*simcluster.Observer, clients []*client.Client) {
	for room, observers := range seen {
		for i, o := range observers {
			for until := time.Now().Add(time.Minute); len(o.Events(m.t)) < len(m.acks[room]) && time.Now().Before(until); {
				time.Sleep(50 * time.Millisecond)
			}
			page, err := clients[i].History(m.t.Context(), room, 0, 0, client.Linearizable())
			ok(m.t, err)
			events := o.Events(m.t)
			if len(events) != len(m.acks[room]) || len(page.Events) != len(events) {
				m.t.Errorf("%s has %d messages, %d of them came to %s and %d are in a page", room, len(m.acks[room]), len(events), m.Peers[i].Region, len(page.Events))
			}
			for k, e := range events {
				if id := m.acks[room][uint64(k+1)][0]; !strings.HasSuffix(e, " "+id) {
					m.t.Errorf("%s saw %q as seq %d of %s, acknowledged was %q", m.Peers[i].Region, e, k+1, room, id)
				}
			}
		}
	}
}

// settle finalizes the placement. Every room must still be found, even by a node that knows only
// the directory.
func (m *migration) settle() {
	m.Stop("sin-1")
	m.Start("sin-1")
	for info := (starling.SettleInfo{}); !info.Settled; {
		answer, err := m.Nodes["fra-1"].Node.Operate(m.t.Context(), "placement.settle")
		if err != nil && !wire.AsError(err).Retryable {
			m.t.Fatal(err)
		}
		if err != nil {
			time.Sleep(100 * time.Millisecond)
			continue
		}
		ok(m.t, json.Unmarshal(answer, &info))
	}
	c := m.Dial("late", 2)
	for room, seqs := range m.acks {
		a, err := c.Publish(m.t.Context(), client.Message{Room: room, Content: "late"})
		if err != nil || a.Seq != uint64(len(seqs)+1) {
			m.t.Errorf("%s has %d messages, the next one is %d, %v", room, len(seqs), a.Seq, err)
		}
		// The remote node learns of the finalization slightly later.
		places, err := []uint32(nil), error(nil)
		for deadline := time.Now().Add(10 * time.Second); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
			if places, err = m.Nodes["sin-1"].Node.Directory().Places("demo", room); len(places) == 1 {
				break
			}
		}
		if err != nil || len(places) != 1 {
			m.t.Errorf("%s may be in %v, %v", room, places, err)
		}
	}
	_ = c.Close()
}

// Rules and their fault tolerance change and groups are added while nodes with a stale directory
// create rooms. No room ever has two histories, and clients that subscribed before its creation
// receive every event.
func TestOneIDHasOneHistory(t *testing.T) {
	t.Parallel()
	for seed := range simcluster.Rounds(3, 60) {
		synctest.Test(t, func(t *testing.T) {
			m := newMigration(t, seed, true)
			if split := m.run(7); len(split) > 0 {
				t.Errorf("seed %d: two histories: %v", seed, split)
			}
			if len(m.bad) > 0 {
				t.Errorf("seed %d: refused for good: %v", seed, m.bad)
			}
			m.settle()
			m.StopAll()
		})
	}
}

// The same test must detect split histories when groups of earlier placements are not consulted.
func TestWithoutAskingHistoriesSplit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newMigration(t, 1, false)
		if split := m.run(6); len(split) == 0 {
			t.Error("no room has two histories, so the test above finds nothing")
		}
		m.StopAll()
	})
}

// Creating a room writes only to its own group: the directory's log does not grow while a thousand
// rooms are created per second.
func TestMakingRoomsWritesNothingElsewhere(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		c := w.Dial("alice", 0)
		_, err := c.Publish(t.Context(), client.Message{Room: "first", Content: "ready"})
		ok(t, err)
		time.Sleep(5 * time.Second)
		before := w.Nodes["fra-1"].Node.Entries(0)
		start := time.Now()
		var open sync.WaitGroup
		for k := range 1000 {
			open.Add(1)
			c.Send(t.Context(), client.Message{Room: fmt.Sprint("room-", k), Content: "hello"}, func(_ client.Ack, err error) {
				defer open.Done()
				if err != nil {
					t.Error(err)
				}
			})
			time.Sleep(time.Millisecond)
		}
		open.Wait()
		if took := time.Since(start); took > 2*time.Second {
			t.Errorf("1000 rooms took %v", took)
		}
		if after := w.Nodes["fra-1"].Node.Entries(0); after != before {
			t.Errorf("group 0 has %d entries more", after-before)
		}
		_ = c.Close()
		w.StopAll()
	})
}

// Without a directory quorum, and in a partitioned region, rooms can be created if all their groups
// are reachable. This includes rooms that earlier rules would have placed in another group of that
// region.
func TestRoomsAreMadeWithoutTheDirectory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		w.Survive = geo.SurviveNode // one node per region: groups stay in their home region
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		c := w.Dial("alice", 2)
		say := func(room string) error {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			_, err := c.Publish(ctx, client.Message{Room: room, Content: "hello"})
			return err
		}
		ok(t, say("~sin/first"))
		change := func(id string, c directory.Change) {
			err := w.Nodes["sin-1"].Node.Change(t.Context(), id, c)
			for range 100 {
				if err == nil || !wire.AsError(err).Retryable {
					break
				}
				time.Sleep(100 * time.Millisecond) // its group is being moved
				err = w.Nodes["sin-1"].Node.Change(t.Context(), id, c)
			}
			ok(t, err)
		}
		change("1", directory.Change{AddGroups: []directory.Group{
			{ID: 50, Region: "sin", Voters: []string{"sin-1"}}, {ID: 51, Region: "sin", Voters: []string{"sin-1"}},
		}})
		change("2", directory.Change{PutRule: directory.AppRule{App: "demo", Rule: directory.Rule{Pattern: "home/*", Homes: []string{"sin"}}}})
		w.Net.Cut([]string{w.Host("sin-1")}, []string{w.Host("fra-1"), w.Host("iad-1")})
		time.Sleep(20 * time.Second)
		moved := 0
		for k := range 20 {
			room := fmt.Sprint("~sin/room-", k)
			places, err := w.Nodes["sin-1"].Node.Directory().Places("demo", room)
			ok(t, err)
			moved += len(places) - 1
			if err := say(room); err != nil {
				t.Errorf("%s of groups %v: %v", room, places, err)
			}
		}
		if moved == 0 {
			t.Error("no room was placed elsewhere by the earlier groups")
		}
		ok(t, say("~sin/first")) // it is still found
		// A partitioned group of an earlier placement may have the room, so this node cannot decide.
		var err error
		for k := 0; ; k++ {
			room := fmt.Sprint("home/", k)
			if places, _ := w.Nodes["sin-1"].Node.Directory().Places("demo", room); slices.ContainsFunc(places, func(g uint32) bool { return g < 3 }) {
				err = say(room)
				break
			}
		}
		if unknown := (*client.Rejected)(nil); err == nil || errors.As(err, &unknown) && !unknown.Err.Retryable {
			t.Errorf("a room that the cut-off region may have: %v", err)
		}
		_ = c.Close()
		w.StopAll()
	})
}
