package usage

import (
	"time"

	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// CountTokens counts the tokens of one call to a model.
func (m *Meter) CountTokens(app string, input, output int) {
	in, out := uint64(min(max(0, input), maxCallTokens)), uint64(min(max(0, output), maxCallTokens))
	if in+out == 0 {
		return
	}
	m.inputTokens.Add(in)
	m.outputTokens.Add(out)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.days.add(m.today(app), peerop.UsageCounters{peerop.UsageInputTokens: in, peerop.UsageOutputTokens: out})
}

// maxCallTokens caps the counts that a provider reports for one call, so that sums cannot overflow.
const maxCallTokens = 100_000_000

// AdmitTokens returns an error if an app has used its tokens for this UTC day. Calls in
// progress, and those of other nodes in the last two seconds, are not yet counted.
func (m *Meter) AdmitTokens(app string) error {
	limit := m.quota(app).Tokens
	if limit == 0 || m.tokensToday(app) < limit {
		return nil
	}
	now := m.cfg.Cluster.Now()
	midnight := now.Truncate(24 * time.Hour).Add(24 * time.Hour)
	return relay.OverQuota(wire.CodeRateLimited, relay.QuotaTokens, limit, "app %q has used its quota of %d model tokens per day, which resets at 00:00 UTC", app, limit).After(midnight.Sub(now))
}

// tokensToday returns the tokens that an app has used today on all nodes.
func (m *Meter) tokensToday(app string) (sum uint64) {
	today := m.today(app)
	if total, _ := m.quotas.totalDemand(app); total.Tokens != nil && total.Tokens.Day == today.Day {
		for node, n := range total.Tokens.ByNode {
			if node != today.Node {
				sum += n
			}
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if own := m.days.records[today]; own != nil {
		sum += own.tokens()
	}
	return sum
}

func (d *day) tokens() uint64 {
	return d.counters[peerop.UsageInputTokens] + d.counters[peerop.UsageOutputTokens]
}

// addTokenDemandLocked adds today's tokens of every app with a token quota. It includes
// the replicas of other nodes' counters, so that a node's tokens still count while it is
// offline. The caller holds m.mu.
func (m *Meter) addTokenDemandLocked(demand map[string]peerop.Demand) {
	today, limited := m.today("").Day, false
	for _, app := range m.cfg.Cluster.State().Apps() {
		if app.Quota.Tokens > 0 {
			d := demand[app.Name]
			d.Tokens = &peerop.TokenUse{Day: today, ByNode: map[string]uint64{}}
			demand[app.Name], limited = d, true
		}
	}
	if !limited {
		return
	}
	for k, r := range m.days.records {
		if k.Day == today && r.tokens() > 0 && demand[k.App].Tokens != nil {
			demand[k.App].Tokens.ByNode[k.Node] = r.tokens()
		}
	}
}

// mergeTokens adds a node's report to a total. It ignores a report for another day
// than the caller's, which happens around midnight.
func mergeTokens(total, caller, report *peerop.TokenUse) *peerop.TokenUse {
	if caller == nil || report == nil || report.Day != caller.Day {
		return total
	}
	if total == nil {
		total = &peerop.TokenUse{Day: caller.Day, ByNode: map[string]uint64{}}
	}
	for node, n := range report.ByNode {
		total.ByNode[node] = max(total.ByNode[node], n)
	}
	return total
}
