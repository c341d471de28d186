package e2ee

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const (
	maxUserDevices = 25
	maxNameBytes   = 64
	deviceIDBytes  = 16
	// A device's packages and that of last resort fit into one record.
	maxPackages, maxPackageBytes = 20, 1024
	// A user may register newDeviceBurst devices through a node, and then one per newDeviceInterval.
	// Each may become an entry of the revocation log.
	newDeviceBurst, newDeviceInterval = 50, time.Hour
	// seenInterval is the precision of device.Seen. After idleAge, others no longer add a device to rooms.
	seenInterval, idleAge = time.Hour, 30 * 24 * time.Hour
)

func validate(r admin.E2EERegistration) error {
	sum := sha256.Sum256(r.Key)
	badPackage := func(p []byte) bool { return len(p) == 0 || len(p) > maxPackageBytes }
	switch {
	case len(r.Key) != ed25519.PublicKeySize || len(r.Certificate) != ed25519.SignatureSize:
		return wire.Errorf(wire.CodeBadRequest, "the key has %d bytes and the certificate %d: they must have %d and %d", len(r.Key), len(r.Certificate), ed25519.PublicKeySize, ed25519.SignatureSize)
	case r.ID != base64.RawURLEncoding.EncodeToString(sum[:deviceIDBytes]):
		return wire.Errorf(wire.CodeBadRequest, "invalid device ID %.40q: must be the first %d bytes of the key's SHA-256, in base64url", r.ID, deviceIDBytes)
	case len(r.Name) > maxNameBytes || strings.ContainsFunc(r.Name, unicode.IsControl):
		return wire.Errorf(wire.CodeBadRequest, "invalid device name: must have at most %d bytes and no control characters", maxNameBytes)
	case len(r.Packages) > maxPackages:
		return wire.Errorf(wire.CodeTooMany, "the request has %d key packages, the limit is %d", len(r.Packages), maxPackages)
	case slices.ContainsFunc(r.Packages, badPackage) || len(r.LastResort) > maxPackageBytes:
		return wire.Errorf(wire.CodeBadRequest, "a key package must have 1 to %d bytes", maxPackageBytes)
	}
	return nil
}

// register handles admin.E2EERegister. It counts as a send.
func (s *Service) register(ctx context.Context, p relay.Peer, args admin.E2EERegisterArgs) (result admin.E2EERegistered, err error) {
	a, err := accountOf(p, "")
	if err = cmp.Or(err, validate(args.Device), s.cfg.Revocations.Ready(p.App)); err != nil {
		return result, err
	}
	settle, err := s.cfg.Usage.AdmitSend(a.inbox(), a.user)
	if err != nil {
		return result, err
	}
	err = retryConflicts(ctx, func() (err error) {
		if err = s.storeDevice(ctx, a, args.Device, p.SignIn); err == nil {
			result, err = s.addPackages(ctx, a, args.Device)
		}
		return err
	})
	settle(err)
	return result, err
}

// retryConflicts leaves all other errors to the client.
func retryConflicts(ctx context.Context, attempt func() error) error {
	return retry.Policy{Delay: cluster.RetryDelay, If: func(e *wire.Error) bool { return e.Code == wire.CodeConflict }}.Do(ctx, attempt)
}

// storeDevice writes a device's record, unless it is up to date.
func (s *Service) storeDevice(ctx context.Context, a account, r admin.E2EERegistration, signIn string) error {
	all, err := s.devices(ctx, a)
	if err != nil {
		return err
	}
	now := s.cfg.Cluster.Now().UnixMilli()
	old := device{id: r.ID, Key: r.Key, Added: now, SignedOut: s.cfg.Access.Stamp(a.app, a.user).Seen}
	if i := slices.IndexFunc(all, func(d device) bool { return d.id == r.ID }); i >= 0 {
		old = all[i]
	}
	// A restore brings back the records of revoked devices.
	if err := s.markRevoked(ctx, a, all, func(d device) bool { return s.isRevoked(a, d) }, false); err != nil {
		return err
	}
	if s.isRenewable(a, old) {
		return wire.AsError(errRevoked(r.ID)).WithReason(wire.ReasonRenewable)
	} else if s.isRevoked(a, old) {
		return errRevoked(r.ID)
	}
	if old.version == 0 {
		if err := s.admitDevice(ctx, a, all); err != nil {
			return err
		}
	}
	d := old
	d.Certificate, d.Name, d.SignIn, d.Version = r.Certificate, r.Name, cmp.Or(signIn, old.SignIn), r.Version
	if now-d.Seen >= seenInterval.Milliseconds() {
		d.Seen = now
	}
	if encodeRecord(d) == encodeRecord(old) {
		return nil
	}
	return s.putDevice(ctx, a, d)
}

// admitDevice checks a new device. At the limit, it replaces the one that has been unused for longest.
func (s *Service) admitDevice(ctx context.Context, a account, others []device) error {
	if err := s.CheckEnabled(a.app); err != nil {
		return err
	}
	others = slices.DeleteFunc(others, func(d device) bool { return s.isRevoked(a, d) })
	slices.SortFunc(others, func(a, b device) int { return cmp.Compare(a.Seen, b.Seen) })
	if !s.allow(s.newDevices, a.app, a.user) {
		return wire.Errorf(wire.CodeRateLimited, "%s has registered too many new devices", a.user).After(newDeviceInterval)
	}
	replaced := others[:max(0, len(others)-maxUserDevices+1)]
	return s.markRevoked(ctx, a, replaced, anyDevice, true)
}

func (s *Service) isIdle(d device) bool {
	return s.cfg.Cluster.Now().Sub(time.UnixMilli(d.Seen)) > idleAge
}

func (s *Service) addPackages(ctx context.Context, a account, r admin.E2EERegistration) (admin.E2EERegistered, error) {
	stored, err := s.packages(ctx, a, r.ID)
	if err == nil && stored.add(r) {
		err = s.putPackages(ctx, a, r.ID, stored)
	}
	return admin.E2EERegistered{Packages: len(stored.Unclaimed), Epoch: stored.Epoch}, err
}

func (p *keyPackages) add(r admin.E2EERegistration) (changed bool) {
	if len(r.LastResort) > 0 && !bytes.Equal(r.LastResort, p.LastResort) {
		p.LastResort, p.Unclaimed, changed = r.LastResort, nil, true
	}
	upload := sha256.Sum256(bytes.Join(r.Packages, nil))
	if len(r.Packages) == 0 || bytes.Equal(upload[:], p.Upload) {
		return changed
	}
	all := append(p.Unclaimed, r.Packages...)
	p.Unclaimed, p.Upload = all[:min(len(all), maxPackages)], upload[:]
	return true
}

// list handles admin.E2EEDevices.
func (s *Service) list(ctx context.Context, p relay.Peer, args admin.E2EEDevicesArgs) (admin.E2EEDeviceList, error) {
	a, err := accountOf(p, args.User)
	if err != nil {
		return admin.E2EEDeviceList{}, err
	}
	all, err := s.activeDevices(ctx, a)
	list := []admin.E2EEDevice{}
	for _, d := range all {
		list = append(list, admin.E2EEDevice{
			E2EEDeviceRef: admin.E2EEDeviceRef{ID: d.id, User: a.user}, Key: d.Key, Certificate: d.Certificate, Name: d.Name, Added: d.Added, Seen: d.Seen,
		})
	}
	return admin.E2EEDeviceList{Devices: list}, err
}
