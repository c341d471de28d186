package locality_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// TestSydneyRoundTrips keeps what a user waits for at the most remote PoP of the reference deployment.
func TestSydneyRoundTrips(t *testing.T) {
	pops := simcluster.TenPoPs
	if simcluster.UnderRace { // it allows too few goroutines
		pops = []simcluster.PoP{pop("fra", 1), pop("lhr", 1), pop("iad", 1), pop("gru", 1), pop("syd", 1)}
	}
	inDeployment(t, pops, func(t *testing.T, d deployment) {
		w := &world{World: d.World}
		defer w.hangUp()
		time.Sleep(30 * time.Second) // until the leaders have settled
		ann := w.connect("ann", "syd-1")
		w.moveIn("syd", "kim", "Kim Harbour")
		w.moveIn("gru", "rui", "Rui Prado")
		w.awaitIn("syd", client.InboxRoom("ann"))
		rui := w.connect("rui", "gru-1")
		simcluster.Say(t, rui, client.Message{Room: "~gru/news", Kind: client.KindCreate, Access: client.AccessMembers})
		for _, user := range []string{"kim", "rui"} {
			mention := &client.Detail{Mentions: []string{user}}
			simcluster.Say(t, rui, client.Message{Room: "~gru/news", Content: "delivery for @" + user, Detail: mention})
		}
		time.Sleep(5 * time.Second)

		trip := w.farthestGroup("syd")
		t.Logf("the farthest group is %v away", trip)
		w.expectTrips("searching everything", trip, finds(ann, "delivery", "delivery for @rui", "delivery for @kim"))
		w.expectTrips("searching for a neighbor's name", trip, finds(ann, "harbour", "delivery for @kim"))
		w.expectTrips("searching for a distant user's name", 2*trip, finds(ann, "prado", "delivery for @rui"))
		w.expectTrips("finding a colleague", trip, findsUsers(ann, "prad", "rui"))
		w.expectTrips("browsing channels", trip, func(ctx context.Context) error {
			page, err := admin.Channels.Call(ctx, ann, admin.ChannelsArgs{})
			listed := slices.ContainsFunc(page.Channels, func(c admin.Channel) bool { return c.Room == "~gru/news" })
			return cmp.Or(err, unless(listed && !page.Incomplete, "got %+v", page))
		})

		toLeader, commit := w.creationTrips("syd")
		w.expectTrips("a new direct chat", toLeader+commit, opensAndSends(ann, client.DirectRoom("ann", "kim")))
		w.expectTrips("a new group", toLeader+commit, func(ctx context.Context) error {
			create := client.Message{Room: "crew", Kind: client.KindCreate, Access: client.AccessGroup}
			ann.Send(ctx, create, func(client.Ack, error) {}) // without it, the message is refused
			return send(ann, "crew")(ctx)
		})
		// Plain text leaves its node only after the leader has said that the room is not encrypted.
		w.set("e2ee=yes")
		time.Sleep(2 * time.Second)
		w.expectTrips("a new plain chat in an app with encryption", 2*(toLeader+commit),
			opensAndSends(ann, client.DirectRoom("ann", "rui")))
	})
}

// A follower that is nearer than its leader answers only while it keeps up, and only if it can know that
// it must.
func TestNearerFollowerMustKeepUp(t *testing.T) {
	t.Parallel()
	for level, trip := range map[int]time.Duration{
		int(directory.LevelRelease06): rtt("syd", "lhr"), int(directory.LevelRelease07): rtt("syd", "iad"),
	} {
		prepare := func(w *world) {
			w.MaxFeatureLevel = level
			w.also(func(n *simcluster.NodeSetup) { n.Config.NoForwarding = true })
		}
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			inWorld(t, []string{"fra", "iad", "lhr", "syd"}, prepare, func(t *testing.T, w *world) {
				time.Sleep(time.Minute) // until the regions have borrowed their voters
				w.SetProfileSetting("user_search=users")
				w.expectNoStaleReads(trip)
			})
		})
	}
}

