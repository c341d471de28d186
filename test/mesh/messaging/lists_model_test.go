package messaging_test

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/testseed"
	"github.com/starling-im/starling/room"
)

// listedMessage is a message in the model of conversation lists.
type listedMessage struct {
	seq          uint64
	root         *listedMessage
	author, text string
	mentions     []string // the users for whom it counts as a mention
	deleted      bool
}

// listedMember is what a user has done in a room.
type listedMember struct {
	in, muted    bool
	joined, read uint64
	hidden       uint64 // messages up to this seq
}

type listedRoom struct {
	name         string
	hidesHistory bool
	messages     []*listedMessage
	members      map[string]*listedMember
}

// entryOf computes a user's entry from all messages and marks.
func (r *listedRoom) entryOf(user string, blocksHost bool) client.Conversation {
	c, member := client.Conversation{Room: r.name}, r.members[user]
	for _, m := range r.messages {
		if m.deleted || m.root != nil && m.root.deleted || r.hidesHistory && m.seq < member.joined {
			continue
		}
		if blocksHost && m.author == "host" {
			continue
		}
		if m.root == nil && m.seq > member.hidden {
			c.Last = &client.Glimpse{Seq: m.seq, User: m.author, Text: m.text}
		}
		if m.seq <= max(member.joined, member.read) || m.author == user {
			continue
		}
		if m.root == nil {
			c.Unread++
		}
		if slices.Contains(m.mentions, user) {
			c.Mentions = append(c.Mentions, m.seq)
		}
	}
	return c
}

// listsSettle is longer than any delay of a list in a healthy cluster.
const listsSettle = 6 * time.Second

// The users of the model. bob also has a released client, and cat has no subscription.
var listUsers = []string{"ann", "bob", "cat", "dan"}

// listModel applies random operations to a cluster and to the model.
type listModel struct {
	*simcluster.World
	random  *rand.Rand
	server  *client.Client
	rooms   []*listedRoom
	blocked map[string]bool // the users who have blocked "host"
	derived bool            // the cluster has feature level 4

	devices map[string]*client.Client
	live    map[string]*simcluster.ListView
	stored  *simcluster.ListView
}

func newListModel(t *testing.T, seed uint64) *listModel {
	l := &listModel{
		World: simcluster.NewWorld(t, "fra", "fra", "fra", "sin", "iad"), random: rand.New(rand.NewPCG(seed, 1)),
		blocked: map[string]bool{}, devices: map[string]*client.Client{}, live: map[string]*simcluster.ListView{},
	}
	l.Survive, l.MaxFeatureLevel = geo.SurviveNode, 3 // most rooms have no replica on a user's node
	for _, p := range l.Peers {
		l.Start(p.ID)
	}
	t.Cleanup(l.StopAll)
	time.Sleep(10 * time.Second)
	l.server = connect(l.World, simcluster.StewardName, 0)
	for i, user := range listUsers {
		l.devices[user] = connect(l.World, user, i+1)
	}
	l.stored = simcluster.WatchStored(t.Context(), l.devices["bob"], "bob")
	l.addGroup("~fra/large", 120, false)
	l.addGroup("~sin/hundred", room.KeptMembers-len(listUsers), false) // it crosses that size in both directions
	l.addGroup("~iad/small", 0, true)
	for _, pair := range [][2]string{{"ann", "bob"}, {"cat", "dan"}} {
		r := &listedRoom{name: client.DirectRoom(pair[0], pair[1]), members: map[string]*listedMember{pair[0]: {in: true}, pair[1]: {in: true}}}
		l.rooms = append(l.rooms, r)
		l.send(r, pair[0], nil, nil)
	}
	return l
}

func (l *listModel) as(user string, m client.Message) uint64 {
	l.T.Helper()
	m.ActAs = user
	seq := simcluster.Say(l.T, l.server, m)
	l.T.Logf("%s %d: %s %v %+v", m.Room, seq, user, m.Kind, m.Detail)
	return seq
}

func (l *listModel) addGroup(name string, others int, hidesHistory bool) {
	r := &listedRoom{name: name, hidesHistory: hidesHistory, members: map[string]*listedMember{}}
	l.as("host", client.Message{Room: name, Kind: client.KindCreate, Access: client.AccessGroup})
	if hidesHistory {
		l.as("host", client.Message{Room: name, Kind: client.KindSet, Content: "joined", Detail: &client.Detail{Key: room.SettingHistory}})
	}
	simcluster.SayMany(l.T, l.server, others, func(i int) client.Message {
		return client.Message{Room: name, Kind: client.KindJoin, ActAs: fmt.Sprint("other", i)}
	})
	for _, user := range listUsers {
		r.members[user] = &listedMember{in: true, joined: l.as(user, client.Message{Room: name, Kind: client.KindJoin})}
	}
	l.rooms = append(l.rooms, r)
}

