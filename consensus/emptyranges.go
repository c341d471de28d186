package consensus

import (
	"bytes"
	"slices"
)

const (
	// longScanKeys is the length from which a scan is expected to be one of a series.
	longScanKeys = 128
	// maxEmptyRanges limits the ranges that each write is compared with. They are dropped after
	// emptyRangeWrites writes without a long scan.
	maxEmptyRanges, emptyRangeWrites = 32, 100_000
)

// emptyRanges remembers where a group has no keys. A Machine deletes a large range in batches, and scans
// from its start each time. Without this, each scan would step over the tombstones of all earlier batches.
// It changes the cost of a scan, never its result. fsm.state guards it.
type emptyRanges struct {
	ranges []emptyRange
	writes int // since the last long scan
}

// emptyRange has no key with from ≤ key < to.
type emptyRange struct{ from, to []byte }

// written ends the ranges that a key was set in.
func (e *emptyRanges) written(key []byte) {
	if e == nil || len(e.ranges) == 0 {
		return
	}
	e.writes++
	e.ranges = slices.DeleteFunc(e.ranges, func(r emptyRange) bool {
		inside := bytes.Compare(r.from, key) <= 0 && bytes.Compare(key, r.to) < 0
		return inside || e.writes > emptyRangeWrites
	})
}

// scan is v.Scan without the empty range at its start, which it extends.
func (e *emptyRanges) scan(v *view, from, to []byte, fn func(key, value []byte) bool) {
	before := v.keysRead
	i := slices.IndexFunc(e.ranges, func(r emptyRange) bool { return bytes.Equal(r.from, from) })
	if i >= 0 {
		e.ranges[i].extend(v, to)
		from = e.ranges[i].to
		if bytes.Compare(from, to) >= 0 {
			return
		}
	}
	if v.Scan(from, to, fn); v.keysRead-before < longScanKeys {
		return
	}
	if e.writes = 0; i < 0 {
		from = bytes.Clone(from)
		e.ranges = append(e.ranges[max(0, len(e.ranges)+1-maxEmptyRanges):], emptyRange{from, from})
	}
}

// extend moves the end of the range to the next key, but not beyond limit.
func (r *emptyRange) extend(v *view, limit []byte) {
	if bytes.Compare(r.to, limit) >= 0 {
		return
	}
	end := bytes.Clone(limit)
	v.Scan(r.to, limit, func(key, _ []byte) bool {
		end = bytes.Clone(key)
		return false
	})
	r.to = end
}