func (w *world) expectNoStaleReads(trip time.Duration) {
	const plans = "~lhr/plans"
	t, ann, server := w.T, w.connect("ann", "syd-1"), w.backendAt("lhr-1")
	w.moveIn("lhr", "rui", "Rui Prado")
	simcluster.Say(t, server, client.Message{Room: plans, Kind: client.KindCreate, Access: client.AccessGroup})
	simcluster.Say(t, server, client.Message{Room: plans, Kind: client.KindJoin, ActAs: "ann"})
	simcluster.Say(t, server, client.Message{Room: plans, Content: "gate 42"})
	time.Sleep(5 * time.Second)
	query := "42 in:" + plans // a number is nobody's name
	if d := took(t, "a member's search", finds(ann, query, "gate 42")); d < trip || d > trip+near {
		t.Errorf("a member's search took %v, want %v", d, trip)
	}

	w.Net.Cut([]string{w.Host("iad-1")}, []string{w.Host("lhr-1")})
	_, err := server.Room(plans).Kick(t.Context(), "ann")
	ok(t, err)
	_, err = server.SetProfile(t.Context(), "rui", client.ProfileUpdate{Name: new("Rui Costa")})
	ok(t, err)
	time.Sleep(2 * time.Second)
	took(t, "a former member's search", finds(ann, query))
	took(t, "finding a renamed user", findsUsers(ann, "costa", "rui"))
}

// moveIn gives a user a name, and an inbox in a region.
func (w *world) moveIn(region, user, name string) {
	_, err := w.connect(user, region+"-1").SetProfile(w.T.Context(), "", client.ProfileUpdate{Name: &name})
	ok(w.T, err)
	w.awaitIn(region, client.InboxRoom(user))
}

// tripsTo returns the round trips from a region to some nodes, shortest first.
func (w *world) tripsTo(from string, nodes []string) (trips []time.Duration) {
	for _, node := range nodes {
		trips = append(trips, rtt(from, w.Peers[w.PeerIndex(node)].Region))
	}
	slices.Sort(trips)
	return trips
}

// farthestGroup returns the round trip in which a region reaches some replica of every group.
func (w *world) farthestGroup(from string) (trip time.Duration) {
	for _, group := range w.First().Parts.Cluster.GroupsOf("demo") {
		replicas := w.First().Parts.Cluster.Replicas(group)
		trip = max(trip, w.tripsTo(from, slices.Concat(replicas.Voters, replicas.Learners))[0])
	}
	return trip
}

// creationTrips returns the round trips to the leader that creates rooms, and from there to its quorum.
func (w *world) creationTrips(from string) (toLeader, commit time.Duration) {
	group, err := w.First().Directory().Locate("demo", "any")
	ok(w.T, err)
	voters := w.First().Parts.Cluster.Replicas(group).Voters
	leader, err := w.Nodes[voters[0]].Node.Parts.Router.Leader(group)
	ok(w.T, err)
	region := w.Peers[w.PeerIndex(leader)].Region
	return rtt(from, region), w.tripsTo(region, voters)[1]
}

func finds(c *client.Client, query string, want ...string) func(context.Context) error {
	return func(ctx context.Context) error {
		result, err := c.Search(ctx, client.Search{Query: query})
		var got []string
		for _, hit := range result.Hits {
			got = append(got, hit.Content)
		}
		complete := len(result.Unreachable) == 0
		return cmp.Or(err, unless(slices.Equal(got, want) && complete, "got %q without %v", got, result.Unreachable))
	}
}

func findsUsers(c *client.Client, text, want string) func(context.Context) error {
	return func(ctx context.Context) error {
		page, err := c.ListUsers(ctx, client.UserQuery{Text: text})
		var got []string
		for _, p := range page.Users {
			got = append(got, p.User)
		}
		return cmp.Or(err, unless(strings.Join(got, " ") == want, "got %q", got))
	}
}

// opensAndSends does what the chat page does: it loads a room and subscribes, and a send waits for neither.
func opensAndSends(c *client.Client, room string) func(context.Context) error {
	return func(ctx context.Context) error {
		sent := make(chan error, 1)
		go func() { sent <- send(c, room)(ctx) }()
		page, err := c.Messages(ctx, room, client.Range{Newest: true})
		if err != nil {
			return err
		}
		events, err := c.Follow(ctx, room, page.Head)
		if err != nil {
			return err
		}
		defer events.Close()
		return <-sent
	}
}
