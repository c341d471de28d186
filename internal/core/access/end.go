package access

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// revocationTimeout is how long a disconnect waits for its revocation and its steps.
	revocationTimeout = 4 * time.Second
	// erasureRevocationTimeout is how long an erasure waits for its revocation.
	erasureRevocationTimeout = time.Second
)

// An Ending is the event that ends a user's access.
type Ending struct {
	// Way is accessend.Disconnect, Suspension or Erasure.
	Way       accessend.Way
	App, User string
	// By names the caller in the directory's log.
	By string
	// PrivateRooms makes a suspension hand over the user's private rooms too.
	PrivateRooms bool

	// Disconnected is the result of a disconnect.
	Disconnected admin.DisconnectedInfo
	// Owners is the result of a suspension. Only the step of accessend.Ownership may set it.
	Owners *admin.RoomOwners
}

// End ends a user's access as the table's row says, and fills in the results of e. The caller of a suspension
// must have recorded it: only that caller knows who may lift it.
func (s *Service) End(ctx context.Context, e *Ending) error {
	switch e.Way {
	case accessend.Disconnect:
		return s.disconnect(ctx, e)
	case accessend.Suspension:
		return s.eachStep(e.Way, func(step Step) error { return step(ctx, e) })
	case accessend.Erasure:
		return s.erase(ctx, e)
	}
	return wire.Errorf(wire.CodeInternal, "%q is no way of ending a user's access", e.Way)
}

// eachStep runs a row's steps at once, so that one whose group is unreachable holds up no other.
func (s *Service) eachStep(way accessend.Way, run func(Step) error) error {
	var steps []Step
	for _, kind := range accessend.Kinds {
		steps = append(steps, s.steps[cell{way, kind}]...)
	}
	errs := make([]error, len(steps))
	var running sync.WaitGroup
	for i, step := range steps {
		running.Go(func() { errs[i] = run(step) })
	}
	running.Wait()
	return cmp.Or(errs...)
}

// disconnectUser handles admin.DisconnectUser.
func (s *Service) disconnectUser(
	ctx context.Context, p relay.Peer, a admin.ConnectionsArgs,
) (none admin.DisconnectedInfo, _ error) {
	if err := (room.ID{App: a.User, Room: a.User}).Validate(); err != nil { // user names follow the rules of room names
		return none, cluster.WireError(err)
	}
	if err := s.cfg.Revocations.Admit(p); err != nil {
		return none, err
	}
	e := Ending{Way: accessend.Disconnect, App: p.App, User: a.User, By: p.User}
	err := s.End(ctx, &e)
	return e.Disconnected, err
}

// disconnect closes the user's sessions on all reachable nodes; the stored revocation informs the others. A step
// that fails only keeps the result from being done.
func (s *Service) disconnect(ctx context.Context, e *Ending) error {
	if err := cmp.Or(s.pending.checkSpace(), s.undated.checkSpace()); err != nil {
		return err
	}
	// Tokens from after a guessed time stay valid on other nodes, and on this one too if its clock was reset.
	_, _, certain := s.possibleDates(e.App)
	dated := certain || !s.clockWasReset() && len(s.cfg.Cluster.NodeNames()) == 1
	r, closed := s.revoke(ctx, e.App, e.User, e.By, false)
	ctx, cancel := context.WithTimeout(ctx, revocationTimeout)
	defer cancel()
	var steps sync.WaitGroup
	var unfinished error
	steps.Go(func() {
		unfinished = s.eachStep(e.Way, func(step Step) error {
			return retries.Do(ctx, func() error { return step(ctx, e) })
		})
	})
	stored, err := complete(ctx, func() error { return s.storeRevocation(ctx, r) })
	steps.Wait()
	e.Disconnected = admin.DisconnectedInfo{Sessions: closed, Done: stored && dated && unfinished == nil}
	return err
}

// erase runs the steps first. They read the user's inbox, and the revocation removes the home that leads to it.
func (s *Service) erase(ctx context.Context, e *Ending) error {
	if err := s.eachStep(e.Way, func(step Step) error { return step(ctx, e) }); err != nil {
		return err
	}
	if err := cmp.Or(s.pending.checkSpace(), s.undated.checkSpace()); err != nil {
		return err
	}
	if s.needsDirectory(directory.Expelled{App: e.App, Erasure: true}) && s.limiterOf(e.App).Wait(ctx) != nil {
		return wire.Errorf(wire.CodeRateLimited, "too many users of app %q are being erased; retry later", e.App).
			After(time.Second)
	}
	// The erasure does not wait long for other nodes: retryRevocations completes the revocation.
	ctx, cancel := context.WithTimeout(ctx, erasureRevocationTimeout)
	defer cancel()
	r, _ := s.revoke(ctx, e.App, e.User, e.By, true)
	_, err := complete(ctx, func() error { return s.storeRevocation(ctx, r) })
	return err
}

var retries = retry.Policy{Delay: cluster.RetryDelay}

// complete calls attempt until it succeeds, fails permanently, or ctx ends. The last is not an error.
func complete(ctx context.Context, attempt func() error) (done bool, _ error) {
	err := retries.Do(ctx, attempt)
	if err != nil && wire.AsError(err).Retryable {
		return false, nil
	}
	return err == nil, err
}
