package mesh_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// confided is a text that must not leak. It is incompressible, so that it can be found on disks.
const confided = "dGhlIHNlY3JldCBvZiBib2I"

// atOneNode runs a test with two users on a single-node mesh.
func atOneNode(t *testing.T, test func(t *testing.T, w *world, alice, bob *client.Client)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "iad")
		w.survive = geo.SurviveNone
		w.start("iad-1")
		defer w.stopAll()
		alice, bob := w.dial("alice", 0), w.dial("bob", 0)
		defer alice.Close()
		defer bob.Close()
		test(t, w, alice, bob)
	})
}

// askAs queries the first node as the given peer.
func (w *world) askAs(p relay.Peer, what string, args ...string) (string, error) {
	answer, err := w.first().Asked(w.t.Context(), p, &wire.Query{What: what, Args: args})
	return string(answer), err
}

func setTo(room, key, value string) client.Message {
	return client.Message{Room: room, Kind: client.KindSet, Content: value, Detail: &client.Detail{Key: key}}
}

func TestReportsShowTextsToWhoMayRead(t *testing.T) {
	atOneNode(t, func(t *testing.T, w *world, alice, _ *client.Client) {
		dm := client.DirectRoom("alice", "bob")
		say(t, alice, client.Message{Room: dm, Content: confided})
		for _, lacks := range []grant.Scope{grant.Read, 0} {
			for _, q := range [][]string{{"reports.add", dm, "1", "spam", ""}, {"reports"}, {"reports.close", "2", "done", "carol"}} {
				answer, err := w.askAs(relay.Peer{App: "demo", User: "bot" + lacks.String(), ActAs: true, Lacks: lacks}, q[0], q[1:]...)
				if err != nil || strings.Contains(answer, confided) != (lacks == 0) {
					t.Errorf("%s by a key that lacks %q: %s, %v", q[0], lacks, answer, err)
				}
			}
		}
	})
}

func TestHoldIsNotForOwners(t *testing.T) {
	atOneNode(t, func(t *testing.T, w *world, alice, _ *client.Client) {
		server := w.dial(stewardName, 0)
		defer server.Close()
		_, err := alice.Create(t.Context(), "team", client.AccessGroup)
		ok(t, err)
		for _, value := range []string{"court", ""} {
			if _, err := alice.Publish(t.Context(), setTo("team", "hold", value)); wire.Code(err) != wire.CodeForbidden {
				t.Fatalf("the owner sets hold to %q: %v", value, err)
			}
			say(t, server, setTo("team", "hold", value))
		}
	})
}

func TestDemotedHearsNoMore(t *testing.T) {
	atOneNode(t, func(t *testing.T, _ *world, alice, bob *client.Client) {
		appoint := func(role client.Role) {
			say(t, alice, client.Message{Room: "staff", Kind: client.KindAppoint, Detail: &client.Detail{Subject: "bob", Role: role}})
		}
		_, err := alice.Create(t.Context(), "staff", client.AccessMembers)
		ok(t, err)
		say(t, bob, client.Message{Room: "staff", Kind: client.KindJoin})
		appoint(client.RoleModerator)
		say(t, alice, setTo("staff", "needs.read", "moderator"))
		f, err := bob.Follow(t.Context(), "staff", 0)
		ok(t, err)
		heard(t, f)
		appoint(client.RoleMember)
		say(t, alice, client.Message{Room: "staff", Content: confided})
		if texts := heard(t, f); len(texts) != 1 {
			t.Errorf("bob is demoted, and hears %q", texts)
		}
		appoint(client.RoleModerator)
		if texts := heard(t, f); len(texts) != 2 {
			t.Errorf("bob may read again, and hears %q", texts)
		}
	})
}

// heard returns the contents of the events received within ten seconds.
func heard(t *testing.T, f *client.Follow) (texts []string) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	for {
		e, err := f.Next(ctx)
		if err != nil {
			return texts
		}
		texts = append(texts, e.Content)
	}
}

// File requests give a non-member the same response before and after a group room is created.
func TestFilesTellOfNoGroup(t *testing.T) {
	atOneNode(t, func(t *testing.T, w *world, alice, _ *client.Client) {
		say(t, alice, client.Message{Room: "lobby", Content: "the mesh is ready"})
		w.other.App, w.other.ID, w.other.Secret = "closed", "closed-1", []byte(strings.Repeat("i", 33))
		_, err := operating{w}.Query(t.Context(), "apps.adopt", "id", `{"name":"closed","homes":["iad"],"keys":[{"id":"closed-1","secret":"`+strings.Repeat("aWlp", 11)+`"}]}`)
		ok(t, err)
		owner := w.dialOf(w.other, "mia", 0)
		defer owner.Close()
		asks := func(user string) string {
			p, file := relay.Peer{App: "closed", User: user}, strings.Repeat("a", 64)
			_, shown := w.askAs(p, "files.show", "team", file)
			_, begun := w.askAs(p, "upload.begin", "team", "name", "1", file)
			return fmt.Sprint(shown, "; ", begun)
		}
		before := asks("eve")
		_, err = owner.Create(t.Context(), "team", client.AccessGroup)
		ok(t, err)
		if after := asks("eve"); after != before || asks("mia") == before {
			t.Errorf("without the group: %s\nwith it: %s\nto its owner: %s", before, after, asks("mia"))
		}
	})
}
