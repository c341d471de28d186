package mesh

import (
	"context"
	"os"
	"slices"
	"sync"
	"time"
)

const (
	// windowPacket is the payload that fits a packet together with a mark, in bytes.
	windowPacket                      = quicPacket - 80
	minWindow, startWindow, maxWindow = 2 * windowPacket, 4 * windowPacket, linkStreamWindow
	maxWindowChunk                    = 24 * windowPacket
	// A write of up to smallWrite bytes, such as a heartbeat, may exceed the window by startWindow.
	smallWrite = 512
	// The tolerated queue is one packet and an eighth of the round trip, but at least minQueueDelay.
	minQueueDelay = 20 * time.Millisecond
	// The window grows fast after calmRounds without a queue.
	calmRounds = 4
	// baseDelayLife is how often the window drains to measure the delay of the empty line.
	baseDelayLife = 30 * time.Second
	// If that has grown by suspectDelay, retransmissions may be filling the line.
	suspectDelay = 250 * time.Millisecond
	// windowIdle is the pause after which the window starts small again.
	windowIdle = 5 * time.Second
)

// sendWindow limits the low-priority bytes in flight on an uplink, so that the modem's queue stays
// short for chat. The sender follows its data with marks, which the peer echoes with their time of
// arrival. An echo frees the bytes before its mark, and gives the one-way delay plus a constant.
// Round trips would also include the queue of the other direction.
type sendWindow struct {
	mu       sync.Mutex
	size     int
	flying   int // bytes reserved and not echoed
	unmarked int
	marks    []mark
	waiting  []chan struct{} // the writers, in turn

	base, least     time.Duration // the lowest delay since based, and in this round
	based, lastEcho time.Time
	round           time.Time // when this round began
	calm            int       // rounds since the last one with a queue
	sampled, full   bool      // in this round, an echo arrived; a writer had to wait

	rate    int       // the operator's cap in bytes per second; 0 = none
	capFree time.Time // when the cap allows the next write

	voiceAt time.Time // when a datagram last crossed the uplink, in either direction
}

type mark struct {
	bytes int
	sent  time.Time
	alone bool // no other was in flight
}

func newSendWindow() *sendWindow { return &sendWindow{size: startWindow, calm: calmRounds} }

func (w *sendWindow) setCap(rate int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.rate = rate
}

// noteVoice keeps the queue shorter, and the growth slower, for windowIdle.
func (w *sendWindow) noteVoice() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.voiceAt = time.Now()
}

// chunk returns how many of the bytes to write at once, and how long the cap delays them.
func (w *sendWindow) chunk(bytes int, capped bool) (int, time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	if len(w.marks) == 0 && now.Sub(w.lastEcho) > windowIdle {
		w.size = min(w.size, startWindow)
	}
	bytes = min(bytes, max(1, w.size/4/windowPacket)*windowPacket, maxWindowChunk)
	if !capped || w.rate <= 0 {
		return bytes, 0
	}
	bytes = min(bytes, max(1, w.rate/10/windowPacket)*windowPacket)
	delay := max(0, w.capFree.Sub(now))
	w.capFree = now.Add(delay + time.Duration(bytes)*time.Second/time.Duration(w.rate))
	return bytes, delay
}

// reserve takes space for bytes. If there is none, it queues turn, and signals it when to try again.
func (w *sendWindow) reserve(bytes int, turn chan struct{}) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	first := len(w.waiting) == 0 || w.waiting[0] == turn
	draining := !w.based.IsZero() && time.Since(w.based) > baseDelayLife
	fits := len(w.marks) == 0 || !draining && w.flying+bytes/2 <= w.size
	if first && fits || bytes <= smallWrite && w.flying < w.size+startWindow {
		w.flying += bytes
		return true
	}
	if w.full = true; !slices.Contains(w.waiting, turn) {
		w.waiting = append(w.waiting, turn)
	}
	return false
}

// leave ends a writer's wait.
func (w *sendWindow) leave(turn chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.waiting = slices.DeleteFunc(w.waiting, func(c chan struct{}) bool { return c == turn })
	w.wake()
}

