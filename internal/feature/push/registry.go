package push

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/setup"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// lookupTimeout limits the check of an endpoint's address at registration.
	lookupTimeout = 2 * time.Second
	// renewAfter is the age from which an equal registration is stored again. Its time protects a
	// device in use from the device limit and from an outdated answer of APNs.
	renewAfter = 24 * time.Hour
)

// owner returns the user whose devices a request names.
func owner(p relay.Peer, named string) (string, error) {
	user := cmp.Or(named, p.User)
	if user != p.User && !p.ActAs && !p.Operator {
		return "", wire.Errorf(wire.CodeForbidden, "the token does not allow acting as %.200q", named)
	}
	if room.OfMesh(user) {
		return "", wire.Errorf(wire.CodeForbidden, "the user ID %.200q is reserved for the system", user)
	}
	return user, checkName("user ID", user)
}

// checkName applies the rules of room names.
func checkName(what, name string) error {
	if (room.ID{App: name, Room: name}).Validate() != nil {
		return wire.Errorf(wire.CodeBadRequest, "invalid %s %.40q: must be 1 to %d bytes of text without control characters", what, name, room.NameBytes)
	}
	return nil
}

// enabledSettings is like settings, but refuses an app without push.
func (s *Service) enabledSettings(ctx context.Context, app string) (setup.Settings, error) {
	settings, enabled, err := s.settings(ctx, app)
	if err == nil && !enabled {
		err = wire.Errorf(wire.CodeConflict, "app %q has not enabled push notifications: set them up with edge-node push setup", app)
	}
	return settings, err
}

// devices reads all of a user's devices from the leader of the inbox.
func (s *Service) devices(ctx context.Context, app, user string, key deviceKey) ([]device, error) {
	records, err := s.cfg.Router.Records(ctx, app, user, room.RecordDevices, "", true)
	return key.decode(user, records), err
}

// register handles admin.RegisterPush.
func (s *Service) register(ctx context.Context, p relay.Peer, a admin.RegisterPushArgs) (none admin.PushDevice, _ error) {
	user, err := owner(p, a.User)
	if err = cmp.Or(err, checkName("device name", a.Device)); err != nil {
		return none, err
	}
	// A device receives what the inbox shows, so a token for some rooms is not enough.
	if err := grant.Authorize(p, grant.Query(admin.PushDevices.Name), inboxOf(p.App, user)); err != nil {
		return none, wire.Errorf(wire.CodeForbidden, "registering a device requires a token that can read the user's inbox")
	}
	if a.Registration.Exclusive && a.Registration.Shared {
		return none, wire.Errorf(wire.CodeBadRequest, "device %q cannot be both exclusive and shared", a.Device)
	}
	d := device{name: a.Device}
	if d.Device, err = provider.NewDevice(a.Registration, s.cfg.Cluster.Now().UTC()); err != nil {
		return none, wire.Errorf(wire.CodeBadRequest, "cannot register device %q: %v", a.Device, err)
	}
	d.SignIn, d.Signer = p.SignIn, p.Signer
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	settings, err := s.enabledSettings(ctx, p.App)
	if err != nil {
		return none, err
	}
	if !settings.Credentials.Has(d.Provider) {
		return none, wire.Errorf(wire.CodeConflict, "app %q has not set up the push provider %s", p.App, d.Provider)
	}
	if d.Provider == provider.APNs {
		if err := settings.Credentials.APNs.CheckTopic(d.Device); err != nil {
			return none, wire.Errorf(wire.CodeConflict, "cannot register device %q: %v", a.Device, err)
		}
	}
	devices, err := s.devices(ctx, p.App, user, settings.DeviceKey)
	if err != nil {
		return none, err
	}
	current := usable(devices)
	r := registration{app: p.App, user: user, key: settings.DeviceKey, device: d, displaces: displaced(devices, d)}
	r.unchanged = slices.ContainsFunc(current, d.equals)
	info := d.Describe(d.name)
	if i := slices.IndexFunc(current, d.repeats); i >= 0 { // clients register at every start
		info, r.repeats = current[i].Describe(d.name), true
	}
	// Below level 8, an app with several accounts could not turn the default off.
	shared := a.Registration.Shared || settings.SharedDevices || !s.cfg.Cluster.Supports(directory.LevelRelease08)
	r.exclusive = a.Registration.Exclusive || !shared && !r.repeats
	if r.exclusive || !r.repeats {
		info.Incomplete, err = s.store(ctx, r)
	}
	return info, err
}

