package journal

import (
	"cmp"
	"slices"

	"github.com/starling-im/starling/room"
)

// MaxRanges limits the ranges of failed events of one function in one room.
const MaxRanges = 2000

// Range refers to consecutive events of a room, on none of which a function has succeeded. It has no
// error, so its size is fixed. Releases before 0.6.0 ignore ranges, and drop them with their next snapshot.
type Range struct {
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
	// Since and Until bound the times of the events, because a restored room uses seqs again.
	Since int64 `json:"since"`
	Until int64 `json:"until"`
	// Version, Export and TS describe the last failed run.
	Version uint32 `json:"version"`
	Export  string `json:"export"`
	TS      int64  `json:"ts"`
	// Joins, if not empty, limits the range to these runs of one merged join.
	Joins Joins `json:"joins,omitzero"`
}

// Joins is a bit set of Cursor.Left.
type Joins [(room.MergedUsers + 31) / 32]uint32

// Has reports whether the set has a run.
func (j *Joins) Has(left int) bool { return j[left/32]&(1<<(left%32)) != 0 }

// Add adds a run.
func (j *Joins) Add(left int) { j[left/32] |= 1 << (left % 32) }

// Remove removes a run.
func (j *Joins) Remove(left int) { j[left/32] &^= 1 << (left % 32) }

// OfJoins reports whether r refers to runs of a merged join.
func (r Range) OfJoins() bool { return r.Joins != Joins{} }

// Part returns r with other bounds.
func (r Range) Part(first, last uint64) Range {
	r.First, r.Last = first, last
	return r
}

// Ranges are sorted by First. Their methods return copies.
type Ranges []Range

// With adds ranges. It skips empty ones.
func (rs Ranges) With(more ...Range) Ranges {
	all := slices.DeleteFunc(slices.Concat(rs, more), func(r Range) bool { return r.First > r.Last })
	slices.SortStableFunc(all, func(a, b Range) int { return cmp.Compare(a.First, b.First) })
	return all
}

// Without removes ranges.
func (rs Ranges) Without(others ...Range) Ranges {
	removed := make(map[Range]bool, len(others))
	for _, r := range others {
		removed[r] = true
	}
	return without(rs, func(r Range) bool { return removed[r] })
}

// Joined adds a range, and makes it one with a range that ends just before it.
func (rs Ranges) Joined(r Range) Ranges {
	i := slices.IndexFunc(rs, func(before Range) bool { return before.Last+1 == r.First && !before.OfJoins() })
	if i < 0 {
		return rs.With(r)
	}
	r.First, r.Since, r.Until = rs[i].First, min(rs[i].Since, r.Since), max(rs[i].Until, r.Until)
	joined := slices.Clone(rs)
	joined[i] = r
	return joined
}
