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

// recorded is a room of recorded chat, beside those who keep its messages and count for themselves.
type recorded struct {
	*crowd
	posts *naive
}

// chat says again what was recorded, and has people do what the recording does not have.
type chat struct {
	*unread
	rooms   map[string]*recorded
	n       int
	changes map[Kind]int
	decoded map[string]Event // so that each event is decoded once for all who look
}

// TestChat has people in rooms say what others have said in earnest, edit it, take it back, react,
// answer in threads and read. At fifty moments, and after as many restarts, all messages are as
// somebody has them who has the events, and each user has as much to read as who counts. STARLING_CHAT
// names a file with recorded chat, else it is an hour of #ubuntu, some times over; STARLING_SEED
// chooses what people do.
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
		c.hear(l)
		if cuts[n] {
			c.restart()
			c.check(fmt.Sprintf("seed %d line %d", seed, n))
		}
	}
	large := 0
	for _, k := range c.rooms {
		sameAnew(t, c.store, k.id)
		if len(k.readers) > KeptMembers {
			large++
		}
	}
	t.Logf("seed %d: %d rooms, %d of them large, %d lines, changes %v; %d messages and %d mentions to be read were counted", seed, len(c.rooms), large, len(lines), c.changes, c.unread.unread, c.mentions)
	if large == 0 || c.unread.unread < 1000 || c.mentions < 100 || c.changes[Edit] < 10 || c.changes[Recall] < 10 || c.changes[React] < 10 || c.changes[Pin] < 10 {
		t.Error("that is too little to prove anything")
	}
}

// hear has somebody do what a line says, and perhaps others something more.
func (c *chat) hear(l chatLine) {
	c.now = max(c.now, l.T)
	k := c.rooms[l.Room]
	if k == nil {
		k = &recorded{newCrowd(l.Room), newNaive()}
		c.rooms[l.Room] = k
		c.do(k, Command{User: l.From, Kind: Create, Access: Members})
		c.do(k, Command{User: l.From, Kind: Set, Content: Member.String(), Detail: &Detail{Key: "needs.everyone"}})
	}
	here := k.readers[l.From] != nil
	if !here && l.Kind != "leave" { // recordings lack some of those who came
		c.do(k, Command{User: l.From, Kind: Join})
	}
	switch l.Kind {
	case "leave":
		c.do(k, Command{User: l.From, Kind: Leave, Content: l.Text})
	case "message", "action":
		says := Command{User: l.From, Kind: map[string]Kind{"message": Message, "action": Action}[l.Kind], Content: l.Text, Detail: c.about(k, l.Text)}
		if !c.do(k, says) {
			c.t.Fatalf("%+v with %+v was refused", says, says.Detail)
		}
	}
	for c.r.IntN(3) == 0 {
		c.change(k)
	}
	if c.r.IntN(50) == 0 {
		if o, some := OwedOf(c.store, Inboxes, k.id); some {
			c.tellOf(c.t, o)
			c.machine.Take()
		}
	}
	if c.r.IntN(1000) == 0 {
		c.tellAgain(c.t, c.r, k.crowd)
	}
}

func (c *chat) do(k *recorded, command Command) (taken bool) {
	c.n++
	command.ID, command.ClientMsgID = k.id, fmt.Sprintf("%08d", c.n)
	e := c.does(k.crowd, command)
	if e.Seq > 0 {
		k.posts.hear(e)
		c.changes[e.Kind]++
	}
	return e.Seq > 0
}

// lately returns one of the last events of a room.
func (c *chat) lately(k *recorded, among int) *Event {
	return &k.said[len(k.said)-1-c.r.IntN(min(len(k.said), among))]
}

// about returns whom a message is for, who is named at its beginning, and to which it belongs.
func (c *chat) about(k *recorded, text string) *Detail {
	d := &Detail{Silent: c.r.IntN(20) == 0}
	if end := strings.IndexAny(text, ":, "); end > 0 && k.readers[text[:end]] != nil {
		d.Mentions = []string{text[:end]}
	}
	switch e := c.lately(k, 50); c.r.IntN(16) {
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

// change has somebody change what was said of late, or read it.
func (c *chat) change(k *recorded) {
	e, who := c.lately(k, 100), c.lately(k, 5000).User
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
			c.machine.Apply(c.store, c.now, [][]byte{c.marking([]string{who, k.id.Room, MarkRead, fmt.Sprint(e.Seq)}).Append(nil)})
			c.machine.Take()
		}
	}
}

// restart has a process end and another one go on with what is on its disk, or with a snapshot.
func (c *chat) restart() {
	if c.r.IntN(5) == 0 {
		c.place = place{c.group, c.store.again(), newPlace(c.group).machine}
	}
	c.machine.Reset()
}

// check compares all rooms with who has their events.
func (c *chat) check(at string) {
	c.t.Helper()
	c.tell(c.t)
	s := still{c.store}
	for _, k := range c.rooms {
		k.posts.check(c.t, s, c.decode, k.id, c.lately(k, 1000).User)
		c.compare(s, c.decode, k.crowd, at)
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

// chatLines reads a file of recorded chat, or what comes with the tests.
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
		if l.Room != "" && len(l.Text) < 4000 { // the first line says where they are from
			lines = append(lines, l)
		}
	}
	return slices.Repeat(lines, times)
}
