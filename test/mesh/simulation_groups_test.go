package mesh_test

import (
	"cmp"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"slices"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/oracle"
)

// steward is an app's server. It has all permissions and can act on behalf of users.
type steward struct {
	l     *life
	app   string
	host  string
	c     *client.Client
	words int
}

// stewardName is the user ID of an app's server.
const stewardName = "steward"

// actsAs returns the other users that a user's token may act as.
func (w *world) actsAs(user string) string {
	if user == stewardName {
		return "*"
	}
	return w.actAs
}

// does sends to a room as a user, or as the server if user is "", and calls then after the ack.
func (s *steward) does(at place, user string, m client.Message, then func(oracle.Send)) {
	s.words++
	m.Room, m.ID, m.ActAs = at.room, fmt.Sprint(stewardName, "-", s.words), user
	x := oracle.Send{
		App: at.app, Room: at.room, User: cmp.Or(user, stewardName), ID: m.ID, Hash: oracle.Sum(m.Content), Last: m.Kind == client.KindDelete,
		Call: time.Now().UnixNano(), Outcome: oracle.Unknown,
	}
	s.l.talk.Add(1)
	s.c.Send(s.l.t.Context(), m, func(a client.Ack, err error) {
		defer s.l.talk.Done()
		x.Return = time.Now().UnixNano()
		if errors.Is(err, client.ErrAlreadyMember) { // the user was already joining
			x.Outcome = oracle.Rejected
		} else if err != nil {
			s.l.t.Errorf("seed %d: the server of %s cannot %v in %s: %v", s.l.seed, s.app, m.Kind, at.room, err)
		} else if x.Outcome, x.Seq = oracle.Acked, a.Seq; then != nil {
			then(x)
		}
		s.l.rec.Add(x)
	})
}

// found makes each app's server create the plan's groups, with all the app's users as members.
func (l *life) found() {
	if len(l.plan.groups) == 0 {
		return
	}
	l.stewards = map[string]*steward{}
	for _, key := range []edge.Key{l.key, l.other} {
		s := &steward{l: l, app: key.App, c: l.dialOf(key, stewardName, l.around(0)...)}
		s.host = l.newestHost(0)
		l.stewards[key.App] = s
		for _, name := range l.plan.groups {
			s.does(place{key.App, name}, "", client.Message{Kind: client.KindCreate, Access: client.AccessGroup}, nil)
		}
	}
	for _, p := range l.people {
		watch := watchLive
		if p.number%4 == 0 {
			watch = watchStored
		}
		p.list = watch(l.t.Context(), l.stewards[p.key.App].c, p.name)
		for _, at := range p.groups {
			p.enter(at)
		}
	}
}

// newestHost returns the address of the client that was dialed last, given its region.
func (w *world) newestHost(region int) string { return fmt.Sprintf("10.0.%d.%d", region, 10+w.next) }

// isIn reports whether the user is in a group. The caller must hold p.mu.
func (p *person) isIn(at place) bool { return p.turns[at]%2 == 1 }

// enter adds the user to a group.
func (p *person) enter(at place) {
	p.joining.Store(at, true)
	p.l.stewards[at.app].does(at, p.name, client.Message{Kind: client.KindJoin}, func(x oracle.Send) { p.turn(at, x, true) })
}

// turn records that the user joined or left a group.
func (p *person) turn(at place, x oracle.Send, in bool) {
	p.l.rec.Add(oracle.Member{App: at.app, Room: at.room, User: p.name, In: in, Seq: x.Seq, Call: x.Call, Return: x.Return})
	p.mu.Lock()
	defer p.mu.Unlock()
	if in {
		p.joining.Delete(at)
	}
	if in && !p.erased && !p.l.isGone(at) { // an erasure or the group's deletion may have begun while the join was in flight
		p.turns[at]++
	}
}

