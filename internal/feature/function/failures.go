package function

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/feature/function/journal"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxListedFailures is more than one page can hold.
	maxListedFailures = 500
	// maxReplayPages limits the pages of failures in which one call of a replay looks for rooms.
	maxReplayPages = 10
	// replayLength is the time after which a replay starts no further run. With one more run it stays
	// below the time limit of a request.
	replayLength = 2 * time.Second
)

func compareFailures(a, b admin.FunctionFailure) int {
	return cmp.Or(cmp.Compare(a.Room, b.Room), cmp.Compare(a.Function, b.Function), cmp.Compare(a.Seq, b.Seq))
}

// listFailures handles admin.FunctionFailures.
func (s *Service) listFailures(ctx context.Context, _ relay.Peer, a admin.FunctionFailuresArgs) (page admin.FunctionFailurePage, err error) {
	args := peerop.FunctionFailuresArgs{App: a.App, Region: s.cfg.Cluster.Region, Name: a.Name, Room: a.Room}
	if err := s.checkListing(ctx, a.App, a.Name, a.After, &args.After); err != nil {
		return page, err
	}
	all, failed := query.GatherChecked(ctx, s.cfg.Registry, peerop.FunctionFailures, args)
	page.Warning = incomplete("groups", s.silentGroups(a.App, a.Room, failed))
	if failed = slices.DeleteFunc(failed, s.cfg.Cluster.BeyondUplink); len(failed) > 0 { // a site may be slow for days
		return page, wire.Errorf(wire.CodeUnavailable, "node %q did not list its failed events: retry later", failed[0]).After(time.Second)
	}
	slices.SortFunc(all, compareFailures)
	all = slices.CompactFunc(all, func(a, b admin.FunctionFailure) bool { return compareFailures(a, b) == 0 })
	left := pageBytes
	page.Failures = append([]admin.FunctionFailure{}, query.FitWithin(all, &left)...)
	if n := len(page.Failures); n > 0 && n < len(all) {
		page.Cursor = encodeCursor(map[string]any{"room": all[n-1].Room, "function": all[n-1].Function, "seq": all[n-1].Seq})
	}
	return page, nil
}

// localFailures handles peerop.FunctionFailures.
func (s *Service) localFailures(ctx context.Context, _ relay.Peer, a peerop.FunctionFailuresArgs) (rows []admin.FunctionFailure, err error) {
	var names []string
	for group := range s.cfg.Replicas.Led() {
		s.eachCompanion(ctx, group, a.App, cmp.Or(a.Room, a.After.Room), func(parent string, summary journal.Summary) bool {
			if summary.HasFailures && (a.Room == "" || parent == a.Room) {
				names = append(names, parent)
			}
			return a.Room == ""
		})
	}
	slices.Sort(names)
	for _, name := range names {
		more, err := s.failuresIn(ctx, room.ID{App: a.App, Room: name}, a)
		if err != nil {
			return nil, err
		}
		if rows = append(rows, more...); len(rows) >= maxListedFailures {
			break
		}
	}
	slices.SortFunc(rows, compareFailures)
	return query.Fit(rows), nil
}

// eachCompanion visits an app's companions in a local replica, from that of the room first on, until visit returns false.
func (s *Service) eachCompanion(ctx context.Context, group uint32, app, first string, visit func(parent string, summary journal.Summary) bool) {
	type companion struct {
		parent  string
		summary journal.Summary
	}
	const companionPage = 50 // the last page also has other rooms
	start := room.ID{App: app, Room: room.Companion(first)}
	for after, more := start.Room, true; more && ctx.Err() == nil; {
		var page []companion
		more = false
		_ = s.cfg.Replicas.Read(group, func(r consensus.Reader) { // a replica that has stopped has none
			infos := room.List(r, app, after, companionPage)
			if state, exists := room.Load(r, start); exists && after == start.Room {
				infos = slices.Insert(infos, 0, room.Info{ID: start, State: state})
			}
			for _, info := range infos {
				parent, ok := room.CompanionOf(info.ID.Room)
				if !ok {
					return
				}
				page, after = append(page, companion{parent, journal.Summarize(r, info)}), info.ID.Room
			}
			more = len(infos) >= companionPage
		})
		for _, c := range page {
			if !visit(c.parent, c.summary) {
				return
			}
		}
	}
}

