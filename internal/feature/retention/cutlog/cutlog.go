// Package cutlog is a node's memory of the times when it could not learn of erasures.
//
// A region or site that is cut off from an app's erasure log goes on serving a user who has been
// erased. What that user writes is newer than the erasure, and so looks like the work of the ID's next
// user. A Log has the two facts that separate them: until when each group served during the cut, and
// when tokens were issued that the node has seen since. It has no clock and does no I/O. Times are in
// Unix milliseconds.
package cutlog

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"time"
)

const (
	// MaxCuts limits the recorded cuts. Beyond it, the one that ended first is dropped.
	MaxCuts = 1000
	// MaxUsers limits the users whose tokens are recorded. Beyond it, anyone may be a new user.
	MaxUsers = 100_000
	// maxIssues limits the issue times of one user.
	maxIssues = 8

	// Life is how long a cut is kept after its end.
	Life = 7 * 24 * time.Hour
	// detectionMargin is how long a cut may have lasted before the node notices it.
	detectionMargin = time.Minute
	// settleTime is how long the erasure log must be reachable for a cut to end.
	settleTime = 10 * time.Second
	// successorLead is how long before their first token a backend may act for a new user.
	successorLead = 10 * time.Second
	// IssueMargin is added to a token's iat. That is rounded down, and an erasure is recorded a moment
	// after its revocation, so a new user's token can look older than the record.
	IssueMargin = 5 * time.Second
)

// Cut is a period in which the group of an erasure log was unreachable. It is stored as JSON.
type Cut struct {
	Log      uint32
	From, To int64
	// Served says until when each local replica had a leader meanwhile, by group.
	Served map[uint32]int64
	Ended  bool
}

// User is the hash of an app and a user ID, so that no erased ID stays on the disk.
type User [16]byte

// UserOf returns the User for an ID.
func UserOf(app, user string) User {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q", app, user))
	return User(sum[:])
}

// Issues are the newest issue times of a user's tokens, in order. They are stored as JSON.
type Issues struct {
	Times   []int64
	Dropped int64 // the newest time that did not fit
}

// State is the part of a Log that is stored as one JSON document.
type State struct {
	// Observed is the last call of Observe. After a restart, a cut may have begun at any time since.
	Observed int64
	// Overflowed is when a token was last left out because of MaxUsers.
	Overflowed int64
	Cuts       []*Cut
	Successors []*Successor
}

// Log is not safe for concurrent use.
type Log struct {
	State
	Users map[User]Issues
}

// Observe records which groups with erasure logs are unreachable now, and which local replicas have a
// leader. It reports whether a cut has begun or ended.
func (l *Log) Observe(now int64, lost, served []uint32) (changed bool) {
	for _, log := range lost {
		i := slices.IndexFunc(l.Cuts, func(c *Cut) bool { return c.Log == log && !c.Ended })
		if i < 0 {
			i, changed = len(l.Cuts), true
			l.Cuts = append(l.Cuts, &Cut{Log: log, From: l.nextFrom(now), Served: map[uint32]int64{}})
		}
		l.Cuts[i].To = now
		for _, group := range served {
			l.Cuts[i].Served[group] = now
		}
	}
	for _, c := range l.Cuts {
		if !c.Ended && now-c.To > settleTime.Milliseconds() {
			c.Ended, changed = true, true
		}
	}
	l.Observed = now
	l.Cuts = slices.DeleteFunc(l.Cuts, func(c *Cut) bool { return now-c.To > Life.Milliseconds() })
	for len(l.Cuts) > MaxCuts {
		first := slices.MinFunc(l.Cuts, func(a, b *Cut) int { return int(a.To - b.To) })
		l.Cuts = slices.DeleteFunc(l.Cuts, func(c *Cut) bool { return c == first })
	}
	return changed
}

// nextFrom returns the earliest start of a cut that has not been observed yet.
func (l *Log) nextFrom(now int64) int64 {
	if l.Observed != 0 {
		now = min(now, l.Observed)
	}
	return now - detectionMargin.Milliseconds()
}

// OpenSince returns the start of the oldest cut that has not ended, or 0.
func (l *Log) OpenSince() int64 {
	if i := slices.IndexFunc(l.Cuts, func(c *Cut) bool { return !c.Ended }); i >= 0 {
		return l.Cuts[i].From
	}
	return 0
}

// NoteToken records a token, unless it is older than any erasure that the node may have missed. It
// reports whether the user's entry has changed.
func (l *Log) NoteToken(u User, issued, now int64) bool {
	since := l.nextFrom(now)
	if open := l.OpenSince(); open != 0 {
		since = min(since, open)
	}
	issued = min(issued, now) // the issuer's clock may be ahead
	entry, known := l.Users[u]
	i, seen := slices.BinarySearch(entry.Times, issued)
	if seen || issued+IssueMargin.Milliseconds() < since {
		return false
	}
	if !known && len(l.Users) >= MaxUsers {
		l.Overflowed = now
		return false
	}
	entry.Times = slices.Insert(entry.Times, i, issued)
	if len(entry.Times) > maxIssues {
		entry.Dropped, entry.Times = max(entry.Dropped, entry.Times[0]), entry.Times[1:]
	}
	l.Users[u] = entry
	return true
}

// Prune drops the users whose tokens concern no cut, and returns them.
func (l *Log) Prune(now int64) (dropped []User) {
	for u, entry := range l.Users {
		oldest, newest := entry.Times[0], entry.Times[len(entry.Times)-1]+IssueMargin.Milliseconds()
		if entry.Dropped != 0 {
			oldest = 0
		}
		concerns := func(c *Cut) bool { return newest >= c.From && oldest <= c.To+detectionMargin.Milliseconds() }
		if newest < l.nextFrom(now) && !slices.ContainsFunc(l.Cuts, concerns) {
			delete(l.Users, u)
			dropped = append(dropped, u)
		}
	}
	return dropped
}

// Missed describes the cut from a log's group that includes an erasure. reused is when a new user of the
// ID may first have been active, or 0. In doubt it is the time of the erasure.
func (l *Log) Missed(log uint32, u User, erased int64) (served map[uint32]int64, reused int64) {
	// The margins of two cuts can overlap. The first one is when the node missed the erasure.
	i := slices.IndexFunc(l.Cuts, func(c *Cut) bool { return c.Log == log && c.From <= erased && erased <= c.To })
	if i < 0 {
		return nil, 0
	}
	served, entry := maps.Clone(l.Cuts[i].Served), l.Users[u]
	isNew := func(issued int64) bool { return isAfter(issued, erased) }
	if l.Overflowed >= erased || isNew(entry.Dropped) {
		return served, erased
	}
	if first := slices.IndexFunc(entry.Times, isNew); first >= 0 {
		return served, max(erased, entry.Times[first]-successorLead.Milliseconds())
	}
	return served, 0
}

// Issued returns the time from which an erasure covers a user's sends during the open cut. ok is false
// if there is no such cut, or the user's newest token is unknown.
func (l *Log) Issued(u User) (at int64, ok bool) {
	open := l.OpenSince()
	if times := l.Users[u].Times; len(times) > 0 {
		return max(open, times[len(times)-1]+IssueMargin.Milliseconds()), open != 0
	}
	return open, open != 0 && l.Overflowed < open
}