func (l *listModel) send(r *listedRoom, author string, root *listedMessage, d *client.Detail) *listedMessage {
	m := &listedMessage{author: author, root: root, text: fmt.Sprint("text ", len(r.messages))}
	m.seq = l.as(author, client.Message{Room: r.name, Content: m.text, Detail: d})
	for _, user := range listUsers {
		if d != nil && (d.Everyone != 0 || slices.Contains(d.Mentions, user)) && (author != "host" || !l.blocked[user]) {
			m.mentions = append(m.mentions, user)
		}
	}
	r.messages = append(r.messages, m)
	return m
}

// burst sends more messages than an inbox lists as its user's own.
func (l *listModel) burst(r *listedRoom, authors ...string) {
	const n = 700
	for _, author := range authors {
		if !r.members[author].in {
			l.rejoin(r, author)
		}
	}
	first := l.send(r, authors[0], nil, nil).seq
	simcluster.SayMany(l.T, l.server, n, func(i int) client.Message {
		m := &listedMessage{seq: first + uint64(i) + 1, author: authors[i%len(authors)], text: "burst"}
		r.messages = append(r.messages, m)
		return client.Message{Room: r.name, Content: m.text, ActAs: m.author}
	})
}

func (l *listModel) rejoin(r *listedRoom, user string) {
	r.members[user].in, r.members[user].joined = true, l.as(user, client.Message{Room: r.name, Kind: client.KindJoin})
}

func (l *listModel) step() {
	r := l.rooms[l.random.IntN(len(l.rooms))]
	users := slices.Sorted(maps.Keys(r.members))
	user, other := users[l.random.IntN(len(users))], users[l.random.IntN(len(users))]
	switch op := l.random.IntN(10); {
	case !r.members[user].in:
		l.rejoin(r, user)
	case op < 3 || len(r.messages) == 0:
		l.send(r, user, nil, nil)
	case op == 3:
		l.send(r, user, nil, &client.Detail{Mentions: []string{other}})
	case op < 7 || len(users) == 2:
		l.change(r, user, l.pick(r))
	default:
		l.changeGroup(r, user, l.pick(r))
	}
}

// pick returns a message, usually a recent one.
func (l *listModel) pick(r *listedRoom) *listedMessage {
	return r.messages[len(r.messages)-1-l.random.IntN(min(len(r.messages), []int{2, 5, 5, 600}[l.random.IntN(4)]))]
}

func (l *listModel) change(r *listedRoom, user string, m *listedMessage) {
	member := r.members[user]
	e, err := l.server.Said(l.T.Context(), r.name, m.seq)
	ok(l.T, err)
	switch op := l.random.IntN(9); {
	case op < 2:
		l.as(user, client.ReadUpto(user, e))
		member.read = max(member.read, m.seq)
	case op == 2:
		l.as(user, client.Hiding(user, 1, e))
		member.read, member.hidden = max(member.read, m.seq), max(member.hidden, m.seq)
	case op == 3:
		member.muted = !member.muted
		l.as(user, client.Marking(user, client.MarkArchived, client.Conversation{Room: r.name, Archived: member.muted}))
	case op == 4:
		l.send(r, user, nil, &client.Detail{TTL: time.Second}).deleted = true
		time.Sleep(3 * time.Second)
	case m.deleted:
	case op < 7:
		l.as("", client.Message{Room: r.name, Kind: client.KindRecall, Detail: &client.Detail{Target: m.seq}})
		m.deleted = true
	case m.author == "host", !r.members[m.author].in:
	case !r.hidesHistory || m.seq > r.members[m.author].joined: // an author who has rejoined cannot see it
		m.text, m.mentions = m.text+"+", []string{user}[:op%2]
		l.as(m.author, client.Message{Room: r.name, Kind: client.KindEdit, Content: m.text, Detail: &client.Detail{Target: m.seq, Mentions: m.mentions}})
	}
}

func (l *listModel) changeGroup(r *listedRoom, user string, m *listedMessage) {
	root := cmp.Or(m.root, m)
	switch op := l.random.IntN(8); {
	case op == 0:
		l.as("", client.Message{Room: r.name, Kind: client.KindKick, Detail: &client.Detail{Subject: user}})
		r.members[user].in, r.members[user].muted = false, false
		time.Sleep(listsSettle) // the inbox forgets the user's marks
	case op == 1:
		l.send(r, "host", nil, &client.Detail{Everyone: client.RoleMember})
	case !l.derived: // the rules below are exact only from feature level 4
	case op == 2:
		time.Sleep(listsSettle) // a block applies to the mentions that reach the inbox after it
		change := map[bool]func(context.Context, string, string) error{false: l.server.Block, true: l.server.Unblock}[l.blocked[user]]
		ok(l.T, change(l.T.Context(), user, "host"))
		l.blocked[user] = !l.blocked[user]
	case !root.deleted:
		reply := l.send(r, "host", root, &client.Detail{Thread: root.seq, Mentions: []string{user}})
		if op < 5 {
			time.Sleep(time.Duration(op%2) * listsSettle) // before and after the inbox has the reply
			l.readThread(r, user, reply)
		}
	}
}

