// Package localstore keeps small values per user on one node's disk, for the time when the user's
// inbox is unreachable: copies of what the inbox holds, and changes that wait for it.
//
// Values are encrypted like the inbox and obey its residency rule. They are deleted with their app,
// and when the node learns that their user was erased. Backups do not include them.
package localstore

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxKindBytes limits the values of one kind. Beyond it a copy evicts others, and a change is refused.
	maxKindBytes = 8 << 20
	// entryOverhead estimates the memory of an entry apart from its value.
	entryOverhead = 200
	// flushInterval is how long a value may stay unwritten without a call of Flush.
	flushInterval = 5 * time.Second

	// The key of a note is notePrefix, the kind, the app, 0x00 and the user. Its value is noteVersion,
	// entry.since and entry.value.
	notePrefix  = 'h'
	noteVersion = 1
	noteHeader  = 1 + 8
)

// Kind says what a value is.
type Kind byte

// The kinds of values. Lower-case letters are copies, and capitals are waiting changes.
const (
	Profile        Kind = 'p'
	Avatar         Kind = 'a'
	Conversations  Kind = 'c'
	ProfileChanges Kind = 'P'
	HomeClaim      Kind = 'H'
	SignOut        Kind = 'S'
	PushReleases   Kind = 'R'
)

func (k Kind) isCopy() bool { return k >= 'a' }

// Key identifies a value.
type Key struct {
	Kind      Kind
	App, User string
}

// Key returns the key of a user's value of this kind.
func (k Kind) Key(app, user string) Key { return Key{k, app, user} }

// record returns a command in whose place the value is encrypted.
func (k Key) record(value string) room.Command {
	return room.PutRecord(k.App, k.User, room.RecordProfile, string(k.Kind), value)
}

type entry struct {
	since int64  // when the key got its first value, in Unix milliseconds
	value string // encrypted
}

// Config configures a Store.
type Config struct {
	Cluster  *cluster.Cluster
	Replicas *replica.Replicas
	Keys     *replica.Keys
	Router   *router.Router
}

// Store holds all values in memory, and writes them to the node's notes.
type Store struct {
	cfg      Config
	flushing chan struct{} // a lock held during a write

	mu       sync.Mutex
	entries  map[Kind]map[Key]entry
	bytes    map[Kind]int
	dirty    map[Key]bool
	erasures map[string]logPosition // by app
}

// New returns a Store. Call Open, then Run.
func New(cfg Config) *Store {
	s := &Store{
		cfg: cfg, flushing: make(chan struct{}, 1),
		entries: map[Kind]map[Key]entry{}, bytes: map[Kind]int{}, dirty: map[Key]bool{}, erasures: map[string]logPosition{},
	}
	cfg.Keys.AddStore(replica.EncryptedStore{Name: "users' queued changes", Reencrypt: s.reencrypt})
	cfg.Cluster.OnAppPurge(s.purgeApp)
	return s
}

// Open reads the stored values.
func (s *Store) Open() error {
	return s.cfg.Replicas.Host().Notes([]byte{notePrefix}, func(n consensus.Note) error {
		if len(n.Key) < 2 || len(n.Value) < noteHeader || n.Value[0] != noteVersion {
			return wire.Errorf(wire.CodeNewerFormat, "a locally stored user value has an unknown format; this release supports format %d", noteVersion)
		}
		app, user, _ := strings.Cut(string(n.Key[2:]), "\x00")
		s.mu.Lock()
		defer s.mu.Unlock()
		s.setLocked(Key{Kind(n.Key[1]), app, user}, entry{int64(binary.BigEndian.Uint64(n.Value[1:])), string(n.Value[noteHeader:])})
		clear(s.dirty)
		return nil
	})
}

// Run writes changed values and applies erasures until ctx ends.
func (s *Store) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	var loops sync.WaitGroup
	defer loops.Wait()
	defer cancel()
	loops.Go(func() { s.followErasures(ctx) })
	tick := time.NewTicker(flushInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
		if err := s.Flush(); err != nil && ctx.Err() == nil {
			return err
		}
	}
}

// Get returns a value, or "" if there is none or it cannot be decrypted.
func (s *Store) Get(k Key) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	value, _ := s.getLocked(k)
	return value
}

func (s *Store) getLocked(k Key) (string, error) {
	e, ok := s.entries[k.Kind][k]
	if !ok {
		return "", nil
	}
	c := k.record(e.value)
	if err := s.cfg.Keys.Decrypt(&c); err != nil {
		return "", err
	}
	return c.Content, nil
}

// Keys returns the keys of all values of a kind.
func (s *Store) Keys(kind Kind) (keys []Key) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for k := range s.entries[kind] {
		keys = append(keys, k)
	}
	return keys
}

