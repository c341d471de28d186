package e2ee

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// recordFormat precedes the JSON in both kinds of records.
const recordFormat = "1."

// An account is a user of an app.
type account struct{ app, user string }

func (a account) inbox() room.ID { return room.ID{App: a.app, Room: room.InboxID(a.user)} }

// accountOf returns the user whose devices a request names.
func accountOf(p relay.Peer, named string) (account, error) {
	a := account{p.App, cmp.Or(named, p.User)}
	if a.user != p.User && !p.ActAs {
		return a, wire.Errorf(wire.CodeForbidden, "the token does not allow access to the devices of %.200q", named)
	}
	if (room.ID{App: a.user, Room: a.user}).Validate() != nil || room.OfMesh(a.user) {
		return a, wire.Errorf(wire.CodeBadRequest, "invalid user ID %.200q", a.user)
	}
	return a, nil
}

// device is a record of room.RecordE2EEDevices. Times are in Unix milliseconds.
type device struct {
	Key         []byte `json:"key"`
	Certificate []byte `json:"certificate"`
	Name        string `json:"name"`
	Added       int64  `json:"added"`
	Seen        int64  `json:"seen"`
	SignIn      string `json:"sign_in,omitzero"`
	// SignedOut is access.Stamp.Seen at the first registration. Any newer sign-out revokes the device.
	SignedOut int64 `json:"signed_out,omitzero"`
	Revoked   bool  `json:"revoked,omitzero"`
	// Renewable means that the device was revoked with its sign-in, or to make way for another one.
	Renewable bool  `json:"renewable,omitzero"`
	Version   uint8 `json:"version,omitzero"` // see admin.E2EERegistration

	id      string
	version uint64 // the seq of its event; 0 if it is not stored
}

// keyPackages is a device's record of room.RecordKeyPackages.
type keyPackages struct {
	// Epoch is that of the inbox. A recovery with loss may bring back packages that were used.
	Epoch      uint64   `json:"epoch"`
	Unclaimed  [][]byte `json:"unclaimed"`
	LastResort []byte   `json:"last_resort"`
	// Upload is the hash of the last packages that were added, so that a retry brings no claimed one back.
	Upload []byte `json:"upload"`

	version uint64
}

func encodeRecord(value any) string {
	text, _ := json.Marshal(value) // strings, bytes and numbers
	return recordFormat + string(text)
}

func decodeRecord(e room.Event, value any) error {
	text, known := strings.CutPrefix(e.Content, recordFormat)
	if !known || json.Unmarshal([]byte(text), value) != nil {
		return wire.Errorf(wire.CodeNewerFormat, "a record of device %q has the unknown format %.2q", e.Detail.Subject, e.Content)
	}
	return nil
}

// devices returns a user's records, including those of revoked devices.
func (s *Service) devices(ctx context.Context, a account) ([]device, error) {
	if !s.inUse(a.app) {
		return nil, nil
	}
	events, err := s.cfg.Router.Records(ctx, a.app, a.user, room.RecordE2EEDevices, "", true)
	var all []device
	for _, e := range events {
		if e.Content == "" { // its user is being erased
			continue
		}
		d := device{id: e.Detail.Subject, version: e.Seq}
		if err := decodeRecord(e, &d); err != nil {
			return nil, err
		}
		all = append(all, d)
	}
	return all, err
}

func (s *Service) activeDevices(ctx context.Context, a account) ([]device, error) {
	all, err := s.devices(ctx, a)
	return slices.DeleteFunc(all, func(d device) bool { return s.isRevoked(a, d) }), err
}

// putDevice fails with conflict if the record has changed since it was read, as does putPackages.
func (s *Service) putDevice(ctx context.Context, a account, d device) error {
	c := room.PutRecord(a.app, a.user, room.RecordE2EEDevices, d.id, encodeRecord(d)).IfVersion(d.version)
	if d.Revoked {
		c.Consumers = consumerName
	}
	_, err := s.cfg.Router.SendWait(ctx, c)
	return err
}

func (s *Service) packages(ctx context.Context, a account, id string) (stored keyPackages, _ error) {
	events, page, err := s.cfg.Router.RecordsWithPage(ctx, a.app, a.user, room.RecordKeyPackages, id, true)
	if len(events) > 0 {
		stored.version = events[0].Seq
		err = decodeRecord(events[0], &stored)
	}
	if stored.Epoch != page.GetEpoch() {
		stored = keyPackages{Epoch: page.GetEpoch(), version: stored.version}
	}
	return stored, err
}

func (s *Service) putPackages(ctx context.Context, a account, id string, p keyPackages) error {
	_, err := s.cfg.Router.SendWait(ctx, room.PutRecord(a.app, a.user, room.RecordKeyPackages, id, encodeRecord(p)).IfVersion(p.version))
	return err
}

func (s *Service) deleteRecords(ctx context.Context, a account, collection string, ids []string) error {
	return forEach(ids, func(_ int, id string) error {
		_, err := s.cfg.Router.SendWait(ctx, room.PutRecord(a.app, a.user, collection, id, ""))
		return err
	})
}
