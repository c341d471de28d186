package migration

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// delegateInterval is how often the directory's leader looks for apps that need a round.
	delegateInterval = time.Second
	// maxDelegateRetryDelay is the longest pause after rounds that made no progress.
	maxDelegateRetryDelay = 2 * time.Minute
	// groupScanTimeout keeps one group from holding up a round for ever.
	groupScanTimeout = 10 * time.Minute
	// maxRoundMoves and roundMoveTime limit the moves of one round. The next round continues.
	maxRoundMoves = 4096
	roundMoveTime = time.Minute
	// maxConcurrentHomeMoves limits the rooms that follow their users at once.
	maxConcurrentHomeMoves = 8
)

// stepRetries covers an election, and a site whose directory lags.
var stepRetries = retry.Policy{Delay: retryDelay, MaxDelay: time.Second, Timeout: 5 * time.Second}

// delegator prepares regions for being cut off. It runs on the leader of group 0, for the apps that
// have sites or users with a home. After each change of an app's placement, a round binds the groups
// of the reachable regions to it, writes redirects, records a directory.Delegation, and moves the
// rooms that follow their users. Every step is idempotent, so a new leader starts over.
type delegator struct {
	cfg      *Config
	attempts map[string]attempt // by app
}

// attempt holds back the repetition of a round with the same goal.
type attempt struct {
	goal     string
	failures int
	next     time.Time
}

func (d *delegator) run(ctx context.Context) {
	var idleState *directory.State
	var idleView *mesh.View
	for backoff.Sleep(ctx, delegateInterval); ctx.Err() == nil; backoff.Sleep(ctx, delegateInterval) {
		c := d.cfg.Cluster
		state, view := c.State(), c.View()
		if state == idleState && view == idleView || !c.Supports(directory.LevelLifecycle) || d.cfg.Replicas.Host().Leader(0) != c.Node {
			continue
		}
		attempts := map[string]attempt{}
		for _, app := range state.Apps() {
			if app.Restoring != "" || !needsDelegation(state, view, app) {
				continue
			}
			if regions := d.reachableRegions(app.Name); len(regions) > 0 && !c.State().DelegatedAmong(app.Name, regions) {
				attempts[app.Name] = d.try(ctx, app.Name, regions)
			}
		}
		if d.attempts = attempts; len(attempts) == 0 {
			idleState, idleView = state, view
		}
	}
}

// needsDelegation reports whether an app has a site, users with a home, or a rule for a region
// behind NAT.
func needsDelegation(state *directory.State, view *mesh.View, app directory.App) bool {
	settlingNeedsSites := len(state.Sites()) > 0 && !state.GlobalSettled()
	if settlingNeedsSites && app.Name != directory.SystemApp && state.IsGlobal(app.Name) {
		return true // an offline site must not keep the app's new rooms dependent on its home region
	}
	return state.HasUserHomes(app.Name) || state.HomesInInboxes(app.Name) ||
		slices.ContainsFunc(state.Sites(), func(s directory.Site) bool { return s.HasApp(app.Name) }) ||
		app.Name != directory.SystemApp && slices.ContainsFunc(view.Members, func(m mesh.Member) bool {
			return m.Outbound && slices.ContainsFunc(app.Rules, func(r directory.Rule) bool { return slices.Contains(r.Homes, m.Region) })
		})
}

func (d *delegator) reachableRegions(app string) []string {
	state, cutOff := d.cfg.Cluster.State(), map[string]bool{}
	for _, g := range state.Groups() {
		cutOff[g.Pool()] = cutOff[g.Pool()] || d.cfg.Router.GroupCutOff(g.ID)
	}
	return slices.DeleteFunc(state.RegionsOf(app), func(region string) bool { return cutOff[region] })
}

// try runs a round unless an equal one has failed recently.
func (d *delegator) try(ctx context.Context, app string, regions []string) attempt {
	state, a := d.cfg.Cluster.State(), d.attempts[app]
	if goal := fmt.Sprint(state.PlacementOf(app), regions, state.Paused()); goal != a.goal {
		a = attempt{goal: goal}
	}
	if time.Now().Before(a.next) {
		return a
	}
	ctx, cancel := d.cfg.Cluster.WithApp(ctx, app)
	defer cancel()
	r := &round{cfg: d.cfg, app: app, placement: state.PlacementOf(app), regions: regions}
	if r.run(ctx); r.moved > 0 {
		return attempt{}
	}
	return attempt{a.goal, a.failures + 1, time.Now().Add(backoff.Exponential(delegateInterval, maxDelegateRetryDelay, a.failures))}
}

// round delegates one placement of one app.
type round struct {
	cfg       *Config
	app       string
	placement uint64

	mu      sync.Mutex
	regions []string // without those that have failed
	moves   []admin.MoveRoomArgs
	moved   int
}

