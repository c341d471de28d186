package tenant

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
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
	// revocationTimeout is how long admin.DisconnectUser waits for the directory and the inbox.
	revocationTimeout = 4 * time.Second
	// erasureRevocationTimeout is how long an erasure waits for its revocation.
	erasureRevocationTimeout = time.Second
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
	hashed := directory.Expel(app, user, 0, 0).User
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.list {
		if r.App == app && r.User == hashed && r.Until >= now {
			at = max(at, r.Before)
		}
	}
	return at
}

// disconnect handles admin.DisconnectUser. It closes the user's sessions on all
// reachable nodes; the stored revocation informs the others. It also removes the user's push devices and sign-ins.
func (s *Service) disconnect(ctx context.Context, p relay.Peer, a admin.ConnectionsArgs) (info admin.DisconnectedInfo, _ error) {
	if err := (room.ID{App: a.User, Room: a.User}).Validate(); err != nil { // user names follow the rules of room names
		return info, cluster.WireError(err)
	}
	if err := cmp.Or(s.cfg.Revocations.Admit(p), s.pending.checkSpace()); err != nil {
		return info, err
	}
	r, closed := s.revoke(ctx, p.App, a.User, p.User, false)
	info.Sessions = closed
	ctx, cancel := context.WithTimeout(ctx, revocationTimeout)
	defer cancel()
	var removal sync.WaitGroup
	var removed, signedOut bool
	removal.Go(func() { signedOut = s.cfg.SignIns.SignOutUser(ctx, p.App, a.User) == nil })
	removal.Go(func() {
		removed, _ = complete(ctx, func() error { return s.cfg.Push.RemoveDevices(ctx, p.App, a.User) })
	})
	stored, err := complete(ctx, func() error { return s.storeRevocation(ctx, r) })
	removal.Wait()
	info.Done = stored && removed && signedOut
	return info, err
}

// revoke has all reachable nodes enforce a new revocation, and returns it with the number of sessions
// that they closed.
func (s *Service) revoke(ctx context.Context, app, user, by string, erasure bool) (r peerop.SessionRevocation, closed int) {
	life := max(s.cfg.TokenLife, s.cfg.SignIns.RevocationLife(ctx, app, user))
	now := s.cfg.Cluster.Clock.Latest()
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
	if s.cfg.Cluster.AtSite() && s.cfg.LastIssued().After(now) { // the site's clock is slow
		now = s.cfg.LastIssued()
	}
	// Only a newer revocation ends the sign-ins since the last one, whose node's clock may have been ahead.
	next := time.UnixMilli(max(s.cfg.Revocations.SignedOutAt(app, user), s.Expelled(app, user).UnixMilli()) + 1)
	if next.After(now) && next.Sub(now) < 2*edge.SiteClockSkew {
		now = next
	}
	until := now.Add(life + 2*wire.ClockSkew)
	r = peerop.SessionRevocation{Expelled: directory.Expel(app, user, now.UnixMilli(), until.UnixMilli()), ID: rand.Text(), By: by}
	r.Erasure = erasure && s.cfg.Cluster.Supports(directory.LevelLifecycle)
	for _, n := range query.Gather(ctx, s.cfg.Registry, peerop.DisconnectUser, peerop.DisconnectUserArgs{Revocation: r}) {
		closed += n
	}
	return r, closed
}

// RevokeErased ends the sessions of a user who is being erased, and revokes the tokens issued so far.
func (s *Service) RevokeErased(ctx context.Context, app, user, by string) error {
	if err := s.pending.checkSpace(); err != nil {
		return err
	}
	if s.needsDirectory(directory.Expelled{App: app, Erasure: true}) && s.limiterOf(app).Wait(ctx) != nil {
		return wire.Errorf(wire.CodeRateLimited, "too many users of app %q are being erased; retry later", app).After(time.Second)
	}
	// The erasure does not wait long for other nodes: retryRevocations completes the revocation.
	ctx, cancel := context.WithTimeout(ctx, erasureRevocationTimeout)
	defer cancel()
	r, _ := s.revoke(ctx, app, user, by, true)
	_, err := complete(ctx, func() error { return s.storeRevocation(ctx, r) })
	return err
}

// complete calls attempt until it succeeds, fails permanently, or ctx ends. The last is not an error.
func complete(ctx context.Context, attempt func() error) (done bool, _ error) {
	err := retry.Policy{Delay: cluster.RetryDelay}.Do(ctx, attempt)
	if err != nil && wire.AsError(err).Retryable {
		return false, nil
	}
	return err == nil, err
}

// systemRevocationLife is how long a revocation of the system app is kept. It covers the longest
// session of the admin console.
const systemRevocationLife = 12 * time.Hour

// disconnectLocal handles peerop.DisconnectUser.
func (s *Service) disconnectLocal(_ context.Context, _ relay.Peer, a peerop.DisconnectUserArgs) ([]int, error) {
	r := a.Revocation
	s.pending.add(r, func() bool { return s.cfg.Revocations.Knows(r.Expelled) })
	s.cfg.Push.ForgetResults(r.Expelled)
	return []int{s.cfg.Disconnect(r.App, r.Is)}, nil
}

// LongIssuerTokens is edge.Config.LongIssuerTokens. Older releases keep a revocation only for
// as long as an app's token lives.
func (s *Service) LongIssuerTokens() bool { return s.cfg.Cluster.Supports(directory.LevelConsumers) }
