package mesh_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/oracle"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simnet"
	"github.com/starling-im/starling/wire"
)

// person is a user with one device and a location, who subscribes and sends to some rooms. A
// sleeping device is disconnected. It keeps its cursor in each room and its unfinished sends, which
// it retries when it wakes.
type person struct {
	l       *life
	name    string
	key     edge.Key
	places  []simcluster.Place
	groups  []simcluster.Place // members-only rooms
	over    string             // QUIC or WebSocket
	mile    simnet.Access      // the device's access link
	accepts bool               // the app treats accepted messages as sent
	at      int                // index of the nearest node
	number  int                // last byte of the address there

	leave context.CancelFunc // ends the session; nil while asleep
	left  chan struct{}

	mu      sync.Mutex     // never held during a send: sends wait for each other in virtual time
	c       *client.Client // nil while asleep or connecting
	saying  sync.WaitGroup // sends being handed to c
	roaming *simcluster.Roaming
	leaving bool // unfinished sends must be retried
	slept   int  // sleep count; each sleep changes the device name
	heard   map[simcluster.Place]uint64
	said    map[simcluster.Place]int // in this session
	words   int                      // in total
	open    map[string]*said
	acked   []*said // the newest

	list   *simcluster.ListView              // kept by the app's server
	erased bool                              // was erased, along with the inbox and its read positions
	turns  map[simcluster.Place]int          // number of joins and leaves per group; odd = member
	marks  map[simcluster.Place]client.Event // an event received in each group
	reads  map[simcluster.Place]uint64       // read position in each group

	joining  sync.Map       // the groups, as places, to which a join is in flight
	removals sync.WaitGroup // leaves and kicks in flight
}

// said is a message that a user wants delivered to a room.
type said struct {
	simcluster.Place
	n        int // the user's n-th message
	id, text string
	accepted bool // acceptance suffices initially
	content  bool // acceptance is final: the user does not check again
	again    bool // a retry of an acked message

	// The kind, if not text, and the target message; its own position once acked.
	kind   client.Kind
	detail *client.Detail
	seq    uint64
	turn   int // the user's turns value for the group
}

// mostOpen limits a user's unfinished sends. At the limit the user waits.
const mostOpen = 200

// wake connects the user's device, with no time limit.
func (p *person) wake() {
	if p.leave != nil {
		return
	}
	var ctx context.Context
	ctx, p.leave = context.WithCancel(p.l.T.Context())
	p.left = make(chan struct{})
	p.l.Net.SetAccess(p.host(), p.mile)
	go p.live(ctx, p.left)
}

// sleep ends the user's session.
func (p *person) sleep() {
	if p.leave != nil {
		p.leave()
		<-p.left
		p.leave = nil
	}
}

// live runs one session of the user, from wake to sleep.
func (p *person) live(ctx context.Context, left chan struct{}) {
	defer close(left)
	r := &simcluster.Roaming{W: p.l.World, Conn: p.l.Net.Conn(p.host() + ":9000")}
	p.mu.Lock()
	p.roaming = r
	p.mu.Unlock()
	tr := &quic.Transport{Conn: r}
	defer r.Close()
	defer tr.Close()
	c, err := client.Dial(ctx, p.config(tr))
	if err != nil {
		if ctx.Err() == nil {
			p.l.T.Errorf("seed %d: %s is not let in: %v", p.l.Seed, p.name, err)
		}
		return
	}
	p.mu.Lock()
	p.slept++
	p.leaving = false
	p.said = map[simcluster.Place]int{}
	device := fmt.Sprint(p.name, ".", p.slept)
	p.l.Rec.Add(oracle.May{Observer: device, App: p.key.App, User: p.name})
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

// host returns the current address of the user's device.
func (p *person) host() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.hostAt(p.at)
}

func (p *person) hostAt(node int) string { return fmt.Sprintf("10.0.%d.%d", node, p.number) }

// travel moves the user, asleep or not, to another node. A QUIC connection survives the move; a TCP
// connection does not.
func (p *person) travel(to int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if to == p.at {
		return
	}
	old := p.hostAt(p.at)
	p.at = to
	p.l.Net.SetAccess(p.hostAt(to), p.mile)
	if p.roaming != nil {
		p.roaming.Move(p.hostAt(to) + ":9000")
	}
	p.l.Net.PowerOff(old)
}

func (p *person) config(tr *quic.Transport) client.Config {
	p.mu.Lock()
	at := p.at
	p.mu.Unlock()
	cfg := p.l.ClientConfig(p.key, p.name, tr, p.host, p.l.around(at)...)
	cfg.Transport, cfg.Device = p.over, "phone"
	return cfg
}

// follow subscribes to a room from the user's cursor, or from the beginning after an epoch change.
func (p *person) follow(c *client.Client, at simcluster.Place, device string, after uint64) {
	var changed *client.EpochChanged
	err := p.hear(c, at, device, after)
	for ; errors.As(err, &changed); err = p.hear(c, at, device, 0) {
		p.l.note("%s reads %s again from its beginning: %v", p.name, at.Room, err)
		device = fmt.Sprint(device, " in epoch ", changed.New)
		p.l.Rec.Add(oracle.May{Observer: device, App: p.key.App, User: p.name})
	}
	if !errors.Is(err, client.ErrClosed) && !(errors.Is(err, client.ErrDeleted) && p.l.isGone(at)) {
		p.l.T.Errorf("seed %d: %s follows %s no more: %v", p.l.Seed, p.name, at.Room, err)
	}
}

