package signin

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// recordVersion begins the value of a record. The rest is encrypted, because clients can read an
// inbox's events.
const recordVersion = "1."

// record is a stored sign-in. Times are in Unix milliseconds.
type record struct {
	Hash     []byte `json:"hash"`
	Created  int64  `json:"created"`
	Used     int64  `json:"used,omitzero"` // 0 while it is an invitation
	Expires  int64  `json:"expires"`
	Device   string `json:"device,omitzero"`
	Signer   string `json:"signer,omitzero"`   // see Invitation.Signer
	Provider string `json:"provider,omitzero"` // encrypted with code.providerKey
	Sponsor  string `json:"sponsor,omitzero"`  // of an open invitation; encrypted with code.sponsorKey
	// ProviderKey is the code.providerKey of a device, with which a node asks the provider before it notifies
	// the device. It needs feature level 8, and stays out of backups.
	ProviderKey []byte `json:"provider_key,omitzero"`
	// First means that the invitation works only as its user's first sign-in. Address is where it was
	// mailed. Both need feature level 7; see Service.accept.
	First   bool   `json:"first,omitzero"`
	Address string `json:"address,omitzero"`
	// SponsorHash and SponsorDevice stand for the Sponsor of a First invitation in lists; see holderHash.
	SponsorHash   string `json:"sponsor_hash,omitzero"`
	SponsorDevice string `json:"sponsor_device,omitzero"`
	// Undated means that Created may be too early, because the node doubted its time.
	Undated bool `json:"undated,omitzero"`
	// Seen is that of its access.Stamp.
	Seen int64 `json:"seen,omitzero"`
	// External is edge.Claims.ExternalSince at its creation, for a node that does not know it yet.
	External int64 `json:"external,omitzero"`
	// Epoch is that of the inbox. A recovery with data loss ends the sign-in, because it may have lost a
	// sign-out or the use of an invitation. Durable exempts a device; see Service.isDurable.
	Epoch   uint64 `json:"epoch"`
	Durable bool   `json:"durable,omitzero"`

	ref
	version uint64 // the seq of its event; 0 if it is not stored
	// salt is that of its access.Stamp. It is not a field of the stored record but a part of its key, so a
	// record that could be decrypted has the salt of that moment.
	salt string
}

func (r record) credential() access.Credential {
	stamp := access.Stamp{Seen: r.Seen, Signers: []string{r.Signer}, Salt: r.salt}
	return access.Credential{Kind: accessend.Invitations, App: r.app, User: r.user, ID: r.id, Stamp: stamp}
}

