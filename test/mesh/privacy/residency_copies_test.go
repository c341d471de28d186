package privacy_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// withEUGroup runs a test whose rooms start in iad. fra has a group that excludes iad.
func withEUGroup(t *testing.T, test func(w e2eeWorld)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &simcluster.HomesWorld{World: simcluster.NewWorld(t, "fra", "iad", "lhr")}
		defer w.Close()
		w.Survive = geo.SurviveNone
		w.StartAll()
		time.Sleep(5 * time.Second)
		w.Add("fra", "forbid=iad")
		ok(t, w.Put("*", "iad"))
		time.Sleep(2 * time.Second)
		test(e2eeWorld{w})
	})
}

func (w e2eeWorld) restrict(pattern string, flags ...string) {
	w.T.Helper()
	var rules []admin.RuleInfo
	args := append([]string{pattern, "demo", pattern, "fra", "first", "forbid=iad", "fewer-copies"}, flags...)
	ok(w.T, w.Ask("iad-1", "apps.rules.put", &rules, args...))
	time.Sleep(2 * time.Second)
}

func scheduled(user, name, text string) client.Message {
	later := &client.Detail{Until: time.Now().Add(5 * time.Second), Conversation: &client.Conversation{Room: name}}
	return client.Message{Room: "inbox/" + user, Kind: client.KindLater, Content: text, Detail: later}
}

func TestRestrictedInboxMayHoldAScheduledMessage(t *testing.T) {
	withEUGroup(t, func(w e2eeWorld) {
		w.restrict("eu/*")
		w.restrict("inbox/ann")
		ann, bob := w.SignIn(0, edge.Claims{User: "ann"}), w.SignIn(0, edge.Claims{User: "bob"})
		w.Say(ann, "eu/ward", "hello")
		w.expectCode(wire.CodeForbidden, errOf(bob.Publish(w.Soon(), scheduled("bob", "eu/ward", plainMarker))))
		w.restrict("inbox/cy", "transit") // iad would serve it
		cy := w.SignIn(0, edge.Claims{User: "cy"})
		w.expectCode(wire.CodeForbidden, errOf(cy.Publish(w.Soon(), scheduled("cy", "eu/ward", plainMarker))))
		w.Acked(bob.Publish(w.Soon(), scheduled("bob", "lobby", "unrestricted")))
		w.Acked(ann.Publish(w.Soon(), scheduled("ann", "eu/ward", plainMarker)))
		w.Expect("2", func() string { return fmt.Sprint(len(w.Events(ann, "eu/ward"))) })
		w.equal(w.Holds("iad-1", plainMarker), "[]")
	})
}

func TestReportShowsTheMessageThatItMayNotStore(t *testing.T) {
	withEUGroup(t, func(w e2eeWorld) {
		w.restrict("eu/*")
		ann := w.SignIn(0, edge.Claims{User: "ann"})
		seq := w.Say(ann, "eu/ward", plainMarker)
		ok(w.T, errOf(admin.AddReport.Call(w.Soon(), ann, admin.AddReportArgs{Room: "eu/ward", Seq: seq, Reason: "spam"})))
		listedAt := func(node int) string {
			page := simcluster.Query[admin.ReportsInfo](w.T, w.SignIn(node, simcluster.Server), admin.Reports.Name)
			return page.Reports[0].Reason + ":" + page.Reports[0].Text
		}
		w.equal(listedAt(0), "spam:"+plainMarker)
		w.equal(listedAt(1), "spam:")
		w.equal(w.Holds("iad-1", plainMarker), "[]")
		w.Acked(ann.Publish(w.Soon(), simcluster.Recalling("eu/ward", seq)))
		w.equal(listedAt(0), "spam:")
	})
}

// The node in lhr still locates the rooms in iad, from where they have moved to a restricted group.
func TestOutdatedLocationLeaksNothing(t *testing.T) {
	withEUGroup(t, func(w e2eeWorld) {
		ann := w.SignIn(2, edge.Claims{User: "ann"})
		w.Say(ann, "eu/a", "older than the rule")
		w.Say(ann, "eu/b", "older than the rule")
		old, err := w.First().GroupOf("demo", "eu/a")
		ok(w.T, err)
		w.restrict("eu/*")
		for _, name := range []string{"eu/a", "eu/b"} {
			w.MoveDemoRoom(name, "fra")
		}
		time.Sleep(time.Minute) // for the purge in iad
		for _, name := range []string{"eu/a", "eu/b"} {
			w.Nodes["lhr-1"].Node.Believe("demo", name, old)
		}
		w.Say(ann, "eu/a", plainMarker)
		w.expectCode(wire.CodeForbidden, errOf(ann.Publish(w.Soon(), scheduled("ann", "eu/b", plainMarker))))
		w.equal(w.Holds("iad-1", plainMarker), "[]")
	})
}
