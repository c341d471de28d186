package operations_test

import (
	"compress/gzip"
	"context"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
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
	"github.com/starling-im/starling/internal/testkit/simnet"
	"github.com/starling-im/starling/wire"
)

// trips returns the round-trip time between two regions.
type trips func(a, b string) time.Duration

func tabled(a, b string) time.Duration {
	rtt, _ := geo.Pops().RTT(a, b)
	return rtt
}

// measuredTrips returns round-trip times between twelve sites of a matrix in the directory
// STARLING_DATA (490 PlanetLab nodes, or 240 cities). Nodes know the sites only by their links.
func measuredTrips(t *testing.T, name string) (regions []string, between trips) {
	t.Helper()
	f, err := os.Open(filepath.Join(os.Getenv("STARLING_DATA"), "net", name))
	ok(t, err)
	defer f.Close()
	unpacked, err := gzip.NewReader(f)
	ok(t, err)
	rows, err := csv.NewReader(unpacked).ReadAll()
	ok(t, err)
	known := map[[2]string]float64{}
	number := func(text string) float64 {
		ms, err := strconv.ParseFloat(text, 64)
		ok(t, err)
		return ms
	}
	if rows[0][0] == "src" {
		cities := map[string]string{}
		for _, r := range rows[1:] {
			for _, city := range r[:2] {
				if cities[city] == "" {
					cities[city] = fmt.Sprint("r", len(cities))
				}
			}
			known[[2]string{cities[r[0]], cities[r[1]]}] = number(r[2])
		}
	} else {
		for i, r := range rows {
			for j := range r {
				known[[2]string{fmt.Sprint("r", i), fmt.Sprint("r", j)}] = number(r[j])
			}
		}
	}
	between = func(a, b string) time.Duration {
		return time.Duration((known[[2]string{a, b}] + known[[2]string{b, a}]) / 2 * float64(time.Millisecond))
	}
	for i := 0; len(regions) < 12; i += 17 { // the sites are unordered
		is := fmt.Sprint("r", i)
		if !slices.ContainsFunc(regions, func(r string) bool { return between(r, is) < time.Millisecond }) {
			regions = append(regions, is)
		}
	}
	return regions, between
}

// moved replays real chat in several home regions at once. In each, the same users send the same
// messages at the same times, and subscribe to their room from their own region.
type moved struct {
	*simcluster.World
	regions, homes []string
	users          map[string]map[string]int // region index by room and user name
	clients        []*client.Client

	mu         sync.Mutex
	sent       map[string]time.Time
	sends      map[string][]time.Duration // by room, including its home region
	deliveries map[string][]time.Duration
}

func (m *moved) room(home, name string) string { return "~" + home + "/" + name }

// spread assigns users to regions: two regions for the first room, four for the next, and so on.
func (m *moved) spread(logs []simcluster.Line) {
	m.users = map[string]map[string]int{}
	for _, l := range logs {
		if m.users[l.Room] == nil {
			m.users[l.Room] = map[string]int{}
		}
		m.users[l.Room][l.From] = 0
	}
	for i, room := range slices.Sorted(maps.Keys(m.users)) {
		wide := min(len(m.regions), 2+2*i)
		for name := range m.users[room] {
			m.users[room][name] = (i*5 + simcluster.RegionOf(name, wide)) % len(m.regions)
		}
	}
}

func (m *moved) follow(ctx context.Context) (all *sync.WaitGroup) {
	all = &sync.WaitGroup{}
	for name, users := range m.users {
		for _, home := range m.homes {
			room := m.room(home, name)
			_, err := m.clients[0].Create(ctx, room, client.AccessOpen)
			ok(m.T, err)
			for _, at := range users {
				f, err := m.clients[at].FollowFromHead(ctx, room)
				ok(m.T, err)
				all.Go(func() { m.watch(ctx, f, room) })
			}
		}
	}
	return all
}

func (m *moved) watch(ctx context.Context, f *client.Follow, room string) {
	for {
		e, err := f.Next(ctx)
		if err != nil {
			return
		}
		m.mu.Lock()
		if at, ok := m.sent[room+e.ID]; ok { // otherwise it is the first event, which created the room
			m.deliveries[room] = append(m.deliveries[room], time.Since(at))
		}
		m.mu.Unlock()
	}
}

