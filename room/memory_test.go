package room

import (
	"fmt"
	"testing"
)

// remembers counts the rooms that m has in memory, and their keys of receipts.
func (m *Machine) remembers() (rooms, keys int) {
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

// What a machine remembers is bounded, however many rooms and messages there are.
func TestMemoryIsBounded(t *testing.T) {
	const most = 300
	s, m := newMemory(), NewMachine(Config{Encode: encodeJSON, Decode: parseJSON, CacheRooms: most})
	for n := range recentKeys + 1 {
		for r := range most/2 - 1 {
			m.Apply(nowhere{s}, 1, [][]byte{say(ID{"a", fmt.Sprint("r", r)}, "u", fmt.Sprintf("%04d", n), "x").Append(nil)})
		}
	}
	if m.recent != maxRecentTotal {
		t.Errorf("%d keys of receipts are remembered, want %d", m.recent, maxRecentTotal)
	}
	for r := range 3 * most {
		id := ID{"a", fmt.Sprint("s", r)}
		m.Apply(nowhere{s}, 1, [][]byte{say(id, "u", "1", "x").Append(nil)})
		if r%9 == 0 {
			m.Apply(nowhere{s}, 1, [][]byte{Command{ID: id, Kind: Depart, Group: 7}.Append(nil), Command{ID: id, Kind: Forget}.Append(nil)})
		}
		if rooms, keys := m.remembers(); rooms > most || keys != m.recent {
			t.Fatalf("%d rooms with %d keys are remembered, and %d keys are counted", rooms, keys, m.recent)
		}
	}
}

// A membership that is asked for stays known, while thousands of others come and go.
func TestMembersAreRemembered(t *testing.T) {
	var m memberCache
	id := ID{"a", "r"}
	m.put(id, "alice", Standing{Role: Member})
	for i := range 5 * memberCacheSize {
		m.put(id, fmt.Sprint("user", i), Standing{Role: Outsider})
		if is, known := m.get(id, "alice"); is.Role != Member || !known {
			t.Fatalf("alice is forgotten after %d others", i)
		}
		if len(m.young) > memberCacheSize || len(m.old) > memberCacheSize {
			t.Fatalf("%d and %d are remembered", len(m.young), len(m.old))
		}
	}
	if _, known := m.get(id, "user0"); known {
		t.Error("who was not asked for is remembered for ever")
	}
	for i := 4 * memberCacheSize; i < 5*memberCacheSize; i++ {
		if is, known := m.get(id, fmt.Sprint("user", i)); is.Role == Member || !known {
			t.Fatalf("that user%d is no member is forgotten after %d others", i, 5*memberCacheSize-i)
		}
	}
}
