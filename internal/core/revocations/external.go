package revocations

import "github.com/starling-im/starling/internal/core/revocations/entry"

// Mark is what the log says about whether a user is external. Times are in Unix milliseconds.
type Mark struct {
	// Since is when the user became external or, if that is later, was erased. It is 0 for a full member.
	Since int64
	// Changed is the time of the last entry that has decided this, or 0. A new one must be later.
	Changed int64
	// Lifted means that the user was made a full member, and has not been erased since.
	Lifted bool
}

// MarkOf returns a user's Mark. An erasure leaves the ID external, because the person's login may still work.
// It renews the mark, which takes all channels.
func (m *Mirror) MarkOf(app, user string) Mark {
	t := m.table(app)
	if t == nil {
		return Mark{}
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	id := entry.UserID(user)
	mark := t.entryLocked(entry.Key{Kind: entry.External, ID: id})
	erasure := t.entryLocked(entry.Key{Kind: entry.Erasure, ID: id})
	switch {
	case erasure.At >= mark.At && mark.At > 0 && !mark.Lifted():
		return Mark{Since: erasure.At, Changed: erasure.At}
	case erasure.At >= mark.At:
		return Mark{Changed: erasure.At}
	case mark.Lifted():
		return Mark{Changed: mark.At, Lifted: true}
	}
	return Mark{Since: mark.At, Changed: mark.At}
}

// HasMarks is false if an app has never had an external user. It is cheap, because each send asks.
func (m *Mirror) HasMarks(app string) bool {
	t := m.table(app)
	if t == nil {
		return false
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.counts[entry.External] > 0
}

// ExternalSince is Mark.Since.
func (m *Mirror) ExternalSince(app, user string) int64 {
	if !m.HasMarks(app) {
		return 0
	}
	return m.MarkOf(app, user).Since
}

// MarkedAt is Mark.Changed.
func (m *Mirror) MarkedAt(app, user string) int64 { return m.MarkOf(app, user).Changed }