func (m *moved) play(ctx context.Context, logs []simcluster.Line) {
	began := time.Now()
	var talk sync.WaitGroup
	for k, l := range logs {
		time.Sleep(time.Until(began.Add(l.At)))
		for _, home := range m.homes {
			room, id, now := m.room(home, l.Room), fmt.Sprint("m", k), time.Now()
			m.mu.Lock()
			m.sent[room+id] = now
			m.mu.Unlock()
			talk.Add(1)
			m.clients[m.users[l.Room][l.From]].Send(ctx, client.Message{Room: room, ID: id, Content: l.Text, ActAs: l.From}, func(_ client.Ack, err error) {
				defer talk.Done()
				if err != nil {
					m.T.Errorf("%s: %v", id, err)
				}
				m.mu.Lock()
				defer m.mu.Unlock()
				m.sends[room] = append(m.sends[room], time.Since(now))
			})
		}
	}
	talk.Wait()
	time.Sleep(10 * time.Second)
}

// figure is a forecast and the measured value, in milliseconds.
type figure struct{ forecast, is float64 }

// compare pairs a forecast with the measured quantile. Latencies form steps, one per pair of
// regions, and the 95th percentile may fall on either side of a step from run to run. The forecast
// therefore matches if it lies within one percentile of the quantile.
func compare(forecast float64, took []time.Duration, share float64) figure {
	slices.Sort(took)
	at := func(share float64) float64 {
		return float64(took[int(share*float64(len(took)-1))]) / float64(time.Millisecond)
	}
	return figure{forecast, min(max(forecast, at(share-0.01)), at(share+0.01))}
}

// gathers is how long a session batches events that arrive close together, in milliseconds.
const gathers = 2.1

// off returns the relative error of a forecast, excluding the batching delay.
func (f figure) off() float64 { return max(0, math.Abs(f.forecast-f.is)-gathers) / f.is }

func (f figure) String() string { return fmt.Sprintf("%.1f (%.1f)", f.forecast, f.is) }

// judge compares the forecast for each home region of a room, computed in the first home, with the
// latency measured there.
func (m *moved) judge(name string) (off []float64) {
	answer, err := m.Nodes[m.Peers[3].ID].Node.Operate(m.T.Context(), "rooms.advise", "demo", m.room(m.homes[0], name))
	ok(m.T, err)
	var advice starling.AdviceInfo
	ok(m.T, json.Unmarshal(answer, &advice))
	for _, h := range advice.Homes {
		room := m.room(h.Region, name)
		if len(m.sends[room]) == 0 {
			continue
		}
		figures := []figure{
			compare(h.SendP50, m.sends[room], 0.5), compare(h.SendP95, m.sends[room], 0.95),
			compare(h.DeliveryP50, m.deliveries[room], 0.5), compare(h.DeliveryP95, m.deliveries[room], 0.95),
		}
		if testing.Verbose() {
			m.T.Logf("%s: sends %v %v, deliveries %v %v", room, figures[0], figures[1], figures[2], figures[3])
		}
		for _, f := range figures {
			off = append(off, f.off())
		}
	}
	return off
}

// TestAdviceComesTrue replays rooms with users in two or more regions, in several home regions at
// once, and compares the latency in each with the forecast made from one of them.
func TestAdviceComesTrue(t *testing.T) {
	t.Parallel()
	parts := []string{"pops"}
	perRoom, homes := 30, 3
	if os.Getenv("STARLING_LONG") != "" {
		perRoom, homes = 200, 6
		parts = append(parts, "near")
		if os.Getenv("STARLING_DATA") != "" {
			parts = append(parts, "net_wonder_rtt.csv.gz", "net_planetlab490_median_ms.csv.gz")
		}
	}
	logs := simcluster.TheLogs(t, perRoom, 2*time.Second)
	for _, part := range parts {
		t.Run(part, func(t *testing.T) {
			regions, between := twelve, trips(tabled)
			if strings.HasPrefix(part, "net_") {
				regions, between = measuredTrips(t, part)
			}
			synctest.Test(t, func(t *testing.T) {
				m := newMoved(t, regions, regions[:homes], between, part == "near")
				off := m.compare(logs)
				slices.Sort(off)
				t.Logf("%d rooms in %d homes: forecasts are off by %.1f %% in the median, %.1f %% at most", len(m.users), homes, 100*off[len(off)/2], 100*off[len(off)-1])
				if off[len(off)-1] > 0.1 {
					t.Error("that is more than 10 %")
				}
			})
		})
	}
}

