package mesh

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/starling-im/starling/internal/testkit/testseed"
)

// gossipers are nodes that only gossip: with our configuration, but without sockets
// and links.
type gossipers struct {
	t       *testing.T
	w       *gossipSim
	cluster *simCluster // for its authority
	all     []*gossiper
	// deaths counts reachable nodes that were declared dead.
	deaths atomic.Int64
	joins  sync.WaitGroup
	// noLinks disables fallback probes over streams.
	noLinks atomic.Bool
}

type gossiper struct {
	*Mesh
	port *gossipPort
	ml   *memberlist.Memberlist
}

// deathCounter wraps the gossip delegate to count false failure detections.
type deathCounter struct {
	*gossip
	all  *gossipers
	node string
}

func (d *deathCounter) NotifyLeave(n *memberlist.Node) {
	if d.all.w.reachable(d.node, n.Name) {
		d.all.deaths.Add(1)
	}
	d.gossip.NotifyLeave(n)
}

// newGossipers starts ten nodes per second, each joining an existing one, and waits for their views
// to converge.
func newGossipers(t *testing.T, places *cities, count int, loss float64) *gossipers {
	t.Helper()
	w := &gossipSim{cities: places, loss: loss, rand: rand.New(rand.NewPCG(1, 2)), nodes: make(map[string]*gossipPort)}
	g := &gossipers{t: t, w: w, cluster: &simCluster{t: t, ca: newAuthority(t, cluster)}}
	began := time.Now()
	for range count {
		g.start()
		time.Sleep(100 * time.Millisecond)
	}
	started := time.Since(began)
	t.Logf("%d nodes, started within %v: converged %v after the last", count, started, g.agree(8*time.Minute, g.all))
	return g
}

// start adds a node and introduces it to another one.
func (g *gossipers) start() *gossiper {
	g.t.Helper()
	i := len(g.all)
	id, addr := fmt.Sprintf("n%03d", i), fmt.Sprintf("10.0.%d.%d:7400", i/250, i%250+1)
	m, err := New(Config{
		Node: id, Region: "eu", Cluster: cluster, Advertise: addr, Version: "v1", Conn: struct{ net.PacketConn }{},
		Credentials: credentials(g.t, g.cluster.ca, id), Secret: gossipKey, GossipKeys: [][]byte{gossipKey},
	})
	if err != nil {
		g.t.Fatal(err)
	}
	m.gossip.updateMeta(func(self *meta) { self.instance = uint64(time.Now().UnixNano()) })
	n := &gossiper{Mesh: m, port: g.w.port(id, g.w.cities.names[i%len(g.w.cities.names)])}
	conf := m.gossipConfig(n.port)
	conf.Events = &deathCounter{gossip: m.gossip, all: g, node: id}
	conf.DisableTcpPingsForNode = func(node string) bool { return g.noLinks.Load() || !g.w.linked(id, node) }
	if n.ml, err = memberlist.Create(conf); err != nil {
		g.t.Fatal(err)
	}
	if i > 0 {
		g.join(n, g.all[rand.New(rand.NewPCG(1, uint64(i))).IntN(i)].cfg.Node, 0)
	}
	g.all = append(g.all, n)
	return n
}

// join makes n join other after a delay. Like Mesh.join, it retries until it succeeds or n stops.
func (g *gossipers) join(n *gossiper, other string, after time.Duration) {
	g.joins.Go(func() {
		time.Sleep(after)
		for failures := 0; g.w.reachable(n.cfg.Node, n.cfg.Node); failures++ {
			if _, err := n.ml.Join([]string{other + "/" + placeholderAddr}); err == nil {
				return
			}
			time.Sleep(backoff(failures, joinPause, joinPauseMax))
		}
	})
}

