package retention

import (
	"context"
	"crypto/rand"
	"iter"
	"strconv"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/audit"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/room"
)

const (
	// expiryInterval is how often a node scans the groups that it leads.
	expiryInterval = 10 * time.Minute
	// An app with a long retention period is checked less often, so that idle rooms cost
	// little: checksPerPeriod times per period, but at least every maxExpiryInterval.
	checksPerPeriod   = 50
	maxExpiryInterval = 6 * time.Hour
	// maxConcurrentExpiries bounds the rooms of a group that expire messages at once.
	// Each command may remove a thousand messages.
	maxConcurrentExpiries = 16
)

// runExpiry scans the groups that this node leads until ctx ends.
func (s *Service) runExpiry(ctx context.Context) {
	lastChecked := map[string]time.Time{}  // by app
	lastRedacted := map[uint32]time.Time{} // by group
	for ctx.Err() == nil {
		s.awaitExpiry(ctx)
		due := dueApps(s.cfg.Cluster.State().Apps(), lastChecked, time.Now())
		if _, confirmed := s.cfg.Cluster.Clock.Confirmed(); !confirmed {
			clear(lastChecked) // this scan expires nothing by age
		}
		for group := range s.cfg.Replicas.LedAt(directory.LevelChat) {
			s.scrubIfLittered(ctx, group)
			s.expireGroup(ctx, group, due)
		}
		s.redactGroups(ctx, lastRedacted)
	}
}

// dueApps returns the apps whose rooms must be checked now, and records that in lastChecked.
func dueApps(apps []directory.App, lastChecked map[string]time.Time, now time.Time) map[string]bool {
	due := map[string]bool{}
	for _, app := range apps {
		interval := min(time.Duration(app.KeepS)*time.Second/checksPerPeriod, maxExpiryInterval)
		if app.KeepMessages > 0 || now.Sub(lastChecked[app.Name]) >= interval {
			lastChecked[app.Name], due[app.Name] = now, true
		}
	}
	return due
}

func (s *Service) expireGroup(ctx context.Context, group uint32, dueApps map[string]bool) {
	for _, app := range s.cfg.Cluster.State().Apps() {
		s.expireApp(ctx, group, app, dueApps[app.Name])
	}
}

// expiryTags selects the rooms of an app in which messages may expire. nil means all.
func expiryTags(app directory.App, due bool) []index.Tag {
	tags := []index.Tag{index.Configured, auditTag}
	if hasLimit := app.KeepS > 0 || app.KeepMessages > 0; !due || !hasLimit {
		return tags
	}
	if app.KeepS > 0 || app.KeepMessages < minTaggedLength {
		return nil
	}
	return append(tags, lengthTag(uint64(app.KeepMessages)))
}

// expireApp expires messages and removes deleted rooms of an app in one group. It pages through the
// rooms itself, because a room's state and its events must come from the same read.
func (s *Service) expireApp(ctx context.Context, group uint32, app directory.App, due bool) {
	var workers sync.WaitGroup
	defer workers.Wait()
	slots := make(chan struct{}, maxConcurrentExpiries)
	selection := index.Selection{App: app.Name, Tags: expiryTags(app, due)}
	for ctx.Err() == nil {
		var rooms []room.Info
		expirable := map[room.ID]uint64{}
		_ = s.cfg.Index.ReadRooms(group, selection, func(r index.View, selected iter.Seq[room.Info]) { // the next scan retries
			for info := range selected {
				if upto := s.lastExpirable(r, info, due); upto > info.State.Cut {
					expirable[info.ID] = upto
				}
				if rooms = append(rooms, info); len(rooms) == replica.ScanPage {
					return
				}
			}
		})
		for _, info := range rooms {
			upto, expires := expirable[info.ID]
			if !expires && (!info.State.Deleted || info.State.Removed()) {
				continue
			}
			slots <- struct{}{}
			workers.Go(func() {
				if expires {
					s.expireRoom(ctx, group, info, upto)
				} else {
					s.tryRemoveDeleted(ctx, group, info)
				}
				<-slots
			})
		}
		if len(rooms) < replica.ScanPage {
			return
		}
		selection.After = rooms[len(rooms)-1].ID.Room
	}
}

// lastExpirable returns the last event of a room that may expire. Unless the app is due,
// it only considers rooms with retention settings of their own.
func (s *Service) lastExpirable(r consensus.Reader, info room.Info, due bool) uint64 {
	id, state := info.ID, info.State
	app, ok := s.cfg.Cluster.State().App(id.App)
	if !ok || id.App == directory.SystemApp || state.Access == room.Inbox || state.Deleted || id.Room == room.ErasedRoom || room.NodesOnly(id.Room) {
		return 0
	}
	if app.Restoring != "" { // the restore may still have to set a legal hold
		return 0
	}
	seconds, messages := uint64(app.KeepS), uint64(app.KeepMessages)
	if id.Room == audit.Room { // an administrator must not clear it through the app's settings
		seconds, messages, due = 0, audit.MaxEntries, state.Head-state.Cut > audit.MaxEntries
	}
	if state.Settings > 0 {
		for name, limit := range map[string]*uint64{room.SettingKeep: &seconds, room.SettingMessages: &messages} {
			if n, err := strconv.ParseUint(room.SettingOf(r, replica.DecodeEvent, id, name), 10, 32); err == nil {
				*limit, due = n, true
			}
		}
	}
	if !due || seconds+messages == 0 || state.Settings > 0 && room.Holds(r, id) {
		return 0
	}
	keep := room.Keeping{Messages: messages}
	if seconds > 0 {
		keep.Since = s.cfg.Cluster.Clock.Cutoff(time.Duration(seconds) * time.Second).UnixMilli()
	}
	return s.cfg.Rooms.ExpiryLimit(r, info, room.Expirable(r, replica.DecodeEvent, info, keep))
}

// expireRoom expires a room's events up to upto, one range per command.
func (s *Service) expireRoom(ctx context.Context, group uint32, info room.Info, upto uint64) {
	for first := info.State.Cut + 1; first <= upto && ctx.Err() == nil; first += room.RangeEvents {
		c := room.Command{
			ID: info.ID, User: directory.SystemApp, ClientMsgID: "expire-" + rand.Text(), Kind: room.Expire, Rank: room.Owner,
			Placement: room.Staying(info.State.Stay), Detail: &room.Detail{Target: first, Upto: min(upto, first+room.RangeEvents-1)},
		}
		attempt, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
		_, err := s.cfg.Router.ProposeNotify(attempt, group, c)
		cancel()
		if err != nil {
			s.cfg.Log.Debug("failed to expire messages", "app", info.ID.App, "room", info.ID.Room, "err", err)
			return
		}
	}
}
