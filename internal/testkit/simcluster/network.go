package simcluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simnet"
	"github.com/starling-im/starling/internal/testkit/testhook"
	"github.com/starling-im/starling/mesh"
)

// DialForTest is Dial for a client that is closed when the test ends.
func (w *World) DialForTest(user string, nodes ...int) *client.Client {
	c := w.Dial(user, nodes...)
	w.T.Cleanup(func() { _ = c.Close() })
	return c
}

// Roaming is the socket of a client whose address changes, because a NAT rebinds it to another port
// or it moves to another network.
type Roaming struct {
	W *World

	mu   sync.Mutex
	Conn *simnet.Conn
	Host string   // the source host for TCP
	tcp  net.Conn // the latest connection
}

func (r *Roaming) now() *simnet.Conn {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.Conn
}

// Move gives the client a new address. Packets sent to the old one are lost.
func (r *Roaming) Move(addr string) {
	simnet.RequireAdvancedClock(r.W.T)
	r.mu.Lock()
	old := r.Conn
	r.Conn = r.W.Net.Conn(addr)
	r.mu.Unlock()
	_ = old.Close() // the reader continues on the new socket
}

// Leave gives the client a new TCP address. Its connection breaks without notice to the node.
func (r *Roaming) Leave(host string) {
	var nodes []string
	for _, p := range r.W.Peers {
		nodes = append(nodes, r.W.Host(p.ID))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.W.Net.Cut([]string{r.Host}, nodes)
	r.Host = host
	_ = r.tcp.Close()
}

func (r *Roaming) DialTCP(ctx context.Context, addr string) (net.Conn, error) {
	r.mu.Lock()
	host := r.Host
	r.mu.Unlock()
	conn, err := r.W.Net.Dial(ctx, host, addr)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tcp = conn
	return conn, err
}

func (r *Roaming) ReadFrom(p []byte) (int, net.Addr, error) {
	for {
		conn := r.now()
		n, from, err := conn.ReadFrom(p)
		if err == nil || conn == r.now() {
			return n, from, err
		}
	}
}

func (r *Roaming) WriteTo(p []byte, to net.Addr) (int, error) { return r.now().WriteTo(p, to) }
func (r *Roaming) LocalAddr() net.Addr                        { return r.now().LocalAddr() }
func (r *Roaming) Close() error                               { return r.now().Close() }
func (r *Roaming) SetDeadline(t time.Time) error              { return r.now().SetDeadline(t) }
func (r *Roaming) SetReadDeadline(t time.Time) error          { return r.now().SetReadDeadline(t) }
func (r *Roaming) SetWriteDeadline(t time.Time) error         { return r.now().SetWriteDeadline(t) }
func (r *Roaming) SetReadBuffer(int) error                    { return nil }
func (r *Roaming) SetWriteBuffer(int) error                   { return nil }

// CurrentAddr returns where the node is that w.Peers lists at addr. Clients follow a move, as they
// would through DNS. The configuration of the other nodes does not.
func (w *World) CurrentAddr(addr string) string {
	if to, moved := w.newAddrs.Load(addr); moved {
		return to.(string)
	}
	return addr
}

// UnusedAddr returns a new address on a node's host, so that partitions apply to it.
func (w *World) UnusedAddr(id string) string {
	w.ports++
	return fmt.Sprint(w.Host(id), ":", 7400+w.ports)
}

// Readdress gives a node a new address from its next start on.
func (w *World) Readdress(id string) {
	w.newAddrs.Store(w.Peers[w.PeerIndex(id)].Addr, w.UnusedAddr(id))
}

// listenAt edits a node's own address, as the operations guide says.
func listenAt(cfg *starling.Config, addr string) {
	cfg.Listen, cfg.Peers = addr, slices.Clone(cfg.Peers)
	cfg.Peers[slices.IndexFunc(cfg.Peers, func(p starling.Peer) bool { return p.ID == cfg.Node })].Addr = addr
}

// ExpectCloneRefused starts a copy of a running node at addr. It must stop by itself, also
// after each call of restart.
func (w *World) ExpectCloneRefused(id, addr string) (restart func()) {
	w.T.Helper()
	original := w.Nodes[id].Setup
	cfg, env := original.Config, original.Env
	listenAt(&cfg, addr)
	cfg.Data = w.T.TempDir()
	files, _ := filepath.Glob(filepath.Join(original.Config.Data, "*"))
	for _, name := range files {
		if content, err := os.ReadFile(name); err == nil { // neither a folder nor a temporary file
			OK(w.T, os.WriteFile(filepath.Join(cfg.Data, filepath.Base(name)), content, 0o600))
		}
	}
	env.HTTP, env.FS = nil, w.Disks[id].Copy()
	restart = func() {
		env.Conn, env.Hooks = w.Net.Conn(addr), &testhook.Hooks{OpenBucket: original.OpenBucket}
		clone, err := NewTestNode(cfg, env)
		OK(w.T, err)
		ctx, cancel := context.WithTimeout(w.T.Context(), time.Minute)
		defer cancel()
		if err := clone.Run(ctx); !errors.Is(err, mesh.ErrSameNode) {
			w.T.Errorf("the clone of %s ended with %v", id, err)
		}
	}
	restart()
	return restart
}

// RoomOf returns a Frankfurt room for which the first of the given relays ranks highest.
func RoomOf(relays ...string) string {
	for i := 0; ; i++ {
		room := fmt.Sprint("~fra/lobby-", i)
		if geo.Rank("demo/"+room, relays)[0] == relays[0] {
			return room
		}
	}
}
