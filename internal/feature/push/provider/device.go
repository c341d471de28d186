package provider

import (
	"cmp"
	"crypto/ecdh"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/starling-im/starling/api/admin"
)

// The providers of a Device.
const (
	WebPush     = admin.PushWebPush
	UnifiedPush = admin.PushUnifiedPush
	APNs        = admin.PushAPNs
	FCM         = admin.PushFCM
	Other       = admin.PushOther
)

// The environments of an APNs device.
const (
	Production = "production"
	Sandbox    = "sandbox"
)

const (
	// MaxAddressBytes limits the address of a device.
	MaxAddressBytes = 2048
	// authBytes is the length of a subscription's authentication secret.
	authBytes = 16
)

// Device says how to reach one installation of an app. See admin.PushRegistration for
// the fields. Its JSON form is stable, and contains secrets.
type Device struct {
	Provider    string `json:"provider"`
	Address     string `json:"address"`
	P256dh      string `json:"p256dh,omitempty"`
	Auth        string `json:"auth,omitempty"`
	Environment string `json:"environment,omitempty"`
	FID         bool   `json:"fid,omitzero"`
	// Registered is when this registration was stored.
	Registered  time.Time `json:"registered"`
	ThreadBadge bool      `json:"thread_badge,omitzero"`
	Topic       string    `json:"topic,omitempty"`
	// SignIn is the ID of the sign-in that registered the device, and with which it ends.
	SignIn string `json:"sign_in,omitempty"`
	// Signer is the fingerprint of the key that authorized the registration. It is empty for a guest, for
	// the token of an identity provider, and in records of releases up to 0.5.0.
	Signer string `json:"signer,omitempty"`
	// Gone is when the push service reported the end of a browser's subscription. Such a record has no
	// provider and no address, so that every release ignores it.
	Gone time.Time `json:"gone,omitzero"`
}

// NewDevice returns the device that a client registers, or what is wrong with it.
func NewDevice(r admin.PushRegistration, now time.Time) (Device, error) {
	d := Device{
		Provider: r.Provider, Address: r.Address, P256dh: r.P256dh, Auth: r.Auth, Environment: r.Environment, FID: r.FID,
		Registered: now, ThreadBadge: r.ThreadBadge, Topic: r.Topic,
	}
	if d.Provider == APNs {
		d.Address, d.Environment = strings.ToLower(d.Address), cmp.Or(d.Environment, Production)
	}
	return d, d.Validate()
}

var (
	apnsToken = regexp.MustCompile(`^([0-9a-fA-F]{2}){16,}$`) // Apple says not to rely on its length
	fcmToken  = regexp.MustCompile(`^[!-~]+$`)
)

// Validate returns what is wrong with a device. It does not resolve the host of an endpoint.
func (d Device) Validate() error {
	switch d.Provider {
	case WebPush, UnifiedPush, APNs, FCM, Other:
	default:
		return fmt.Errorf("unknown push provider %.40q: use webpush, unifiedpush, apns, fcm or other", d.Provider)
	}
	switch {
	case d.Address == "":
		return errors.New("the device has no address")
	case len(d.Address) > MaxAddressBytes:
		return fmt.Errorf("the address has %d bytes, and the limit is %d", len(d.Address), MaxAddressBytes)
	case !utf8.ValidString(d.Address) || strings.ContainsFunc(d.Address, unicode.IsControl):
		return errors.New("the address must be UTF-8 without control characters")
	case !d.HasURL() && d.P256dh+d.Auth != "":
		return fmt.Errorf("p256dh and auth are for webpush and unifiedpush, not for %s", d.Provider)
	case d.Provider != APNs && d.Environment != "":
		return fmt.Errorf("environment is for apns, not for %s", d.Provider)
	case d.Environment != "" && d.Environment != Production && d.Environment != Sandbox:
		return fmt.Errorf("unknown environment %.40q: use production or sandbox", d.Environment)
	case d.Provider != APNs && d.Topic != "":
		return fmt.Errorf("topic is for apns, not for %s", d.Provider)
	case d.Provider != FCM && d.FID:
		return fmt.Errorf("fid is for fcm, not for %s", d.Provider)
	case d.Provider == APNs && !apnsToken.MatchString(d.Address):
		return errors.New("the address of an apns device must be its device token in hexadecimal, without spaces or brackets")
	case d.Provider == FCM && !fcmToken.MatchString(d.Address):
		return errors.New("the address of an fcm device must be its registration token or installation ID, without spaces")
	case !d.HasURL():
		return nil
	}
	if _, err := parseURL(d.Address); err != nil {
		return fmt.Errorf("the address of a %s device %w", d.Provider, err)
	}
	_, _, err := d.subscriptionKeys()
	return err
}

