package e2eebackup

import (
	"cmp"
	"context"
	"encoding/json"
	"regexp"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	keyRecord = "key"
	// maxSegments leaves space in the collection for a segment that replaces others.
	maxSegments = 500
	// backupVersion is the format of backupRecord.
	backupVersion = 1
)

var keyID, fileID = regexp.MustCompile(`^[\w-]{22}$`), regexp.MustCompile(`^[0-9a-f]{64}$`)

// backupRecord is a record of room.RecordE2EEBackup. That of a segment has the form of a file message.
type backupRecord struct {
	Version int    `json:"v"`
	Key     string `json:"key"`
	File    string `json:"file_id,omitzero"`
}

// backup is what a user's inbox stores.
type backup struct {
	key      string
	segments []string
	orphans  []string // the segments of an earlier key, whose deletion was interrupted
}

func (s *service) loadBackup(ctx context.Context, a account) (b backup, _ error) {
	if app, _ := s.cfg.Cluster.State().App(a.app); !app.E2EEUsed || !s.cfg.Cluster.Supports(directory.LevelRelease06) {
		return b, nil
	}
	events, err := s.cfg.Router.Records(ctx, a.app, a.user, room.RecordE2EEBackup, "", true)
	var segments []backupRecord
	for _, e := range events {
		var r backupRecord
		switch {
		case e.Content == "": // its user is being erased
		case json.Unmarshal([]byte(e.Content), &r) != nil || r.Version != backupVersion:
			return b, wire.Errorf(wire.CodeNewerFormat, "the backup of %s has an unknown format", a.user)
		case e.Detail.Subject == keyRecord:
			b.key = r.Key
		default:
			segments = append(segments, r)
		}
	}
	for _, r := range segments {
		if r.Key == b.key {
			b.segments = append(b.segments, r.File)
		} else {
			b.orphans = append(b.orphans, r.File)
		}
	}
	return b, err
}

// putBackupRecord fails with conflict if the record exists.
func (s *service) putBackupRecord(ctx context.Context, a account, r backupRecord) error {
	r.Version = backupVersion
	value, _ := json.Marshal(r) // it has only plain fields
	c := room.PutRecord(a.app, a.user, room.RecordE2EEBackup, cmp.Or(r.File, keyRecord), string(value)).IfVersion(0)
	if r.File != "" {
		c.Type = "file"
	}
	_, err := s.cfg.Router.SendWait(ctx, c)
	return err
}

// showBackup handles admin.E2EEBackup.
func (s *service) showBackup(ctx context.Context, p relay.Peer, _ admin.NoArgs) (admin.E2EEBackupInfo, error) {
	a, err := accountOf(p)
	if err != nil {
		return admin.E2EEBackupInfo{}, err
	}
	b, err := s.loadBackup(ctx, a)
	return admin.E2EEBackupInfo{Key: b.key, Segments: append([]string{}, b.segments...)}, err
}

// changeBackup runs a change of the caller's backup, and counts it as a send.
func (s *service) changeBackup(ctx context.Context, p relay.Peer, change func(account, backup) error) (none struct{}, _ error) {
	a, err := accountOf(p)
	if err = cmp.Or(err, s.cfg.Encryption.RequireLevel6("a backup of encrypted messages")); err != nil {
		return none, err
	}
	settle, err := s.cfg.Usage.AdmitSend(a.inbox(), a.user)
	if err != nil {
		return none, err
	}
	err = retryConflicts.Do(ctx, func() error {
		b, err := s.loadBackup(ctx, a)
		if err = cmp.Or(err, s.deleteRecords(ctx, a, b.orphans)); err != nil {
			return err
		}
		return change(a, b)
	})
	settle(err)
	return none, err
}

// createBackup handles admin.E2EECreateBackup.
func (s *service) createBackup(ctx context.Context, p relay.Peer, args admin.E2EECreateBackupArgs) (struct{}, error) {
	return s.changeBackup(ctx, p, func(a account, b backup) error {
		switch {
		case !keyID.MatchString(args.Key):
			return wire.Errorf(wire.CodeBadRequest, "invalid key ID %.40q: must be 16 bytes in base64url", args.Key)
		case b.key == args.Key:
			return nil
		case b.key != "":
			return wire.Errorf(wire.CodeExists, "%s already has a backup: restore from it, or delete it first", a.user)
		}
		if err := s.cfg.Encryption.CheckEnabled(a.app); err != nil {
			return err
		}
		return s.putBackupRecord(ctx, a, backupRecord{Key: args.Key})
	})
}

// updateBackup handles admin.E2EEUpdateBackup. The new segment comes first, so that a failure loses nothing.
func (s *service) updateBackup(ctx context.Context, p relay.Peer, args admin.E2EEUpdateBackupArgs) (struct{}, error) {
	return s.changeBackup(ctx, p, func(a account, b backup) error {
		if b.key == "" || b.key != args.Key {
			return wire.Errorf(wire.CodeDeleted, "%s has no backup with the key ID %.40q", a.user, args.Key)
		}
		removed := slices.DeleteFunc(slices.Clone(b.segments), func(file string) bool { return file == args.Add || !slices.Contains(args.Remove, file) })
		if args.Add != "" && !slices.Contains(b.segments, args.Add) {
			if err := s.checkSegment(ctx, p, args.Add, len(b.segments)-len(removed)); err != nil {
				return err
			}
			if err := s.putBackupRecord(ctx, a, backupRecord{Key: b.key, File: args.Add}); err != nil {
				return err
			}
		}
		return s.deleteRecords(ctx, a, removed)
	})
}

func (s *service) checkSegment(ctx context.Context, p relay.Peer, file string, others int) error {
	switch {
	case !fileID.MatchString(file):
		return wire.Errorf(wire.CodeBadRequest, "invalid segment %.70q: must be the ID of a file", file)
	case others >= maxSegments:
		return wire.Errorf(wire.CodeTooMany, "the backup of %s has %d segments, which is the limit", p.User, maxSegments)
	}
	_, err := s.cfg.Files.Find(ctx, p, room.InboxID(p.User), file)
	return err
}

// deleteBackup handles admin.E2EEDeleteBackup. The key goes first, so that devices stop adding segments.
func (s *service) deleteBackup(ctx context.Context, p relay.Peer, _ admin.NoArgs) (struct{}, error) {
	return s.changeBackup(ctx, p, func(a account, b backup) error {
		if b.key == "" {
			return nil
		}
		if err := s.deleteRecords(ctx, a, []string{keyRecord}); err != nil {
			return err
		}
		b, err := s.loadBackup(ctx, a)
		return cmp.Or(err, s.deleteRecords(ctx, a, b.orphans))
	})
}
