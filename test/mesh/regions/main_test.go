package regions_test

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/test/mesh"
	"github.com/starling-im/starling/wire"
)

func TestMain(m *testing.M) { simcluster.Main(m, mesh.Scenarios) }

var ok = simcluster.OK

type world struct {
	*simcluster.World
	clients []*client.Client
}

// inWorld runs a test with a node for each word of regions. The test starts them.
func inWorld(t *testing.T, regions string, test func(*testing.T, *world)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &world{World: simcluster.NewWorld(t, strings.Fields(regions)...)}
		w.Survive, w.NoLogs = geo.SurviveNode, true
		defer func() { simcluster.CloseAll(w.clients...); w.StopAll() }()
		test(t, w)
	})
}

func (w *world) connect(user, node string) *client.Client {
	w.clients = append(w.clients, w.Dial(user, w.PeerIndex(node)))
	return w.clients[len(w.clients)-1]
}

// try calls an operation on the first running node, and repeats it as a client would.
func try[A, R any](w *world, op admin.Op[A, R], args A) (result R, err error) {
	for range 100 {
		if result, err = simcluster.OperateOn(w.World, w.First().ID(), op, args); err == nil || !wire.AsError(err).Retryable {
			break
		}
		time.Sleep(200 * time.Millisecond)
	}
	return result, err
}

func call[A, R any](w *world, op admin.Op[A, R], args A) R {
	w.T.Helper()
	result, err := try(w, op, args)
	ok(w.T, err)
	return result
}

// expect checks that the printed form of a value has all the parts.
func (w *world) expect(value any, parts ...string) {
	w.T.Helper()
	for _, part := range parts {
		if text := fmt.Sprintf("%+v", value); !strings.Contains(text, part) {
			w.T.Errorf("%q is not in %s", part, text)
		}
	}
}

// await polls until a condition holds. A failure prints what it last saw.
func (w *world) await(what string, check func() (seen any, holds bool)) {
	w.T.Helper()
	for end := time.Now().Add(3 * time.Minute); ; time.Sleep(time.Second) {
		seen, holds := check()
		if holds {
			return
		}
		if time.Now().After(end) {
			w.T.Fatalf("timed out waiting for %s: %+v\nthe groups are %+v", what, seen, w.groups())
		}
	}
}

func (w *world) groups() []directory.Group { return w.First().Parts.Cluster.AllGroups() }

func in(region string) func(node string) bool {
	return func(node string) bool { return strings.HasPrefix(node, region+"-") }
}

func (w *world) awaitThreeVoters() {
	w.T.Helper()
	w.await("three running voters in each group", func() (any, bool) {
		return nil, !slices.ContainsFunc(w.groups(), func(g directory.Group) bool {
			voters := g.Replicas().Voters
			return len(voters) != 3 || slices.ContainsFunc(voters, func(node string) bool { return w.Nodes[node] == nil })
		})
	})
}

func (w *world) awaitCleanDoctor() {
	w.T.Helper()
	w.await("a diagnosis without findings", func() (any, bool) {
		findings := w.Diagnose(w.First().ID()).Findings
		return findings, len(findings) == 0
	})
}

func (w *world) region(name string) admin.RegionInfo {
	for _, r := range call(w, admin.Regions, admin.NoArgs{}) {
		if r.Region == name {
			return r
		}
	}
	return admin.RegionInfo{}
}

func (w *world) awaitState(region, state string) {
	w.T.Helper()
	w.await(region+" to be "+state, func() (any, bool) { r := w.region(region); return r, r.State == state })
}

// closeRegion repeats the request until it is done, and checks that no replica is left.
func (w *world) closeRegion(region string) (plan admin.RegionPlan) {
	w.T.Helper()
	w.await("the closure of "+region, func() (any, bool) {
		plan = call(w, admin.CloseRegion, admin.CloseRegionArgs{Region: region})
		return plan, plan.Done
	})
	for _, g := range w.groups() {
		if r := g.Replicas(); slices.ContainsFunc(r.Voters, in(region)) || g.ID != 0 && slices.ContainsFunc(r.Learners, in(region)) {
			w.T.Errorf("group %d still has %+v", g.ID, r)
		}
	}
	return plan
}

func (w *world) leave(nodes ...string) {
	w.T.Helper()
	for _, node := range nodes {
		call(w, admin.Leave, admin.LeaveArgs{ID: rand.Text(), Node: node})
		if err := w.Died(node, 2*time.Minute); err != nil || w.Nodes[node] != nil {
			w.T.Fatalf("%s has not left: %v; the groups are %+v", node, err, w.groups())
		}
	}
}

// destroy kills a region's nodes, and follows docs/guide/region-failure.md.
func (w *world) destroy(region string) {
	w.T.Helper()
	nodes := slices.DeleteFunc(w.Running(), func(node string) bool { return !in(region)(node) })
	for _, node := range nodes {
		w.Kill(node, 0)
	}
	time.Sleep(15 * time.Second)
	for _, g := range w.groups() {
		voters := g.Replicas().Voters
		if left := slices.DeleteFunc(slices.Clone(voters), in(region)); 2*len(left) <= len(voters) {
			w.Recovers(w.First().ID(), fmt.Sprint(g.ID))
		}
	}
	for _, node := range nodes {
		w.await("the revocation of "+node, func() (any, bool) {
			err := w.First().Change(w.T.Context(), rand.Text(), directory.Change{RevokeNode: node})
			return err, err == nil
		})
	}
}
