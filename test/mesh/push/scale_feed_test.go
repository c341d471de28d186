package push_test

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/testseed"
)

// A node advances the entries of a room on another node by itself. They equal those that a replica derives.
func TestFeedKeepsListsRight(t *testing.T) {
	random := testseed.Rand(t)
	simcluster.InPushWorld(t, simcluster.SixPushNodes, simcluster.WithOneReplica, func(t *testing.T, w *simcluster.PushWorld) {
		users := []string{"ann", "bob", "cat", "dan"}
		group(w, "team", users...)
		ok(t, w.Server.Block(t.Context(), "dan", "cat"))
		sessions, lists := map[string]*client.Client{}, map[string]*simcluster.ListView{}
		for i, user := range users {
			sessions[user] = connectAt(w, user, w.PeerIndex(leaderOf(w, "team"))+1+i/2)
			lists[user] = simcluster.WatchLive(t.Context(), sessions[user], user)
		}
		compare := func() {
			t.Helper()
			time.Sleep(3 * time.Second)
			for _, user := range users {
				want, _, err := sessions[user].Conversations(t.Context(), 0)
				if got := lists[user].Entries(); err != nil || !reflect.DeepEqual(got, want) {
					t.Fatalf("the live list of %s is\n%+v, want\n%+v (%v)", user, got, want, err)
				}
			}
		}
		seqs := []uint64{post(w, "team", "hello")}
		send := func(user string, d *client.Detail) {
			seqs = append(seqs, w.As(user, client.Message{Room: "team", Content: fmt.Sprint("text ", len(seqs)), Detail: d}))
		}
		compare()
		calls := w.PeerCalls(func() {
			for _, user := range slices.Repeat([]string{"ann", "bob"}, 5) {
				send(user, nil)
				w.Read("cat", "team")
				time.Sleep(time.Second)
			}
		})
		if calls[peerop.DeriveEntries.Name] > 0 {
			t.Errorf("ordinary messages and read marks made the calls %v", calls)
		}
		for range 40 {
			for range 1 + random.IntN(4) {
				user, recent := users[random.IntN(len(users))], seqs[len(seqs)-1-random.IntN(4)]
				e, err := w.Server.Said(t.Context(), "team", recent)
				ok(t, err)
				switch random.IntN(12) {
				case 0:
					send(user, &client.Detail{Mentions: users[:2]})
				case 1:
					send(user, &client.Detail{Silent: true})
				case 2:
					w.As(user, client.Message{Room: "team", Content: "reply", Detail: &client.Detail{Thread: seqs[0]}})
				case 3:
					send(user, nil)
					w.As(user, client.Message{Room: "team", Kind: client.KindRecall, Detail: &client.Detail{Target: seqs[len(seqs)-1]}})
					seqs = seqs[:len(seqs)-1]
				case 4:
					w.As(user, client.Hiding(user, 1, e))
				case 5:
					w.As(user, client.Marking(user, client.MarkPinned, client.Conversation{Room: "team", Pinned: random.IntN(2) == 0}))
				case 6, 7, 8:
					w.As(user, client.ReadUpto(user, e))
				default:
					send(user, nil)
				}
			}
			compare()
		}
	})
}

// A removed replica runs on for some seconds without new entries. Lists must not wait for it to stop.
func TestListsLeaveARemovedReplica(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.SixPushNodes, simcluster.WithOneReplica, func(t *testing.T, w *simcluster.PushWorld) {
		group(w, "team", "ann", "bob")
		id, err := w.First().GroupOf("demo", "team")
		ok(t, err)
		old := w.PeerIndex(leaderOf(w, "team"))
		from, to := w.Peers[old].ID, w.Peers[(old+1)%len(w.Peers)].ID
		lists := map[string]*simcluster.ListView{
			"the old replica's node": simcluster.WatchLive(t.Context(), connectAt(w, "ann", old), "ann"),
			"another node":           simcluster.WatchLive(t.Context(), connectAt(w, "bob", old+2), "bob"),
		}
		expectNewMessage := func() {
			t.Helper()
			seq := post(w, "team", "hello")
			time.Sleep(time.Second)
			for node, list := range lists {
				if got := list.Entries(); len(got) != 1 || got[0].Head != seq {
					t.Errorf("the list on %s is %+v, want the head %d", node, got, seq)
				}
			}
		}
		expectNewMessage()
		ok(t, w.Ask(from, "groups.replace", new(admin.GroupPlan), fmt.Sprint(id), from, to))
		await(w, "the move", func() bool {
			g, _ := w.First().Directory().Group(id)
			return slices.Equal(g.Replicas().Voters, []string{to})
		})
		expectNewMessage()
	})
}
