package edge

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gobwas/ws"

	"github.com/starling-im/starling/wire"
)

// A testServer serves a Door over WebSocket.
type testServer struct {
	*testing.T
	*Door
	server *httptest.Server
	roots  *x509.CertPool
	dial   func() (net.Conn, error)
	cancel context.CancelFunc
	query  string // of the upgrade request
}

// open starts a testServer on l, to which dial connects. serve runs each session.
func open(t *testing.T, l net.Listener, dial func() (net.Conn, error), serve func(context.Context, Client) error, change ...func(*Config)) *testServer {
	cfg := Config{Serve: func(ctx context.Context, c Client, ended func(error)) {
		go func() { ended(serve(ctx, c)) }()
	}, Key: func(kid string) (Key, bool, bool) { return key, kid == key.ID, true }}
	for _, f := range change {
		f(&cfg)
	}
	h := &testServer{T: t, dial: dial, Door: New(cfg)}
	ctx, cancel := context.WithCancel(t.Context())
	h.cancel = cancel
	h.server = httptest.NewUnstartedServer(h.WebSocket(ctx))
	_ = h.server.Listener.Close()
	h.server.Listener = EagerListener(l)
	h.server.StartTLS()
	h.roots = x509.NewCertPool()
	h.roots.AddCert(h.server.Certificate())
	t.Cleanup(func() {
		cancel()
		h.server.Close()
		h.Wait()
		if n := h.Sessions(); n != 0 {
			t.Errorf("%d connections are left", n)
		}
		if p := &h.conns; len(p.unauthenticated)+len(p.guests)+len(p.sessions)+len(p.users)+len(p.apps)+len(h.watches.byApp) > 0 {
			t.Errorf("leaked counts: %v %v %v %v", p.unauthenticated, p.sessions, p.users, p.apps)
		}
	})
	return h
}

// openTCP starts a testServer on a loopback port.
func openTCP(t *testing.T, serve func(context.Context, Client) error, change ...func(*Config)) *testServer {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return open(t, l, func() (net.Conn, error) { return net.Dial("tcp", l.Addr().String()) }, serve, change...)
}

// pipes is an in-memory listener for synctest.
type pipes struct {
	conns chan net.Conn
	done  chan struct{}
}

func (p pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.done:
		return nil, net.ErrClosed
	}
}

func (p pipes) Close() error {
	select {
	case <-p.done:
	default:
		close(p.done)
	}
	return nil
}

func (pipes) Addr() net.Addr { return addr("192.0.2.1") }

func openPipes(t *testing.T, serve func(context.Context, Client) error) *testServer {
	p := pipes{make(chan net.Conn), make(chan struct{})}
	return open(t, p, func() (net.Conn, error) {
		near, far := net.Pipe()
		p.conns <- far
		return near, nil
	}, serve)
}

// A testClient is a minimal WebSocket client.
type testClient struct {
	*testServer
	net.Conn
	in *bufio.Reader
}

const request = "GET /ws HTTP/1.1\r\nHost: example.com\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n" +
	"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Protocol: a, im.1.pb\r\n\r\n"

// upgrade requests a WebSocket, and sends more in the same write.
func (h *testServer) upgrade(more ...[]byte) *testClient {
	return h.upgradeWith(wire.WebSocketProtocol, more...)
}

func (h *testServer) upgradeWith(protocol string, more ...[]byte) *testClient {
	h.Helper()
	raw, err := h.dial()
	if err != nil {
		h.Fatal(err)
	}
	c := tls.Client(raw, &tls.Config{RootCAs: h.roots, ServerName: "example.com"})
	h.Cleanup(func() { _ = raw.Close() })
	g := &testClient{h, c, bufio.NewReader(c)}
	g.write(append([][]byte{[]byte(strings.NewReplacer(wire.WebSocketProtocol, protocol, "/ws", "/ws"+h.query).Replace(request))}, more...)...)
	r, err := http.ReadResponse(g.in, nil)
	if err != nil || r.StatusCode != http.StatusSwitchingProtocols || r.Header.Get("Sec-WebSocket-Protocol") != protocol {
		h.Fatalf("%+v, %v", r, err)
	}
	return g
}

