package messaging_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// blockList returns the users on a block list, separated by spaces.
func blockList(t *testing.T, c *client.Client, user string) string {
	t.Helper()
	blocks, err := c.Blocks(t.Context(), user)
	ok(t, err)
	var users []string
	for _, b := range blocks {
		users = append(users, b.User)
	}
	return strings.Join(users, " ")
}

func invitationTo(room, user string) client.Message {
	return client.Message{Room: room, Kind: client.KindInvite, Detail: &client.Detail{Subject: user}}
}

// sendFails checks that a message is rejected with an error code.
func sendFails(t *testing.T, c *client.Client, m client.Message, code string) {
	t.Helper()
	if _, err := c.Publish(t.Context(), m); wire.Code(err) != code {
		t.Errorf("%v to %s: got %v, want %s", m.Kind, m.Room, err, code)
	}
}

func closeClients(clients ...*client.Client) {
	for _, c := range clients {
		_ = c.Close()
	}
}

func TestBlockStopsMessagesAndInvitations(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, ctx := simcluster.NewTown(t), t.Context()
		alice, bob, backend := w.Dial("alice", 0), w.Dial("bob", 3), w.AsServer()
		direct, team := client.DirectRoom("alice", "bob"), "~sin/team"
		_, err := bob.Create(ctx, team, client.AccessGroup)
		ok(t, err)
		simcluster.Say(t, bob, client.Later("bob", client.Message{Room: direct, Content: "scheduled"}, time.Now().Add(5*time.Second)))

		for _, want := range []bool{true, false} {
			if result, err := admin.Block.Call(ctx, alice, admin.BlockArgs{Other: "bob"}); err != nil || result.Changed != want {
				t.Errorf("block: got %+v, %v; want changed = %t", result, err, want)
			}
		}
		sendFails(t, bob, client.Message{Room: direct, Content: "hello"}, wire.CodeForbidden)
		sendFails(t, bob, invitationTo(team, "alice"), wire.CodeForbidden)
		sendFails(t, backend, client.Message{Room: direct, Content: "hello", ActAs: "bob"}, wire.CodeForbidden)
		proxied := invitationTo(team, "alice")
		proxied.ActAs = "bob"
		sendFails(t, backend, proxied, wire.CodeForbidden)
		simcluster.Say(t, bob, invitationTo(team, "carol"))
		time.Sleep(8 * time.Second)
		if got := simcluster.Conversations(t, alice, "alice"); got != "" {
			t.Errorf("alice's inbox has %s", got)
		}
		if a, b := blockList(t, alice, ""), blockList(t, bob, ""); a != "bob" || b != "" {
			t.Errorf("alice has blocked %q, and bob %q", a, b)
		}

		// The block is one-way, and neither user can end it in the room.
		seq := simcluster.Say(t, alice, client.Message{Room: direct, Content: "stop"})
		reaction := client.Message{Room: direct, Kind: client.KindReact, Detail: &client.Detail{Target: seq, Key: "x"}}
		sendFails(t, bob, reaction, wire.CodeForbidden)
		reaction.ActAs = "bob"
		sendFails(t, backend, reaction, wire.CodeForbidden)
		unban := client.Message{Room: direct, Kind: client.KindBan, Detail: &client.Detail{Subject: "bob", Undo: true}}
		sendFails(t, alice, unban, wire.CodeConflict)
		sendFails(t, bob, unban, wire.CodeConflict)
		ok(t, bob.Unblock(ctx, "", "alice"))
		sendFails(t, bob, client.Message{Room: direct, Content: "hello"}, wire.CodeForbidden)

		// The backend's own invitations cannot be blocked.
		ok(t, alice.Block(ctx, "", "server"))
		_, err = bob.Create(ctx, "~sin/support", client.AccessGroup)
		ok(t, err)
		simcluster.Say(t, backend, invitationTo("~sin/support", "alice"))

		ok(t, alice.Unblock(ctx, "", "bob"))
		simcluster.Say(t, bob, client.Message{Room: direct, Content: "sorry"})
		simcluster.Say(t, backend, reaction)
		if got := strings.Fields(simcluster.Texts(t, alice, direct)); !slices.Equal(got, []string{"stop", "sorry"}) {
			t.Errorf("the direct room has %q", got)
		}
		checkInvitationKeepsOrder(t, bob, team)
		checkBlockRepairs(t, w, alice, bob)
		closeClients(alice, bob, backend)
		w.StopAll()
	})
}

// checkInvitationKeepsOrder sends a message behind an invitation that waits for a distant block list.
func checkInvitationKeepsOrder(t *testing.T, bob *client.Client, team string) {
	var invited uint64
	var invitation sync.WaitGroup
	invitation.Go(func() { invited = simcluster.Say(t, bob, invitationTo(team, "alice")) })
	time.Sleep(time.Millisecond)
	after := simcluster.Say(t, bob, client.Message{Room: team, Content: "welcome"})
	if invitation.Wait(); after != invited+1 {
		t.Errorf("the invitation has seq %d, and the next message %d", invited, after)
	}
}

