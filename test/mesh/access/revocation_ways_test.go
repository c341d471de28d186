package access_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"connectrpc.com/connect"
	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"
	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/api/admin"
	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/wire"
)

// wayKind is a set of kinds of access.
type wayKind int

const (
	viaNative  wayKind = 1 << iota // a session without an origin
	viaPage                        // a session of a web page
	viaStream                      // a streaming call
	viaRequest                     // single calls
	viaConsole

	viaSession = viaNative | viaPage
	viaToken   = viaSession | viaStream | viaRequest
)

const (
	accessOrigin = "https://page.test"
	// The results of an accessProbe. Any other result is an unexpected error.
	accessOpen, accessEnded = "open", "ended"
)

// An accessProbe reports whether one way of being connected still works.
type accessProbe func() string

// accessWays are all ways of being connected. open returns nil if a way does not exist for a holder.
var accessWays = []struct {
	name string
	kind wayKind
	open func(*accessPoint, *accessHolder) accessProbe
}{
	{"QUIC", viaNative, func(p *accessPoint, h *accessHolder) accessProbe { return p.session(p.dialQUIC(), h.hello()) }},
	{"WebSocket", viaPage, func(p *accessPoint, h *accessHolder) accessProbe { return p.session(p.dialWebSocket(), h.hello()) }},
	{"WebTransport", viaPage, func(p *accessPoint, h *accessHolder) accessProbe { return p.session(p.dialWebTransport(), h.hello()) }},
	{"SSE", viaPage, func(p *accessPoint, h *accessHolder) accessProbe { return p.session(p.dialSSE(), h.hello()) }},
	{"resumed session", viaPage, (*accessPoint).resumed},
	{"refreshed session", viaPage, (*accessPoint).refreshed},
	{"gRPC stream", viaStream, (*accessPoint).grpcStream},
	{"HTTP stream", viaStream, (*accessPoint).httpStream},
	{"API calls", viaRequest, func(p *accessPoint, h *accessHolder) accessProbe {
		return p.requests(h, "/starling.api.v1.MessageService/ListMessages", `{"room":"lobby"}`)
	}},
	{"MCP", viaRequest, func(p *accessPoint, h *accessHolder) accessProbe {
		return p.requests(h, "/mcp", `{"jsonrpc":"2.0","id":1,"method":"tools/list"}`)
	}},
	{"console session", viaConsole, (*accessPoint).consoleSession},
	{"console link", viaConsole, (*accessPoint).consoleLinks},
}

// An accessPoint opens connections to one node.
type accessPoint struct {
	*simcluster.World
	ctx      context.Context
	work     *sync.WaitGroup
	id, addr string
	from     string
	page     *simcluster.Browser
}

func newAccessPoint(w *simcluster.World, ctx context.Context, work *sync.WaitGroup, node int) *accessPoint {
	p := &accessPoint{World: w, ctx: ctx, work: work, id: w.Peers[node].ID, addr: w.Peers[node].Addr, from: fmt.Sprintf("10.0.%d.200", node), page: w.Browser("alice")}
	transport := &http.Transport{DialContext: p.dialTCP, TLSClientConfig: p.tlsConfig(), ForceAttemptHTTP2: true}
	w.T.Cleanup(transport.CloseIdleConnections)
	p.page.Backend.HTTP = &http.Client{Transport: simcluster.Tripper(func(r *http.Request) (*http.Response, error) {
		if r.URL.Path == "/v1/bootstrap" {
			r.Header.Set("Authorization", "Bearer "+p.page.Token)
		}
		return transport.RoundTrip(r)
	})}
	return p
}

func (p *accessPoint) dialTCP(ctx context.Context, _, _ string) (net.Conn, error) {
	return p.Net.Dial(ctx, p.from, p.addr)
}

func (p *accessPoint) tlsConfig(protocols ...string) *tls.Config {
	return &tls.Config{RootCAs: p.Roots, ServerName: identity.ServerName("sim"), NextProtos: protocols}
}