// newMoved starts one node per region or, if near, three in each home region, which hold all voters.
func newMoved(t *testing.T, regions, homes []string, between trips, near bool) *moved {
	nodes := regions
	if near {
		nodes = slices.Concat(regions, homes, homes)
	}
	m := &moved{
		World: simcluster.NewWorld(t, nodes...), regions: regions, homes: homes,
		sent: map[string]time.Time{}, sends: map[string][]time.Duration{}, deliveries: map[string][]time.Duration{},
	}
	if near {
		m.Survive = geo.SurviveNode
	}
	m.Net = simnet.New(t, simnet.Options{Latency: func(a, b netip.Addr) time.Duration {
		if m.Region(a) == m.Region(b) {
			return m.Latency(a, b)
		}
		return between(m.Region(a), m.Region(b)) / 2
	}})
	m.ActAs = "*"
	for _, p := range m.Peers {
		m.Start(p.ID)
	}
	for i := range regions {
		m.clients = append(m.clients, m.Dial(fmt.Sprint("user-", i), i))
	}
	return m
}

// compare replays logs and returns the error of each forecast.
func (m *moved) compare(logs []simcluster.Line) (off []float64) {
	m.spread(logs)
	ctx, cancel := context.WithCancel(m.T.Context())
	following := m.follow(ctx)
	time.Sleep(time.Minute) // routes are measured and stable
	m.play(ctx, logs)
	for _, name := range slices.Sorted(maps.Keys(m.users)) {
		off = append(off, m.judge(name)...)
	}
	cancel()
	following.Wait()
	for _, c := range m.clients {
		_ = c.Close()
	}
	m.StopAll()
	return off
}

// A room's explanation says why it is placed where it is, which regions are forbidden, and what a
// candidate region lacks.
func TestRoomsAreExplained(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewFourRegions(t)
		time.Sleep(5 * time.Second) // all nodes know each other
		c := w.Dial("alice", 1)
		_, err := c.Publish(t.Context(), client.Message{Room: "box/old", Content: "hello"})
		ok(t, err)
		few := w.Add("iad", "survive=node", "forbid=fra")
		w.PutOldRule("box/*", "iad", directory.Class{Survive: "node", Forbid: []string{"fra"}})
		time.Sleep(2 * time.Second)
		for range adviseLeast {
			for _, room := range []string{"box/a", "~sin/a"} {
				_, err := c.Publish(t.Context(), client.Message{Room: room, Content: "hello"})
				ok(t, err)
			}
		}
		for room, why := range map[string]string{
			"box/a": `the app's rule "box/*" places it there`, "~sin/a": "its ID names the region", "box/old": "it was created there under earlier rules or groups; but an app rule now requires a different policy: run edge-node rooms move box/old --to iad",
		} {
			var p starling.RoomPlan
			ok(t, w.Ask("gru-1", "rooms.explain", &p, "demo", room))
			if p.Reason != why || p.Seq == 0 || p.Epoch == 0 || p.Group.Leader == "" || (p.Group.Group == few.ID) != (room == "box/a") {
				t.Errorf("%s: %+v", room, p)
			}
			if since := time.UnixMilli(p.Group.UnderReplicatedSince); room == "box/a" && (p.Group.UnderReplicated == "" || time.Since(since) > time.Minute || time.Since(since) < 2*time.Second) {
				t.Errorf("%s lacks voters since %v: %+v", room, since, p.Group)
			}
		}
		var a starling.AdviceInfo
		ok(t, w.Ask("gru-1", "rooms.advise", &a, "demo", "box/a"))
		for _, h := range a.Homes {
			refused, first := h.Region == "fra", h.Region == "sin" || h.Region == "gru"
			if (h.Refused != "") != refused || (h.First == fmt.Sprintf("region %q has no groups with this policy: run edge-node groups add --region %s --survive node --forbid fra", h.Region, h.Region)) != first {
				t.Errorf("a home in %s: %+v", h.Region, h)
			}
		}
		if len(a.Homes) != 4 || a.Region != "iad" || a.Move != "" || len(a.People) != 1 || a.People[0].Said != adviseLeast || a.People[0].Speakers != 1 {
			t.Errorf("%+v", a)
		}
		a = starling.AdviceInfo{}
		ok(t, w.Ask("gru-1", "rooms.advise", &a, "demo", "~sin/a"))
		if a.Move != "iad" { // alice's region, where all replicas can be equally near
			t.Errorf("a room of sin whose people are in iad: %+v", a)
		}
		ok(t, w.Ask("gru-1", "rooms.advise", &a, "demo", "box/old"))
		if !strings.HasPrefix(a.Why, "not enough traffic") {
			t.Errorf("one message is enough for %q", a.Why)
		}
		if err := w.Ask("gru-1", "rooms.explain", &a, "demo", "none"); wire.Code(err) != wire.CodeNotFound {
			t.Errorf("a room that there is not: %v", err)
		}
		_ = c.Close()
		w.StopAll()
	})
}

const adviseLeast = 50
