package retention

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/feature/bot"
	"github.com/starling-im/starling/internal/feature/rooms"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Some events hold a copy of other messages: a report quotes one, and the bots of release 0.2.0
// stored the history that they had read. Redaction removes the copy and keeps the rest of the
// event (docs/adr/0038-copies-follow-their-source.md).

const (
	// redactionInterval is how often the quotes of closed reports are checked.
	redactionInterval = 24 * time.Hour
	// maxArrivals limits the rooms per group that wait for a search for copies. With more, the
	// whole group is searched.
	maxArrivals = 1024
)

// A redactor removes a copy from a decrypted event, and reports whether it has changed the event.
// It must not make a text empty. r is the replica that has the event.
type redactor func(r room.Reader, decode replica.Decoder, id room.ID, e *room.Event) bool

// redactCopies removes from a room the copies whose time is over, and those of an erased user's
// messages up to a time if erased is not empty. This node must lead the group.
func (s *Service) redactCopies(ctx context.Context, group uint32, info room.Info, erased string, until int64) (events uint64, err error) {
	app, _ := s.cfg.Cluster.State().App(info.ID.App)
	switch {
	case info.ID.Room == rooms.ReportsRoom:
		inTime := func(encoded []byte) bool {
			e, _ := replica.DecodeEvent(encoded)
			return e.TS <= until
		}
		return s.redact(ctx, group, info, inTime, rooms.DropQuotes(s.cfg.Cluster.Clock.Cutoff(0), erased))
	case app.StoreVersion == "" && info.State.Stay == 0, info.State.Access == room.Inbox, room.NodesOnly(info.ID.Room):
		return 0, nil // no bot has written here
	}
	isEdit := func(encoded []byte) bool { return wire.EventKind(encoded) == wire.Kind_KIND_EDIT }
	return s.redact(ctx, group, info, isEdit, func(_ room.Reader, _ replica.Decoder, _ room.ID, e *room.Event) bool { return bot.DropHistory(e) })
}

// redact applies a redactor to the wanted events of a room, and returns the number of changed ones.
func (s *Service) redact(ctx context.Context, group uint32, info room.Info, wanted func(encoded []byte) bool, change redactor) (events uint64, err error) {
	var blocks index.Blocks
	if err := s.cfg.Index.Read(group, func(v index.View) { blocks = v.Tagged(info.ID, copiesTag) }); err != nil {
		return 0, err
	}
	for after := blocks.Next(info.State.Cut+1) - 1; after < info.State.Head && ctx.Err() == nil; after = blocks.Next(after+1) - 1 {
		var page [][]byte
		var changed []room.Event
		err := s.cfg.Replicas.Read(group, func(r consensus.Reader) {
			if room.Holds(r, info.ID) {
				return
			}
			page = room.Read(r, info.ID, after, room.RangeEvents, wire.PageBytes)
			for _, encoded := range page {
				if !wanted(encoded) {
					continue
				}
				if e, ok := s.redactEvent(r, info.ID, encoded, change); ok {
					changed = append(changed, e)
				}
			}
		})
		if err != nil || len(page) == 0 {
			return events, err
		}
		if after += uint64(len(page)); len(changed) == 0 {
			continue
		}
		attempt, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
		n, err := s.overwrite(attempt, group, info.ID, changed)
		cancel()
		if events += n; err != nil {
			return events, err
		}
	}
	return events, ctx.Err()
}

// redactEvent returns a stored event in the form to store after a change. The event keeps its payload
// hash, and so the room its digest. ok is false if nothing changes, or this node lacks the key.
func (s *Service) redactEvent(r room.Reader, id room.ID, encoded []byte, change redactor) (e room.Event, ok bool) {
	e, err := replica.DecodeEvent(encoded)
	if err != nil || e.Removed != "" {
		return e, false
	}
	stored, decrypter := room.Command{Kind: e.Kind, Type: e.Type, Content: e.Content, Detail: e.Detail}, s.cfg.Keys.Decrypter(id)
	payload := stored.Payload()
	if e.Reword(decrypter.Text); decrypter.Err() != nil || !change(r, decrypter.Decode, id, &e) {
		return e, false
	}
	e.Content = room.Marked(room.OpenedMark, string(payload[:]), e.Content)
	s.cfg.Keys.Ring().SealEvent(id, &e, s.cfg.Cluster.Now())
	return e, true
}

// arrivals holds, by group, the rooms that a move or a restore may have brought. The zero value is empty.
type arrivals struct {
	mu     sync.Mutex
	groups map[uint32]map[room.ID]bool
}

func (a *arrivals) add(group uint32, id room.ID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.groups == nil {
		a.groups = map[uint32]map[room.ID]bool{}
	}
	if a.groups[group] == nil {
		a.groups[group] = map[room.ID]bool{}
	}
	if len(a.groups[group]) < maxArrivals {
		a.groups[group][id] = true
	}
}

func (a *arrivals) take(group uint32) map[room.ID]bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	defer delete(a.groups, group)
	return a.groups[group]
}

// redactGroups removes copies in the groups that this node leads. It waits for the feature level at
// which no node stores new copies of history. last has the time of each group's last complete pass.
func (s *Service) redactGroups(ctx context.Context, last map[uint32]time.Time) {
	led, now := s.cfg.Replicas.LedAt(directory.LevelLifecycle), s.cfg.Cluster.Now()
	maps.DeleteFunc(last, func(_ uint32, at time.Time) bool { return now.Sub(at).Abs() >= redactionInterval })
	for group := range led {
		arrived := s.arrived.take(group)
		if _, recent := last[group]; recent && len(arrived) == 0 {
			continue
		}
		if err := s.redactGroup(ctx, group, arrived); err != nil {
			s.cfg.Log.Debug("failed to remove copies of messages", "group", group, "err", err)
			for id := range arrived {
				s.arrived.add(group, id)
			}
			continue
		}
		last[group] = now
	}
}

// redactGroup searches a group's reports and the rooms that have arrived. A node searches the other
// rooms only once.
func (s *Service) redactGroup(ctx context.Context, group uint32, arrived map[room.ID]bool) error {
	host, key := s.cfg.Replicas.Host(), groupKey(searchedPrefix, group)
	searched, err := host.Note(key)
	if err != nil {
		return err
	}
	if searched != nil && len(arrived) < maxArrivals {
		ids := slices.Collect(maps.Keys(arrived))
		for _, app := range s.cfg.Cluster.State().Apps() {
			ids = append(ids, room.ID{App: app.Name, Room: rooms.ReportsRoom})
		}
		return s.redactRooms(ctx, group, ids)
	}
	err = s.cfg.Replicas.ScanRooms(ctx, group, replica.Scan{}, func(page []room.Info) (bool, error) {
		for _, info := range page {
			if _, err := s.redactCopies(ctx, group, info, "", anyTime); err != nil {
				return false, err
			}
		}
		return true, nil
	})
	if err != nil || searched != nil {
		return err
	}
	return host.Keep(consensus.Note{Key: key, Value: []byte{1}})
}

// redactRooms searches those of the rooms that the group has.
func (s *Service) redactRooms(ctx context.Context, group uint32, ids []room.ID) error {
	for _, id := range ids {
		info, present := room.Info{ID: id}, false
		err := s.cfg.Replicas.Read(group, func(r consensus.Reader) { info.State, present = room.Load(r, id) })
		if err == nil && present {
			_, err = s.redactCopies(ctx, group, info, "", anyTime)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
