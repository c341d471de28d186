package trunk

import (
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/feature/call/media"
	"github.com/starling-im/starling/mesh"
)

// All screens for one node form one sequence of bytes: frames, each after its length in two bytes.
// At 160 ms and 1 % loss, one QUIC connection carries only about 1 Mbit/s. So a session cuts the
// sequence into numbered chunks, and spreads them over several connections, its stripes. A stripe
// begins with stripeVersion and the session's ID in eight bytes. A chunk begins with its number in
// four bytes and its length in two.

const (
	stripeVersion             = 1
	stripeHeader, chunkHeader = 9, 6
	// maxChunk lets a chunk fill one QUIC packet. A second, small packet would double the losses.
	maxChunk = 1120
	// A session has one more stripe for each stripeRTT of the round trip, up to maxStripes.
	stripeRTT, maxStripes = 40 * time.Millisecond, 5
	// The queue for a node overflows at maxScreenQueue bytes, or when its oldest frame has waited for
	// maxScreenDelay. Both leave room for a keyframe.
	maxScreenQueue, maxScreenDelay = 2 << 20, 1500 * time.Millisecond
	// screenIdle is how long a session outlasts its last frame.
	screenIdle = 15 * time.Second
	// openTimeout limits the opening of a session, and retryDelay is the pause before the next one.
	openTimeout, retryDelay = 5 * time.Second, 500 * time.Millisecond
)

var errIdle = errors.New("no screen to send")

// A screen is a source of Screen packets in a call.
type screen struct {
	call   *Call
	source uint32
}

// A screenSender sends the screens of all calls to one node. A slow node delays no other.
type screenSender struct {
	trunk *Trunk
	node  string
	ready chan struct{} // there may be bytes for a stripe
	gap   chan struct{} // broken may have an entry

	mu      sync.Mutex
	queue   []queuedFrame
	bytes   int
	rest    []byte // of the frame that the last chunk has begun
	number  uint32 // of the next chunk
	lastPut time.Time
	latest  map[*Call]uint32 // the source that each call has sent last
	broken  map[screen]bool  // those that have lost frames, and need a keyframe
}

type queuedFrame struct {
	screen screen
	frame  []byte
	since  time.Time
}