// connect opens a session and reads the Welcome frame.
func (h *testServer) connect(more ...[]byte) *testClient {
	h.Helper()
	g := h.upgrade(append([][]byte{binary(h.hello())}, more...)...)
	if f := g.recv(); f.GetWelcome() == nil {
		h.Fatalf("got %v", f)
	}
	return g
}

func (h *testServer) hello() []byte {
	token := mint(h.T, key, Claims{User: "alice", ActAs: "*", Expires: time.Now().Add(time.Hour)})
	return wire.AppendMessage(nil, &wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: &wire.Hello{Token: token}}})
}

func (g *testClient) write(parts ...[]byte) {
	if _, err := g.Conn.Write(bytes.Join(parts, nil)); err != nil {
		g.Error(err)
	}
}

// frame encodes a masked client frame.
func frame(op ws.OpCode, fin bool, payload []byte) []byte {
	f := ws.MaskFrame(ws.NewFrame(op, fin, bytes.Clone(payload)))
	var b bytes.Buffer
	_ = ws.WriteFrame(&b, f)
	return b.Bytes()
}

// binary is a whole message.
func binary(payload []byte) []byte { return frame(ws.OpBinary, true, payload) }

// recvRaw returns the next WebSocket frame.
func (g *testClient) recvRaw() ws.Frame {
	g.Helper()
	_ = g.SetReadDeadline(time.Now().Add(5 * time.Minute))
	header, err := ws.ReadHeader(g.in)
	if err != nil {
		g.Fatal(err)
	}
	f := ws.Frame{Header: header, Payload: make([]byte, min(header.Length, 1<<20))}
	if _, err := io.ReadFull(g.in, f.Payload); err != nil {
		g.Fatal(err)
	}
	if f.Header.Masked || f.Header.Rsv != 0 || !f.Header.Fin {
		g.Errorf("the node's frame has the header %+v", f.Header)
	}
	return f
}

// recv returns the protocol frame in the next message.
func (g *testClient) recv() *wire.Frame {
	g.Helper()
	f := g.recvRaw()
	if f.Header.OpCode != ws.OpBinary {
		g.Fatalf("got %+v %q", f.Header, f.Payload)
	}
	one, err := wire.NewReader(bytes.NewReader(f.Payload), wire.ClientFrame).Frame()
	if err != nil {
		g.Fatal(err)
	}
	return one
}

// recvClose skips to the close frame, checks that the connection ends, and returns the code.
func (g *testClient) recvClose() uint64 {
	g.Helper()
	for {
		f := g.recvRaw()
		if f.Header.OpCode != ws.OpClose {
			continue
		}
		code, why := ws.ParseCloseFrameData(f.Payload)
		if code != ws.StatusNormalClosure && !code.IsApplicationSpec() && !code.IsPrivateSpec() || strings.ToValidUTF8(why, "") != why {
			g.Errorf("closed with %d %q", code, why)
		}
		if _, err := g.in.ReadByte(); !errors.Is(err, io.EOF) {
			g.Errorf("after the close frame: got %v", err)
		}
		return uint64(code)
	}
}

// publishFrame encodes a Publish frame.
func publishFrame(id uint64, content string) []byte {
	return wire.AppendMessage(nil, &wire.Frame{Id: id, Body: &wire.Frame_Publish{Publish: &wire.Publish{Content: content}}})
}

// echo answers each frame with itself.
func echo(_ context.Context, c Client) error { return echoTo(c.Commands, c.Frames) }

func echoTo(to io.Writer, from *wire.Reader) error {
	for {
		arrived, err := from.Poll()
		if err == nil && !arrived {
			if err = from.Await(); err == nil {
				continue
			}
		}
		if err != nil {
			return err
		}
		f, err := from.Frame()
		if err != nil {
			return err
		}
		if _, err := to.Write(wire.AppendMessage(nil, f)); err != nil {
			return err
		}
	}
}
