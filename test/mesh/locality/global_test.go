package locality_test

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/feature/rooms"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
)

func TestOneMachineIsAPoP(t *testing.T) {
	pops := []simcluster.PoP{pop("fra", 1), pop("iad", 1), pop("sin", 1), pop("nrt", 1)}
	inDeployment(t, pops[:3], func(t *testing.T, d deployment) {
		ann, name := d.dialNode("sin-1", "ann"), client.DirectRoom("ann", "bob")
		d.dialNode("sin-1", "bob")
		d.awaitRooms("sin", "inbox/ann", "inbox/bob")
		took(t, "the first message", send(ann, name))
		d.awaitRooms("sin", name)
		d.expectNeighbourLatency(ann, name, pops[:3])
		d.Open(pops...) // the new one is nearer
		d.expectNeighbourLatency(ann, name, pops)
		d.Open(pop("sin", 3))
		d.expectNeighbourLatency(ann, name, pops)
	})
}

func TestOutdatedLocationInALostRegion(t *testing.T) {
	inDeployment(t, []simcluster.PoP{pop("fra", 1), pop("sin", 3)}, func(t *testing.T, d deployment) {
		box := d.AddSite("plant", 1, "demo")[0]
		d.Open(pop("fra", 1), pop("iad", 1))
		d.PutValue("iad-1", "test/value", "after the move")
		d.Await("the value at the site", time.Minute, func() bool {
			value, _, _ := d.Store(box).Get("demo", "test/value")
			return string(value) == "after the move"
		})
		clients := map[string]*client.Client{"iad-1": d.dialNode("iad-1", "ann"), box: d.Dial("ann", d.PeerIndex(box))}
		defer clients[box].Close()
		written, read := client.DirectRoom("ann", "bob"), client.DirectRoom("ann", "cy")
		d.awaitRooms("iad", "inbox/ann")
		head := d.Tell("ann", "bob", "hello")
		d.Tell("ann", "cy", "hello")
		d.awaitRooms("iad", written, read)
		lost, err := d.First().GroupOf("demo", "~sin/any")
		ok(t, err)
		for _, node := range d.NodesIn("sin") {
			d.Kill(node, 100)
		}
		for node, c := range clients {
			n := d.Nodes[node].Node
			d.Await("the outage at "+node, 3*time.Minute, func() bool { return n.Parts.Router.GroupCutOff(lost) })
			n.Believe("demo", written, lost)
			n.Believe("demo", read, lost)
			head++
			took(t, "a send at "+node, func(ctx context.Context) error {
				ack, err := c.Publish(ctx, client.Message{Room: written, Content: "still there?"})
				return unless(ack.Seq == head, "got seq %d, %v; want %d", ack.Seq, err, head)
			})
			took(t, "a read at "+node, func(ctx context.Context) error {
				page, err := c.History(ctx, read, 0, 1, client.Linearizable())
				return unless(len(page.Events) == 1, "got %+v, %v", page, err)
			})
		}
	})
}

func TestRestrictedTextStaysOutOfGlobalGroups(t *testing.T) {
	inDeployment(t, []simcluster.PoP{pop("fra", 1)}, func(t *testing.T, d deployment) {
		onlyFra := []string{"fra"}
		simcluster.OperateFirst(d.World, admin.AddGroups, admin.AddGroupsArgs{ID: "eu", Region: "fra", Count: 1, Allow: onlyFra})
		confide := func(app string, anyRegion bool) {
			key := edge.Key{ID: app + "-1", App: app, Secret: bytes.Repeat([]byte(app), 8)}
			a := directory.App{Name: app, Homes: onlyFra, Keys: []directory.Key{{ID: key.ID, Secret: key.Secret}}}
			if a.Locality, a.AnyRegion = true, anyRegion; anyRegion {
				a.Rules = []directory.Rule{{Pattern: "dm/3/*", Homes: onlyFra, Class: directory.Class{Allow: onlyFra}}}
			}
			simcluster.OperateFirst(d.World, admin.ImportApp, admin.ImportAppArgs{ID: app, App: a})
			ann, name := d.DialOf(key, "ann", 0), client.DirectRoom("ann", "bob")
			defer ann.Close()
			seq := simcluster.Say(t, ann, client.Message{Room: name, Content: simcluster.Confided})
			ok(t, errorOf(admin.AddReport.Call(t.Context(), ann, admin.AddReportArgs{Room: name, Seq: seq, Reason: "spam"})))
		}
		confide("early", true)
		d.Open(pop("iad", 1), pop("sin", 1))
		confide("ruled", true)
		confide("homed", false)
		d.Tell("cy", "di", "unrestricted")
		time.Sleep(5 * time.Second)

		global, err := d.First().GroupOf("demo", room.StoreRoom)
		ok(t, err)
		var stored strings.Builder
		ok(t, d.First().Parts.Replicas.Read(global, func(r consensus.Reader) {
			r.Scan(nil, nil, func(key, value []byte) bool {
				if stored.Write(value); bytes.Contains(value, []byte(simcluster.Confided)) || bytes.Contains(key, []byte("homed\x00")) {
					t.Errorf("the global group has %q", key)
				}
				return true
			})
		}))
		if !strings.Contains(stored.String(), "unrestricted") || !slices.Contains(d.RegionsHolding("ruled", rooms.ReportsRoom), directory.GlobalRegion) {
			t.Error("the global group lacks what belongs there")
		}
		for _, app := range []string{"ruled", "homed"} { // a room that has passed through would have left a redirect
			ok(t, d.First().Parts.Replicas.Read(global, func(r consensus.Reader) {
				if _, moved := room.Moved(r, room.ID{App: app, Room: client.DirectRoom("ann", "bob")}); moved {
					t.Errorf("the room of %s began in the global group", app)
				}
			}))
		}
	})
}

func TestMovingChannelIsListed(t *testing.T) {
	var delayed atomic.Bool
	prepare := func(w *world) { w.also(func(n *simcluster.NodeSetup) { n.DropArrival = delayed.Load }) }
	inWorld(t, []string{"fra", "sin"}, prepare, func(t *testing.T, w *world) {
		ann, name := w.connect("ann", "sin-1"), w.named("crew", "fra", itself)
		w.awaitIn("sin", "inbox/ann")
		expect := func(when string, want int) {
			t.Helper()
			page, err := admin.Channels.Call(t.Context(), ann, admin.ChannelsArgs{})
			if err != nil || len(page.Channels) != want || page.Incomplete {
				t.Errorf("%s: got %+v, %v; want %d channels", when, page, err, want)
			}
		}
		delayed.Store(true)
		ok(t, errorOf(ann.Create(t.Context(), name, client.AccessMembers)))
		time.Sleep(5 * time.Second)
		if regions := w.regionsOf(name); len(regions) > 0 {
			t.Fatalf("the channel is in %v, and not in transit", regions)
		}
		expect("in transit", 1)
		delayed.Store(false)
		took(t, "a send", send(ann, name))
		expect("after the arrival", 1)
		simcluster.Say(t, ann, client.Message{Room: name, Kind: client.KindDelete})
		expect("after the deletion", 0)
	})
}
