package devcmd

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/cmd/edge-node/internal/nodecmd"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/wire"
)

// Context returns the context with which other commands find the cluster.
func (p *Plan) Context(name string, o Options) *home.Context {
	c := &home.Context{
		Name: name, Cluster: p.Cluster, Instance: rand.Text(), App: cli.DevApp, CA: string(p.root.RootPEM()),
		ServerName: identity.ServerName(p.Cluster), WAN: o.wan, Keys: p.Keys, Tokens: make(map[string]string),
	}
	if o.Data == "" {
		c.Temporary = p.Dir
	}
	for _, n := range p.Peers {
		c.Nodes = append(c.Nodes, home.Node{ID: n.ID, Region: n.Region, Addr: n.Addr})
	}
	return c
}

// takeOver checks that the saved context may be replaced: it must belong to a dev cluster that
// is no longer running. It removes the files that such a cluster left behind. It ignores the
// addresses in ours, because this cluster holds those ports.
func (a *app) takeOver(ctx context.Context, ours ...home.Node) error {
	old, err := a.LoadContext()
	if errors.Is(err, home.ErrNone) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("%w; delete the context file, or use --context NAME", err)
	}
	switch {
	case old.Cluster != cli.DevCluster:
		return fmt.Errorf("context %q belongs to cluster %q, which is not a dev cluster: use --context NAME", a.Context, old.Cluster)
	case slices.ContainsFunc(old.Nodes, func(n home.Node) bool { return slices.Contains(ours, n) }):
	case a.isRunning(ctx, old):
		return fmt.Errorf("the cluster of context %q is already running: stop it, or use --context NAME", a.Context)
	}
	removeTemporary(old.Temporary)
	return nil
}

// probeTimeout limits the check for a running cluster.
const probeTimeout = 2 * time.Second

// isRunning reports whether any node of the cluster responds, even with a refusal.
func (a *app) isRunning(ctx context.Context, mesh *home.Context) bool {
	if !anyPortOpen(ctx, mesh) {
		return false
	}
	token, err := cli.TokenSource(mesh, directory.SystemApp, cli.OperatorClaims)
	if err != nil {
		return false
	}
	addrs, err := mesh.AllAddrs("", 0)
	if err != nil {
		return false
	}
	c, err := a.Dial(ctx, mesh, cli.DialOptions{Addrs: addrs, Token: token, Timeout: probeTimeout})
	if err == nil {
		_ = c.Close()
	}
	var said *wire.Error
	return err == nil || errors.As(err, &said)
}

// anyPortOpen reports whether any node's TCP port is open. A closed port is detected at once.
func anyPortOpen(ctx context.Context, mesh *home.Context) bool {
	d := net.Dialer{Timeout: probeTimeout}
	for _, n := range mesh.Nodes {
		c, err := d.DialContext(ctx, "tcp", n.Addr)
		if err == nil {
			_ = c.Close()
		}
		if !errors.Is(err, syscall.ECONNREFUSED) {
			return true
		}
	}
	return false
}

// temporaryPrefix is the name prefix of dev's temporary folders.
const temporaryPrefix = "starling-dev-"

// removeTemporary removes the temporary folder of a dev cluster that has stopped.
func removeTemporary(dir string) {
	if dir == "" || !strings.HasPrefix(filepath.Base(dir), temporaryPrefix) {
		return
	}
	unlock, err := lockFile(filepath.Join(dir, "dev.lock"))
	if err != nil {
		return // already removed, or still in use
	}
	unlock()
	_ = os.RemoveAll(dir)
}

// warnAbout prints warnings about a valid but suspicious plan.
func (a *app) warnAbout(plan *Plan) {
	for _, r := range plan.Regions {
		if _, ok := geo.Pops().Place(r); !ok {
			a.Warn(fmt.Sprintf("unknown location for region %s: distances cannot be estimated", r))
		}
	}
	if weak := nodecmd.FaultToleranceWarning(plan.Configs[0]); weak != "" {
		a.Warn(weak)
	}
}
