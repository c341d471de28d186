//go:build e2e

package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/wire"
)

// roaming is a socket whose address may change, and whose path may take smaller packets.
type roaming struct {
	now  atomic.Pointer[net.UDPConn]
	most atomic.Int64 // bytes of a packet; 0 = any
}

// move takes another port.
func (r *roaming) move(t *testing.T) {
	t.Helper()
	next, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	if old := r.now.Swap(next); old != nil {
		_ = old.Close() // its reader goes on at the new one
	}
}

func (r *roaming) passes(n int) bool { return r.most.Load() == 0 || int64(n) <= r.most.Load() }

func (r *roaming) ReadFrom(p []byte) (int, net.Addr, error) {
	for {
		conn := r.now.Load()
		n, from, err := conn.ReadFrom(p)
		if err == nil && r.passes(n) || err != nil && conn == r.now.Load() {
			return n, from, err
		}
	}
}

func (r *roaming) WriteTo(p []byte, to net.Addr) (int, error) {
	if !r.passes(len(p)) {
		return len(p), nil
	}
	return r.now.Load().WriteTo(p, to)
}

func (r *roaming) LocalAddr() net.Addr { return r.now.Load().LocalAddr() }

func (r *roaming) Close() error { return r.now.Load().Close() }

func (r *roaming) SetDeadline(t time.Time) error { return r.now.Load().SetDeadline(t) }

func (r *roaming) SetReadDeadline(t time.Time) error { return r.now.Load().SetReadDeadline(t) }

func (r *roaming) SetWriteDeadline(t time.Time) error { return r.now.Load().SetWriteDeadline(t) }

func (r *roaming) SetReadBuffer(n int) error { return r.now.Load().SetReadBuffer(n) }

func (r *roaming) SetWriteBuffer(n int) error { return r.now.Load().SetWriteBuffer(n) }

// roam connects a user over a socket that roams.
func (j *judged) roam(user, addr string) (*client.Client, *roaming) {
	j.t.Helper()
	token, err := cli.TokenSource(j.context, cli.DevApp, edge.Claims{User: user})
	if err != nil {
		j.t.Fatal(err)
	}
	roots, err := j.context.Roots()
	if err != nil {
		j.t.Fatal(err)
	}
	r := &roaming{}
	r.move(j.t)
	tr := &quic.Transport{Conn: r}
	c, err := client.Dial(j.t.Context(), client.Config{
		Addrs: []string{addr}, Token: token, RootCAs: roots, ServerName: j.context.ServerName,
		Dial: func(ctx context.Context, addr string, t *tls.Config, q *quic.Config) (*quic.Conn, error) {
			to, err := net.ResolveUDPAddr("udp", addr)
			if err != nil {
				return nil, err
			}
			return tr.Dial(ctx, to, t, q)
		},
	})
	if err != nil {
		j.t.Fatal(err)
	}
	j.t.Cleanup(func() { _, _ = c.Close(), tr.Close() })
	return c, r
}

// A client gets another port, as from a NAT, and its path takes smaller packets, while it
// chats: what is said then is heard, once and in order.
func TestFault10PathsChange(t *testing.T) {
	t.Parallel()
	j := judgedMesh(t, "--regions", "fra")
	bob, path := j.roam("bob", j.Nodes[0].QUIC)
	f, err := bob.Follow(t.Context(), "lobby", 0)
	if err != nil {
		t.Fatal(err)
	}
	next := uint64(1)
	say := func(text string) time.Duration {
		began := time.Now()
		var said sync.WaitGroup
		for _, c := range []*client.Client{j.clients[0], bob} {
			said.Go(func() {
				if _, err := c.Publish(t.Context(), client.Message{Room: "lobby", Content: text + strings.Repeat(".", 5000)}); err != nil {
					t.Error(err)
				}
			})
		}
		for range 2 {
			if e, err := f.Next(t.Context()); err != nil || e.Seq != next {
				t.Fatalf("%q: seq %d, %v, where %d belongs", text, e.Seq, err, next)
			}
			next++
		}
		said.Wait()
		return time.Since(began)
	}
	t.Logf("at first it takes %v", say("hello"))
	path.move(t)
	t.Logf("with another port %v", say("from another port"))
	path.most.Store(1300)
	t.Logf("with packets of at most 1300 bytes %v", say("in smaller pieces"))
}

// The session of a page over WebTransport outlives that too.
func TestFault10PageMoves(t *testing.T) {
	t.Parallel()
	j := judgedMesh(t, "--regions", "fra")
	path := &roaming{}
	path.move(t)
	tr := &quic.Transport{Conn: path}
	defer tr.Close()
	page, err := j.rawClient(rawConfig{node: j.Nodes[0].QUIC, user: "page", door: overWebTransport, over: tr})
	if err != nil {
		t.Fatal(err)
	}
	defer page.close()
	for i, change := range []func(){func() {}, func() { path.move(t) }, func() { path.most.Store(1300) }} {
		change()
		began := time.Now()
		if err := page.ask(sayIn("lobby", fmt.Sprint(i, strings.Repeat(".", 5000)))); err != nil {
			t.Fatalf("after change %d: %v", i, err)
		}
		t.Logf("change %d: %v until the ack", i, time.Since(began))
	}
}

// Tokens that prove nothing let nobody in by any door, and say no more than that.
func TestFault24TokensAreRefused(t *testing.T) {
	t.Parallel()
	j := judgedMesh(t, "--regions", "fra")
	key := edge.Key{ID: j.context.Keys[cli.DevApp].ID, App: cli.DevApp, Secret: j.context.Keys[cli.DevApp].Secret}
	make := func(k edge.Key, life time.Duration) string {
		token, err := edge.Mint(k, edge.Claims{User: "mallory", Expires: time.Now().Add(life)})
		if err != nil {
			t.Fatal(err)
		}
		return token
	}
	foreign, other := key, key
	foreign.Secret, other.App = []byte(strings.Repeat("x", 32)), "other"
	good := make(key, time.Minute)
	parts := strings.Split(good, ".")
	for name, x := range map[string]struct{ token, code string }{
		"good":               {good, ""},
		"expired":            {make(key, -time.Minute), wire.CodeTokenExpired},
		"of another secret":  {make(foreign, time.Minute), wire.CodeUnauthenticated},
		"for another app":    {make(other, time.Minute), wire.CodeUnauthenticated},
		"signed by nobody":   {"eyJhbGciOiJub25lIn0." + parts[1] + ".", wire.CodeUnauthenticated},
		"changed afterwards": {parts[0] + "." + strings.Split(make(key, time.Hour), ".")[1] + "." + parts[2], wire.CodeUnauthenticated},
	} {
		for _, door := range doors {
			r, err := j.rawClient(rawConfig{node: j.Nodes[0].QUIC, user: "mallory", token: x.token, door: door})
			if wire.Code(err) != x.code {
				t.Errorf("%s, over %s: %v, want %q", name, door, err, x.code)
			}
			if err == nil {
				r.close()
			} else if text := fmt.Sprint(err); strings.Contains(text, string(key.Secret)) || strings.Contains(text, x.token) {
				t.Errorf("%s: the refusal tells %q", name, text)
			}
		}
	}
}
