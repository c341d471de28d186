package predict

import (
	"maps"
	"math"
	"slices"
)

// never is later than every slot.
const never = math.MaxInt64

// history holds the records of one region, by ID.
type history map[uint32]*record

// merge adds a record, and returns the first slot that may have changed, or never.
// The result of several merges does not depend on their order: of two imports the
// later one wins, and of two measurements the greater one.
func (h history) merge(r *record) (changed int64) {
	old, merged := h[r.id], *r
	changed = r.first
	if old != nil && !r.isImport() {
		changed, merged.columns = never, make([][]float32, seriesCount)
		for series, column := range r.columns {
			kept := slices.Clone(old.columns[series])
			for i, value := range column {
				if value > kept[i] || isMissing(kept[i]) && !isMissing(value) {
					kept[i], changed = value, min(changed, r.first+int64(i))
				}
			}
			merged.columns[series] = kept
		}
		if changed == never {
			return never
		}
	}
	merged.checksum = checksum(merged.encode())
	if old != nil && r.isImport() {
		if r.imported < old.imported || r.imported == old.imported && merged.checksum <= old.checksum {
			return never
		}
		changed = min(changed, old.first)
	}
	h[r.id] = &merged
	return changed
}

func (h history) measured(series int, slot int64) float32 {
	if slot < seriesCount*slotsPerDay { // a clock in 1970; these IDs are the imports'
		return missing
	}
	return h[uint32(slot/slotsPerDay)].at(series, slot)
}

// at returns the measured value in a slot, or else the imported one.
func (h history) at(series int, slot int64) float32 {
	if value := h.measured(series, slot); !isMissing(value) {
		return value
	}
	return h[uint32(series)].at(0, slot)
}

// oldest returns a slot of the retention period before which there is no sample.
// It is after now if there is none at all.
func (h history) oldest(now int64) int64 {
	first := now + 1
	for _, r := range h {
		first = min(first, r.first)
	}
	return max(first, now-keptSlots+1)
}

// checksums returns those of the current records, by ID.
func (h history) checksums(now int64) map[uint32]uint32 {
	sums := map[uint32]uint32{}
	for id, r := range h {
		if r.current(now) {
			sums[id] = r.checksum
		}
	}
	return sums
}

// checksum combines those of the current records. Each covers its record's first slot.
func (h history) checksum(now int64) (sum uint32) {
	for id, part := range h.checksums(now) {
		sum += part * (2*id + 1)
	}
	return sum
}

// expired returns the ID of one record that is not current.
func (h history) expired(now int64) (uint32, bool) {
	for _, id := range slices.Sorted(maps.Keys(h)) {
		if !h[id].current(now) {
			return id, true
		}
	}
	return 0, false
}