// readEvents returns the events of the records that r selects in a collection, and the epoch of their inbox.
func (s *Service) readEvents(
	ctx context.Context, r ref, collection string, linearizable bool,
) (_ []room.Event, epoch uint64, _ error) {
	if err := s.checkReady(); err != nil {
		return nil, 0, err
	}
	linearizable = linearizable || s.atRemovedSite(r)
	if linearizable && s.cfg.Router.RoomCutOff(r.inbox()) {
		return nil, 0, s.errCutOff(r)
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	events, page, err := s.cfg.Router.RecordsWithPage(ctx, r.app, r.user, collection, r.id, linearizable)
	if page.GetBarred() {
		return nil, 0, errNotOwnUser
	}
	return events, page.GetEpoch(), err
}

// read returns the sign-ins that r selects, oldest first, and the epoch of their inbox.
func (s *Service) read(ctx context.Context, r ref, linearizable bool) (records []record, epoch uint64, _ error) {
	events, epoch, err := s.readEvents(ctx, r, room.RecordSignIns, linearizable)
	for _, e := range events {
		rec, err := s.decode(r, e, epoch)
		if err != nil {
			return nil, 0, err
		}
		records = append(records, rec)
	}
	slices.SortStableFunc(records, func(a, b record) int { return cmp.Compare(a.Created, b.Created) })
	return records, epoch, err
}

var errNotOwnUser = wire.Errorf(wire.CodeForbidden, "this limited site is not the user's home: use another node")

// atRemovedSite reports whether an inbox is in a removed site's group, whose copy counts only once it has a leader.
func (s *Service) atRemovedSite(r ref) bool {
	site, _ := s.cfg.Cluster.State().SiteOfGroup(s.cfg.Router.LikelyGroup(r.inbox()))
	return site.Removed != 0
}

// decode leaves a record of another key or epoch empty, which means that it has ended.
func (s *Service) decode(r ref, e room.Event, epoch uint64) (record, error) {
	rec := record{ref: ref{r.app, r.user, e.Detail.Subject}, version: e.Seq, salt: s.salt(r.app)}
	value, known := strings.CutPrefix(e.Content, recordVersion)
	if !known && e.Content != "" {
		return rec, wire.Errorf(wire.CodeNewerFormat, "a sign-in has the unknown format %.2q", e.Content)
	}
	if stored := rec; decrypt(s.recordKey(rec.ref, rec.salt), value, &stored) && (stored.Epoch == epoch || stored.isDurableDevice()) {
		stored.Epoch = epoch
		return stored, nil
	}
	return rec, nil
}

func (r record) isDurableDevice() bool { return r.Durable && r.Used != 0 }

// isDurable reports whether a sign-out would reach the app's revocation log, and so outlast the inbox.
// That of an offline site can be lost with the site.
func (s *Service) isDurable(r ref) bool {
	_, atSite := s.cfg.Cluster.State().SiteOfGroup(s.cfg.Router.LikelyGroup(r.inbox()))
	return s.cfg.Revocations.Enabled() && !atSite
}

func (s *Service) errCutOff(r ref) error {
	e := wire.Errorf(wire.CodeUnavailable, "the user's inbox is unreachable from node %s: retry later", s.cfg.Cluster.Node).After(time.Second)
	if e.OfflineSite = s.cfg.Router.OfflineSite(s.cfg.Router.LikelyGroup(r.inbox())); s.cfg.Cluster.AtSite() {
		e.OfflineSite = s.cfg.Cluster.Region
	}
	return e
}

// readOne returns the zero record if there is none.
func (s *Service) readOne(ctx context.Context, r ref, linearizable bool) (record, error) {
	records, _, err := s.read(ctx, r, linearizable)
	if len(records) == 0 {
		return record{}, err
	}
	return records[0], err
}

// errChanged is the result of a write whose record has changed since it was read.
var errChanged = wire.Errorf(wire.CodeUnavailable, "the sign-in has just changed").After(cluster.RetryDelay)

func (s *Service) write(ctx context.Context, rec record) error {
	rec.Durable = s.isDurable(rec.ref)
	value := recordVersion + encrypt(s.recordKey(rec.ref, s.salt(rec.app)), rec)
	_, err := s.cfg.Router.SendWait(ctx, room.PutRecord(rec.app, rec.user, room.RecordSignIns, rec.id, value).IfVersion(rec.version))
	if wire.Code(err) == wire.CodeConflict {
		return errChanged
	}
	return err
}

// pushPrefix and the ID of a sign-in name its push device.
const pushPrefix = "sign-in-"

// remove also deletes the web chat's push device. Package push deletes others at their next notification.
func (s *Service) remove(ctx context.Context, r ref) error {
	if err := s.cfg.E2EE.RevokeSignIn(ctx, r.app, r.user, r.id); err != nil {
		return err
	}
	if _, err := s.cfg.Router.SendWait(ctx, room.PutRecord(r.app, r.user, room.RecordDevices, pushPrefix+r.id, "")); err != nil {
		return err
	}
	_, err := s.cfg.Router.SendWait(ctx, room.PutRecord(r.app, r.user, room.RecordSignIns, r.id, ""))
	return err
}

// revoked is also true for the zero record.
func (s *Service) revoked(rec record) bool {
	return rec.Created == 0 || access.Ended(s.cfg.Access.Check(rec.credential()))
}

// valid reports whether a sign-in can be used. A clock that may have jumped ahead signs no device out.
func (s *Service) valid(rec record) bool {
	now := s.cfg.Cluster.Now()
	if rec.Used == 0 {
		now = s.cfg.Cluster.Clock.Latest()
	}
	return now.UnixMilli() < rec.Expires && !s.revoked(rec)
}
