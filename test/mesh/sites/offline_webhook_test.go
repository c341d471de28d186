package sites_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// Users without a session get rate-limited notifications covering everything unread. Online users
// and quiet messages cause none, and imported messages are never announced.
func TestOffline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, heard := simcluster.NewWorld(t, "fra", "fra", "fra", "sin"), &simcluster.Pushes{}
		w.Before = func(n *simcluster.NodeSetup) { n.Env.Transport = heard }
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		time.Sleep(5 * time.Second)
		w.Alert()
		time.Sleep(time.Second)
		alice, carol := w.Dial("alice", 0), w.Dial("carol", 3)
		toBob, toCarol := client.DirectRoom("alice", "bob"), client.DirectRoom("alice", "carol")
		hears := func(what string, want ...string) {
			t.Helper()
			time.Sleep(10 * time.Second)
			got := slices.DeleteFunc(heard.Took(), func(s string) bool { return s[:5] != "/push" })
			if !slices.Equal(got, want) {
				t.Errorf("%s: it hears %q, not %q", what, got, want)
			}
		}
		push := func(room, text string, badge int) string {
			return fmt.Sprintf("/push im.starling.offline in %s: %s, to bob, %d", room, text, badge)
		}
		simcluster.Say(t, alice, client.Message{Room: toBob, Content: "hello"})
		simcluster.Say(t, alice, client.Message{Room: toCarol, Content: "hello"})
		hears("a message", push(toBob, "hello", 1))
		for i := range 5 {
			simcluster.Say(t, alice, client.Message{Room: toBob, Content: fmt.Sprint(i)})
			time.Sleep(100 * time.Millisecond)
		}
		hears("several", push(toBob, "0", 2), push(toBob, "4", 6))
		simcluster.Say(t, alice, client.Message{Room: toBob, Content: "psst", Detail: &client.Detail{Silent: true}})
		hears("a silent one")

		server := w.Backend(w.Key, simcluster.Server, 0)
		at := timestamppb.New(time.Now().Add(-time.Minute))
		_, err := server.CreateRoom(t.Context(), &apiv1.CreateRoomRequest{Room: "~fra/old", Access: apiv1.Access_ACCESS_GROUP, ActAs: "alice", Time: at})
		ok(t, err)
		_, err = server.ImportMessages(t.Context(), &apiv1.ImportMessagesRequest{Room: "~fra/old", Messages: []*apiv1.Message{
			{User: "bob", Kind: apiv1.Kind_KIND_JOIN, Time: at, ClientMsgId: "1"},
			{User: "alice", Content: "@bob", Mentions: &apiv1.Mentions{Users: []string{"bob"}}, Time: at, ClientMsgId: "2"},
		}})
		ok(t, err)
		time.Sleep(10 * time.Second)
		if all := heard.Took(); len(all) > 0 {
			t.Errorf("of what is imported it hears %q", all)
		}
		simcluster.Say(t, alice, client.Message{Room: "~fra/old", Content: "now"})
		hears("a message after it", push("~fra/old", "now", 8))

		bob := w.Dial("bob", 3)
		simcluster.Say(t, alice, client.Message{Room: toBob, Content: "are you there?"})
		hears("while bob is there")
		simcluster.Say(t, bob, client.Marking("bob", client.MarkMuted, client.Conversation{Room: toBob, MutedUntil: time.Now().Add(time.Hour)}))
		ok(t, bob.Close())
		time.Sleep(time.Second)
		simcluster.Say(t, alice, client.Message{Room: toBob, Content: "hello?"})
		hears("of a muted conversation")
		simcluster.Say(t, alice, client.Message{Room: "~fra/old", Content: "or here?"})
		hears("of another one", push("~fra/old", "or here?", 2))
		server.HTTP.CloseIdleConnections()
		for _, c := range []*client.Client{alice, carol} {
			_ = c.Close()
		}
		w.StopAll()
	})
}
