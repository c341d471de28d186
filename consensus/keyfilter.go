package consensus

import "hash/maphash"

// keyFilterBits suits a full buffer, which has about 50,000 records.
const keyFilterBits = 1 << 19

var keyFilterSeed = maphash.MakeSeed()

// keyFilter is a Bloom filter of a buffer's keys. Both bits of a key are in one word, so a lookup
// touches one cache line, where a search of the runs touches dozens. A nil filter may have any key.
type keyFilter [keyFilterBits / 64]uint64

func (f *keyFilter) locate(key []byte) (word *uint64, bits uint64) {
	hash := maphash.Bytes(keyFilterSeed, key)
	return &f[(hash>>12)%uint64(len(f))], 1<<(hash%64) | 1<<((hash>>6)%64)
}

func (f *keyFilter) add(key []byte) {
	word, bits := f.locate(key)
	*word |= bits
}

func (f *keyFilter) mayHave(key []byte) bool {
	if f == nil {
		return true
	}
	word, bits := f.locate(key)
	return *word&bits == bits
}

// minFilteredLookups is the number of lookups from which a filter repays its memory.
const minFilteredLookups = 256

// mayHave reports false if b certainly has no write of key.
func (b *buffer) mayHave(key []byte) bool {
	if b.lookups++; b.lookups == minFilteredLookups {
		b.filter = new(keyFilter)
		for _, records := range b.indexed() {
			for _, r := range records {
				b.filter.add(r.key())
			}
		}
	}
	return b.filter.mayHave(key)
}
