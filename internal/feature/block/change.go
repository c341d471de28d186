package block

import (
	"cmp"
	"context"
	"crypto/rand"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Both changes have two idempotent steps, and always take both, so that a repeated call completes
// an interrupted one. The record is written first and deleted last, so an interrupted change
// leaves the user on the list.

// block handles admin.Block.
func (s *Service) block(ctx context.Context, p relay.Peer, a admin.BlockArgs) (result admin.BlockResult, err error) {
	user, settle, err := s.admit(p, a)
	if err != nil {
		return result, err
	}
	defer func() { settle(err) }()
	record := recordCommand(p.App, user, a.Other, false)
	record.Consumers = s.cfg.PushConsumers(p.App)
	if result.Changed, err = recordOutcome(s.cfg.Router.SendWait(ctx, record)); err != nil {
		return result, err
	}
	return result, s.ban(ctx, p.App, user, a.Other, false)
}

// unblock handles admin.Unblock.
func (s *Service) unblock(ctx context.Context, p relay.Peer, a admin.BlockArgs) (result admin.BlockResult, err error) {
	user, settle, err := s.admit(p, a)
	if err != nil {
		return result, err
	}
	defer func() { settle(err) }()
	if err = s.ban(ctx, p.App, user, a.Other, true); err != nil {
		return result, err
	}
	result.Changed, err = recordOutcome(s.cfg.Router.SendWait(ctx, recordCommand(p.App, user, a.Other, true)))
	return result, err
}

// admit validates a change and counts it as a send. It returns the owner of the block list.
func (s *Service) admit(p relay.Peer, a admin.BlockArgs) (user string, settle func(error), err error) {
	if user, err = listOwner(p, a.User); err != nil {
		return "", nil, err
	}
	if err := checkUser(a.Other); err != nil {
		return "", nil, err
	}
	if a.Other == user {
		return "", nil, wire.Errorf(wire.CodeBadRequest, "user %q cannot block or unblock themselves", user)
	}
	inbox := inboxOf(p.App, user)
	if err := s.cfg.Cluster.Require(directory.LevelConsumers, "blocking users"); err != nil {
		return "", nil, err
	}
	if err := s.cfg.Cluster.CheckTransit(inbox, s.cfg.Router.LikelyGroup(inbox)); err != nil {
		return "", nil, err
	}
	settle, err = s.cfg.Usage.AdmitSend(inbox, user)
	return user, settle, err
}

// listOwner returns the user whose block list a request names.
func listOwner(p relay.Peer, named string) (string, error) {
	user := cmp.Or(named, p.User)
	if user != p.User && !p.ActAs {
		return "", wire.Errorf(wire.CodeForbidden, "the token does not allow acting as %.200q", named)
	}
	return user, checkUser(user)
}

// checkUser refuses an ID that no user can have.
func checkUser(user string) error {
	if (room.ID{App: user, Room: user}).Validate() != nil {
		return wire.Errorf(wire.CodeBadRequest, "invalid user ID %.200q: must be 1 to %d bytes of text without control characters", user, room.NameBytes)
	}
	if room.OfMesh(user) {
		return wire.Errorf(wire.CodeForbidden, "the user ID %q is reserved for the system", user)
	}
	return nil
}

// recordCommand adds or removes the record of a block. An existing record keeps its time.
func recordCommand(app, user, other string, undo bool) room.Command {
	if undo {
		return room.PutRecord(app, user, room.RecordBlocks, other, "")
	}
	return room.PutRecord(app, user, room.RecordBlocks, other, "blocked").IfVersion(0)
}

// recordOutcome interprets the answer to a recordCommand.
func recordOutcome(ack *wire.Ack, err error) (changed bool, _ error) {
	if wire.Code(err) == wire.CodeConflict { // the record exists
		return false, nil
	}
	return err == nil && !ack.GetDuplicate(), err
}

// ban sets or lifts the ban in the direct room. It is published, so that webhooks receive it.
func (s *Service) ban(ctx context.Context, app, user, other string, undo bool) error {
	c := room.Block(app, user, other, "block-"+rand.Text(), undo)
	_, err := router.Await(ctx, func(done router.Done) { s.publishBan(c, done) })
	if wire.Code(err) == wire.CodeConflict { // the room already has that state
		return nil
	}
	return err
}
