package webcert

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/caddyserver/certmagic"

	"github.com/starling-im/starling/internal/backoff"
)

const (
	// leaseLife is how long a lock lasts. It covers an order and the write of its result.
	leaseLife = orderTimeout + updateTimeout
	// lockPollInterval is how often a node that waits for a lock looks at its own copy of the document.
	lockPollInterval = 250 * time.Millisecond
)

// A holder is a renewer in one run of a node.
type holder struct {
	Node string `json:"node"`
	Run  string `json:"run"`
	Name string `json:"name"`
}

// A lease is a lock that ends by itself. Two holders at once cost only a second order.
type lease struct {
	Holder holder    `json:"holder"`
	Until  time.Time `json:"until"`
}

// storage is a renewer's certmagic.Storage. Reads use this node's copy, which taking a lock brings up to date.
type storage struct {
	// life limits the writes, because certmagic cleans up with contexts that never end.
	life context.Context
	repo repository
	self holder
	gone func(node string) bool
}

// locked reports whether somebody else holds a lock.
func (s *storage) locked(d document, name string) bool {
	l := d.Locks[name]
	switch left := time.Until(l.Until); {
	case left <= 0, left > 2*leaseLife: // the latter comes from a wrong clock
		return false
	case l.Holder.Node == s.self.Node:
		return l.Holder.Run == s.self.Run && l.Holder != s.self
	}
	return !s.gone(l.Holder.Node)
}

func (s *storage) acquire(d *document, name string) error {
	if s.locked(*d, name) {
		return errUnchanged
	}
	d.Locks[name] = lease{s.self, time.Now().Add(leaseLife)}
	return nil
}

func (s *storage) release(d *document, name string) {
	if d.Locks[name].Holder == s.self {
		delete(d.Locks, name)
	}
}

func (s *storage) write(change func(*document)) error {
	return s.repo.update(s.life, func(d *document) error { change(d); return nil })
}

// Lock implements certmagic.Locker.
func (s *storage) Lock(ctx context.Context, name string) error {
	for ; ctx.Err() == nil; backoff.Sleep(ctx, lockPollInterval) {
		if s.locked(s.repo.get(), name) {
			continue
		}
		if err := s.repo.update(ctx, func(d *document) error { return s.acquire(d, name) }); !errors.Is(err, errUnchanged) {
			return err
		}
	}
	return ctx.Err()
}

// Unlock implements certmagic.Locker.
func (s *storage) Unlock(_ context.Context, name string) error {
	return s.write(func(d *document) { s.release(d, name) })
}

// Store implements certmagic.Storage.
func (s *storage) Store(_ context.Context, key string, value []byte) error {
	return s.write(func(d *document) { d.Files[key] = string(value) })
}

// Delete implements certmagic.Storage.
func (s *storage) Delete(_ context.Context, key string) error {
	return s.write(func(d *document) { d.remove(key) })
}

// Load implements certmagic.Storage.
func (s *storage) Load(_ context.Context, key string) ([]byte, error) {
	if value, ok := s.repo.get().Files[key]; ok {
		return []byte(value), nil
	}
	return nil, fs.ErrNotExist
}

// Exists implements certmagic.Storage.
func (s *storage) Exists(ctx context.Context, key string) bool {
	_, err := s.Stat(ctx, key)
	return err == nil
}

// Stat implements certmagic.Storage.
func (s *storage) Stat(ctx context.Context, key string) (certmagic.KeyInfo, error) {
	if value, ok := s.repo.get().Files[key]; ok {
		return certmagic.KeyInfo{Key: key, Size: int64(len(value)), IsTerminal: true}, nil
	}
	_, err := s.List(ctx, key, false)
	return certmagic.KeyInfo{Key: key}, err
}

// List implements certmagic.Storage.
func (s *storage) List(_ context.Context, folder string, recursive bool) (keys []string, err error) {
	for file := range s.repo.get().Files {
		rest, inside := strings.CutPrefix(file, folder+"/")
		if !recursive {
			rest, _, _ = strings.Cut(rest, "/")
		}
		if inside {
			keys = append(keys, folder+"/"+rest)
		}
	}
	if len(keys) == 0 {
		return nil, fs.ErrNotExist
	}
	slices.Sort(keys)
	return slices.Compact(keys), nil
}
