package push_test

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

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
