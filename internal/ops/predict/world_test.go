package predict

import (
	"bytes"
	"context"
	"log/slog"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const day = 24 * time.Hour

// world runs only the Services of a cluster, with real registries but without a
// mesh or Raft, so that days of virtual time are cheap. Node fra-1 is in region fra.
type world struct {
	t        *testing.T
	settings Settings
	requests atomic.Int64 // between nodes

	mu    sync.Mutex
	level directory.Level
	nodes map[string]*node // the registered ones
}

// node's fields are guarded by world.mu.
type node struct {
	*Service
	registry *query.Registry
	cluster  *cluster.Cluster
	store    *notes
	stop     func()

	state  mesh.State
	cutOff bool          // from all other nodes
	silent bool          // linked, but does not answer
	ahead  time.Duration // the error of its clock
	load   func(time.Time) int
}

type notes struct {
	mu     sync.Mutex
	values map[string][]byte
}

func (n *notes) Keep(list ...consensus.Note) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, note := range list {
		if n.values[string(note.Key)] = note.Value; note.Value == nil {
			delete(n.values, string(note.Key))
		}
	}
	return nil
}

func (n *notes) all() map[string][]byte {
	n.mu.Lock()
	defer n.mu.Unlock()
	return maps.Clone(n.values)
}

func (n *notes) Notes(prefix []byte, fn func(consensus.Note) error) error {
	for key, value := range n.all() {
		if bytes.HasPrefix([]byte(key), prefix) {
			if err := fn(consensus.Note{Key: []byte(key), Value: value}); err != nil {
				return err
			}
		}
	}
	return nil
}

// simulateWorld runs a test that starts at midnight, without nodes.
func simulateWorld(t *testing.T, test func(*testing.T, *world)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, level: directory.LevelConsumers, nodes: map[string]*node{}, settings: Settings{SessionsPerNode: 100}}
		defer func() {
			for _, n := range w.nodes {
				n.stop()
			}
		}()
		test(t, w)
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func regionOf(id string) string { return id[:strings.Index(id, "-")] }

// change edits the world, and gives every node the resulting directory.
func (w *world) change(edit func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	edit()
	var first directory.Init
	for id := range w.nodes {
		first.Nodes = append(first.Nodes, directory.Node{ID: id, Region: regionOf(id), Addr: id + ":7400"})
	}
	state, err := directory.New(geo.Rank).Apply(directory.Change{Init: first})
	must(w.t, err)
	if w.level >= directory.LevelConsumers {
		state, err = state.Apply(directory.Change{RaiseLevel: directory.LevelRaise{To: w.level, Version: state.Version()}})
		must(w.t, err)
	}
	for _, n := range w.nodes {
		n.cluster.SetCopy(cluster.Copy{State: state})
	}
}

func (w *world) view(from string) *mesh.View {
	w.mu.Lock()
	defer w.mu.Unlock()
	view := new(mesh.View)
	for _, id := range slices.Sorted(maps.Keys(w.nodes)) {
		state := w.nodes[id].state
		if id != from && (w.nodes[id].cutOff || w.nodes[from].cutOff) {
			state = mesh.Failed
		}
		view.Members = append(view.Members, mesh.Member{ID: id, Region: regionOf(id), State: state, Linked: id != from && state.Here()})
	}
	return view
}

