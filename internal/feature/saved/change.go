package saved

import (
	"cmp"
	"context"
	"encoding/json"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// save handles admin.SaveMessage.
func (s *service) save(ctx context.Context, p relay.Peer, a admin.SaveMessageArgs) (result admin.SaveMessageResult, err error) {
	settle, err := s.admit(p, a)
	if err != nil {
		return result, err
	}
	defer func() { settle(err) }()
	ref, err := s.locate(ctx, p, a)
	if err != nil {
		return result, err
	}
	value, _ := json.Marshal(ref) // it has only plain fields
	old, err := s.cfg.Router.Records(ctx, p.App, p.User, room.RecordSaved, recordName(a), true)
	if err != nil || len(old) > 0 && old[0].Content == string(value) { // it keeps its place in the list
		return result, err
	}
	return s.put(ctx, p, a, string(value))
}

// unsave handles admin.UnsaveMessage.
func (s *service) unsave(ctx context.Context, p relay.Peer, a admin.SaveMessageArgs) (result admin.SaveMessageResult, err error) {
	settle, err := s.admit(p, a)
	if err != nil {
		return result, err
	}
	defer func() { settle(err) }()
	return s.put(ctx, p, a, "")
}

func (s *service) put(ctx context.Context, p relay.Peer, a admin.SaveMessageArgs, value string) (admin.SaveMessageResult, error) {
	ack, err := s.cfg.Router.SendWait(ctx, room.PutRecord(p.App, p.User, room.RecordSaved, recordName(a), value))
	return admin.SaveMessageResult{Changed: err == nil && !ack.GetDuplicate()}, err
}

// admit validates a change and counts it as a send.
func (s *service) admit(p relay.Peer, a admin.SaveMessageArgs) (settle func(error), _ error) {
	id := room.ID{App: p.App, Room: a.Room}
	if err := id.Validate(); err != nil {
		return nil, wire.Errorf(wire.CodeBadRequest, "invalid room %.100q: %v", a.Room, err)
	}
	if a.Seq == 0 {
		return nil, wire.Errorf(wire.CodeBadRequest, "invalid seq 0: must be at least 1")
	}
	if err := grant.Authorize(p, "History", id); err != nil {
		return nil, err
	}
	if err := cmp.Or(s.cfg.Cluster.Require(directory.LevelRelease05, "saving messages"), s.checkTransit(inboxOf(p))); err != nil {
		return nil, err
	}
	return s.cfg.Usage.AdmitSend(inboxOf(p), p.User)
}

// locate returns the reference to a message that the caller can see.
func (s *service) locate(ctx context.Context, p relay.Peer, a admin.SaveMessageArgs) (reference, error) {
	e, err := s.readOne(ctx, p, a.Room, &wire.History{AfterSeq: a.Seq - 1}) // only the raw event names its thread
	ref := reference{Version: referenceVersion, Room: a.Room, Seq: a.Seq, Thread: e.GetDetail().GetThread(), TS: e.GetTsMs()}
	if e != nil {
		e, err = s.read(ctx, p, ref)
	}
	if e == nil && err == nil {
		err = wire.Errorf(wire.CodeNotFound, "message %d of room %q does not exist, or you may not read it", a.Seq, a.Room)
	}
	return ref, err
}
