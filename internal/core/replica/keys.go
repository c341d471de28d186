package replica

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/configerr"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/keyring"
	"github.com/starling-im/starling/internal/textfile"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/seal"
	"github.com/starling-im/starling/wire"
)

const (
	// keyReloadInterval is how often a node reloads its content keys.
	keyReloadInterval = time.Minute
	// keyCommandTimeout bounds the program that prints the keys.
	keyCommandTimeout = 10 * time.Second
	// activationSkew is how much later than another node a node may consider a key active.
	activationSkew = 10 * time.Second
)

// KeysConfig holds the dependencies and settings of [Keys].
type KeysConfig struct {
	Cluster *cluster.Cluster
	File    string // the setting content_keys
	Command string // the setting content_keys_from; takes precedence over File
	// Keyring protects the store of an app without content keys. Without it, the secret is empty.
	Keyring *keyring.Ring
	Log     *slog.Logger
}

// Keys encrypts the content of apps that have content keys. The node that
// accepts a message encrypts it and the nodes that serve it decrypt it; logs
// and replicas need no key (docs/adr/0020-encryption-at-rest.md).
type Keys struct {
	cfg  KeysConfig
	mu   sync.Mutex // serializes changes of ring
	ring atomic.Pointer[seal.Ring]

	stores []EncryptedStore
}

// An EncryptedStore holds data under content keys outside the rooms.
type EncryptedStore struct {
	Name string
	// Reencrypt returns nil once all of an app's data has the current key.
	Reencrypt func(ctx context.Context, app string) error
	// DropCache, if set, discards what other nodes have encrypted.
	DropCache func(app string)
}

// AddStore includes a store in key rotations. Call it before the node runs.
func (k *Keys) AddStore(s EncryptedStore) { k.stores = append(k.stores, s) }

// Stores returns the stores of [Keys.AddStore].
func (k *Keys) Stores() []EncryptedStore { return k.stores }

// NewKeys returns a set without content keys; see [Keys.Load].
func NewKeys(cfg KeysConfig) *Keys {
	if cfg.Keyring == nil {
		cfg.Keyring = keyring.New(nil, "", cfg.Cluster.State)
	}
	k := &Keys{cfg: cfg}
	k.install(nil)
	cfg.Keyring.OnChange(func() { k.install(nil) })
	return k
}

// install combines content keys, or the present ones if content is nil, with the current store keys.
func (k *Keys) install(content *seal.Ring) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.ring.Store(k.cfg.Keyring.WithStoreKeys(cmp.Or(content, k.Ring())))
}

// Ring returns the current keys.
func (k *Keys) Ring() *seal.Ring { return k.ring.Load() }

// Load reads the keys from the configured source. On error the current keys stay.
func (k *Keys) Load(ctx context.Context) (err error) {
	var text []byte
	field := "content_keys"
	if program := strings.Fields(k.cfg.Command); len(program) > 0 {
		ctx, cancel := context.WithTimeout(ctx, keyCommandTimeout)
		defer cancel()
		field = "content_keys_from"
		if text, err = exec.CommandContext(ctx, program[0], program[1:]...).Output(); err == nil {
			text, err = textfile.Decode("the output of "+program[0], text)
		}
	} else if k.cfg.File != "" {
		text, err = textfile.Read(k.cfg.File)
	} else {
		return nil
	}
	var ring *seal.Ring
	if err == nil {
		ring, err = seal.Parse(string(text))
	}
	if err != nil {
		return &configerr.Error{Field: field, Problem: err.Error()}
	}
	farFuture := time.Unix(1<<40, 0) // so that keys that are not yet active count
	if ring.Has(directory.SystemApp, farFuture) {
		return &configerr.Error{Field: field, Problem: "must not have a key for the reserved app " + directory.SystemApp}
	}
	// The file may be half written, and a program may print nothing.
	for _, app := range k.Ring().Apps() {
		if _, exists := k.cfg.Cluster.State().App(app); exists && !ring.Has(app, farFuture) {
			return &configerr.Error{Field: field, Problem: "no longer include a key for " + app + ": restart the node if that is intended"}
		}
	}
	k.install(ring)
	return nil
}

// Configured reports whether the node has a source of content keys.
func (k *Keys) Configured() bool { return k.cfg.File != "" || k.cfg.Command != "" }

// Run reloads the keys periodically until ctx ends.
func (k *Keys) Run(ctx context.Context) error {
	if !k.Configured() {
		return nil
	}
	if len(k.Ring().Apps()) == 0 {
		k.cfg.Log.Error("the content keys are configured but empty; no content is encrypted")
	}
	reload := time.NewTicker(keyReloadInterval)
	defer reload.Stop()
	var unused []string
	for {
		changed := k.cfg.Cluster.Changed()
		unused = k.reportUnused(unused)
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-reload.C:
			if err := k.Load(ctx); err != nil {
				k.cfg.Log.Warn("cannot reload the content keys; keeping the current ones", "err", err)
			}
		}
	}
}

