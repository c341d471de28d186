package push_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// inRegion runs a test on one region with the groups that it gets by default.
func inRegion(t *testing.T, nodes int, test func(*testing.T, *simcluster.PushWorld)) {
	prepare := func(w *simcluster.PushWorld) {
		w.Survive, w.Sync, w.NoLogs = geo.SurviveNode, false, true
		w.Before = func(n *simcluster.NodeSetup) {
			n.Env.Transport, n.Config.GroupsPerRegion = w.Providers, geo.GroupsFor(geo.SurviveNode, nodes)
		}
	}
	simcluster.InPushWorld(t, slices.Repeat([]string{"iad"}, nodes), prepare, test)
}

func connectAt(w *simcluster.PushWorld, user string, node int) *client.Client {
	w.Clients = append(w.Clients, w.Dial(user, node%len(w.Peers)))
	return w.Clients[len(w.Clients)-1]
}

func leaderOf(w *simcluster.PushWorld, name string) string {
	group, err := w.First().GroupOf("demo", name)
	ok(w.T, err)
	nodes := w.Running()
	return nodes[slices.IndexFunc(nodes, func(node string) bool { return w.Nodes[node].Node.Leads(group) })]
}

// await fails the test unless a condition holds within ten seconds.
func await(w *simcluster.PushWorld, what string, holds func() bool) {
	w.T.Helper()
	for end := time.Now().Add(10 * time.Second); !holds(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			w.T.Fatalf("timed out waiting for %s", what)
		}
	}
}

// person is a connected user with a live list, a subscribed group, and a friend who has only a phone.
type person struct {
	w                  *simcluster.PushWorld
	name, friend, team string
	node               string
	session            *client.Client
	list               *simcluster.ListView
	screen             *client.Follow
	phone              provider.Device
	last               client.Event // of the team
}

func newPerson(w *simcluster.PushWorld, i int) *person {
	p := &person{w: w, name: fmt.Sprint("user", i), friend: fmt.Sprint("friend", i), team: fmt.Sprint("team", i), node: w.Peers[i%len(w.Peers)].ID}
	members := []string{p.name}
	for j := range 19 {
		members = append(members, fmt.Sprint("member", i, "-", j))
	}
	simcluster.CreateGroup(w.T, w.Server, w.Server, p.team, members...)
	p.phone, p.session = w.Device(p.friend, provider.FCM), connectAt(w, p.name, i)
	p.list = simcluster.WatchLive(w.T.Context(), p.session, p.name)
	var err error
	p.screen, err = p.session.FollowFromHead(w.T.Context(), p.team)
	ok(w.T, err)
	return p
}

func (p *person) direct() string { return client.DirectRoom(p.name, p.friend) }

func (p *person) lists(name string, shows func(client.Conversation) bool) {
	await(p.w, "the list of "+p.name, func() bool {
		return slices.ContainsFunc(p.list.Entries(), func(c client.Conversation) bool { return c.Room == name && shows(c) })
	})
}

// An everydayAction returns when its user sees the result.
type everydayAction struct {
	name string
	do   func(*person)
	// writes returns the rooms whose leaders it needs.
	writes func(*person) []string
}

var everydayActions = []everydayAction{
	{"direct message with a push", func(p *person) {
		before := len(p.w.Providers.Received(p.phone))
		simcluster.Say(p.w.T, p.session, client.Message{Room: p.direct(), Content: "are you there?"})
		await(p.w, "a push", func() bool { return len(p.w.Providers.Received(p.phone)) > before })
	}, func(p *person) []string { return []string{p.direct(), client.InboxRoom(p.friend)} }},
	{"group message without devices", func(p *person) {
		seq := simcluster.Say(p.w.T, p.session, client.Message{Room: p.team, Content: "the gate closes at six"})
		var err error
		p.last, err = p.screen.Next(p.w.T.Context())
		ok(p.w.T, err)
		p.lists(p.team, func(c client.Conversation) bool { return c.Head >= seq })
	}, func(p *person) []string { return []string{p.team} }},
	{"read mark", func(p *person) {
		_, err := p.session.Read(p.w.T.Context(), p.name, p.last)
		ok(p.w.T, err)
		p.lists(p.team, func(c client.Conversation) bool { return c.Read >= p.last.Seq })
	}, func(p *person) []string { return []string{client.InboxRoom(p.name), p.team} }},
	{"first page of the list", func(p *person) {
		if list, _, err := p.session.Conversations(p.w.T.Context(), 0); err != nil || len(list) != 2 || list[0].Stale || list[1].Stale {
			p.w.T.Errorf("the list is %+v, %v", list, err)
		}
	}, nil},
	{"history", func(p *person) {
		if page, err := p.session.Messages(p.w.T.Context(), p.team, client.Range{Newest: true, Limit: 5}); err != nil || len(page.Events) == 0 {
			p.w.T.Errorf("the history is %+v, %v", page, err)
		}
	}, nil},
	{"search of a room", func(p *person) {
		if found, err := p.session.Search(p.w.T.Context(), client.Search{Query: "gate", Room: p.team, Limit: 1}); err != nil || len(found.Hits) == 0 {
			p.w.T.Errorf("the search returns %+v, %v", found, err)
		}
	}, nil},
	{"profile", func(p *person) {
		list, err := admin.Profiles.Call(p.w.T.Context(), p.session, admin.ProfilesArgs{Users: []string{p.friend}})
		if err != nil || len(list.Profiles) != 1 {
			p.w.T.Errorf("the profiles are %+v, %v", list, err)
		}
	}, nil},
	{"channel browser", func(p *person) {
		if page, err := admin.Channels.Call(p.w.T.Context(), p.session, admin.ChannelsArgs{}); err != nil || page.Incomplete {
			p.w.T.Errorf("the channels are %+v, %v", page, err)
		}
	}, nil},
}

// newPeople returns people who have done everything once.
func newPeople(w *simcluster.PushWorld, count int) (people []*person) {
	for i := range count {
		people = append(people, newPerson(w, i))
	}
	for _, action := range everydayActions {
		time.Sleep(time.Second)
		for _, p := range people {
			action.do(p)
		}
	}
	return people
}