// HasURL reports whether the address is a URL that the client chose.
func (d Device) HasURL() bool { return d.Provider == WebPush || d.Provider == UnifiedPush }

// Origin returns the scheme, host and port of the device's push server if the client chose
// it, and otherwise "". Unlike the address it is no secret.
func (d Device) Origin() string {
	if u, err := parseURL(d.Address); err == nil && d.HasURL() {
		return origin(u)
	}
	return ""
}

// AcceptsClear reports whether the device may get a notification that shows nothing.
// Browsers end a subscription that gets too many of them.
func (d Device) AcceptsClear() bool { return d.Provider != WebPush && d.Provider != Other }

// Describe returns what the API shows of the device with the given name.
func (d Device) Describe(name string) admin.PushDevice {
	info := admin.PushDevice{Device: name, Provider: d.Provider, Environment: d.Environment, RegisteredMs: d.Registered.UnixMilli(), ThreadBadge: d.ThreadBadge, Topic: d.Topic}
	info.KeyKnown = d.Signer != ""
	_, info.Host, _ = strings.Cut(d.Origin(), "://")
	if d.Provider == Other {
		info.Address = d.Address
	}
	return info
}

func (d Device) subscriptionKeys() (public *ecdh.PublicKey, auth []byte, err error) {
	point, err := decodeBase64(d.P256dh)
	if err == nil {
		public, err = ecdh.P256().NewPublicKey(point)
	}
	if err != nil {
		return nil, nil, errors.New("p256dh must be the subscription's public key: an uncompressed P-256 point of 65 bytes, in base64url")
	}
	if auth, err = decodeBase64(d.Auth); err != nil || len(auth) != authBytes {
		return nil, nil, fmt.Errorf("auth must be the subscription's secret of %d bytes, in base64url", authBytes)
	}
	return public, auth, nil
}

var toBase64URL = strings.NewReplacer("+", "-", "/", "_")

// decodeBase64 accepts both alphabets, with or without padding, as clients use all of them.
func decodeBase64(text string) ([]byte, error) {
	if len(text) > 128 || strings.ContainsAny(text, "\r\n") {
		return nil, errors.New("not a key")
	}
	return base64.RawURLEncoding.DecodeString(toBase64URL.Replace(strings.TrimRight(text, "=")))
}

// parseURL parses the URL of a server. Its errors continue a sentence, and do not quote the URL.
func parseURL(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Hostname() == "" {
		return nil, errors.New("must be a URL of the form https://HOST/PATH")
	}
	if u.User != nil {
		return nil, errors.New("must not contain a user or password")
	}
	if port, err := strconv.ParseUint(u.Port(), 10, 16); u.Port() != "" && (err != nil || port == 0) {
		return nil, errors.New("must have a port between 1 and 65535")
	}
	return u, nil
}

// origin serializes the origin of a URL as RFC 6454 does, which omits the default port.
func origin(u *url.URL) string {
	defaultPort := ":443"
	if u.Scheme == "http" {
		defaultPort = ":80"
	}
	return u.Scheme + "://" + strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(u.Host), defaultPort), ":")
}