// A registration is a checked request to store a device.
type registration struct {
	app, user string
	key       deviceKey
	device    device
	displaces []device // of the same user
	repeats   bool     // the device is already stored
	unchanged bool     // it is stored, though perhaps due for renewal
	exclusive bool
}

// repeats reports whether a registration equals a recent one, and so need not be stored.
func (d device) repeats(old device) bool {
	return d.equals(old) && d.Registered.Sub(old.Registered) < renewAfter
}

// equals reports whether a registration equals a stored one of any age.
func (d device) equals(old device) bool {
	d.Registered, d.version = old.Registered, old.version
	return d == old
}

// store writes a device after removing others. Other users lose the address first: once the device is
// written, the retry of an interrupted request would count as a repetition.
func (s *Service) store(ctx context.Context, r registration) (incomplete bool, err error) {
	done, err := s.cfg.AdmitSend(inboxOf(r.app, r.user), r.user)
	if err != nil {
		return false, err
	}
	defer func() { done(err) }()
	if err := s.checkEndpoint(ctx, r.device); err != nil {
		return false, err
	}
	if r.exclusive {
		var unreached []uint32
		unreached, incomplete = s.takeOver(ctx, r)
		if err := s.queueRelease(r, unreached); err != nil {
			return false, err
		}
	}
	if r.repeats {
		return incomplete, nil
	}
	if err := s.remove(ctx, r.app, r.user, r.displaces...); err != nil {
		return false, err
	}
	return incomplete, s.write(ctx, r.app, r.user, r.key, r.device)
}

// write stores a device's record. For one that was read, it fails with conflict if that has changed.
func (s *Service) write(ctx context.Context, app, user string, key deviceKey, d device) error {
	value, err := key.encode(user, d)
	if err != nil {
		return err
	}
	c := room.PutRecord(app, user, room.RecordDevices, d.name, value)
	if d.version != 0 {
		c = c.IfVersion(d.version)
	}
	_, err = s.cfg.Router.SendWait(ctx, c)
	return err
}

// checkEndpoint refuses a URL that nodes may not call. It accepts a name that does not resolve now,
// and its error does not say what a name resolves to.
func (s *Service) checkEndpoint(ctx context.Context, d device) error {
	if !d.HasURL() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	if errors.Is(s.cfg.CheckAddress(ctx, d.Address), hook.ErrNotAllowed) {
		return wire.Errorf(wire.CodeBadRequest, "cannot register device %q: nodes may not call %s; use a public HTTPS server, or one within hook_networks", d.name, d.Origin())
	}
	return nil
}

// remove deletes devices, except those that were registered again since they were read.
func (s *Service) remove(ctx context.Context, app, user string, devices ...device) error {
	errs := make([]error, len(devices))
	var sends sync.WaitGroup
	for i, d := range devices {
		sends.Go(func() {
			_, err := s.cfg.Router.SendWait(ctx, room.PutRecord(app, user, room.RecordDevices, d.name, "").IfVersion(d.version))
			if wire.Code(err) != wire.CodeConflict {
				errs[i] = err
			}
		})
	}
	sends.Wait()
	return cmp.Or(errs...)
}

