package consensus

import (
	"bytes"
	"iter"
	"slices"
)

// A run is records in the order of their keys, which are distinct.
type run []record

// runs is an immutable index of records, oldest run first. A record hides those with its key in
// older runs.
type runs []run

// runGrowth is how many times longer than the next one a run stays. A higher value means fewer runs
// to search, and more copying.
const runGrowth = 3

func compareRecords(a, b record) int { return bytes.Compare(a.key(), b.key()) }

// with returns rs with more writes, which are in order of writing. It reorders writes.
func (rs runs) with(writes []record) runs {
	for i := range writes {
		writes[i].order = uint16(i)
	}
	slices.SortFunc(writes, func(a, b record) int {
		if c := compareRecords(a, b); c != 0 {
			return c
		}
		return int(b.order) - int(a.order)
	})
	newest := run(slices.Clone(slices.CompactFunc(writes, func(a, b record) bool { return bytes.Equal(a.key(), b.key()) })))
	n := len(rs)
	for ; n > 0 && len(rs[n-1]) < runGrowth*len(newest); n-- {
		newest = merge(rs[n-1], newest)
	}
	return append(rs[:n:n], newest)
}

// merge copies stretches of the older run at once. Writes cluster, such as at the end of each room.
func merge(older, newer run) run {
	merged := make(run, 0, len(older)+len(newer))
	for _, r := range newer {
		limit := 1
		for limit < len(older) && compareRecords(older[limit-1], r) < 0 {
			limit *= 2
		}
		skipped := min(limit/2, len(older))
		i, hidden := older[skipped:min(limit, len(older))].search(r.key())
		merged = append(append(merged, older[:skipped+i]...), r)
		if older = older[skipped+i:]; hidden {
			older = older[1:]
		}
	}
	return append(merged, older...)
}

// search returns the position at which key is or would be.
func (r run) search(key []byte) (int, bool) {
	return slices.BinarySearchFunc(r, key, func(r record, key []byte) int { return bytes.Compare(r.key(), key) })
}

func (rs runs) get(key []byte) (record, bool) {
	for _, r := range slices.Backward(rs) {
		if i, ok := r.search(key); ok {
			return r[i], true
		}
	}
	return record{}, false
}

// between returns the records with from ≤ key < to. A nil to is after all keys.
func (rs runs) between(from, to []byte) (part runs) {
	for _, r := range rs {
		start, _ := r.search(from)
		if r = r[start:]; to != nil {
			end, _ := r.search(to)
			r = r[:end]
		}
		if len(r) > 0 {
			part = append(part, r)
		}
	}
	return part
}

// The directions of runs.walk.
const ascending, descending = 1, -1

// walk yields the newest record of each key.
func (rs runs) walk(direction int) iter.Seq[record] {
	head := func(r run) record {
		if direction == ascending {
			return r[0]
		}
		return r[len(r)-1]
	}
	drop := func(r run) run {
		if direction == ascending {
			return r[1:]
		}
		return r[:len(r)-1]
	}
	return func(yield func(record) bool) {
		for rest := slices.Clone(rs); ; {
			next := -1
			for i := len(rest) - 1; i >= 0; i-- {
				if len(rest[i]) == 0 {
					continue
				}
				if next < 0 {
					next = i
				} else if c := direction * compareRecords(head(rest[i]), head(rest[next])); c < 0 {
					next = i
				} else if c == 0 {
					rest[i] = drop(rest[i])
				}
			}
			if next < 0 || !yield(head(rest[next])) {
				return
			}
			rest[next] = drop(rest[next])
		}
	}
}
