// Package usermap decides which user ID each account of another chat system gets.
package usermap

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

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
	// Unmapped lists the active people who got a placeholder, and Unused the table's rows that match nobody.
	Unmapped, Unused []string
}

// ID returns a user's new ID. A user without one gets a placeholder such as "slack:U123".
func (m *Map) ID(key string) string {
	if id := m.ids[key]; id != "" {
		return id
	}
	return m.system + ":" + key
}

// Apply maps the users of a system. It refuses to merge two users, who would read each other's rooms.
func (r Rules) Apply(system string, users map[string]*workspace.User) (*Map, error) {
	m := &Map{system: system, ids: map[string]string{}}
	owners, unused := map[string]string{}, maps.Clone(r.Table)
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
		// The name or address of a former user may belong to someone else by now.
		if id == "" && !u.Deactivated && !u.Bot {
			if id = r.derive(u); id == "" {
				m.Unmapped = append(m.Unmapped, cmp.Or(u.Username, key))
			}
		}
		m.ids[key] = id
		if other, taken := owners[m.ID(key)]; taken {
			return nil, fmt.Errorf("the users %.80q and %.80q would both become %.80q: give each its own ID with --users", other, key, m.ID(key))
		}
		owners[m.ID(key)] = key
	}
	m.Unused = slices.Sorted(maps.Keys(unused))
	return m, nil
}

func (r Rules) derive(u *workspace.User) string {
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
