package email

import (
	"context"
	"encoding/hex"
	"strings"
	"time"

	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/core/keyring/recordcrypt"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// valueVersion begins the value of a record or a pointer. The rest is encrypted, because clients and
	// backends can read the events of inboxes.
	valueVersion = "1."
	recordName   = "address"
	// pointerPrefix tells the pointers of addresses from those of single sign-on, whose inboxes they share.
	pointerPrefix = "email/"
)

// A book reads and writes the addresses of one app.
type book struct {
	cfg  *Config
	app  string
	keys [][]byte
}

// record is a user's stored address.
type record struct {
	// ID names it in the revocation log.
	ID      string `json:"id"`
	Address string `json:"address"`
	access.Stamp

	user      string
	version   uint64 // the seq of its event; 0 if there is none
	suspended bool
}

func (r record) credential(app string) access.Credential {
	return access.Credential{Kind: accessend.EmailAddress, App: app, User: r.user, ID: r.ID, Stamp: r.Stamp}
}

// read returns the zero event if an inbox has no such record.
func (b book) read(ctx context.Context, user, collection, name string) (room.Event, error) {
	inbox := room.ID{App: b.app, Room: room.InboxID(user)}
	if b.cfg.Router.RoomCutOff(inbox) {
		e := wire.Errorf(wire.CodeUnavailable, "node %s cannot reach the record of an email address", b.cfg.Cluster.Node)
		e.OfflineSite = b.cfg.Router.OfflineSite(b.cfg.Router.LikelyGroup(inbox))
		if b.cfg.Cluster.AtSite() {
			e.OfflineSite = b.cfg.Cluster.Region
		}
		return room.Event{}, e.After(time.Second)
	}
	events, err := b.cfg.Router.Records(ctx, b.app, user, collection, name, true)
	if len(events) == 0 {
		return room.Event{}, err
	}
	if value := events[0].Content; value != "" && !strings.HasPrefix(value, valueVersion) {
		return room.Event{}, wire.Errorf(wire.CodeNewerFormat, "an email address has the unknown format %.2q", value)
	}
	return events[0], err
}

// readRecord returns a user's record, which may have ended. One of an unknown key has only its version.
func (b book) readRecord(ctx context.Context, user string) (record, error) {
	e, err := b.read(ctx, user, room.RecordEmail, recordName)
	for _, key := range b.keys {
		rec := record{user: user, version: e.Seq}
		if decrypt(recordcrypt.Derive(key, "record", user), e.Content, &rec) {
			return rec, nil
		}
	}
	return record{version: e.Seq}, err
}

// validRecord is like readRecord, but a record that has ended has only its version too.
func (b book) validRecord(ctx context.Context, user string) (record, error) {
	rec, err := b.readRecord(ctx, user)
	if rec.Address == "" {
		return rec, err
	}
	switch err := b.cfg.Access.Check(rec.credential(b.app)); {
	case access.Ended(err):
		return record{version: rec.version}, nil
	case err == access.ErrSuspended:
		rec.suspended = true
	case err != nil:
		return record{}, err
	}
	return rec, nil
}

func (b book) encodeRecord(rec record) string {
	return encrypt(recordcrypt.Derive(b.keys[0], "record", rec.user), rec)
}

func (b book) writeRecord(ctx context.Context, user, value string, version uint64) error {
	put := room.PutRecord(b.app, user, room.RecordEmail, recordName, value)
	_, err := b.cfg.Router.SendWait(ctx, put.IfVersion(version))
	return err
}

// pointer is where the user of an address is stored under one key.
type pointer struct {
	shard, name string
	// key depends on the address, so that the pointers alone do not even show who has one.
	key []byte
}

func pointerOf(key []byte, address string) pointer {
	hash := hex.EncodeToString(recordcrypt.Derive(key, "pointer name", address)[:16])
	shard := room.AccountsUserPrefix + hash[:2]
	return pointer{shard, pointerPrefix + hash, recordcrypt.Derive(key, "pointer", address)}
}

func (b book) readPointer(ctx context.Context, p pointer) (user string, version uint64, _ error) {
	e, err := b.read(ctx, p.shard, room.RecordSubjects, p.name)
	decrypt(p.key, e.Content, &user)
	return user, e.Seq, err
}

func (b book) writePointer(ctx context.Context, address, user string, version uint64) error {
	p := pointerOf(b.keys[0], address)
	put := room.PutRecord(b.app, p.shard, room.RecordSubjects, p.name, encrypt(p.key, user))
	_, err := b.cfg.Router.SendWait(ctx, put.IfVersion(version))
	return err
}

// dropPointers removes the pointers from an address to a user, if it can.
func (b book) dropPointers(ctx context.Context, address, user string) {
	if address == "" {
		return
	}
	for _, key := range b.keys {
		p := pointerOf(key, address)
		if found, version, _ := b.readPointer(ctx, p); found == user {
			deletion := room.PutRecord(b.app, p.shard, room.RecordSubjects, p.name, "")
			_, _ = b.cfg.Router.SendWait(ctx, deletion.IfVersion(version))
		}
	}
}

// holder returns the valid record with an address, or the zero record, and the version for writePointer.
func (b book) holder(ctx context.Context, address string) (_ record, pointerVersion uint64, _ error) {
	for i, key := range b.keys {
		user, version, err := b.readPointer(ctx, pointerOf(key, address))
		if err != nil {
			return record{}, 0, err
		}
		if i == 0 {
			pointerVersion = version
		}
		if user == "" {
			continue
		}
		if rec, err := b.validRecord(ctx, user); err != nil || rec.Address == address {
			return rec, pointerVersion, err
		}
	}
	return record{}, pointerVersion, nil
}

func encrypt(key []byte, value any) string { return valueVersion + recordcrypt.Encrypt(key, value) }

func decrypt(key []byte, text string, value any) bool {
	return recordcrypt.Decrypt(key, strings.TrimPrefix(text, valueVersion), value)
}
