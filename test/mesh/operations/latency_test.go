package operations_test

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

// twelve lists regions on all inhabited continents.
var twelve = []string{"fra", "lhr", "iad", "sjc", "gru", "jnb", "dxb", "maa", "sin", "hkg", "nrt", "syd"}

// bounds holds the lower bounds on delivery latency in a simulated cluster.
type bounds struct {
	w    *simcluster.World
	best [][]time.Duration // best one-way latency between nodes, via any others
}

func newBounds(w *simcluster.World) *bounds {
	b := &bounds{w: w, best: make([][]time.Duration, len(w.Peers))}
	for i := range w.Peers {
		b.best[i] = make([]time.Duration, len(w.Peers))
		for k := range w.Peers {
			b.best[i][k] = b.way(i, k)
		}
	}
	for via := range w.Peers {
		for i := range w.Peers {
			for k := range w.Peers {
				b.best[i][k] = min(b.best[i][k], b.best[i][via]+b.best[via][k])
			}
		}
	}
	return b
}

// way returns the direct latency from one node to another.
func (b *bounds) way(i, k int) time.Duration {
	if i == k {
		return 0
	}
	addr := func(i int) netip.Addr { return netip.MustParseAddrPort(b.w.Peers[i].Addr).Addr() }
	return b.w.Latency(addr(i), addr(k))
}

// home describes where a room's events are committed.
type home struct {
	leader int
	voters []int
	quorum time.Duration // the round trip from the leader to the voter that completes a quorum
}

// home returns the home of an existing room.
func (b *bounds) home(room string) home {
	b.w.T.Helper()
	index := func(id string) int {
		return slices.IndexFunc(b.w.Peers, func(p starling.Peer) bool { return p.ID == id })
	}
	group, err := b.w.Nodes[b.w.Peers[0].ID].Node.GroupOf("demo", room)
	ok(b.w.T, err)
	voters := b.w.Nodes[b.w.Peers[0].ID].Node.VotersOf(group)
	h := home{leader: index(b.w.Nodes[voters[0]].Node.Holds("demo", room)[group])}
	var trips []time.Duration
	for _, v := range voters {
		h.voters = append(h.voters, index(v))
		trips = append(trips, 2*b.way(h.leader, index(v)))
	}
	slices.Sort(trips)
	h.quorum = trips[len(voters)/2]
	return h
}

// distantQuorum is the round trip from which a follower among three voters commits what it stores.
const distantQuorum = 10 * time.Millisecond

// least returns the lower bound on the latency of a delivery from the leader, or at another voter.
func (b *bounds) least(from, to int, h home) time.Duration {
	completesQuorum := to != h.leader && slices.Contains(h.voters, to) && len(h.voters) <= 3
	if completesQuorum && h.quorum >= distantQuorum {
		return b.way(from, h.leader) + b.way(h.leader, to)
	}
	return b.way(from, h.leader) + h.quorum + b.best[h.leader][to]
}

// delivery is the arrival of one message in one region.
type delivery struct {
	from, to    int
	room        string
	took, least time.Duration
}

func (d delivery) ratio() float64 { return float64(d.took) / float64(d.least) }

// chatRun replays logs through a mesh and records when each message arrives where.
type chatRun struct {
	*simcluster.World
	homes []string // the rooms' home regions
	mu    sync.Mutex
	sent  map[string]sending
	got   []delivery
}

type sending struct {
	at   time.Time
	from int
	room string
}

// condition describes the conditions under which logs are replayed.
type condition struct {
	name    string
	loss    float64
	ordered bool // all traffic between two nodes shares one stream
	near    bool // rooms have four home regions, each with its voters on three nodes
}

// over replays logs in a mesh and returns the deliveries.
func over(t *testing.T, logs []simcluster.Line, is condition) (all []delivery) {
	synctest.Test(t, func(t *testing.T) {
		regions, homes := twelve, twelve
		if is.near {
			homes = []string{"fra", "iad", "sin", "hkg"}
			regions = slices.Concat(twelve, homes, homes)
		}
		r := &chatRun{World: simcluster.NewWorld(t, regions...), sent: map[string]sending{}, homes: homes}
		if is.near {
			r.Survive = geo.SurviveNode
		}
		r.Net = simnet.New(t, simnet.Options{Latency: r.Latency, Ordered: func(a, b netip.Addr) bool {
			return is.ordered && a.As4()[3] == 1 && b.As4()[3] == 1
		}})
		r.ActAs = "*"
		for _, p := range r.Peers {
			r.Start(p.ID)
		}
		all = r.play(logs, is.loss)
		r.StopAll()
	})
	return all
}

func (r *chatRun) play(logs []simcluster.Line, loss float64) []delivery {
	t := r.T
	ctx, cancel := context.WithCancel(t.Context())
	var clients []*client.Client
	for i := range twelve {
		clients = append(clients, r.Dial(fmt.Sprint("user-", i), i))
	}
	rooms := r.rooms(logs)
	for _, room := range rooms {
		_, err := clients[0].Publish(ctx, client.Message{Room: room, ID: "first", Content: "first"})
		ok(t, err)
	}
	var watching sync.WaitGroup
	for i, c := range clients {
		for _, room := range rooms {
			f, err := c.FollowFromHead(ctx, room)
			ok(t, err)
			watching.Go(func() { r.watch(ctx, f, i) })
		}
	}
	time.Sleep(time.Minute) // routes are measured and stable
	r.Net.Make(simnet.Noise{Loss: loss})
	began := time.Now()
	var talk sync.WaitGroup
	for k, l := range logs {
		time.Sleep(time.Until(began.Add(l.At)))
		room, from, id := rooms[l.Room], simcluster.RegionOf(l.From, len(twelve)), fmt.Sprint("m", k)
		r.mu.Lock()
		r.sent[id] = sending{time.Now(), from, room}
		r.mu.Unlock()
		talk.Add(1)
		clients[from].Send(ctx, client.Message{Room: room, ID: id, Content: l.Text, ActAs: l.From}, func(_ client.Ack, err error) {
			defer talk.Done()
			if err != nil {
				t.Errorf("%s: %v", id, err)
			}
		})
	}
	talk.Wait()
	r.Net.Make(simnet.Noise{})
	time.Sleep(10 * time.Second)
	r.bound(rooms)
	cancel()
	watching.Wait()
	for _, c := range clients {
		_ = c.Close()
	}
	if want := len(logs) * len(clients); len(r.got) != want {
		t.Errorf("%d deliveries, want %d", len(r.got), want)
	}
	return r.got
}

