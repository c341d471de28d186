package appstore

import (
	"context"
	"crypto/rand"
	"math"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// The only values that the system app may have. They reach no site and no backup.
const (
	LoginSettings   = "sso/settings" // there, the single sign-on of the console
	WebCertificates = "web/certificates"
)

const (
	// anyRevision makes a write unconditional.
	anyRevision = math.MaxUint64
	// maxWriteAttempts limits how often a write starts again because another one came first.
	maxWriteAttempts = 16
	// uploadIDLength is the length of an upload's ID, in base32.
	uploadIDLength = 16
)

// Put adds or replaces a value, and returns once this node's copy has it. After
// an unavailable error the write may have taken effect; repeating it is safe.
func (s *Store) Put(ctx context.Context, app, name string, value []byte) (Info, error) {
	return s.PutIf(ctx, app, name, value, anyRevision)
}

// PutIf is like Put, but fails with conflict unless the current value has the
// given revision, or is equal to the new one. Revision 0 means that there is no
// value, so nodes can use it to agree on one generated key.
func (s *Store) PutIf(ctx context.Context, app, name string, value []byte, revision uint64) (Info, error) {
	if len(value) > MaxValueBytes {
		return Info{}, wire.Errorf(wire.CodeTooLarge, "the value %q has %d bytes, but the limit is %d", name, len(value), MaxValueBytes)
	}
	info := Info{Name: name, Size: len(value), SHA256: hashOf(value)}
	err := s.write(ctx, app, name, func(ix *index) (*index, error) {
		var old Info
		i, exists := ix.find(name)
		if exists {
			old = ix.Entries[i].Info
		}
		if old.SHA256 == info.SHA256 {
			info = old
			return nil, nil
		}
		lost := app == directory.SystemApp && !exists // the writer continues from its copy; see keepLost
		if revision != anyRevision && revision != old.Revision && !lost {
			return nil, wire.Errorf(wire.CodeConflict, "the stored value %q of app %q has revision %d, not %d", name, app, old.Revision, revision)
		}
		e := entry{Info: info, Upload: rand.Text()[:uploadIDLength]}
		next := ix.next(name, &e)
		_, err := next.encode(app) // check the limits before the upload
		if err == nil && ix.seq == 0 {
			_, err = s.send(ctx, app, "root", room.Message, "", room.Detail{})
		}
		if err == nil {
			e.Chunks, err = s.writeChunks(ctx, app, e.Upload, value)
		}
		next = ix.next(name, &e)
		info = e.Info
		return &next, err
	})
	return info, err
}

// Delete removes a value if there is one. It is not for the system app, whose values would return.
func (s *Store) Delete(ctx context.Context, app, name string) error {
	if c, _ := s.copyOf(app); c == nil {
		return nil
	}
	return s.write(ctx, app, name, func(ix *index) (*index, error) {
		if _, exists := ix.find(name); !exists {
			return nil, nil
		}
		next := ix.next(name, nil)
		return &next, nil
	})
}

// write commits the index that change derives from the newest one, if it returns one.
func (s *Store) write(ctx context.Context, app, name string, change func(*index) (*index, error)) error {
	if err := s.checkWrite(app, name); err != nil {
		return err
	}
	for attempt := range maxWriteAttempts {
		var ix index
		err := retries.Do(ctx, func() (err error) {
			ix, err = s.readIndex(ctx, app)
			return err
		})
		if err == nil {
			err = s.collect(ctx, app, &ix) // its writer may have been interrupted
		}
		if err != nil {
			return err
		}
		next, err := change(&ix)
		if err == nil && next != nil {
			if err = s.writeIndex(ctx, app, next); wire.Code(err) == wire.CodeConflict {
				backoff.Sleep(ctx, backoff.Jitter(cluster.RetryDelay<<min(attempt, 5)))
				continue
			}
		}
		if err != nil {
			return err
		}
		return s.finish(ctx, app, next)
	}
	return wire.Errorf(wire.CodeUnavailable, "too many concurrent writes to the stored values of app %q", app).After(cluster.RetryDelay)
}

func (s *Store) checkWrite(app, name string) error {
	allowed := app != directory.SystemApp || name == LoginSettings || name == WebCertificates // backups skip the system app
	if _, ok := s.cfg.Cluster.State().App(app); !ok || !allowed {
		return cluster.NoApp(app)
	}
	if name == "" || len(name) > MaxNameBytes || !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl) {
		return wire.Errorf(wire.CodeBadRequest, "invalid name %.60q: must be 1 to %d bytes of UTF-8 without control characters", name, MaxNameBytes)
	}
	return s.Require()
}

// Require returns an error that names the nodes to upgrade if the cluster cannot store values yet.
func (s *Store) Require() error {
	return s.cfg.Cluster.Require(directory.LevelConsumers, "storing large settings and secrets")
}

// finish completes a write. It announces even if nothing changed, because an
// earlier attempt may have ended between its commit and its announcement.
func (s *Store) finish(ctx context.Context, app string, written *index) error {
	if err := s.Announce(ctx, app); err != nil {
		return err
	}
	if written != nil {
		if err := s.collect(ctx, app, written); err != nil {
			s.cfg.Log.Warn("cannot delete a replaced value; the app's next write deletes it", "app", app, "err", err)
		}
	}
	return s.Sync(ctx, app)
}

// Announce makes all nodes update their copies of an app's values. Only a restore needs to call it.
func (s *Store) Announce(ctx context.Context, app string) error {
	version := rand.Text()
	change := directory.Change{SetApp: directory.AppSettings{App: app, Settings: directory.Settings{StoreVersion: version}}}
	return retries.Do(ctx, func() error {
		ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
		defer cancel()
		return s.cfg.Directory.Change(ctx, version, directory.SystemApp, change)
	})
}
