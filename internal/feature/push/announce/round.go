package announce

import (
	"context"
	"slices"
	"sync"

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
	previous *progress

	mu     sync.Mutex
	behind map[string]uint64
	failed map[uint32]error // by group; later pages do not wait for it again
}

func (r *round) toAll(ctx context.Context) error {
	if parties := room.Parties(r.key.ID.Room); parties != nil {
		r.handOver(ctx, slices.Compact(parties))
		return nil
	}
	for after := ""; ctx.Err() == nil; {
		var people []room.Person
		err := r.cfg.Replicas.Read(r.key.Group, func(store consensus.Reader) { people = room.People(store, r.key.ID, after, pageSize) })
		users := make([]string, 0, len(people))
		for _, p := range people {
			if after = p.User; p.Role >= room.Member {
				users = append(users, p.User)
			}
		}
		if r.handOver(ctx, users); len(people) < pageSize {
			return err
		}
	}
	return ctx.Err()
}

// finished returns the event up to which a member's alerts were finished before this round.
func (r *round) finished(user string) uint64 {
	if seq, ok := r.previous.behind[user]; ok {
		return seq
	}
	return r.previous.notice.Head
}

func (r *round) handOver(ctx context.Context, users []string) {
	users = slices.DeleteFunc(users, func(user string) bool { return !concerns(&r.notice, user, r.finished(user)) })
	for _, user := range r.cfg.Lists.ByInboxGroup(ctx, r.key.ID.App, users, r.toGroup) {
		r.behind[user] = r.finished(user)
	}
}

func (r *round) toGroup(ctx context.Context, group uint32, users []string) (absent []string, _ error) {
	r.mu.Lock()
	err := r.failed[group]
	r.mu.Unlock()
	if err != nil {
		return nil, err
	}
	h := peerop.Handover{Notice: r.notice, Users: users, After: r.previous.notice.Head, Behind: map[string]uint64{}}
	for _, user := range users {
		if seq, ok := r.previous.behind[user]; ok {
			h.Behind[user] = seq
		}
	}
	answer, err := r.send(ctx, destination{r.key.ID.App, group}, h)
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
