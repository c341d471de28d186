package signin

import (
	"context"
	"strconv"
	"strings"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A slot is the place of a record with codes in its user's inbox, as of one read. Like a sign-in, the record is
// encrypted with a key that changes when a site is stolen.
//
// A code works once because its use is a conditional write. Whatever may have lost that write ends the code:
// a restore drops the record (room.Event.DropSignIn), and a recovery with data loss changes the inbox's epoch.
type slot struct {
	ref        // its id names the record
	collection string
	version    uint64 // the seq of the record's event; 0 if there is none
	epoch      uint64
	salt       string
}

func (s *Service) slotKey(at slot) []byte {
	return derive(s.recordKey(at.ref, at.salt), at.collection, strconv.FormatUint(at.epoch, 10))
}

// readSlot decodes a record into value, which stays as it is if there is none, or if the record has ended.
func (s *Service) readSlot(ctx context.Context, r ref, collection string, value any) (slot, error) {
	events, epoch, err := s.readEvents(ctx, r, collection, true)
	at := slot{ref: r, collection: collection, epoch: epoch, salt: s.salt(r.app)}
	if len(events) == 0 {
		return at, err
	}
	at.version = events[0].Seq
	text, known := strings.CutPrefix(events[0].Content, recordVersion)
	if !known && text != "" {
		return at, wire.Errorf(wire.CodeNewerFormat, "a record of codes has the unknown format %.2q", text)
	}
	decrypt(s.slotKey(at), text, value)
	return at, err
}

// writeSlot returns errChanged if the record has changed since it was read.
func (s *Service) writeSlot(ctx context.Context, at slot, value any) error {
	if err := s.cfg.Cluster.Require(directory.LevelRelease07, "a recovery code or a mailed code"); err != nil {
		return err
	}
	text := recordVersion + encrypt(s.slotKey(at), value)
	_, err := s.cfg.Router.SendWait(ctx, room.PutRecord(at.app, at.user, at.collection, at.id, text).IfVersion(at.version))
	if wire.Code(err) == wire.CodeConflict {
		return errChanged
	}
	return err
}
