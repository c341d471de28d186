package push

import (
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

// Rooms leave out the members who had no device. So the leader of an inbox announces who may have
// gained one, and lists them for a node that asks.

const (
	// maxGains limits the gains that a node can list. A node that is further behind asks about all users again.
	maxGains = 4096
	// announceInterval is the shortest time between two announcements about a group.
	announceInterval = 100 * time.Millisecond
	// maxAnnouncedUsers limits one announcement.
	maxAnnouncedUsers = 200
)

// gain is an inbox that was without a device, and has registered one or moved.
type gain struct {
	appGroup
	user string
	at   time.Time
}

type appGroup struct {
	app   string
	group uint32
}

// gainsSince answers a handover that asks for the gains after a version. A site learns only that there are some.
func (d *deviceless) gainsSince(of appGroup, version uint64, named bool) peerop.AlertProgress {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.start()
	answer, steps := peerop.AlertProgress{Version: d.version}, d.version-version
	if version > d.version || steps > uint64(len(d.gains)) {
		return answer
	}
	for _, g := range d.gains[len(d.gains)-int(steps):] {
		if g.appGroup != of {
			continue
		}
		if !named {
			return peerop.AlertProgress{Version: d.version}
		}
		answer.Gains = append(answer.Gains, peerop.DeviceGain{User: g.user, AgeMs: time.Since(g.at).Milliseconds()})
	}
	answer.Steps = uint32(steps)
	return answer
}

// devicesChanged notes that a room has a new device record, or has moved.
func (s *Service) devicesChanged(group uint32, id room.ID) {
	if ownerOf(id) == id.Room {
		return
	}
	gained, c := s.deviceless.changed(group, id), s.cfg.Cluster
	term, leads := s.cfg.Replicas.Led()[group]
	if !leads || c.AtSite() || !c.Supports(directory.LevelRelease06) {
		return
	}
	if first := s.deviceless.firstChangeIn(group, term); gained || first {
		s.gains.Add(appGroup{id.App, group}, ownerOf(id))
	}
}

// firstChangeIn reports whether other nodes may still rely on answers from before a group's term, or
// from an earlier series of versions. It is true once.
func (d *deviceless) firstChangeIn(group uint32, term uint64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.start()
	first := d.announced[group] != term
	d.announced[group] = term
	return first
}

// announceGains does not wait for answers, because a node that misses it finds out when it asks.
func (s *Service) announceGains(of appGroup, users []string) {
	ctx, version := s.cfg.Tasks.Context(), s.deviceless.gainsSince(of, 0, false).Version
	for batch := range slices.Chunk(users, maxAnnouncedUsers) {
		args := peerop.DevicesGainedArgs{App: of.app, Group: of.group, Version: version, Users: batch}
		for _, m := range s.cfg.Cluster.View().Members {
			if m.Site || !s.cfg.Cluster.Reachable(m.ID) {
				continue
			}
			s.cfg.Tasks.Go(func() {
				ctx, cancel := context.WithTimeout(ctx, query.GatherTimeout)
				defer cancel()
				_, _ = query.Call(ctx, s.cfg.Registry, m.ID, peerop.DevicesGained, args)
			})
		}
	}
	backoff.Sleep(ctx, announceInterval)
}
