package messaging_test

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/testseed"
)

// modelMessage is the model's record of a message.
type modelMessage struct {
	room, user, text string
	seq              uint64
	time, expires    time.Time
	recalled, pinned bool
	thread           bool
	hiddenFrom       []string
}

// searchModel changes a cluster at random and keeps a plain list of what it should contain.
type searchModel struct {
	*simcluster.World
	rng      *rand.Rand
	backend  *client.Client
	clients  map[string]*client.Client
	rooms    []string
	readers  map[string][]string // by room
	messages []*modelMessage
	hits     int
}

var modelUsers = []string{"alice", "bob", "carol"}

// word returns one of 300 words. A few are frequent, and most are absent from most blocks.
func (m *searchModel) word() string { return fmt.Sprintf("w%03dx", m.rng.IntN(1+m.rng.IntN(300))) }

func (m *searchModel) text() string { return m.word() + " " + m.word() + " " + m.word() }

func pickOne[T any](rng *rand.Rand, from []T) T { return from[rng.IntN(len(from))] }

func (m *searchModel) publish(message client.Message) client.Ack {
	m.T.Helper()
	ctx, cancel := context.WithTimeout(m.T.Context(), time.Minute)
	defer cancel()
	ack, err := m.backend.Publish(ctx, message)
	ok(m.T, err)
	return ack
}

func (m *searchModel) send() {
	name := pickOne(m.rng, m.rooms)
	sent := &modelMessage{room: name, user: pickOne(m.rng, m.readers[name]), text: m.text()}
	detail := new(client.Detail)
	if parent := m.live(); parent != nil && parent.room == name && !parent.thread {
		detail.Thread, sent.thread = parent.seq, true
	} else if m.rng.IntN(20) == 0 {
		detail.TTL = time.Second
	}
	ack := m.publish(client.Message{Room: name, ActAs: sent.user, Content: sent.text, Detail: detail})
	if sent.seq, sent.time = ack.Seq, ack.Time; detail.TTL > 0 {
		sent.expires = ack.Time.Add(detail.TTL)
	}
	m.messages = append(m.messages, sent)
}

// live returns a random message that its author can still change, or nil.
func (m *searchModel) live() *modelMessage {
	if len(m.messages) == 0 {
		return nil
	}
	if old := pickOne(m.rng, m.messages); !old.recalled && old.expires.IsZero() && slices.Contains(m.readers[old.room], old.user) {
		return old
	}
	return nil
}

// change edits, recalls, pins or hides a message. It returns a query that the change affects.
func (m *searchModel) change() string {
	old := m.live()
	if old == nil {
		return m.word()
	}
	change := client.Message{Room: old.room, ActAs: old.user, Detail: &client.Detail{Target: old.seq}}
	switch n := m.rng.IntN(6); {
	case n == 0:
		change.Kind, old.recalled = client.KindRecall, true
		change.ActAs = "" // the author may not delete an old message
	case n == 1:
		change.Kind, change.Detail.Undo, old.pinned = client.KindPin, old.pinned, !old.pinned
		change.ActAs = "" // a plain member may not pin
		m.publish(change)
		return "is:pinned"
	case n == 2:
		user := pickOne(m.rng, m.readers[old.room])
		change = client.Hiding(user, old.seq, client.Event{Room: old.room, Seq: old.seq, Uncounted: old.seq})
		change.ActAs, old.hiddenFrom = user, append(old.hiddenFrom, user)
	default:
		old.text = m.text()
		change.Kind, change.Content = client.KindEdit, old.text
	}
	m.publish(change)
	return pickOne(m.rng, strings.Fields(old.text))
}

// toggleMember kicks a user from a group room, or lets them in.
func (m *searchModel) toggleMember(name, user string) {
	if i := slices.Index(m.readers[name], user); i >= 0 {
		m.publish(client.Message{Room: name, Kind: client.KindKick, Detail: &client.Detail{Subject: user}})
		m.readers[name] = slices.Delete(m.readers[name], i, i+1)
		return
	}
	m.publish(client.Message{Room: name, Kind: client.KindInvite, Detail: &client.Detail{Subject: user}})
	m.publish(client.Message{Room: name, Kind: client.KindJoin, ActAs: user})
	m.readers[name] = append(m.readers[name], user)
}

func (m *searchModel) query() string {
	return pickOne(m.rng, []string{
		m.word(), m.word() + " " + m.word(), m.word()[:3] + "* -" + m.word(), m.word() + " from:" + pickOne(m.rng, modelUsers),
		m.word() + " in:" + pickOne(m.rng, m.rooms), "w00* is:thread", "w01* is:dm", `"` + pickOne(m.rng, m.messages).text[6:] + `"`,
	})
}

// matches evaluates a query with string operations only. All words have the same form, so a substring is a word.
func (e *modelMessage) matches(query string) bool {
	if phrase, quoted := strings.CutPrefix(query, `"`); quoted {
		return strings.Contains(e.text, strings.TrimSuffix(phrase, `"`))
	}
	for part := range strings.FieldsSeq(query) {
		part, negated := strings.CutPrefix(part, "-")
		is := strings.Contains(e.text, strings.TrimSuffix(part, "*")) || part == "from:"+e.user || part == "in:"+e.room ||
			part == "is:pinned" && e.pinned || part == "is:thread" && e.thread || part == "is:dm" && strings.HasPrefix(e.room, "dm/")
		if is == negated {
			return false
		}
	}
	return true
}

