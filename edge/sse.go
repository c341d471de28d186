package edge

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/internal/connlimit"
	"github.com/starling-im/starling/wire"
)

// sse is a client's only stream over plain HTTP. Server-sent events carry the node's frames, and
// POST requests the client's.
type sse struct {
	net.Conn // reading end of the pipe for posted frames
	response http.ResponseWriter
	control  *http.ResponseController

	events    sync.Mutex // held while an event is written
	mu        sync.Mutex
	until     time.Time // the deadline of writes
	writing   bool
	closed    bool
	posts     sync.Mutex // held by the POST in progress
	from      net.Conn   // writing end of that pipe
	idleTimer *time.Timer
	ping      *time.Timer
	signedIn  atomic.Bool // the session is that of a user, not of a guest
	json      bool        // one JSON frame per event or POST, instead of base64
	door      *Door
}

// maxPostBytes limits a POST body. The largest client frame fits, in base64.
const maxPostBytes = 128 << 10

// ServerSentEvents returns the handler for sessions over plain HTTP, which run until they or ctx
// end. A GET opens a session and streams the node's frames as server-sent events. A POST carries
// the client's frames. Its body is the ID from the first event, a space, and frames in base64, or
// one JSON frame if the GET had protocol=im.1.json.
func (d *Door) ServerSentEvents(ctx context.Context) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			d.post(w, r)
			return
		}
		s := newSSE(d, w)
		s.json = r.URL.Query().Get("protocol") == wire.WebSocketJSON
		defer s.end()
		id := rand.Text()
		d.events.Store(id, s)
		defer d.events.Delete(id)
		hangUp := func() { _ = s.from.Close() }
		defer context.AfterFunc(r.Context(), hangUp)()
		defer context.AfterFunc(ctx, hangUp)()
		w.Header().Set("Content-Type", "text/event-stream")
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("X-Accel-Buffering", "no") // nginx would buffer the events
		_ = s.SetWriteDeadline(time.Now().Add(wire.WriteStall))
		// EventSource has an "open" event of its own. Older clients need this one first.
		if r.URL.Query().Get("open") != "false" && s.event("open", id) != nil || s.event("session", id) != nil {
			return
		}
		l := clientConn{
			transport: overSSE, remote: remoteOf(r), origin: r.Header.Get("Origin"),
			commands: func(context.Context) (Commands, error) { return s, nil },
			signedIn: &s.signedIn,
		}
		over := make(chan struct{})
		if d.spawn(func() { // closing the HTTP server does not wait for handlers, but Door.Wait waits for this
			d.serve(ctx, l, &d.serving, func(err error) {
				defer close(over)
				s.sendClose(ctx, err)
			})
		}) {
			<-over
		}
	})
}

func newSSE(d *Door, w http.ResponseWriter) *sse {
	s := &sse{door: d, response: w, control: http.NewResponseController(w)}
	s.Conn, s.from = net.Pipe()
	s.idleTimer = time.AfterFunc(wire.IdleTimeout, func() { _ = s.from.Close() })
	s.ping = time.AfterFunc(pingAfter, s.sendPing)
	return s
}

// sendPing asks a silent client for a POST, and keeps proxies from closing the stream.
func (s *sse) sendPing() {
	s.events.Lock()
	defer s.events.Unlock()
	_ = s.send("ping", "{}", time.Now().Add(wire.WriteStall)) // without a POST, the session ends
}

// remoteOf returns the address that a request comes from.
func remoteOf(r *http.Request) net.Addr {
	at, _ := netip.ParseAddrPort(r.RemoteAddr)
	return net.TCPAddrFromAddrPort(at)
}

