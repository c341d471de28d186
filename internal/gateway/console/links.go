package console

import (
	"context"
	"crypto/rand"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// linkLifetime is how long a link can be used.
	linkLifetime = 10 * time.Minute
	// maxLinks limits the unused links of one node.
	maxLinks = 1000
	// maxNameBytes limits the name of a person.
	maxNameBytes = 64
)

var errInvalidLink = wire.Errorf(wire.CodeUnauthenticated, "the sign-in link is invalid, was already used or has expired: get a new one with edge-node console")

// links holds the sessions of this node's unused links, by their secrets. A link works once because
// only the node that issued it knows its session.
type links struct {
	mu     sync.Mutex
	unused map[string]session
}

func (l *links) add(secret string, s session, now time.Time) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.unused, func(_ string, s session) bool { return linkExpired(s, now) })
	if len(l.unused) >= maxLinks {
		return wire.Errorf(wire.CodeTooMany, "this node has %d unused console links, which is the limit; each expires after %v", maxLinks, linkLifetime)
	}
	if l.unused == nil {
		l.unused = map[string]session{}
	}
	l.unused[secret] = s
	return nil
}

func (l *links) take(secret string, now time.Time) (session, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s, ok := l.unused[secret]
	delete(l.unused, secret)
	return s, ok && !linkExpired(s, now)
}

func linkExpired(s session, now time.Time) bool {
	return now.Sub(time.UnixMilli(s.Created)) > linkLifetime
}

func checkName(name string) error {
	if len(name) > maxNameBytes || (room.ID{App: name, Room: name}).Validate() != nil {
		return wire.Errorf(wire.CodeBadRequest, "invalid name %.70q: must be 1 to %d bytes without control characters", name, maxNameBytes)
	}
	return nil
}

// createLink handles admin.ConsoleLink.
func (c *Console) createLink(_ context.Context, p relay.Peer, a admin.ConsoleLinkArgs) (info admin.ConsoleLinkInfo, err error) {
	if err := checkName(a.Name); err != nil {
		return info, err
	}
	now := c.cfg.Cluster.Clock.Latest()
	s := session{ID: rand.Text(), Name: a.Name, App: a.App, Role: a.Role, Lacks: uint8(p.Lacks), Signer: p.Signer, OperatorKeys: c.keysOf(directory.SystemApp), Created: now.UnixMilli()}
	if err := c.checkRole(s); err != nil {
		return info, err
	}
	// Checked after keysOf, or a link could outlive a key that was deleted during this request.
	state := c.cfg.Cluster.State()
	if system, _ := state.App(directory.SystemApp); p.Signer != "" && !system.HasSecret(p.Signer) {
		return info, wire.Errorf(wire.CodeTokenExpired, "the token's key was deleted")
	}
	if a.App != "" {
		app, _ := state.App(a.App)
		s.AppID = app.ID
		if err := c.checkApp(a.App); err != nil {
			return info, err
		}
		if s.AppKeys = c.keysOf(a.App); len(s.AppKeys) == 0 {
			return info, wire.Errorf(wire.CodeConflict, "app %q has no key: create one with edge-node apps keys create", a.App)
		}
	}
	secret := rand.Text()
	if err := c.links.add(secret, s, now); err != nil {
		return info, err
	}
	return admin.ConsoleLinkInfo{Code: c.sign("link", []byte(secret+" "+c.cfg.Cluster.Node)), Expires: now.Add(linkLifetime).UnixMilli()}, nil
}

// checkApp returns an error unless app is a tenant.
func (c *Console) checkApp(app string) error {
	if _, ok := c.cfg.Cluster.State().App(app); !ok || app == directory.SystemApp {
		return cluster.NoApp(app)
	}
	return nil
}

// redeem consumes a link. Its signature keeps strangers from causing requests between nodes.
func (c *Console) redeem(ctx context.Context, code string) (session, error) {
	if !c.verify("link", code) {
		return session{}, errInvalidLink
	}
	secret, node, _ := strings.Cut(string(payloadOf(code)), " ")
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	s, err := query.Call(ctx, c.cfg.Registry, node, peerop.RedeemConsoleLink, peerop.RedeemConsoleLinkArgs{Secret: secret})
	switch {
	case wire.Code(err) == wire.CodeNotFound:
		return s, errInvalidLink
	case err != nil:
		return s, wire.Errorf(wire.CodeUnavailable, "cannot reach node %s, which issued the link: get a new one with edge-node console", node)
	}
	return s, nil
}

// redeemLocal handles peerop.RedeemConsoleLink.
func (c *Console) redeemLocal(_ context.Context, _ relay.Peer, a peerop.RedeemConsoleLinkArgs) (session, error) {
	s, ok := c.links.take(a.Secret, c.cfg.Cluster.Clock.Latest())
	if !ok {
		return session{}, wire.Errorf(wire.CodeNotFound, "unknown console link")
	}
	return s, nil
}
