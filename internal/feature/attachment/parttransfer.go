package attachment

import (
	"context"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"sync"
)

// A partSum describes the whole content of a part.
type partSum struct{ Size, CRC uint32 }

func sumOf(data []byte) partSum { return partSum{uint32(len(data)), crc32.ChecksumIEEE(data)} }

// A partTransfer is one attempt to get a part. It has one writer, and any number of readers.
type partTransfer struct {
	file *cachedFile

	mu      sync.Mutex
	sum     partSum
	data    []byte // its bytes never change
	ended   bool
	err     error
	changed chan struct{}
}

func (t *partTransfer) update(change func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	change()
	close(t.changed)
	t.changed = make(chan struct{})
}

func (t *partTransfer) state() (sum partSum, data []byte, ended bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.sum, t.data, t.ended
}

// read is a files.PartReader. It withholds the last byte until the part is verified.
func (t *partTransfer) read(ctx context.Context, need int) ([]byte, error) {
	for {
		t.mu.Lock()
		data, size, ended, err, changed := t.data, int(t.sum.Size), t.ended, t.err, t.changed
		t.mu.Unlock()
		if ended {
			return data, err
		}
		if n := min(len(data), size-1); n >= need {
			return data[:n], nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (t *partTransfer) fill(data []byte) { t.update(func() { t.sum, t.data = sumOf(data), data }) }

// saved returns a complete part as it is cached: the CRC and the content.
func (t *partTransfer) saved() []byte {
	sum, data, _ := t.state()
	return slices.Concat(binary.BigEndian.AppendUint32(nil, sum.CRC), data)
}

// restore fills the transfer from a result of saved, and reports whether that is intact.
func (t *partTransfer) restore(saved []byte) bool {
	const header = crc32.Size
	intact := len(saved) > header && binary.BigEndian.Uint32(saved) == crc32.ChecksumIEEE(saved[header:])
	if intact {
		t.fill(saved[header:])
	}
	return intact
}
