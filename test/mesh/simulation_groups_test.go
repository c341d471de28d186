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
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// steward is an app's server. It has all permissions and can act on behalf of users.
type steward struct {
	l     *life
	app   string
	host  string
	c     *client.Client
	words int
}

// does sends to a room as a user, or as the server if user is "", and calls then after the ack.
func (s *steward) does(at simcluster.Place, user string, m client.Message, then func(oracle.Send)) {
	s.words++
	m.Room, m.ID, m.ActAs = at.Room, fmt.Sprint(simcluster.StewardName, "-", s.words), user
	x := oracle.Send{
		App: at.App, Room: at.Room, User: cmp.Or(user, simcluster.StewardName), ID: m.ID, Hash: oracle.Sum(m.Content), Last: m.Kind == client.KindDelete,
		Call: time.Now().UnixNano(), Outcome: oracle.Unknown,
	}
	s.l.Talk.Add(1)
	s.c.Send(s.l.T.Context(), m, func(a client.Ack, err error) {
		defer s.l.Talk.Done()
		x.Return = time.Now().UnixNano()
		if errors.Is(err, client.ErrAlreadyMember) { // the user was already joining
			x.Outcome = oracle.Rejected
		} else if err != nil {
			s.l.T.Errorf("seed %d: the server of %s cannot %v in %s: %v", s.l.Seed, s.app, m.Kind, at.Room, err)
		} else if x.Outcome, x.Seq = oracle.Acked, a.Seq; then != nil {
			then(x)
		}
		s.l.Rec.Add(x)
	})
}

// found makes each app's server create the plan's groups, with all the app's users as members.
func (l *life) found() {
	if len(l.plan.groups) == 0 {
		return
	}
	l.stewards = map[string]*steward{}
	for _, key := range []edge.Key{l.Key, l.Other} {
		s := &steward{l: l, app: key.App, c: l.DialOf(key, simcluster.StewardName, l.around(0)...)}
		s.host = l.NewestHost(0)
		l.stewards[key.App] = s
		for _, name := range l.plan.groups {
			s.does(simcluster.Place{App: key.App, Room: name}, "", client.Message{Kind: client.KindCreate, Access: client.AccessGroup}, nil)
		}
	}
	for _, p := range l.people {
		watch := simcluster.WatchLive
		if p.number%4 == 0 {
			watch = simcluster.WatchStored
		}
		p.list = watch(l.T.Context(), l.stewards[p.key.App].c, p.name)
		for _, at := range p.groups {
			p.enter(at)
		}
	}
}

// isIn reports whether the user is in a group. The caller must hold p.mu.
func (p *person) isIn(at simcluster.Place) bool { return p.turns[at]%2 == 1 }

// enter adds the user to a group.
func (p *person) enter(at simcluster.Place) {
	p.joining.Store(at, true)
	p.l.stewards[at.App].does(at, p.name, client.Message{Kind: client.KindJoin}, func(x oracle.Send) { p.turn(at, x, true) })
}

// turn records that the user joined or left a group.
func (p *person) turn(at simcluster.Place, x oracle.Send, in bool) {
	p.l.Rec.Add(oracle.Member{App: at.App, Room: at.Room, User: p.name, In: in, Seq: x.Seq, Call: x.Call, Return: x.Return})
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
func (p *person) remove(at simcluster.Place, sender string, m client.Message) {
	p.removals.Add(1)
	p.l.stewards[at.App].does(at, sender, m, func(x oracle.Send) {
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
	return l.cutting(func() { l.Net.Cut(hosts, l.Hosts(simcluster.All(l.Story))) })
}

// member returns the user that an action names after a group, and that group in the user's app.
func (l *life) member(words []string) (*person, simcluster.Place) {
	p := l.person(words[1:])
	return p, simcluster.Place{App: p.key.App, Room: words[0]}
}

// confer makes a group's members replay a chat log, mention each other and mark messages read.
func (l *life) confer(at simcluster.Place) {
	rng := mathrand.New(mathrand.NewPCG(l.Seed, l.Rng.Uint64()))
	var here []*person
	for _, p := range l.people {
		if slices.Contains(p.groups, at) {
			here = append(here, p)
		}
	}
	if len(here) == 0 {
		return
	}
	l.Talk.Go(func() {
		for i := rng.IntN(len(l.logs)); l.Silent.Err() == nil; i++ {
			anyone := func() *person { return here[rng.IntN(len(here))] }
			var d *client.Detail
			if rng.IntN(4) == 0 {
				d = &client.Detail{Mentions: []string{anyone().name}}
			}
			anyone().confide(at, l.logs[i%len(l.logs)].Text, d)
			if rng.IntN(4) == 0 {
				anyone().read(at)
			}
			pause := time.Duration(rng.IntN(9000)) * time.Millisecond
			if l.excited() {
				pause /= 5
			}
			simcluster.Rest(l.Silent, pause)
		}
	})
}

// confide sends to a group if the user is a member and awake.
func (p *person) confide(at simcluster.Place, text string, d *client.Detail) {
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
func (p *person) read(at simcluster.Place) {
	p.mu.Lock()
	e, in := p.marks[at], p.isIn(at)
	p.mu.Unlock()
	if e.Seq == 0 || !in {
		return
	}
	p.l.Talk.Go(func() {
		if _, err := p.l.stewards[at.App].c.Read(p.l.T.Context(), p.name, e); err != nil {
			p.l.T.Errorf("seed %d: %s cannot have read %s up to %d: %v", p.l.Seed, p.name, at.Room, e.Seq, err)
		}
		p.mu.Lock()
		p.reads[at] = max(p.reads[at], e.Seq)
		p.mu.Unlock()
	})
}