func (l *listModel) readThread(r *listedRoom, user string, last *listedMessage) {
	l.T.Logf("%s reads the thread", user)
	_, err := l.server.MarkThreadRead(l.T.Context(), user, r.name, last.root.seq, last.seq)
	ok(l.T, err)
	for _, m := range r.messages {
		if m.root == last.root {
			m.mentions = slices.DeleteFunc(m.mentions, func(mentioned string) bool { return mentioned == user })
		}
	}
}

// compare checks every view of every list against the model.
func (l *listModel) compare(when string) {
	time.Sleep(listsSettle)
	for _, user := range listUsers {
		var want, stored []client.Conversation
		wantBadge := 0
		for _, r := range l.rooms {
			if member := r.members[user]; member != nil && member.in {
				stored = append(stored, r.entryOf(user, false)) // an inbox's events count blocked users
				if want = append(want, r.entryOf(user, l.blocked[user])); !member.muted {
					wantBadge += want[len(want)-1].Unread
				}
			}
		}
		check := func(view string, got, want []client.Conversation, badge int, rooms ...string) {
			if got, want := simcluster.DescribeList(got, rooms...), simcluster.DescribeList(want, rooms...); got != want || badge != wantBadge {
				l.T.Fatalf("%s, %s of %s has the badge %d and\n    %s\nwant %d and\n    %s", when, view, user, badge, got, wantBadge, want)
			}
		}
		if l.derived {
			got, badge := pagedList(l.T, l.devices[user], user, 2, client.Derived())
			check("the paged list", got, want, badge)
		}
		if v := l.live[user]; v != nil {
			check("the live list", v.Entries(), want, wantBadge)
		}
		if user == "bob" {
			check("the released subscription", l.stored.Entries(), stored, wantBadge, l.rooms[2].name, l.rooms[3].name)
		}
		if user == "bob" || user == "cat" && l.random.IntN(4) == 0 {
			got, badge := pagedList(l.T, l.devices[user], user, 0)
			check("the released page", got, want, badge)
		}
	}
}

func (l *listModel) run(when string) {
	for range 2 {
		for range 15 {
			l.step()
		}
		l.compare(when)
	}
}

func (l *listModel) upgrade() {
	l.MaxFeatureLevel = 0
	for _, p := range l.Peers {
		l.Stop(p.ID)
		l.Start(p.ID)
		time.Sleep(5 * time.Second)
		l.send(l.rooms[3], "bob", nil, nil)
		l.send(l.rooms[4], "cat", nil, nil)
	}
	time.Sleep(20 * time.Second)
	if level := l.First().Directory().Level(); level != directory.MaxLevel {
		l.T.Fatalf("the feature level is %d", level)
	}
	l.derived = true
	for _, user := range []string{"ann", "bob", "dan"} {
		l.live[user] = simcluster.WatchLive(l.T.Context(), l.devices[user], user)
	}
}

// Paged lists, live lists, released clients and badges all equal a recount of all messages and marks.
func TestListsEqualModel(t *testing.T) {
	t.Parallel()
	seed := testseed.Get(t)
	synctest.Test(t, func(t *testing.T) {
		l := newListModel(t, seed)
		l.run("at feature level 3")
		l.upgrade()
		l.compare("after the upgrade")
		l.run("at feature level 4")

		l.devices["dan"].Suspend()
		for _, r := range []*listedRoom{l.rooms[0], l.rooms[4], l.rooms[0], l.rooms[4]} {
			l.burst(r, "cat", "dan")
			l.step()
		}
		l.devices["dan"].Resume()
		l.run("after bursts and a reconnect")

		for name, region := range map[string]string{"~iad/small": "sin", "~sin/hundred": "fra", "inbox/ann": "iad", "inbox/bob": "sin", "inbox/dan": "fra"} {
			_, err := (&simcluster.Story{World: l.World}).MoveTo(name, region)
			ok(t, err)
		}
		l.run("after moves")

		l.Net.Cut([]string{l.Host("iad-1")}, []string{l.Host("fra-1"), l.Host("fra-2"), l.Host("fra-3"), l.Host("sin-1")})
		for _, r := range l.rooms[:3] {
			l.send(r, "host", nil, &client.Detail{Mentions: []string{"ann"}})
			time.Sleep(listsSettle)
			l.send(r, "host", nil, nil)
		}
		l.Net.Heal()
		time.Sleep(time.Minute)
		l.compare("after a cut")
		l.run("at the end")
	})
}