// checkBlockRepairs repeats a block and an unblock of which only the first step had succeeded.
func checkBlockRepairs(t *testing.T, w *simcluster.World, alice, bob *client.Client) {
	rt, hello := w.Nodes["fra-1"].Node.Parts.Router, client.Message{Room: client.DirectRoom("alice", "bob"), Content: "hello"}
	_, err := rt.SendWait(t.Context(), room.PutRecord("demo", "alice", room.RecordBlocks, "bob", "blocked"))
	ok(t, err)
	ok(t, alice.Block(t.Context(), "", "bob"))
	sendFails(t, bob, hello, wire.CodeForbidden)
	_, err = rt.SendWait(t.Context(), room.Block("demo", "alice", "bob", "interrupted", true))
	ok(t, err)
	ok(t, alice.Unblock(t.Context(), "", "bob"))
	if got := blockList(t, alice, ""); got != "server" {
		t.Errorf("alice has blocked %q", got)
	}

	// Unblock also lifts a plain ban.
	simcluster.Say(t, alice, client.Message{Room: hello.Room, Kind: client.KindBan, Detail: &client.Detail{Subject: "bob"}})
	ok(t, alice.Unblock(t.Context(), "", "bob"))
	simcluster.Say(t, bob, hello)
}

func TestBlockStopsAlertsAndSignals(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		hooks, ctx := &simcluster.Pushes{}, t.Context()
		w := simcluster.NewTown(t, func(n *simcluster.NodeSetup) { n.Env.Transport = hooks })
		w.Alert()
		alice, bob, carol := w.Dial("alice", 0), w.Dial("bob", 3), w.Dial("carol", 1)
		direct, team := client.DirectRoom("alice", "bob"), "~fra/team"
		_, err := carol.Create(ctx, team, client.AccessMembers)
		ok(t, err)
		simcluster.Say(t, alice, client.Message{Room: team, Kind: client.KindJoin})
		simcluster.Say(t, bob, client.Message{Room: team, Kind: client.KindJoin})

		atAlice, atBob := listen(w, alice, direct, nothing), listen(w, bob, direct, nothing)
		second := w.Dial("bob", 2) // does not subscribe
		line := 0
		exchange := func(wantAtAlice, wantAtBob int, senders ...*client.Client) {
			t.Helper()
			time.Sleep(2 * time.Second)
			a, _ := atAlice.counts()
			b, _ := atBob.counts()
			for _, c := range senders {
				line++
				ok(t, c.SayLive(direct, fmt.Sprintf("line %d from here", line)))
				time.Sleep(time.Second)
			}
			gotA, _ := atAlice.counts()
			gotB, _ := atBob.counts()
			if gotA-a != wantAtAlice || gotB-b != wantAtBob {
				t.Errorf("alice received %d ephemeral messages and bob %d, want %d and %d", gotA-a, gotB-b, wantAtAlice, wantAtBob)
			}
		}
		exchange(2, 2, alice, bob)
		ok(t, alice.Block(ctx, "", "bob"))
		exchange(1, 0, alice, bob, second)
		ok(t, alice.Unblock(ctx, "", "bob"))
		exchange(3, 3, alice, bob, second)

		ok(t, alice.Block(ctx, "", "bob"))
		ok(t, alice.Close())
		alerts := func(c *client.Client, text string) (n int) {
			simcluster.Say(t, c, client.Message{Room: team, Content: text, Detail: &client.Detail{Mentions: []string{"alice"}}})
			time.Sleep(8 * time.Second)
			for _, call := range hooks.Took() {
				if strings.HasPrefix(call, "/push") && strings.Contains(call, "to alice") {
					n++
				}
			}
			return n
		}
		if fromBob, fromCarol := alerts(bob, "from bob"), alerts(carol, "from carol"); fromBob != 0 || fromCarol != 1 {
			t.Errorf("alice got %d alerts for bob's mention, and %d for carol's", fromBob, fromCarol)
		}
		alice = w.Dial("alice", 0)
		if got, want := simcluster.Conversations(t, alice, "alice"), team+`: "from carol", 1 unread, 1 for them`; got != want {
			t.Errorf("alice's inbox has %s, want %s", got, want)
		}
		closeClients(alice, bob, second, carol)
		w.StopAll()
	})
}