// sendScreen queues a frame for a node, and starts that node's sender if necessary.
func (t *Trunk) sendScreen(node string, of screen, frame []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	ctx, s := t.ctx, t.senders[node]
	if ctx == nil {
		t.screenDropped.Add(1)
		return
	}
	if s == nil {
		s = &screenSender{
			trunk: t, node: node, ready: make(chan struct{}, 1), gap: make(chan struct{}, 1),
			lastPut: time.Now(), latest: map[*Call]uint32{}, broken: map[screen]bool{},
		}
		t.senders[node] = s
		t.wg.Go(func() { s.run(ctx) })
	}
	s.put(of, frame)
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (s *screenSender) put(of screen, frame []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastPut, s.latest[of.call] = time.Now(), of.source
	if len(s.queue) > 0 && (s.bytes > maxScreenQueue || time.Since(s.queue[0].since) > maxScreenDelay) {
		s.discard()
	}
	s.queue = append(s.queue, queuedFrame{of, frame, s.lastPut})
	s.bytes += len(frame)
	signal(s.ready)
}

// discard empties the queue, because frames after a gap are useless. The caller holds mu.
func (s *screenSender) discard() {
	for _, q := range s.queue {
		s.broken[q.screen] = true
	}
	s.trunk.screenDropped.Add(uint64(len(s.queue)))
	s.queue, s.bytes = nil, 0
	signal(s.gap)
}

// run keeps a session for as long as there are screens to send.
func (s *screenSender) run(ctx context.Context) {
	for {
		err := s.runSession(ctx)
		s.prune() // a session that fails at once does not get to it
		if s.retire(ctx.Err() != nil) {
			return
		}
		s.trunk.log.Debug("cannot send screens to a node", "peer", s.node, "err", err)
		select {
		case <-time.After(retryDelay):
		case <-ctx.Done():
		}
	}
}

// retire removes the sender if it is idle or must stop. Otherwise it prepares the next session.
func (s *screenSender) retire(stop bool) bool {
	s.trunk.mu.Lock()
	defer s.trunk.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.discard()
	if stop || time.Since(s.lastPut) >= screenIdle {
		delete(s.trunk.senders, s.node)
		return true
	}
	for call, source := range s.latest { // the session may have lost their frames in flight
		s.broken[screen{call, source}] = true
	}
	s.rest, s.number = nil, 0
	return false
}

// runSession sends until a stripe fails, or the sender is idle. Keyframes are requested only while a
// stripe is open, so that an unreachable node costs the other viewers nothing.
func (s *screenSender) runSession(ctx context.Context) error {
	var stripes sync.WaitGroup
	defer stripes.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	header := binary.BigEndian.AppendUint64([]byte{stripeVersion}, rand.Uint64())
	opened := make(chan struct{}, 1)
	for range min(1+int(s.trunk.mesh.LeastRTT(s.node)/stripeRTT), maxStripes) {
		stripes.Go(func() { cancel(s.runStripe(ctx, header, opened)) })
	}
	var gap chan struct{}
	for tick := time.Tick(time.Second); ; {
		select {
		case <-opened:
			gap = s.gap
		case <-gap:
			s.requestKeyFrames()
		case <-tick:
			if s.prune() {
				return errIdle
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// prune forgets the calls that no longer list the node, and reports whether the sender is idle.
func (s *screenSender) prune() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.latest, func(c *Call, _ uint32) bool { return !s.serves(c) })
	maps.DeleteFunc(s.broken, func(b screen, _ bool) bool { return !s.serves(b.call) })
	return time.Since(s.lastPut) >= screenIdle
}

func (s *screenSender) serves(c *Call) bool {
	_, listed := c.listed()[s.node]
	return listed
}

func (s *screenSender) requestKeyFrames() {
	s.mu.Lock()
	broken := s.broken
	s.broken = map[screen]bool{}
	s.mu.Unlock()
	for b := range broken {
		if s.serves(b.call) {
			b.call.receive(media.Packet{Kind: media.KeyFrameRequest, Source: b.source})
		}
	}
}

// runStripe takes the next chunk whenever its connection has room, until it fails or ctx ends.
func (s *screenSender) runStripe(ctx context.Context, header []byte, opened chan struct{}) error {
	opening, cancel := context.WithTimeout(ctx, openTimeout)
	stream, err := s.trunk.mesh.Open(opening, s.node, mesh.StreamScreen)
	cancel()
	if err != nil {
		return err
	}
	defer stream.Close()
	defer context.AfterFunc(ctx, func() { _ = stream.SetWriteDeadline(time.Now()) })()
	_, err = stream.Write(header)
	signal(opened)
	for buffer := make([]byte, chunkHeader+maxChunk); err == nil; {
		select {
		case <-s.ready:
		case <-stream.Context().Done():
			return context.Cause(stream.Context())
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		if chunk := s.nextChunk(buffer); chunk != nil {
			_, err = stream.Write(chunk)
		}
	}
	return err
}

// nextChunk fills buffer from the queue. It returns nil if there is nothing to send.
func (s *screenSender) nextChunk(buffer []byte) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	end := chunkHeader
	for end < len(buffer) && (len(s.rest) > 0 || s.beginFrame()) {
		n := copy(buffer[end:], s.rest)
		s.rest, end = s.rest[n:], end+n
	}
	if end == chunkHeader {
		return nil
	}
	binary.BigEndian.PutUint32(buffer, s.number)
	binary.BigEndian.PutUint16(buffer[4:], uint16(end-chunkHeader))
	s.number++
	if len(s.rest) > 0 || len(s.queue) > 0 {
		signal(s.ready)
	}
	return buffer[:end]
}

// beginFrame moves the next frame that the node may still get into rest. The caller holds mu.
func (s *screenSender) beginFrame() bool {
	for len(s.queue) > 0 {
		q := s.queue[0]
		s.queue[0] = queuedFrame{}
		s.queue, s.bytes = s.queue[1:], s.bytes-len(q.frame)
		if s.serves(q.screen.call) {
			s.rest = append(binary.BigEndian.AppendUint16(nil, uint16(len(q.frame))), q.frame...)
			s.trunk.screenSent.Add(1)
			return true
		}
		s.trunk.screenDropped.Add(1)
	}
	return false
}
