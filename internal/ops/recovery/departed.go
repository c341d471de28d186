package recovery

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A recovered group may have forgotten that a room moved away. Its copy then accepts messages until the
// group reaches the room's new group, whose history has other events at those numbers. They are saved
// like the events of a lost replica, and in the same file.

// SaveDeparted saves the events that only a group's old copy of a room has. The group's leader calls it
// before it removes that copy, which takes no further events. After an error the copy must stay.
func (s *Service) SaveDeparted(ctx context.Context, group uint32, id room.ID) error {
	host := s.cfg.Replicas.Host()
	epoch := host.Epoch(group)
	// Only a recovered group has outdated copies, and a leader at a site does not look for them. Otherwise
	// the move has copied everything. A limited site could not even read a room that has left it.
	if epoch == 0 || s.cfg.Cluster.AtSite() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, salvageTimeout)
	defer cancel()
	var events []Recovered
	var err error
	readErr := host.Hold(group, func(old consensus.Reader) { events, err = s.departedEvents(ctx, id, old) })
	if err := errors.Join(err, readErr); err != nil || len(events) == 0 {
		return err
	}
	if !s.salvageMu.TryLock() {
		return wire.Errorf(wire.CodeUnavailable, "the node is saving the messages of a lost replica")
	}
	defer s.salvageMu.Unlock()
	s.cfg.Log.Warn("a recovered group has accepted messages for a room that had moved away; saving them",
		"app", id.App, "room", id.Room, "group", group, "messages", len(events),
		"folder", filepath.Join(s.cfg.DataDir, RecoveredFolder))
	s.filesMu.Lock()
	defer s.filesMu.Unlock()
	return appendRecovered(s.cfg.DataDir, group, epoch, events)
}

// departedEvents returns the events of a room's old copy that are not in its current history.
func (s *Service) departedEvents(ctx context.Context, id room.ID, old consensus.Reader) ([]Recovered, error) {
	state, departed := room.Left(old, id)
	if !departed {
		return nil, nil
	}
	if removed, err := s.wasRemovedAtTarget(ctx, id, old); err != nil || removed {
		return nil, err
	}
	// Unlike other reads, this one follows the redirects of a room that this node may not serve.
	current, err := s.cfg.Router.Read(ctx, id, &wire.History{Limit: router.HeadOnly, Linearizable: true}, 0)
	if err != nil || current.HeadSeq == 0 || current.HeadMsgId == state.MsgID() {
		return nil, err
	}
	if msgID, err := s.currentMessageID(ctx, id, state.Head); err != nil || msgID == state.MsgID() {
		return nil, err // nil after an ordinary move
	}
	events, err := s.lostRoomEvents(ctx, room.Info{ID: id, State: state}, old)
	if len(events) > 0 && events[0].Seq == 1 {
		return nil, err // the room has been erased since, and must not be written to a disk again
	}
	return events, err
}

// wasRemovedAtTarget reports whether an erasure has removed a room since its arrival in its new group. A read
// would take it for a room in transit, and the failed move would copy it there again.
func (s *Service) wasRemovedAtTarget(ctx context.Context, id room.ID, old consensus.Reader) (bool, error) {
	target, redirects := room.Moved(old, id)
	if !redirects {
		return false, nil
	}
	location, err := s.cfg.Router.Probe(ctx, target, id, true)
	return err == nil && !location.Exists, err
}

// appendRecovered adds events to the file of a group and epoch, except those that an earlier attempt has added.
func appendRecovered(dataDir string, group uint32, epoch uint64, events []Recovered) error {
	text, err := os.ReadFile(filepath.Join(dataDir, RecoveredFolder, fmt.Sprintf(recoveredFileName, group, epoch)))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var all []Recovered
	saved := map[savedID]bool{}
	for line := range bytes.Lines(text) {
		var e Recovered
		if json.Unmarshal(line, &e) == nil { // the operator may have edited the file
			all, saved[e.id()] = append(all, e), true
		}
	}
	events = slices.DeleteFunc(events, func(e Recovered) bool { return saved[e.id()] })
	return writeRecovered(dataDir, group, epoch, append(all, events...))
}
