package usage

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
)

// A site reports its demand rarely, and adds its own changes to the last total in between.
const (
	// While an app has a quota that nodes share, a changed demand is reported after siteChangeInterval,
	// and an unchanged one after siteQuotaInterval.
	siteChangeInterval, siteQuotaInterval = 10 * time.Second, time.Minute
	// siteIdleInterval applies otherwise, and to the copies of a site's counters.
	siteIdleInterval = 15 * time.Minute
)

// siteReport is a site node's last report. Only Meter.Run uses it.
type siteReport struct {
	at           time.Time
	to           string
	quotas       map[string]directory.Quota
	local, total map[string]peerop.Demand // total is nil after a failure

	egress  map[string]float64          // by app, the sum of the samples since then
	readers map[string]peerop.UserRates // likewise
	authors map[string]peerop.UserRates // likewise
	samples int
}

// average records a sample, and returns it with the mean egress since the last report. The coordinator
// applies a report until the next one, so it would multiply a burst of one second.
func (r *siteReport) average(local map[string]peerop.Demand) map[string]peerop.Demand {
	if r.samples++; r.egress == nil {
		r.egress, r.readers = map[string]float64{}, map[string]peerop.UserRates{}
		r.authors = map[string]peerop.UserRates{}
	}
	mean := maps.Clone(local)
	for app, d := range local {
		r.egress[app] += d.Egress
		d.Egress = r.egress[app] / float64(r.samples)
		r.readers[app] = heaviest(addRates(r.readers[app], d.Readers, 1))
		d.Readers = addRates(nil, r.readers[app], 1/float64(r.samples))
		r.authors[app] = heaviest(addRates(r.authors[app], d.Authors, 1))
		d.Authors, d.SiteAuthors = nil, addRates(nil, r.authors[app], 1/float64(r.samples))
		mean[app] = d
	}
	return mean
}

// isShared reports whether a quota has a limit for all nodes together.
func isShared(q directory.Quota) bool {
	return max(q.Connections, q.Sends, q.Egress, q.Stored, q.Files) > 0 || slices.ContainsFunc(dailyQuotas, func(d dailyQuota) bool { return d.limit(q) > 0 })
}

// interval returns how long after r the next report is due.
func (r *siteReport) interval(next siteReport) time.Duration {
	if r.to != next.to || !maps.Equal(r.quotas, next.quotas) {
		return 0
	}
	interval := siteIdleInterval
	for app, own := range next.local {
		switch shared := isShared(next.quotas[app]); {
		case r.total == nil, shared && !reflect.DeepEqual(own, r.local[app]):
			return siteChangeInterval
		case shared, own.Open != r.local[app].Open: // for the day's peak
			interval = siteQuotaInterval
		}
	}
	return interval
}

// estimate returns the last total, with the node's present demand in place of the reported one.
func (r *siteReport) estimate(local map[string]peerop.Demand) map[string]peerop.Demand {
	total := maps.Clone(r.total)
	for app, sum := range total {
		was, now := r.local[app], local[app]
		sum.Open += now.Open - was.Open
		sum.Refused += now.Refused - was.Refused
		sum.Sends += now.Sends - was.Sends
		sum.Senders = addRates(addRates(maps.Clone(sum.Senders), was.Senders, -1), now.Senders, 1)
		sum.Egress, sum.Readers = now.Egress, now.Readers // the other nodes' sample holds for one second only
		sum.Authors, sum.SiteAuthors = nil, now.Authors
		sum.Stored += now.Stored - was.Stored
		sum.Files += now.Files - was.Files
		total[app] = sum
	}
	return total
}

// exchangeDemand returns the total demand, or nil if it is unknown. exact is false for an estimate.
func (m *Meter) exchangeDemand(ctx context.Context, coordinator string, local map[string]peerop.Demand) (total map[string]peerop.Demand, exact bool) {
	next, timeout := siteReport{at: time.Now(), to: coordinator, local: local}, sampleInterval
	if c := m.cfg.Cluster; c.QuietSite() && c.BeyondUplink(coordinator) {
		next.quotas, timeout = map[string]directory.Quota{}, siteChangeInterval
		next.local = m.reported.average(local)
		for app := range local {
			next.quotas[app] = m.quota(app)
		}
		if time.Since(m.reported.at) < m.reported.interval(next) {
			return m.reported.estimate(local), false
		}
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if total, err := query.Call(ctx, m.cfg.Registry, coordinator, peerop.ReportDemand, peerop.ReportDemandArgs{Apps: next.local}); err == nil {
		next.total = total
	}
	m.reported = next
	return next.total, true
}

// serveDemand handles peerop.ReportDemand. A site gets the daily use of all other nodes as one number.
func (m *Meter) serveDemand(_ context.Context, p relay.Peer, a peerop.ReportDemandArgs) (map[string]peerop.Demand, error) {
	total := m.quotas.aggregate(p.Node, a.Apps)
	m.keepLastSizes(total)
	if !m.cfg.Cluster.BeyondUplink(p.Node) {
		return total, nil
	}
	for app, sum := range total {
		sum.StoredByGroup, sum.FilesByNode = nil, nil // they name other sites
		total[app] = sum
		for name, use := range sum.Daily {
			var others uint64
			for _, n := range use.ByNode {
				others += n
			}
			sum.Daily[name] = peerop.DailyUse{Day: use.Day, ByNode: map[string]uint64{"": others - use.ByNode[p.Node]}}
		}
	}
	return total, nil
}
