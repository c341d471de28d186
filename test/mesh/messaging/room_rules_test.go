package messaging_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// newRulesWorld returns one running node at the current feature level, and the app's backend.
func newRulesWorld(t *testing.T, before func(*simcluster.NodeSetup)) (w *simcluster.World, server *client.Client) {
	w = simcluster.NewWorld(t, "fra")
	w.Before = before
	w.Start("fra-1")
	t.Cleanup(w.StopAll)
	time.Sleep(10 * time.Second) // the level rises
	w.ActAs = "*"
	server = connect(w, "server", 0)
	w.ActAs = ""
	return w, server
}

// connect is Dial for a client that is closed when the test ends.
func connect(w *simcluster.World, user string, node int) *client.Client {
	c := w.Dial(user, node)
	w.T.Cleanup(func() { _ = c.Close() })
	return c
}

func TestReservedRooms(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, server := newRulesWorld(t, nil)
		alice := connect(w, "alice", 0)
		simcluster.CreateGroup(t, server, alice, "order-1")
		for _, bad := range []string{"or*der", "a,,b", " a"} {
			if _, err := w.Hook("apps.set", bad, "demo", "reserved_rooms="+bad); wire.Code(err) != wire.CodeBadRequest {
				t.Errorf("the pattern %q: %v", bad, err)
			}
		}
		for n, patterns := range []string{"order-*, support", "*"} {
			_, err := w.Hook("apps.set", fmt.Sprint(n), "demo", "reserved_rooms="+patterns)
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
			simcluster.Say(t, alice, client.Later("alice", client.Message{Room: name, Content: "scheduled"}, time.Now().Add(time.Second)))
			time.Sleep(5 * time.Second)
			_, err = server.Create(t.Context(), name, client.AccessOpen)
			ok(t, err)
			simcluster.Say(t, alice, client.Message{Room: name, Content: "it exists now"})
			simcluster.Say(t, alice, client.Message{Room: client.DirectRoom("alice", name), Content: "direct rooms are exempt"})
		}
		simcluster.Say(t, server, client.Message{Room: "order-1", Kind: client.KindDelete})
	})
}

func TestBackendLearnsThatUserIsNoMember(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, server := newRulesWorld(t, nil)
		simcluster.CreateGroup(t, server, connect(w, "alice", 0), "team")
		_, err := server.Publish(t.Context(), client.Message{Room: "team", ActAs: "eve", Content: "hello"})
		if wire.Code(err) != wire.CodeNotFound || !strings.Contains(err.Error(), `"eve" is not a member`) {
			t.Errorf("the backend gets %v", err)
		}
		_, err = connect(w, "eve", 0).Publish(t.Context(), client.Message{Room: "team", Content: "hello"})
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
			w, server := newRulesWorld(t, func(n *simcluster.NodeSetup) {
				if held {
					n.Config.MaxFeatureLevel = 1
				}
			})
			alice, bob := connect(w, "alice", 0), connect(w, "bob", 0)
			simcluster.CreateGroup(t, server, alice, "team", "bob")
			seq := simcluster.Say(t, alice, client.Message{Room: "team", Content: "plese", Detail: &client.Detail{Mentions: []string{"bob"}}})
			simcluster.Say(t, alice, client.Message{Room: "team", Kind: client.KindEdit, Content: "please", Detail: &client.Detail{Target: seq}})
			simcluster.Say(t, alice, client.Message{Room: "team", Kind: client.KindReact, Detail: &client.Detail{Target: seq, Key: "\u2764\ufe0f"}})
			simcluster.Say(t, bob, client.Message{Room: "team", Kind: client.KindReact, Detail: &client.Detail{Target: seq, Key: "\u2764"}})
			simcluster.Say(t, alice, client.Message{Room: "team", Kind: client.KindLeave})
			time.Sleep(5 * time.Second)

			page, err := bob.Messages(t.Context(), "team", client.Range{After: seq - 1, Limit: 1})
			ok(t, err)
			inbox, err := bob.Messages(t.Context(), client.InboxRoom("bob"), client.Range{Newest: true})
			ok(t, err)
			c := inbox.Events[0].Detail.Conversation
			if got := fmt.Sprintf("%d mentions, %d reactions, bob is %v", len(c.Mentions), len(page.Events[0].Fold.Reactions), c.Role); got != want {
				t.Errorf("level held %t: %s, want %s", held, got, want)
			}
			if _, err := w.Hook("apps.set", "1", "demo", "reserved_rooms=*"); (wire.Code(err) == wire.CodeUnavailable) != held {
				t.Errorf("level held %t: reserving rooms gives %v", held, err)
			}
		})
	}
}

func TestRetryGetsFirstAckAfterFilterChange(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, _ := newRulesWorld(t, nil)
		alice := connect(w, "alice", 0)
		filters := []directory.Hook{{Words: []string{"other"}}, {Words: []string{"darn"}, Mask: true}, {Words: []string{"darn"}}, {Words: []string{"other"}}}
		first := map[string]uint64{}
		for n, filter := range filters {
			filter.Name, filter.Kind = "rude", directory.Filter
			w.PutHook(fmt.Sprint(n), filter)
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
		heard := &simcluster.Pushes{}
		w, server := newRulesWorld(t, func(n *simcluster.NodeSetup) { n.Env.Transport = heard })
		w.Alert()
		time.Sleep(time.Second)
		direct := client.DirectRoom("alice", "bob")
		for _, m := range [][2]string{{"bob", "warm-up"}, {"bob", "question"}, {"alice", "answer"}} { // the last two are fanned out together
			simcluster.Say(t, server, client.Message{Room: direct, ActAs: m[0], Content: m[1]})
		}
		time.Sleep(10 * time.Second)
		alerts := strings.Join(slices.Sorted(slices.Values(heard.Took())), "\n")
		if strings.Contains(alerts, "answer, to alice") || !strings.Contains(alerts, "answer, to bob") {
			t.Errorf("the alerts are:\n%s", alerts)
		}
	})
}

// Commands such as "users import" make a request for each user.
func TestRequestRateSparesBackends(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, _ := newRulesWorld(t, func(s *simcluster.NodeSetup) { s.Config.Limits = starling.Production })
		for actAs, want := range map[string]string{"": wire.CodeRateLimited, "*": ""} {
			token, err := edge.Mint(w.Key, edge.Claims{User: "ann", ActAs: actAs, Expires: time.Now().Add(time.Minute)})
			ok(t, err)
			asker, code := w.Asker(&wire.Hello{Token: token}), ""
			for i := 0; i < 3000 && code == ""; i++ {
				read := &wire.Frame{Body: &wire.Frame_History{History: &wire.History{Room: "none"}}}
				code = asker.Ask(read).GetError().GetCode()
			}
			_ = asker.Conn.CloseWithError(0, "")
			if code != want {
				t.Errorf("with act_as %q, the requests end with %q, want %q", actAs, code, want)
			}
		}
	})
}
