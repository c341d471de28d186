package conversations

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/starling-im/starling/wire"
)

// Most conversations of a live list do not change while its user is connected. So their inbox events are
// compressed together once the list has started, and an entry takes its own out when it first changes.

// minPacked and maxPacked limit the entries that share one compressed block.
const minPacked, maxPacked = 8, 64

var (
	packers = sync.Pool{New: func() any {
		w, _ := flate.NewWriter(nil, flate.BestSpeed) // the level is valid
		return w
	}}
	unpackers = sync.Pool{New: func() any { return flate.NewReader(nil) }}
)

// pack compresses the inbox events of some items' entries, which must not be packed already.
func pack(items []*item) {
	for block := range slices.Chunk(items, maxPacked) {
		if len(block) < minPacked {
			return
		}
		var plain []byte
		for _, it := range block {
			plain = binary.BigEndian.AppendUint32(plain, uint32(len(*it.watched.stored)))
			plain = append(plain, *it.watched.stored...)
		}
		packed := new(deflate(plain))
		for i, it := range block {
			it.watched.stored, it.watched.packedAt = packed, uint8(i+1)
		}
	}
}

func deflate(plain []byte) string {
	var packed bytes.Buffer
	w := packers.Get().(*flate.Writer)
	defer packers.Put(w)
	w.Reset(&packed)
	_, _ = w.Write(plain) // a buffer takes everything
	_ = w.Close()
	return packed.String()
}

func inflate(packed string) []byte {
	r := unpackers.Get().(io.ReadCloser)
	defer unpackers.Put(r)
	_ = r.(flate.Resetter).Reset(strings.NewReader(packed), nil) // this node has compressed it
	plain, _ := io.ReadAll(r)
	return plain
}

// unpacked holds the blocks that a refresh has decompressed.
type unpacked map[*string][]byte

// event returns an entry's inbox event, and leaves the entry unpacked.
func (u unpacked) event(e *entry) *wire.Event {
	if e.packedAt > 0 {
		if u[e.stored] == nil {
			u[e.stored] = inflate(*e.stored)
		}
		var own []byte
		for rest := u[e.stored]; e.packedAt > 0; e.packedAt-- {
			size := binary.BigEndian.Uint32(rest)
			own, rest = rest[4:4+size], rest[4+size:]
		}
		e.stored = new(string(own))
	}
	stored, _ := wire.DecodeEvent([]byte(*e.stored)) // this node has encoded it
	return stored
}
