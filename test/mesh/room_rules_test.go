package mesh_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/wire"
)

// newRulesWorld returns one running node at the current feature level, and the app's backend.
func newRulesWorld(t *testing.T, before func(*nodeSetup)) (w *world, server *client.Client) {
	w = newWorld(t, "fra")
	w.before = before
	w.start("fra-1")
	t.Cleanup(w.stopAll)
	time.Sleep(10 * time.Second) // the level rises
	w.actAs = "*"
	server = w.connect("server", 0)
	w.actAs = ""
	return w, server
}

// connect is dial for a client that is closed when the test ends.
func (w *world) connect(user string, node int) *client.Client {
	c := w.dial(user, node)
	w.t.Cleanup(func() { _ = c.Close() })
	return c
}

// createGroup creates a group whose first member is its owner.
func createGroup(t *testing.T, server, owner *client.Client, room string, members ...string) {
	t.Helper()
	_, err := owner.Create(t.Context(), room, client.AccessGroup)
	ok(t, err)
	for _, user := range members {
		say(t, server, client.Message{Room: room, Kind: client.KindJoin, ActAs: user})
	}
}

func TestReservedRooms(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, server := newRulesWorld(t, nil)
		alice := w.connect("alice", 0)
		createGroup(t, server, alice, "order-1")
		for _, bad := range []string{"or*der", "a,,b", " a"} {
			if _, err := w.hook("apps.set", bad, "demo", "reserved_rooms="+bad); wire.Code(err) != wire.CodeBadRequest {
				t.Errorf("the pattern %q: %v", bad, err)
			}
		}
		for n, patterns := range []string{"order-*, support", "*"} {
			_, err := w.hook("apps.set", fmt.Sprint(n), "demo", "reserved_rooms="+patterns)
			ok(t, err)
			name := fmt.Sprint("order-2", n)
			if _, err := alice.Create(t.Context(), name, client.AccessGroup); wire.Code(err) != wire.CodeForbidden {
				t.Errorf("%s: a user creates %s: %v", patterns, name, err)
			}
			for _, m := range []client.Message{
				{Room: name, Content: "the app is open"}, {Room: name, Kind: client.KindJoin}, {Room: name, Kind: client.KindCreate},
				{Room: "support", Content: "hello"}, {Room: "order-1", Kind: client.KindDelete},
			} {
				if _, err := alice.Publish(t.Context(), m); err == nil {
					t.Errorf("%s: a user's %v to %s succeeded", patterns, m.Kind, m.Room)
				}
			}
			say(t, alice, client.Later("alice", client.Message{Room: name, Content: "scheduled"}, time.Now().Add(time.Second)))
			time.Sleep(5 * time.Second)
			_, err = server.Create(t.Context(), name, client.AccessOpen)
			ok(t, err)
			say(t, alice, client.Message{Room: name, Content: "it exists now"})
			say(t, alice, client.Message{Room: client.DirectRoom("alice", name), Content: "direct rooms are exempt"})
		}
		say(t, server, client.Message{Room: "order-1", Kind: client.KindDelete})
	})
}

func TestBackendLearnsThatUserIsNoMember(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, server := newRulesWorld(t, nil)
		createGroup(t, server, w.connect("alice", 0), "team")
		_, err := server.Publish(t.Context(), client.Message{Room: "team", ActAs: "eve", Content: "hello"})
		if wire.Code(err) != wire.CodeNotFound || !strings.Contains(err.Error(), `"eve" is not a member`) {
			t.Errorf("the backend gets %v", err)
		}
		_, err = w.connect("eve", 0).Publish(t.Context(), client.Message{Room: "team", Content: "hello"})
		if wire.Code(err) != wire.CodeNotFound || strings.Contains(err.Error(), "member") {
			t.Errorf("the user gets %v", err)
		}
	})
}

