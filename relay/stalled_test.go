package relay

import (
	"net"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/wire"
)

// stuckPeer is a Sender whose writes do not complete until free is called.
type stuckPeer struct {
	net.Conn
	ours  net.Conn
	mu    sync.Mutex
	sent  func(error)
	seen  int
	freed bool
}

func (p *stuckPeer) Send(buf []byte, sent func(error)) (bool, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.seen += len(buf)
	if p.freed {
		return true, nil
	}
	p.sent = sent
	return false, nil
}

func (p *stuckPeer) Write(b []byte) (int, error) { return len(b), nil }

func (p *stuckPeer) free() {
	p.mu.Lock()
	p.freed = true
	sent := p.sent
	p.mu.Unlock()
	if sent != nil {
		sent(nil)
	}
}

// Sessions whose peers do not read hold no more history than the node's bound, and read it
// again when they do. Within the bound they keep what they have.
func TestStalledSessionsHoldLittleHistory(t *testing.T) {
	stalledSessions(t, 256<<10, 0)
	stalledSessions(t, 64<<20, 50*pageBytes)
}

func stalledSessions(t *testing.T, limit, least int64) {
	synctest.Test(t, func(t *testing.T) {
		const sessions, events, size = 50, 1000, 1000
		s := new(store)
		s.hub = NewHub(HubConfig{Feed: s, TailBytes: 16 << 10, FetchedBytes: limit})
		for range events {
			s.apply(theRoom, size)
		}
		var peers []*stuckPeer
		var ends sync.WaitGroup
		for range sessions {
			ours, theirs := net.Pipe()
			p := &stuckPeer{Conn: theirs, ours: ours}
			peers = append(peers, p)
			ends.Go(func() {
				_ = NewSession(SessionConfig{
					Peer: Peer{App: "demo", User: "u"}, Hub: s.hub, Backend: new(backend), Frames: wire.NewReader(theirs, wire.ClientFrame), Replies: p,
				}).Run(t.Context())
			})
			if _, err := ours.Write(wire.AppendMessage(nil, follow(1, 0))); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(5 * time.Second)
		if held := s.hub.fetched.Load(); held > limit+2*pageBytes || held < least {
			t.Errorf("%d bytes of history wait, want %d to %d", held, least, limit)
		}
		for _, p := range peers {
			p.free()
		}
		time.Sleep(5 * time.Second)
		synctest.Wait()
		for i, p := range peers {
			if p.seen < events*size {
				t.Errorf("peer %d has %d bytes", i, p.seen)
			}
			_ = p.ours.Close()
		}
		ends.Wait()
		if held := s.hub.fetched.Load(); held != 0 {
			t.Errorf("%d bytes of history have leaked", held)
		}
		s.hub.Close()
	})
}

// A failed write may end inside a frame. The peer would parse a later write as the rest of it, and
// see a corrupt event.
func TestNothingFollowsAFailedWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, hub := newStore()
		defer hub.Close()
		ours, theirs := net.Pipe()
		p := &stuckPeer{Conn: noDeadlineConn{theirs}}
		go func() {
			_ = NewSession(SessionConfig{
				Peer: Peer{App: "demo", User: "u"}, Hub: hub, Backend: new(backend), Frames: wire.NewReader(theirs, wire.ClientFrame), Replies: p,
			}).Run(t.Context())
		}()
		defer ours.Close()
		if _, err := ours.Write(wire.AppendMessage(nil, follow(1, 0))); err != nil {
			t.Fatal(err)
		}
		for range 3 {
			time.Sleep(time.Second)
			s.apply(theRoom, 1000)
		}
		synctest.Wait()
		before, sent := p.stuck()
		sent(os.ErrDeadlineExceeded)
		time.Sleep(time.Second)
		if after, _ := p.stuck(); after != before {
			t.Errorf("%d bytes are written behind it", after-before)
			p.free()
		}
	})
}

// stuck returns the bytes sent so far, and the last write's completion callback.
func (p *stuckPeer) stuck() (seen int, sent func(error)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.seen, p.sent
}

// noDeadlineConn ignores read deadlines, so its reader does not notice the session's end.
type noDeadlineConn struct{ net.Conn }

func (noDeadlineConn) SetReadDeadline(time.Time) error { return nil }
