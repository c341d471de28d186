package revocations

import (
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/revocations/entry"
)

// Times are in Unix milliseconds.

// logged is what a table has about a user. Missing entries are zero.
type logged struct{ revocation, erasure, suspension, deactivation entry.Entry }

func (m *Mirror) about(app, user string) (found logged) {
	t := m.table(app)
	if t == nil {
		return found
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	if len(t.rows) == 0 {
		return found
	}
	id := entry.UserID(user)
	get := func(kind entry.Kind) entry.Entry { return t.entryLocked(entry.Key{Kind: kind, ID: id}) }
	return logged{get(entry.Revocation), get(entry.Erasure), get(entry.Suspension), get(entry.Deactivation)}
}

func inForce(e entry.Entry, now int64) int64 {
	if e.Until < now {
		return 0
	}
	return e.At
}

// RevokedAt returns when a user's tokens were last revoked, or 0 if all of those have expired by now.
func (m *Mirror) RevokedAt(app, user string, now int64) int64 {
	found := m.about(app, user)
	return max(inForce(found.revocation, now), inForce(found.erasure, now), m.cfg.Cluster.State().Expelled(app, user, now))
}

// ErasedAt returns when the erasure of a user began, or 0 if there is no recent one.
func (m *Mirror) ErasedAt(app, user string, now int64) int64 {
	at := inForce(m.about(app, user).erasure, now)
	for _, r := range m.cfg.Cluster.State().Revocations(app) {
		if r.Erasure && r.Until >= now && r.Is(user) {
			at = max(at, r.Before)
		}
	}
	return at
}

// DisconnectedAt returns the time of a user's last revocation, even if it has expired, or 0. It leaves out
// suspensions. It needs the log, to which nodes copy the directory's revocations.
func (m *Mirror) DisconnectedAt(app, user string) int64 {
	found := m.about(app, user)
	return max(found.revocation.At, found.erasure.At, m.cfg.Cluster.State().Expelled(app, user, 0))
}

// SignedOutAt returns the time of a user's last revocation or change of suspension, or 0.
func (m *Mirror) SignedOutAt(app, user string) int64 {
	found := m.about(app, user)
	inLog := max(found.revocation.At, found.erasure.At, found.suspension.At, found.deactivation.At)
	return max(inLog, m.cfg.Cluster.State().SignedOutAt(app, user))
}

// suspension returns the Suspension or Deactivation that locks a user out, or the zero Entry.
func (m *Mirror) suspension(app, user string) entry.Entry {
	found := m.about(app, user)
	e := found.suspension
	if s := m.cfg.Cluster.State().SuspensionOf(app, user); s.At > 0 {
		e = entry.OfSuspension(s).Merge(e)
	}
	switch {
	case e.At > 0 && !e.Lifted():
		return e
	case found.deactivation.At > e.At && !found.deactivation.Lifted():
		return found.deactivation
	}
	return entry.Entry{}
}

// SuspendedSince returns when a user was suspended, or 0 if the user is not.
func (m *Mirror) SuspendedSince(app, user string) int64 { return m.suspension(app, user).At }

// SuspendedByOperator reports whether a user has a suspension that the app's administrators cannot lift:
// one by an operator or the backend, or any from below feature level 7.
func (m *Mirror) SuspendedByOperator(app, user string) bool {
	return m.suspension(app, user).Kind == entry.Suspension
}

// Suspended reports whether a user is suspended from an app.
func (m *Mirror) Suspended(app, user string) bool { return m.SuspendedSince(app, user) > 0 }

// BeingErased reports whether the erasure of a user has yet to reach some rooms.
func (m *Mirror) BeingErased(app, user string) bool {
	t := m.table(app)
	if t == nil {
		return false
	}
	e := t.entry(entry.Key{Kind: entry.Erasing, ID: entry.UserID(user)})
	return e.At > 0 && !e.Lifted()
}

// SignedOut reports whether a user's device was signed out.
func (m *Mirror) SignedOut(app, user, signIn string) bool {
	t := m.table(app)
	return t != nil && t.entry(entry.Key{Kind: entry.SignOut, ID: entry.DeviceID(user, signIn)}).At > 0
}

// Knows reports whether the node has a revocation, or a later one for the same user.
func (m *Mirror) Knows(r directory.Expelled) bool {
	t := m.table(r.App)
	return t != nil && t.entry(entry.OfRevocation(r).Key).At >= r.Before || m.cfg.Cluster.State().Knows(r)
}