// The rules that need options in commands apply only once the feature level has risen.
func TestRoomRulesFollowFeatureLevel(t *testing.T) {
	t.Parallel()
	for held, want := range map[bool]string{false: "1 mentions, 1 reactions, bob is owner", true: "0 mentions, 2 reactions, bob is member"} {
		synctest.Test(t, func(t *testing.T) {
			w, server := newRulesWorld(t, func(n *nodeSetup) {
				if held {
					n.Config.MaxFeatureLevel = 1
				}
			})
			alice, bob := w.connect("alice", 0), w.connect("bob", 0)
			createGroup(t, server, alice, "team", "bob")
			seq := say(t, alice, client.Message{Room: "team", Content: "plese", Detail: &client.Detail{Mentions: []string{"bob"}}})
			say(t, alice, client.Message{Room: "team", Kind: client.KindEdit, Content: "please", Detail: &client.Detail{Target: seq}})
			say(t, alice, client.Message{Room: "team", Kind: client.KindReact, Detail: &client.Detail{Target: seq, Key: "\u2764\ufe0f"}})
			say(t, bob, client.Message{Room: "team", Kind: client.KindReact, Detail: &client.Detail{Target: seq, Key: "\u2764"}})
			say(t, alice, client.Message{Room: "team", Kind: client.KindLeave})
			time.Sleep(5 * time.Second)

			page, err := bob.Messages(t.Context(), "team", client.Range{After: seq - 1, Limit: 1})
			ok(t, err)
			inbox, err := bob.Messages(t.Context(), client.InboxRoom("bob"), client.Range{Newest: true})
			ok(t, err)
			c := inbox.Events[0].Detail.Conversation
			if got := fmt.Sprintf("%d mentions, %d reactions, bob is %v", len(c.Mentions), len(page.Events[0].Fold.Reactions), c.Role); got != want {
				t.Errorf("level held %t: %s, want %s", held, got, want)
			}
			if _, err := w.hook("apps.set", "1", "demo", "reserved_rooms=*"); (wire.Code(err) == wire.CodeUnavailable) != held {
				t.Errorf("level held %t: reserving rooms gives %v", held, err)
			}
		})
	}
}

func TestRetryGetsFirstAckAfterFilterChange(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, _ := newRulesWorld(t, nil)
		alice := w.connect("alice", 0)
		filters := []directory.Hook{{Words: []string{"other"}}, {Words: []string{"darn"}, Mask: true}, {Words: []string{"darn"}}, {Words: []string{"other"}}}
		first := map[string]uint64{}
		for n, filter := range filters {
			filter.Name, filter.Kind = "rude", directory.Filter
			w.putHook(fmt.Sprint(n), filter)
			time.Sleep(time.Second)
			for id, seq := range first {
				if ack, err := alice.Publish(t.Context(), client.Message{Room: "lobby", ID: id, Content: "darn it"}); err != nil || ack.Seq != seq || !ack.Duplicate {
					t.Errorf("filter %d: the retry of %s gets %+v, %v; want seq %d", n, id, ack, err, seq)
				}
			}
			id := fmt.Sprint("first-under-", n)
			ack, err := alice.Publish(t.Context(), client.Message{Room: "lobby", ID: id, Content: "darn it"})
			if rejected := wire.Code(err) == wire.CodeRejected; rejected != (n == 2) {
				t.Fatalf("filter %d: a new message gets %v", n, err)
			} else if !rejected {
				first[id] = ack.Seq
			}
		}
	})
}

func TestNoAlertForOwnMessage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		heard := &pushes{}
		w, server := newRulesWorld(t, func(n *nodeSetup) { n.Env.Transport = heard })
		w.alert()
		time.Sleep(time.Second)
		direct := client.DirectRoom("alice", "bob")
		for _, m := range [][2]string{{"bob", "warm-up"}, {"bob", "question"}, {"alice", "answer"}} { // the last two are fanned out together
			say(t, server, client.Message{Room: direct, ActAs: m[0], Content: m[1]})
		}
		time.Sleep(10 * time.Second)
		alerts := strings.Join(slices.Sorted(slices.Values(heard.took())), "\n")
		if strings.Contains(alerts, "answer, to alice") || !strings.Contains(alerts, "answer, to bob") {
			t.Errorf("the alerts are:\n%s", alerts)
		}
	})
}
