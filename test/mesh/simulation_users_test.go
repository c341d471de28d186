package mesh_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/oracle"
	"github.com/starling-im/starling/internal/simnet"
	"github.com/starling-im/starling/wire"
)

// place is a room of an app.
type place struct{ app, room string }

// person is a user with one device, who is somewhere, follows some rooms and speaks there.
// While the device sleeps it is not connected; it keeps where it was in each room, and what
// has no end yet, which it sends again as soon as it is awake.
type person struct {
	l       *life
	name    string
	key     edge.Key
	places  []place
	groups  []place       // which are for those who are in them
	over    string        // QUIC or WebSocket
	mile    simnet.Access // how the device is connected
	accepts bool          // the app takes accepted messages for sent
	at      int           // the index of the node beside which the person is
	number  int           // the last byte of the address there

	leave context.CancelFunc // of the session, nil while asleep
	left  chan struct{}

	mu      sync.Mutex     // no send is made with it held: they wait for each other in virtual time
	c       *client.Client // nil while asleep, or on the way in
	saying  sync.WaitGroup // what c is given just now
	roaming *roaming
	leaving bool // what has no end yet is to be sent again
	slept   int  // how often; the device has another name afterwards
	heard   map[place]uint64
	said    map[place]int // in this session
	words   int           // ever
	open    map[string]*said
	acked   []*said // the newest

	erased bool                   // once; the inbox went, too, and knows no more up to where the person has read
	turns  map[place]int          // how often the person came into a group and went; odd = is in it
	marks  map[place]client.Event // something that was heard in a group
	reads  map[place]uint64       // up to where the person has read it
}

// said is something that a person wants to be in a room.
type said struct {
	place
	n        int // the person's n-th
	id, text string
	accepted bool // is enough at first
	content  bool // and for good: the person does not look again
	again    bool // it was acked, and the person is not sure

	// What else than a text it is, and of which message; its own place once it is acked.
	kind   client.Kind
	detail *client.Detail
	seq    uint64
	turn   int // of the person in a group
}

// mostOpen bounds what a person has open. Who has so much waits.
const mostOpen = 200

// wake connects the person's device, which takes as long as it takes.
func (p *person) wake() {
	if p.leave != nil {
		return
	}
	var ctx context.Context
	ctx, p.leave = context.WithCancel(p.l.t.Context())
	p.left = make(chan struct{})
	p.l.net.SetAccess(p.host(), p.mile)
	go p.live(ctx, p.left)
}

// sleep ends the person's session.
func (p *person) sleep() {
	if p.leave != nil {
		p.leave()
		<-p.left
		p.leave = nil
	}
}

// live is one session of the person, from waking to sleeping.
func (p *person) live(ctx context.Context, left chan struct{}) {
	defer close(left)
	r := &roaming{w: p.l.world, conn: p.l.net.Conn(p.host() + ":9000")}
	p.mu.Lock()
	p.roaming = r
	p.mu.Unlock()
	tr := &quic.Transport{Conn: r}
	defer r.Close()
	defer tr.Close()
	c, err := client.Dial(ctx, p.config(tr))
	if err != nil {
		if ctx.Err() == nil {
			p.l.t.Errorf("seed %d: %s is not let in: %v", p.l.seed, p.name, err)
		}
		return
	}
	p.mu.Lock()
	p.slept++
	p.leaving = false
	p.said = map[place]int{}
	device := fmt.Sprint(p.name, ".", p.slept)
	p.l.rec.Add(oracle.May{Observer: device, App: p.key.App, User: p.name})
	again := slices.SortedFunc(maps.Values(p.open), func(a, b *said) int { return a.n - b.n })
	p.mu.Unlock()
	var follows sync.WaitGroup
	for _, at := range slices.Concat(p.places, p.groups) {
		after := p.heard[at]
		follows.Go(func() { p.follow(c, at, device, after) })
	}
	for _, x := range again {
		p.send(c, x)
	}
	p.mu.Lock()
	p.c = c
	p.mu.Unlock()
	<-ctx.Done()
	p.mu.Lock()
	p.c, p.roaming, p.leaving = nil, nil, true
	p.mu.Unlock()
	p.saying.Wait()
	_ = c.Close()
	follows.Wait()
}

