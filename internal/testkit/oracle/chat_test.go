package oracle

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// chat is the history of a sound mesh, in parts that can be doctored: two apps,
// three rooms each, users with two devices, followers that leave and resume at
// their cursors, guests of one room, readers. Twice something breaks, and
// what was under way then ends after the heal.
type chat struct {
	History
	follows []Follow
	seen    []Seen
	rng     *rand.Rand
}

// The chat takes so long; meanwhile there is trouble twice.
const chatEnds = 200 * time.Second

var troubles = [][2]time.Duration{{60 * time.Second, 80 * time.Second}, {140 * time.Second, 150 * time.Second}}

// began is when a chat began, in Unix ns.
const began = 1_800_000_000_000_000_000

func moment(d time.Duration) int64 { return began + int64(d) }

// newChat makes a chat with so many sends to each room.
func newChat(seed uint64, sends int) *chat {
	c := &chat{rng: rand.New(rand.NewPCG(seed, 1))}
	for _, app := range []string{"demo", "shop"} {
		for _, room := range []string{"garden", "kitchen", "lobby"} {
			c.chatter(app, room, sends)
		}
	}
	from := time.Duration(0)
	for _, t := range append(troubles, [2]time.Duration{chatEnds + time.Minute}) {
		c.Add(Whole{From: moment(from), Until: moment(t[0]), Ends: 5 * time.Second, Reaches: 3 * time.Second})
		from = t[1]
	}
	for i := range 30 {
		at := moment(time.Duration(i) * 10 * time.Second)
		for n, node := range []string{"fra-1", "iad-1", "sin-1"} {
			c.Add(State{Node: node, Group: uint32(i % 3), Applied: uint64(100 * i), Hash: uint64(7000 + i)})
			c.Add(Measure{Who: node, What: "SessionUnsent", Value: float64(c.rng.IntN(262144)), Limit: 262144, At: at})
			c.Add(Measure{Who: node, What: "goroutines", Value: float64(100*n + c.rng.IntN(20)), Limit: 20, At: at, Idle: true})
		}
	}
	return c
}

// history puts the parts together.
func (c *chat) history() *History {
	h := c.clone()
	for _, f := range c.follows {
		h.Add(f)
	}
	for _, e := range c.seen {
		h.Add(e)
	}
	return h
}

// soon returns a moment shortly after another, when there is no trouble.
func (c *chat) soon(t int64) int64 {
	t += 1 + c.rng.Int64N(int64(50*time.Millisecond))
	for _, x := range troubles {
		if t >= moment(x[0]) && t < moment(x[1]) {
			return moment(x[1]) + c.rng.Int64N(int64(time.Second))
		}
	}
	return t
}

// guest begins the name of who may read only rooms that are named.
const guest = "guest"

// logged is an event, and when it took effect.
type logged struct {
	Seen
	send int // the first that was for it
}

func (c *chat) chatter(app, room string, sends int) {
	log := c.log(app, room, sends)
	for _, region := range []string{"fra", "iad", "sin"} {
		c.follow(log, fmt.Sprintf("follower-%s of %s", region, app), app, room)
	}
	if room != "kitchen" {
		c.follow(log, guest+" of "+app, app, room)
	}
	head := func(at int64) uint64 {
		n, _ := slices.BinarySearchFunc(log, at, func(m logged, at int64) int { return cmp.Compare(m.At, at) })
		return uint64(n)
	}
	for at := moment(time.Second); at < moment(chatEnds); at = c.soon(at + int64(time.Second)) {
		c.Add(Read{Observer: "reader", App: app, Room: room, Head: head(at), Call: at - c.rng.Int64N(1e7), Return: at + c.rng.Int64N(1e7), Linearizable: true})
	}
	for i, name := range []string{"export-fra", "export-iad"} {
		at := moment(chatEnds + time.Duration(40+i)*time.Second)
		c.Add(Read{Observer: name, App: app, Room: room, Head: head(at), Call: at, Return: at + 1e8, Linearizable: true, Complete: true})
		for _, m := range log {
			m.Observer, m.At = name, at+2e8
			c.seen = append(c.seen, m.Seen)
		}
	}
}

// log lets users send to a room, and returns its events.
func (c *chat) log(app, room string, sends int) (log []logged) {
	last := map[string]int64{} // by device
	for n := range sends {
		call := moment(chatEnds*time.Duration(n)/time.Duration(sends)) + 1
		user, device := fmt.Sprint("user-", c.rng.IntN(4)), fmt.Sprint("device-", c.rng.IntN(2))
		s := Send{App: app, Room: room, User: user, Device: device, ID: fmt.Sprintf("%s-%d", room, n), Hash: uint64(n + 1), N: n + 1, Call: call, Outcome: Acked}
		if s.Return = c.soon(call); c.rng.IntN(20) == 0 {
			s.Outcome = Rejected
			c.Add(s)
			continue
		}
		at := max(s.Return, last[user+device]+1)
		last[user+device] = at
		log = append(log, logged{Seen{App: app, Room: room, User: user, ID: s.ID, Hash: s.Hash, At: at}, len(c.Sends)})
		c.Add(s)
	}
	slices.SortStableFunc(log, func(a, b logged) int { return cmp.Compare(a.At, b.At) })
	for i := range log {
		if i > 0 {
			log[i].At = max(log[i].At, log[i-1].At+1)
		}
		log[i].Seq = uint64(i + 1)
		s := &c.Sends[log[i].send]
		s.Seq, s.Return = log[i].Seq, c.soon(log[i].At)
		if c.rng.IntN(10) == 0 { // the answer is lost, and the sender tries again, or does not
			again := *s
			again.Call = s.Call + int64(time.Second)
			again.Return = c.soon(max(again.Call, log[i].At))
			s.Outcome, s.Seq, s.Return = Unknown, 0, again.Call
			if c.rng.IntN(3) > 0 {
				c.Add(again)
			}
		}
	}
	return log
}

// follow lets an observer see a room; after a while it leaves, and another one
// goes on where it was.
func (c *chat) follow(log []logged, observer, app, room string) {
	name, now := observer, int64(began)
	for cursor, stay := 0, 1; now < moment(chatEnds); stay++ {
		f := Follow{Observer: name, App: app, Room: room, After: uint64(cursor), Since: now}
		if now += int64(20*time.Second) + c.rng.Int64N(int64(time.Minute)); now < moment(chatEnds) {
			f.Until = now
		}
		for at := f.Since; cursor < len(log); cursor++ {
			m := log[cursor].Seen
			if at = max(at, c.soon(max(m.At, f.Since))); f.Until > 0 && at > f.Until {
				break
			}
			m.Observer, m.At = name, at
			c.seen = append(c.seen, m)
		}
		c.follows = append(c.follows, f)
		if strings.HasPrefix(observer, guest) {
			c.Add(May{Observer: name, App: app, Rooms: []string{room}})
		}
		name = fmt.Sprintf("%s, stay %d", observer, stay+1)
	}
}
