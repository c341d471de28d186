package locality_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/test/mesh"
)

func TestMain(m *testing.M) { simcluster.Main(m, mesh.Scenarios) }

var ok = simcluster.OK

// near is more than any action within a region takes, and less than a round trip between the tests' regions.
const near = 40 * time.Millisecond

// world is a cluster with survive: node, whose app demo has locality.
type world struct {
	*simcluster.World
	clients []*client.Client
}

// inWorld runs a test on a node for each argument. prepare, if set, runs before they start.
func inWorld(t *testing.T, regions []string, prepare func(*world), test func(*testing.T, *world)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &world{World: simcluster.NewWorld(t, regions...)}
		w.Survive, w.Before = geo.SurviveNode, simcluster.WithLocality
		defer w.close()
		if prepare != nil {
			prepare(w)
		}
		if len(w.Nodes) == 0 {
			w.StartAll()
		}
		test(t, w)
	})
}

// inHomedWorld is inWorld for an app that names all regions as its homes. The cluster then has no global
// groups, and borrows no voters.
func inHomedWorld(t *testing.T, regions []string, prepare func(*world), test func(*testing.T, *world)) {
	inWorld(t, regions, func(w *world) {
		w.also(func(n *simcluster.NodeSetup) {
			for i := range n.Config.Apps {
				n.Config.Apps[i].Homes = slices.Compact(slices.Clone(regions))
			}
		})
		if prepare != nil {
			prepare(w)
		}
	}, test)
}

// inBothWorlds runs a test with rooms that start in their app's homes, and in a global group.
func inBothWorlds(t *testing.T, regions []string, prepare func(*world), test func(*testing.T, *world)) {
	t.Parallel()
	t.Run("homes", func(t *testing.T) { inHomedWorld(t, regions, prepare, test) })
	t.Run("global", func(t *testing.T) {
		inWorld(t, regions, prepare, func(t *testing.T, w *world) {
			time.Sleep(45 * time.Second) // until the regions have borrowed their voters
			if !w.First().Directory().IsGlobal("demo") {
				t.Fatal("there is no global group")
			}
			test(t, w)
		})
	})
}

var threeRegions = []string{"fra", "iad", "sin"}

// also adds a change of each node's setup.
func (w *world) also(change func(*simcluster.NodeSetup)) {
	earlier := w.Before
	w.Before = func(n *simcluster.NodeSetup) { earlier(n); change(n) }
}

func (w *world) hangUp() {
	simcluster.CloseAll(w.clients...)
	w.clients = nil
}

func (w *world) close() {
	w.hangUp()
	w.Net.Heal()
	w.StopAll()
}

// connect signs a user in at a node.
func (w *world) connect(user, node string) *client.Client {
	c := w.Dial(user, w.PeerIndex(node))
	w.clients = append(w.clients, c)
	return c
}

// backend connects the app's backend to the first node.
func (w *world) backend() *client.Client {
	c := w.AsServer()
	w.clients = append(w.clients, c)
	return c
}

func (w *world) regionsOf(room string) []string { return w.RegionsHolding("demo", room) }

func (w *world) expectIn(region string, rooms ...string) {
	w.T.Helper()
	for _, room := range rooms {
		if got := w.regionsOf(room); !slices.Equal(got, []string{region}) {
			w.T.Errorf("%s is in %v, want %s", room, got, region)
		}
	}
}

// awaitIn waits until rooms are in a region, and their moves have ended.
func (w *world) awaitIn(region string, rooms ...string) {
	w.T.Helper()
	for _, room := range rooms {
		for end := time.Now().Add(2 * time.Minute); !slices.Equal(w.regionsOf(room), []string{region}) || w.inTransit(room); time.Sleep(100 * time.Millisecond) {
			if time.Now().After(end) {
				w.T.Fatalf("%s is in %v, want %s", room, w.regionsOf(room), region)
			}
		}
	}
}

func (w *world) inTransit(room string) bool {
	for _, r := range w.Nodes {
		if _, rest := r.Node.LivesIn("demo", room); len(rest) > 0 {
			return true
		}
	}
	return false
}

// originOf returns the region that keeps a room's name.
func (w *world) originOf(room string) string {
	id, err := w.First().Directory().Locate("demo", room)
	ok(w.T, err)
	g, _ := w.First().Directory().Group(id)
	return g.Region
}

// named returns the first of prefix-0, prefix-1 and so on for which room gives a room whose name a region
// keeps, or a global group.
func (w *world) named(prefix, region string, room func(name string) string) string {
	for i := 0; ; i++ {
		if name := fmt.Sprint(prefix, "-", i); w.originOf(room(name)) == region || w.First().Directory().IsGlobal("demo") {
			return name
		}
	}
}

func itself(name string) string { return name }

func (w *world) set(settings ...string) {
	simcluster.OperateFirst(w.World, admin.SetApp, admin.SetAppArgs{ID: rand.Text(), App: "demo", Settings: settings})
}

func (w *world) reason(room string) string {
	return simcluster.OperateFirst(w.World, admin.ExplainRoom, admin.RoomHomeArgs{App: "demo", Room: room}).Reason
}

// took returns how long an action takes, which must succeed within ten seconds.
func took(t *testing.T, what string, action func(context.Context) error) time.Duration {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	start := time.Now()
	if err := action(ctx); err != nil {
		t.Errorf("%s: %v", what, err)
	}
	return time.Since(start)
}

func send(c *client.Client, room string) func(context.Context) error {
	return func(ctx context.Context) error {
		_, err := c.Publish(ctx, client.Message{Room: room, Content: "the delivery is at gate two"})
		return err
	}
}
