package edge

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gobwas/ws"

	"github.com/starling-im/starling/wire"
)

func TestCloseHandshake(t *testing.T) {
	status := func(code ws.StatusCode) []byte { return ws.NewCloseFrameBody(code, "") }
	h := openTCP(t, echo)
	for _, c := range []struct{ sent, want []byte }{
		{nil, nil},
		{status(1000), status(1000)}, {status(1001), status(1001)}, {status(3000), status(3000)}, {status(4999), status(4999)},
		{[]byte{3}, status(1002)}, {status(999), status(1002)}, {status(1005), status(1002)}, {status(2000), status(1002)}, {status(5000), status(1002)},
		{ws.NewCloseFrameBody(1000, "\xff"), status(1007)},
	} {
		g := h.connect(frame(ws.OpClose, true, c.sent))
		if f := g.recvRaw(); f.Header.OpCode != ws.OpClose || !bytes.Equal(f.Payload[:min(2, len(f.Payload))], c.want) {
			t.Errorf("close frame %q: got opcode %d with %q, want %q", c.sent, f.Header.OpCode, f.Payload, c.want)
		}
	}
}

func TestTextMustBeUTF8(t *testing.T) {
	h := openTCP(t, echo)
	g := h.connectJSON(frame(ws.OpText, false, []byte("{\"id\": 2, \"publish\": {\"content\": \"\xc3")), frame(ws.OpContinuation, true, []byte("\xa9\"}}")))
	if got := g.read(); !strings.Contains(got, "é") {
		t.Errorf("a character split between two fragments: %s", got)
	}
	g.write(text("{\"id\": 3, \"publish\": {\"content\": \"\xed\xa0\x80\"}}"))
	f := g.recvRaw()
	if code, _ := ws.ParseCloseFrameData(f.Payload); f.Header.OpCode != ws.OpClose || code != ws.StatusInvalidFramePayloadData {
		t.Errorf("a surrogate: got opcode %d with %q", f.Header.OpCode, f.Payload)
	}
}

// A hidden browser tab sends nothing but pongs.
func TestPongsKeepASilentClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := openPipes(t, echo).connect()
		for began := time.Now(); time.Since(began) < 5*wire.IdleTimeout; {
			if f := g.recvRaw(); f.Header.OpCode != ws.OpPing {
				t.Fatalf("after %v: opcode %d with %q", time.Since(began), f.Header.OpCode, f.Payload)
			}
			g.write(frame(ws.OpPong, true, nil))
		}
	})
}

func TestAuthenticatedHTTP3ConnectionLimit(t *testing.T) {
	d := New(Config{Connections: 3 * callerShare, PerAddress: 1})
	var open []*connSlot
	for range 3 + 1 { // the last one still counts as unauthenticated
		p, err := d.acquireSlot(addr("192.0.2.1"), overWebTransport, func(error) {})
		if err != nil {
			t.Fatal(err)
		}
		p.authenticate()
		open = append(open, p)
	}
	if _, err := d.acquireSlot(addr("192.0.2.1"), overWebTransport, func(error) {}); wire.Code(err) != wire.CodeTooMany {
		t.Errorf("beyond the address's share: %v", err)
	}
	for _, p := range open {
		p.release()
		p.authenticate() // by a request that outlives its connection
	}
	if p := &d.conns; len(p.unauthenticated)+len(p.callers) != 0 {
		t.Errorf("left over: %v, %v", p.unauthenticated, p.callers)
	}
}
