package importer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/workspace"
	"github.com/starling-im/starling/wire"
)

// ErrConflict means that an export conflicts with an existing room or an earlier import.
var ErrConflict = errors.New("nothing was imported")

// A claim reports whether an event other than create has created its room. micros is the time of create.
type claim func(ctx context.Context, create client.Message, micros int64) (taken bool, _ error)

// Check returns the ErrConflict that Send would return, and changes nothing.
func (x *Export) Check(ctx context.Context, c *client.Client) error {
	return x.checkConflicts(ctx, func(ctx context.Context, create client.Message, _ int64) (bool, error) {
		ctx, cancel := context.WithTimeout(ctx, LookupTimeout)
		defer cancel()
		page, err := c.History(ctx, create.Room, 0, 1, client.Linearizable())
		switch code := wire.Code(err); {
		case code == wire.CodeNotFound:
			return false, nil
		case code == wire.CodeDeleted:
			return true, nil
		case len(page.Events) == 0:
			return false, err
		}
		return page.Events[0].ID != create.ID || page.Events[0].User != create.ActAs, nil
	})
}

// checkConflicts refuses an import that could give messages to other readers.
func (x *Export) checkConflicts(ctx context.Context, try claim) error {
	x.begin("checking rooms")
	err := forEach(ctx, x.rooms, func(ctx context.Context, r *Room) error {
		defer x.advance(1, int64(len(x.rooms)))
		if r.Direct {
			return nil
		}
		if exists, err := x.opts.RoomExists(r.ID); err != nil || !exists {
			return err
		}
		taken, err := try(ctx, x.creation(r), r.channel.Created) // adds nothing to an existing room
		if taken {
			return fmt.Errorf("%w: room %q exists and may have other readers: resume with the same export and flags, or choose other room IDs with --room-prefix", ErrConflict, r.ID)
		}
		if _, rejected := errors.AsType[*client.Rejected](err); rejected {
			return nil // sendRoom reports it
		}
		return err
	})
	if err != nil {
		return err
	}
	return x.claimMapping(ctx, try)
}

// claimMapping claims a digest of the user IDs of all direct conversations, and fails if an earlier
// run stored another. These rooms cannot conflict themselves, because their IDs change with their users.
// The digest is the ID of the event that creates an empty group, which is named after the oldest conversation.
func (x *Export) claimMapping(ctx context.Context, try claim) error {
	var oldest *workspace.Channel
	ids := map[string]string{}
	for _, r := range x.rooms {
		if !r.Direct {
			continue
		}
		if oldest == nil || r.channel.Created < oldest.Created {
			oldest = r.channel
		}
		for _, key := range r.channel.Members {
			ids[key] = x.users.ID(key)
		}
	}
	if oldest == nil {
		return nil
	}
	taken, err := try(ctx, client.Message{
		Room: fmt.Sprintf("%s-import-%.8x", x.system, digestOf(oldest.Key, fmt.Sprint(oldest.Created))),
		ID:   fmt.Sprintf("users-v1-%x", digestOf(fmt.Sprintf("%q", ids))), // fmt sorts the keys
		Kind: client.KindCreate, Access: client.AccessGroup, ActAs: x.users.ID("(nobody)"),
	}, oldest.Created)
	if taken {
		return fmt.Errorf("%w: the direct messages were imported with other user IDs: use the same export, --user-id and --users, or another app", ErrConflict)
	}
	return err
}

// create is the claim that creates the room if it is missing.
func (s exportSender) create(ctx context.Context, m client.Message, micros int64) (taken bool, _ error) {
	m.Detail = &client.Detail{Sent: time.UnixMilli(micros / 1000)}
	_, err := s.client.Publish(ctx, m)
	return isTaken(err), err
}

// isTaken reports whether a create failed because another event has created the room.
func isTaken(err error) bool {
	rejected, ok := errors.AsType[*client.Rejected](err)
	return ok && (rejected.Err.Code == wire.CodeExists || rejected.Err.Code == wire.CodeTooOld)
}
