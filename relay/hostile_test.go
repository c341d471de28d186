package relay

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/wire"
)

// A script drives a hostile client from fuzzer input. Each step is a letter of acts and an argument
// byte n. The step x writes the next n bytes to the stream verbatim.
type script struct {
	rest   []byte
	last   []byte // the frame that was sent last
	damage int    // offset at which the next frame is corrupted or truncated
	cut    bool
	paused bool           // it stopped reading for a while, and may miss the final error
	broken bool           // the stream may have lost its framing
	asked  map[uint64]int // by id, the requests that are to be answered
}

const acts = "pcfFuhqkagrslwoACnHS" + "zdtxei~"

// next returns the next bytes for the stream, and how long the client then waits, or reads nothing.
func (s *script) next() (stream []byte, wait, pause time.Duration) {
	act, n := s.rest[0], byte(0)
	if s.rest = s.rest[1:]; len(s.rest) > 0 {
		n, s.rest = s.rest[0], s.rest[1:]
	}
	if strings.IndexByte(acts, act) < 0 {
		act = acts[int(act)%len(acts)]
	}
	switch act {
	case 'd': // once more
		return s.last, 0, 0
	case 't': // the next frame ends too early
		s.damage, s.cut = int(n), true
	case 'e': // the next frame has an error
		s.damage, s.cut = int(n), false
	case 'x':
		some := s.rest[:min(len(s.rest), int(n))]
		s.rest, s.broken = s.rest[len(some):], true
		return some, 0, 0
	case 'i':
		return nil, time.Duration(n) * 100 * time.Millisecond, 0
	case '~':
		s.paused = true
		return nil, 0, time.Duration(n) * 100 * time.Millisecond
	default:
		return s.send(frameOf(act, n)), 0, 0
	}
	return nil, 0, 0
}

// send encodes a frame and applies any pending damage.
func (s *script) send(f *wire.Frame) []byte {
	b := wire.AppendMessage(nil, f)
	switch {
	case s.damage == 0:
		if expectsResponse(f) {
			s.asked[f.Id]++
		}
	case s.cut:
		b = b[:min(len(b), s.damage)]
	default:
		b[s.damage%len(b)] ^= 1 << (s.damage % 8)
	}
	s.broken = s.broken || s.damage > 0
	s.damage, s.last = 0, b
	return b
}

// expectsResponse reports whether f always gets a response.
func expectsResponse(f *wire.Frame) bool {
	switch f.Body.(type) {
	case *wire.Frame_Unfollow, *wire.Frame_Signal, *wire.Frame_Aggregate:
		return false
	}
	return true
}

// frameOf returns the frame for a step. n selects its ID, room and other fields.
func frameOf(act, n byte) *wire.Frame {
	id, name := uint64(n%16), fmt.Sprint("r", n%4)
	f := &wire.Frame{Id: id}
	switch act {
	case 'p':
		f.Body = &wire.Frame_Publish{Publish: &wire.Publish{
			Room: name, ClientMsgId: fmt.Sprint(n), Kind: wire.Kind(n%8) + 1, Content: evil, Attempt: uint32(n / 32), Ack: wire.AckLevel(n / 16 % 5), Trace: bytes.Repeat([]byte{n}, int(n%2)*16),
		}}
	case 'z':
		f.Body = &wire.Frame_Publish{Publish: &wire.Publish{Room: name, ClientMsgId: "large", Kind: wire.Kind_KIND_MESSAGE, Content: strings.Repeat(evil, int(n)*60)}}
	case 'c':
		f.Body = &wire.Frame_Create{Create: &wire.Create{Room: name, ClientMsgId: "new", Access: wire.Access(n / 16), ActAs: honest[:n%2*6]}}
	case 'f':
		f.Body = &wire.Frame_Follow{Follow: &wire.Follow{Room: name, AfterSeq: uint64(n / 16), Epoch: uint64(n / 64)}}
	case 'F':
		f.Body = &wire.Frame_Follow{Follow: &wire.Follow{Room: fmt.Sprint("r", n), App: honest, AfterSeq: 1 << (n % 64), FromHead: n%2 > 0, Signals: true, Pending: true, AsRelay: true, ToReplica: true}}
	case 'u':
		f.Body = &wire.Frame_Unfollow{Unfollow: &wire.Unfollow{Follow: id}}
	case 'h':
		f.Body = &wire.Frame_History{History: &wire.History{Room: name, App: honest, AfterSeq: uint64(n / 16), Limit: uint32(n), MaxBytes: uint32(n)}}
	case 'q':
		f.Body = &wire.Frame_Query{Query: &wire.Query{What: "rooms", App: honest, Args: make([]string, n)}}
	case 'k':
		f.Body = &wire.Frame_Copy{Copy: &wire.Copy{App: honest, Group: uint32(n)}}
	case 'a':
		f.Body = &wire.Frame_Parts{Parts: &wire.Parts{Parts: []*wire.Part{{App: honest, Room: name, AfterSeq: uint64(n)}}}}
	case 'g':
		f.Body = &wire.Frame_Ping{Ping: &wire.Ping{Padding: make([]byte, n)}}
	case 'r':
		f.Body = &wire.Frame_Refresh{Refresh: &wire.Refresh{Token: strings.Repeat("t", int(n))}}
	case 's':
		f.Body = &wire.Frame_Signal{Signal: &wire.Signal{Room: name, Typing: n%2 > 0, ActAs: strings.Repeat("u", int(n/16))}}
	case 'l':
		f.Body = &wire.Frame_Signal{Signal: &wire.Signal{Room: name, Live: strings.Repeat(evil, int(n))}}
	case 'w':
		f.Body = &wire.Frame_Presence{Presence: &wire.Presence{Own: wire.State(n / 16), Watch: []string{honest, fmt.Sprint(n)}}}
	case 'o':
		f.Body = &wire.Frame_Propose{Propose: &wire.Propose{Group: uint32(n), Command: []byte{n}}}
	case 'A':
		f.Body = &wire.Frame_Aggregate{Aggregate: &wire.Aggregate{App: honest, Room: name, Shares: []*wire.Share{{Node: "fra", Typing: []string{evil}}}}}
	case 'C':
		f.Body = &wire.Frame_Compression{Compression: &wire.Compression{Dictionaries: []uint32{uint32(n)}}}
	case 'H':
		f.Body = &wire.Frame_Hello{Hello: &wire.Hello{Token: evil}}
	case 'S':
		f.Body = &wire.Frame_Pong{Pong: &wire.Pong{}}
	}
	return f
}

