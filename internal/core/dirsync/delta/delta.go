// Package delta encodes a document as its difference from an earlier one, whatever their format.
// The sender keeps only a small [Signature] of the earlier one. Documents are cut into chunks at
// positions that depend on their content, so an insertion changes only the chunks around it.
package delta

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"math/bits"
	"slices"
)

// A document has chunks of at least minChunkBytes, and at most four times targetChunks of them.
const minChunkBytes, targetChunks = 16, 1024

var seed = maphash.MakeSeed()

// A Signature identifies the chunks of a document. It is valid only within this process.
type Signature struct {
	bits   int
	chunks []chunk // sorted by hash, then offset
}

type chunk struct {
	hash   uint64
	offset int
}

func compareChunks(a, b chunk) int {
	return cmp.Or(cmp.Compare(a.hash, b.hash), cmp.Compare(a.offset, b.offset))
}

// A Step appends Length bytes from Offset of the earlier document, and then Insert.
type Step struct {
	Offset int    `json:"o,omitzero"`
	Length int    `json:"n,omitzero"`
	Insert []byte `json:"i,omitempty"`
}

// firstChunk returns a prefix of about 2^sizeBits bytes. Its end depends on the 32 bytes before it.
func firstChunk(b []byte, sizeBits int) []byte {
	var window uint32
	least := max(minChunkBytes, 1<<sizeBits/4)
	for i, c := range b {
		if window = window<<1 + uint32(c); i >= least && window*0x9e3779b1>>(32-sizeBits) == 0 {
			return b[:i]
		}
	}
	return b
}

// Sign returns the signature of a document.
func Sign(document []byte) *Signature {
	s := &Signature{bits: bits.Len(uint(max(minChunkBytes, len(document)/targetChunks)))}
	for offset := 0; offset < len(document); {
		part := firstChunk(document[offset:], s.bits)
		s.chunks = append(s.chunks, chunk{maphash.Bytes(seed, part), offset})
		offset += len(part)
	}
	slices.SortFunc(s.chunks, compareChunks)
	return s
}

// Diff returns at least one step, with which [Apply] turns the signed document into next. Hashes can
// collide, so the receiver must verify the result.
func (s *Signature) Diff(next []byte) []Step {
	steps := []Step{{}}
	for len(next) > 0 {
		part, last := firstChunk(next, s.bits), &steps[len(steps)-1]
		next = next[len(part):]
		want := chunk{maphash.Bytes(seed, part), last.Offset + last.Length}
		i, continues := slices.BinarySearchFunc(s.chunks, want, compareChunks)
		if i == len(s.chunks) || s.chunks[i].hash != want.hash {
			i-- // it may be at an earlier offset
		}
		switch {
		case continues && last.Insert == nil:
			last.Length += len(part)
		case i >= 0 && s.chunks[i].hash == want.hash:
			steps = append(steps, Step{Offset: s.chunks[i].offset, Length: len(part)})
		default:
			last.Insert = append(last.Insert, part...)
		}
	}
	return steps
}

// Apply returns the document that steps make of base. It fails beyond maxBytes.
func Apply(base []byte, steps []Step, maxBytes int) (next []byte, _ error) {
	for _, s := range steps {
		if s.Offset < 0 || s.Length < 0 || s.Length > len(base)-s.Offset {
			return nil, fmt.Errorf("invalid delta: %d bytes at offset %d are outside the %d of its base", s.Length, s.Offset, len(base))
		}
		if len(next)+s.Length+len(s.Insert) > maxBytes {
			return nil, fmt.Errorf("invalid delta: the result exceeds %d bytes", maxBytes)
		}
		next = append(append(next, base[s.Offset:s.Offset+s.Length]...), s.Insert...)
	}
	return next, nil
}