// compare checks one search of a user, or of the backend, which it reads in pages of a random size.
func (m *searchModel) compare(user, query string) {
	m.T.Helper()
	visible := slices.DeleteFunc(slices.Clone(m.messages), func(e *modelMessage) bool {
		return e.recalled || !e.expires.IsZero() || !e.matches(query) || user != "" && (!slices.Contains(m.readers[e.room], user) || slices.Contains(e.hiddenFrom, user))
	})
	slices.SortFunc(visible, func(a, b *modelMessage) int {
		return cmp.Or(b.time.Compare(a.time), cmp.Compare(b.room, a.room), cmp.Compare(b.seq, a.seq))
	})
	var want, got []string
	for _, e := range visible {
		want = append(want, fmt.Sprint(e.room, " ", e.seq, " ", e.text))
	}
	// With two blocks per page, a search can take a hundred pages of several round trips each.
	ctx, cancel := context.WithTimeout(m.T.Context(), 10*time.Minute)
	defer cancel()
	s := client.Search{Query: query, Limit: 3 + m.rng.IntN(60), Linearizable: m.rng.IntN(2) == 0}
	for more := true; more; more = s.Cursor != "" {
		result, err := m.clients[user].Search(ctx, s)
		if err != nil || len(result.Unreachable) > 0 {
			m.T.Fatalf("%q searches %+v: unreachable %v, %v", user, s, result.Unreachable, err)
		}
		for _, hit := range result.Hits {
			got = append(got, fmt.Sprint(hit.Room, " ", hit.Seq, " ", hit.Content))
		}
		s.Cursor = result.Cursor
	}
	if m.hits += len(got); !slices.Equal(got, want) {
		m.T.Fatalf("%q searches %q and finds\n%s\nwant\n%s", user, query, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func newSearchModel(t *testing.T) *searchModel {
	w := simcluster.NewWorld(t, "fra", "iad", "sin", "gru")
	w.Before = func(s *simcluster.NodeSetup) { s.SearchBlocks, s.SnapshotEvery = 2, 64 }
	for _, p := range w.Peers {
		w.Start(p.ID)
	}
	time.Sleep(5 * time.Second) // wait for node discovery
	direct := client.DirectRoom("alice", "bob")
	m := &searchModel{
		World: w, rng: testseed.Rand(t), rooms: []string{"team", "crew", "lobby", direct},
		readers: map[string][]string{"lobby": modelUsers, direct: {"alice", "bob"}},
		clients: map[string]*client.Client{"alice": w.Dial("alice", 0, 1), "bob": w.Dial("bob", 3, 2), "carol": w.Dial("carol", 1, 2)},
	}
	w.ActAs = "*"
	m.backend = w.Dial("shop", 2, 0)
	m.clients[""] = m.backend
	for _, name := range m.rooms[:2] {
		_, err := m.backend.Create(t.Context(), name, client.AccessGroup)
		ok(t, err)
		for _, user := range modelUsers {
			m.toggleMember(name, user)
		}
	}
	return m
}

func (m *searchModel) close() {
	for _, c := range m.clients {
		_ = c.Close()
	}
	m.StopAll()
}

// Searches return exactly what a plain list of the messages predicts, while messages are edited,
// recalled, pinned and hidden, users are kicked, rooms move and nodes restart.
func TestSearchEqualsModel(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newSearchModel(t)
		defer m.close()
		for round := range 8 {
			for range 50 {
				m.send()
			}
			m.toggleMember(pickOne(m.rng, m.rooms[:2]), pickOne(m.rng, modelUsers[1:]))
			var down string
			if round%4 == 3 {
				down = pickOne(m.rng, m.Peers).ID
				m.Kill(down, 100)
				time.Sleep(5 * time.Second)
			}
			var queries []string
			for range 10 {
				queries = append(queries, m.change(), m.query())
			}
			if down != "" {
				m.Start(down)
			} else if round%2 == 1 {
				_, err := (&simcluster.Story{World: m.World}).MoveTo(pickOne(m.rng, m.rooms), pickOne(m.rng, m.Peers).Region)
				ok(t, err)
			}
			time.Sleep(5 * time.Second) // inboxes and followers catch up, and TTLs end
			for _, query := range queries {
				m.compare(pickOne(m.rng, append([]string{""}, modelUsers...)), query)
			}
		}
		var skipped float64
		for _, r := range m.Nodes {
			skipped += simcluster.Value(t, simcluster.Scrape(r.Node), `starling_search_blocks_total{result="skipped"}`)
		}
		if t.Logf("%d hits, %v blocks skipped", m.hits, skipped); m.hits < 100 || skipped < 100 {
			t.Error("the searches found too little, or used no filters")
		}
	})
}
