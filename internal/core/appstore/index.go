package appstore

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// indexFormat is the version of the index and of the chunks that it refers to.
const indexFormat = 1

// index lists an app's values. Each write appends the next index to the room.
//
// A writer uploads its chunks after the index on which it builds, and uploads
// them again if another index comes first. So a message before an index is
// garbage unless that index refers to it.
type index struct {
	Format   int     `json:"v"`
	Revision uint64  `json:"rev"`
	Entries  []entry `json:"entries"` // sorted by name
	// Previous is the seq of the index before this one, and Replaced holds the
	// chunks that only that index refers to.
	Previous uint64   `json:"previous,omitzero"`
	Replaced seqRange `json:"replaced,omitzero"`

	seq uint64 // of its own message; 0 if the room has no index
}

type entry struct {
	Info
	// Upload is the random prefix of the chunks' message IDs.
	Upload string   `json:"upload"`
	Chunks seqRange `json:"chunks,omitzero"` // may include chunks of writers that lost a race
}

// seqRange is the first and the last seq of some messages. The zero value is empty.
type seqRange [2]uint64

func decodeIndex(content string, seq uint64) (index, error) {
	ix := index{seq: seq}
	err := json.Unmarshal([]byte(content), &ix)
	switch {
	case ix.Format > indexFormat:
		return ix, wire.Errorf(wire.CodeNewerFormat, "the index of stored values has format %d, but this release supports up to %d: upgrade this node", ix.Format, indexFormat)
	case err != nil:
		return ix, wire.Errorf(wire.CodeInternal, "invalid index of stored values at seq %d: %v", seq, err)
	}
	return ix, nil
}

func (ix *index) find(name string) (int, bool) {
	return slices.BinarySearchFunc(ix.Entries, name, func(e entry, name string) int { return strings.Compare(e.Name, name) })
}

// next returns the following index, in which name has the entry e, or none if e is nil.
func (ix *index) next(name string, e *entry) index {
	next := index{Format: indexFormat, Revision: ix.Revision + 1, Entries: slices.Clone(ix.Entries), Previous: ix.seq}
	i, exists := ix.find(name)
	if exists {
		next.Replaced, next.Entries = ix.Entries[i].Chunks, slices.Delete(next.Entries, i, i+1)
	}
	if e != nil {
		e.Revision = next.Revision
		next.Entries = slices.Insert(next.Entries, i, *e)
	}
	return next
}

// encode returns the index as the content of a message, if it is within the limits.
func (ix *index) encode(app string) (string, error) {
	total := 0
	for _, e := range ix.Entries {
		total += e.Size
	}
	content, _ := json.Marshal(ix) // only strings and numbers
	switch {
	case len(ix.Entries) > MaxValues:
		return "", wire.Errorf(wire.CodeTooMany, "app %q would have %d stored values, but the limit is %d", app, len(ix.Entries), MaxValues)
	case total > MaxAppBytes:
		return "", wire.Errorf(wire.CodeTooMany, "app %q would have %d bytes of stored values, but the limit is %d", app, total, MaxAppBytes)
	case len(content) > room.ContentBytes:
		return "", wire.Errorf(wire.CodeTooMany, "the list of the stored values of app %q would take %d bytes, but the limit is %d: use shorter names", app, len(content), room.ContentBytes)
	}
	return string(content), nil
}

// garbage returns the messages that became obsolete with this index, in ranges that one recall can take.
func (ix *index) garbage() (ranges []seqRange) {
	add := func(first, last uint64) {
		for ; first > 0 && first <= last; first += room.RangeEvents {
			ranges = append(ranges, seqRange{first, min(last, first+room.RangeEvents-1)})
		}
	}
	if ix.seq == 0 {
		return nil
	}
	add(ix.Replaced[0], ix.Replaced[1])
	from := cmp.Or(ix.Previous, rootSeq+1)
	for _, e := range ix.Entries {
		if e.Revision == ix.Revision && e.Chunks != (seqRange{}) {
			add(from, e.Chunks[0]-1)
			from = e.Chunks[1] + 1
		}
	}
	add(from, ix.seq-1)
	return ranges
}
