package edge

import (
	"cmp"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/time/rate"

	"github.com/starling-im/starling/internal/sendq"
	"github.com/starling-im/starling/internal/tasks/procs"
	"github.com/starling-im/starling/wire"
)

// A bufferedConn is a connection whose writes never block after setNonblocking: it writes what the
// kernel accepts and buffers the rest. It sits below TLS, which must write whole records. One
// goroutine can thus write to many clients, and only a stalled client needs its own.
//
// It also lets the reader wait for data outside TLS, whose call stack is deep.
type bufferedConn struct {
	net.Conn
	raw     syscall.RawConn
	writeFD func(fd uintptr)      // both closures are created once,
	readFD  func(fd uintptr) bool // to avoid an allocation per call

	handshakes *handshakeLimiter // of the listener
	stall      sendq.StallTimer  // of drain

	// Used only by the reading goroutine.
	first   [readAheadBytes]byte
	ahead   []byte // the part of first that Read has not returned yet
	readErr error  // from readAhead
	noWait  bool   // Read returns errWouldBlock instead of blocking
	onRead  func() // if not nil, Read calls it when data has arrived

	mu          sync.Mutex
	hasSlot     bool // holds a handshake slot
	nonblocking bool
	writeErr    error   // permanent: buffered data was lost
	waiting     bool    // drain waits for the peer
	unsent      []byte  // not yet accepted by the kernel
	held        *[]byte // collects the writes of a batch

	// Argument and results of writeFD.
	p   []byte
	n   int
	err error
}

// maxBufferedBytes limits a connection's write buffer. A session stays below it, but a peer that
// never reads can make TLS itself write responses.
const maxBufferedBytes = 1 << 20

// readAheadBytes holds the TLS record of a ping, which thus needs no second read.
const readAheadBytes = 48

// errWouldBlock means that no data is buffered. It is a timeout, which TLS does not treat as fatal.
var errWouldBlock error = &net.OpError{Op: "glance", Err: os.ErrDeadlineExceeded}

var errBufferFull = wire.Errorf(wire.CodeSlowReader, "the peer is reading too slowly: %d bytes are waiting", maxBufferedBytes)

// EagerListener wraps a TCP listener, below TLS. Once one of its connections becomes a WebSocket of
// a Door, writes to it are buffered instead of blocking. Its connections also share the limit that
// Handshake enforces.
func EagerListener(l net.Listener) net.Listener {
	return bufferedListener{l, &handshakeLimiter{
		slots:      make(chan struct{}, max(1, procs.Count()/2)),
		normalRate: rate.NewLimiter(normalHandshakeRate, normalHandshakeRate),
	}}
}

type bufferedListener struct {
	net.Listener
	handshakes *handshakeLimiter
}

// A handshakeLimiter limits the TLS handshakes of one listener.
type handshakeLimiter struct {
	slots      chan struct{} // semaphore for handshakes in progress
	normalRate *rate.Limiter // runs out in a reconnect storm, which unauthenticated clients can cause too
}

const (
	// handshakeWait limits the wait for a slot. After that, the client should try another node.
	handshakeWait = 2 * time.Second
	// normalHandshakeRate is the handshakes per second above which a reconnect storm is assumed.
	normalHandshakeRate = 50
)

// Handshake limits concurrent TLS handshakes to half the number of CPUs. Call it when the
// ClientHello arrives on c. It waits up to two seconds for a slot, and otherwise returns an
// overloaded error. storm reports that handshakes exceed 50 per second. In a storm, a client that has
// left meanwhile gets that error too. Handshake does nothing unless c comes from an EagerListener.
//
// A handshake takes half a millisecond, so hundreds at once, after another node has died, would
// delay every delivery. The slot is released at the server's first write, so work after a
// HelloRetryRequest is not limited.
func Handshake(c net.Conn) (storm bool, err error) {
	e, ok := c.(*bufferedConn)
	if !ok {
		return false, nil
	}
	storm = !e.handshakes.normalRate.Allow()
	late := time.NewTimer(handshakeWait)
	defer late.Stop()
	select {
	case e.handshakes.slots <- struct{}{}:
	case <-late.C:
		_ = e.Close() // clients take that for overload, unlike the alert that TLS would send
		return storm, wire.Errorf(wire.CodeOverloaded, "the node is busy: the handshake did not start within %v", handshakeWait)
	}
	if storm && e.abandoned() {
		<-e.handshakes.slots
		return storm, errAbandoned
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.hasSlot = true
	return storm, nil
}

var errAbandoned = wire.Errorf(wire.CodeOverloaded, "the connection was closed before the handshake could start")

// abandoned reports whether either end has closed the connection. It does not block.
func (e *bufferedConn) abandoned() bool {
	if e.raw == nil {
		return false
	}
	closed := false
	err := e.raw.Control(func(fd uintptr) { closed = peerClosed(fd) })
	return closed || err != nil
}

// releaseHandshake releases the connection's handshake slot, if it holds one.
func (e *bufferedConn) releaseHandshake() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.hasSlot {
		e.hasSlot = false
		<-e.handshakes.slots
	}
}

