package email

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/wire"
)

const (
	format = 1
	// maxRelays limits an app's relays: its own and those of its sites.
	maxRelays = 64
	// maxSettingsBytes limits one relay's settings, as JSON.
	maxSettingsBytes = 32 << 10
	// maxKeys limits the keys that restores have merged. Looking up an unknown address reads once per key.
	maxKeys  = 4
	keyBytes = 32

	defaultDelay = 15 * time.Minute
	maxDelay     = 24 * time.Hour
)

// document is the stored form of an app's settings. It needs feature level 7.
type document struct {
	Format int `json:"v"`
	// Relays are by site; "" = the ordinary nodes.
	Relays map[string]storedRelay `json:"relays,omitempty"`
	// Keys protect the addresses, and the first one writes. They are here and not in the cluster's keyring,
	// so that they are restored and deleted with the app.
	Keys [][]byte `json:"keys,omitempty"`
	// KeySalt is the access.Stamp.Salt of the keys.
	KeySalt string `json:"key_salt,omitempty"`
}

type storedRelay struct {
	admin.EmailSettings
	access.Stamp
	// Revoked records that the Stamp has ended; see Service.Run.
	Revoked bool `json:"revoked,omitzero"`
}

// view is what a node keeps of a document.
type view struct {
	relays  map[string]*smtpRelay
	keys    [][]byte
	keySalt string
}

func decode(app string, value []byte) (d document, _ error) {
	if json.Unmarshal(value, &d) != nil || d.Format != format { // the decoder's error could quote a password
		return document{}, wire.Errorf(wire.CodeNewerFormat,
			"the email settings of app %q have format %d, and this release reads format %d: upgrade this node",
			app, d.Format, format)
	}
	return d, nil
}

func newView(_ string, d document) view {
	v := view{relays: map[string]*smtpRelay{}, keys: d.Keys, keySalt: d.KeySalt}
	for site, r := range d.Relays {
		v.relays[site] = newRelay(site, r)
	}
	return v
}

func (d *document) setRelay(site string, r storedRelay) {
	if d.Relays == nil {
		d.Relays = map[string]storedRelay{}
	}
	d.Format, d.Relays[site] = format, r
}

// renewKeys gives a document its first key. It also replaces the keys that a stolen site had.
func (s *Service) renewKeys(app string, d *document) {
	if len(d.Keys) > 0 && !s.hasEnded(app, access.Stamp{Salt: d.KeySalt}) {
		return
	}
	key := make([]byte, keyBytes)
	_, _ = rand.Read(key) // it never fails
	d.Format, d.Keys, d.KeySalt = format, [][]byte{key}, s.cfg.Access.Stamp(app, "").Salt
}

// merge adds the relays and keys that only a backup has.
func merge(_ string, current *document, archived document) (items []admin.RestoredItem) {
	current.Format = format
	for _, site := range slices.Sorted(maps.Keys(archived.Relays)) {
		item := admin.RestoredItem{Kind: "email relay", Name: cmp.Or(site, "default"), Status: admin.ItemMerged}
		switch own, exists := current.Relays[site]; {
		case exists && own.EmailSettings == archived.Relays[site].EmailSettings:
			continue
		case exists:
			item.Status = admin.ItemDiffers
		case len(current.Relays) >= maxRelays:
			item.Status, item.Detail = admin.ItemFailed, "the app has too many relays"
		default:
			current.setRelay(site, archived.Relays[site])
		}
		items = append(items, item)
	}
	if len(current.Keys) == 0 {
		current.KeySalt = archived.KeySalt
	}
	for _, key := range archived.Keys {
		item := admin.RestoredItem{Kind: "email key", Name: "addresses", Status: admin.ItemMerged}
		switch {
		case slices.ContainsFunc(current.Keys, func(own []byte) bool { return bytes.Equal(own, key) }):
			continue
		case len(current.Keys) >= maxKeys:
			item.Status, item.Detail = admin.ItemFailed, "the app has too many keys: users must verify their addresses again"
		default:
			current.Keys = append(current.Keys, key)
		}
		items = append(items, item)
	}
	return items
}

func invalid(format string, args ...any) error {
	return wire.Errorf(wire.CodeBadRequest, format, args...)
}

