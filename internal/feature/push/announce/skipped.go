package announce

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/peerop"
)

// versionInterval is the shortest time between two confirmations of a group that announces its gains.
// It is just below the interval of checkpoints.
const versionInterval = 9 * time.Second

// skipped is a series of rounds that have left out members without a device.
type skipped struct {
	audience           // users has the members who got all of these rounds
	after    uint64    // the room's cursor stays at this event
	last     time.Time // when the last round began
}

// noteHanded records that a round has given its audience everything that earlier series left out.
func (p *progress) noteHanded(handed audience) {
	for i := range p.skipped {
		s := &p.skipped[i]
		if added := slices.DeleteFunc(slices.Clone(handed.users), s.has); len(added) > 0 {
			s.users = slices.Sorted(slices.Values(append(added, s.users...)))
		}
	}
}

// noteSkipped adds a round. A room has at most two series: one that waits for its confirmation, and
// one that grows meanwhile.
func (p *progress) noteSkipped(next skipped) {
	if len(next.groups) == 0 {
		return
	}
	if len(p.skipped) < 2 {
		p.skipped = append(p.skipped, next)
		return
	}
	s := &p.skipped[1]
	if !slices.Equal(s.users, next.users) {
		s.users = slices.DeleteFunc(slices.Clone(s.users), func(user string) bool { return !next.has(user) })
	}
	for _, g := range next.groups {
		if !slices.Contains(s.groups, g) {
			s.groups = append(slices.Clip(s.groups), g)
		}
	}
	s.last, s.changes = next.last, min(s.changes, next.changes)
}

// settleSkipped asks the groups of skipped members to confirm their versions, and ends the series for
// which all have. Members who turn out to have had a device become unfinished, and are due at once.
func (a *announcer) settleSkipped(ctx context.Context, key consumer.Key, p *progress, afterRound bool) error {
	for i := range p.skipped {
		s := &p.skipped[i]
		a.askVersions(ctx, a.deviceless.unconfirmed(s.groups, s.last), afterRound && i == len(p.skipped)-1)
		waiting := a.deviceless.unconfirmed(s.groups, s.last)
		if err := a.findMissed(ctx, key, p, s); err != nil {
			return err
		}
		s.groups = waiting
	}
	p.skipped = slices.DeleteFunc(p.skipped, func(s skipped) bool { return len(s.groups) == 0 })
	return nil
}

// findMissed reads a room's members again if anybody is no longer known to be without a device.
func (a *announcer) findMissed(ctx context.Context, key consumer.Key, p *progress, s *skipped) error {
	changes := a.deviceless.changeCount()
	if changes == s.changes {
		return nil
	}
	var missed []string
	err := a.eachPage(ctx, key, func(users []string) {
		missed = append(missed, a.deviceless.missed(key.ID.App, slices.DeleteFunc(users, s.has), s.last)...)
	})
	if err != nil {
		return err
	}
	for _, user := range missed {
		p.noteBehind(user, s.after)
	}
	s.users, s.changes = slices.Sorted(slices.Values(append(missed, s.users...))), changes
	return nil
}

// finished returns the event up to which a member's alerts are known to be finished.
func (p *progress) finished(user string) uint64 {
	seq, behind := p.behind[user]
	if !behind {
		seq = p.notice.Head
	}
	for _, s := range p.skipped {
		if !s.has(user) {
			seq = min(seq, s.after)
		}
	}
	return seq
}

func (p *progress) noteBehind(user string, finished uint64) {
	if p.behind == nil {
		p.behind = map[string]uint64{}
	}
	if earlier, ok := p.behind[user]; !ok || finished < earlier {
		p.behind[user], p.repeatAt = finished, time.Now()
	}
}

// askVersions has groups confirm their versions. Right after a round, it waits for those whose gains
// are not announced, because a new device there would otherwise get its push late. The others are asked
// later, when one request serves many rooms.
func (a *announcer) askVersions(ctx context.Context, groups []*inboxGroup, afterRound bool) {
	var calls sync.WaitGroup
	defer calls.Wait()
	for _, g := range groups {
		switch {
		case !afterRound:
			if version, due := a.deviceless.claim(g, versionInterval); due {
				a.cfg.Tasks.Go(func() { a.askVersion(a.cfg.Tasks.Context(), g, version, true) })
			}
		case !a.announces(g.group):
			version, _ := a.deviceless.claim(g, 0)
			calls.Go(func() { a.askVersion(ctx, g, version, false) })
		}
	}
}

func (a *announcer) askVersion(ctx context.Context, g *inboxGroup, version uint64, patient bool) {
	sent := time.Now()
	if answer, err := a.send(ctx, g.destination, &request{handover: peerop.Handover{Since: version}, patient: patient}); err == nil {
		a.deviceless.confirm(g, version, sent, answer)
	}
}

// announces reports whether a group's leader tells this node who gains a device.
func (a *announcer) announces(group uint32) bool {
	c := a.cfg.Cluster
	_, ofSite := c.State().SiteOfGroup(group)
	return !ofSite && !c.AtSite() && c.Supports(directory.LevelRelease06)
}