// failuresIn returns the failed events of one room that a listing asks for.
func (s *Service) failuresIn(ctx context.Context, id room.ID, a peerop.FunctionFailuresArgs) (rows []admin.FunctionFailure, err error) {
	cached, _ := s.rooms.acquire(s.placer, id)
	defer s.rooms.release(cached)
	if err := cached.journal.Sync(ctx, journal.Lease{}, false); err != nil {
		return nil, err
	}
	states := cached.journal.States()
	deleted, unreadable := s.deletedEvents(ctx, id, states, false)
	for _, f := range s.cfg.Deployed.Functions(id.App) {
		for _, failure := range withoutErrorsOf(states[f.Key()], deleted).Failures {
			row := admin.FunctionFailure{
				Function: f.Name, Version: failure.Version, Trigger: failure.Export, Room: id.Room, Seq: failure.Event.Seq,
				Attempts: failure.Attempts, Error: failure.Error, Time: time.UnixMilli(failure.TS).UTC(),
			}
			if !s.mayShow(id, a.Region) {
				row.Error = withheld
			} else if unreadable != nil {
				row.Error = errorOfUnreadable
			}
			if (a.Name == "" || a.Name == f.Name) && compareFailures(row, a.After) > 0 {
				rows = append(rows, row)
			}
		}
		for _, r := range states[f.Key()].Ranges {
			row := admin.FunctionFailure{
				Function: f.Name, Version: r.Version, Trigger: r.Export, Room: id.Room, Seq: r.First, LastSeq: r.Last, Time: time.UnixMilli(r.TS).UTC(),
				Error: fmt.Sprintf("(the events up to %d failed; only the log has their errors)", r.Last),
			}
			if r.OfJoins() {
				row.Error = "(the joins of some of the event's users failed; only the log has their errors)"
			}
			if (a.Name == "" || a.Name == f.Name) && compareFailures(row, a.After) > 0 {
				rows = append(rows, row)
			}
		}
	}
	return rows, nil
}

// replay handles admin.ReplayFunction. It starts with the rooms whose last attempt is oldest, so
// that events that keep failing do not hold up the others.
func (s *Service) replay(ctx context.Context, p relay.Peer, a admin.ReplayFunctionArgs) (total admin.FunctionReplay, err error) {
	if a.Seq != 0 && a.Room == "" {
		return total, wire.Errorf(wire.CodeBadRequest, "event %d needs its room", a.Seq)
	}
	if _, err := s.current(ctx, a.App, a.Name); err != nil {
		return total, err
	}
	start, names, more := time.Now(), []string{a.Room}, false
	if a.Room == "" {
		if names, more, err = s.roomsWithFailures(ctx, p, a); err != nil {
			return total, err
		}
	}
	for i, name := range names {
		if i > 0 && time.Since(start) > replayLength {
			more = true
			break
		}
		id := room.ID{App: a.App, Room: name}
		if err := id.Validate(); err != nil {
			return total, cluster.WireError(err)
		}
		result, err := atLeader(ctx, s, id, func(group uint32) (admin.FunctionReplay, error) {
			args := peerop.ReplayFunctionArgs{App: a.App, Group: group, Name: a.Name, Room: name, Seq: a.Seq, Discard: a.Discard}
			return query.CallLeader(ctx, s.cfg.Registry, group, peerop.ReplayFunction, args)
		})
		if err != nil {
			return total, err
		}
		total.Replayed, total.Failed, total.Discarded = total.Replayed+result.Replayed, total.Failed+result.Failed, total.Discarded+result.Discarded
		more = more || result.More
	}
	total.More = more && total.Replayed+total.Discarded > 0 // a caller that repeats must come to an end
	return total, nil
}

// roomsWithFailures returns rooms in which a function has failed events, and whether there may be others.
func (s *Service) roomsWithFailures(ctx context.Context, p relay.Peer, a admin.ReplayFunctionArgs) (names []string, more bool, err error) {
	var failures []admin.FunctionFailure
	args := admin.FunctionFailuresArgs{App: a.App, Name: a.Name}
	for i := 0; i == 0 || more && i < maxReplayPages; i++ {
		page, err := s.listFailures(ctx, p, args)
		if err != nil {
			return nil, false, err
		}
		if failures, more = append(failures, page.Failures...), page.Cursor != ""; more { // one room can fill many pages
			args.After = encodeCursor(map[string]any{"room": failures[len(failures)-1].Room, "function": a.Name, "seq": uint64(1 << 53)})
		}
	}
	slices.SortStableFunc(failures, func(a, b admin.FunctionFailure) int { return a.Time.Compare(b.Time) })
	for _, f := range failures {
		if !slices.Contains(names, f.Room) {
			names = append(names, f.Room)
		}
	}
	return names, more, nil
}