func (p *accessPoint) request(method, path, token, body string) (*http.Response, error) {
	r, err := http.NewRequestWithContext(p.ctx, method, p.page.Backend.URL+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header = http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json"}, "Accept": {"application/json, text/event-stream"}}
	if token == "" {
		r.Header.Set("Origin", accessOrigin)
	}
	return p.page.Backend.HTTP.Do(r)
}

// A frameConn is the command stream of any transport.
type frameConn struct {
	in    *wire.Reader
	write func([]byte) error
}

func streamConn(s io.ReadWriter) frameConn {
	return frameConn{wire.NewReader(s, wire.ClientFrame), func(b []byte) error { _, err := s.Write(b); return err }}
}

// messageReader reads the concatenation of the messages that next returns.
type messageReader struct {
	next func() ([]byte, error)
	rest []byte
}

func (r *messageReader) Read(b []byte) (n int, err error) {
	for len(r.rest) == 0 && err == nil {
		r.rest, err = r.next()
	}
	n = copy(b, r.rest)
	r.rest = r.rest[n:]
	return n, err
}

func (p *accessPoint) dialQUIC() frameConn {
	conn, err := p.page.QUIC.Dial(p.ctx, net.UDPAddrFromAddrPort(netip.MustParseAddrPort(p.addr)), p.tlsConfig(mesh.ALPNClient), &quic.Config{DisablePathMTUDiscovery: true})
	ok(p.T, err)
	context.AfterFunc(p.ctx, func() { _ = conn.CloseWithError(wire.CloseNormal, "") })
	s, err := conn.OpenStreamSync(p.ctx)
	ok(p.T, err)
	return streamConn(s)
}

func (p *accessPoint) dialWebTransport() frameConn {
	_, session, err := p.page.Transport(p.page.Bootstrap().CertificateHashes).Dial(p.ctx, "https://"+p.addr+"/wt", http.Header{"Origin": {accessOrigin}})
	ok(p.T, err)
	context.AfterFunc(p.ctx, func() { _ = session.CloseWithError(0, "") })
	s, err := session.OpenStreamSync(p.ctx)
	ok(p.T, err)
	return streamConn(s)
}

func (p *accessPoint) dialWebSocket() frameConn {
	dialer := ws.Dialer{NetDial: p.dialTCP, TLSConfig: p.tlsConfig(), Protocols: []string{wire.WebSocketProtocol}, Header: ws.HandshakeHeaderHTTP{"Origin": {accessOrigin}}}
	conn, _, _, err := dialer.Dial(p.ctx, "wss://"+p.addr+"/ws")
	ok(p.T, err)
	context.AfterFunc(p.ctx, func() { _ = conn.Close() })
	in := &messageReader{next: func() ([]byte, error) { return wsutil.ReadServerBinary(conn) }}
	return frameConn{wire.NewReader(in, wire.ClientFrame), func(b []byte) error { return wsutil.WriteClientBinary(conn, b) }}
}

func (p *accessPoint) dialSSE() frameConn {
	response, err := p.request("GET", "/sse?open=false", "", "")
	ok(p.T, err)
	lines := bufio.NewScanner(response.Body)
	data := func() string {
		for lines.Scan() {
			if text, is := strings.CutPrefix(lines.Text(), "data: "); is {
				return text
			}
		}
		return "the stream has ended"
	}
	id := data()
	in := &messageReader{next: func() ([]byte, error) { return base64.StdEncoding.DecodeString(data()) }}
	return frameConn{wire.NewReader(in, wire.ClientFrame), func(b []byte) error {
		response, err := p.request("POST", "/sse", "", id+" "+base64.StdEncoding.EncodeToString(b))
		if err != nil {
			return err
		}
		return response.Body.Close()
	}}
}

func (p *accessPoint) exchange(c frameConn, f *wire.Frame) *wire.Frame {
	f.Id = 1
	ok(p.T, c.write(wire.AppendMessage(nil, f)))
	response, err := c.in.Frame()
	ok(p.T, err)
	return response
}

func (p *accessPoint) greet(c frameConn, h *wire.Hello) *wire.Frame {
	return p.exchange(c, &wire.Frame{Body: &wire.Frame_Hello{Hello: h}})
}

// watchEnd returns the probe of a connection. wait returns the error with which it ended.
func (p *accessPoint) watchEnd(wait func() string) accessProbe {
	end, state := make(chan string, 1), accessOpen
	p.work.Go(func() { end <- wait() })
	return func() string {
		select {
		case state = <-end:
			if strings.Contains(state, wire.CodeTokenExpired) || strings.Contains(state, simcluster.SuspendedText) {
				state = accessEnded
			}
		default:
		}
		return state
	}
}

// session opens a session, makes some requests, and then only pings.
func (p *accessPoint) session(c frameConn, h *wire.Hello, requests ...*wire.Frame) accessProbe {
	for _, f := range append([]*wire.Frame{{Body: &wire.Frame_Hello{Hello: h}}}, requests...) {
		if e := p.exchange(c, f).GetError(); e != nil {
			return e.Error
		}
	}
	ping := wire.AppendMessage(nil, &wire.Frame{Id: 2, Body: &wire.Frame_Ping{Ping: &wire.Ping{}}})
	return p.watchEnd(func() string {
		for {
			timer := time.AfterFunc(wire.IdleTimeout/3, func() { _ = c.write(ping) }) // the read fails too
			f, err := c.in.Frame()
			if timer.Stop(); err != nil || f.GetError() != nil {
				return fmt.Sprint(f, err)
			}
		}
	})
}

// resumed also checks that the resume token cannot undo the end of its session.
func (p *accessPoint) resumed(h *accessHolder) accessProbe {
	resume := &wire.Hello{Resume: p.greet(p.dialSSE(), h.hello()).GetWelcome().GetResumeToken()}
	probe := p.session(p.dialSSE(), resume)
	return func() string {
		if probe() == accessEnded && !h.mayResume && p.greet(p.dialSSE(), resume).GetWelcome() != nil {
			return "resumed again"
		}
		return probe()
	}
}

// refreshed begins with a key that stays valid.
func (p *accessPoint) refreshed(h *accessHolder) accessProbe {
	if h.token == "" {
		return nil
	}
	return p.session(p.dialSSE(), &wire.Hello{Token: h.spareToken}, &wire.Frame{Body: &wire.Frame_Refresh{Refresh: &wire.Refresh{Token: h.token}}})
}

func (p *accessPoint) grpcStream(h *accessHolder) accessProbe {
	if h.token == "" || h.stream == 0 {
		return nil
	}
	authorized := &http.Client{Transport: simcluster.Tripper(func(r *http.Request) (*http.Response, error) {
		r.Header.Set("Authorization", "Bearer "+h.token)
		return p.page.Backend.HTTP.Transport.RoundTrip(r)
	})}
	return p.watchEnd(func() string {
		stream, err := apiv1.NewStreamServiceClient(authorized, p.page.Backend.URL, connect.WithGRPC()).ReadStream(p.ctx, &apiv1.ReadStreamRequest{Room: "lobby", Seq: h.stream})
		if err != nil {
			return simcluster.CodeOf(err)
		}
		defer stream.Close()
		for stream.Receive() {
		}
		return fmt.Sprint(simcluster.CodeOf(stream.Err()), stream.Err())
	})
}

func (p *accessPoint) httpStream(h *accessHolder) accessProbe {
	if h.token == "" || h.stream == 0 {
		return nil
	}
	response, err := p.request("POST", "/starling.api.v1.StreamService/ReadStream", h.token, fmt.Sprintf(`{"room":"lobby","seq":%d}`, h.stream))
	ok(p.T, err)
	return p.watchEnd(func() string {
		defer response.Body.Close()
		text, _ := io.ReadAll(response.Body) // a broken stream lacks the expected error
		return string(text)
	})
}

// accessOf returns the result of a probe for an HTTP response.
func accessOf(status int, body string) string {
	switch {
	case status == http.StatusUnauthorized, strings.Contains(body, simcluster.SuspendedText),
		strings.Contains(body, "has just ended the user's sessions"), strings.Contains(body, "has not fetched the key set"):
		return accessEnded
	case status == http.StatusOK, status == http.StatusNotFound && strings.Contains(body, "lobby"):
		return accessOpen
	}
	return fmt.Sprint(status, body)
}

func (p *accessPoint) requests(h *accessHolder, path, body string) accessProbe {
	if h.token == "" {
		return nil
	}
	return func() string {
		for {
			response, err := p.request("POST", path, h.token, body)
			ok(p.T, err)
			text, err := io.ReadAll(response.Body)
			ok(p.T, err)
			ok(p.T, response.Body.Close())
			if !strings.Contains(string(text), "fetching the key set") {
				return accessOf(response.StatusCode, string(text))
			}
			time.Sleep(time.Second)
		}
	}
}

func (p *accessPoint) newTab() *consoleTab {
	return &consoleTab{t: p.T, b: p.page.Backend, header: http.Header{"Starling-Console": {"1"}}}
}

func (p *accessPoint) newLink(h *accessHolder) string {
	answer, err := p.Nodes[p.id].Node.Operate(p.ctx, "console.link", admin.ConsoleLink.Query(h.console).Args...)
	ok(p.T, err)
	link, err := admin.ConsoleLink.Decode(answer)
	ok(p.T, err)
	return `{"code":"` + link.Code + `"}`
}

func (p *accessPoint) consoleSession(h *accessHolder) accessProbe {
	tab := p.newTab()
	tab.expect(200, "POST", "session", p.newLink(h))
	return func() string { return accessOf(tab.do("GET", "session", "")) }
}

// consoleLinks uses one link for each probe: before the change and after it.
func (p *accessPoint) consoleLinks(h *accessHolder) accessProbe {
	links := []string{p.newLink(h), p.newLink(h)}
	return func() string {
		link := links[0]
		links = links[1:]
		return accessOf(p.newTab().do("POST", "session", link))
	}
}
