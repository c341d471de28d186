package room

const (
	// firstFilterWords is the size of an importFilter's first part. Each next one is filterGrowth
	// times as large.
	firstFilterWords, filterGrowth = 64, 4
	// keysPerWord gives each part about 0.05% false positives.
	keysPerWord = 2
	// maxFilterParts covers 2.8 million keys, in 11 MiB.
	maxFilterParts = 8
)

// importFilter is a Bloom filter of all receipt and member keys of a room that is being imported.
// Imported IDs are often not in order, so [recent] would leave a store lookup for each event. It is
// only a cache: a nil or full filter knows nothing.
type importFilter struct {
	parts [][]uint64
	free  int // keys that the last part can still take
	full  bool
}

// filterBits returns the word that a key selects, before the remainder, and its bits in that word.
func filterBits(key []byte) (word, bits uint64) {
	h := uint64(14695981039346656037) // FNV-1a
	for _, b := range key {
		h = (h ^ uint64(b)) * 1099511628211
	}
	h = (h ^ h>>32) * 0x9e3779b97f4a7c15
	return h >> 8, 1<<(h>>58) | 1<<(h>>52&63) | 1<<(h>>46&63) | 1<<(h>>40&63) | 1<<(h>>34&63)
}

func (f *importFilter) add(key []byte) {
	if f == nil || f.full {
		return
	}
	if f.free == 0 {
		words := firstFilterWords
		if n := len(f.parts); n == maxFilterParts {
			f.parts, f.full = nil, true
			return
		} else if n > 0 {
			words = filterGrowth * len(f.parts[n-1])
		}
		f.parts, f.free = append(f.parts, make([]uint64, words)), words*keysPerWord
	}
	word, bits := filterBits(key)
	last := f.parts[len(f.parts)-1]
	last[word%uint64(len(last))] |= bits
	f.free--
}

// lacks reports whether key is certainly absent from the store.
func (f *importFilter) lacks(key []byte) bool {
	if f == nil || f.full {
		return false
	}
	word, bits := filterBits(key)
	for _, part := range f.parts {
		if part[word%uint64(len(part))]&bits == bits {
			return false
		}
	}
	return true
}
