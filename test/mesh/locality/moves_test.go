package locality_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
)

func rtt(a, b string) time.Duration {
	d, _ := geo.Pops().RTT(a, b)
	return d
}

// redirectAt returns the region to which a region's group redirects a room.
func (w *world) redirectAt(region, name string) string {
	n := w.Nodes[region+"-1"].Node
	group, err := n.Directory().Home("demo", name, region)
	ok(w.T, err)
	loc, err := n.Parts.Router.Probe(w.T.Context(), group, room.ID{App: "demo", Room: name}, true)
	ok(w.T, err)
	g, _ := n.Directory().Group(loc.Group)
	return g.Region
}

// A new user's inbox follows each connection, so it can move ten times.
func TestLookupStaysShort(t *testing.T) {
	inHomedWorld(t, []string{"fra", "iad", "sin", "gru"}, nil, func(t *testing.T, w *world) {
		user := w.named("ann", "fra", client.InboxRoom)
		inbox := client.InboxRoom(user)
		for i := range 10 {
			region := []string{"iad", "sin", "gru"}[i%3]
			w.connect(user, region+"-1")
			w.awaitIn(region, inbox)
			w.hangUp()
			if got := w.redirectAt("fra", inbox); got != region {
				t.Errorf("after move %d to %s, the name leads to %s", i+1, region, got)
			}
		}
	})
}

// The move starts when the second of two writers has come to Singapore.
func TestMoveDelaysSendsBriefly(t *testing.T) {
	inHomedWorld(t, threeRegions, nil, func(t *testing.T, w *world) {
		name := w.named("lobby", "fra", itself)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var senders sync.WaitGroup
		w.ActAs = "*" // these senders do not count for the placement
		slowest := make([]time.Duration, len(threeRegions))
		for i, region := range threeRegions {
			c := w.connect("probe", region+"-1")
			w.Say(c, name, "hello", 1)
			senders.Go(func() {
				for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
					slowest[i] = max(slowest[i], took(t, region, send(c, name)))
				}
			})
		}
		w.ActAs = ""
		ann := w.connect("ann", "sin-1")
		seen := w.Observe(ctx, w.connect("reader", "iad-1"), name)
		for !slices.Equal(w.regionsOf(name), []string{"sin"}) {
			w.Say(ann, name, "hello", 1)
		}
		time.Sleep(2 * time.Second)
		cancel()
		senders.Wait()
		<-seen.Done
		seen.Events(t) // it checks the order
		for i, region := range threeRegions {
			delay := slowest[i] - max(rtt(region, "fra"), rtt(region, "sin"))
			t.Logf("a send from %s was delayed by %v", region, delay)
			if limit := 2*rtt("fra", "sin") + 100*time.Millisecond; delay > limit {
				t.Errorf("a send from %s was delayed by %v, want at most %v", region, delay, limit)
			}
		}
	})
}

func TestManyRoomsMove(t *testing.T) {
	inHomedWorld(t, threeRegions, nil, func(t *testing.T, w *world) {
		count, version := int(simcluster.Rounds(300, 30_000)), w.First().Directory().Version()
		ann := w.connect("ann", "sin-1")
		w.awaitIn("sin", client.InboxRoom("ann"))
		simcluster.SayMany(t, ann, count, func(i int) client.Message { return client.Message{Room: fmt.Sprint("room-", i), Content: "hello"} })
		start, moves := time.Now(), 0.0
		for earlier := -1.0; moves > earlier; {
			time.Sleep(10 * time.Second)
			earlier, moves = moves, 0
			for _, r := range w.Nodes {
				moves += simcluster.Value(t, simcluster.Scrape(r.Node), "starling_locality_moves_total")
			}
			t.Logf("%v of %d rooms have moved in %v", moves, count, time.Since(start))
		}
		for i := range count {
			w.awaitIn("sin", fmt.Sprint("room-", i))
		}
		if now := w.First().Directory().Version(); now != version || moves < float64(count)/2 {
			t.Errorf("%v moves changed the directory %d times", moves, now-version)
		}
	})
}