// post passes a POST's frames to their session, and responds once the session has read them.
func (d *Door) post(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxPostBytes))
	id, text, _ := strings.Cut(string(body), " ")
	found, ok := d.events.Load(id)
	var large *http.MaxBytesError
	switch {
	case errors.As(err, &large):
		http.Error(w, fmt.Sprintf("the POST body exceeds the limit of %d bytes", maxPostBytes), http.StatusRequestEntityTooLarge)
		return
	case err != nil:
		return
	case !ok:
		http.Error(w, "session not found on this node: open a new stream with GET and resume the session", http.StatusNotFound)
		return
	}
	s := found.(*sse)
	if s.signedIn.Load() {
		connlimit.Authenticated(r.Context())
	}
	if strings.TrimSpace(text) == "" { // the answer to a ping
		s.resetTimers()
		w.WriteHeader(http.StatusNoContent)
		return
	}
	frames, err := s.decode(text)
	if err != nil {
		http.Error(w, "the body must be the session ID, a space and the frames: "+err.Error(), http.StatusBadRequest)
		return
	}
	if !s.posts.TryLock() {
		http.Error(w, "another POST of this session is in progress: send one at a time", http.StatusConflict)
		return
	}
	defer s.posts.Unlock()
	s.resetTimers()
	_ = s.from.SetWriteDeadline(time.Now().Add(wire.WriteStall))
	if _, err := s.from.Write(frames); err != nil {
		http.Error(w, "the session has ended", http.StatusNotFound)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// resetTimers restarts the timers that run while the client is silent.
func (s *sse) resetTimers() {
	s.idleTimer.Reset(wire.IdleTimeout)
	s.ping.Reset(pingAfter)
}

// decode returns the frames of a POST.
func (s *sse) decode(text string) ([]byte, error) {
	if !s.json {
		return base64.StdEncoding.DecodeString(strings.TrimSpace(text))
	}
	f, err := s.door.decode([]byte(text))
	if err != nil {
		return nil, err
	}
	return wire.AppendMessage(nil, f), nil
}

// Write sends frames as one base64 event, or as one JSON event each.
func (s *sse) Write(p []byte) (int, error) {
	if !s.json {
		return len(p), s.message(base64.StdEncoding.EncodeToString(p))
	}
	for rest := p; len(rest) > 0; {
		text, after, err := s.door.texts.Next(nil, rest)
		if err == nil {
			err = s.message(string(text))
		}
		if err != nil {
			return 0, err
		}
		rest = after
	}
	return len(p), nil
}

// sseWriteStall replaces wire.WriteStall. Above TLS, progress shows only in large steps.
const sseWriteStall = 3 * wire.WriteStall

// message sends an event of the default type. Each piece has its own TLS record and deadline.
func (s *sse) message(data string) error {
	s.events.Lock()
	defer s.events.Unlock()
	for piece := range slices.Chunk([]byte("data: "+data+"\n\n"), maxPieceBytes) {
		s.mu.Lock()
		if time.Until(s.until) > closeTimeout {
			s.until = time.Now().Add(sseWriteStall)
		}
		s.mu.Unlock()
		if err := s.flush(piece, time.Time{}); err != nil {
			return err
		}
	}
	return nil
}

// event sends an event of the given type.
func (s *sse) event(kind, data string) error {
	s.events.Lock()
	defer s.events.Unlock()
	return s.send(kind, data, time.Time{})
}

// send writes an event before a deadline; zero means that of SetWriteDeadline. The caller holds s.events.
func (s *sse) send(kind, data string, until time.Time) error {
	return s.flush([]byte("event: "+kind+"\ndata: "+data+"\n\n"), until)
}

// flush is send for any part of an event.
func (s *sse) flush(text []byte, until time.Time) error {
	s.mu.Lock()
	if until.IsZero() {
		until = s.until
	}
	if s.closed || !until.IsZero() && !time.Now().Before(until) {
		s.mu.Unlock()
		return os.ErrDeadlineExceeded
	}
	s.writing = true
	_ = s.control.SetWriteDeadline(until)
	s.mu.Unlock()
	_, err := s.response.Write(text)
	err = errors.Join(err, s.control.Flush())
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writing = false
	if err == nil {
		_ = s.control.SetWriteDeadline(time.Time{}) // otherwise HTTP/2 resets the stream at the deadline
	}
	return err
}

// SetWriteDeadline sets the deadline for writes, including one in progress.
func (s *sse) SetWriteDeadline(t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.until = t
	if s.writing {
		return s.control.SetWriteDeadline(t)
	}
	return nil
}

// Close does nothing, so that sendClose can still write.
func (s *sse) Close() error { return nil }

// sendClose sends a close event with the code that a QUIC connection would get.
func (s *sse) sendClose(ctx context.Context, err error) {
	e := wire.AsError(err)
	last := struct {
		Code   uint64 `json:"code"`
		Reason string `json:"reason"`
	}{wire.CloseCode(e), e.Error()}
	switch {
	case ctx.Err() != nil:
		last.Code, last.Reason = wire.CloseShuttingDown, wire.CodeShuttingDown+": the node is shutting down"
	case errors.Is(err, io.EOF):
		last.Code, last.Reason = wire.CloseNormal, ""
	}
	text, _ := json.Marshal(last)
	_ = s.SetWriteDeadline(time.Now().Add(closeTimeout))
	_ = s.event("close", string(text))
}

// end stops all writes to the response. It must be called before the handler returns.
func (s *sse) end() {
	s.mu.Lock()
	s.closed = true
	if s.writing { // a ping
		_ = s.control.SetWriteDeadline(past)
	}
	s.mu.Unlock()
	s.events.Lock()
	defer s.events.Unlock()
	s.idleTimer.Stop()
	s.ping.Stop()
	_, _ = s.from.Close(), s.Conn.Close()
}
