package room

import (
	"cmp"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// chatLine is a line of recorded chat.
type chatLine struct {
	T                      int64 // Unix milliseconds
	Room, From, Kind, Text string
}

// recorded holds the reference models of one room of the recording.
type recorded struct {
	*unreadModel
	posts *foldModel
}

// chat replays a recording, and adds random actions that the recording lacks.
type chat struct {
	*unread
	rooms   map[string]*recorded
	n       int
	changes map[Kind]int
	decoded map[string]Event // a cache, so that each event is decoded once
}

// TestChat replays a recorded chat with random edits, deletions, reactions, threads and reads. At
// fifty points it restarts the machine, and compares all messages and unread counts with the
// reference models.
//
// STARLING_CHAT names the recording; the default is an hour of #ubuntu, repeated. STARLING_SEED
// seeds the random actions.
func TestChat(t *testing.T) {
	seed, _ := strconv.ParseUint(cmp.Or(os.Getenv("STARLING_SEED"), "1"), 10, 64)
	lines := chatLines(t, os.Getenv("STARLING_CHAT"))
	r := rand.New(rand.NewPCG(seed, 7))
	c := &chat{unread: newUnread(t, r), rooms: map[string]*recorded{}, changes: map[Kind]int{}, decoded: map[string]Event{}}
	cuts := map[int]bool{len(lines) - 1: true}
	for len(cuts) < min(50, len(lines)) {
		cuts[r.IntN(len(lines))] = true
	}
	for n, l := range lines {
		c.playLine(l)
		if cuts[n] {
			c.restart()
			c.check(fmt.Sprintf("seed %d line %d", seed, n))
		}
	}
	large := 0
	for _, k := range c.rooms {
		checkReplay(t, c.store, k.id)
		if len(k.readers) > KeptMembers {
			large++
		}
	}
	t.Logf("seed %d: %d rooms, %d of them large, %d lines, changes %v; %d messages and %d mentions to be read were counted", seed, len(c.rooms), large, len(lines), c.changes, c.unread.unread, c.mentions)
	if large == 0 || c.unread.unread < 1000 || c.mentions < 100 || c.changes[Edit] < 10 || c.changes[Recall] < 10 || c.changes[React] < 10 || c.changes[Pin] < 10 {
		t.Error("the run exercised too few cases")
	}
}

// playLine applies one line of the recording, and possibly some random actions.
func (c *chat) playLine(l chatLine) {
	c.now = max(c.now, l.T)
	k := c.rooms[l.Room]
	if k == nil {
		k = &recorded{newUnreadModel(l.Room), newFoldModel()}
		c.rooms[l.Room] = k
		c.do(k, Command{User: l.From, Kind: Create, Access: Members})
		c.do(k, Command{User: l.From, Kind: Set, Content: Member.String(), Detail: &Detail{Key: "needs.everyone"}})
	}
	here := k.readers[l.From] != nil
	if !here && l.Kind != "leave" { // recordings miss some joins
		c.do(k, Command{User: l.From, Kind: Join})
	}
	switch l.Kind {
	case "leave":
		c.do(k, Command{User: l.From, Kind: Leave, Content: l.Text})
	case "message", "action":
		says := Command{User: l.From, Kind: map[string]Kind{"message": Message, "action": Action}[l.Kind], Content: l.Text, Detail: c.randomDetail(k, l.Text)}
		if !c.do(k, says) {
			c.t.Fatalf("%+v with %+v was refused", says, says.Detail)
		}
	}
	for c.r.IntN(3) == 0 {
		c.change(k)
	}
	if c.r.IntN(50) == 0 {
		if o, some := OwedOf(c.store, Inboxes, k.id); some {
			c.updateInboxesFor(c.t, o)
			c.machine.Take()
		}
	}
	if c.r.IntN(1000) == 0 {
		c.repeatUpdates(c.t, c.r, k.unreadModel)
	}
}

func (c *chat) do(k *recorded, command Command) (taken bool) {
	c.n++
	command.ID, command.ClientMsgID = k.id, fmt.Sprintf("%08d", c.n)
	e := c.submit(k.unreadModel, command)
	if e.Seq > 0 {
		k.posts.observe(e)
		c.changes[e.Kind]++
	}
	return e.Seq > 0
}

// recentEvent returns a random one of a room's last events.
func (c *chat) recentEvent(k *recorded, among int) *Event {
	return &k.events[len(k.events)-1-c.r.IntN(min(len(k.events), among))]
}

// randomDetail mentions the user named at the start of text, and sets other fields at random.
func (c *chat) randomDetail(k *recorded, text string) *Detail {
	d := &Detail{Silent: c.r.IntN(20) == 0}
	if end := strings.IndexAny(text, ":, "); end > 0 && k.readers[text[:end]] != nil {
		d.Mentions = []string{text[:end]}
	}
	switch e := c.recentEvent(k, 50); c.r.IntN(16) {
	case 0:
		d.ReplyTo = e.Seq
	case 1:
		if p := k.posts.messages[e.Seq]; p != nil && !p.gone && p.thread == 0 {
			d.Thread = e.Seq
		}
	case 2:
		if c.r.IntN(100) == 0 && len(k.readers) <= CalledMembers {
			d.Everyone = Member
		}
	}
	if len(d.append(nil)) == 0 {
		return nil
	}
	return d
}

// change applies a random change to a recent message, or marks it as read.
func (c *chat) change(k *recorded) {
	e, who := c.recentEvent(k, 100), c.recentEvent(k, 5000).User
	d := &Detail{Target: e.Seq}
	switch c.r.IntN(12) {
	case 0, 1:
		if c.r.IntN(3) > 0 && k.readers[who] != nil {
			d.Mentions = []string{who}
		}
		c.do(k, Command{User: e.User, Kind: Edit, Content: e.Content + ", I mean", Detail: d})
	case 2:
		c.do(k, Command{User: e.User, Kind: Recall, Detail: d})
	case 3:
		if d.Upto = e.Seq + uint64(c.r.IntN(5)); c.r.IntN(2) == 0 {
			d.Subject = e.User
		}
		c.do(k, Command{User: who, Kind: Recall, Rank: Owner, Detail: d})
	case 4:
		d.Undo = c.r.IntN(2) == 0
		c.do(k, Command{User: who, Kind: Pin, Rank: Moderator, Detail: d})
	case 5, 6, 7, 8:
		d.Key, d.Undo = []string{"+1", "thanks", "?"}[c.r.IntN(3)], c.r.IntN(4) == 0
		c.do(k, Command{User: who, Kind: React, Detail: d})
	default:
		if is := k.readers[who]; is != nil {
			is.read = max(is.read, e.Seq)
			c.machine.Apply(c.store, c.now, [][]byte{c.markCommand([]string{who, k.id.Room, MarkRead, fmt.Sprint(e.Seq)}).Append(nil)})
			c.machine.Take()
		}
	}
}

// restart simulates a restart from disk or from a snapshot.
func (c *chat) restart() {
	if c.r.IntN(5) == 0 {
		c.testGroup = testGroup{c.group, c.store.clone(), newTestGroup(c.group).machine}
	}
	c.machine.Reset()
}

// check compares all rooms with their models.
func (c *chat) check(at string) {
	c.t.Helper()
	c.updateInboxes(c.t)
	s := readOnlyMemory{c.store}
	for _, k := range c.rooms {
		k.posts.check(c.t, s, c.decode, k.id, c.recentEvent(k, 1000).User)
		c.compare(s, c.decode, k.unreadModel, at)
	}
}

func (c *chat) decode(b []byte) (Event, error) {
	e, ok := c.decoded[string(b)]
	if ok {
		return e, nil
	}
	e, err := parseJSON(b)
	c.decoded[string(b)] = e
	return e, err
}

// chatLines reads a recording, or the one in testdata if file is empty.
func chatLines(t *testing.T, file string) (lines []chatLine) {
	times := 1
	if file == "" {
		file, times = "testdata/ubuntu.jsonl", 6
	}
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	plain := io.Reader(f)
	if strings.HasSuffix(file, ".gz") {
		if plain, err = gzip.NewReader(f); err != nil {
			t.Fatal(err)
		}
	}
	for in := json.NewDecoder(plain); in.More(); {
		var l chatLine
		if err := in.Decode(&l); err != nil {
			t.Fatal(err)
		}
		if l.Room != "" && len(l.Text) < 4000 { // the first line names the source
			lines = append(lines, l)
		}
	}
	return slices.Repeat(lines, times)
}