// The erasure passes Singapore before the rooms move there, and reaches Frankfurt after they have left.
func TestMovingRoomEscapesNoErasure(t *testing.T) {
	inBothWorlds(t, threeRegions, nil, func(t *testing.T, w *world) {
		eve, name := w.named("eve", "fra", client.InboxRoom), w.named("lobby", "fra", itself)
		simcluster.Say(t, w.backend(), client.Message{Room: name, Content: "quince is the password", ActAs: eve})
		time.Sleep(time.Second)
		simcluster.OperateFirst(w.World, admin.RecordErasure, admin.RecordErasureArgs{ID: rand.Text(), App: "demo", User: eve})
		eraseIn := func(region string) admin.ErasedInfo {
			group, err := w.First().Directory().Home("demo", name, region)
			ok(t, err)
			return simcluster.OperateFirst(w.World, admin.EraseUser, admin.EraseUserArgs{App: "demo", User: eve, Group: group})
		}
		eraseIn("sin")
		w.chat(w.connect("ann", "sin-1"), name)
		w.awaitIn("sin", name)
		if found := eraseIn(w.originOf(name)); found.Ranges > 0 {
			t.Fatalf("the erasure has found the room: %+v", found)
		}
		if contents := w.First().ContentsOf(t, room.ID{App: "demo", Room: name}); len(contents) != 4 {
			t.Errorf("the room has %q", contents)
		}
	})
}

func TestErasedUserStartsAgain(t *testing.T) {
	inBothWorlds(t, threeRegions, nil, func(t *testing.T, w *world) {
		eve := w.named("eve", "fra", client.InboxRoom)
		for _, region := range []string{"iad", "sin"} {
			w.connect(eve, region+"-1")
			w.awaitIn(region, client.InboxRoom(eve))
			w.hangUp()
		}
		simcluster.EraseUser(t, simcluster.Operating{World: w.World}, eve)
		if regions := w.regionsOf(client.InboxRoom(eve)); len(regions) > 0 {
			t.Errorf("the erased inbox is in %v", regions)
		}
		time.Sleep(2 * time.Second)
		w.connect(eve, "iad-1")
		w.awaitIn("iad", client.InboxRoom(eve))
	})
}

// Frankfurt's survivor has missed the departure of one room, and all of another.
func TestRecoveryLeavesNoRoomInTwoGroups(t *testing.T) {
	directoryInSingapore := func(w *world) { w.also(func(n *simcluster.NodeSetup) { n.Config.Regions = []string{"sin", "fra"} }) }
	inWorld(t, []string{"sin", "sin", "sin", "fra", "fra", "fra"}, directoryInSingapore, func(t *testing.T, w *world) {
		older, newer := w.named("older", "fra", itself), w.named("newer", "fra", itself)
		w.Say(w.backend(), older, "before", 1)
		time.Sleep(time.Second)
		group, err := w.First().Directory().Locate("demo", older)
		ok(t, err)
		g, _ := w.First().Directory().Group(group)
		for _, node := range append([]string{"fra-3"}, g.Replicas().Learners...) {
			w.Stop(node)
		}
		w.chat(w.connect("ann", w.First().ID()), older, newer)
		w.awaitIn("sin", older, newer)
		w.hangUp()
		w.Kill("fra-1", 0)
		w.Kill("fra-2", 0)
		w.Start("fra-3")
		w.Recovers("fra-3", fmt.Sprint(group))
		w.ActAs = "*"
		server := w.connect("server", "fra-3")
		w.ExpectNextSeq(server, newer, 5)
		w.ExpectNextSeq(server, older, 6)
		w.expectIn("sin", older, newer)
	})
}

// The move itself erases the inbox in its new group. A recovered group then compares its old copy with that one.
func TestErasedInboxLeavesRecoveredGroup(t *testing.T) {
	directoryInSingapore := func(w *world) { w.also(func(n *simcluster.NodeSetup) { n.Config.Regions = []string{"sin", "fra"} }) }
	inWorld(t, []string{"sin", "sin", "sin", "fra", "fra", "fra"}, directoryInSingapore, func(t *testing.T, w *world) {
		eve := w.named("eve", "fra", client.InboxRoom)
		inbox := client.InboxRoom(eve)
		w.connect(eve, "fra-3")
		w.awaitIn("fra", inbox)
		w.hangUp()
		group, err := w.First().Directory().Locate("demo", inbox)
		ok(t, err)
		w.Kill("fra-1", 0)
		w.Kill("fra-2", 0)
		w.Recovers("fra-3", fmt.Sprint(group))
		time.Sleep(20 * time.Second) // until the group has looked for rooms that had left it
		simcluster.OperateFirst(w.World, admin.RecordErasure, admin.RecordErasureArgs{ID: rand.Text(), App: "demo", User: eve})
		_, err = w.First().Operate(t.Context(), "rooms.move", "demo", inbox, "sin", fmt.Sprint(group))
		ok(t, err)
		time.Sleep(30 * time.Second)
		if regions := w.regionsOf(inbox); len(regions) > 0 || w.inTransit(inbox) {
			t.Errorf("the erased inbox is in %v, and in transit: %v", regions, w.inTransit(inbox))
		}
	})
}

