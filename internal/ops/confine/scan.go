package confine

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// scanDuration limits the scans of one request. With placementTimeout, it is within query.GatherTimeout.
	scanDuration = time.Second
	// placementTimeout limits the wait for a rule that the caller already has.
	placementTimeout = 500 * time.Millisecond
	// roomBatchSize is the number of rooms in one read of a replica.
	roomBatchSize = 500
	// maxExamples limits the rooms that are named for an app.
	maxExamples = 10
	// maxExampleBytes limits the names in one answer, so that the counts of all replicas fit.
	maxExampleBytes = query.MaxListBytes / 4
	// maxPageRooms limits the result of peerop.ListMisplaced.
	maxPageRooms = 100
)

// A visitor receives a misplaced room, and returns false to end the scan after it.
type visitor func(r room.Reader, name, pattern string) bool

// scan visits the misplaced rooms after an ID, in order, until the deadline. It returns the last ID that it checked.
func (s *Service) scan(k check, after string, deadline time.Time, visit visitor) (last string, done bool, err error) {
	for _, prefix := range k.prefixes {
		for more := true; more; {
			if time.Now().After(deadline) {
				return after, false, nil
			}
			stopped := false
			err = s.Replicas.Read(k.group.ID, func(r consensus.Reader) {
				var batch []room.Info
				batch, more = nextRooms(r, k.app.Name, prefix, after)
				for _, info := range batch {
					after = info.ID.Room
					if pattern, misplaced := k.misplaced(info); misplaced && !visit(r, after, pattern) {
						stopped = true
						return
					}
				}
			})
			if err != nil || stopped {
				return after, false, err
			}
		}
	}
	return after, true, nil
}

// nextRooms returns a batch of the rooms with a prefix that follow an ID.
func nextRooms(r room.Reader, app, prefix, after string) (batch []room.Info, more bool) {
	if after < prefix { // room.List leaves out the ID at which it starts
		id := room.ID{App: app, Room: prefix}
		if state, exists := room.Load(r, id); exists {
			batch = append(batch, room.Info{ID: id, State: state})
		}
		after = prefix
	}
	listed := room.List(r, app, after, roomBatchSize)
	for _, info := range listed {
		if !strings.HasPrefix(info.ID.Room, prefix) {
			return batch, false
		}
		batch = append(batch, info)
	}
	return batch, len(listed) == roomBatchSize
}

// awaitPlacement returns a directory that has at least the rules of a placement version.
func (s *Service) awaitPlacement(ctx context.Context, placement uint64) (*directory.State, error) {
	ctx, cancel := context.WithTimeout(ctx, placementTimeout)
	defer cancel()
	for {
		changed := s.Cluster.Changed()
		if state := s.Cluster.State(); state.Placement() >= placement {
			return state, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			err := wire.Errorf(wire.CodeStale, "placement %d has not reached node %q yet", placement, s.Cluster.Node)
			return nil, err.After(cluster.RetryDelay)
		}
	}
}

// scope returns the apps that a count covers, and how it treats their homes.
func scope(state *directory.State, a peerop.CountMisplacedArgs) ([]directory.App, homesMode) {
	app, _ := state.App(a.App)
	var assumed []directory.Rule
	if json.Unmarshal([]byte(a.Rules), &assumed) == nil {
		app.Rules = assumed
	}
	switch {
	case a.App == "":
		return state.Apps(), reportHomes
	case a.Homes:
		return []directory.App{app}, assumeHomesRule
	}
	return []directory.App{app}, ignoreHomes
}

// countMisplaced handles peerop.CountMisplaced. It leaves out the replicas that it cannot read.
func (s *Service) countMisplaced(
	ctx context.Context, _ relay.Peer, a peerop.CountMisplacedArgs,
) ([]peerop.MisplacedCount, error) {
	state, err := s.awaitPlacement(ctx, a.Placement)
	if err != nil {
		return nil, err
	}
	apps, mode := scope(state, a)
	t := counter{Service: s, deadline: time.Now().Add(scanDuration), exampleBytes: maxExampleBytes}
	var rows []peerop.MisplacedCount
	for _, g := range state.Groups() {
		// A replica that was removed from its group has the rooms of an earlier time.
		if !s.Replicas.Has(g.ID) || !s.Cluster.Listed(g.ID) {
			continue
		}
		row := peerop.MisplacedCount{Group: g.ID, Leads: s.Replicas.Host().Leader(g.ID) == s.Cluster.Node}
		fails := func(app directory.App) bool { return t.count(newCheck(s.Cluster, state, app, g, mode), &row) != nil }
		if !slices.ContainsFunc(apps, fails) {
			rows = append(rows, row)
		}
	}
	return query.Fit(rows), nil
}

// A counter has what is left of the limits of one request.
type counter struct {
	*Service
	deadline     time.Time
	exampleBytes int
}

// count adds the result of a check to the row of its group.
func (t *counter) count(k check, row *peerop.MisplacedCount) error {
	var found []peerop.Misplaced
	_, done, err := t.scan(k, "", t.deadline, func(r room.Reader, name, pattern string) bool {
		if parent, companion := room.CompanionOf(name); companion {
			if state, exists := room.Load(r, room.ID{App: k.app.Name, Room: parent}); exists && !state.Deleted {
				return true // it counts as a part of its room
			}
		}
		i := slices.IndexFunc(found, func(m peerop.Misplaced) bool { return m.Pattern == pattern })
		if i < 0 {
			i, found = len(found), append(found, peerop.Misplaced{App: k.app.Name, Pattern: pattern})
		}
		found[i].Rooms++
		if len(found[i].Examples) < maxExamples && len(name) <= t.exampleBytes {
			found[i].Examples = append(found[i].Examples, name)
			t.exampleBytes -= len(name)
		}
		return true
	})
	row.Found = append(row.Found, found...)
	if !done {
		row.Unfinished = append(row.Unfinished, k.app.Name)
	}
	return err
}

// listMisplaced handles peerop.ListMisplaced.
func (s *Service) listMisplaced(
	ctx context.Context, _ relay.Peer, a peerop.ListMisplacedArgs,
) (page peerop.MisplacedPage, _ error) {
	state, err := s.awaitPlacement(ctx, a.Placement)
	if err != nil {
		return page, err
	}
	app, _ := state.App(a.App)
	g, _ := state.Group(a.Group)
	add := func(_ room.Reader, name, _ string) bool {
		page.Rooms = append(page.Rooms, name)
		return len(page.Rooms) < maxPageRooms
	}
	k := newCheck(s.Cluster, state, app, g, ignoreHomes)
	last, done, err := s.scan(k, a.After, time.Now().Add(scanDuration), add)
	page.After, page.Done = last, done
	return page, err
}

// misplacedForOlderNode handles peerop.MisplacedRooms.
func (s *Service) misplacedForOlderNode(
	ctx context.Context, by relay.Peer, _ admin.NoArgs,
) (done []peerop.ResidencyCheck, _ error) {
	rows, err := s.countMisplaced(ctx, by, peerop.CountMisplacedArgs{})
	apps := s.Cluster.State().Apps()
	for _, row := range rows {
		for _, app := range apps {
			if len(app.Rules) == 0 || slices.Contains(row.Unfinished, app.Name) {
				continue
			}
			result := peerop.ResidencyCheck{App: app.Name, Group: row.Group}
			for _, m := range row.Found {
				if m.App == app.Name && m.Pattern != "" {
					result.Misplaced = append(result.Misplaced, m.Examples...)
				}
			}
			done = append(done, result)
		}
	}
	return query.Fit(done), err
}