// unregister handles admin.UnregisterPush.
func (s *Service) unregister(ctx context.Context, p relay.Peer, a admin.UnregisterPushArgs) (none admin.PushRemoved, _ error) {
	user, err := owner(p, a.User)
	if err = cmp.Or(err, checkName("device name", a.Device)); err != nil {
		return none, err
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	records, err := s.cfg.Router.Records(ctx, p.App, user, room.RecordDevices, a.Device, true)
	if err != nil || len(records) == 0 {
		return none, err
	}
	ack, err := s.cfg.Router.SendWait(ctx, room.PutRecord(p.App, user, room.RecordDevices, a.Device, ""))
	return admin.PushRemoved{Removed: err == nil && !ack.Duplicate}, err
}

// list handles admin.PushDevices.
func (s *Service) list(ctx context.Context, p relay.Peer, a admin.PushDevicesArgs) (admin.PushDeviceList, error) {
	list := admin.PushDeviceList{Devices: []admin.PushDevice{}, ReportsKeys: true}
	user, err := owner(p, a.User)
	if err != nil {
		return list, err
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	settings, enabled, err := s.settings(ctx, p.App)
	if !enabled {
		return list, err
	}
	devices, err := s.devices(ctx, p.App, user, settings.DeviceKey)
	for _, d := range s.active(inboxOf(p.App, user), devices) {
		list.Devices = append(list.Devices, d.Describe(d.name))
	}
	for _, d := range devices {
		if !d.Gone.IsZero() && s.checkRenewable(inboxOf(p.App, user), d) != errNotRenewable {
			d.Provider = provider.WebPush
			list.Gone = append(list.Gone, d.Describe(d.name))
		}
	}
	return list, err
}

// active returns the usable devices that are not known to be revoked.
func (s *Service) active(inbox room.ID, devices []device) []device {
	return slices.DeleteFunc(usable(devices), func(d device) bool {
		ended, _ := s.revoked(inbox, d)
		return ended
	})
}

func (d device) credential(inbox room.ID) access.Credential {
	return access.Credential{
		Kind: accessend.PushDevices, App: inbox.App, User: ownerOf(inbox), SignIn: d.SignIn,
		Stamp: access.Stamp{Signers: []string{d.Signer}},
	}
}

// revoked reports whether a device has ended for good. That of a suspended user has not.
func (s *Service) revoked(inbox room.ID, d device) (bool, error) {
	ended, _, err := s.confirm(inbox, d)
	return ended, err
}

// confirm is revoked, and also reports whether the device may learn the content of messages.
func (s *Service) confirm(inbox room.ID, d device) (ended, mayRead bool, _ error) {
	err := s.cfg.Access.Confirm(d.credential(inbox))
	if access.Ended(err) || err == access.ErrSuspended || err == access.ErrUnconfirmed {
		return access.Ended(err), false, nil
	}
	return false, err == nil, err
}

// removeDevices is the access.Step that removes all devices of a user whose sessions are revoked.
func (s *Service) removeDevices(ctx context.Context, e *access.Ending) error {
	app, user := e.App, e.User
	settings, enabled, err := s.settings(ctx, app)
	if !enabled {
		return err
	}
	devices, err := s.devices(ctx, app, user, settings.DeviceKey)
	for err == nil && len(devices) > 0 {
		if err := s.remove(ctx, app, user, devices...); err != nil {
			return err
		}
		// A renewal changes a record's version without a token, so it must not save the device.
		removed := devices
		devices, err = s.devices(ctx, app, user, settings.DeviceKey)
		devices = slices.DeleteFunc(devices, func(d device) bool { return !slices.ContainsFunc(removed, d.descendsFrom) })
	}
	return err
}

// descendsFrom reports whether a record is a later version of the same registration.
func (d device) descendsFrom(old device) bool {
	return d.name == old.name && d.version != old.version && d.Registered.Equal(old.Registered)
}

// OtherDevices returns the devices of the provider other in a local inbox. It is a hook.DevicesFunc.
func (s *Service) OtherDevices(group uint32, inbox room.ID) (others []hook.Device, _ error) {
	settings, enabled := s.cfg.Setup.Settings(inbox.App)
	if !enabled {
		return nil, nil
	}
	var devices []device
	decrypter := s.cfg.Keys.Decrypter(inbox)
	err := s.cfg.Replicas.Read(group, func(r consensus.Reader) { devices = localDevices(r, decrypter.Decode, inbox, settings.DeviceKey) })
	for _, d := range slices.DeleteFunc(devices, func(d device) bool { return d.Provider != provider.Other }) {
		if _, mayRead, err := s.confirm(inbox, d); err != nil {
			return nil, err
		} else if mayRead { // the webhook's event has the text
			others = append(others, hook.Device{ID: d.name, Address: d.Address})
		}
	}
	return others, cmp.Or(err, decrypter.Err())
}

// localDevices returns the usable devices in a local inbox.
func localDevices(r room.Reader, decode func([]byte) (room.Event, error), inbox room.ID, key deviceKey) []device {
	return usable(storedDevices(r, decode, inbox, key))
}

// storedDevices is localDevices with those that are gone or unreadable.
func storedDevices(r room.Reader, decode func([]byte) (room.Event, error), inbox room.ID, key deviceKey) []device {
	records := room.Records(r, decode, inbox, room.RecordDevices, "", room.MaxDevices)
	if len(records) == 0 {
		return nil
	}
	return key.decode(ownerOf(inbox), records)
}
