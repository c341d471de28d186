package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/stored"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/workspace"
	"github.com/starling-im/starling/wire"
)

// ErrConflict means that an export conflicts with an existing room or an earlier import, or that its files are not available.
var ErrConflict = errors.New("nothing was imported")

var errOtherMapping = fmt.Errorf("%w: the direct messages were imported with other user IDs: use the same --user-id and --users, or another app", ErrConflict)

func errTaken(room string) error {
	return fmt.Errorf("%w: room %q exists and may have other readers: choose other room IDs with --room-prefix", ErrConflict, room)
}

// Check updates the plan with what the cluster holds, and changes nothing there. It makes all refusals
// of an import, so a dry run predicts them.
func (x *Export) Check(ctx context.Context, c *client.Client) error {
	if err := x.adapt(ctx, c); err != nil {
		return err
	}
	x.begin("comparing")
	p := x.plan
	p.losses, p.Access, p.Rooms, p.New = x.planned.clone(), make([]*Room, len(x.rooms)), len(x.rooms), 0
	positions := make([]int, len(x.rooms))
	for i := range positions {
		positions[i] = i
	}
	err := forEach(ctx, positions, func(ctx context.Context, i int) (err error) {
		p.Access[i], err = x.rehearse(ctx, c, x.rooms[i])
		return err
	})
	if err != nil {
		p.Access = x.rooms
		return err
	}
	slices.SortFunc(p.Missing, func(a, b MissingMessage) int { return cmp.Or(cmp.Compare(a.Room, b.Room), cmp.Compare(a.Seq, b.Seq)) })
	return x.probeFiles(ctx)
}

// rehearse adds to the plan what a room lacks, and returns the room as it will be.
func (x *Export) rehearse(ctx context.Context, c *client.Client, r *Room) (*Room, error) {
	have, err := stored.Read(ctx, c, x.system, r.ID)
	if err != nil {
		return nil, err
	}
	after, outcome := *r, r.alone
	if r.exists = have.Head > 0; r.exists {
		conversion := x.newConverter(r, have, discard)
		if err := conversion.run(ctx); err != nil {
			return nil, fmt.Errorf("%w: room %.200q: %w", ErrConflict, r.ID, err)
		}
		outcome = conversion.tally
		if !r.Direct {
			after.Members, after.Public = conversion.members(), r.Public && have.OpenTo(stored.NeedsRead)
		}
	}
	r.present = r.alone.events - (outcome.events - outcome.corrections)
	r.current = r.exists && outcome.events == 0
	x.mu.Lock()
	defer x.mu.Unlock()
	x.plan.count(outcome)
	x.downloads = append(x.downloads, outcome.links...)
	return &after, nil
}

// checkMapping refuses other user IDs than an earlier import has given to the direct conversations. These
// rooms cannot conflict themselves, because their IDs change with their users. A digest of the IDs is the
// ID of the event that creates an empty group, which is named after the oldest conversation.
func (s *survey) checkMapping(ctx context.Context) error {
	var oldest *workspace.Channel
	all, imported := map[string]string{}, map[string]string{}
	for _, r := range s.rooms {
		if !r.Direct {
			continue
		}
		if oldest == nil || r.channel.Created < oldest.Created {
			oldest = r.channel
		}
		for _, key := range r.channel.Members {
			all[key] = s.users.ID(key)
			if s.found[r] != "" {
				imported[key] = all[key]
			}
		}
	}
	onlyDirect := !slices.ContainsFunc(s.rooms, func(r *Room) bool { return !r.Direct })
	confirmed := s.channels > 0 || onlyDirect && s.later // by the authors of stored messages
	if oldest == nil || confirmed {
		return nil
	}
	idOf := func(ids map[string]string) string {
		return fmt.Sprintf("users-v1-%x", digestOf(fmt.Sprintf("%q", ids))) // fmt sorts the keys
	}
	claim := &client.Message{
		Room: fmt.Sprintf("%s-import-%.8x", s.system, digestOf(oldest.Key, fmt.Sprint(oldest.Created))), ID: idOf(all),
		Kind: client.KindCreate, Access: client.AccessGroup, ActAs: s.users.ID(nobody), Detail: &client.Detail{Sent: time.UnixMicro(oldest.Created)},
	}
	switch have, err := stored.Read(ctx, s.client, s.system, claim.Room); {
	case err != nil:
		return err
	case have.Deleted:
	case have.Head == 0:
		s.claim = claim
	case have.First.ID != claim.ID && have.First.ID != idOf(imported):
		return errOtherMapping
	}
	return nil
}

// isTaken reports whether a create failed because another event has created the room.
func isTaken(err error) bool {
	rejected, ok := errors.AsType[*client.Rejected](err)
	return ok && (rejected.Err.Code == wire.CodeExists || rejected.Err.Code == wire.CodeTooOld)
}
