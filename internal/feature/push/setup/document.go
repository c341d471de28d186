package setup

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/push/provider"
)

const (
	// format is the version of document.
	format = 1
	// deviceKeyBytes is the length of Settings.DeviceKey.
	deviceKeyBytes = 32
)

// Settings are an app's push settings. They are never modified.
type Settings struct {
	Credentials provider.Credentials
	// Privacy is admin.PushPrivacyText, PushPrivacySender or PushPrivacyNone, or "" if it is unset.
	Privacy string
	// DeviceKey is 32 random bytes that never change, for encrypting devices and hashing tags.
	DeviceKey []byte
	// SharedDevices means that a registration takes its address from other users only if it asks for that.
	SharedDevices bool
}

// document is the stored form of an app's settings.
type document struct {
	Format    int    `json:"v"`
	Privacy   string `json:"privacy,omitempty"`
	DeviceKey []byte `json:"device_key"`
	// VAPIDKey is kept while Web Push is off, because subscriptions are bound to it.
	VAPIDKey []byte              `json:"vapid_key,omitempty"`
	WebPush  *admin.WebPushSetup `json:"webpush,omitempty"`
	APNs     *admin.APNsSetup    `json:"apns,omitempty"`
	FCM      *admin.FCMSetup     `json:"fcm,omitempty"`
	// SharedDevices needs feature level 8.
	SharedDevices bool `json:"shared_devices,omitzero"`
}

// apply returns the document after a change, and generates the keys that it lacks. A provider's
// settings are replaced only as a whole, so a stored key can never be directed to another server.
func (d document) apply(c admin.PushChange) (_ document, err error) {
	switch c.Privacy {
	case "":
	case admin.PushPrivacyDefault:
		d.Privacy = ""
	case admin.PushPrivacyText, admin.PushPrivacySender, admin.PushPrivacyNone:
		d.Privacy = c.Privacy
	default:
		return d, fmt.Errorf("unknown privacy level %.40q: use text, sender, none or default", c.Privacy)
	}
	if c.SharedDevices != nil {
		d.SharedDevices = *c.SharedDevices
	}
	if c.WebPush != nil && c.WebPush.PrivateKey != "" {
		if d.VAPIDKey, err = provider.ParseVAPIDKey(c.WebPush.PrivateKey); err != nil {
			return d, err
		}
		c.WebPush = &admin.WebPushSetup{Subject: c.WebPush.Subject}
	}
	d.WebPush, d.APNs, d.FCM = cmp.Or(c.WebPush, d.WebPush), cmp.Or(c.APNs, d.APNs), cmp.Or(c.FCM, d.FCM)
	for _, providerName := range c.Remove {
		var isSet bool
		switch providerName {
		case provider.WebPush:
			d.WebPush, isSet = nil, c.WebPush != nil
		case provider.APNs:
			d.APNs, isSet = nil, c.APNs != nil
		case provider.FCM:
			d.FCM, isSet = nil, c.FCM != nil
		default:
			return d, fmt.Errorf("cannot remove the provider %.40q: use webpush, apns or fcm", providerName)
		}
		if isSet {
			return d, fmt.Errorf("the change both sets up and removes %s", providerName)
		}
	}
	if d.Format = format; d.DeviceKey == nil {
		d.DeviceKey = make([]byte, deviceKeyBytes)
		rand.Read(d.DeviceKey)
	}
	// A key without settings records that Web Push was turned off, which setUpForTeam respects.
	decided := d.WebPush != nil || slices.Contains(c.Remove, provider.WebPush)
	if decided && d.VAPIDKey == nil {
		d.VAPIDKey, err = provider.GenerateVAPIDKey()
	}
	return d, err
}

// settings parses the keys of a document.
func (d document) settings() (Settings, error) {
	s := Settings{Privacy: d.Privacy, DeviceKey: d.DeviceKey, SharedDevices: d.SharedDevices}
	var webErr, apnsErr, fcmErr error
	if d.WebPush != nil {
		s.Credentials.WebPush, webErr = provider.NewVAPID(d.WebPush.Subject, d.VAPIDKey)
	}
	if d.APNs != nil {
		s.Credentials.APNs, apnsErr = provider.NewAPNsKey(*d.APNs)
	}
	if d.FCM != nil {
		s.Credentials.FCM, fcmErr = provider.NewServiceAccount(*d.FCM)
	}
	return s, errors.Join(webErr, apnsErr, fcmErr)
}

// describe returns the settings without their secrets.
func (s Settings) describe(app string) admin.PushConfigInfo {
	info := admin.PushConfigInfo{App: app, Enabled: s.DeviceKey != nil, Privacy: cmp.Or(s.Privacy, admin.PushPrivacyDefault)}
	info.SharedDevices = s.SharedDevices
	if key := s.Credentials.WebPush; key != nil {
		info.WebPush = &key.WebPushInfo
	}
	if key := s.Credentials.APNs; key != nil {
		info.APNs = &key.APNsInfo
	}
	if key := s.Credentials.FCM; key != nil {
		info.FCM = &key.FCMInfo
	}
	return info
}

// forClients returns what a client needs to subscribe.
func (s Settings) forClients() admin.PushKeyInfo {
	all := []string{provider.WebPush, provider.UnifiedPush, provider.APNs, provider.FCM, provider.Other}
	info := admin.PushKeyInfo{Providers: slices.DeleteFunc(all, func(p string) bool { return s.DeviceKey == nil || !s.Credentials.Has(p) })}
	if key := s.Credentials.WebPush; key != nil {
		info.Key = key.PublicKey
	}
	return info
}