// evil marks all content of the hostile client. honest is the other client's app and user.
const evil, honest = "evil", "honest"

// FuzzSession runs a hostile client. Each request must get a response, or the session must end with
// an error. The session must stay within its limits and leak nothing. A client of another app, in
// rooms with the same names, must see none of it and still be served.
func FuzzSession(f *testing.F) {
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) > 4<<10 {
			return
		}
		synctest.Test(t, func(t *testing.T) { attack(t, b) })
	})
}

func attack(t *testing.T, b []byte) {
	w, a := newFakeNode(), NewAdmission(AdmissionConfig{InFlight: 64})
	defer w.hub.Close()
	go w.signals.Run(t.Context())
	other := w.connect(t, a, Peer{App: honest, User: honest}, Limits{})
	defer other.leave()
	other.request(t, &wire.Frame{Id: 1, Body: &wire.Frame_Follow{Follow: &wire.Follow{Room: "r1", Signals: true, Pending: true}}})
	other.request(t, &wire.Frame{Id: 2, Body: &wire.Frame_Presence{Presence: &wire.Presence{Own: wire.State_STATE_ONLINE, Watch: []string{honest}}}})

	limits := Limits{Follows: 4, InFlight: 4, Asks: 4, UnsentBytes: 8 << 10}
	bad := w.connect(t, a, Peer{App: evil, User: evil}, limits)
	s := &script{rest: b, asked: map[uint64]int{}}
	for len(s.rest) > 0 {
		stream, wait, pause := s.next()
		if pause > 0 {
			bad.pause.Store(time.Now().Add(pause).UnixNano())
		}
		time.Sleep(wait)
		if len(stream) == 0 {
			continue
		}
		_ = bad.conn.SetWriteDeadline(time.Now().Add(time.Minute))
		if _, err := bad.conn.Write(stream); errors.Is(err, io.ErrClosedPipe) {
			break
		} else if err != nil {
			t.Fatalf("the session neither reads nor ends: %v", err)
		}
		w.check(t, a, bad.session)
	}
	bad.awaitResponses(t, s)
	bad.leave()
	other.checkIsolated(t)
	w.check(t, a, other.session)
	if open := a.Stats().Open; open > 0 || w.hub.fetched.Load() > 0 {
		t.Fatalf("%d sends and %d bytes of history have leaked", open, w.hub.fetched.Load())
	}
}

// awaitResponses waits until a hostile client has all of its answers, or its session has ended.
func (g *testClient) awaitResponses(t *testing.T, s *script) {
	time.Sleep(time.Minute)
	synctest.Wait()
	answers, last := map[uint64]int{}, (*wire.Error)(nil)
	for _, f := range g.frames() {
		answers[f.Id]++
		last = f.GetError()
	}
	select {
	case <-g.done:
		code := wire.Code(g.ended)
		if code == "" || code != wire.CodeSlowReader && !s.paused && last.GetCode() != code {
			t.Fatalf("ended with %v, but sent %v", g.ended, last)
		}
	default:
		for id, n := range s.asked {
			if answers[id] < n && !s.broken {
				t.Fatalf("%d requests with the id %d have %d answers", n, id, answers[id])
			}
		}
	}
}

// request sends a frame and requires a successful response.
func (g *testClient) request(t *testing.T, f *wire.Frame) {
	t.Helper()
	if _, err := g.conn.Write(wire.AppendMessage(nil, f)); err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Second)
	synctest.Wait()
	for _, a := range g.frames() {
		if a.Id == f.Id && a.GetError() == nil {
			return
		}
	}
	t.Fatalf("%v is not answered", f)
}

// checkIsolated checks that a client is served, and has seen nothing of another app's.
func (g *testClient) checkIsolated(t *testing.T) {
	g.request(t, &wire.Frame{Id: 3, Body: &wire.Frame_Publish{Publish: &wire.Publish{Room: "r1", ClientMsgId: "1", Kind: wire.Kind_KIND_MESSAGE, Content: "well"}}})
	events := 0
	for _, f := range g.frames() {
		if events += len(f.GetEvents().GetEvents()); strings.Contains(f.String(), evil) {
			t.Fatalf("another app got %v", f)
		}
		if s := f.GetSignals(); s.GetSessions() > 1 || s.GetOthers() > 0 {
			t.Fatalf("another app got %v", s)
		}
	}
	if events != 1 {
		t.Fatalf("%d events, want 1", events)
	}
}
