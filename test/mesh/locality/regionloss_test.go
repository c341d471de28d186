package locality_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/core/audit"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/rooms"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// lossTest is a deployment that loses one region after another.
type lossTest struct {
	deployment
	pops    []simcluster.PoP
	towns   []*town
	rounds  []string // in which the app's state has changed
	oldFile client.File
}

// A town has the users of one PoP. Ann is connected, and Bob gets pushes. Both are in each town's channel.
type town struct {
	region, ann, bob, channel string
	phone                     provider.Device
	secret                    string // of Ann's signed-in device
	head                      uint64 // of their direct conversation
}

func (n *town) direct() string { return client.DirectRoom(n.ann, n.bob) }

// oldRoom dates from the time of one region, and stays there.
const oldRoom = "founders"

func TestEachRegionFailsInTurn(t *testing.T) {
	pops := []simcluster.PoP{pop("fra", 3), pop("iad", 1), pop("sin", 1), pop("nrt", 1)}
	if os.Getenv("STARLING_LONG") != "" && !simcluster.UnderRace {
		pops = simcluster.TenPoPs
	}
	inDeployment(t, []simcluster.PoP{pop("fra", 1)}, func(t *testing.T, d deployment) {
		l := &lossTest{deployment: d, pops: pops}
		l.beginWithOneNode()
		l.growWhileSettingsChange()
		l.settleUsers()
		for _, lost := range pops {
			if l.lose(lost); t.Failed() {
				return
			}
		}
		l.expectOneHistoryEach()
	})
}

// dialNode connects a user to one node. The user "backend" acts for all.
func (d deployment) dialNode(node, user string) *client.Client {
	return d.DialAll(d.configFor(node, user))[0]
}

func (d deployment) configFor(node, user string) client.Config {
	cfg := d.ConfigAt(d.HostIn(d.Peers[d.PeerIndex(node)].Region), user)
	cfg.Addrs, cfg.Nearest = []string{simcluster.PublicAddr(node)}, false
	if user == "backend" {
		cfg.Token = func(context.Context) (string, error) {
			return edge.Mint(d.Key, edge.Claims{User: user, ActAs: "*", Expires: time.Now().Add(time.Hour)})
		}
	}
	return cfg
}

func (d deployment) disconnectAll() {
	simcluster.CloseAll(d.Clients...)
	d.Clients = nil
}

func (d deployment) awaitRooms(region string, names ...string) {
	d.T.Helper()
	(&world{World: d.World}).awaitIn(region, names...)
}

func (l *lossTest) beginWithOneNode() {
	system := directory.App{Name: directory.SystemApp, Homes: []string{"fra"}, Keys: []directory.Key{{ID: "operator-1", Secret: []byte(strings.Repeat("s", 32))}}}
	ok(l.T, l.First().Change(l.T.Context(), "system", directory.Change{PutApp: system}))
	_, err := l.Server.Create(l.T.Context(), oldRoom, client.AccessMembers)
	ok(l.T, err)
	for _, p := range l.pops {
		n := &town{region: p.Region, ann: "ann-" + p.Region, bob: "bob-" + p.Region, channel: "~" + p.Region + "/news"}
		n.head, n.phone = l.Tell(n.ann, n.bob, "good morning"), l.Device(n.bob, provider.FCM)
		l.towns = append(l.towns, n)
	}
	l.oldFile, _ = l.SendLabeled(l.Server, oldRoom, "charter")
	l.rounds = []string{"start"}
	l.visits(simcluster.PoP{}, l.towns[:1])[0].perform(appActions)
}

// growWhileSettingsChange has writers compete for one value while the app's store moves.
func (l *lossTest) growWhileSettingsChange() {
	var writers sync.WaitGroup
	var acknowledged atomic.Int64
	store, first, end := l.Store("fra-1"), l.First(), time.Now().Add(time.Minute)
	for writer := range 2 {
		writers.Go(func() {
			for !first.Directory().IsGlobal("demo") && time.Now().Before(end) {
				time.Sleep(100 * time.Millisecond)
			}
			for end := time.Now().Add(8 * time.Second); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
				value, info, _ := store.Get("demo", "test/tally")
				_, err := store.PutIf(l.T.Context(), "demo", "test/tally", strconv.AppendInt(value, int64(writer), 10), info.Revision)
				if err == nil {
					acknowledged.Add(1)
				} else if wire.Code(err) != wire.CodeConflict {
					l.T.Errorf("a write during the move: %v", err)
				}
			}
		})
	}
	l.Open(l.pops...)
	writers.Wait()
	if value, _, err := store.Get("demo", "test/tally"); err != nil || int64(len(value)) != acknowledged.Load() {
		l.T.Errorf("after %d writes the value is %q, %v", acknowledged.Load(), value, err)
	}
	l.awaitRooms(directory.GlobalRegion, room.StoreRoom, room.RevocationsRoom, room.ErasedRoom, room.KnowledgeRoom, audit.Room, rooms.ReportsRoom)
	if got := l.RegionsHolding(directory.SystemApp, room.StoreRoom); !slices.Equal(got, []string{directory.GlobalRegion}) {
		l.T.Errorf("the system app's store is in %v", got)
	}
	if value, _, err := store.Get(directory.SystemApp, appstore.LoginSettings); !strings.Contains(string(value), "start") {
		l.T.Errorf("the system app has the value %q, %v", value, err)
	}
}

