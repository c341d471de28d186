package access

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// The app's revocation log, or else the directory, stores session revocations and distributes them to
// all nodes. While neither is reachable, each node that has received a revocation enforces it and
// keeps trying to store it.

const (
	// maxPendingRevocations is the number of unstored revocations from which a node begins no more.
	maxPendingRevocations = 10_000
	// revocationRetryInterval is how often a node tries to store them.
	revocationRetryInterval = 5 * time.Second
	// logTimeout is how long a revocation waits for the app's log before it goes to the directory.
	logTimeout = 2 * time.Second
	// directoryRate (per second) and directoryBurst limit the revocations that one app adds to the
	// directory's log through this node, unless the limit on its backend's changes covers them.
	directoryRate, directoryBurst = 2, 120
)

// pendingRevocations are those that have not been stored yet, oldest first.
type pendingRevocations struct {
	mu   sync.Mutex
	list []peerop.SessionRevocation
}

// add adds a revocation unless it is stored. stored is called under the
// lock, so that a concurrent remove cannot leave a stored revocation in the list.
func (p *pendingRevocations) add(r peerop.SessionRevocation, stored func() bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !stored() {
		p.list = append(p.list, r)
	}
}

// remove removes a revocation and reports whether it was pending.
func (p *pendingRevocations) remove(e directory.Expelled) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := len(p.list)
	p.list = slices.DeleteFunc(p.list, func(r peerop.SessionRevocation) bool { return r.Expelled == e })
	return len(p.list) < before
}

// removeApp removes the revocations of a deleted app.
func (p *pendingRevocations) removeApp(app string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.list = slices.DeleteFunc(p.list, func(r peerop.SessionRevocation) bool { return r.App == app })
}

// checkSpace refuses a further revocation, because none may be dropped.
func (p *pendingRevocations) checkSpace() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.list) < maxPendingRevocations {
		return nil
	}
	return wire.Errorf(wire.CodePendingFull, "%d revocations are waiting to be stored, which is the limit", len(p.list)).After(time.Minute)
}

func (p *pendingRevocations) snapshot() []peerop.SessionRevocation {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.list)
}

// latest returns the time of a user's latest unexpired revocation, or 0. Times are Unix ms.
func (p *pendingRevocations) latest(app, user string, now int64) (at int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.list) == 0 { // the usual case needs no hash
		return 0
	}
	hashed := directory.Expel(app, user, 0, 0).User
	for _, r := range p.list {
		if r.App == app && r.User == hashed && r.Until >= now {
			at = max(at, r.Before)
		}
	}
	return at
}

// revoke has all reachable nodes enforce a new revocation, and returns it with the number of sessions
// that they closed.
func (s *Service) revoke(ctx context.Context, app, user, by string, erasure bool) (r peerop.SessionRevocation, closed int) {
	life := s.revocationLife(ctx, app, user)
	now, latest, certain := s.possibleDates(app)
	// A site's clock may be slow. A token further ahead was accepted while the clock had jumped.
	if lead := s.cfg.LastIssued().Sub(now); lead > 0 && s.cfg.Cluster.AtSite() {
		now = now.Add(min(lead, edge.SiteClockSkew))
	}
	// Only a newer revocation ends the sign-ins since the last one, whose node's clock may have been ahead.
	next := time.UnixMilli(s.SignedOutAt(app, user) + 1)
	if next.After(now) && next.Sub(now) < 2*edge.SiteClockSkew {
		now = next
	}
	key := undatedKeyOf(app, user, erasure && s.cfg.Cluster.Supports(directory.LevelLifecycle))
	if !certain {
		s.undated.add(undatedRevocation{Key: key, By: by, Guessed: now.UnixMilli(), Latest: latest.UnixMilli(), Life: life})
	}
	r = newRevocation(key, by, now, life)
	return r, s.enforce(ctx, r)
}

// revocationLife returns how long a user's credentials can stay valid.
func (s *Service) revocationLife(ctx context.Context, app, user string) time.Duration {
	life := s.cfg.TokenLife
	for _, column := range s.columns {
		if column.Life != nil {
			life = max(life, column.Life(ctx, app, user))
		}
	}
	if app == directory.SystemApp {
		life = max(life, systemRevocationLife)
	}
	if s.LongIssuerTokens() {
		life = max(life, files.UploadLife) // the user's upload URLs must not become valid again
	}
	if a, _ := s.cfg.Cluster.State().App(app); len(a.Issuers) > 0 && s.LongIssuerTokens() {
		life = max(life, edge.IssuerTokenLife)
	}
	if len(s.cfg.Cluster.State().Sites()) > 0 {
		life += 2 * edge.SiteClockSkew
	}
	return life
}

func newRevocation(of undatedKey, by string, at time.Time, life time.Duration) peerop.SessionRevocation {
	until := at.Add(life + 2*wire.ClockSkew)
	e := directory.Expelled{App: of.App, User: of.User, Erasure: of.Erasure, Before: at.UnixMilli(), Until: until.UnixMilli()}
	return peerop.SessionRevocation{Expelled: e, ID: rand.Text(), By: by}
}

// enforce passes r to all reachable nodes, and returns the number of sessions that they closed.
func (s *Service) enforce(ctx context.Context, r peerop.SessionRevocation) (closed int) {
	for _, n := range query.Gather(ctx, s.cfg.Registry, peerop.DisconnectUser, peerop.DisconnectUserArgs{Revocation: r}) {
		closed += n
	}
	return closed
}

// systemRevocationLife is how long a revocation of the system app is kept. It covers the longest
// session of the admin console.
const systemRevocationLife = 12 * time.Hour

// disconnectLocal handles peerop.DisconnectUser.
func (s *Service) disconnectLocal(_ context.Context, _ relay.Peer, a peerop.DisconnectUserArgs) ([]int, error) {
	r := a.Revocation
	s.pending.add(r, func() bool { return s.cfg.Revocations.Knows(r.Expelled) })
	return []int{s.announce(r.App, r.Expelled)}, nil
}

// announce passes revocations to the columns, and returns the number of sessions that they have closed.
func (s *Service) announce(app string, revoked ...directory.Expelled) (closed int) {
	for _, column := range s.columns {
		if column.Revoked != nil {
			closed += column.Revoked(app, revoked)
		}
	}
	return closed
}

// LongIssuerTokens is edge.Config.LongIssuerTokens. Older releases keep a revocation only for
// as long as an app's token lives.
func (s *Service) LongIssuerTokens() bool { return s.cfg.Cluster.Supports(directory.LevelConsumers) }
