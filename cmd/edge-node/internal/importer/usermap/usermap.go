// Package usermap decides which user ID each account of another chat system gets.
package usermap

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/starling-im/starling/cmd/edge-node/internal/importer/workspace"
)

// The values of Rules.By.
const (
	ByUsername = "username"
	ByEmail    = "email"
	ByID       = "id"
)

// Rules say where user IDs come from.
type Rules struct {
	Table Table
	// By applies to the users that Table lacks. The default is ByUsername without a table, and a placeholder with one.
	By string
}

// Map has the new user IDs.
type Map struct {
	system string
	ids    map[string]string
	owners map[string]string // keys by ID
	// Unmapped lists the active people who got a placeholder, and Unused the table's rows that match nobody.
	Unmapped, Unused []string
}

// ID returns a user's new ID. A user without one gets a placeholder such as "slack:U123".
func (m *Map) ID(key string) string {
	if id := m.ids[key]; id != "" {
		return id
	}
	return m.Placeholder(key)
}

// Placeholder returns the ID that a user has while unmapped.
func (m *Map) Placeholder(key string) string { return m.system + ":" + key }

// IsPlaceholder reports whether an ID is one with which nobody can sign in.
func (m *Map) IsPlaceholder(id string) bool { return strings.HasPrefix(id, m.system+":") }

// Has reports whether an ID belongs to a user of the export.
func (m *Map) Has(id string) bool { return m.owners[id] != "" }

// Keep gives a user the ID from an earlier import. It returns false if another user has it now.
func (m *Map) Keep(key, id string) bool {
	if m.Has(id) {
		return false
	}
	m.ids[key], m.owners[id] = id, key
	return true
}

// Apply maps the users of a system. It refuses to merge two users, who would read each other's rooms.
func (r Rules) Apply(system string, users map[string]*workspace.User) (*Map, error) {
	m := &Map{system: system, ids: map[string]string{}, owners: map[string]string{}}
	unused := maps.Clone(r.Table)
	for _, key := range slices.Sorted(maps.Keys(users)) {
		u, id := users[key], ""
		for _, old := range []string{fold(key), fold(u.Username), fold(u.Email)} {
			listed := r.Table[old]
			if listed != "" && id != "" && listed != id {
				return nil, fmt.Errorf("the user table maps %.80q to both %.80q and %.80q", key, id, listed)
			}
			id = cmp.Or(id, listed)
			delete(unused, old)
		}
		if shared := r.Table[fold(u.Integration)]; id == "" && shared != "" { // one row maps all names of an integration
			m.ids[key] = shared
			delete(unused, fold(u.Integration))
			continue
		}
		// The name or address of a former user may belong to someone else by now.
		if id == "" && !u.Deactivated && !u.Bot {
			if id = r.Derive(u); id == "" {
				m.Unmapped = append(m.Unmapped, cmp.Or(u.Username, key))
			}
		}
		m.ids[key] = id
		if other, taken := m.owners[m.ID(key)]; taken {
			return nil, fmt.Errorf("the users %.80q and %.80q would both become %.80q: give each its own ID with --users", other, key, m.ID(key))
		}
		m.owners[m.ID(key)] = key
	}
	m.Unused = slices.Sorted(maps.Keys(unused))
	return m, nil
}

// Derive returns the ID of an active user whom the table lacks, or "".
func (r Rules) Derive(u *workspace.User) string {
	switch {
	case r.By == ByEmail:
		return fold(u.Email)
	case r.By == ByID:
		return u.Key
	case r.By == ByUsername, r.Table == nil:
		return trim(u.Username)
	}
	return ""
}
