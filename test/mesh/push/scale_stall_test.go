package push_test

import (
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
)

// stall makes a node silent for the others until the network heals.
func stall(w *simcluster.PushWorld, node string) {
	var others []string
	for _, p := range w.Peers {
		if p.ID != node {
			others = append(others, w.Host(p.ID))
		}
	}
	w.Net.Cut([]string{w.Host(node)}, others)
}

// An action needs the user's node, and the leaders that it writes to. Each other node stalls in turn.
func TestActionsWaitForNoStalledNode(t *testing.T) {
	inRegion(t, 6, func(t *testing.T, w *simcluster.PushWorld) {
		for _, p := range newPeople(w, 2) {
			for _, stalled := range w.Running() {
				for _, action := range everydayActions {
					time.Sleep(2500 * time.Millisecond) // beyond the pace of lists and pushes, and the memory of a stall
					needed := []string{p.node}
					if action.writes != nil {
						for _, name := range action.writes(p) {
							needed = append(needed, leaderOf(w, name))
						}
					}
					if !slices.Contains(needed, stalled) {
						stall(w, stalled)
					}
					start := time.Now()
					if action.do(p); time.Since(start) > 250*time.Millisecond {
						t.Errorf("%s at %s takes %v while %s stalls", action.name, p.node, time.Since(start), stalled)
					}
					w.Net.Heal()
				}
			}
		}
	})
}

func TestLaggingReplicaListsNoChannels(t *testing.T) {
	inRegion(t, 3, func(t *testing.T, w *simcluster.PushWorld) {
		simcluster.Say(t, w.Server, client.Message{Room: "general", Kind: client.KindCreate, Access: client.AccessMembers})
		time.Sleep(2 * time.Second)
		follower := slices.DeleteFunc(w.Running(), func(node string) bool { return node == leaderOf(w, "general") })[0]
		browse := func() (peerop.FoundChannels, error) {
			args := peerop.ChannelsArgs{App: "demo", Group: 1, Region: "iad", Limit: admin.DefaultChannelPage, Browse: true}
			answer, err := w.Nodes[follower].Node.Asked(t.Context(), relay.Peer{Node: follower}, peerop.Channels.Query(args))
			if err != nil {
				return peerop.FoundChannels{}, err
			}
			return peerop.Channels.Decode(answer)
		}
		if found, err := browse(); err != nil || len(found.Channels) != 1 {
			t.Errorf("a current follower returns %+v, %v", found, err)
		}
		stall(w, follower)
		time.Sleep(2100 * time.Millisecond)
		if found, err := browse(); err == nil {
			t.Errorf("a follower without a leader returns %+v", found)
		}
		w.Net.Heal()
	})
}

func TestDistantRoomDelaysNoPush(t *testing.T) {
	simcluster.InPushWorld(t, []string{"iad", "fra", "sin"}, func(w *simcluster.PushWorld) { w.Survive = geo.SurviveNone }, func(t *testing.T, w *simcluster.PushWorld) {
		user := w.KeptIn("iad")
		group(w, "~iad/team", user)
		if leaderOf(w, client.InboxRoom("alice")) != "iad-1" { // a push needs its author's name
			w.MoveDemoRoom(client.InboxRoom("alice"), "iad")
		}
		group(w, "~sin/news", user)
		post(w, "~sin/news", "far away")
		time.Sleep(time.Minute)
		phone, start := w.Device(user, provider.FCM), time.Now()
		post(w, "~iad/team", "next door")
		await(w, "a push", func() bool { return len(w.Providers.Received(phone)) > 0 })
		if took := time.Since(start); took > 50*time.Millisecond {
			t.Errorf("the push took %v", took)
		}
		w.Expect("the first push", simcluster.PushSettles, phone, "alice: next door (1)", "badge (2)")
		post(w, "~iad/team", "again")
		w.Expect("with a watch on the distant room", simcluster.PushSettles, phone, "alice: again (3)")
	})
}