func (l *lossTest) settleUsers() {
	l.disconnectAll()
	var bobs []client.Config
	for _, n := range l.towns {
		bobs = append(bobs, l.configFor(l.NodesIn(n.region)[0], n.bob))
	}
	l.DialAll(bobs...)
	visits := l.visits(simcluster.PoP{}, l.towns)
	performAll(visits, []everydayAction{{"settle in", (*townVisit).settleIn}})
	for _, n := range l.towns {
		l.awaitRooms(n.region, client.InboxRoom(n.ann), client.InboxRoom(n.bob))
	}
	performAll(visits, []everydayAction{{"chat", (*townVisit).continueChat}})
	for _, v := range visits {
		l.awaitRooms(v.region, v.direct())
		v.head = l.expectNeighbourLatency(v.user, v.direct(), l.pops)
	}
	(&world{World: l.World}).set("default_rooms=" + l.towns[0].channel + "," + l.towns[1].channel)
	l.awaitDirectoryOf(l.First())
}

// awaitDirectoryOf waits until all nodes have the changes that one has. A node that restarts without
// them serves its old settings until the directory has a leader.
func (l *lossTest) awaitDirectoryOf(node *simcluster.TestNode) {
	version := node.Directory().Version()
	for id, r := range l.Nodes {
		l.Await("the directory at "+id, time.Minute, func() bool { return r.Node.Directory().Version() >= version })
	}
}

// lose stops a region, restarts all other nodes, and lets the users of those work.
func (l *lossTest) lose(lost simcluster.PoP) {
	l.disconnectAll()
	l.rounds = append(l.rounds, "without-"+lost.Region)
	for _, node := range l.NodesIn(lost.Region) {
		l.Kill(node, 100)
	}
	l.StopAll()
	for _, p := range l.Peers {
		if p.Region != lost.Region {
			l.Start(p.ID)
		}
	}
	visits := l.visits(lost, slices.DeleteFunc(slices.Clone(l.towns), func(n *town) bool { return n.region == lost.Region }))
	last := visits[len(visits)-1]
	var backend sync.WaitGroup
	backend.Go(func() { last.perform(appActions) })
	performAll(visits, userActions)
	backend.Wait()
	performAll(visits, laterActions)
	if lost.Region == "fra" {
		ctx, cancel := context.WithTimeout(l.T.Context(), 2*time.Second)
		defer cancel()
		if ack, err := last.user.Create(ctx, oldRoom, client.AccessMembers); err == nil {
			l.T.Errorf("a room of the lost region was created again: %+v", ack)
		}
	}
	for _, node := range l.NodesIn(lost.Region) {
		l.Start(node)
	}
	performAll(visits, []everydayAction{{"join the other default rooms", (*townVisit).awaitAllDefaults}})
	l.awaitDirectoryOf(last.node)
}

func (l *lossTest) visits(lost simcluster.PoP, towns []*town) (visits []*townVisit) {
	var configs []client.Config
	for _, n := range towns {
		nodes := l.NodesIn(n.region)
		node := nodes[len(l.rounds)%len(nodes)]
		v := &townVisit{l: l, town: n, lost: lost, round: l.rounds[len(l.rounds)-1], node: l.Nodes[node].Node, device: l.configFor(node, "")}
		visits, configs = append(visits, v), append(configs, l.configFor(node, n.ann), l.configFor(node, "backend"))
	}
	clients := l.DialAll(configs...)
	for i, v := range visits {
		v.user, v.backend, v.next = clients[2*i], clients[2*i+1], visits[(i+1)%len(visits)]
	}
	return visits
}

func (l *lossTest) expectOneHistoryEach() {
	backend := l.dialNode("fra-1", "backend")
	listed, err := admin.Rooms.Call(l.T.Context(), backend, admin.RoomsArgs{})
	for ; err == nil && len(listed) > 0; listed, err = admin.Rooms.Call(l.T.Context(), backend, admin.RoomsArgs{After: listed[len(listed)-1].Room}) {
		for _, r := range listed {
			l.Await("one history of "+r.Room, time.Minute, func() bool { return len(l.RegionsHolding("demo", r.Room)) <= 1 })
		}
	}
	ok(l.T, err)
	l.ExpectFile(backend, oldRoom, l.oldFile)
}

// expectNeighbourLatency checks the sends to a room of the client's PoP, and returns the last seq.
func (d deployment) expectNeighbourLatency(c *client.Client, name string, pops []simcluster.PoP) (seq uint64) {
	d.T.Helper()
	region, nearest := regionOf(c), time.Hour
	for _, p := range pops {
		if p.Region != region {
			nearest = min(nearest, rtt(region, p.Region))
		}
	}
	limit := 5 * time.Millisecond
	if len(d.NodesIn(region)) < 3 {
		limit += nearest * 12 / 10
	}
	var slowest time.Duration
	for range 3 {
		start := time.Now()
		seq = simcluster.Say(d.T, c, client.Message{Room: name, Content: rand.Text()})
		slowest = max(slowest, time.Since(start))
	}
	result := fmt.Sprintf("a send in %s takes %v, with the nearest PoP %v away", region, slowest, nearest)
	if d.T.Log(result); slowest > limit {
		d.T.Errorf("%s: want at most %v; the replicas are %v", result, limit, d.ReplicasOfRoom(name))
	}
	return seq
}
