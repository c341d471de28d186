package operations_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
)

const founders = 3

// newGrowingRegion starts the first three nodes of a region. join starts the others.
func newGrowingRegion(t *testing.T, nodes, groups int) (w *simcluster.World, join func()) {
	w = simcluster.NewWorld(t, slices.Repeat([]string{"fra"}, nodes)...)
	w.Survive = geo.SurviveNode
	w.Before = func(s *simcluster.NodeSetup) {
		if i := w.PeerIndex(s.ID()); i < founders {
			s.Config.Peers = w.Peers[:founders]
		} else if i < nodes {
			s.Config.Directory = w.First().FirstRoot()
		}
		s.Config.GroupsPerRegion = groups
	}
	for _, p := range w.Peers[:founders] {
		w.Start(p.ID)
	}
	w.AwaitDirectory("feature level 3", func(s *directory.State) bool { return s.Level() >= directory.LevelLifecycle })
	return w, func() {
		for _, p := range w.Peers[founders:nodes] {
			ok(t, w.First().Change(t.Context(), p.ID, directory.Change{PutNode: directory.Node{ID: p.ID, Region: p.Region, Addr: p.Addr}}))
			w.Start(p.ID)
		}
	}
}

// awaitGroups waits until the directory has so many groups in fra, and none of them is unsettled.
func awaitGroups(w *simcluster.World, count int, settled bool) []directory.Group {
	w.T.Helper()
	for end := time.Now().Add(4 * time.Minute); ; time.Sleep(100 * time.Millisecond) {
		groups := slices.DeleteFunc(w.First().Directory().Groups(), func(g directory.Group) bool { return g.Region != "fra" })
		if len(groups) == count && !(settled && slices.ContainsFunc(groups, func(g directory.Group) bool { return g.Since > 0 })) {
			return groups
		}
		if time.Now().After(end) {
			w.T.Fatalf("want %d groups, have %+v", count, groups)
		}
	}
}

// misplaced returns the rooms that some node has in another group than the placement's, or that none has.
func misplaced(w *simcluster.World, rooms ...string) (wrong []string) {
	for _, name := range rooms {
		want, _ := w.First().Directory().Locate("demo", name)
		var all []uint32
		for _, r := range w.Nodes {
			groups, _ := r.Node.LivesIn("demo", name)
			all = append(all, groups...)
		}
		if !slices.Equal(slices.Compact(all), []uint32{want}) {
			wrong = append(wrong, fmt.Sprintf("%s in %v, not %d", name, all, want))
		}
	}
	return wrong
}

func numbered(prefix string, n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprint(prefix, i))
	}
	return names
}

// Leaders and rooms spread over all nodes while a user writes, and subscribers miss nothing.
func TestRegionGrowsFromThreeNodesToNine(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, join := newGrowingRegion(t, 9, 0)
		awaitGroups(w, 1, true)
		rooms, alice := numbered("r", 60), w.Dial("alice", 0)
		sent := map[string]int{}
		send := func(name string) {
			if seq := simcluster.Say(t, alice, client.Message{Room: name, Content: fmt.Sprint(sent[name])}); int(seq) != sent[name]+1 {
				t.Errorf("message %d of %s has seq %d", sent[name]+1, name, seq)
			}
			sent[name]++
		}
		for _, name := range rooms {
			send(name)
		}
		join()
		ctx, stop := context.WithCancel(t.Context())
		var writer sync.WaitGroup
		writer.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				send(rooms[i%len(rooms)])
				time.Sleep(100 * time.Millisecond)
			}
		})
		readers, observers := []*client.Client{w.Dial("bob", 1), w.Dial("carol", 8)}, map[*simcluster.Observer]string{}
		for _, c := range readers {
			for _, name := range rooms {
				observers[w.Observe(t.Context(), c, name)] = name
			}
		}
		groups := awaitGroups(w, 9, true)
		time.Sleep(8 * time.Second) // one more message in each room
		stop()
		writer.Wait()
		time.Sleep(time.Second)
		for o, name := range observers {
			if got := len(o.Events(t)); got != sent[name] {
				t.Errorf("a subscriber has %d of %d messages of %s", got, sent[name], name)
			}
		}
		if wrong := misplaced(w, rooms...); len(wrong) > 0 {
			t.Error(wrong)
		}
		for id, r := range w.Nodes {
			leads := slices.ContainsFunc(groups, func(g directory.Group) bool { return r.Node.Leads(g.ID) })
			stores := slices.ContainsFunc(rooms, func(name string) bool { in, _ := r.Node.LivesIn("demo", name); return len(in) > 0 })
			if !leads || !stores {
				t.Errorf("%s: leads a group: %v; stores a room: %v", id, leads, stores)
			}
		}
		for _, name := range rooms {
			if by, _ := w.First().Directory().Why("demo", name); by == directory.ByException {
				t.Errorf("the directory lists %s", name)
			}
		}
		for _, c := range append(readers, alice) {
			ok(t, c.Close())
		}
		w.StopAll()
	})
}

// A count that the operator has set stays, and so does any count while placement is paused.
func TestGroupsStayIfSetOrPaused(t *testing.T) {
	t.Parallel()
	for name, groups := range map[string]int{"set": 1, "paused": 0} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, join := newGrowingRegion(t, 5, groups)
				if name == "paused" {
					ok(t, w.First().Change(t.Context(), "pause", directory.Change{Reconcile: directory.Pause}))
				}
				join()
				time.Sleep(100 * time.Second)
				awaitGroups(w, 1, true)
				if name == "paused" {
					ok(t, w.First().Change(t.Context(), "resume", directory.Change{Reconcile: directory.Resume}))
					awaitGroups(w, 5, true)
				}
				w.StopAll()
			})
		})
	}
}

