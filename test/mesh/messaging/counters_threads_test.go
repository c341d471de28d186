package messaging_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/testseed"
)

// threadedMessage is a message in the model of a room with threads.
type threadedMessage struct {
	seq                 uint64
	root                *threadedMessage
	author              string
	mentions            []string
	alsoInRoom, deleted bool

	// Of a root: whether it has had a reply, each follower's read marker, and who has unfollowed.
	started    bool
	followers  map[string]uint64
	unfollowed map[string]bool
}

// threadedRoom applies random operations to a room and to its model.
type threadedRoom struct {
	*simcluster.PushWorld
	name         string
	direct       bool
	users        []string
	messages     []*threadedMessage
	joined, read map[string]uint64 // joined has only members
}

func (r *threadedRoom) follow(root *threadedMessage, user string, read uint64) {
	if _, member := r.joined[user]; member && root.followers[user] == 0 {
		root.followers[user] = read
	}
}

func (r *threadedRoom) post(m *threadedMessage) {
	d := &client.Detail{Mentions: m.mentions, AlsoInRoom: m.alsoInRoom}
	root := m.root
	if root != nil {
		d.Thread = root.seq
	}
	m.seq, m.followers, m.unfollowed = r.As(m.author, client.Message{Room: r.name, Content: "text", Detail: d}), map[string]uint64{}, map[string]bool{}
	if r.messages = append(r.messages, m); root == nil {
		return
	}
	for _, user := range r.users {
		involved := r.direct || user == root.author || slices.Contains(root.mentions, user)
		if !root.started && involved && !root.unfollowed[user] && r.joined[user] < root.seq || slices.Contains(m.mentions, user) {
			r.follow(root, user, m.seq-1)
		}
	}
	root.started, root.followers[m.author] = true, m.seq
}

func (r *threadedRoom) step(random *rand.Rand) {
	user := r.users[random.IntN(len(r.users))]
	if _, member := r.joined[user]; !member {
		r.joined[user] = r.As(user, client.Message{Room: r.name, Kind: client.KindJoin})
		return
	}
	m := &threadedMessage{author: user}
	if random.IntN(4) == 0 {
		m.mentions = []string{r.users[random.IntN(len(r.users))]}
	}
	if len(r.messages) == 0 {
		r.post(m)
		return
	}
	target := r.messages[len(r.messages)-1-random.IntN(min(len(r.messages), 8))]
	switch op, root := random.IntN(20), cmp.Or(target.root, target); {
	case op < 2 || root.deleted:
		r.post(m)
	case op < 4 && !target.deleted:
		r.As("", client.Message{Room: r.name, Kind: client.KindRecall, Detail: &client.Detail{Target: target.seq}})
		target.deleted = true
	case op < 6:
		_, err := r.Server.MarkThreadRead(r.T.Context(), user, r.name, root.seq, target.seq)
		if ok(r.T, err); root.followers[user] > 0 {
			root.followers[user] = max(root.followers[user], target.seq)
		}
	case op == 6:
		e, err := r.Server.Said(r.T.Context(), r.name, target.seq)
		ok(r.T, err)
		r.As(user, client.ReadUpto(user, e))
		r.read[user] = max(r.read[user], target.seq)
	case op == 7:
		ack, err := r.Server.FollowThread(r.T.Context(), user, r.name, root.seq)
		ok(r.T, err)
		r.follow(root, user, ack.Seq)
	case op == 8:
		_, err := r.Server.UnfollowThread(r.T.Context(), user, r.name, root.seq)
		ok(r.T, err)
		root.followers[user], root.unfollowed[user] = 0, true
	case op == 9 && !r.direct:
		r.As(user, client.Message{Room: r.name, Kind: client.KindLeave})
		delete(r.joined, user)
		for _, m := range r.messages {
			delete(m.followers, user)
		}
	default:
		m.root, m.alsoInRoom = root, op == 10
		r.post(m)
	}
}

// recount returns the lines that a user's lists must have for the room, and its share of the badge.
func (r *threadedRoom) recount(user string) (lines []string, badge int) {
	if _, member := r.joined[user]; !member || r.direct && len(r.messages) == 0 {
		return nil, 0
	}
	messages, replies, unread := 0, 0, map[*threadedMessage]int{}
	for _, m := range r.messages {
		if m.deleted || m.author == user {
			continue
		}
		if (m.root == nil || m.alsoInRoom) && m.seq > max(r.joined[user], r.read[user]) {
			messages++
		}
		if root := m.root; root != nil && !root.deleted && root.followers[user] > 0 && m.seq > root.followers[user] {
			if unread[root]++; !m.alsoInRoom {
				replies++
			}
		}
	}
	for _, m := range r.messages {
		if m.followers[user] > 0 && !m.deleted {
			lines = append(lines, fmt.Sprintf("%s thread %d: %d", r.name, m.seq, unread[m]))
		}
	}
	return append(lines, fmt.Sprintf("%s: %d, and %d in %d threads", r.name, messages, replies, len(unread))), messages + replies
}