// agree waits until each of nodes considers exactly those nodes alive, and returns how long that
// took.
func (g *gossipers) agree(within time.Duration, nodes []*gossiper) time.Duration {
	g.t.Helper()
	there := make(map[string]bool)
	for _, n := range nodes {
		there[n.cfg.Node] = true
	}
	sees := func(n *gossiper) bool {
		alive := 0
		for _, m := range n.View().Members {
			if m.State.Here() && !there[m.ID] {
				return false
			} else if m.State.Here() {
				alive++
			}
		}
		return alive == len(there)
	}
	began := time.Now()
	for {
		blind := slices.IndexFunc(nodes, func(n *gossiper) bool { return !sees(n) })
		took := time.Since(began)
		switch {
		case blind < 0:
			return took
		case took > within:
			g.t.Errorf("%s has not converged after %v", nodes[blind].cfg.Node, within)
			return took
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// crash stops nodes without announcing it.
func (g *gossipers) crash(nodes []*gossiper) {
	g.w.mu.Lock()
	for _, n := range nodes {
		n.port.died = time.Now()
	}
	g.w.mu.Unlock()
	for _, n := range nodes {
		_ = n.ml.Shutdown()
	}
}

// stop stops all nodes and waits for memberlist's probes, which outlive Shutdown.
func (g *gossipers) stop() {
	g.crash(g.all)
	g.joins.Wait()
	time.Sleep(time.Minute)
}

// traffic returns the bytes per node and second since the last call.
func (g *gossipers) traffic(over time.Duration) (packets, streams float64) {
	g.w.mu.Lock()
	defer g.w.mu.Unlock()
	per := float64(len(g.all)) * over.Seconds()
	packets, streams = float64(g.w.packets)/per, float64(g.w.streams)/per
	g.w.packets, g.w.streams = 0, 0
	return packets, streams
}

// scale returns the cluster size, which is larger with STARLING_LONG.
func scale() int {
	if os.Getenv("STARLING_LONG") != "" {
		return 200
	}
	return 30
}

// TestGossipConverges measures how fast changes spread, and checks that no live node is declared
// dead. The timeouts are far above the measured times.
func TestGossipConverges(t *testing.T) {
	places := loadCities(t)
	synctest.Test(t, func(t *testing.T) {
		g := newGossipers(t, places, scale(), 0)
		defer g.stop()
		g.idle(time.Minute)

		g.start()
		t.Logf("a join: %v", g.agree(30*time.Second, g.all))

		g.crash(g.all[3:4])
		here := slices.Concat(g.all[:3], g.all[4:])
		t.Logf("a crash: %v", g.agree(2*time.Minute, here))
		g.checkNoFalseDeaths()

		g.splitAndHeal(here)

		fifth := len(here) / 5
		g.crash(here[:fifth])
		t.Logf("an outage of a fifth: %v", g.agree(3*time.Minute, here[fifth:]))
		g.checkNoFalseDeaths()
	})
}

// splitAndHeal partitions the nodes in half until each half has declared the other dead and stopped
// gossiping about it. After healing, those reports cross over, so some nodes appear dead until they
// refute them.
func (g *gossipers) splitAndHeal(here []*gossiper) {
	g.t.Helper()
	one, other := here[:len(here)/2], here[len(here)/2:]
	left := func(node string) bool { return node < other[0].cfg.Node }
	g.w.partition(func(a, b string) bool { return left(a) != left(b) })
	took := g.agree(3*time.Minute, one)
	g.t.Logf("a partition: %v", took+g.agree(3*time.Minute, other))
	g.checkNoFalseDeaths()
	time.Sleep(time.Minute)
	g.w.partition(nil)
	began := time.Now()
	random := testseed.Rand(g.t)
	for i, n := range one { // links return within backoffMax, and trigger a join
		g.join(n, other[i].cfg.Node, time.Duration(random.Int64N(int64(backoffMax))))
	}
	g.agree(2*time.Minute, here)
	g.t.Logf("a heal: %v; %d transient false failure detections", time.Since(began), g.deaths.Swap(0))
}

// idle logs the traffic of an unchanging cluster.
func (g *gossipers) idle(d time.Duration) {
	g.t.Helper()
	g.traffic(time.Second)
	time.Sleep(d)
	packets, streams := g.traffic(d)
	g.t.Logf("%v: %.0f B/s per node in packets, %.0f B/s in streams", d, packets, streams)
}

// checkNoFalseDeaths fails the test if a reachable node was declared dead.
func (g *gossipers) checkNoFalseDeaths() {
	g.t.Helper()
	if n := g.deaths.Swap(0); n > 0 {
		g.t.Errorf("%d false failure detections", n)
	}
}

// Packet loss causes no false failure detection: an hour at 2% with STARLING_LONG, or else two
// minutes at 5% without fallback probes.
func TestGossipUnderLoss(t *testing.T) {
	places := loadCities(t)
	loss, lasts := 0.05, 2*time.Minute
	if os.Getenv("STARLING_LONG") != "" {
		loss, lasts = 0.02, time.Hour
	}
	synctest.Test(t, func(t *testing.T) {
		g := newGossipers(t, places, scale(), loss)
		g.noLinks.Store(os.Getenv("STARLING_LONG") == "")
		defer g.stop()
		g.idle(lasts)
		g.checkNoFalseDeaths()
		g.agree(time.Minute, g.all)
	})
}
