package announce

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// round hands one notice to members.
type round struct {
	*announcer
	key      consumer.Key
	notice   peerop.Notice
	text     *text // nil if the notice comes without one
	previous *progress
	repeat   bool

	mu     sync.Mutex
	behind map[string]uint64
	failed map[uint32]error // by group; later pages do not wait for it again
}

func (a *announcer) newRound(key consumer.Key, notice peerop.Notice, previous *progress) *round {
	return &round{announcer: a, key: key, notice: notice, previous: previous, behind: map[string]uint64{}, failed: map[uint32]error{}}
}

// toAudience hands the notice to the members who may have a device, and returns them.
func (r *round) toAudience(ctx context.Context) (audience, error) {
	app, handed := r.key.ID.App, audience{changes: r.deviceless.changeCount()}
	var known *audience
	if room.Parties(r.key.ID.Room) == nil {
		if known = r.audiences.open(r.key); known.isCurrent(handed.changes) {
			r.handOver(ctx, known.users)
			return *known, nil
		}
	}
	err := r.eachPage(ctx, r.key, func(users []string) {
		users = r.deviceless.without(app, users, &handed.groups)
		r.handOver(ctx, users)
		handed.users = append(handed.users, users...)
	})
	slices.Sort(handed.users)
	if known != nil && err == nil {
		next := &audience{groups: slices.Clone(handed.groups), changes: handed.changes, read: true}
		next.users = r.deviceless.without(app, handed.users, &next.groups)
		r.audiences.replace(r.key, known, next)
	}
	return handed, err
}

// eachPage calls fn with all members of a room, in pages.
func (a *announcer) eachPage(ctx context.Context, key consumer.Key, fn func(users []string)) error {
	if parties := room.Parties(key.ID.Room); parties != nil {
		fn(parties)
		return nil
	}
	for after := ""; ctx.Err() == nil; {
		var people []room.Person
		err := a.cfg.Replicas.Read(key.Group, func(store consensus.Reader) { people = room.People(store, key.ID, after, pageSize) })
		users := make([]string, 0, len(people))
		for _, p := range people {
			if after = p.User; p.Role >= room.Member {
				users = append(users, p.User)
			}
		}
		if fn(users); len(people) < pageSize {
			return err
		}
	}
	return ctx.Err()
}

// finished returns the event up to which a member's alerts were finished before this round.
func (r *round) finished(user string) uint64 { return r.previous.finished(user) }

func (r *round) handOver(ctx context.Context, users []string) {
	concerned := slices.DeleteFunc(slices.Clone(users), func(user string) bool { return !concerns(&r.notice, user, r.finished(user)) })
	if len(concerned) > 1 {
		r.addAuthor(ctx)
	}
	for _, user := range r.cfg.Lists.ByInboxGroup(ctx, r.key.ID.App, concerned, r.toGroup) {
		r.behind[user] = r.finished(user)
	}
}

// handoverFor returns the part of the notice that some users have not finished.
func (r *round) handoverFor(users []string) peerop.Handover {
	h := peerop.Handover{Notice: r.notice, Users: users, After: r.previous.notice.Head, Behind: map[string]uint64{}}
	oldest := h.After
	for _, user := range users {
		if seq := r.finished(user); seq != h.After {
			h.Behind[user], oldest = seq, min(oldest, seq)
		}
	}
	h.Notice.Messages = slices.DeleteFunc(slices.Clone(h.Notice.Messages), func(m peerop.NoticeMessage) bool { return m.Event <= oldest })
	return h
}

func (r *round) toGroup(ctx context.Context, group uint32, users []string) (absent []string, _ error) {
	r.mu.Lock()
	err := r.failed[group]
	r.mu.Unlock()
	if err != nil {
		return nil, err
	}
	to, sent := destination{r.key.ID.App, group}, time.Now()
	answer, err := r.send(ctx, to, &request{handover: r.handoverFor(users), text: r.textFor(group), patient: r.repeat})
	r.deviceless.learn(to, sent, users, answer)
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil && wire.Code(err) != wire.CodeTooLarge { // a smaller batch follows that
		r.failed[group] = err
	}
	for _, user := range users {
		if seq, ok := answer.Behind[user]; ok {
			r.behind[user] = max(seq, r.finished(user))
		}
	}
	return answer.Absent, err
}
