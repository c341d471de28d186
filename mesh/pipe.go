package mesh

import (
	"bufio"
	"context"
	"io"
	"time"
)

// pipe is the send queue of tunneled packets for a neighbor, which is a directly connected node. It
// writes to a stream of the link, or to a carrier.
type pipe struct {
	node    string
	carrier *carrier // nil = over the link
	queue   chan packet
}

func newPipe(node string, c *carrier) *pipe {
	return &pipe{node: node, carrier: c, queue: make(chan packet, tunnelQueue)}
}

// put queues a packet. If the queue is full, it drops the packet and returns false.
func (p *pipe) put(k packet) bool {
	select {
	case p.queue <- k:
		return true
	default:
		return false
	}
}

// write writes queued packets until w fails, ctx ends, or the pipe is idle for maxIdle.
func (p *pipe) write(ctx context.Context, w io.Writer, maxIdle time.Duration) {
	buf := bufio.NewWriterSize(w, 16<<10)
	var b []byte
	idle := time.NewTimer(maxIdle)
	defer idle.Stop()
	for {
		select {
		case k := <-p.queue:
			idle.Reset(maxIdle)
			b = k.append(b[:0])
			if _, err := buf.Write(b); err != nil {
				return
			}
			if len(p.queue) == 0 {
				if err := buf.Flush(); err != nil {
					return
				}
			}
		case <-idle.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// overLink writes the pipe's packets to a new stream on l.
func (t *tunnels) overLink(ctx context.Context, p *pipe, l *link) {
	defer t.drop(p)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(l.conn.Context(), cancel)()
	s, err := openStream(ctx, l, StreamTunnel)
	if err != nil {
		return
	}
	defer s.Close()
	defer context.AfterFunc(ctx, func() { _ = s.SetWriteDeadline(time.Now()) })()
	p.write(ctx, s, pipeIdle)
}

// serve handles a tunnel stream that a neighbor opened.
func (t *tunnels) serve(_ context.Context, node string, s *Stream) { t.read(node, nil, s) }

// read receives a neighbor's packets until r ends. over is the carrier's pipe, or nil for a stream.
func (t *tunnels) read(node string, over *pipe, r io.Reader) {
	buf := bufio.NewReaderSize(r, 16<<10)
	for {
		p, err := readPacket(buf)
		if err != nil {
			if err == errBadPacket {
				t.m.log.Warn("received a malformed tunnel packet", "peer", node)
			}
			return
		}
		if over != nil && (p.notice() == noticeDuplicate || p.notice() == noticeContested) {
			t.m.yield(over.carrier.name, p.notice() == noticeDuplicate)
			return
		}
		if over != nil {
			t.prefer(over)
		}
		t.receive(p, node)
	}
}
