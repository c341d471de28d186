package mesh_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/internal/testkit/testhook"
	"github.com/starling-im/starling/mesh"
)

// currentAddr returns where the node is that w.peers lists at addr. Clients follow a move, as they
// would through DNS. The configuration of the other nodes does not.
func (w *world) currentAddr(addr string) string {
	if to, moved := w.newAddrs.Load(addr); moved {
		return to.(string)
	}
	return addr
}

// unusedAddr returns a new address on a node's host, so that partitions apply to it.
func (w *world) unusedAddr(id string) string {
	w.ports++
	return fmt.Sprint(w.host(id), ":", 7400+w.ports)
}

// readdress gives a node a new address from its next start on.
func (w *world) readdress(id string) {
	w.newAddrs.Store(w.peers[w.peerIndex(id)].Addr, w.unusedAddr(id))
}

// listenAt edits a node's own address, as the operations guide says.
func listenAt(cfg *starling.Config, addr string) {
	cfg.Listen, cfg.Peers = addr, slices.Clone(cfg.Peers)
	cfg.Peers[slices.IndexFunc(cfg.Peers, func(p starling.Peer) bool { return p.ID == cfg.Node })].Addr = addr
}

// expectCloneRefused starts a copy of a running node at addr. It must stop by itself, also
// after each call of restart.
func (w *world) expectCloneRefused(id, addr string) (restart func()) {
	w.t.Helper()
	original := w.nodes[id].setup
	cfg, env := original.Config, original.Env
	listenAt(&cfg, addr)
	cfg.Data = w.t.TempDir()
	files, _ := filepath.Glob(filepath.Join(original.Config.Data, "*"))
	for _, name := range files {
		if content, err := os.ReadFile(name); err == nil { // neither a folder nor a temporary file
			ok(w.t, os.WriteFile(filepath.Join(cfg.Data, filepath.Base(name)), content, 0o600))
		}
	}
	env.HTTP, env.FS = nil, w.disks[id].Copy()
	restart = func() {
		env.Conn, env.Hooks = w.net.Conn(addr), &testhook.Hooks{OpenBucket: original.OpenBucket}
		clone, err := newTestNode(cfg, env)
		ok(w.t, err)
		ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
		defer cancel()
		if err := clone.Run(ctx); !errors.Is(err, mesh.ErrSameNode) {
			w.t.Errorf("the clone of %s ended with %v", id, err)
		}
	}
	restart()
	return restart
}

// readdress WHO: nodes lose power, and restart at once at new addresses.
func readdressed(l *life, words []string) func() {
	for _, id := range l.up(l.who(words[0])) {
		l.kill(id, 0)
		l.readdress(id)
		l.start(id)
	}
	return nil
}

// clone WHO: copies of running nodes start at other addresses. A node that others may not reach is
// spared, because its clone looks like a move onto an old disk.
func cloned(l *life, words []string) func() {
	for _, id := range l.up(l.who(words[0])) {
		unsettled := func(at string) bool {
			if time.Since(l.nodes[at].started) < 10*time.Second || len(l.nodes[at].done) > 0 {
				return true
			}
			m := l.world.member(at, id)
			return m.State != "alive" || at != id && m.Path == ""
		}
		if len(l.cuts) > 0 || len(l.running()) < 3 || l.harmed[id] || slices.ContainsFunc(l.running(), unsettled) {
			l.note("%s is not cloned now", id)
			continue
		}
		l.expectCloneRefused(id, l.unusedAddr(id))
		l.did["refused clones"]++
	}
	return nil
}

// addIdentityFaults adds a new address and some clones to each chapter.
func (c *chances) addIdentityFaults() {
	for begins := time.Duration(0); begins+time.Minute < c.length; begins += chapter {
		span := min(chapter, c.length-begins) - 30*time.Second
		for _, verb := range []string{"readdress ", "clone ", "clone ", "clone "} {
			c.add(begins+15*time.Second+time.Duration(c.Int64N(int64(span))), verb+c.pick("leader", c.node()), 0)
		}
	}
}
