package turnrelay

import (
	"bufio"
	"bytes"
	"context"
	"net"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

const (
	// maxQueuedPackets limits what waits for a TCP client. Further packets are dropped.
	maxQueuedPackets = 128
	// allocateTimeout is how long a connection stays open without an allocation.
	allocateTimeout = 10 * time.Second
	// stallTimeout closes a connection whose client does not read.
	stallTimeout = 30 * time.Second
)

// stream is a client's TCP connection.
type stream struct {
	conn          net.Conn
	authenticated func()
	cancel        context.CancelFunc // closes conn
	requests      *rate.Limiter
	queue         chan []byte
	closed        bool // guarded by Relay.mu
}

// ServeConn serves TURN on a TCP connection until it ends, and closes it. It calls authenticated,
// which must not block, when the client gets an allocation.
func (r *Relay) ServeConn(conn net.Conn, authenticated func()) {
	ctx, cancel := context.WithCancel(r.ctx)
	s := &stream{
		conn: conn, authenticated: authenticated, cancel: cancel,
		requests: rate.NewLimiter(requestRate, requestBurst), queue: make(chan []byte, maxQueuedPackets),
	}
	from := source{addr: addrPort(conn.RemoteAddr()), stream: s}
	s.setAllocated(false)
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	var writer sync.WaitGroup
	writer.Go(func() { s.write(ctx) })

	in, replier := bufio.NewReader(conn), func() sendFunc { return s.send }
	for packet := peekPacket(in); packet != nil && r.receive(packet, from, replier); packet = peekPacket(in) {
		_, _ = in.Discard(len(packet))
	}

	r.mu.Lock()
	if s.closed = true; r.allocations[from] != nil {
		r.allocations[from].remove()
	}
	r.mu.Unlock()
	cancel()
	writer.Wait()
}

// peekPacket returns the next packet of a connection, or nil if there is none or it is too long.
func peekPacket(in *bufio.Reader) []byte {
	header, err := in.Peek(channelHeader)
	if err != nil {
		return nil
	}
	size := channelHeader + padded(bodyLength(header))
	if header[0] == 0 {
		size = stunHeader + bodyLength(header)
	}
	if size > maxPacketBytes {
		return nil
	}
	packet, err := in.Peek(size)
	if err != nil {
		return nil
	}
	return packet
}

func (s *stream) setAllocated(allocated bool) {
	deadline := time.Now().Add(allocateTimeout)
	if allocated {
		deadline = time.Time{}
		s.authenticated()
	}
	_ = s.conn.SetReadDeadline(deadline)
}

func (s *stream) send(packet []byte) bool {
	select {
	case s.queue <- bytes.Clone(packet):
		return true
	default:
		return false
	}
}

func (s *stream) write(ctx context.Context) {
	defer s.conn.Close()
	for {
		select {
		case <-ctx.Done():
			return
		case batch := <-s.queue:
			for range len(s.queue) {
				batch = append(batch, <-s.queue...)
			}
			_ = s.conn.SetWriteDeadline(time.Now().Add(stallTimeout))
			if _, err := s.conn.Write(batch); err != nil {
				return
			}
		}
	}
}
