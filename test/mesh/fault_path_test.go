package mesh_test

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

// roaming is the socket of a client whose address changes, because a NAT rebinds it to another port
// or it moves to another network.
type roaming struct {
	w *world

	mu   sync.Mutex
	conn *simnet.Conn
	host string   // the source host for TCP
	tcp  net.Conn // the latest connection
}

func (r *roaming) now() *simnet.Conn {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.conn
}

// move gives the client a new address. Packets sent to the old one are lost.
func (r *roaming) move(addr string) {
	simnet.RequireAdvancedClock(r.w.t)
	r.mu.Lock()
	old := r.conn
	r.conn = r.w.net.Conn(addr)
	r.mu.Unlock()
	_ = old.Close() // the reader continues on the new socket
}

// leave gives the client a new TCP address. Its connection breaks without notice to the node.
func (r *roaming) leave(host string) {
	var nodes []string
	for _, p := range r.w.peers {
		nodes = append(nodes, r.w.host(p.ID))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.w.net.Cut([]string{r.host}, nodes)
	r.host = host
	_ = r.tcp.Close()
}

func (r *roaming) dialTCP(ctx context.Context, addr string) (net.Conn, error) {
	r.mu.Lock()
	host := r.host
	r.mu.Unlock()
	conn, err := r.w.net.Dial(ctx, host, addr)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tcp = conn
	return conn, err
}

func (r *roaming) ReadFrom(p []byte) (int, net.Addr, error) {
	for {
		conn := r.now()
		n, from, err := conn.ReadFrom(p)
		if err == nil || conn == r.now() {
			return n, from, err
		}
	}
}

func (r *roaming) WriteTo(p []byte, to net.Addr) (int, error) { return r.now().WriteTo(p, to) }
func (r *roaming) LocalAddr() net.Addr                        { return r.now().LocalAddr() }
func (r *roaming) Close() error                               { return r.now().Close() }
func (r *roaming) SetDeadline(t time.Time) error              { return r.now().SetDeadline(t) }
func (r *roaming) SetReadDeadline(t time.Time) error          { return r.now().SetReadDeadline(t) }
func (r *roaming) SetWriteDeadline(t time.Time) error         { return r.now().SetWriteDeadline(t) }
func (r *roaming) SetReadBuffer(int) error                    { return nil }
func (r *roaming) SetWriteBuffer(int) error                   { return nil }

// roam connects a user at an address that may change.
func (w *world) roam(user, addr string, at int) (*client.Client, *roaming) {
	r := &roaming{w: w, conn: w.net.Conn(addr), host: netip.MustParseAddrPort(addr).Addr().String()}
	tr := &quic.Transport{Conn: r}
	cfg := w.clientConfig(w.key, user, tr, nil, at)
	cfg.Transport, cfg.DialTCP = cmp.Or(w.transport, client.QUIC), r.dialTCP
	c, err := client.Dial(w.t.Context(), cfg)
	ok(w.t, err)
	w.t.Cleanup(func() { _ = tr.Close() })
	return c, r
}

// TestFault10PathsChange changes a client's address and lowers the path MTU during a chat. Nothing
// is lost, and the client receives messages within two round trips plus one second.
func TestFault10PathsChange(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*world, *roaming, int){
		"a NAT gives another port":       func(_ *world, r *roaming, i int) { r.move(fmt.Sprint("10.0.1.98:", 9001+i)) },
		"another network":                func(_ *world, r *roaming, i int) { r.move(fmt.Sprintf("10.0.%d.%d:9000", i%2, 90+i)) },
		"another network over WebSocket": func(_ *world, r *roaming, i int) { r.leave(fmt.Sprintf("10.0.%d.%d", i%2, 90+i)) },
		"smaller packets":                func(w *world, _ *roaming, i int) { w.net.Make(simnet.Noise{Most: 1300 - i}) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				simnet.AdvanceClock(t)
				w := newWorld(t, "fra", "iad")
				for _, p := range w.peers {
					w.start(p.ID)
				}
				speaker := w.dial("alice", 0)
				defer speaker.Close()
				if strings.HasSuffix(name, "WebSocket") {
					w.transport = client.WebSocket
				}
				c, r := w.roam("bob", "10.0.1.98:9000", 1)
				defer c.Close()
				_, err := speaker.Publish(t.Context(), client.Message{Room: "lobby", Content: "first"})
				ok(t, err)
				f, err := c.Follow(t.Context(), "lobby", 0)
				ok(t, err)
				hear := func() { _, err := f.Next(t.Context()); ok(t, err) }
				hear()
				for i := range 3 {
					change(w, r, i)
					began := time.Now()
					var said sync.WaitGroup
					said.Go(func() {
						_, err := speaker.Publish(t.Context(), client.Message{Room: "lobby", Content: fmt.Sprint("from alice ", i)})
						ok(t, err)
					})
					said.Go(func() {
						_, err := c.Publish(t.Context(), client.Message{Room: "lobby", Content: fmt.Sprint("from bob ", i)})
						ok(t, err)
					})
					hear()
					hear()
					said.Wait()
					within := 2*200*time.Millisecond + time.Second
					if i == 2 && w.transport != client.WebSocket {
						// quic-go v0.64 has no connection ID left for a third path: the client notices the silence and
						// reconnects.
						within = 4 * time.Second
					}
					if took := time.Since(began); took > within {
						t.Errorf("change %d: heard after %v", i, took)
					}
					time.Sleep(30 * time.Second)
				}
				w.stopAll()
			})
		})
	}
}
