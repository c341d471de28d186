package online

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

const (
	// settleTime is how long reports may take to arrive after a new term, or after an inbox has moved.
	settleTime = 3 * time.Second
	// maxUsers limits the connected users that a node knows of. Further ones count as offline.
	maxUsers = 4 << 20
)

// table has the reported sessions of the inboxes that this node leads.
type table struct {
	mu      sync.Mutex
	users   map[appUser][]*sender
	senders map[senderKey]*sender
	moved   map[appUser]time.Time

	terms        map[uint32]uint64 // by group, those for which the other nodes were asked to report
	termsChanged time.Time
}

// senderKey identifies the reports of one process about one app and group.
type senderKey struct {
	node, process string
	destination
	term uint64
}

type sender struct {
	senderKey
	number uint64 // of its last report
	users  map[string]struct{}
}

// departure is a user who no longer has a session on some node.
type departure struct {
	appUser
	group uint32
}

func (t *table) init() {
	t.users, t.senders = map[appUser][]*sender{}, map[senderKey]*sender{}
	t.moved = map[appUser]time.Time{}
}

// apply adds a report, and returns the users who have left.
func (t *table) apply(key senderKey, report peerop.SessionReport) (left []departure, _ error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	from := t.senders[key]
	if from == nil {
		from = &sender{senderKey: key, users: map[string]struct{}{}}
		t.senders[key] = from
	}
	if report.Number < from.number { // its sender has given up on it
		return nil, nil
	}
	from.number = report.Number
	for _, user := range report.Gone {
		if _, connected := from.users[user]; connected {
			left = append(left, t.remove(from, user))
		}
	}
	if len(t.users)+len(report.Connected) > maxUsers {
		return left, wire.Errorf(wire.CodeOverloaded, "this node already knows of %d connected users", len(t.users))
	}
	for _, user := range report.Connected {
		if u := (appUser{key.app, user}); !slices.Contains(t.users[u], from) {
			t.users[u], from.users[user] = append(t.users[u], from), struct{}{}
		}
	}
	return left, nil
}

// remove ends a reported session. t.mu is held.
func (t *table) remove(from *sender, user string) departure {
	u := appUser{from.app, user}
	delete(from.users, user)
	if t.users[u] = slices.DeleteFunc(t.users[u], func(other *sender) bool { return other == from }); len(t.users[u]) == 0 {
		delete(t.users, u)
	}
	return departure{u, from.group}
}

// drop forgets the reports of some senders. It releases the lock after each, because an apply may wait for it.
func (t *table) drop(match func(senderKey) bool) (left []departure) {
	t.mu.Lock()
	senders := slices.Collect(maps.Values(t.senders))
	t.mu.Unlock()
	for _, from := range senders {
		if !match(from.senderKey) {
			continue
		}
		t.mu.Lock()
		delete(t.senders, from.senderKey)
		for user := range from.users {
			left = append(left, t.remove(from, user))
		}
		t.mu.Unlock()
	}
	return left
}

// lookup returns the nodes that have reported a user, and whether all reports can have arrived. led has
// the terms of the groups that this node leads.
func (t *table) lookup(u appUser, led map[uint32]uint64) (nodes []string, complete bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, from := range t.users[u] {
		if led[from.group] == from.term {
			nodes = append(nodes, from.node)
		}
	}
	_, moving := t.moved[u]
	steady := maps.Equal(led, t.terms) && time.Since(t.termsChanged) >= settleTime
	return nodes, steady && !moving
}

// noteTerms records when this node last gained or lost a group, and ends the wait for moved inboxes.
func (t *table) noteTerms(led map[uint32]uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !maps.Equal(led, t.terms) {
		t.terms, t.termsChanged = led, time.Now()
	}
	maps.DeleteFunc(t.moved, func(_ appUser, at time.Time) bool { return time.Since(at) > settleTime })
}

// noteMove records that an inbox has entered or left a group, and returns the nodes that have reported it there.
func (t *table) noteMove(u appUser, group uint32) (nodes []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.moved[u] = time.Now()
	for _, from := range t.users[u] {
		if from.group == group {
			nodes = append(nodes, from.node)
		}
	}
	return nodes
}