func (l bufferedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	e := &bufferedConn{Conn: c, handshakes: l.handshakes}
	if s, ok := c.(syscall.Conn); ok {
		e.raw, _ = s.SyscallConn()
	}
	e.writeFD = func(fd uintptr) { e.n, e.err = writeNow(fd, e.p) }
	e.readFD = e.readAhead
	return e, nil
}

// Close implements net.Conn.
func (e *bufferedConn) Close() error {
	e.releaseHandshake()
	return e.Conn.Close()
}

type closeWriter interface{ CloseWrite() error }

// CloseWrite shuts down the sending side, if the connection below can.
func (e *bufferedConn) CloseWrite() error {
	if half, ok := e.Conn.(closeWriter); ok {
		return half.CloseWrite()
	}
	return nil
}

// NetConn returns the connection below.
func (e *bufferedConn) NetConn() net.Conn { return e.Conn }

// setNonblocking makes all later writes non-blocking.
func (e *bufferedConn) setNonblocking() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.nonblocking = true
}

// readBuffered reads the data that c, the TLS connection over e, has already buffered. It returns
// errWouldBlock if there is none.
func (e *bufferedConn) readBuffered(c net.Conn, p []byte) (int, error) {
	e.noWait = e.raw != nil
	defer func() { e.noWait = false }()
	return c.Read(p)
}

// waitReadable waits until the next Read will not block.
func (e *bufferedConn) waitReadable() error {
	if err := e.raw.Read(e.readFD); err != nil {
		return err
	}
	return e.readErr
}

// readAhead reads a few bytes into e.first. It returns false if the socket has no data yet.
func (e *bufferedConn) readAhead(fd uintptr) bool {
	n, err := readNow(fd, e.first[:])
	if err == syscall.EAGAIN {
		return false
	}
	e.ahead, e.readErr = e.first[:max(n, 0)], err
	return true
}

// Read implements net.Conn.
func (e *bufferedConn) Read(p []byte) (int, error) {
	switch {
	case len(e.ahead) > 0:
		n := copy(p, e.ahead)
		e.ahead = e.ahead[n:]
		return n, nil
	case e.noWait:
		return 0, errWouldBlock
	}
	n, err := e.Conn.Read(p)
	if n > 0 && e.onRead != nil {
		e.onRead()
	}
	return n, err
}

// SetWriteDeadline implements net.Conn. After setNonblocking, progress extends the deadline.
func (e *bufferedConn) SetWriteDeadline(t time.Time) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.nonblocking {
		return e.stall.SetDeadline(e.Conn, t)
	}
	return e.Conn.SetWriteDeadline(t)
}

// Write implements net.Conn.
func (e *bufferedConn) Write(p []byte) (int, error) {
	e.mu.Lock()
	if !e.nonblocking {
		e.mu.Unlock()
		e.releaseHandshake()
		return e.Conn.Write(p)
	}
	defer e.mu.Unlock()
	if e.held != nil {
		*e.held = append(*e.held, p...)
		return len(p), nil
	}
	return e.writeOrBuffer(p)
}

// batch combines the non-blocking writes of f, of at most size bytes, into one system call.
func (e *bufferedConn) batch(size int, f func() error) error {
	held := newPooled(size)
	defer releasePooled(held)
	e.mu.Lock()
	e.held = held
	e.mu.Unlock()
	failed := f()
	e.mu.Lock()
	defer e.mu.Unlock()
	e.held = nil
	_, err := e.writeOrBuffer(*held)
	return cmp.Or(failed, err)
}

// writeOrBuffer is the non-blocking Write. e.mu must be held.
func (e *bufferedConn) writeOrBuffer(p []byte) (int, error) {
	if e.writeErr != nil {
		return 0, e.writeErr
	}
	if e.raw != nil && len(e.unsent) == 0 && !e.waiting {
		e.p, e.n, e.err = p, 0, nil
		err := e.raw.Control(e.writeFD) // unlike raw.Write, ignores a deadline left by drain
		e.p = nil
		if err == nil {
			err = e.err
		}
		if err != nil || e.n == len(p) {
			return e.n, err
		}
	} else {
		e.n = 0
	}
	if len(e.unsent)+len(p) > maxBufferedBytes {
		e.writeErr = errBufferFull
		return 0, e.writeErr
	}
	e.unsent = append(e.unsent, p[e.n:]...)
	return len(p), nil
}

// empty reports whether the kernel has accepted all written data.
func (e *bufferedConn) empty() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return len(e.unsent) == 0 && !e.waiting
}

// drain blocks until the buffer is empty. Before each write it calls bound to set the deadline.
func (e *bufferedConn) drain(bound func() error) error {
	for {
		e.mu.Lock()
		rest := e.unsent
		e.unsent, e.waiting = nil, len(rest) > 0
		e.mu.Unlock()
		if len(rest) == 0 {
			return nil
		}
		err := bound()
		if err == nil {
			_, err = e.stall.Write(e.Conn, rest)
		}
		if err != nil {
			e.mu.Lock()
			defer e.mu.Unlock()
			e.writeErr = err
			return err
		}
	}
}