// Allows reports whether this node may store values of a user.
func (s *Store) Allows(app, user string) bool {
	return s.cfg.Cluster.Supports(directory.LevelLifecycle) && s.cfg.Router.MayStore(room.ID{App: app, Room: room.InboxID(user)})
}

// Copy replaces a copy if it may be stored. The value "" deletes it.
func (s *Store) Copy(k Key, value string) {
	_ = s.Update(k, func(string) (string, error) { return value, nil })
}

// Update replaces a value with the result of change, which must not block or use the store. The
// value "" means none. Update does not wait for the disk.
func (s *Store) Update(k Key, change func(old string) (string, error)) error {
	allowed := s.Allows(k.App, k.User)
	s.mu.Lock()
	defer s.mu.Unlock()
	old, err := s.getLocked(k)
	if err != nil && !k.Kind.isCopy() {
		return err
	}
	value, err := change(old)
	switch {
	case err != nil:
		return err
	case value == "" || !allowed && k.Kind.isCopy():
		s.deleteLocked(k)
		return nil
	case value == old:
		return nil
	case !allowed && len(value) > len(old):
		return wire.Errorf(wire.CodeUnavailable, "the inbox of %q is unreachable, and this node may not store its data", k.User)
	}
	c := k.record(value)
	if err := s.cfg.Keys.Require(&c); err != nil {
		return err
	}
	s.cfg.Keys.Encrypt(&c)
	e, exists := s.entries[k.Kind][k]
	if !exists {
		e.since = s.cfg.Cluster.Now().UnixMilli()
	}
	if err := s.makeSpaceLocked(k.Kind, len(c.Content)-len(e.value)); err != nil {
		return err
	}
	s.setLocked(k, entry{e.since, c.Content})
	return nil
}

func (s *Store) reencrypt(_ context.Context, app string) (failure error) {
	s.mu.Lock()
	for _, entries := range s.entries {
		for _, k := range slices.Collect(maps.Keys(entries)) {
			if k.App != app {
				continue
			}
			if value, err := s.getLocked(k); err == nil {
				c := k.record(value)
				s.cfg.Keys.Encrypt(&c)
				s.setLocked(k, entry{entries[k].since, c.Content})
			} else if !k.Kind.isCopy() {
				failure = err
			}
		}
	}
	s.mu.Unlock()
	return cmp.Or(s.Flush(), failure)
}

func (s *Store) makeSpaceLocked(kind Kind, more int) error {
	for other := range s.entries[kind] { // in random order
		if more <= 0 || s.bytes[kind]+more <= maxKindBytes {
			break
		}
		if !kind.isCopy() {
			return wire.Errorf(wire.CodePendingFull, "the user's inbox is unreachable, and this node's queue of changes is full").After(time.Minute)
		}
		s.deleteLocked(other)
	}
	return nil
}

func (s *Store) setLocked(k Key, e entry) {
	s.deleteLocked(k)
	if s.entries[k.Kind] == nil {
		s.entries[k.Kind] = map[Key]entry{}
	}
	s.entries[k.Kind][k], s.dirty[k] = e, true
	s.bytes[k.Kind] += len(e.value) + entryOverhead
}

func (s *Store) deleteLocked(k Key) {
	if e, ok := s.entries[k.Kind][k]; ok {
		delete(s.entries[k.Kind], k)
		s.bytes[k.Kind] -= len(e.value) + entryOverhead
		s.dirty[k] = true
	}
}

// Flush returns once all earlier updates are durable.
func (s *Store) Flush() error {
	s.flushing <- struct{}{}
	defer func() { <-s.flushing }()
	var notes []consensus.Note
	s.mu.Lock()
	for k := range s.dirty {
		n := consensus.Note{Key: fmt.Appendf([]byte{notePrefix, byte(k.Kind)}, "%s\x00%s", k.App, k.User)}
		if e, ok := s.entries[k.Kind][k]; ok {
			n.Value = append(binary.BigEndian.AppendUint64([]byte{noteVersion}, uint64(e.since)), e.value...)
		}
		notes = append(notes, n)
	}
	clear(s.dirty)
	s.mu.Unlock()
	if len(notes) == 0 {
		return nil
	}
	return s.cfg.Replicas.Host().Keep(notes...)
}

func (s *Store) purgeApp(app cluster.EndedApp) error {
	s.mu.Lock()
	for _, entries := range s.entries {
		for k := range entries {
			if k.App == app.Name {
				s.deleteLocked(k)
			}
		}
	}
	delete(s.erasures, app.Name)
	s.mu.Unlock()
	return s.Flush()
}
