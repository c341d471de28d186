package announce

import (
	"context"
	"maps"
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
	// candidates and versions become the room's audience.
	candidates []string
	versions   map[uint32]uint64
}

// toAudience hands the notice to the members who may have a device.
func (r *round) toAudience(ctx context.Context) error {
	if parties := room.Parties(r.key.ID.Room); parties != nil {
		r.handOver(ctx, parties)
		return nil
	}
	known := r.audiences.open(r.key)
	if known.versions != nil && r.toKnown(ctx, known) {
		return nil
	}
	r.candidates, r.versions = nil, map[uint32]uint64{}
	err := r.toAll(ctx)
	if err == nil {
		slices.Sort(r.candidates)
		r.audiences.replace(r.key, known, &audience{slices.Compact(r.candidates), r.versions})
	}
	return err
}

// toKnown hands the notice to an earlier audience, and reports whether that was still complete.
func (r *round) toKnown(ctx context.Context, known *audience) bool {
	r.handOver(ctx, slices.Clone(known.users))
	answered := maps.Clone(r.versions)
	var calls sync.WaitGroup
	for group := range known.versions {
		if answered[group] == 0 {
			calls.Go(func() { _, _ = r.toGroup(ctx, group, nil) }) // after an error its version is missing
		}
	}
	calls.Wait()
	return maps.Equal(known.versions, r.versions)
}

func (r *round) toAll(ctx context.Context) error {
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
	concerned := users[:0]
	for _, user := range users {
		if concerns(&r.notice, user, r.finished(user)) {
			concerned = append(concerned, user)
		} else {
			r.candidates = append(r.candidates, user)
		}
	}
	for _, user := range r.cfg.Lists.ByInboxGroup(ctx, r.key.ID.App, concerned, r.toGroup) {
		r.behind[user], r.candidates = r.finished(user), append(r.candidates, user)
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
	if first := r.versions[group]; answer.Version != 0 && (first == 0 || first == answer.Version) {
		r.versions[group], users = answer.Version, slices.Concat(answer.WithDevice, answer.Absent)
	}
	r.candidates = append(r.candidates, users...)
	return answer.Absent, err
}
