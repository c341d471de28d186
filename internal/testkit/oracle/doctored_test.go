package oracle

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestSoundChat(t *testing.T) {
	for seed := range uint64(10) {
		if found := Check(newChat(seed, 300).history()); len(found) > 0 {
			t.Fatalf("seed %d\n%s", seed, Report(found))
		}
	}
}

// TestDoctoredChat doctors a long sound history in one place, in each way that
// an error of a mesh might show. Exactly the rules that are named find it.
func TestDoctoredChat(t *testing.T) {
	for _, x := range doctored {
		t.Run(x.name, func(t *testing.T) {
			for seed := range uint64(3) {
				c := newChat(seed, 300)
				x.doctor(c)
				found := Check(c.history())
				proved(t, found)
				var rules []Rule
				for _, f := range found {
					if !f.Undecided {
						rules = append(rules, f.Rule)
					}
				}
				if rules = slices.Compact(rules); !slices.Equal(rules, x.rules) {
					t.Errorf("seed %d: found %v, want %v\n%s", seed, rules, x.rules, Report(found))
				}
			}
		})
	}
}

// some returns the n-th of the sends to demo/lobby that were acked at once.
func (c *chat) some(n int) *Send {
	for i, s := range c.Sends {
		once := i+1 == len(c.Sends) || c.Sends[i+1].ID != s.ID
		if s.App == "demo" && s.Room == "lobby" && s.Outcome == Acked && s.N > 0 && once && (i == 0 || c.Sends[i-1].ID != s.ID) {
			if n--; n < 0 {
				return &c.Sends[i]
			}
		}
	}
	panic("no such send")
}

// each changes what observers whose names begin so saw in demo/lobby; what
// keep returns false for is left out.
func (c *chat) each(observer string, keep func(e *Seen) bool) {
	kept := c.seen[:0]
	for _, e := range c.seen {
		if e.App != "demo" || e.Room != "lobby" || !strings.HasPrefix(e.Observer, observer) || keep(&e) {
			kept = append(kept, e)
		}
	}
	c.seen = kept
}

// put puts what was sent into the place of an event.
func (e *Seen) put(s Send) bool {
	e.User, e.ID, e.Hash = s.User, s.ID, s.Hash
	return true
}

