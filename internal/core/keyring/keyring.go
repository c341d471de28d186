// Package keyring holds the cluster secrets, and derives a key for each of their uses.
//
// The initial secret comes from the file gossip_key. As earlier releases expect, it serves all apps
// directly. Each rotation adds a random secret, whose keys are separate for each app and each site,
// so a site's nodes work with a share that reveals no other key. The directory says which secrets
// are accepted, and package rotation distributes them. docs/adr/0042-secret-rotation.md lists all uses.
//
// Methods that return several keys return at least one. The first signs, and all verify.
package keyring

import (
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/seal"
)

const secretBytes = 32

// Ring holds the secrets of one node. It is safe for concurrent use.
type Ring struct {
	initial   []byte
	names     []byte
	dataDir   string
	directory func() *directory.State
	// standIn signs while the node lacks the current secret, so that it never uses a retired one.
	standIn      peerop.Secret
	observers    []func()
	graceInDoubt func(end int64) bool // may be nil

	mu      sync.Mutex // serializes changes
	content atomic.Pointer[content]
}

// content is an immutable state of a Ring, and the plaintext of its file.
type content struct {
	peerop.Keys
	// State is the newest that the node has seen. It outlives a loss of the directory.
	State directory.SecretState `json:"state"`
}

// New returns a Ring with only the secret from gossip_key; see [Ring.Load].
func New(initial []byte, dataDir string, state func() *directory.State) *Ring {
	r := &Ring{initial: initial, names: derive(initial, "files"), dataDir: dataDir, directory: state, standIn: NewSecret(0)}
	r.content.Store(&content{State: directory.SecretState{Current: directory.InitialSecret}})
	return r
}

// NewSecret returns a random secret for a version of directory.SecretState.
func NewSecret(version uint64) peerop.Secret {
	value := make([]byte, secretBytes)
	rand.Read(value)
	return peerop.Secret{ID: fmt.Sprintf("%.6x", derive(value, "secret id")), Version: version, Value: value}
}

func derive(secret []byte, purpose string, names ...string) []byte {
	for _, name := range names {
		purpose += "\x00" + name // no name contains a NUL
	}
	key, err := hkdf.Key(sha256.New, secret, nil, "starling "+purpose, secretBytes)
	if err != nil {
		panic("keyring: " + err.Error()) // the size is constant
	}
	return key
}

// OnChange registers a function that is called after the keys have changed. Call it before the node runs.
func (r *Ring) OnChange(fn func()) { r.observers = append(r.observers, fn) }

// SuspendGraceIf registers a function that reports whether a grace period may have ended, although the
// secret cannot be retired yet. Its tokens and URLs are then refused. Call it before the node runs.
func (r *Ring) SuspendGraceIf(fn func(end int64) bool) { r.graceInDoubt = fn }

// previous returns the ID of the replaced secret if its signatures are accepted.
func (r *Ring) previous(c *content) string {
	if c.State.Previous != "" && r.graceInDoubt != nil && r.graceInDoubt(c.State.GraceEnd) {
		return ""
	}
	return c.State.Previous
}

// State returns the IDs of the secrets that this node accepts.
func (r *Ring) State() directory.SecretState { return r.content.Load().State }

// Initial returns the secret from gossip_key. It does not rotate, so it must admit nobody by itself.
func (r *Ring) Initial() []byte { return r.initial }

func (c *content) index(id string) int {
	return slices.IndexFunc(c.Secrets, func(s peerop.Secret) bool { return s.ID == id })
}

// find returns a secret by its ID. A site never has the initial one.
func (r *Ring) find(c *content, id string) (peerop.Secret, bool) {
	if i := c.index(id); i >= 0 {
		return c.Secrets[i], true
	}
	if id == directory.InitialSecret && c.Site == "" {
		return peerop.Secret{ID: id, Value: r.initial}, true
	}
	return r.standIn, false
}

// keys returns a key of the first secret, and of those other ones that the node has.
func (r *Ring) keys(c *content, key func(peerop.Secret) []byte, ids ...string) (keys [][]byte) {
	for i, id := range ids {
		if s, ok := r.find(c, id); s.ID == directory.InitialSecret {
			keys = append(keys, s.Value)
		} else if ok || i == 0 {
			keys = append(keys, key(s))
		}
	}
	return keys
}