// host is where the person's device is now.
func (p *person) host() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.hostAt(p.at)
}

func (p *person) hostAt(node int) string { return fmt.Sprintf("10.0.%d.%d", node, p.number) }

// travel brings the person, asleep or not, to another node. A connection over TCP does not
// outlive that, one over QUIC does.
func (p *person) travel(to int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if to == p.at {
		return
	}
	old := p.hostAt(p.at)
	p.at = to
	p.l.net.SetAccess(p.hostAt(to), p.mile)
	if p.roaming != nil {
		p.roaming.move(p.hostAt(to) + ":9000")
	}
	p.l.net.PowerOff(old)
}

func (p *person) config(tr *quic.Transport) client.Config {
	p.mu.Lock()
	at := p.at
	p.mu.Unlock()
	cfg := p.l.clientConfig(p.key, p.name, tr, p.host, p.l.around(at)...)
	cfg.Transport, cfg.Device = p.over, "phone"
	return cfg
}

// follow follows a room from where the person was, and from its beginning once it has another
// epoch.
func (p *person) follow(c *client.Client, at place, device string, after uint64) {
	var changed *client.EpochChanged
	err := p.hear(c, at, device, after)
	for ; errors.As(err, &changed); err = p.hear(c, at, device, 0) {
		device = fmt.Sprint(device, " in epoch ", changed.New)
		p.l.rec.Add(oracle.May{Observer: device, App: p.key.App, User: p.name})
	}
	if !errors.Is(err, client.ErrClosed) && !(errors.Is(err, client.ErrDeleted) && p.l.isGone(at)) {
		p.l.t.Errorf("seed %d: %s follows %s no more: %v", p.l.seed, p.name, at.room, err)
	}
}

// hear notes what comes of a room until it ends.
func (p *person) hear(c *client.Client, at place, observer string, after uint64) error {
	is := oracle.Follow{Observer: observer, App: at.app, Room: at.room, After: after, Since: time.Now().UnixNano()}
	p.l.rec.Add(is)
	defer func() {
		is.Until = time.Now().UnixNano()
		p.l.rec.Add(is)
	}()
	f, err := c.Follow(p.l.t.Context(), at.room, after)
	for err == nil {
		var e client.Event
		if e, err = f.Next(p.l.t.Context()); err == nil {
			x := seenBy(observer, e)
			x.App = at.app
			p.l.rec.Add(x)
			itself(p.l.rec, at.app, e)
			p.mu.Lock()
			if p.heard[at] = e.Seq; e.Seq%5 == 0 {
				p.marks[at] = e
			}
			p.mu.Unlock()
		}
	}
	return err
}

// say sends a text, or reports that the person sleeps.
func (p *person) say(at place, text string) bool {
	return p.utter(func() *said { return p.new(at, text, p.words%4 == 0) })
}

// new is something that has no end yet; the person is locked. What is accepted may be enough.
func (p *person) new(at place, text string, content bool) *said {
	p.words++
	accepts := p.accepts && p.turns[at] == 0 // who is out by the time may not say it any more
	x := &said{place: at, n: p.words, id: fmt.Sprintf("%s-%d", p.name, p.words), text: text, accepted: accepts, content: accepts && content, turn: p.turns[at]}
	p.open[x.id] = x
	return x
}

// bye says something in each place as one does who goes, and waits until that is accepted at
// least, or for as long as people do.
func (p *person) bye() {
	for _, at := range p.places {
		p.utter(func() *said { return p.new(at, "bye", true) })
	}
	time.Sleep(2 * time.Second)
}

// repeat sends something again that the person has an ack of.
func (p *person) repeat(rng *rand.Rand) {
	p.utter(func() *said {
		if len(p.acked) == 0 {
			return nil
		}
		x := *p.acked[rng.IntN(len(p.acked))]
		x.again, x.accepted = true, false
		return &x
	})
}