// prepare checks new settings, and fills in their defaults.
func prepare(e *admin.EmailSettings) error {
	if encoded, _ := json.Marshal(e); len(encoded) > maxSettingsBytes { // only strings and numbers
		return wire.TooLarge("the configuration", uint64(len(encoded)), maxSettingsBytes)
	}
	if err := prepareRelay(e); err != nil {
		return err
	}
	if _, err := parseMailbox(e.From); err != nil {
		return invalid("invalid sender %.100q: must be like chat@example.com or \"Chat <chat@example.com>\"", e.From)
	}
	e.URL = strings.ToLower(strings.TrimSuffix(e.URL, "/"))
	if u, err := url.Parse(e.URL); err != nil || e.URL != "https://"+u.Host || hook.ValidateURL(e.URL) != nil {
		return invalid("invalid URL %.100q: must be https://HOST or https://HOST:PORT", e.URL)
	}
	e.DelaySeconds = cmp.Or(e.DelaySeconds, uint32(defaultDelay.Seconds()))
	if delay := time.Duration(e.DelaySeconds) * time.Second; delay > maxDelay {
		return invalid("invalid delay %v: must be at most %v", delay, maxDelay)
	}
	if e.CA != "" && !x509.NewCertPool().AppendCertsFromPEM([]byte(e.CA)) {
		return invalid("the certificate authority must be a certificate in PEM format")
	}
	if strings.Contains(e.CA, "PRIVATE KEY") { // all nodes and backups would get it
		return invalid("the certificate authority contains a private key: pass only the certificate")
	}
	return checkLogin(e)
}

var defaultPorts = map[string]string{admin.EmailSTARTTLS: "587", admin.EmailTLS: "465", admin.EmailPlainText: "25"}

func prepareRelay(e *admin.EmailSettings) error {
	if strings.Contains(e.Relay, "@") { // do not quote a password
		return invalid("invalid relay: must be HOST or HOST:PORT, without a user or password")
	}
	u, err := url.Parse("https://" + e.Relay)
	if err != nil || u.Host != e.Relay || hook.ValidateURL(u.String()) != nil {
		return invalid("invalid relay %.100q: must be HOST or HOST:PORT", e.Relay)
	}
	if e.Security == "" && u.Port() == defaultPorts[admin.EmailTLS] {
		e.Security = admin.EmailTLS
	}
	e.Security = cmp.Or(e.Security, admin.EmailSTARTTLS)
	if defaultPorts[e.Security] == "" {
		return invalid("invalid security %.40q: must be starttls, tls or none", e.Security)
	}
	e.Relay = net.JoinHostPort(strings.ToLower(u.Hostname()), cmp.Or(u.Port(), defaultPorts[e.Security]))
	return nil
}

func checkLogin(e *admin.EmailSettings) error {
	switch {
	case (e.User == "") != (e.Password == ""):
		return invalid("a login needs both a user and a password")
	case strings.ContainsFunc(e.User+e.Password+e.RefreshToken, unicode.IsControl):
		return invalid("the user, password and refresh token must each be one line without control characters")
	case e.User != "" && e.Security == admin.EmailPlainText && !isLoopback(e.Relay):
		return invalid("a password goes without TLS only to a loopback address: use the security starttls or tls")
	case e.TokenURL == "" && e.ClientID+e.Scope+e.RefreshToken == "":
		return nil
	case e.TokenURL == "" || e.ClientID == "" || e.User == "":
		return invalid("XOAUTH2 needs a token URL, a client ID, a user, and the client secret as the password")
	}
	if err := hook.ValidateURL(e.TokenURL); err != nil {
		return invalid("token URL: %v", err)
	}
	if u, _ := url.Parse(e.TokenURL); u.Scheme != "https" && !isLoopback(u.Host) {
		return invalid("invalid token URL %.200q: must use https, except with a loopback address", e.TokenURL)
	}
	return nil
}

// isLoopback reports whether a host, with or without a port, is this machine.
func isLoopback(addr string) bool {
	host := (&url.URL{Host: addr}).Hostname()
	ip, _ := netip.ParseAddr(host)
	return host == "localhost" || ip.IsLoopback()
}