// join GROUP PERSON: a non-member joins the group.
func joined(l *life, words []string) func() {
	p, at := l.member(words)
	p.mu.Lock()
	in := p.isIn(at)
	p.mu.Unlock()
	if !in && !p.erased && !l.isGone(at) {
		p.enter(at)
	}
	return nil
}

// leave GROUP PERSON, kick GROUP PERSON: a member is removed until the action is undone.
func left(l *life, words []string) func() {
	return l.out(words, func(p *person) (user string, m client.Message) { return p.name, client.Message{Kind: client.KindLeave} })
}

func kicked(l *life, words []string) func() {
	return l.out(words, func(p *person) (user string, m client.Message) {
		return "", client.Message{Kind: client.KindKick, Detail: &client.Detail{Subject: p.name}}
	})
}

func (l *life) out(words []string, how func(*person) (string, client.Message)) func() {
	p, at := l.member(words)
	p.mu.Lock()
	in := p.isIn(at)
	if in {
		p.turns[at]++
		p.joining.Delete(at)
	}
	p.mu.Unlock()
	if !in {
		return nil
	}
	user, m := how(p)
	p.remove(at, user, m)
	return func() { joined(l, words) }
}

// remove makes the app's server send, as sender, a leave or a kick that removes the user from a group.
func (p *person) remove(at place, sender string, m client.Message) {
	p.removals.Add(1)
	p.l.stewards[at.app].does(at, sender, m, func(x oracle.Send) {
		p.turn(at, x, false)
		p.removals.Done()
	})
}

// lose-servers: the apps' servers cannot reach any node, so their sends stay in flight.
func serversOutOfReach(l *life, _ []string) func() {
	var hosts []string
	for _, s := range l.stewards {
		hosts = append(hosts, s.host)
	}
	return l.cutting(func() { l.net.Cut(hosts, l.hosts(all(l.story))) })
}

// member returns the user that an action names after a group, and that group in the user's app.
func (l *life) member(words []string) (*person, place) {
	p := l.person(words[1:])
	return p, place{p.key.App, words[0]}
}

// confer makes a group's members replay a chat log, mention each other and mark messages read.
func (l *life) confer(at place) {
	rng := mathrand.New(mathrand.NewPCG(l.seed, l.rng.Uint64()))
	var here []*person
	for _, p := range l.people {
		if slices.Contains(p.groups, at) {
			here = append(here, p)
		}
	}
	if len(here) == 0 {
		return
	}
	l.talk.Go(func() {
		for i := rng.IntN(len(l.logs)); l.silent.Err() == nil; i++ {
			anyone := func() *person { return here[rng.IntN(len(here))] }
			var d *client.Detail
			if rng.IntN(4) == 0 {
				d = &client.Detail{Mentions: []string{anyone().name}}
			}
			anyone().confide(at, l.logs[i%len(l.logs)].text, d)
			if rng.IntN(4) == 0 {
				anyone().read(at)
			}
			pause := time.Duration(rng.IntN(9000)) * time.Millisecond
			if l.excited() {
				pause /= 5
			}
			rest(l.silent, pause)
		}
	})
}

// confide sends to a group if the user is a member and awake.
func (p *person) confide(at place, text string, d *client.Detail) {
	p.utter(func() *said {
		if !p.isIn(at) {
			return nil
		}
		x := p.new(at, text, false)
		x.detail = d
		return x
	})
}

// read makes the app's server set the user's read position in a group.
func (p *person) read(at place) {
	p.mu.Lock()
	e, in := p.marks[at], p.isIn(at)
	p.mu.Unlock()
	if e.Seq == 0 || !in {
		return
	}
	p.l.talk.Go(func() {
		if _, err := p.l.stewards[at.app].c.Read(p.l.t.Context(), p.name, e); err != nil {
			p.l.t.Errorf("seed %d: %s cannot have read %s up to %d: %v", p.l.seed, p.name, at.room, e.Seq, err)
		}
		p.mu.Lock()
		p.reads[at] = max(p.reads[at], e.Seq)
		p.mu.Unlock()
	})
}