func TestBlockListAccessAndLimit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, ctx := simcluster.NewWorld(t, "fra"), t.Context()
		w.Other = edge.Key{ID: "other-1", App: "other", Secret: []byte(strings.Repeat("o", 32))}
		w.Start("fra-1")
		time.Sleep(5 * time.Second)
		alice, bob, backend := w.Dial("alice", 0), w.Dial("bob", 0), w.AsServer()
		for other, code := range map[string]string{
			"": wire.CodeBadRequest, "alice": wire.CodeBadRequest, "a\x00b": wire.CodeBadRequest,
			strings.Repeat("x", room.NameBytes+1): wire.CodeBadRequest, "starling/reports": wire.CodeForbidden,
		} {
			if err := alice.Block(ctx, "", other); wire.Code(err) != code {
				t.Errorf("blocking %q: got %v, want %s", other, err, code)
			}
		}
		checkBlockAPI(t, w)
		_, listErr := bob.Blocks(ctx, "alice")
		for _, err := range []error{listErr, bob.Block(ctx, "alice", "carol"), bob.Unblock(ctx, "alice", "bob")} {
			if !errors.Is(err, client.ErrForbidden) {
				t.Errorf("bob uses alice's block list: got %v", err)
			}
		}
		if _, err := bob.History(ctx, client.InboxRoom("alice"), 0, 0); !errors.Is(err, client.ErrNotFound) {
			t.Errorf("bob reads alice's inbox: got %v", err)
		}

		// Users of another app have the same names, and nothing else in common.
		otherAlice, otherBob := w.DialOf(w.Other, "alice", 0), w.DialOf(w.Other, "bob", 0)
		simcluster.Say(t, otherBob, client.Message{Room: client.DirectRoom("alice", "bob"), Content: "hello"})
		ok(t, otherAlice.Unblock(ctx, "", "bob"))
		if ours, theirs := blockList(t, backend, "alice"), blockList(t, otherAlice, ""); ours != "bob" || theirs != "" {
			t.Errorf("the block lists are %q and, in the other app, %q", ours, theirs)
		}

		long := strings.Repeat("x", 100) // so that the list needs several pages
		var writes sync.WaitGroup
		for first := range 9 {
			writes.Go(func() {
				for i := first; i < room.MaxBlocks-1; i += 9 {
					if _, err := w.First().Parts.Router.SendWait(ctx, room.PutRecord("demo", "alice", room.RecordBlocks, fmt.Sprint(long, i), "blocked")); err != nil {
						t.Error(err)
					}
				}
			})
		}
		writes.Wait()
		if err := alice.Block(ctx, "", "dave"); !errors.Is(err, client.ErrTooMany) {
			t.Errorf("block %d: got %v", room.MaxBlocks+1, err)
		}
		simcluster.Say(t, backend, client.Message{Room: client.DirectRoom("alice", "dave"), Content: "not banned", ActAs: "dave"})
		ok(t, alice.Block(ctx, "", "bob"))
		ok(t, alice.Unblock(ctx, "", "bob"))
		ok(t, alice.Block(ctx, "", "dave"))
		if users := strings.Fields(blockList(t, alice, "")); len(users) != room.MaxBlocks || !slices.IsSorted(users) || users[0] != "dave" {
			t.Errorf("the list has %d users, sorted: %t", len(users), slices.IsSorted(users))
		}
		closeClients(alice, bob, backend, otherAlice, otherBob)
		w.StopAll()
	})
}

// checkBlockAPI uses the HTTP API, and leaves bob on alice's block list.
func checkBlockAPI(t *testing.T, w *simcluster.World) {
	ctx, b := t.Context(), w.Backend(w.Key, simcluster.Server, 0)
	defer b.HTTP.CloseIdleConnections()
	blocks, began := apiv1.NewBlockServiceClient(b.HTTP, b.URL), time.Now().Truncate(time.Millisecond)
	for _, other := range []string{"bob", "carol"} {
		if r, err := blocks.BlockUser(ctx, &apiv1.BlockUserRequest{User: "alice", Other: other}); !r.GetChanged() {
			t.Errorf("BlockUser: got %v, %v", r, err)
		}
	}
	for _, want := range []bool{true, false} {
		if r, err := blocks.UnblockUser(ctx, &apiv1.UnblockUserRequest{User: "alice", Other: "carol"}); err != nil || r.Changed != want {
			t.Errorf("UnblockUser: got %v, %v; want changed = %t", r, err, want)
		}
	}
	list, err := blocks.ListBlocks(ctx, &apiv1.ListBlocksRequest{User: "alice"})
	if ok(t, err); len(list.Blocks) != 1 || list.Blocks[0].User != "bob" || list.Blocks[0].Since.AsTime().Before(began) || list.NextPageToken != "" {
		t.Errorf("ListBlocks: got %v", list)
	}

	export, err := b.ExportUser(ctx, &apiv1.ExportUserRequest{User: "alice"})
	isBlock := func(m *apiv1.Message) bool { return m.Kind == apiv1.Kind_KIND_BAN && m.Subject == "bob" }
	if !slices.ContainsFunc(export.GetMessages(), isBlock) {
		t.Errorf("alice's export lacks the block: %v, %v", export, err)
	}

	_, err = b.HidePresence(ctx, &apiv1.HidePresenceRequest{User: "alice", RoomsOnly: true})
	ok(t, err)
	if p, err := b.GetPresence(ctx, &apiv1.GetPresenceRequest{User: "alice"}); !p.GetRoomsOnly() || p.GetHidden() {
		t.Errorf("GetPresence: got %v, %v", p, err)
	}
	if _, err := b.HidePresence(ctx, &apiv1.HidePresenceRequest{User: "alice", RoomsOnly: true, Undo: true}); simcluster.CodeOf(err) != "invalid_argument/bad_request" {
		t.Errorf("HidePresence with undo and rooms_only: got %v", err)
	}
}
