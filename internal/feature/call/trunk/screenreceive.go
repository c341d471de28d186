package trunk

import (
	"bufio"
	"context"
	"encoding/binary"
	"io"
	"slices"
	"sync"

	"github.com/starling-im/starling/mesh"
)

// A sessionKey names the stripes that belong together.
type sessionKey struct {
	node string
	id   uint64
}

// A screenReceiver puts the chunks of one session in order. Each stripe holds at most one chunk
// while it waits for its turn. The rest waits in QUIC, whose flow control bounds it.
type screenReceiver struct {
	stripes int // guarded by Trunk.mu

	mu      sync.Mutex
	turn    sync.Cond
	next    uint32
	ended   bool
	partial []byte // the beginning of a frame
}

// serveStripe serves one stripe of a node's screens. The end of any stripe ends its session.
func (t *Trunk) serveStripe(ctx context.Context, node string, s *mesh.Stream) {
	in := bufio.NewReader(s)
	buffer := make([]byte, chunkHeader+maxChunk)
	if _, err := io.ReadFull(in, buffer[:stripeHeader]); err != nil || buffer[0] != stripeVersion {
		return
	}
	r, leave := t.joinSession(sessionKey{node, binary.BigEndian.Uint64(buffer[1:])})
	defer leave()
	defer r.end()
	defer context.AfterFunc(ctx, r.end)()
	deliver := func(frame []byte) { t.deliver(node, frame, true) }
	for {
		if _, err := io.ReadFull(in, buffer[:chunkHeader]); err != nil {
			return
		}
		number, size := binary.BigEndian.Uint32(buffer), int(binary.BigEndian.Uint16(buffer[4:]))
		if size > maxChunk {
			t.refused.Add(1)
			return
		}
		if _, err := io.ReadFull(in, buffer[:size]); err != nil || !r.add(number, buffer[:size], deliver) {
			return
		}
	}
}

func (t *Trunk) joinSession(key sessionKey) (_ *screenReceiver, leave func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.receivers[key]
	if r == nil {
		r = new(screenReceiver)
		r.turn.L = &r.mu
		t.receivers[key] = r
	}
	r.stripes++
	return r, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		r.stripes--
		if r.stripes == 0 {
			delete(t.receivers, key)
		}
	}
}

func (r *screenReceiver) end() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ended = true
	r.turn.Broadcast()
}

// add waits for a chunk's turn, and delivers the frames that it completes. It returns false if the
// session has ended.
func (r *screenReceiver) add(number uint32, chunk []byte, deliver func(frame []byte)) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for r.next != number && !r.ended {
		r.turn.Wait()
	}
	if r.ended {
		return false
	}
	b := append(r.partial, chunk...)
	for len(b) >= 2 {
		end := 2 + int(binary.BigEndian.Uint16(b))
		if end > len(b) {
			break
		}
		deliver(slices.Clone(b[2:end]))
		b = b[end:]
	}
	r.partial = b
	r.next++
	r.turn.Broadcast()
	return true
}
