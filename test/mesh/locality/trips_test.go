package locality_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func TestRoundTrips(t *testing.T) {
	// One node in Singapore has a replica of the global group, and Sydney has none.
	pops := []simcluster.PoP{pop("fra", 1), pop("iad", 1), pop("sin", 3), pop("syd", 1)}
	inDeployment(t, pops, func(t *testing.T, d deployment) {
		w := settledWorld(d, "fra", "iad", "sin")
		defer w.hangUp()
		for _, node := range d.NodesIn("sin") {
			w.expectFirstMessage(node, "sin", rtt("sin", "fra")+rtt("fra", "iad"))
		}
		w.expectFirstMessage(d.NodesIn("syd")[0], "syd", rtt("syd", "sin")+rtt("syd", "fra")+rtt("fra", "iad"))
		w.expectTravellersLists(d.NodesIn("sin")[0], d.NodesIn("iad")[0])
	})
}

func TestRoundTripsFarFromGlobalGroup(t *testing.T) {
	pops := []simcluster.PoP{pop("fra", 1), pop("lhr", 1), pop("iad", 1), pop("sin", 1)}
	inDeployment(t, pops, func(t *testing.T, d deployment) {
		w := settledWorld(d, "fra", "iad", "lhr")
		defer w.hangUp()
		w.expectFirstMessage(d.NodesIn("sin")[0], "sin", 2*rtt("sin", "fra")+rtt("fra", "lhr"))

		simcluster.Say(t, w.connect("bo", "fra-1"), client.Message{Room: client.DirectRoom("bo", "kai"), Content: "lunch?"})
		w.connect("kai", "fra-1")
		time.Sleep(5 * time.Second)
		w.MoveDemoRoom(client.InboxRoom("kai"), "fra")
		w.expectTrips("the first list", rtt("sin", "fra"), listIs(w.connect("kai", "sin-1"), "1 lunch?"))
	})
}

// settledWorld waits until each PoP has a group, and only one with voters in the given regions creates rooms.
func settledWorld(d deployment, globalVoters ...string) *world {
	d.Await(fmt.Sprint("a settled global group in ", globalVoters), 5*time.Minute, func() bool {
		c := d.First().Parts.Cluster
		places, err := c.State().Places("demo", "any")
		ok(d.T, err)
		var regions []string
		for _, node := range c.Replicas(places[0]).Voters {
			regions = append(regions, d.Peers[d.PeerIndex(node)].Region)
		}
		slices.Sort(regions)
		isGlobal := c.HasGlobalGroups() && len(places) == 1
		return isGlobal && slices.Equal(regions, globalVoters) && slices.Equal(c.RoomRegions(), c.StoringRegions())
	})
	time.Sleep(5 * time.Second)
	return &world{World: d.World}
}

func (w *world) expectTrips(what string, trips time.Duration, action func(context.Context) error) {
	w.T.Helper()
	d := took(w.T, what, action)
	if w.T.Logf("%s took %v", what, d); d > trips+near {
		w.T.Errorf("%s should take about %v", what, trips)
	}
}

// expectFirstMessage sends to a new conversation only after it has loaded it and subscribed.
func (w *world) expectFirstMessage(node, region string, trips time.Duration) {
	ann, bo := w.connect("ann-"+node, node), w.connect("bo-"+node, node)
	w.awaitIn(region, client.InboxRoom(ann.User()), client.InboxRoom(bo.User()))
	direct := client.DirectRoom(ann.User(), bo.User())
	var events *client.Follow
	w.expectTrips("a first message at "+node, trips, func(ctx context.Context) error {
		page, err := ann.Messages(ctx, direct, client.Range{Newest: true})
		ok(w.T, err)
		events, err = ann.Follow(w.T.Context(), direct, page.Head)
		ok(w.T, err)
		return send(ann, direct)(ctx)
	})
	took(w.T, "its delivery", func(ctx context.Context) error { _, err := events.Next(ctx); return err })
}

