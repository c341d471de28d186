package recovery

import (
	"context"
	"encoding/hex"
	"path/filepath"
	"sort"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A group that was recovered with loss continues without the events that only its lost replicas
// had. If such a replica returns, those events are written to a file before the replica is
// replaced or purged. The file is for the operator; nothing adds the events to a history.

const (
	// salvageInterval is how often a node checks for lost replicas.
	salvageInterval = 10 * time.Second
	// salvageTimeout bounds one attempt to salvage a replica.
	salvageTimeout = 10 * time.Minute
	// digestPageSize is how many rooms are compared at once.
	digestPageSize = 400
)

// Run salvages the lost replicas on this node, and applies erasures to what it has saved, until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	tick := time.NewTicker(salvageInterval)
	defer tick.Stop()
	purge := time.NewTicker(savedPurgeInterval)
	defer purge.Stop()
	for {
		select {
		case <-tick.C:
		case <-purge.C:
			s.purgeSavedInBackground(ctx)
			continue
		case <-ctx.Done():
			return nil
		}
		groups, err := s.cfg.Replicas.Host().Held()
		if err != nil {
			continue
		}
		for _, group := range groups {
			if group != 0 && s.cfg.Replicas.Host().Outlived(group) && s.Salvage(ctx, group) {
				s.discard(ctx, group)
			}
		}
	}
}

// discard purges a salvaged replica once its group has a full set of voters without this node.
// Retention, deletions and erasures would never reach it.
func (s *Service) discard(ctx context.Context, group uint32) {
	c, host := s.cfg.Cluster, s.cfg.Replicas.Host()
	g, known := c.State().Group(group)
	if !known || c.Listed(group) || len(g.Replicas().Voters) < len(g.Voters) || host.Has(group) {
		return
	}
	err := host.Drop(group)
	if err == nil {
		err = host.Scrub(ctx, group)
	}
	if err != nil && ctx.Err() == nil {
		s.cfg.Log.Warn("failed to purge a lost replica", "group", group, "err", err)
	}
}

// Salvage saves the events that only this node's lost replica of a group has, which may take minutes.
// It reports whether nothing is left to save. The node must not rejoin the group until then.
func (s *Service) Salvage(ctx context.Context, group uint32) bool {
	host := s.cfg.Replicas.Host()
	if !host.Outlived(group) {
		return true
	}
	if !s.salvageMu.TryLock() { // callers retry
		return false
	}
	defer s.salvageMu.Unlock()
	localEpoch := host.Epoch(group)
	if s.salvaged[group] == localEpoch {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, salvageTimeout)
	defer cancel()
	var (
		events []Recovered
		epoch  uint64
		err    error
	)
	readErr := host.ReadOutlived(group, func(lost consensus.Reader) { events, epoch, err = s.lostEvents(ctx, group, lost) })
	if err == nil {
		err = readErr
	}
	if err == nil && len(events) > 0 {
		s.filesMu.Lock()
		err = writeRecovered(s.cfg.DataDir, group, epoch, events)
		s.filesMu.Unlock()
		s.cfg.Log.Warn("a lost replica has returned with messages that its recovered group lacks",
			"group", group, "messages", len(events), "folder", filepath.Join(s.cfg.DataDir, RecoveredFolder), "err", err)
	}
	if err != nil {
		if ctx.Err() == nil {
			s.cfg.Log.Info("failed to salvage a lost replica; will retry", "group", group, "err", err)
		}
		return false
	}
	s.salvaged[group] = localEpoch
	return true
}

// lostEvents returns the events that only a lost replica has, and the group's current epoch.
func (s *Service) lostEvents(ctx context.Context, group uint32, lost consensus.Reader) (events []Recovered, epoch uint64, err error) {
	for after := (room.ID{}); ; {
		current, err := s.leaderDigests(ctx, group, after)
		if err != nil {
			return nil, 0, err
		}
		rooms := room.ListAll(lost, after, digestPageSize)
		for _, info := range rooms {
			if current.Rooms[info.ID.String()] == digest(info) {
				continue
			}
			more, err := s.lostRoomEvents(ctx, info, lost)
			if err != nil {
				return nil, 0, err
			}
			events = append(events, more...)
		}
		if len(rooms) < digestPageSize {
			return events, current.Epoch, nil
		}
		after = rooms[len(rooms)-1].ID
	}
}

