package mesh_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/oracle"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// Deletion steps: rooms are deleted, users are erased, and old messages expire unless on hold.

// setting makes a server change a setting in both groups with the given name.
func (l *life) setting(group, key, value string) {
	for app, s := range l.stewards {
		if at := (simcluster.Place{App: app, Room: group}); !l.isGone(at) {
			s.does(at, "", client.Message{Kind: client.KindSet, Content: value, Detail: &client.Detail{Key: key}}, nil)
		}
	}
}

// keep GROUP MESSAGES: all but the newest MESSAGES messages expire.
func keeps(l *life, words []string) func() {
	l.setting(words[0], "keep_messages", words[1])
	return nil
}

// hold GROUP: no message in the group may be removed.
func held(l *life, words []string) func() {
	if l.holds[words[0]] {
		return nil
	}
	l.holds[words[0]] = true
	l.setting(words[0], "hold", "yes")
	return func() {
		l.holds[words[0]] = false
		l.setting(words[0], "hold", "")
	}
}

// isGone reports whether a group was deleted.
func (l *life) isGone(at simcluster.Place) bool {
	_, is := l.over.Load(at)
	return is
}

// delete GROUP: the first app's group is deleted for everyone.
func deleted(l *life, words []string) func() {
	at := simcluster.Place{App: l.Key.App, Room: words[0]}
	if l.isGone(at) || l.holds[at.Room] {
		return nil
	}
	l.over.Store(at, true)
	var out []*person
	for _, p := range l.people {
		p.mu.Lock()
		if p.isIn(at) {
			p.turns[at]++
			out = append(out, p)
		}
		p.mu.Unlock()
	}
	l.stewards[at.App].does(at, "", client.Message{Kind: client.KindDelete}, func(x oracle.Send) {
		for _, p := range out {
			p.turn(at, x, false)
		}
	})
	return nil
}

// ended checks that the server sees a group as deleted and that its name cannot be reused.
func (l *life) ended(at simcluster.Place) {
	c := l.stewards[at.App].c
	_, reads := c.History(l.T.Context(), at.Room, 0, 0, client.Linearizable())
	_, makes := c.Create(l.T.Context(), at.Room, client.AccessGroup)
	if !errors.Is(reads, client.ErrDeleted) || !errors.Is(makes, client.ErrDeleted) {
		l.T.Errorf("seed %d: %s was deleted, and who reads it hears %v, who makes it %v", l.Seed, at.Room, reads, makes)
	}
}

// erases reports whether the plan erases a user at some time.
func (p plan) erases(user string) bool {
	return slices.ContainsFunc(p.acts, func(d deed) bool { return slices.Equal(d.words, []string{"erase", user}) })
}

// erase PERSON: the user permanently leaves their groups, and their messages so far are deleted.
func erased(l *life, words []string) func() {
	p, until := l.person(words), time.Now()
	p.mu.Lock()
	p.erased = true
	var leaving []simcluster.Place
	for _, at := range p.groups {
		// The leave follows a join that is in flight, because the steward's sends keep their order.
		if _, joining := p.joining.LoadAndDelete(at); (joining || p.isIn(at)) && !l.isGone(at) {
			leaving = append(leaving, at)
			p.turns[at] += p.turns[at] % 2
		}
	}
	p.mu.Unlock()
	for _, at := range leaving {
		p.remove(at, p.name, client.Message{Kind: client.KindLeave})
	}
	l.Talk.Go(func() {
		p.removals.Wait() // the erasure would overtake them, and they would be refused
		for deadline := time.Now().Add(10 * time.Minute); ; time.Sleep(time.Second) {
			ctx, cancel := context.WithTimeout(l.T.Context(), simcluster.OpenWithin)
			report, err := erase.Said(ctx, anyNode{l}, p.key.App, p.name)
			cancel()
			if err == nil {
				l.note("%s is erased, in %d ranges of events; held are %v", p.name, report.Ranges, report.Held)
				if len(report.Held) == 0 {
					l.erased.Store(simcluster.Place{App: p.key.App, Room: p.name}, until)
				}
				return
			}
			if l.T.Context().Err() != nil { // the test has failed, and further errors would only say so
				return
			}
			l.note("%s is not erased yet: %v", p.name, err)
			if time.Now().After(deadline) {
				l.T.Errorf("seed %d: %s is not erased: %v", l.Seed, p.name, err)
				return
			}
		}
	})
	return nil
}

// anyNode sends operator queries to any running node.
type anyNode struct{ *life }

func (a anyNode) Query(ctx context.Context, what string, args ...string) ([]byte, error) {
	if n := a.First(); n != nil {
		if what == "users.erasing" {
			a.noteRevocation(n)
		}
		return n.Operate(ctx, what, args...)
	}
	return nil, fmt.Errorf("no node runs")
}

// gone searches a room's events for texts of users who have since been erased.
func (l *life) gone(at simcluster.Place, all []client.Event) {
	for _, e := range all {
		until, is := l.erased.Load(simcluster.Place{App: at.App, Room: e.User})
		if is && e.Content != "" && e.Time.Before(until.(time.Time)) {
			l.T.Errorf("seed %d: %s was erased at %v, and %s still has seq %d, of %v: %q", l.Seed, e.User, until, at.Room, e.Seq, e.Time, e.Content)
			return
		}
	}
}

// recordErasureLeave records e as sent if it is the event by which an erasure removes a member.
// The app's server removes the user beforehand, except from a group that it is deleting. The
// erasure can overtake that deletion, and then removes the user itself, once.
func (l *life) recordErasureLeave(at simcluster.Place, e client.Event) {
	aboutItsUser := e.Detail != nil && e.Detail.Subject == e.User
	isErasureLeave := e.Kind == client.KindLeave && aboutItsUser && strings.HasPrefix(e.ID, "erase-")
	if !isErasureLeave || !l.isGone(at) || !l.erasureBegan(at.App, e.User) {
		return
	}
	if _, repeated := l.erasureLeaves.LoadOrStore(membership{at, e.User}, true); !repeated {
		l.Rec.Add(oracle.Send{App: at.App, Room: at.Room, User: e.User, ID: e.ID, Hash: oracle.Sum(""), Outcome: oracle.Unknown})
	}
}

// membership identifies a user in a group.
type membership struct {
	group simcluster.Place
	user  string
}

// erasureBegan reports whether the plan has reached an erasure of an app's user.
func (l *life) erasureBegan(app, user string) bool {
	return slices.ContainsFunc(l.people, func(p *person) bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return p.key.App == app && p.name == user && p.erased
	})
}