func (w *world) expectTravellersLists(sin, iad string) {
	mei, wei, server := w.connect("mei", sin), w.connect("wei", sin), w.backend()
	say := func(room, user, text string) {
		simcluster.Say(w.T, server, client.Message{Room: room, Content: text, ActAs: user})
		time.Sleep(2 * time.Second)
	}
	create := func(room string) {
		simcluster.Say(w.T, server, client.Message{Room: room, Kind: client.KindCreate, Access: client.AccessGroup, ActAs: "mei"})
		for _, user := range []string{"wei", "troll"} {
			simcluster.Say(w.T, server, client.Message{Room: room, Kind: client.KindJoin, ActAs: user})
		}
		say(room, "wei", "hi")
		say(room, "troll", "boo")
	}
	direct := client.DirectRoom("mei", "wei")
	simcluster.Say(w.T, wei, client.Message{Room: direct, Content: "lunch?"})
	ok(w.T, mei.Block(w.T.Context(), "", "troll"))
	create("~sin/team")
	w.awaitIn("sin", direct, client.InboxRoom("mei"))
	w.MoveDemoRoom(direct, "sin") // the pins keep them from following a new user
	w.MoveDemoRoom(client.InboxRoom("mei"), "sin")
	time.Sleep(2 * time.Second)
	mei, trip := w.connect("mei", iad), rtt("iad", "sin")
	w.expectTrips("the first list", trip, listIs(mei, "1 lunch?, 1 hi"))
	w.expectTrips("a linearizable list", trip, listIs(mei, "1 lunch?, 1 hi", client.Linearizable()))

	for _, region := range []string{"fra", "sin"} { // only the texts from Frankfurt may leave their region
		only := []string{region}
		simcluster.OperateFirst(w.World, admin.AddGroups, admin.AddGroupsArgs{ID: "group-" + region, Region: region, Count: 1, Allow: only})
		simcluster.OperateFirst(w.World, admin.PutRule, admin.PutRuleArgs{
			ID: "rule-" + region, App: "demo", Pattern: region + "/*", Homes: region, Allow: only, Transit: region == "fra",
		})
		time.Sleep(5 * time.Second)
		server = w.backendAt(map[string]string{"fra": w.Peers[0].ID, "sin": sin}[region])
		create(region + "/vault")
	}
	w.expectTrips("the first list with a third region", trip+rtt("iad", "fra"), listIs(mei, "1 lunch?, 1 hi, 1 , 1 hi"))
	say("fra/vault", "wei", "news")
	w.expectTrips("the next list", trip, listIs(mei, "1 lunch?, 2 news, 1 , 1 hi"))
	ok(w.T, mei.Unblock(w.T.Context(), "", "troll"))
	time.Sleep(time.Second)
	took(w.T, "the list without the block", listIs(mei, "1 lunch?, 3 news, 2 , 2 boo"))
	page, err := mei.Messages(w.T.Context(), "fra/vault", client.Range{Newest: true})
	ok(w.T, err)
	_, err = mei.Read(w.T.Context(), "mei", page.Events[len(page.Events)-1])
	ok(w.T, err)
	took(w.T, "the list after a read mark", listIs(mei, "1 lunch?, 0 news, 2 , 2 boo", client.Linearizable()))
}

func (w *world) backendAt(node string) *client.Client {
	w.ActAs = "*"
	defer func() { w.ActAs = "" }()
	return w.connect("server", node)
}

// listIs compares the unread counts and previews of the conversations with messages, in the order of their IDs.
func listIs(c *client.Client, want string, options ...client.HistoryOption) func(context.Context) error {
	return func(ctx context.Context) error {
		page, err := c.Messages(ctx, client.InboxRoom(c.User()), client.Range{Newest: true}, append(options, client.Derived())...)
		if err != nil {
			return err
		}
		list := simcluster.EntriesOf(page.Events)
		slices.SortFunc(list, func(a, b client.Conversation) int { return strings.Compare(a.Room, b.Room) })
		var entries []string
		for _, e := range list {
			if e.Last != nil {
				entries = append(entries, fmt.Sprintf("%d %s%s", e.Unread, e.Last.Text, simcluster.StaleMark(e.Stale)))
			}
		}
		if got := strings.Join(entries, ", "); got != want {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return nil
	}
}
