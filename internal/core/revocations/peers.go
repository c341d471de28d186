package revocations

import (
	"context"
	"fmt"

	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/revocations/entry"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// maxPageEntries keeps a page below 40 kB.
const maxPageEntries = 1000

// head changes whenever this node has more of an app's log to offer to sites.
func (m *Mirror) head(app string) string {
	if t := m.table(app); t != nil && t.at().Seq > 0 {
		return fmt.Sprint(t.at())
	}
	return ""
}

// servePage handles peerop.RevocationPage.
func (m *Mirror) servePage(ctx context.Context, _ relay.Peer, a peerop.RevocationPageArgs) (none peerop.Revocations, _ error) {
	t, err := m.open(a.App)
	if err == nil && a.Newest && !m.cfg.Cluster.AtSite() {
		err = m.catchUp(ctx, t)
	}
	if err == nil {
		err = m.Ready(a.App)
	}
	if err != nil {
		return none, err
	}
	entries, upto, more := t.page(position{a.Epoch, a.After})
	page := peerop.Revocations{Epoch: upto.Epoch, Upto: upto.Seq, More: more}
	if len(entries) > 0 {
		page.Entries = entry.Encode(entries)
	}
	return page, nil
}

func (m *Mirror) fetchFromUplink(ctx context.Context, t *table, newest bool) error {
	node, err := m.cfg.Directory.Uplink()
	if err != nil {
		return err
	}
	return m.fetch(ctx, t, node, newest)
}

// askOtherNodes takes the place of an unreachable log. A site node asks the site's other nodes. An ordinary
// node asks all others until it has a copy, and then one in each round, which may still reach the log.
func (m *Mirror) askOtherNodes(ctx context.Context, t *table, round int) {
	c := m.cfg.Cluster
	var nodes []string
	for _, member := range c.View().Members {
		wanted := member.Region == c.Region
		if !c.AtSite() {
			wanted = !c.InSite(member.ID)
		}
		if wanted && member.ID != c.Node && c.Reachable(member.ID) {
			nodes = append(nodes, member.ID)
		}
	}
	if len(nodes) > 0 && !c.AtSite() && t.isComplete() {
		nodes = nodes[round%len(nodes):][:1]
	}
	for _, node := range nodes {
		_ = m.fetch(ctx, t, node, false) // the next round retries
	}
}

// fetch copies what another node has of a log and this one lacks.
func (m *Mirror) fetch(ctx context.Context, t *table, node string, newest bool) error {
	for more := true; more; {
		at := t.at()
		attempt, cancel := context.WithTimeout(ctx, cluster.RequestTimeout+m.cfg.Cluster.UplinkDelay(node))
		page, err := query.Call(attempt, m.cfg.Registry, node, peerop.RevocationPage, peerop.RevocationPageArgs{App: t.app, Epoch: at.Epoch, After: at.Seq, Newest: newest})
		cancel()
		if err != nil {
			return err
		}
		if app, _ := m.cfg.Cluster.State().App(t.app); page.Epoch == 0 && app.RevocationLog && !t.isComplete() {
			return wire.Errorf(wire.CodeUnavailable, "node %s has not read the revocations of app %q yet", node, t.app)
		}
		if outdated := page.Epoch == 0 || page.Epoch < at.Epoch && !m.cfg.Cluster.BeyondUplink(node); outdated {
			break
		}
		entries, err := entry.Decode(page.Entries)
		if err == nil {
			err = t.restart(page.Epoch)
		}
		if err == nil {
			err = m.merge(t, entries, &position{page.Epoch, page.Upto})
		}
		if more = page.More; err != nil {
			return err
		}
	}
	return t.markComplete()
}