// amend changes something that the person has said of late, each once.
func (p *person) amend(rng *rand.Rand) {
	p.utter(func() *said {
		n := len(p.acked)
		if n == 0 || p.acked[n-1].kind != 0 {
			return nil
		}
		of := p.acked[n-1]
		p.acked = p.acked[:n-1]
		x := p.new(of.place, "", false)
		x.accepted, x.detail = false, &client.Detail{Target: of.seq}
		switch rng.IntN(4) {
		case 0:
			x.kind = client.KindRecall
		case 1:
			x.kind, x.detail.Key = client.KindReact, x.id
		default:
			x.kind, x.text = client.KindEdit, "rather "+x.id
		}
		return x
	})
}

func (p *person) utter(what func() *said) bool {
	p.mu.Lock()
	c := p.c
	if c == nil || len(p.open) >= mostOpen {
		p.mu.Unlock()
		return c != nil
	}
	x := what()
	p.saying.Add(1)
	p.mu.Unlock()
	defer p.saying.Done()
	if x != nil {
		p.send(c, x)
	}
	return true
}

// send sends something, for the first time or again.
func (p *person) send(c *client.Client, x *said) {
	s := oracle.Send{App: x.app, Room: x.room, User: p.name, ID: x.id, Hash: oracle.Sum(x.text), Call: time.Now().UnixNano(), Outcome: oracle.Unknown}
	p.mu.Lock()
	s.Device = fmt.Sprint("phone.", p.slept)
	if !x.again && !x.content { // a node that keeps it cannot know what another one commits before
		p.said[x.place]++
		s.N = p.said[x.place]
	}
	p.mu.Unlock()
	p.l.talk.Add(1)
	ended := func(a client.Ack, err error) {
		defer p.l.talk.Done()
		var rejected *client.Rejected
		switch {
		case s.Outcome == oracle.Accepted:
			return // what becomes of it the person does not hear
		case err == nil:
			s.Outcome, s.Seq = oracle.Acked, a.Seq
		case errors.As(err, &rejected):
			s.Outcome = oracle.Rejected
		}
		p.ended(x, s, err)
	}
	m := client.Message{Room: x.room, ID: x.id, Content: x.text, Kind: x.kind, Detail: x.detail}
	if x.accepted {
		m.Level, m.Settled = client.LevelAccepted, ended
	}
	c.Send(p.l.t.Context(), m, func(a client.Ack, err error) {
		if err != nil || a.Level == client.LevelCommitted {
			ended(a, err)
		} else if x.content {
			s.Outcome = oracle.Accepted
			p.ended(x, s, nil)
		}
	})
}

// mostAcked is how many acked messages a person may be unsure of.
const mostAcked = 50

// ended notes what became of a send. What has no end yet is sent again after a sleep.
func (p *person) ended(x *said, s oracle.Send, err error) {
	s.Return = time.Now().UnixNano()
	p.l.rec.Add(s)
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case err == nil:
		delete(p.open, x.id)
		if s.Outcome == oracle.Acked && !x.again {
			x.seq = s.Seq
			p.acked = append(p.acked[max(0, len(p.acked)-mostAcked):], x)
		}
	case x.kind != 0 && slices.Contains([]string{wire.CodeTooLate, wire.CodeNotFound, wire.CodeForbidden}, wire.Code(err)):
		delete(p.open, x.id) // it took too long, or what it is of was lost, and something else is there
	case x.turn > 0 && (x.turn < p.turns[x.place] || !p.isIn(x.place)) && slices.Contains([]string{wire.CodeNotFound, wire.CodeNotMember, wire.CodeDeleted}, wire.Code(err)):
		delete(p.open, x.id) // the person is out, or was
	case !p.leaving:
		p.l.t.Errorf("seed %d: nothing is a reason to refuse %s: %v", p.l.seed, x.id, err)
	}
}
