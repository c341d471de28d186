package room

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// foldModel is a reference model that derives message state from the events alone.
type foldModel struct {
	messages  map[uint64]*post
	reactions map[uint64]Event
}

func newFoldModel() *foldModel { return &foldModel{map[uint64]*post{}, map[uint64]Event{}} }

type post struct {
	user, text         string
	gone, pinned       bool
	versions           int
	edited             int64
	reactions          map[string][]string // users
	thread             uint64
	replies            []uint64
	mentions, repliers []string
}

func (n *foldModel) observe(e Event) {
	d := e.Detail
	if d == nil {
		d = &Detail{}
	}
	p := n.messages[d.Target]
	switch e.Kind {
	case Message, Action:
		n.messages[e.Seq] = &post{user: e.User, text: e.Content, thread: d.Thread, reactions: map[string][]string{}, mentions: d.Mentions}
		if root := n.messages[d.Thread]; root != nil {
			root.replies = append(root.replies, e.Seq)
			if !slices.Contains(root.repliers, e.User) && len(root.repliers) < RepliersNamed {
				root.repliers = append(root.repliers, e.User)
			}
		}
	case Edit:
		p.text, p.edited, p.mentions = e.Content, e.TS, d.Mentions
		p.versions++
	case Recall:
		for seq := d.Target; seq <= max(d.Target, d.Upto); seq++ {
			if r := n.reactions[seq]; d.Undo && r.User == d.Subject {
				for key := range n.messages[r.Detail.Target].reactions {
					n.observe(Event{Kind: React, User: r.User, Detail: &Detail{Target: r.Detail.Target, Key: key, Undo: true}})
				}
			}
			if d.Undo || d.Key != "" {
				continue
			}
			if p := n.messages[seq]; p != nil && !p.gone && (d.Subject == "" || d.Subject == p.user) {
				p.gone, p.pinned, p.text, p.reactions, p.edited, p.mentions = true, false, "", map[string][]string{}, 0, nil
			}
		}
	case React:
		n.reactions[e.Seq] = e
		users := slices.DeleteFunc(p.reactions[d.Key], func(u string) bool { return u == e.User })
		if !d.Undo {
			users = append(users, e.User)
		}
		if p.reactions[d.Key] = users; len(users) == 0 {
			delete(p.reactions, d.Key)
		}
	case Pin:
		p.pinned = !d.Undo
	}
}

// check compares the store with the model.
func (n *foldModel) check(t *testing.T, s Reader, decode func([]byte) (Event, error), id ID, reader string) {
	t.Helper()
	state, _ := Load(s, id)
	pins, messages := 0, 0
	for last := uint64(0); last < state.Head; {
		var folded []Said
		folded, _, last = History(s, decode, id, Range{After: last, Limit: 10_000, Bytes: 1 << 30, Reader: reader})
		for i := range folded {
			if p := n.messages[folded[i].Seq]; p != nil {
				messages++
				pins += n.compare(t, s, id, &folded[i], p, reader)
			}
		}
	}
	for _, p := range n.messages {
		if p.thread == 0 {
			messages--
		}
	}
	if messages != 0 || int(state.Pins) < pins {
		t.Fatalf("%d messages too many, %d pins of %d", messages, state.Pins, pins)
	}
}

// compare checks one message against the model, and returns 1 if it is pinned.
func (n *foldModel) compare(t *testing.T, s Reader, id ID, is *Said, p *post, reader string) (pins int) {
	t.Helper()
	below := 0
	for _, seq := range p.replies {
		if !n.messages[seq].gone {
			below++
		}
	}
	mine, reacted := 0, map[Reacted]bool{}
	for key, users := range p.reactions {
		if slices.Contains(users, reader) {
			mine++
		}
		for _, user := range users {
			reacted[Reacted{user, key}] = true
		}
	}
	for _, r := range is.Reactions {
		if int(r.Count) != len(p.reactions[r.Key]) {
			t.Fatalf("message %d has %v, and %v", is.Seq, is.Reactions, p.reactions)
		}
	}
	if len(reacted) > 0 {
		for _, r := range Reactions(s, id, is.Seq, Reacted{}, len(reacted)+1) {
			if !reacted[r] {
				t.Fatalf("message %d has %v, and should have %v", is.Seq, r, p.reactions)
			}
			delete(reacted, r)
		}
		if len(reacted) > 0 {
			t.Fatalf("message %d lacks the reactions %v", is.Seq, reacted)
		}
	}
	if p.pinned {
		pins++
	}
	var mentions []string
	if is.Detail != nil {
		mentions = is.Detail.Mentions
	}
	got := fmt.Sprintf("%s %q gone %v pinned %v, %d versions, at %d, %d reactions, mine %d, %d below, of %q, to %q", is.User, is.Content, is.Gone, is.Pinned > 0, is.Versions, is.Edited, len(is.Reactions), len(is.Mine), is.Replies, is.Repliers, mentions)
	want := fmt.Sprintf("%s %q gone %v pinned %v, %d versions, at %d, %d reactions, mine %d, %d below, of %q, to %q", p.user, p.text, p.gone, p.pinned, p.versions, p.edited, len(p.reactions), mine, below, p.repliers, p.mentions)
	if got != want {
		t.Fatalf("message %d is\n%s, and should be\n%s", is.Seq, got, want)
	}
	return pins
}

