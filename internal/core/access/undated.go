package access

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/clock"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

// A node that doubts its clock can only guess the time of a revocation. It guesses early, because a stored
// revocation cannot be taken back, and a future one would lock its user out. Meanwhile it refuses the user's tokens
// up to the latest time that could be right. Once its time is confirmed, it repeats each revocation that it dated
// too early, with the true time.

const (
	// undatedNotePrefix is the first byte of the keys of stored undated revocations.
	undatedNotePrefix = 'T'
	undatedVersion    = 1
)

// undatedKey keeps an erasure apart from a later revocation, which may concern a new user with that ID.
type undatedKey struct {
	App     string `json:"app"`
	User    string `json:"user"` // hashed, as in directory.Expelled
	Erasure bool   `json:"erasure,omitzero"`
}

func undatedKeyOf(app, user string, erasure bool) undatedKey {
	return undatedKey{app, directory.Expel(app, user, 0, 0).User, erasure}
}

func (k undatedKey) noteKey() []byte {
	return fmt.Appendf(nil, "%c%s/%s/%t", undatedNotePrefix, k.App, k.User, k.Erasure)
}

// undatedRevocation is a user's last revocation with a guessed time. Times are Unix milliseconds.
type undatedRevocation struct {
	Version int           `json:"v"`
	Key     undatedKey    `json:"key"`
	By      string        `json:"by"`
	Guessed int64         `json:"guessed_ms"`
	Latest  int64         `json:"latest_ms"`
	Life    time.Duration `json:"life_ns"`

	made      time.Time // on the monotonic clock; after a restart, the time of that restart
	restarted bool
}

// repetition returns the revocation with the true time, given that of r.made.
func (r undatedRevocation) repetition(made time.Time) peerop.SessionRevocation {
	key := r.Key
	switch jumpWasRight := r.Latest > r.Guessed && made.UnixMilli() >= r.Latest; {
	case r.restarted && jumpWasRight:
		made = time.UnixMilli(r.Latest)
	case r.restarted: // the time is only a bound, by which a new user may have had the erased user's ID
		key.Erasure = false
	}
	return newRevocation(key, r.By, made, r.Life)
}

// noteStore is the part of replica.Host that keeps node-local records.
type noteStore interface {
	Keep(notes ...consensus.Note) error
	Notes(prefix []byte, fn func(consensus.Note) error) error
}

// undatedRevocations outlast a restart. Its methods ignore a failed write, which stops the node.
type undatedRevocations struct {
	store   noteStore  // set by open
	writing sync.Mutex // keeps the store in the order of byUser, without holding up readers

	mu     sync.Mutex
	byUser map[undatedKey]undatedRevocation
}

func (u *undatedRevocations) open(store noteStore) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.store, u.byUser = store, map[undatedKey]undatedRevocation{}
	return store.Notes([]byte{undatedNotePrefix}, func(n consensus.Note) error {
		r := undatedRevocation{made: time.Now(), restarted: true}
		if err := json.Unmarshal(n.Value, &r); err != nil {
			return fmt.Errorf("reading a revocation from the data folder: %w", err)
		}
		if r.Version != undatedVersion {
			return fmt.Errorf("a stored revocation has format %d, but this release reads only format %d",
				r.Version, undatedVersion)
		}
		u.byUser[r.Key] = r
		return nil
	})
}

func (u *undatedRevocations) add(r undatedRevocation) {
	u.writing.Lock()
	defer u.writing.Unlock()
	r.Version, r.made = undatedVersion, time.Now()
	u.mu.Lock()
	u.byUser[r.Key] = r
	u.mu.Unlock()
	value, _ := json.Marshal(r) // strings and numbers cannot fail
	_ = u.store.Keep(consensus.Note{Key: r.Key.noteKey(), Value: value})
}

// removeIf removes the revocations that match.
func (u *undatedRevocations) removeIf(matches func(undatedRevocation) bool) {
	u.writing.Lock()
	defer u.writing.Unlock()
	var deletions []consensus.Note
	u.mu.Lock()
	for key, r := range u.byUser {
		if matches(r) {
			delete(u.byUser, key)
			deletions = append(deletions, consensus.Note{Key: key.noteKey()})
		}
	}
	u.mu.Unlock()
	if len(deletions) > 0 {
		_ = u.store.Keep(deletions...)
	}
}

func (u *undatedRevocations) snapshot() map[undatedKey]undatedRevocation {
	u.mu.Lock()
	defer u.mu.Unlock()
	return maps.Clone(u.byUser)
}

// latest returns the latest time at which a user's undated revocation may have happened, or 0.
func (u *undatedRevocations) latest(app, user string) int64 {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.byUser) == 0 { // the usual case needs no hash
		return 0
	}
	return max(u.byUser[undatedKeyOf(app, user, false)].Latest, u.byUser[undatedKeyOf(app, user, true)].Latest)
}

// checkSpace refuses a further revocation, because none may be dropped.
func (u *undatedRevocations) checkSpace() error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.byUser) < maxPendingRevocations {
		return nil
	}
	return wire.Errorf(wire.CodePendingFull, "%d revocations are waiting for the node's time to be confirmed, which is the limit", len(u.byUser)).
		After(time.Minute)
}

func (s *Service) clockWasReset() bool { return !s.cfg.Cluster.Clock.UnknownSince().IsZero() }

// possibleDates returns the time to store for a revocation that is made now, and the latest time that could be
// right. certain is false if the revocation must be repeated once the node's time is confirmed.
func (s *Service) possibleDates(app string) (stored, latest time.Time, certain bool) {
	own, latest := s.cfg.Cluster.Now(), s.cfg.Cluster.Clock.Latest()
	switch {
	case s.clockWasReset(): // only the app's newest token suggests how long the node was off
		latest = latest.Add(s.cfg.IssuerLead(app) + time.Millisecond)
		return latest, latest, false
	case latest.Sub(own) > clock.Tolerance:
		return own, latest, false
	}
	return latest, latest, true
}

// redate repeats the revocations whose guessed time has proved too early.
func (s *Service) redate(ctx context.Context) {
	all := s.undated.snapshot()
	now, confirmed := s.cfg.Cluster.Clock.Confirmed()
	if !confirmed || len(all) == 0 {
		return
	}
	read := time.Now()
	for _, r := range all {
		// Tokens count whole seconds, and a repetition signs the user out once more.
		if at := now.Add(r.made.Sub(read)); at.Sub(time.UnixMilli(r.Guessed)) >= time.Second {
			ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
			s.enforce(ctx, r.repetition(at))
			cancel()
		}
	}
	if ctx.Err() == nil {
		s.keepOnDisk(s.pending.snapshot())
		s.undated.removeIf(func(r undatedRevocation) bool { return all[r.Key] == r })
	}
}