// Transport returns the secrets for TLS session tickets, QUIC tokens, packet forwarding and
// WebTransport certificates. Each site has its own.
func (r *Ring) Transport() [][]byte {
	c := r.content.Load()
	return r.keys(c, func(s peerop.Secret) []byte { return derive(s.Value, "transport") }, c.State.Current, c.State.Next, c.State.Previous)
}

// App returns the secrets for an app's resume tokens. A limited site has its own.
func (r *Ring) App(app string) [][]byte {
	c := r.content.Load()
	return r.keys(c, r.signingKey(app), c.State.Current, c.State.Next, r.previous(c))
}

// Avatars returns the keys for an app's avatar URLs, which are the same at limited sites.
func (r *Ring) Avatars(app string) [][]byte {
	c, keys := r.content.Load(), r.App(app)
	for i, sign := range keys {
		keys[i] = avatarKey(sign)
		for _, s := range c.Secrets {
			if k := s.Apps[app]; k.Avatars != nil && hmac.Equal(k.Sign, sign) {
				keys[i] = k.Avatars
			}
		}
	}
	return keys
}

func avatarKey(secret []byte) []byte {
	h := hmac.New(sha256.New, secret)
	h.Write([]byte("starling avatar urls"))
	return h.Sum(nil)
}

// FileURLs is like [Ring.App] for file URLs. The initial secret gets no grace period, because its
// URL key is also the key for object names, which sites receive.
func (r *Ring) FileURLs(app string) [][]byte {
	c := r.content.Load()
	previous := r.previous(c)
	if previous == directory.InitialSecret {
		previous = ""
	}
	return r.keys(c, r.signingKey(app), c.State.Current, c.State.Next, previous)
}

// signingKey includes the app's ID, so a site knows nothing about a later app of the same name.
func (r *Ring) signingKey(name string) func(peerop.Secret) []byte {
	app, _ := r.directory().App(name)
	return func(s peerop.Secret) []byte {
		if k, ok := s.Apps[name]; ok && k.AppID == app.ID {
			return k.Sign
		}
		return derive(s.Value, "app signatures", name, app.ID)
	}
}

// Guests returns the secret that hides the origin in guests' IDs.
func (r *Ring) Guests() []byte {
	c := r.content.Load()
	return r.keys(c, guestKey, c.State.Current)[0]
}

func guestKey(s peerop.Secret) []byte {
	if s.Guests != nil {
		return s.Guests
	}
	return derive(s.Value, "guests")
}

// ObjectNames returns the key that makes the names of stored files opaque. It never changes.
func (r *Ring) ObjectNames() []byte {
	if c := r.content.Load(); c.Site != "" {
		return c.ObjectNames
	}
	return r.names
}

// HasShare reports whether the node has a site's keys. Without them, [Ring.ObjectNames] is wrong at a site.
func (r *Ring) HasShare() bool { return r.content.Load().Site != "" }

// storeKey leaves out the app's ID, because a restore can give one to an app that has data.
func (c *content) storeKey(s peerop.Secret, app string) []byte {
	if c.Site != "" {
		return s.Apps[app].Store
	}
	return derive(s.Value, "app store of", app)
}

// CanStore reports whether the node has the current key for an app's room.NodesOnly rooms.
// A site may be cut off before it has fetched that key, so it continues with its newest one.
func (r *Ring) CanStore(app string) bool {
	c := r.content.Load()
	s, ok := r.find(c, c.State.Current)
	if !ok && c.Site != "" {
		return slices.ContainsFunc(c.Secrets, func(s peerop.Secret) bool { return s.Apps[app].Store != nil })
	}
	return ok && (c.Site == "" || s.Apps[app].Store != nil)
}

// WithStoreKeys returns ring with the keys for the room.NodesOnly rooms. Retired secrets still decrypt.
func (r *Ring) WithStoreKeys(ring *seal.Ring) *seal.Ring {
	c := r.content.Load()
	_, hasCurrent := r.find(c, c.State.Current)
	current := c.index(c.State.Current)
	return ring.WithClusterSecret(r.initial).WithStoreKeys(func(app string) (keys []seal.StoreKey) {
		for i, s := range c.Secrets {
			if key := c.storeKey(s, app); key != nil {
				keys = append(keys, seal.StoreKey{ID: s.ID, Secret: key, Inactive: hasCurrent && i > current})
			}
		}
		return keys
	})
}