// randomChange returns a random command that is usually accepted.
func randomChange(r *rand.Rand, id ID, n, head int) Command {
	user := func() string { return fmt.Sprint("user", r.IntN(4)) }
	seq := uint64(max(1, head+1-r.IntN(20)))
	c := Command{ID: id, User: user(), ClientMsgID: fmt.Sprint(n, "-", r.IntN(1000)), Access: Open, Detail: &Detail{Target: seq}}
	switch r.IntN(13) {
	case 0, 1:
		c.Kind, c.Content = Edit, fmt.Sprint("text ", n)
		if r.IntN(3) == 0 {
			c.Detail.Mentions = []string{user()}
		}
	case 2:
		switch c.Kind = Recall; r.IntN(6) {
		case 0:
			c.Detail.Upto = seq + uint64(r.IntN(4))
		case 1:
			c.Detail.Upto, c.Detail.Subject, c.Rank = seq+uint64(r.IntN(4)), user(), Owner
		case 2:
			c.Detail.Upto, c.Detail.Subject, c.Detail.Undo, c.Rank = seq+uint64(r.IntN(20)), user(), true, Owner
		case 3:
			c.Detail.Upto, c.Detail.Subject, c.Detail.Key, c.Rank = seq+uint64(r.IntN(20)), user(), settingTitle, Owner
		}
	case 12:
		c.Kind, c.Content, c.Detail, c.Rank = Set, [...]string{"", "a title", "another"}[r.IntN(3)], &Detail{Key: settingTitle}, Owner
	case 3, 4, 5:
		c.Kind, c.Detail.Key, c.Detail.Undo = React, fmt.Sprint("r", r.IntN(3)), r.IntN(3) == 0
	case 6:
		c.Kind, c.Rank, c.Detail.Undo = Pin, Moderator, r.IntN(2) == 0
	case 7:
		c.Kind, c.Content, c.Detail = Message, fmt.Sprint("below ", n), &Detail{Thread: seq}
	case 8:
		c.Kind, c.Content, c.Detail = Message, fmt.Sprint("to ", n), &Detail{Mentions: []string{user()}, ReplyTo: seq}
	default:
		c.Kind, c.Content, c.Detail = Message, fmt.Sprint("words ", n), nil
	}
	return c
}

// Folds match the model after random changes, and a replay of the stripped events rebuilds them.
func TestFoldsAgainstEvents(t *testing.T) {
	id := ID{"a", "r"}
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 3))
		s, m := newMemory(), NewMachine(Config{Encode: encodeJSON, Decode: parseJSON})
		n, taken, head := newFoldModel(), map[Kind]int{}, 0
		for step := range 600 {
			c := randomChange(r, id, step, head)
			m.Apply(s, int64(1000+step), [][]byte{c.Append(nil)})
			for _, p := range m.Take() {
				taken[c.Kind]++
				head++
				n.observe(decodeJSON(t, p.Data))
			}
			if r.IntN(50) == 0 {
				m.Reset()
				n.check(t, s, parseJSON, id, "user1")
				if err := Check(s, id); err != nil {
					t.Fatal(err)
				}
			}
		}
		for _, k := range []Kind{Edit, Recall, React, Pin} {
			if taken[k] < 2 {
				t.Errorf("seed %d: %d times %v", seed, taken[k], k)
			}
		}
		checkReplay(t, s, id)
	}
}

// checkReplay rebuilds a room from its events, as a move does, and compares all keys.
func checkReplay(t *testing.T, s *memory, id ID) {
	t.Helper()
	again := replayRoom(t, s, id)
	was, is := keysOfRoom(s, id), keysOfRoom(again, id)
	for k := range was {
		if was[k] != is[k] {
			t.Errorf("%v: key %q is %q, but %q after replay", id, k, was[k], is[k])
		}
		delete(is, k)
	}
	if len(is) > 0 {
		t.Errorf("%v: replay added the keys %q", id, is)
	}
	if t.Failed() {
		t.FailNow()
	}
}

// keysOfRoom returns a room's keys and values, except the webhook and inbox backlogs.
func keysOfRoom(s *memory, id ID) map[string]string {
	all := map[string]string{}
	for k, v := range s.data {
		if k[0] != tableInboxBacklog && k[0] != tableWebhookBacklog && strings.HasPrefix(keyWithoutTable(k), string(appendKey(nil, 0, id)[1:])) {
			all[k] = string(v)
		}
	}
	return all
}

// replayRoom imports a room's events into a new store.
func replayRoom(t *testing.T, from *memory, id ID) *memory {
	t.Helper()
	s, m := newMemory(), NewMachine(Config{Encode: encodeJSON, Decode: parseJSON})
	state, _ := Load(from, id)
	p := Part{ID: id, Access: state.Access}
	for p.After < state.Head {
		p.Events = nil
		for _, b := range Read(from, id, p.After, 50, 1<<20) {
			p.Events = append(p.Events, decodeJSON(t, b))
		}
		c, _ := p.Command()
		r := m.Apply(s, 1, [][]byte{c.Append(nil)})[0].(Result)
		if r.Refusal != nil {
			t.Fatalf("%v after event %d: %v", id, p.After, r.Refusal)
		}
		p.After = r.Ack.Seq
	}
	if r := m.Apply(s, 1, [][]byte{Arrival(id, state).Append(nil)})[0].(Result); r.Refusal != nil {
		t.Fatalf("%v: %v", id, r.Refusal)
	}
	is, _ := Load(s, id)
	is.Stay = state.Stay // Arrive has incremented it
	s.Set(appendKey(nil, tableState, id), is.Append(nil))
	return s
}