// rooms returns the rooms of logs, each with a different home region.
func (r *chatRun) rooms(logs []simcluster.Line) map[string]string {
	of := map[string]string{}
	for _, l := range logs {
		if of[l.Room] == "" {
			clean := strings.NewReplacer("#", "", "/", "-").Replace(l.Room)
			of[l.Room] = fmt.Sprintf("~%s/%s", r.homes[len(of)*5%len(r.homes)], clean)
		}
	}
	return of
}

func (r *chatRun) watch(ctx context.Context, f *client.Follow, to int) {
	for {
		e, err := f.Next(ctx)
		if err != nil {
			return
		}
		r.mu.Lock()
		if s, ok := r.sent[e.ID]; ok {
			r.got = append(r.got, delivery{from: s.from, to: to, room: s.room, took: time.Since(s.at)})
		}
		r.mu.Unlock()
	}
}

// bound sets the lower latency bound of each delivery.
func (r *chatRun) bound(rooms map[string]string) {
	b, homes := newBounds(r.World), map[string]home{}
	for _, room := range rooms {
		homes[room] = b.home(room)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range r.got {
		d := &r.got[i]
		d.least = b.least(d.from, d.to, homes[d.room])
	}
}

// TestLatency replays real chat across twelve regions and compares delivery latency with its lower
// bound: the route to the leader, a round trip to a quorum, and the best route to the subscriber.
// At another voter, the bound is the route to the leader and one way from there.
// All links lose packets. The single-stream case models all traffic between two nodes sharing one
// TCP connection.
func TestLatency(t *testing.T) {
	t.Parallel()
	// One lost packet can delay all deliveries of a message. With fewer messages, three such losses
	// would set the 99th percentile.
	perRoom, longest := 130, 2*time.Second
	long := os.Getenv("STARLING_LONG") != ""
	switch {
	case long:
		perRoom, longest = 300, 10*time.Second
	case simcluster.UnderRace: // the race runtime crashes on too many events in one process (a CHECK in tsan_rtl.cpp)
		perRoom = 12
	}
	logs := simcluster.TheLogs(t, perRoom, longest)
	for i, part := range []condition{
		{name: "least", loss: 0.001}, {name: "near", loss: 0.001, near: true}, {name: "lossy", loss: 0.02}, {name: "stream", loss: 0.02, ordered: true},
	} {
		if !long && i > 0 {
			break
		}
		t.Run(part.name, func(t *testing.T) {
			began := time.Now()
			got := over(t, logs, part)
			slices.SortFunc(got, func(a, b delivery) int { return cmp.Compare(a.ratio(), b.ratio()) })
			ratio := func(q float64) float64 { return got[int(q*float64(len(got)-1))].ratio() }
			t.Logf("%d messages, %d deliveries, %.1f %% loss: p50 %.3f, p90 %.3f, p99 %.3f, p99.9 %.3f, most %.3f of the bound; beyond it %s; %v of the machine",
				len(logs), len(got), 100*part.loss, ratio(0.5), ratio(0.9), ratio(0.99), ratio(0.999), ratio(1), beyond(got), time.Since(began).Round(time.Second))
			if testing.Verbose() {
				worst(t, got)
			}
			// Under the race detector there are so few samples that one lost packet sets the 99th percentile.
			if !simcluster.UnderRace && part.loss <= 0.001 && (ratio(0.5) > 1.05 || ratio(0.99) > 1.3) {
				t.Errorf("the median is %.3f of the bound, more than 1.05, or the 99th percentile %.3f, more than 1.3", ratio(0.5), ratio(0.99))
			}
		})
	}
}

// beyond describes how far deliveries exceed their lower bounds.
func beyond(got []delivery) string {
	var late []time.Duration
	for _, d := range got {
		late = append(late, d.took-d.least)
	}
	slices.Sort(late)
	at := func(q float64) time.Duration { return late[int(q*float64(len(late)-1))].Round(100 * time.Microsecond) }
	return fmt.Sprintf("p50 %v, p90 %v, p99 %v, p99.9 %v", at(0.5), at(0.9), at(0.99), at(0.999))
}

// worst logs the routes of the slowest 1% of deliveries, most frequent first.
func worst(t *testing.T, got []delivery) {
	count := map[string]int{}
	for _, d := range got[len(got)-len(got)/100:] {
		count[fmt.Sprintf("%s to %s in %s", twelve[d.from], twelve[d.to], d.room)]++
	}
	ways := slices.SortedFunc(maps.Keys(count), func(a, b string) int { return count[b] - count[a] })
	for _, way := range ways[:min(5, len(ways))] {
		t.Logf("among the latest: %d %s", count[way], way)
	}
}
