package messaging_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

func TestListsLeaveOutBlockedUsers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, ctx := simcluster.NewTown(t), t.Context()
		t.Cleanup(w.StopAll)
		server, host, pest := w.AsServer(), connect(w, "host", 0), connect(w, "pest", 0)
		defer closeClients(server)
		devices := map[*client.Client]*simcluster.ListView{}
		for node := range w.Peers { // some have no replica of the rooms or of the inbox
			device := connect(w, "odo", node)
			devices[device] = simcluster.WatchLive(ctx, device, "odo")
		}
		rooms := []string{"~sin/hall", "~sin/yard", "~fra/shed"}
		expect := func(when, last string, unread, mentions int) {
			t.Helper()
			time.Sleep(listsSettle)
			want := fmt.Sprint(last, unread, mentions)
			wrong := func(c client.Conversation) bool {
				return c.Last == nil || fmt.Sprint(c.Last.Text, c.Unread, len(c.Mentions)) != want
			}
			for device, live := range devices {
				derived, badge := pagedList(t, device, "odo", 0, client.Derived())
				all := slices.Concat(derived, live.Entries())
				stored, storedBadge := pagedList(t, device, "odo", 0)
				if all = append(all, stored...); len(all) != 3*len(rooms) || slices.ContainsFunc(all, wrong) {
					t.Fatalf("%s: got %+v, want %s", when, all, want)
				}
				if badge != unread*len(rooms) || storedBadge != badge {
					t.Fatalf("%s: the badges are %d and %d", when, badge, storedBadge)
				}
			}
		}
		for _, name := range rooms {
			simcluster.CreateGroup(t, server, host, name, "odo", "pest")
			simcluster.Say(t, host, client.Message{Room: name, Content: "morning"})
			simcluster.Say(t, pest, client.Message{Room: name, Content: "you", Detail: &client.Detail{Mentions: []string{"odo"}}})
		}
		expect("before the block", "you", 2, 1)
		ok(t, server.Block(ctx, "odo", "pest"))
		expect("after it", "morning", 1, 0)
		for _, name := range rooms {
			simcluster.Say(t, pest, client.Message{Room: name, Content: "again"})
		}
		expect("after more messages", "morning", 1, 0)
		ok(t, server.Unblock(ctx, "odo", "pest"))
		expect("after its end", "again", 3, 1)
	})
}

func TestLiveListHasOldUnreadConversations(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, server := newRulesWorld(t, nil)
		odo := connect(w, "odo", 0)
		for _, name := range []string{"marked", "read", "unread"} {
			simcluster.CreateGroup(t, server, odo, name)
		}
		w.Say(server, "unread", "hello", 3)
		simcluster.Say(t, odo, client.Marking("odo", client.MarkUnread, client.Conversation{Room: "marked", MarkedUnread: true}))
		time.Sleep(listsSettle)
		simcluster.SayMany(t, server, wire.PageEvents, func(i int) client.Message {
			return client.Message{Room: fmt.Sprint("order", i), Kind: client.KindCreate, Access: client.AccessGroup, ActAs: "odo"}
		})
		time.Sleep(listsSettle)
		live := simcluster.WatchLive(t.Context(), odo, "odo")
		time.Sleep(listsSettle)
		older := slices.DeleteFunc(live.Entries(), func(c client.Conversation) bool { return c.Room[0] == 'o' })
		expectList(t, "beyond the first page", older, "marked 0", "unread 3")
	})
}

func TestMentionReach(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, server := newRulesWorld(t, nil)
		ann, direct := connect(w, "ann", 0), client.DirectRoom("ann", "bob")
		simcluster.CreateGroup(t, server, ann, "team", "bob")
		simcluster.CreateGroup(t, server, server, "secret", "bob")
		simcluster.Say(t, ann, invitationTo("team", "cy"))
		sayInTurn(t, ann, "lobby", "hello", direct, "hello")
		ok(t, server.Block(t.Context(), "bob", "ann"))
		expect := func(want, name string, users ...string) {
			t.Helper()
			reach, err := admin.MentionReach.Call(t.Context(), ann, admin.MentionReachArgs{Room: name, Users: users})
			if fmt.Sprint(reach) != want && wire.Code(err) != want {
				t.Errorf("%q in %s: got %v, %v; want %s", users, name, reach, err, want)
			}
		}
		expect("{[cy di] false}", "team", "bob", "cy", "di")
		expect("{[cy] false}", direct, "bob", "cy")
		expect("{[bob] true}", "lobby", "bob")
		expect(wire.CodeNotFound, "secret", "bob")
		expect(wire.CodeBadRequest, "team", "bob\ncy")
		expect(wire.CodeTooMany, "team", slices.Repeat([]string{"bob"}, 51)...)
	})
}