func (w *world) ask(ctx context.Context, from, to string, f *wire.Frame) (*wire.Frame, error) {
	w.requests.Add(1)
	w.mu.Lock()
	n := w.nodes[to]
	silent := n.silent
	w.mu.Unlock()
	if silent {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	answer, err := n.registry.Serve(ctx, relay.Peer{Node: from}, f.GetQuery())
	return &wire.Frame{Body: &wire.Frame_Answer{Answer: &wire.Answer{Json: answer}}}, err
}

// start starts nodes, on their disks if they are registered. Each has 10 sessions and sends 2 messages per second.
func (w *world) start(ids ...string) {
	for _, id := range ids {
		n := &node{state: mesh.Alive, store: &notes{values: map[string][]byte{}}, load: func(time.Time) int { return 10 }}
		if old := w.nodes[id]; old != nil {
			n.store, n.load = old.store, old.load
		}
		log, started := slog.New(slog.DiscardHandler), time.Now()
		n.cluster = cluster.New(cluster.Config{
			Node: id, Region: regionOf(id), MaxLevel: directory.MaxLevel, View: func() *mesh.View { return w.view(id) },
			Now: func() time.Time { w.mu.Lock(); defer w.mu.Unlock(); return time.Now().Add(n.ahead) },
		})
		n.registry = query.New(query.Config{Cluster: n.cluster, Log: log, Ask: func(ctx context.Context, to string, f *wire.Frame) (*wire.Frame, error) {
			return w.ask(ctx, id, to, f)
		}})
		n.Service = New(Config{
			Cluster: n.cluster, Registry: n.registry, Log: log, Settings: w.settings, Store: func() Store { return n.store },
			Sessions: func() int { w.mu.Lock(); defer w.mu.Unlock(); return n.load(time.Now()) },
			Measure: func() Measurement {
				up := time.Since(started)
				return Measurement{Messages: uint64(2 * up.Seconds()), Deliveries: uint64(20 * up.Seconds()), CPU: up / 4, Memory: 1 << 20}
			},
		})
		must(w.t, n.Open())
		ctx, cancel := context.WithCancel(context.Background())
		var running sync.WaitGroup
		n.stop = func() { cancel(); running.Wait() }
		w.change(func() { w.nodes[id] = n })
		running.Go(func() { _ = n.Run(ctx) })
	}
}

// end stops a node, which the others then see in a state.
func (w *world) end(id string, state mesh.State) {
	w.nodes[id].stop()
	w.change(func() { w.nodes[id].state = state })
}

// remove takes nodes out of the cluster, with their disks.
func (w *world) remove(ids ...string) {
	for _, id := range ids {
		w.nodes[id].stop()
		w.change(func() { delete(w.nodes, id) })
	}
}

// wait lets time pass until all nodes are idle.
func (w *world) wait(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func (w *world) operator(id string) admin.Caller {
	return w.nodes[id].registry.As(relay.Peer{App: directory.SystemApp, User: "op", Operator: true})
}

func (w *world) forecast(id, region string) admin.RegionForecast {
	w.t.Helper()
	f, err := admin.Forecast.Call(w.t.Context(), w.operator(id), admin.ForecastArgs{Region: region})
	must(w.t, err)
	return f
}

// seed imports a series for the period before now, into the region of a node.
func (w *world) seed(id, series string, period time.Duration, load func(time.Time) int) admin.ImportedLoad {
	w.t.Helper()
	now := slotOf(time.Now())
	first := now - int64(period/admin.LoadStep) + 1
	samples := admin.LoadRange{Start: timeOf(first).Unix()}
	for slot := first; slot <= now; slot++ {
		samples.Values = append(samples.Values, float32(load(timeOf(slot))))
	}
	result, err := admin.ImportLoad.Call(w.t.Context(), w.operator(id), admin.ImportLoadArgs{Series: series, Samples: samples})
	must(w.t, err)
	return result
}

// recent returns the last n samples that a node holds of a region, with -1 for a missing one.
func (w *world) recent(id, region string, series int, n int64) (values []float32) {
	h, now := w.nodes[id].history(region), slotOf(time.Now())
	for slot := now - n + 1; slot <= now; slot++ {
		value := h.at(series, slot)
		if isMissing(value) {
			value = -1
		}
		values = append(values, value)
	}
	return values
}

func (w *world) expect(id, region string, series int, want ...float32) {
	w.t.Helper()
	if got := w.recent(id, region, series, int64(len(want))); !slices.Equal(got, want) {
		w.t.Errorf("at %s, %s holds the %s %v of %s, want %v", time.Now().UTC().Format(time.TimeOnly), id, seriesName(series), got, region, want)
	}
}

// gauges returns what a node's metrics are made from.
func (w *world) gauges(id string) admin.ScalingAdvice {
	n := w.nodes[id]
	open, _ := n.presentSessions()
	return n.advice(n.outlook.Load(), open)
}

// wave is a load of 50 sessions at night and 850 at noon, with up to 3 % of noise.
func wave(t time.Time) int {
	daylight := max(0, -math.Cos(2*math.Pi*float64(t.Unix()%86400)/86400))
	return int((50 + 800*daylight*daylight) * (0.97 + 0.06*noise(t)))
}

// noise is a number from 0 to 1 that is unrelated to that of other slots.
func noise(t time.Time) float64 {
	x := uint64(slotOf(t)) * 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return float64(x>>11) / (1 << 53)
}