// reportUnused returns the apps that have a key but do not exist, and logs those that are not in
// reported. The node keeps running, because operators add a key before they create its app.
func (k *Keys) reportUnused(reported []string) (unused []string) {
	state := k.cfg.Cluster.State()
	if len(state.Nodes()) == 0 { // the directory has not arrived yet
		return reported
	}
	for _, app := range k.Ring().Apps() {
		if _, exists := state.App(app); exists {
			continue
		}
		if unused = append(unused, app); !slices.Contains(reported, app) {
			k.cfg.Log.Error("a content key is for an app that does not exist; if the name is misspelled, the intended app is not encrypted", "app", app)
		}
	}
	return unused
}

// Encrypt encrypts the user content of c, if its app has a key.
func (k *Keys) Encrypt(c *room.Command) { k.Ring().Seal(c, k.cfg.Cluster.Now()) }

// CheckPlain returns the error with which a room would refuse the texts of c if
// they were not encrypted. The rooms of nodes are always encrypted, and their
// writers have their own limits.
func (k *Keys) CheckPlain(c *room.Command) error {
	if !k.Ring().Has(c.ID.App, k.cfg.Cluster.Now()) || room.NodesOnly(c.ID.Room) {
		return nil
	}
	if refusal, ok := errors.AsType[*room.Refusal](c.CheckPlain()); ok {
		return wire.Errorf(refusal.Code, "%s", refusal.Message)
	}
	return nil
}

// Require returns an error if c has plaintext that its app requires to be
// encrypted and this node has no key for the app. The rooms of nodes also need the current store key.
func (k *Keys) Require(c *room.Command) error {
	if room.NodesOnly(c.ID.Room) && !k.cfg.Keyring.CanStore(c.ID.App) {
		return wire.Errorf(wire.CodeUnavailable, "the current keys of app %q have not reached this node yet", c.ID.App).After(cluster.RetryDelay)
	}
	if app, _ := k.cfg.Cluster.State().App(c.ID.App); !app.Sealed || k.Ring().Has(c.ID.App, k.cfg.Cluster.Now()) {
		return nil
	}
	plain := false
	probe := *c
	probe.Reword(func(text string) string {
		plain = plain || !room.Sealed(text)
		return text
	})
	if plain {
		return k.missing(c.ID)
	}
	return nil
}

// missing returns the error for content that this node must, but cannot, encrypt.
func (k *Keys) missing(id room.ID) error {
	if k.Ring().Has(id.App, k.cfg.Cluster.Now().Add(activationSkew)) {
		err := wire.Errorf(wire.CodeUnavailable, "the content key of app %q is not active on this node yet", id.App)
		return err.After(cluster.RetryDelay)
	}
	return seal.Missing(id, "")
}

// Decrypt decrypts a command that this node has stored. On error c is unchanged.
func (k *Keys) Decrypt(c *room.Command) error {
	d := k.Decrypter(c.ID)
	plain := *c
	if plain.Reword(d.Text); d.err == nil {
		*c = plain
	}
	return d.err
}

// Export rewrites events in place so that a backup is readable without this
// cluster's keys. Content that cannot be decrypted stays as it is, so it can
// still be read if the key turns up. A missing cluster secret is an error,
// because no other cluster can be given that key.
func (k *Keys) Export(id room.ID, events [][]byte) (missing error) {
	ring := k.Ring()
	for i, b := range events {
		if bytes.IndexByte(b, room.SealedMark) < 0 {
			continue
		}
		if e, err := DecodeEvent(b); err == nil {
			e.Reword(func(text string) string {
				text, err := ring.Export(id, text)
				if wire.Code(err) == wire.CodeKeyMissing && seal.UsesStoreKey(text) {
					missing = wire.Errorf(wire.CodeKeyMissing, "the exporting node lacks a cluster secret that encrypts stored data of app %q: retry when it has fetched the key ring", id.App)
				}
				return text
			})
			events[i] = EncodeEvent(&e)
		}
	}
	return missing
}

// EncryptData encrypts the data of a file, if its app has a key. It fails if
// the app requires encryption and this node has no key.
func (k *Keys) EncryptData(app, name string, data []byte) ([]byte, error) {
	ring, now := k.Ring(), k.cfg.Cluster.Now()
	if a, _ := k.cfg.Cluster.State().App(app); a.Sealed && !ring.Has(app, now) {
		return nil, k.missing(room.ID{App: app})
	}
	return ring.SealData(app, name, data, now), nil
}

// DecryptData is the inverse of [Keys.EncryptData].
func (k *Keys) DecryptData(app, name string, data []byte) ([]byte, error) {
	return k.Ring().OpenData(app, name, data)
}

// Outdated reports whether stored data should be re-encrypted with the app's current key.
func (k *Keys) Outdated(app string, stored []byte) bool {
	return k.Ring().Older(app, stored, k.cfg.Cluster.Now())
}
