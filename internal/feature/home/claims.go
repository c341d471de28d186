package home

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/feature/home/localstore"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

const (
	// claimInterval is how long claims are collected for one directory change.
	claimInterval = time.Second
	// claimRetryDelay follows an attempt that did not reach the directory.
	claimRetryDelay = 10 * time.Second
)

// claim is the stored form of a home claim that has not been applied yet.
type claim struct {
	Home   string `json:"home"`
	Issued int64  `json:"issued_ms"`
	Signer string `json:"signer,omitzero"`
}

func parseClaim(value string) (c claim) {
	_ = json.Unmarshal([]byte(value), &c) // "" gives the zero claim
	return c
}

// applies reports whether a claim changes a user's home, as far as this node knows it.
func (s *Service) applies(c claim, app, user string) bool {
	state, current := s.cfg.Cluster.State(), s.localHomeOf(app, user)
	return c.Home != current.Region && c.Issued > current.At && !state.Leaked(app, c.Signer) && checkHome(state, app, user, c.Home) == nil
}

// TakeClaim is edge.Config.OnHomeClaim. It sets the home in the background, or after an outage. It
// ignores an invalid home, and a token that is older than the user's current home.
func (s *Service) TakeClaim(id edge.Identity, home string, issued time.Time) {
	c := claim{Home: home, Issued: issued.UnixMilli(), Signer: id.Signer}
	if id.Reader() == "" || id.Lacks&grant.Send != 0 || !s.applies(c, id.App, id.User) {
		return
	}
	err := s.cfg.Local.Update(localstore.HomeClaim.Key(id.App, id.User), func(old string) (string, error) {
		if parseClaim(old).Issued > c.Issued {
			return old, nil
		}
		value, err := json.Marshal(c)
		return string(value), err
	})
	if err != nil {
		s.cfg.Log.Debug("cannot queue the home claim of a token", "app", id.App, "code", wire.Code(err))
	}
	select {
	case s.claimed <- struct{}{}:
	default:
	}
}

// Claiming reports whether a token's claim of a home waits on this node.
func (s *Service) Claiming(app, user string) bool {
	return s.cfg.Local.Get(localstore.HomeClaim.Key(app, user)) != ""
}

// ClaimLimited asks an ordinary node to make this node's limited site the home of users. Such a site
// cannot change the directory.
func (s *Service) ClaimLimited(ctx context.Context, app string, users []string) error {
	args := peerop.ClaimUsersArgs{App: app, Users: users}
	refused, err := query.Call(ctx, s.cfg.Registry, s.cfg.Cluster.Coordinators()[0], peerop.ClaimUsers, args)
	if len(refused) > 0 {
		s.cfg.Log.Warn("this limited site cannot claim users who are known elsewhere; set their home through an ordinary node", "app", app, "users", len(refused))
	}
	return err
}

// Run applies the waiting claims until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	waits := 0 // rounds in a row that found only unreachable inboxes
	for backoff.Sleep(ctx, claimInterval); ctx.Err() == nil; backoff.Sleep(ctx, claimInterval) {
		batches, failed := map[string][]localstore.Key{}, false
		for _, k := range s.cfg.Local.Keys(localstore.HomeClaim) {
			if len(batches[k.App]) < directory.MaxHomesPerChange {
				batches[k.App] = append(batches[k.App], k)
			}
		}
		stored := 0
		for app, keys := range batches {
			n, err := s.storeClaims(ctx, app, keys)
			stored, failed = stored+n, failed || err != nil
		}
		var retry <-chan time.Time
		switch {
		case failed:
			backoff.Sleep(ctx, claimRetryDelay)
			continue
		case stored > 0:
			waits = 0
			continue
		case len(batches) > 0:
			retry = time.After(backoff.Exponential(claimRetryDelay, maxFollowRetryDelay, waits))
			waits++
		}
		select {
		case <-s.claimed:
		case <-retry:
		case <-ctx.Done():
		}
	}
	return nil
}

// storeClaims writes claims of one app. It returns how many have left the queue.
func (s *Service) storeClaims(ctx context.Context, app string, keys []localstore.Key) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	if err := s.cfg.Directory.CatchUp(ctx); err != nil {
		return 0, err
	}
	if err := s.cfg.Local.ApplyErasures(ctx, app); err != nil {
		return 0, err
	}
	change, taken := peerop.StoreHomesArgs{App: app}, map[localstore.Key]string{}
	site, _ := s.cfg.Cluster.State().Site(s.cfg.Cluster.Region)
	var limited []string
	for _, k := range keys {
		taken[k] = s.cfg.Local.Get(k)
		switch c := parseClaim(taken[k]); {
		case !s.applies(c, app, k.User):
		case !site.Limited:
			change.Homes = append(change.Homes, peerop.HomeChoice{User: k.User, Region: c.Home, At: c.Issued})
		case c.Home == site.Name:
			limited = append(limited, k.User)
		}
	}
	if len(limited) > 0 {
		if err := s.ClaimLimited(ctx, app, limited); err != nil {
			return 0, err
		}
	}
	var unreachable []string
	if len(change.Homes) > 0 {
		var err error
		if unreachable, err = s.Store(ctx, change); err != nil && (ctx.Err() != nil || wire.AsError(err).Retryable) {
			return 0, err
		} else if err != nil {
			s.cfg.Log.Warn("the home claims of tokens were refused", "app", app, "users", len(change.Homes), "err", err)
		}
	}
	for k, value := range taken {
		err := s.cfg.Local.Update(k, func(current string) (string, error) {
			if current == value && !slices.Contains(unreachable, k.User) {
				return "", nil
			}
			return current, nil
		})
		if err != nil {
			return 0, err
		}
	}
	return len(keys) - len(unreachable), nil
}
