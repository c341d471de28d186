package push_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// bobArchives archives a conversation that he has read, until a direct message or a mention after a seq.
func bobArchives(w *simcluster.PushWorld, room string, after uint64) {
	w.T.Helper()
	w.As("bob", client.Marking("bob", client.MarkArchived, client.Conversation{Room: room, Archived: true, ReturnAfter: after}))
}

// archivedChecker returns a function that checks bob's archived rooms, in a live list that stays open and in a new one.
func archivedChecker(w *simcluster.PushWorld, live *simcluster.ListView) func(when string, want ...string) {
	return func(when string, want ...string) {
		w.T.Helper()
		fresh := simcluster.WatchLive(w.T.Context(), w.Connect("bob"), "bob")
		time.Sleep(simcluster.PushSettles)
		for _, list := range []*simcluster.ListView{live, fresh} {
			var got []string
			for _, c := range list.Entries() {
				if c.Archived {
					got = append(got, c.Room)
				}
			}
			if slices.Sort(got); !slices.Equal(got, want) {
				w.T.Errorf("%s: %q are archived, want %q", when, got, want)
			}
		}
	}
}

func TestArchivedConversationsReturn(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.SixPushNodes, simcluster.WithOneReplica, func(t *testing.T, w *simcluster.PushWorld) {
		w.Configure(admin.PushChange{Privacy: admin.PushPrivacyText})
		alice, carol, dave := client.DirectRoom("alice", "bob"), client.DirectRoom("carol", "bob"), client.DirectRoom("dave", "bob")
		write := func(text string, d client.Detail) uint64 {
			return w.As("alice", client.Message{Room: "team", Content: text, Detail: &d})
		}
		inviteBob(w, "alice", "team")
		w.As("bob", client.Message{Room: "team", Kind: client.KindJoin})
		root := write("hello", client.Detail{})
		seen := map[string]uint64{"team": root, alice: w.Tell("alice", "bob", "done"), dave: w.Tell("dave", "bob", "done")}
		w.Tell("carol", "bob", "done")
		time.Sleep(simcluster.PushSettles)
		for _, room := range []string{"team", alice, carol, dave} {
			w.Read("bob", room)
			bobArchives(w, room, seen[room]) // carol's for good, as released SDKs do
		}
		w.Mute("bob", dave)
		time.Sleep(simcluster.PushSettles)
		phone := w.Device("bob", push.FCM)

		// No list is open yet.
		write("chatter", client.Detail{})
		w.Tell("carol", "bob", "unwanted")
		w.Tell("dave", "bob", "muted")
		w.Expect("nothing alerts", simcluster.PushSettles, phone)
		w.Tell("alice", "bob", "fire")
		w.Expect("a direct message", simcluster.PushSettles, phone, "alice: fire (1)")
		write("@bob", client.Detail{Mentions: []string{"bob"}, Thread: root})
		w.Expect("a mention in a thread", simcluster.PushSettles, phone, "alice · Club: @bob (2)")

		expect := archivedChecker(w, simcluster.WatchLive(t.Context(), w.Connect("bob"), "bob"))
		expect("after the messages", carol)
		w.Read("bob", alice)
		w.Read("bob", dave)
		expect("after reading them", carol)

		bobArchives(w, alice, w.Tell("alice", "bob", "done again"))
		bobArchives(w, "team", write("more chatter", client.Detail{}))
		write("still more", client.Detail{})
		expect("archived again", carol, alice, "team")
		w.Tell("alice", "bob", "fire again")
		write("@channel", client.Detail{Everyone: client.RoleMember})
		expect("while a list is open", carol)
	})
}

func TestArchivedConversationsStayBelowLevel7(t *testing.T) {
	hold := func(w *simcluster.PushWorld) { w.MaxFeatureLevel = 6 }
	simcluster.InPushWorld(t, simcluster.OnePushNode, hold, func(t *testing.T, w *simcluster.PushWorld) {
		room := client.DirectRoom("alice", "bob")
		bobArchives(w, room, w.Tell("alice", "bob", "done"))
		w.Tell("alice", "bob", "fire")
		list := simcluster.WatchLive(t.Context(), w.Connect("bob"), "bob")
		time.Sleep(simcluster.PushSettles)
		if c := list.Entries(); len(c) != 1 || fmt.Sprint(c[0].Archived, c[0].ReturnAfter) != "true 0" {
			t.Errorf("got %+v, want one conversation that is archived for good", c)
		}
	})
}