// hear records a room's events until the subscription ends.
func (p *person) hear(c *client.Client, at simcluster.Place, observer string, after uint64) error {
	is := oracle.Follow{Observer: observer, App: at.App, Room: at.Room, After: after, Since: time.Now().UnixNano()}
	p.l.Rec.Add(is)
	defer func() {
		is.Until = time.Now().UnixNano()
		p.l.Rec.Add(is)
	}()
	f, err := c.Follow(p.l.T.Context(), at.Room, after, p.earlyOptions(at)...)
	for err == nil {
		var e client.Event
		if e, err = f.Next(p.l.T.Context()); err == nil {
			x := simcluster.SeenBy(observer, e)
			x.App = at.App
			p.l.Rec.Add(x)
			simcluster.Itself(p.l.Rec, at.App, e)
			p.l.recordErasureLeave(at, e)
			p.mu.Lock()
			if p.heard[at] = e.Seq; e.Seq%5 == 0 {
				p.marks[at] = e
			}
			p.mu.Unlock()
		}
	}
	return err
}

// say sends a text, or reports that the user is asleep.
func (p *person) say(at simcluster.Place, text string) bool {
	return p.utter(func() *said { return p.new(at, text, p.words%4 == 0) })
}

// new creates an unfinished send, for which acceptance may suffice. The caller must hold p.mu.
func (p *person) new(at simcluster.Place, text string, content bool) *said {
	p.words++
	content = content && !p.l.plan.erases(p.name) // an erasure rejects pending sends, so this user awaits each outcome
	accepts := p.accepts && p.turns[at] == 0      // a user removed in the meantime may no longer send it
	x := &said{Place: at, n: p.words, id: fmt.Sprintf("%s-%d", p.name, p.words), text: text, accepted: accepts, content: accepts && content, turn: p.turns[at]}
	p.open[x.id] = x
	return x
}

// bye sends a last message to each room and waits until it is at least accepted, or the user gives
// up.
func (p *person) bye() {
	for _, at := range p.places {
		p.utter(func() *said { return p.new(at, "bye", true) })
	}
	time.Sleep(2 * time.Second)
}

// repeat resends a message that was already acked.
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

// amend modifies one of the user's recent messages, each at most once.
func (p *person) amend(rng *rand.Rand) {
	p.utter(func() *said {
		n := len(p.acked)
		if n == 0 || p.acked[n-1].kind != 0 {
			return nil
		}
		of := p.acked[n-1]
		p.acked = p.acked[:n-1]
		x := p.new(of.Place, "", false)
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

// send sends or resends a message.
func (p *person) send(c *client.Client, x *said) {
	s := oracle.Send{App: x.App, Room: x.Room, User: p.name, ID: x.id, Hash: oracle.Sum(x.text), Call: time.Now().UnixNano(), Outcome: oracle.Unknown}
	p.mu.Lock()
	s.Device = fmt.Sprint("phone.", p.slept)
	if !x.again && !x.content { // a node that queues it cannot know what another node commits first
		p.said[x.Place]++
		s.N = p.said[x.Place]
	}
	p.mu.Unlock()
	p.l.Talk.Add(1)
	ended := func(a client.Ack, err error) {
		defer p.l.Talk.Done()
		var rejected *client.Rejected
		switch {
		case s.Outcome == oracle.Accepted:
			return // the user never learns the outcome
		case err == nil:
			s.Outcome, s.Seq = oracle.Acked, a.Seq
		case errors.As(err, &rejected):
			s.Outcome = oracle.Rejected
		}
		p.ended(x, s, err)
	}
	m := client.Message{Room: x.Room, ID: x.id, Content: x.text, Kind: x.kind, Detail: x.detail}
	if x.accepted {
		m.Level, m.Settled = client.LevelAccepted, ended
	}
	c.Send(p.l.T.Context(), m, func(a client.Ack, err error) {
		if err != nil || a.Level == client.LevelCommitted {
			ended(a, err)
		} else if x.content {
			s.Outcome = oracle.Accepted
			p.ended(x, s, nil)
		}
	})
}

// mostAcked limits the acked messages that a user may resend.
const mostAcked = 50

// ended records the outcome of a send. Unfinished sends are retried after a sleep.
func (p *person) ended(x *said, s oracle.Send, err error) {
	s.Return = time.Now().UnixNano()
	p.l.Rec.Add(s)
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
		delete(p.open, x.id) // it timed out, or its target was lost and replaced by another message
	case x.turn > 0 && (x.turn < p.turns[x.Place] || !p.isIn(x.Place)) && slices.Contains([]string{wire.CodeNotFound, wire.CodeNotMember, wire.CodeDeleted}, wire.Code(err)):
		delete(p.open, x.id) // the user is or was not a member
	case p.erased && x.accepted && strings.Contains(err.Error(), "was erased while the message was pending"):
		delete(p.open, x.id)
	case !p.leaving:
		p.l.T.Errorf("seed %d: nothing is a reason to refuse %s: %v", p.l.Seed, x.id, err)
	}
}