var doctored = []struct {
	name   string
	rules  []Rule
	doctor func(c *chat)
}{
	{"the newest acked events are lost", []Rule{Stored, RealTime}, func(c *chat) {
		head := uint64(0)
		c.each("", func(e *Seen) bool { head = max(head, e.Seq); return true })
		c.each("export", func(e *Seen) bool { return e.Seq <= head-3 })
		for i, r := range c.Reads {
			if r.Complete && r.App == "demo" && r.Room == "lobby" {
				c.Reads[i].Head = head - 3
			}
		}
	}},
	{"after a restart another event has the seq of an acked one", []Rule{Stored, OneOrder}, func(c *chat) {
		a := c.some(50)
		lost := Send{App: a.App, Room: a.Room, User: "late", ID: "late", Call: moment(chatEnds + 59*time.Second), Outcome: Unknown}
		c.each("export", func(e *Seen) bool { return e.Seq != a.Seq || e.put(lost) })
		c.Add(lost)
	}},
	{"two regions have two orders", []Rule{OneOrder, Once}, func(c *chat) {
		a, b := *c.some(50), *c.some(51)
		c.each("follower-iad", func(e *Seen) bool {
			switch e.ID {
			case a.ID:
				e.put(b)
			case b.ID:
				e.put(a)
			}
			return true
		})
	}},
	{"a follower misses an event", []Rule{Dense, Liveness}, func(c *chat) {
		a := c.some(10)
		c.each("follower-sin", func(e *Seen) bool { return e.Seq != a.Seq })
	}},
	{"a follower that resumes gets an event again", []Rule{Dense}, func(c *chat) {
		i := slices.IndexFunc(c.follows, func(f Follow) bool { return f.After > 0 })
		c.follows[i].After++
	}},
	{"an event is stored twice", []Rule{Once}, func(c *chat) {
		a, last := *c.some(50), uint64(0)
		c.each("export", func(e *Seen) bool { last = max(last, e.Seq); return true })
		for i, r := range c.Reads {
			if r.Complete && r.App == "demo" && r.Room == "lobby" {
				c.Reads[i].Head++
				c.seen = append(c.seen, Seen{Observer: r.Observer, App: r.App, Room: r.Room, Seq: last + 1, User: a.User, ID: a.ID, Hash: a.Hash, At: r.Return})
			}
		}
	}},
	{"a second try has an ack of its own", []Rule{Stored, OneOrder, Once}, func(c *chat) {
		again := *c.some(50)
		again.Return, again.Seq = again.Return+int64(time.Second), again.Seq+1
		c.Add(again)
	}},
	{"a device's sends change places", []Rule{DeviceOrder}, func(c *chat) { c.swap(50, true) }},
	{"a send overtakes one that was acked before", []Rule{RealTime}, func(c *chat) { c.swap(50, false) }},
	{"a read answers from the past", []Rule{RealTime}, func(c *chat) {
		i := slices.IndexFunc(c.Reads, func(r Read) bool { return r.Head > 100 })
		c.Reads[i].Head -= 10
	}},
	{"an event is seen before it was sent", []Rule{RealTime}, func(c *chat) {
		a := *c.some(50)
		c.each("follower-fra", func(e *Seen) bool {
			if e.ID == a.ID {
				e.At = a.Call - 1000
			}
			return true
		})
	}},
	{"a send is rejected and stored", []Rule{Never}, func(c *chat) {
		a := c.some(50)
		a.Outcome, a.Seq = Rejected, 0
	}},
	{"an event has another sender", []Rule{Stored, OneOrder, NoInvention}, func(c *chat) {
		a := *c.some(50)
		c.each("", func(e *Seen) bool {
			if e.ID == a.ID {
				e.User = "mallory"
			}
			return true
		})
	}},
	{"a byte of a content changes", []Rule{OneOrder, NoInvention}, func(c *chat) {
		a := *c.some(50)
		c.each("follower-fra", func(e *Seen) bool {
			if e.ID == a.ID {
				e.Hash ^= 1 << 40
			}
			return true
		})
	}},
	{"an event comes from another app's room", []Rule{OneOrder, NoInvention}, func(c *chat) {
		i := slices.IndexFunc(c.Sends, func(s Send) bool { return s.App == "shop" && s.Room == "kitchen" })
		a := *c.some(50)
		c.each("follower-fra", func(e *Seen) bool { return e.ID != a.ID || e.put(c.Sends[i]) })
	}},
	{"a replica made something else of its log", []Rule{SameState}, func(c *chat) { c.States[40].Hash++ }},
	{"a guest sees another room", []Rule{Isolation}, func(c *chat) {
		i := slices.IndexFunc(c.Mays, func(m May) bool { return m.Observer == "guest of demo" && m.Rooms[0] == "lobby" })
		c.Mays[i].Rooms = []string{"kitchen"}
	}},
	{"a guest asks another app", []Rule{Isolation}, func(c *chat) {
		c.Add(Read{Observer: "guest of demo", App: "shop", Room: "lobby", Head: 1, Call: 1, Return: moment(chatEnds)})
	}},
	{"a send has no answer", []Rule{Liveness}, func(c *chat) {
		a := c.some(50)
		a.Outcome, a.Seq, a.Return = Unknown, 0, 0
	}},
	{"what was sent in trouble is answered long after the heal", []Rule{Liveness}, func(c *chat) {
		for i := 0; ; i++ {
			if a := c.some(i); a.Call > moment(troubles[0][0]) {
				a.Return = moment(troubles[0][1] + 6*time.Second)
				return
			}
		}
	}},
	{"a follower hangs after the second heal", []Rule{Liveness}, func(c *chat) {
		i := slices.IndexFunc(c.follows, func(f Follow) bool { return f.App == "demo" && f.Room == "lobby" && f.Until == 0 })
		last := c.some(230).Seq
		c.each(c.follows[i].Observer, func(e *Seen) bool { return e.Seq < last })
	}},
	{"a follower is slow", []Rule{Liveness}, func(c *chat) {
		c.each("follower-fra", func(e *Seen) bool {
			if e.At > moment(5*time.Second) {
				e.At += int64(4 * time.Second)
			}
			return true
		})
	}},
	{"a queue is longer than its limit", []Rule{Bounds}, func(c *chat) { c.Measures[40].Value += 262145 }},
	{"goroutines are left over", []Rule{Bounds}, func(c *chat) {
		for i := range c.Measures {
			if m := &c.Measures[i]; m.Idle && m.Who == "iad-1" && m.At > moment(100*time.Second) {
				m.Value += 41
			}
		}
	}},
}

// swap lets an acked event and the next one change places, either of one device,
// as if both had been under way, or of two users.
func (c *chat) swap(n int, device bool) {
	for ; ; n++ {
		a, b := c.some(n), c.some(n+1)
		x, y := *a, *b
		if y.Seq != x.Seq+1 || (x.User+x.Device == y.User+y.Device) != device || y.Call < x.Return {
			continue
		}
		if a.Seq, b.Seq = y.Seq, x.Seq; device {
			a.Return, b.Call = b.Return, a.Call
		}
		c.each("", func(e *Seen) bool {
			switch e.ID {
			case x.ID:
				e.put(y)
			case y.ID:
				e.put(x)
			}
			return true
		})
		return
	}
}