func (r *round) run(ctx context.Context) {
	inParallel(r.cfg.Cluster.State().Groups(), maxConcurrentCopies, func(g directory.Group) { r.scan(ctx, g) })
	if len(r.regions) == 0 || ctx.Err() != nil {
		return
	}
	state := r.cfg.Cluster.State()
	change := directory.Change{Delegate: directory.Delegation{
		App: r.app, Placement: r.placement, Regions: r.regions, Moved: len(r.moves) == 0, At: r.cfg.Cluster.Now().UnixMilli(),
	}}
	if next, _ := state.Apply(change); next != state {
		id := rand.Text()
		if step(ctx, func(ctx context.Context) error { return r.cfg.Directory.Change(ctx, id, directory.SystemApp, change) }) != nil {
			return // this node no longer leads group 0
		}
	}
	if !state.Paused() {
		ctx, cancel := context.WithTimeout(ctx, roundMoveTime)
		defer cancel()
		inParallel(r.moves, maxConcurrentHomeMoves, func(args admin.MoveRoomArgs) { r.move(ctx, args) })
	}
}

// scan binds a group to the placement, writes the redirects to its rooms, and collects its moves.
func (r *round) scan(ctx context.Context, g directory.Group) {
	ctx, cancel := context.WithTimeout(ctx, groupScanTimeout)
	defer cancel()
	args := peerop.DelegateRoomsArgs{App: r.app, Group: g.ID, Placement: r.placement}
	for r.includes(g.Pool()) {
		var page peerop.DelegatePage
		r.excludeAfter(g.Pool(), step(ctx, func(ctx context.Context) (err error) {
			page, err = query.CallLeader(ctx, r.cfg.Registry, g.ID, peerop.DelegateRooms, args)
			return err
		}))
		r.excludeAfter(g.Pool(), ctx.Err())
		var redirects []room.Command
		for name, to := range page.Redirects {
			redirects = append(redirects, room.Command{ID: room.ID{App: r.app, Room: name}, Kind: room.Elsewhere, Placement: r.placement, Group: to})
		}
		inParallel(redirects, redirectBatchSize, func(c room.Command) { r.redirect(ctx, c) })
		for _, name := range page.Moves {
			if to, ok := r.target(name); ok {
				r.mu.Lock()
				r.moves = append(r.moves[:min(len(r.moves), maxRoundMoves-1)], admin.MoveRoomArgs{App: r.app, Room: name, Region: to.Pool(), From: &g.ID})
				r.mu.Unlock()
			}
		}
		if page.Next <= args.After {
			return
		}
		args.After = page.Next
	}
}

// target returns the group in which a room belongs, and whether that takes part in the round.
func (r *round) target(name string) (directory.Group, bool) {
	state := r.cfg.Cluster.State()
	id, _ := state.Locate(r.app, name)
	g, ok := state.Group(id)
	return g, ok && r.includes(g.Pool())
}

func (r *round) redirect(ctx context.Context, c room.Command) {
	g, ok := r.target(c.ID.Room)
	if !ok || g.ID == c.Group {
		return
	}
	r.excludeAfter(g.Pool(), step(ctx, func(ctx context.Context) error {
		_, err := r.cfg.Router.ProposeWait(ctx, g.ID, c)
		if code := wire.Code(err); code == wire.CodeExists || code == wire.CodeMoved { // it has the room, or another redirect
			return nil
		}
		return err
	}))
}

func (r *round) move(ctx context.Context, args admin.MoveRoomArgs) {
	for ctx.Err() == nil {
		if to, _ := r.target(args.Room); r.cfg.Router.GroupCutOff(to.ID) || r.cfg.Router.GroupCutOff(*args.From) {
			return
		}
		var progress admin.RoomMove
		err := step(ctx, func(ctx context.Context) (err error) {
			progress, err = query.CallLeader(ctx, r.cfg.Registry, *args.From, admin.MoveRoom, args)
			return err
		})
		switch {
		case err != nil:
			r.cfg.Log.Debug("cannot move a room to its users' home yet", "app", r.app, "to", args.Region, "err", err)
			return
		case progress.Moved:
			r.mu.Lock()
			r.moved++
			r.mu.Unlock()
			return
		}
		args.From = &progress.From
		backoff.Sleep(ctx, retryDelay)
	}
}

func (r *round) includes(region string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Contains(r.regions, region)
}

// excludeAfter continues the round without a region if err is not nil, so that it delays no other.
func (r *round) excludeAfter(region string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if i := slices.Index(r.regions, region); i >= 0 && err != nil {
		r.cfg.Log.Info("cannot delegate room IDs with a region yet; retrying later", "app", r.app, "region", region, "err", err)
		r.regions = slices.Delete(r.regions, i, i+1)
	}
}

// step makes one request of a round, with retries.
func step(ctx context.Context, request func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	return stepRetries.Do(ctx, func() error { return request(ctx) })
}

// inParallel calls work for each item, with at most limit calls at once.
func inParallel[T any](items []T, limit int, work func(T)) {
	var calls sync.WaitGroup
	slots := make(chan struct{}, limit)
	for _, item := range items {
		slots <- struct{}{}
		calls.Go(func() {
			defer func() { <-slots }()
			work(item)
		})
	}
	calls.Wait()
}
