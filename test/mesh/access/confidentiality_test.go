package access_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

func setTo(room, key, value string) client.Message {
	return client.Message{Room: room, Kind: client.KindSet, Content: value, Detail: &client.Detail{Key: key}}
}

func TestReportsShowTextsToWhoMayRead(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, _ *client.Client) {
		dm := client.DirectRoom("alice", "bob")
		simcluster.Say(t, alice, client.Message{Room: dm, Content: simcluster.Confided})
		for _, lacks := range []grant.Scope{grant.Read, 0} {
			for _, q := range [][]string{{"reports.add", dm, "1", "spam", ""}, {"reports"}, {"reports.close", "2", "done", "carol"}} {
				answer, err := w.AskAs(relay.Peer{App: "demo", User: "bot" + lacks.String(), ActAs: true, Lacks: lacks}, q[0], q[1:]...)
				if err != nil || strings.Contains(answer, simcluster.Confided) != (lacks == 0) {
					t.Errorf("%s by a key that lacks %q: %s, %v", q[0], lacks, answer, err)
				}
			}
		}
	})
}

func TestHoldIsNotForOwners(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, _ *client.Client) {
		server := w.Dial(simcluster.StewardName, 0)
		defer server.Close()
		_, err := alice.Create(t.Context(), "team", client.AccessGroup)
		ok(t, err)
		for _, value := range []string{"court", ""} {
			if _, err := alice.Publish(t.Context(), setTo("team", "hold", value)); wire.Code(err) != wire.CodeForbidden {
				t.Fatalf("the owner sets hold to %q: %v", value, err)
			}
			simcluster.Say(t, server, setTo("team", "hold", value))
		}
	})
}

func TestDemotedHearsNoMore(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, _ *simcluster.World, alice, bob *client.Client) {
		appoint := func(role client.Role) {
			simcluster.Say(t, alice, client.Message{Room: "staff", Kind: client.KindAppoint, Detail: &client.Detail{Subject: "bob", Role: role}})
		}
		_, err := alice.Create(t.Context(), "staff", client.AccessMembers)
		ok(t, err)
		simcluster.Say(t, bob, client.Message{Room: "staff", Kind: client.KindJoin})
		appoint(client.RoleModerator)
		simcluster.Say(t, alice, setTo("staff", "needs.read", "moderator"))
		f, err := bob.Follow(t.Context(), "staff", 0)
		ok(t, err)
		simcluster.Heard(t, f)
		appoint(client.RoleMember)
		simcluster.Say(t, alice, client.Message{Room: "staff", Content: simcluster.Confided})
		if texts := simcluster.Heard(t, f); len(texts) != 1 {
			t.Errorf("bob is demoted, and hears %q", texts)
		}
		appoint(client.RoleModerator)
		if texts := simcluster.Heard(t, f); len(texts) != 2 {
			t.Errorf("bob may read again, and hears %q", texts)
		}
	})
}

// File requests give a non-member the same response before and after a group room is created.
func TestFilesTellOfNoGroup(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, _ *client.Client) {
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "the mesh is ready"})
		w.Other.App, w.Other.ID, w.Other.Secret = "closed", "closed-1", []byte(strings.Repeat("i", 33))
		_, err := simcluster.Operating{World: w}.Query(t.Context(), "apps.adopt", "id", `{"name":"closed","homes":["iad"],"keys":[{"id":"closed-1","secret":"`+strings.Repeat("aWlp", 11)+`"}]}`)
		ok(t, err)
		owner := w.DialOf(w.Other, "mia", 0)
		defer owner.Close()
		asks := func(user string) string {
			p, file := relay.Peer{App: "closed", User: user}, strings.Repeat("a", 64)
			_, shown := w.AskAs(p, "files.show", "team", file)
			_, begun := w.AskAs(p, "upload.begin", "team", "name", "1", file)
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