// lostRoomEvents returns the events of a room in a lost replica that are not in its current history.
func (s *Service) lostRoomEvents(ctx context.Context, info room.Info, lost consensus.Reader) (events []Recovered, err error) {
	id := info.ID
	current, err := s.cfg.Router.Read(ctx, id, &wire.History{Limit: router.HeadOnly, Linearizable: true}, 0)
	if err != nil || current.Deleted { // a deleted room's events must not be written to a disk again
		return nil, err
	}
	lostEvent := func(seq uint64) (e room.Event) {
		if page := room.Read(lost, id, seq-1, 1, 1); err == nil && len(page) == 1 {
			e, err = replica.DecodeEvent(page[0])
		}
		return e
	}
	// A message ID depends on all earlier events, so a binary search finds where the histories diverge.
	shared := sort.Search(int(info.State.Head), func(i int) bool {
		msgID, readErr := s.currentMessageID(ctx, id, uint64(i+1))
		if readErr != nil {
			err = readErr
			return true
		}
		return msgID == "" || msgID != lostEvent(uint64(i+1)).MsgID
	})
	for seq := uint64(shared) + 1; seq <= info.State.Head && err == nil; seq++ {
		for _, e := range room.Sequenced(lost, replica.DecodeEvent, id, []room.Event{lostEvent(seq)}, 1) {
			if !e.IsErasedJoin() {
				events = append(events, newRecovered(id, e))
			}
		}
	}
	return events, err
}

// currentMessageID returns the ID of an event in a room's current history, or "" if there is none.
func (s *Service) currentMessageID(ctx context.Context, id room.ID, seq uint64) (string, error) {
	h := &wire.History{AfterSeq: seq - 1, Limit: 1, Linearizable: true}
	page, err := s.cfg.Router.Read(ctx, id, h, wire.ClientFrame)
	if wire.Code(err) == wire.CodeRegion { // the room is now restricted to other regions
		args := peerop.MessageIDArgs{Group: s.cfg.Router.LikelyGroup(id), App: id.App, Room: id.Room, Seq: seq}
		return query.CallLeader(ctx, s.cfg.Registry, args.Group, peerop.MessageID, args)
	}
	if err != nil || len(page.Events) == 0 {
		return "", err
	}
	return page.Events[0].MsgId, nil
}

// messageID handles peerop.MessageID.
func (s *Service) messageID(ctx context.Context, _ relay.Peer, a peerop.MessageIDArgs) (string, error) {
	if err := s.cfg.Replicas.Host().Barrier(ctx, a.Group); err != nil {
		return "", err
	}
	id := room.ID{App: a.App, Room: a.Room}
	var exists bool
	var events [][]byte
	err := s.cfg.Replicas.Read(a.Group, func(r consensus.Reader) {
		_, exists = room.Load(r, id)
		events = room.Read(r, id, a.Seq-1, 1, 1)
	})
	switch {
	case err != nil:
		return "", err
	case !exists: // the caller's next read finds the room, or that it is gone
		return "", wire.Errorf(wire.CodeUnavailable, "room %q is not in group %d", a.Room, a.Group)
	case len(events) == 0:
		return "", nil
	}
	e, err := replica.DecodeEvent(events[0])
	return e.MsgID, err
}

func digest(info room.Info) string { return hex.EncodeToString(info.State.Digest[:12]) }

// leaderDigests asks the leader of a recovered group for the digests of the rooms that follow after.
func (s *Service) leaderDigests(ctx context.Context, group uint32, after room.ID) (page peerop.DigestPage, err error) {
	leader, err := s.cfg.Router.Leader(group)
	if err != nil {
		return page, err
	}
	if leader == s.cfg.Cluster.Node { // the local replica is the lost one
		return page, wire.Errorf(wire.CodeNotLeader, "group %d has not elected a leader yet", group)
	}
	args := peerop.RoomDigestsArgs{Group: group, AfterApp: after.App, AfterRoom: after.Room}
	if page, err = query.Call(ctx, s.cfg.Registry, leader, peerop.RoomDigests, args); err != nil {
		s.cfg.Replicas.NoteLeaderError(group, err)
	}
	return page, err
}

func (s *Service) roomDigests(ctx context.Context, _ relay.Peer, a peerop.RoomDigestsArgs) (peerop.DigestPage, error) {
	page := peerop.DigestPage{Rooms: map[string]string{}}
	if err := s.cfg.Replicas.Host().Barrier(ctx, a.Group); err != nil {
		return page, err
	}
	err := s.cfg.Replicas.Read(a.Group, func(r consensus.Reader) {
		page.Epoch = room.Epoch(r, room.ID{})
		for _, info := range room.ListAll(r, room.ID{App: a.AfterApp, Room: a.AfterRoom}, digestPageSize) {
			page.Rooms[info.ID.String()] = digest(info)
		}
	})
	return page, err
}