func TestRestoreKeepsPlaces(t *testing.T) {
	inBothWorlds(t, threeRegions, nil, func(t *testing.T, w *world) {
		user, moved, pinned := w.named("ann", "fra", client.InboxRoom), w.named("moved", "fra", itself), w.named("pinned", "fra", itself)
		ann := w.connect(user, "sin-1")
		w.chat(ann, moved, pinned)
		file, _ := w.SendLabeled(ann, moved, "contract")
		w.MoveDemoRoom(pinned, "iad")
		w.hangUp()
		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		m := w.MustBackUp(archive)
		if len(m.Lacks) > 0 {
			t.Errorf("the backup lacks %q", m.Lacks)
		}

		w.Before = nil // the new cluster gets the setting from the backup
		w.RepeatSetup()
		for range 2 { // a repeated restore finds the rooms
			w.MustRestore(archive, m, backup.RestoreOptions{})
			w.expectIn("sin", moved, client.InboxRoom(user))
			w.awaitIn("iad", pinned)
		}
		ann = w.connect(user, "fra-1")
		w.ExpectNextSeq(ann, moved, 6)
		w.ExpectFile(ann, moved, file)
		w.chat(ann, pinned)
		w.expectIn("iad", pinned)
	})
}

// Rooms that are created and moved during a backup do not make it incomplete.
func TestBackupWhileRoomsMove(t *testing.T) {
	inBothWorlds(t, threeRegions, nil, func(t *testing.T, w *world) {
		ann := w.connect("ann", "sin-1")
		ctx, cancel := context.WithCancel(t.Context())
		var creating sync.WaitGroup
		creating.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				ann.Send(t.Context(), client.Message{Room: fmt.Sprint("room-", i), Content: "hello"}, func(client.Ack, error) {})
				time.Sleep(50 * time.Millisecond)
			}
		})
		time.Sleep(3 * time.Second)
		m := w.MustBackUp(backup.Open(blob.Folder(t.TempDir()), nil))
		cancel()
		creating.Wait()
		if len(m.Lacks) > 0 || m.Rooms < 60 {
			t.Errorf("the backup has %d rooms, and lacks %q", m.Rooms, m.Lacks)
		}
	})
}

func TestFilesFollowTheirRoom(t *testing.T) {
	inBothWorlds(t, threeRegions, nil, func(t *testing.T, w *world) {
		name, ann := w.named("album", "fra", itself), w.connect("ann", "sin-1")
		file, _ := w.SendLabeled(w.backend(), name, "contract")
		w.chat(ann, name)
		w.awaitIn("sin", name)
		w.ExpectFile(ann, name, file)
		group, err := w.First().Directory().Home("demo", name, "sin")
		ok(t, err)
		g, _ := w.First().Directory().Group(group)
		w.AwaitHolders("contract", slices.Concat(g.Replicas().Voters, g.Replicas().Learners)...)
	})
}

// São Paulo has no replica of the groups involved, so it first asks Frankfurt, which keeps the name.
func TestOperationsFindAMovedRoom(t *testing.T) {
	inHomedWorld(t, []string{"fra", "lhr", "sin", "nrt", "gru", "iad"}, nil, func(t *testing.T, w *world) {
		name := w.named("team", "fra", itself)
		w.chat(w.connect("ann", "sin-1"), name)
		w.awaitIn("sin", name)
		w.Stop("gru-1")
		w.Start("gru-1")
		time.Sleep(15 * time.Second)
		w.ActAs = "*"
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		shown, err := admin.ShowRoom.Call(ctx, w.connect("server", "gru-1"), admin.ShowRoomArgs{Room: name})
		if err != nil || shown.Seq == 0 {
			t.Errorf("the room is shown as %+v, %v", shown, err)
		}
	})
}