func (w *sendWindow) wake() {
	if len(w.waiting) > 0 {
		signal(w.waiting[0])
	}
}

// signal wakes the reader of a channel with a capacity of one.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// wrote records that QUIC has taken reserved bytes, and reports whether a mark must follow.
func (w *sendWindow) wrote(bytes int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.unmarked += bytes; w.unmarked < windowPacket {
		return false
	}
	w.marks, w.unmarked = append(w.marks, mark{w.unmarked, time.Now(), len(w.marks) == 0}), 0
	return true
}

// echoed handles the echo of the oldest mark, and resizes the window once per round trip.
func (w *sendWindow) echoed(arrived time.Time, minRTT time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.marks) == 0 {
		return
	}
	defer w.wake()
	m, now := w.marks[0], time.Now()
	w.marks, w.flying, w.lastEcho = w.marks[1:], w.flying-m.bytes, now
	delay := arrived.Sub(m.sent)
	if w.base = min(w.base, delay); m.alone && now.Sub(w.based) > baseDelayLife {
		if delay-w.base > suspectDelay {
			w.size, w.calm = min(w.size, startWindow), 0
		}
		w.base, w.based = delay, now
	}
	if !w.sampled || delay < w.least {
		w.least, w.sampled = delay, true
	}
	if m.sent.Before(w.round) {
		return
	}
	queue, target := w.least-w.base, max(minQueueDelay, minRTT/8)
	inCall := now.Sub(w.voiceAt) < windowIdle
	if inCall {
		target = minQueueDelay
	}
	share := min(1, max(0, queue-target).Seconds()/max(now.Sub(m.sent), time.Millisecond).Seconds())
	if w.calm++; queue > target/2 {
		w.calm = 0
	}
	switch excess := int(share*float64(w.size)) - windowPacket; {
	case excess > 0:
		w.size -= excess
	case w.full && w.calm > calmRounds && !inCall:
		w.size += w.size / 2
	case w.full && queue < target:
		w.size += max(windowPacket/2, w.size/16)
	}
	w.size = min(max(w.size, minWindow), maxWindow)
	w.round, w.sampled, w.full = now, false, false
}

// writeWindowed is Write for the low-priority streams of an uplink.
func (s *Stream) writeWindowed(b []byte) (written int, err error) {
	w := s.uplink.window
	for written < len(b) && err == nil {
		bytes, delay := w.chunk(len(b)-written, s.capped)
		if delay > 0 {
			err = awaitWritable(s, time.After(delay))
		}
		for err == nil && !w.reserve(bytes, s.turn) {
			err = awaitWritable(s, s.turn)
		}
		if w.leave(s.turn); err != nil {
			break
		}
		var n int
		n, err = s.s.Write(b[written : written+bytes])
		if written += n; w.wrote(bytes) {
			s.uplink.send(controlMark, nil)
		}
	}
	return written, err
}

// awaitWritable waits for ready, unless the stream ends or its write deadline passes.
func awaitWritable[T any](s *Stream, ready <-chan T) error {
	for {
		expired, changed := s.writeBy.wait()
		select {
		case <-ready:
			return nil
		case <-changed:
		case <-expired:
			return os.ErrDeadlineExceeded
		case <-s.Context().Done():
			return context.Cause(s.Context())
		}
	}
}

// useUplink gives a stream its priority on an uplink. There, Raft only feeds copies that no send
// waits for, so it follows chat.
func (s *Stream) useUplink(u *uplink, kind byte) {
	s.pacer = nil
	if c := u.usage.of(kind); c != nil {
		s.out.also, s.in.also = &c.sent, &c.received
	}
	if class := classOf(kind); class == Raft || class == Bulk {
		s.uplink, s.turn, s.capped = u, make(chan struct{}, 1), kind == StreamFiles || kind == StreamSnapshot
		if !s.capped {
			s.s.SetPriority(Events.urgency()+1, true)
		}
	}
}
