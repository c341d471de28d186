package webhook

import (
	"cmp"
	"context"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// replayPageSize limits the rooms that one request rewinds.
	replayPageSize = 200
	// maxConcurrentReplays limits the rooms that are rewound at once.
	maxConcurrentReplays = 32
)

// replay handles admin.ReplayHook.
func (s *Service) replay(ctx context.Context, _ relay.Peer, a admin.ReplayHookArgs) (admin.ReplayInfo, error) {
	if _, err := s.endpoint(a.App, a.Name); err != nil {
		return admin.ReplayInfo{}, err
	}
	if a.Room != nil && !a.After {
		return s.replayRoom(ctx, a, *a.Room)
	}
	list := peerop.RoomsArgs{App: a.App}
	if a.Room != nil {
		list.After = *a.Room
	}
	var names []string
	for _, r := range query.Gather(ctx, s.cfg.Registry, peerop.Rooms, list) {
		names = append(names, r.Room)
	}
	// Cut the page before skipping inboxes: beyond it, a node's list may be incomplete.
	slices.Sort(names)
	names = slices.Compact(names)
	names = names[:min(len(names), replayPageSize)]

	var (
		wg       sync.WaitGroup
		mu       sync.Mutex
		info     admin.ReplayInfo
		firstErr error
	)
	slots := make(chan struct{}, maxConcurrentReplays)
	for _, name := range names {
		if isInbox(name) {
			continue
		}
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			one, err := s.replayRoom(ctx, a, name)
			mu.Lock()
			defer mu.Unlock()
			info.Rooms += one.Rooms
			firstErr = cmp.Or(firstErr, err)
		})
	}
	wg.Wait()
	if len(names) > 0 {
		info.Last = names[len(names)-1]
	}
	return info, firstErr
}

func isInbox(name string) bool { return strings.HasPrefix(name, room.InboxID("")) }

// replayRoom asks the leader of a room's group to rewind a webhook.
func (s *Service) replayRoom(ctx context.Context, a admin.ReplayHookArgs, name string) (admin.ReplayInfo, error) {
	if room.NodesOnly(name) {
		return admin.ReplayInfo{}, wire.Errorf(wire.CodeNotFound, "room %q does not exist", name)
	}
	if isInbox(name) {
		return admin.ReplayInfo{}, wire.Errorf(wire.CodeNotFound, "cannot replay %q: webhooks do not receive the events of inboxes", name)
	}
	return router.AtRoom(ctx, s.cfg.Router, room.ID{App: a.App, Room: name}, func(group uint32) (admin.ReplayInfo, error) {
		return query.CallLeader(ctx, s.cfg.Registry, group, peerop.ReplayHook, peerop.ReplayHookArgs{App: a.App, Room: name, Name: a.Name, From: a.From})
	})
}

// replayAtLeader handles peerop.ReplayHook.
func (s *Service) replayAtLeader(ctx context.Context, _ relay.Peer, a peerop.ReplayHookArgs) (info admin.ReplayInfo, _ error) {
	id := room.ID{App: a.App, Room: a.Room}
	loc, err := s.cfg.Router.Find(ctx, id)
	if err != nil {
		return info, err
	}
	from, isTime, err := parseReplayStart(a.From)
	if err != nil {
		return info, err
	}
	var state room.State
	var exists bool
	err = s.cfg.Replicas.Read(loc.Group, func(r consensus.Reader) {
		if state, exists = room.Load(r, id); isTime {
			from = firstSeqAt(r, id, state.Head, int64(from))
		}
	})
	switch {
	case err != nil:
		return info, err
	case !exists:
		return info, wire.Errorf(wire.CodeNotFound, "room %q does not exist", a.Room)
	case isTime && from > state.Head, from > state.Head+1: // the seq after the head skips the last event
		return info, nil
	}
	return admin.ReplayInfo{Rooms: 1}, s.dispatcher.Replay(ctx, loc.Group, id, a.Name, max(from, 1)-1)
}

// parseReplayStart parses seq=NUMBER or ms=UNIX_MILLISECONDS.
func parseReplayStart(text string) (n uint64, isTime bool, err error) {
	unit, value, _ := strings.Cut(text, "=")
	n, err = strconv.ParseUint(value, 10, 63)
	if err != nil || unit != "seq" && unit != "ms" {
		return 0, false, wire.Errorf(wire.CodeBadRequest, "invalid replay start %q: must be seq=NUMBER or ms=NUMBER", text)
	}
	return n, unit == "ms", nil
}

// firstSeqAt returns the first event of a room at or after a time, or head+1.
func firstSeqAt(r consensus.Reader, id room.ID, head uint64, unixMs int64) uint64 {
	return 1 + uint64(sort.Search(int(head), func(i int) bool {
		for _, b := range room.Read(r, id, uint64(i), 1, 1) {
			if e, err := replica.DecodeEvent(b); err == nil {
				return e.TS >= unixMs
			}
		}
		return false
	}))
}
