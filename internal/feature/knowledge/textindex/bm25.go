package textindex

import (
	"math"
	"slices"
)

// The parameters of BM25.
const (
	k1 = 1.2
	b  = 0.75
)

// A posting is one uint64: from the top, the hash of a term, a passage's slot, and the
// term's count there. Without a dictionary, memory is proportional to the text whatever it holds.
const (
	countBits = 6
	slotBits  = 22
	termShift = countBits + slotBits
	maxCount  = 1<<countBits - 1

	// MaxPassages limits the passages of an Index.
	MaxPassages = 1 << slotBits
)

// Index ranks passages, each identified by a value of type T. The zero value is empty.
// Calls of Search may run concurrently with each other, but not with Update.
type Index[T any] struct {
	passages []T      // by slot
	lengths  []uint32 // by slot, in terms
	total    int      // the sum of lengths
	postings []uint64 // sorted
}

// Len returns the number of passages.
func (ix *Index[T]) Len() int { return len(ix.passages) }

// Bytes returns the memory that the postings take.
func (ix *Index[T]) Bytes() int { return 8*cap(ix.postings) + 4*cap(ix.lengths) }

// Update removes the passages for which keep is false, and adds others, up to MaxPassages.
// It tokenizes only the added passages, but copies all postings: collect changes into few calls.
func (ix *Index[T]) Update(keep func(T) bool, added []T, text func(T) string) {
	ix.filter(keep)
	var fresh, terms []uint64
	for _, p := range added[:min(len(added), MaxPassages-len(ix.passages))] {
		terms = appendTerms(terms[:0], text(p))
		slot := uint64(len(ix.passages)) << countBits
		for i, term := range terms {
			switch {
			case i == 0 || term != terms[i-1]:
				fresh = append(fresh, term|slot|1)
			case fresh[len(fresh)-1]&maxCount < maxCount:
				fresh[len(fresh)-1]++
			}
		}
		ix.passages, ix.lengths = append(ix.passages, p), append(ix.lengths, uint32(len(terms)))
		ix.total += len(terms)
	}
	slices.Sort(fresh)
	ix.postings = merge(ix.postings, fresh)
}

// filter drops passages and renumbers the others, which keeps the postings sorted.
func (ix *Index[T]) filter(keep func(T) bool) {
	moved, kept := make([]int32, len(ix.passages)), 0
	for slot, p := range ix.passages {
		if !keep(p) {
			moved[slot] = -1
			ix.total -= int(ix.lengths[slot])
			continue
		}
		moved[slot], ix.passages[kept], ix.lengths[kept] = int32(kept), p, ix.lengths[slot]
		kept++
	}
	if kept == len(ix.passages) {
		return
	}
	clear(ix.passages[kept:])
	ix.passages, ix.lengths = ix.passages[:kept], ix.lengths[:kept]
	postings := ix.postings[:0]
	for _, p := range ix.postings {
		if slot := moved[slotOf(p)]; slot >= 0 {
			postings = append(postings, p&^((MaxPassages-1)<<countBits)|uint64(slot)<<countBits)
		}
	}
	ix.postings = postings
}

func slotOf(posting uint64) int { return int(posting >> countBits & (MaxPassages - 1)) }

func merge(x, y []uint64) []uint64 {
	merged := make([]uint64, 0, len(x)+len(y))
	for len(x) > 0 && len(y) > 0 {
		if x[0] > y[0] {
			x, y = y, x
		}
		merged, x = append(merged, x[0]), x[1:]
	}
	return append(append(merged, x...), y...)
}

// appendTerms appends the terms of a text as sorted postings without slot and count.
func appendTerms(terms []uint64, text string) []uint64 {
	for token := range Tokens(text) {
		hash := uint64(14695981039346656037) // FNV-1a
		for _, c := range []byte(stem(token.Text)) {
			hash = (hash ^ uint64(c)) * 1099511628211
		}
		hash = (hash ^ hash>>32) * 0x9E3779B97F4A7C15 // FNV mixes the last byte poorly into the top bits
		terms = append(terms, hash>>termShift<<termShift)
	}
	slices.Sort(terms)
	return terms
}

// idf is the weight of a term that occurs in n passages.
func (ix *Index[T]) idf(n int) float64 {
	return math.Log(1 + (float64(len(ix.passages)-n)+0.5)/(float64(n)+0.5))
}

// bm25 returns the score of each slot. Each term of the query counts once.
func (ix *Index[T]) bm25(query string) []float64 {
	scores := make([]float64, len(ix.passages))
	average := float64(ix.total) / float64(len(ix.passages))
	for _, term := range slices.Compact(appendTerms(nil, query)) {
		first, _ := slices.BinarySearch(ix.postings, term)
		last := first
		for last < len(ix.postings) && ix.postings[last]>>termShift == term>>termShift {
			last++
		}
		idf := ix.idf(last - first)
		for _, p := range ix.postings[first:last] {
			slot, count := slotOf(p), float64(p&maxCount)
			scores[slot] += idf * count * (k1 + 1) / (count + k1*(1-b+b*float64(ix.lengths[slot])/average))
		}
	}
	return scores
}