// listedCounts returns a user's conversations and threads in the form of threadedRoom.recount.
func listedCounts(w *simcluster.PushWorld, user string) (lines []string, badge int) {
	inbox, err := w.Server.Messages(w.T.Context(), client.InboxRoom(user), client.Range{Newest: true}, client.Linearizable())
	ok(w.T, err)
	for _, e := range inbox.Events {
		c := e.Detail.Conversation
		lines = append(lines, fmt.Sprintf("%s: %d, and %d in %d threads", c.Room, c.Unread, c.UnreadReplies, c.UnreadThreads))
	}
	previous := time.Now()
	for q := (client.ThreadQuery{Limit: 7}); ; {
		page, err := w.Server.Threads(w.T.Context(), user, q, client.Linearizable())
		ok(w.T, err)
		for _, t := range page.Threads {
			if t.LastTime.After(previous) {
				w.T.Errorf("thread %d of %s is listed after an older one", t.Seq, t.Room)
			}
			lines, previous = append(lines, fmt.Sprintf("%s thread %d: %d", t.Room, t.Seq, t.Unread)), t.LastTime
		}
		if q.PageToken = page.Next; page.Next == "" {
			return lines, inbox.Unread + inbox.UnreadReplies
		}
	}
}

// moveToOtherRegion moves a room between fra and iad.
func moveToOtherRegion(w *simcluster.PushWorld, name string) {
	from, err := w.First().GroupOf("demo", name)
	ok(w.T, err)
	args := []string{"demo", name, "fra", fmt.Sprint(from)}
	if g, _ := w.First().Directory().Group(from); g.Region == "fra" {
		args[2] = "iad"
	}
	for range 300 {
		var move starling.RoomMove
		if ok(w.T, w.Ask("iad-1", "rooms.move", &move, args...)); move.Moved {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	w.T.Fatalf("room %s does not move", name)
}

// Thread counts, conversation counts and badges equal a naive recount after any mix of sends,
// replies, deletions, reads, follows, leaves, node kills, and moves of rooms and inboxes.
func TestThreadCountersEqualRecount(t *testing.T) {
	random, rounds := rand.New(rand.NewPCG(testseed.Get(t), 43)), 6
	if os.Getenv("STARLING_LONG") != "" {
		rounds = 40
	}
	simcluster.InPushWorld(t, []string{"iad", "fra", "sin"}, nil, func(t *testing.T, w *simcluster.PushWorld) {
		_, err := w.Server.Create(t.Context(), "team", client.AccessGroup)
		ok(t, err)
		users := []string{"alice", "bob", "carol"}
		rooms := []*threadedRoom{
			{PushWorld: w, name: "team", users: users, joined: map[string]uint64{}, read: map[string]uint64{}},
			{PushWorld: w, name: client.DirectRoom("alice", "bob"), direct: true, users: users[:2], joined: map[string]uint64{"alice": 0, "bob": 0}, read: map[string]uint64{}},
		}
		for round := range rounds {
			for range 35 {
				rooms[random.IntN(3)/2].step(random)
			}
			// The last updates are still on their way.
			if node := w.Peers[round/2%3].ID; round%2 == 0 {
				w.Kill(node, random.IntN(101))
				w.Start(node)
			} else {
				moveToOtherRegion(w, []string{"team", client.InboxRoom("bob"), rooms[1].name}[round/2%3])
			}
			time.Sleep(20 * time.Second)
			for _, user := range users {
				team, teamBadge := rooms[0].recount(user)
				direct, directBadge := rooms[1].recount(user)
				got, badge := listedCounts(w, user)
				if got, want := simcluster.Sorted(got), simcluster.Sorted(append(team, direct...)); !slices.Equal(got, want) || badge != teamBadge+directBadge {
					t.Fatalf("round %d: %s has the badge %d and\n%s\nwant %d and\n%s", round, user, badge, strings.Join(got, "\n"), teamBadge+directBadge, strings.Join(want, "\n"))
				}
				t.Logf("round %d: %s has %d entries and the badge %d", round, user, len(got), badge)
			}
		}
	})
}