// The directory's leader dies right after it has added the groups. A deleted room stays deleted, and
// erasing a user removes the redirect that the move of their inbox has left.
func TestGrowthOutlivesItsController(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, join := newGrowingRegion(t, 5, 0)
		alice, users := w.Dial("alice", 0, 1, 2), numbered("user", 8)
		var rooms []string
		for _, user := range users {
			rooms = append(rooms, client.DirectRoom("alice", user), room.InboxID(user))
			simcluster.Say(t, alice, client.Message{Room: rooms[len(rooms)-2], Content: "hello"})
		}
		_, err := alice.Create(t.Context(), "gone", client.AccessGroup)
		ok(t, err)
		simcluster.Say(t, alice, client.Message{Room: "gone", Kind: client.KindDelete})
		join()
		awaitGroups(w, 5, false)
		leader := w.Peers[slices.IndexFunc(w.Peers, func(p starling.Peer) bool { return w.Nodes[p.ID].Node.Leads(0) })].ID
		w.Kill(leader, 0)
		time.Sleep(3 * time.Second)
		w.Start(leader)
		awaitGroups(w, 5, true)
		if wrong := misplaced(w, rooms...); len(wrong) > 0 {
			t.Error(wrong)
		}
		if _, err := alice.Publish(t.Context(), client.Message{Room: "gone", Content: "again"}); err == nil {
			t.Error("a deleted room accepts messages")
		}
		moved := users[slices.IndexFunc(users, func(user string) bool {
			group, _ := w.First().Directory().Locate("demo", room.InboxID(user))
			return group != 1
		})]
		_, err = erase.User(t.Context(), simcluster.Operating{World: w}, "demo", moved)
		ok(t, err)
		time.Sleep(time.Second)
		for id, r := range w.Nodes {
			if r.Node.Redirects(1, room.ID{App: "demo", Room: room.InboxID(moved)}) {
				t.Errorf("%s still has a redirect for the inbox of %s", id, moved)
			}
		}
		ok(t, alice.Close())
		w.StopAll()
	})
}

// A region grows while a site is cut off. Both keep creating rooms, and the placement settles once
// the site is back.
func TestRegionGrowsWhileASiteIsCutOff(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, join := newGrowingRegion(t, 5, 0)
		join()
		time.Sleep(5 * time.Second)
		box := w.AddSite("plant", 1, "demo")[0]
		alice, bob, rooms := w.Dial("alice", 0), w.Dial("bob", w.PeerIndex(box)), numbered("r", 10)
		for _, name := range rooms {
			simcluster.Say(t, alice, client.Message{Room: name, Content: "before"})
		}
		for _, name := range rooms { // fra-4 or fra-5 has no replica of the first group
			w.Nodes["fra-4"].Node.Believe("demo", name, 1)
			w.Nodes["fra-5"].Node.Believe("demo", name, 1)
		}
		w.AwaitDirectory("the delegation", func(s *directory.State) bool { return s.Delegated("demo", "plant") })
		time.Sleep(2 * time.Second)
		w.CutSite("plant")
		awaitGroups(w, 1, true)
		awaitGroups(w, 5, false)
		time.Sleep(20 * time.Second)
		if wrong := misplaced(w, rooms...); len(wrong) > 0 {
			t.Error(wrong)
		}
		for _, name := range rooms {
			want, _ := w.First().GroupOf("demo", name)
			for _, id := range []string{"fra-4", "fra-5"} {
				if loc, err := w.Nodes[id].Node.Parts.Router.Find(t.Context(), room.ID{App: "demo", Room: name}); loc.Group != want {
					t.Errorf("%s looks for %s in group %d, not %d: %v", id, name, loc.Group, want, err)
				}
			}
		}
		simcluster.Say(t, alice, client.Message{Room: "new", Content: "in the cloud"})
		simcluster.Say(t, bob, client.Message{Room: "~plant/new", Content: "at the site"})
		w.Net.Heal()
		awaitGroups(w, 5, true)
		for _, name := range rooms {
			if seq := simcluster.Say(t, bob, client.Message{Room: name, Content: "after"}); seq != 2 {
				t.Errorf("the second message of %s has seq %d", name, seq)
			}
		}
		ok(t, alice.Close())
		ok(t, bob.Close())
		w.StopAll()
	})
}

// A room gets a group of its own through a policy that no other room has.
func TestHotRoomGetsItsOwnGroup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, _ := newGrowingRegion(t, founders, 0)
		alice := w.Dial("alice", 0)
		simcluster.Say(t, alice, client.Message{Room: "stadium", Content: "first"})
		added, err := simcluster.OperateOn(w, "fra-1", admin.AddGroups, admin.AddGroupsArgs{ID: "g", Region: "fra", Count: 1, Allow: []string{"fra"}})
		ok(t, err)
		_, err = simcluster.OperateOn(w, "fra-1", admin.PutRule, admin.PutRuleArgs{ID: "r", App: "demo", Pattern: "stadium", Homes: "fra", Allow: []string{"fra"}})
		ok(t, err)
		time.Sleep(3 * time.Second)
		_, err = simcluster.OperateOn(w, "fra-1", admin.MoveRoom, admin.MoveRoomArgs{App: "demo", Room: "stadium", Region: "fra"})
		ok(t, err)
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "first"})
		time.Sleep(40 * time.Second) // the controller leaves both alone
		for name, want := range map[string]uint32{"stadium": added[0].ID, "lobby": 1} {
			if groups, _ := w.First().LivesIn("demo", name); !slices.Equal(groups, []uint32{want}) {
				t.Errorf("%s is in %v, want %d", name, groups, want)
			}
		}
		ok(t, alice.Close())
		w.StopAll()
	})
}
