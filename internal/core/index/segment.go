package index

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/room"
)

const (
	// BlockEvents is the number of events in a block. Block n starts with seq n*BlockEvents+1.
	BlockEvents = 32
	// These limit what a deletion has to rewrite, and a merge to hold in memory.
	maxSegmentEvents, maxSegmentPostings = 32 << 10, 2 << 20
	// With hashBits, one lookup in 200 finds a wrong block in a segment of that size.
	hashBits = 26
	// pagePostings is the most postings that a segment's pages have on average.
	pagePostings = 1024
)

// BlockOf returns the number of an event's block.
func BlockOf(seq uint64) uint64 { return (seq - 1) / BlockEvents }

// FirstSeq returns the seq of a block's first event.
func FirstSeq(block uint64) uint64 { return block*BlockEvents + 1 }

// A posting says that a block has a key. Its upper half is the key's hash, and its lower half the block.
type posting uint64

func newPosting(hash uint32, block uint64) posting { return posting(hash)<<32 | posting(block) }
func (p posting) hash() uint32                     { return uint32(p >> 32) }
func (p posting) block() uint64                    { return uint64(uint32(p)) }

// A segment has the postings of the events in (after, upto]. They are sorted, and divided into pages by
// the first pageBits of their hashes.
type segment struct {
	after, upto uint64
	asOf        uint64 // the room's edits and deletions up to this seq are reflected
	pageBits    int
	unreadable  bool // it may have that tag

	// postings is set while the segment is open for changes.
	postings []posting
	isOpen   bool
}

func (s *segment) size() uint64 { return s.upto - s.after }

// fits reports whether the segment can absorb an open one.
func (s *segment) fits(next *segment) bool {
	return s.size()+next.size() <= maxSegmentEvents && pagePostings<<s.pageBits+len(next.postings) <= maxSegmentPostings
}

func (s *segment) pageOf(hash uint32) uint32 { return hash >> (hashBits - s.pageBits) }

func (s *segment) pageKey(id room.ID, page uint32) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(roomKey(tablePage, id), s.after), page)
}

// blockBits is how many bits number the segment's blocks.
func (s *segment) blockBits() int { return bits.Len64(BlockOf(s.upto) - BlockOf(s.after+1)) }

// visitPage calls fn for each posting of a page until it returns false. A page has the differences between
// numbers that each consist of a hash and of a block's place in the segment.
func (s *segment) visitPage(page []byte, fn func(posting) bool) {
	shift, first := s.blockBits(), BlockOf(s.after+1)
	for number := uint64(0); len(page) > 0; {
		delta, n := binary.Uvarint(page)
		number, page = number+delta, page[max(n, 0):]
		if n <= 0 || !fn(newPosting(uint32(number>>shift), first+number&(1<<shift-1))) {
			return
		}
	}
}

// appendBlocks appends the blocks that have a hash, in order.
func (s *segment) appendBlocks(blocks []uint64, derived consensus.Reader, id room.ID, hash uint32) []uint64 {
	page, _ := derived.Get(s.pageKey(id, s.pageOf(hash)))
	s.visitPage(page, func(p posting) bool {
		if p.hash() == hash {
			blocks = append(blocks, p.block())
		}
		return p.hash() <= hash
	})
	return blocks
}

// has reports whether any block has a hash.
func (s *segment) has(derived consensus.Reader, id room.ID, hash uint32) bool {
	if !s.isOpen {
		return len(s.appendBlocks(nil, derived, id, hash)) > 0
	}
	i, _ := slices.BinarySearch(s.postings, newPosting(hash, 0))
	return i < len(s.postings) && s.postings[i].hash() == hash
}

// open moves a segment's postings from the store into memory.
func (s *segment) open(tx Tx, id room.ID) {
	if s.isOpen {
		return
	}
	s.isOpen = true
	for n := range uint32(1) << s.pageBits {
		key := s.pageKey(id, n)
		if page, ok := tx.Get(key); ok {
			s.visitPage(page, func(p posting) bool {
				s.postings = append(s.postings, p)
				return true
			})
			tx.Delete(key)
		}
	}
}

// store writes an open segment.
func (s *segment) store(tx Tx, id room.ID) {
	s.pageBits = bits.Len(uint(len(s.postings) / pagePostings))
	shift, first := s.blockBits(), BlockOf(s.after+1)
	var page []byte
	var previous uint64
	for i, p := range s.postings {
		number := uint64(p.hash())<<shift | (p.block() - first)
		page, previous = binary.AppendUvarint(page, number-previous), number
		if n := s.pageOf(p.hash()); i+1 == len(s.postings) || s.pageOf(s.postings[i+1].hash()) != n {
			tx.Set(s.pageKey(id, n), page)
			page, previous = page[:0], 0
		}
	}
}

// absorb appends the following segment. Both must be open.
func (s *segment) absorb(next *segment) {
	s.upto, s.asOf, s.unreadable = next.upto, min(s.asOf, next.asOf), s.unreadable || next.unreadable
	s.postings = union(s.postings, next.postings)
}

// union merges two sorted lists without duplicates.
func union[T posting | uint64](a, b []T) []T {
	all := make([]T, 0, len(a)+len(b))
	for len(a) > 0 && len(b) > 0 {
		least := min(a[0], b[0])
		if all = append(all, least); a[0] == least {
			a = a[1:]
		}
		if b[0] == least {
			b = b[1:]
		}
	}
	return append(append(all, a...), b...)
}
