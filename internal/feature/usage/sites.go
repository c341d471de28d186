package usage

import (
	"context"
	"slices"
	"sync"

	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
)

// shares reports whether both this node and another are trusted with an app. A site counts its own
// operators too, and keeps those counts to itself.
func (m *Meter) shares(node, app string) bool {
	c := m.cfg.Cluster
	return c.State().Serves(c.Region, app) && c.Serves(node, app)
}

// replicates reports whether other nodes accept a record from this one.
func (m *Meter) replicates(k peerop.UsageKey) bool {
	state := m.cfg.Cluster.State()
	site, atSite := state.Site(m.cfg.Cluster.Region)
	counter, _ := state.Node(k.Node)
	return !atSite || site.HasApp(k.App) && counter.Region == site.Name
}

// reportUse sends each other node the counts of the apps that it serves.
func (m *Meter) reportUse(ctx context.Context, all peerop.ReportUserUseArgs) {
	ctx, cancel := context.WithTimeout(ctx, query.GatherTimeout)
	defer cancel()
	news := slices.DeleteFunc(slices.Clone(all.Users), func(u peerop.UserUse) bool { return m.users.ledger.isRepeat(u) })
	var calls sync.WaitGroup
	for _, member := range m.cfg.Cluster.View().Members {
		args := all
		if m.cfg.Cluster.BeyondUplink(member.ID) {
			args.Users = news
		}
		args.Users = slices.DeleteFunc(slices.Clone(args.Users), func(u peerop.UserUse) bool { return !m.shares(member.ID, u.App) })
		if member.Linked && len(args.Users) > 0 {
			calls.Go(func() { _, _ = query.Call(ctx, m.cfg.Registry, member.ID, peerop.ReportUserUse, args) }) // see Users.report
		}
	}
	calls.Wait()
}
