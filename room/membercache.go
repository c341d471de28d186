package room

import "strings"

// memberCacheSize limits each generation of a memberCache. An entry takes about 180 bytes.
const memberCacheSize = 8192

// memberCache caches membership state, including that of outsiders. A used entry moves to young.
// When young is full, it replaces old.
type memberCache struct {
	young, old map[membership]Standing
}

type membership struct {
	id   ID
	user string
}

// get returns a user's cached state.
func (m *memberCache) get(id ID, user string) (is Standing, known bool) {
	k := membership{id, user}
	if is, known = m.young[k]; known {
		return is, true
	}
	if is, known = m.old[k]; known {
		m.put(id, user, is)
	}
	return is, known
}

// put caches a user's state. It retains id.
func (m *memberCache) put(id ID, user string, is Standing) {
	if len(m.young) >= memberCacheSize {
		m.young, m.old = nil, m.young
	}
	if m.young == nil {
		m.young = make(map[membership]Standing)
	}
	// Clone the user, which would otherwise keep the whole command in memory.
	m.young[membership{id, strings.Clone(user)}] = is
}

// forget evicts all entries of a room.
func (m *memberCache) forget(id ID) {
	for _, all := range []map[membership]Standing{m.young, m.old} {
		for k := range all {
			if k.id == id {
				delete(all, k)
			}
		}
	}
}
