package privacy_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// A user who reuses an erased user's ID does not get the messages sent to that user. Their sender does.
func TestNamesakeBeginsAnew(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, bob *client.Client) {
		dm := client.DirectRoom("alice", "bob")
		simcluster.Say(t, alice, client.Message{Room: dm, Content: simcluster.Confided})
		_, err := erase.User(t.Context(), simcluster.Operating{World: w}, "demo", "bob")
		ok(t, err)
		simcluster.Say(t, alice, client.Message{Room: dm, Content: "who are you?"})
		for c, first := range map[*client.Client]string{alice: simcluster.Confided, bob: ""} {
			page, err := c.History(t.Context(), dm, 0, 10)
			ok(t, err)
			f, err := c.Follow(t.Context(), dm, 0)
			ok(t, err)
			if texts := simcluster.Heard(t, f); page.Events[0].Content != first || !slices.Equal(texts, []string{first, "", "who are you?"}) {
				t.Errorf("who is to have %q reads %q, and hears %q", first, page.Events[0].Content, texts)
			}
		}
	})
}

// A user's recalled messages are still in the logs, although no room has anything left to erase.
func TestRecalledGoesWithItsUser(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, bob *client.Client) {
		n := simcluster.Say(t, bob, client.Message{Room: "lobby", Content: simcluster.Confided})
		simcluster.Say(t, bob, client.Message{Room: "lobby", Kind: client.KindRecall, Detail: &client.Detail{Target: n}})
		ok(t, errors.Join(alice.Close(), bob.Close()))
		_, err := erase.Said(t.Context(), simcluster.Operating{World: w}, "demo", "bob")
		ok(t, err)
		w.Stop("iad-1")
		w.Start("iad-1")
		w.SkipTime(time.Hour)
		time.Sleep(time.Minute)
		if where := w.Found(simcluster.Confided); len(where) > 0 {
			t.Errorf("it is still in %q", where)
		}
	})
}

func TestListOfErasedIsNotErased(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, _ *client.Client) {
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "hello"})
		_, err := erase.Said(t.Context(), simcluster.Operating{World: w}, "demo", "alice")
		ok(t, err)
		_, refused := w.AskAs(relay.Peer{App: "demo", User: "server", ActAs: true}, "users.forget", "", "starling/erased")
		list, err := simcluster.Operating{World: w}.Query(t.Context(), "users.erased", "demo")
		if wire.Code(refused) != wire.CodeForbidden || !strings.Contains(string(list), "alice") {
			t.Errorf("%v; the list is %s, %v", refused, list, err)
		}
	})
}

// unscrubbing is an operator who is interrupted before the purge from disk.
type unscrubbing struct{ simcluster.Operating }

func (u unscrubbing) Query(ctx context.Context, what string, args ...string) ([]byte, error) {
	if what == "groups.scrub" {
		return nil, wire.Errorf(wire.CodeForbidden, "interrupted")
	}
	return u.Operating.Query(ctx, what, args...)
}

// At feature level 2, where the caller removes the rooms: wherever an app's deletion is interrupted,
// no new app inherits its rooms, and removed data is purged from disk.
func TestDeletionOfAppIsInterrupted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "iad")
		w.Survive, w.MaxFeatureLevel = geo.SurviveNone, 2
		w.Start("iad-1")
		defer w.StopAll()
		bob := w.Dial("bob", 0)
		simcluster.Say(t, bob, client.Message{Room: "lobby", Content: simcluster.Confided})
		ok(t, bob.Close())
		o := simcluster.Operating{World: w}
		_, err := o.Query(t.Context(), "apps.delete", "1", "demo")
		ok(t, err)
		if _, err := o.Query(t.Context(), "apps.adopt", "2", `{"name":"demo","homes":["iad"]}`); wire.Code(err) != wire.CodeConflict {
			t.Errorf("a new app takes the name, and the rooms: %v", err)
		}
		if erase.AppOrdered(t.Context(), unscrubbing{o}, "demo") == nil {
			t.Error("it was not interrupted")
		}
		w.SkipTime(time.Hour)
		time.Sleep(time.Minute)
		if where := w.Found(simcluster.Confided); len(where) > 0 {
			t.Errorf("it is still in %q", where)
		}
		_, err = o.Query(t.Context(), "apps.adopt", "3", `{"name":"demo","homes":["iad"]}`)
		ok(t, err)
	})
}
