package push

import (
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"

	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/room"
)

// recordFormat begins the value of a device's record. The rest is the base64url of the device's JSON,
// encrypted with AES-GCM. So addresses are in no page and on no disk as plain text, even in an app
// without content keys.
const recordFormat = "1."

// tagBytes makes a tag of 32 characters, the most that all providers accept.
const tagBytes = 24

// device is a registered device. Its Provider is empty if it is gone, or if the record cannot be
// decrypted, as after an inbox was restored into an app with another key.
type device struct {
	provider.Device
	name    string
	version uint64 // of the record
}

// sameAddress reports whether a notification to one device would also reach the other.
func (d device) sameAddress(other device) bool {
	return d.Address == other.Address && (d.Provider == other.Provider || d.HasURL() && other.HasURL())
}

// deviceKey is an app's key for devices and tags.
type deviceKey []byte

// derive returns the keyed hash of strings that contain no zero byte.
func (k deviceKey) derive(parts ...string) []byte {
	mac := hmac.New(sha256.New, k)
	mac.Write([]byte(strings.Join(parts, "\x00")))
	return mac.Sum(nil)
}

// tag names a user's conversation to providers, who cannot tell from it which users share a room.
func (k deviceKey) tag(user, conversation string) string {
	return base64.RawURLEncoding.EncodeToString(k.derive("tag", user, conversation)[:tagBytes])
}

// addressHash is equal for devices with the same address; see device.sameAddress.
func (k deviceKey) addressHash(d device) string {
	kind := d.Provider
	if d.HasURL() {
		kind = provider.WebPush
	}
	return base64.RawURLEncoding.EncodeToString(k.derive("address", kind, d.Address)[:12])
}

// cipherOf returns the cipher of one user's devices.
func (k deviceKey) cipherOf(user string) cipher.AEAD {
	block, _ := aes.NewCipher(k.derive("devices", user)) // fails only for other key sizes
	aead, _ := cipher.NewGCMWithRandomNonce(block)       // fails only for other ciphers
	return aead
}

// encode returns the value of a device's record.
func (k deviceKey) encode(user string, d device) (string, error) {
	plain, err := json.Marshal(d.Device)
	if err != nil {
		return "", err
	}
	return recordFormat + base64.RawURLEncoding.EncodeToString(k.cipherOf(user).Seal(nil, nil, plain, []byte(d.name))), nil
}

// decode returns the devices of a user's records, in the same order.
func (k deviceKey) decode(user string, records []room.Event) []device {
	aead, devices := k.cipherOf(user), make([]device, len(records))
	for i, e := range records {
		d := device{name: e.Detail.Subject, version: e.Seq}
		text, known := strings.CutPrefix(e.Content, recordFormat)
		data, err := base64.RawURLEncoding.DecodeString(text)
		if known && err == nil {
			data, err = aead.Open(nil, nil, data, []byte(d.name))
		}
		if !known || err != nil || json.Unmarshal(data, &d.Device) != nil {
			d.Device = provider.Device{}
		}
		devices[i] = d
	}
	return devices
}

// usable returns the readable devices, in the same order. Of those with one address, which
// concurrent registrations can leave, it keeps the newest.
func usable(devices []device) []device {
	return slices.DeleteFunc(slices.Clone(devices), func(d device) bool {
		return d.Provider == "" || slices.ContainsFunc(devices, func(other device) bool { return other.version > d.version && d.sameAddress(other) })
	})
}

// displaced returns the devices to remove before d is stored: those with its address under another
// name and, at the limit, one that is gone or else the one whose registration is oldest.
func displaced(devices []device, d device) (remove []device) {
	var others []device
	for _, old := range devices {
		switch {
		case old.name == d.name:
		case old.sameAddress(d):
			remove = append(remove, old)
		default:
			others = append(others, old)
		}
	}
	if len(others) >= room.MaxDevices {
		remove = append(remove, slices.MinFunc(others, func(a, b device) int {
			return cmp.Or(b.Gone.Compare(a.Gone), a.Registered.Compare(b.Registered), cmp.Compare(a.version, b.version))
		}))
	}
	return remove
}
