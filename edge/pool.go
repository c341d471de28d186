package edge

import (
	"math/bits"
	"sync"
)

// writePools holds buffers by capacity: those of pool i have 1<<i bytes. A stalled client thus
// holds less than twice the size of its write.
var writePools [bits.UintSize]sync.Pool

// copyToPooled returns a copy of p, to be passed to releasePooled.
func copyToPooled(p []byte) *[]byte {
	b := newPooled(len(p))
	*b = append(*b, p...)
	return b
}

// newPooled returns an empty buffer with room for size bytes, to be passed to releasePooled.
func newPooled(size int) *[]byte {
	class := sizeClass(size)
	b, _ := writePools[class].Get().(*[]byte)
	if b == nil {
		b = new(make([]byte, 0, 1<<class))
	}
	*b = (*b)[:0]
	return b
}

func releasePooled(b *[]byte) { writePools[sizeClass(cap(*b))].Put(b) }

// sizeClass returns the smallest i with n <= 1<<i.
func sizeClass(n int) int { return bits.Len(uint(max(n, 1) - 1)) }
