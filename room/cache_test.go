package room

import (
	"fmt"
	"testing"
)

// cacheSize counts the cached rooms and their receipt keys.
func (m *Machine) cacheSize() (rooms, keys int) {
	seen := map[*cached]bool{}
	for _, all := range []map[ID]*cached{m.young, m.old} {
		for _, r := range all {
			if !seen[r] {
				keys += len(r.recent.keys)
			}
			seen[r] = true
		}
	}
	return len(seen), keys
}

// A Machine's caches are bounded, whatever the number of rooms and messages.
func TestMemoryIsBounded(t *testing.T) {
	const most = 300
	s, m := newMemory(), NewMachine(Config{Encode: encodeJSON, Decode: parseJSON, CacheRooms: most})
	for n := range recentKeys + 1 {
		for r := range most/2 - 1 {
			m.Apply(nopStore{s}, 1, [][]byte{messageCommand(ID{"a", fmt.Sprint("r", r)}, "u", fmt.Sprintf("%04d", n), "x").Append(nil)})
		}
	}
	if m.recent != maxRecentTotal {
		t.Errorf("%d receipt keys are cached, want %d", m.recent, maxRecentTotal)
	}
	for r := range 3 * most {
		id := ID{"a", fmt.Sprint("s", r)}
		m.Apply(nopStore{s}, 1, [][]byte{messageCommand(id, "u", "1", "x").Append(nil)})
		if r%9 == 0 {
			m.Apply(nopStore{s}, 1, [][]byte{Command{ID: id, Kind: Depart, Group: 7}.Append(nil), Command{ID: id, Kind: Forget}.Append(nil)})
		}
		if rooms, keys := m.cacheSize(); rooms > most || keys != m.recent {
			t.Fatalf("%d rooms with %d keys are cached, and the key counter is %d", rooms, keys, m.recent)
		}
	}
}

// An entry that is in use survives the eviction of thousands of others.
func TestMemberCacheKeepsUsedEntries(t *testing.T) {
	var m memberCache
	id := ID{"a", "r"}
	m.put(id, "alice", Standing{Role: Member})
	for i := range 5 * memberCacheSize {
		m.put(id, fmt.Sprint("user", i), Standing{Role: Outsider})
		if is, known := m.get(id, "alice"); is.Role != Member || !known {
			t.Fatalf("alice was evicted after %d others", i)
		}
		if len(m.young) > memberCacheSize || len(m.old) > memberCacheSize {
			t.Fatalf("the generations have %d and %d entries", len(m.young), len(m.old))
		}
	}
	if _, known := m.get(id, "user0"); known {
		t.Error("an unused entry was never evicted")
	}
	for i := 4 * memberCacheSize; i < 5*memberCacheSize; i++ {
		if is, known := m.get(id, fmt.Sprint("user", i)); is.Role == Member || !known {
			t.Fatalf("the non-member user%d was evicted after %d others", i, 5*memberCacheSize-i)
		}
	}
}
