package usage

import (
	"context"
	"maps"
	"math"
	"sync"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const (
	// reportLifetime is how long a node's demand report counts.
	reportLifetime = 5 * time.Second
	// connectRetryDelay and storeRetryDelay are the retry hints of a connection over
	// the quota, and of a send to an app that stores too much.
	connectRetryDelay = 2 * time.Second
	storeRetryDelay   = time.Minute
	// maxEgressRetryDelay caps the retry hint of an app over its egress quota.
	maxEgressRetryDelay = time.Minute
)

// quotaState is what a node knows of the cluster-wide demand. The zero value is ready to use.
type quotaState struct {
	atOnlineSite func(node string) bool // such a node reports rarely; may be nil

	mu             sync.Mutex
	reports        map[string]demandReport     // by node; used on the coordinator
	total          map[string]peerop.Demand    // by app, on all nodes
	updated        time.Time                   // of total
	maxConnections map[string]connectionLimits // by app, on this node
	egressDebt     map[string]float64          // by app: bytes delivered beyond the quota
}

// connectionLimits are the numbers of an app's connections from which a node refuses all clients, and guests.
type connectionLimits struct{ all, guests uint64 }

type demandReport struct {
	at   time.Time
	apps map[string]peerop.Demand
}

func (m *Meter) quota(app string) directory.Quota {
	a, _ := m.cfg.Cluster.State().App(app)
	return a.Quota
}

// totalDemand returns an app's demand on all nodes, if this node knows it.
func (q *quotaState) totalDemand(app string) (peerop.Demand, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	d, ok := q.total[app]
	return d, ok
}

// AdmitConnection returns an error if an app that has open connections to this
// node may not open another. It is edge.Config.Quota.
func (m *Meter) AdmitConnection(app string, open int) error {
	q := m.quota(app)
	quota := q.Connections
	if quota == 0 || uint64(open) < m.connectionLimits(app, q).all {
		return nil
	}
	m.account(app).refused.Add(1)
	return relay.OverQuota(wire.CodeTooMany, relay.QuotaConnections, quota, "app %q has used this node's share of its quota of %d connections", app, quota).After(connectRetryDelay)
}

// connectionLimits returns this node's share of a quota, which is an equal one until the total demand is known.
func (m *Meter) connectionLimits(app string, q directory.Quota) connectionLimits {
	m.quotas.mu.Lock()
	limits, ok := m.quotas.maxConnections[app]
	m.quotas.mu.Unlock()
	if ok {
		return limits
	}
	share := max(1, q.Connections/uint64(len(m.cfg.Cluster.Alive())))
	return connectionLimits{share, percentOf(share, m.guestPercent(q))}
}

// AdmitUserConnection refuses a user who already holds half as many connections as the app has left.
// It is edge.Config.UserQuota.
func (m *Meter) AdmitUserConnection(app string, open, ofUser int) error {
	quota := m.quota(app).Connections
	if quota == 0 || ofUser == 0 || m.cfg.NoUserDefaults {
		return nil
	}
	if total, _ := m.quotas.totalDemand(app); max(total.Open, uint64(open))+2*uint64(ofUser) < quota {
		return nil
	}
	return relay.OverQuota(wire.CodeTooMany, relay.QuotaConnections, quota, "the rest of the app's quota of %d connections is reserved for other users", quota).After(connectRetryDelay)
}

// AdmitUpload returns an error if an app may not upload a file of the given size.
func (m *Meter) AdmitUpload(app string, size int64) error {
	if limit := m.quota(app).FileSize; limit > 0 && uint64(size) > limit {
		return relay.OverQuota(wire.CodeTooLarge, relay.QuotaFileSize, limit, "a file of %d bytes exceeds the quota of app %q, which is %d bytes", size, app, limit)
	}
	return m.AdmitFileBytes(app, size)
}

// AdmitFileBytes returns an error if an app may not store more bytes of files.
func (m *Meter) AdmitFileBytes(app string, more int64) error {
	limit := m.quota(app).Files
	total, _ := m.quotas.totalDemand(app)
	if limit > 0 && total.Files+uint64(more) > limit {
		m.overStorage.Add(1)
		return relay.OverQuota(wire.CodeTooMany, relay.QuotaFiles, limit, "app %q stores %d bytes of files; %d more would exceed its quota of %d", app, total.Files, more, limit)
	}
	return nil
}

// shareQuotas reports this node's demand to the coordinator, and sets the local
// limits of each app from the total.
func (m *Meter) shareQuotas(ctx context.Context, local map[string]peerop.Demand) {
	coordinator := m.cfg.Cluster.Coordinators()[0]
	maps.DeleteFunc(local, func(app string, _ peerop.Demand) bool { return !m.shares(coordinator, app) })
	if len(local) == 0 {
		return
	}
	alive := m.cfg.Cluster.Alive()
	total, exact := m.exchangeDemand(ctx, coordinator, local)
	if total == nil {
		return // the limits of a second ago are close enough
	}
	if !m.cfg.Cluster.BeyondUplink(coordinator) {
		m.keepLastSizes(total) // a new coordinator may not know them
	}
	elapsed := m.quotas.setTotal(total)
	for app, own := range local {
		quota, nodes := m.quota(app), max(total[app].Nodes, len(m.cfg.Cluster.Serving(alive, app)))
		if exact {
			m.recordPeak(app, total[app].Open)
		}
		own, all := m.account(app).shares.charge(quota, own, total[app], elapsed)
		sends := 0.0 // unlimited
		if quota.Sends > 0 {
			sends = rateShare(float64(quota.Sends), own.Sends, all.Sends, nodes)
		}
		m.account(app).Bound(sends, m.quotas.blockSends(app, quota, all, elapsed))
		limits := connectionLimits{all: own.Open + connectionShare(quota.Connections, own, total[app], nodes)}
		if free := connectionShare(percentOf(quota.Connections, m.guestPercent(quota)), own, total[app], nodes); free > 0 {
			limits.guests = own.Open + free
		}
		m.quotas.setMaxConnections(app, limits)
	}
}

// setTotal stores the total demand and returns for how long it applies.
func (q *quotaState) setTotal(total map[string]peerop.Demand) time.Duration {
	now := time.Now()
	q.mu.Lock()
	defer q.mu.Unlock()
	elapsed := min(reportLifetime, now.Sub(q.updated))
	q.updated, q.total = now, total
	return elapsed
}

func (q *quotaState) setMaxConnections(app string, limit connectionLimits) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.maxConnections == nil {
		q.maxConnections = map[string]connectionLimits{}
	}
	q.maxConnections[app] = limit
}

// aggregate records a node's demand, and returns the total demand of the same apps.
func (q *quotaState) aggregate(node string, apps map[string]peerop.Demand) map[string]peerop.Demand {
	q.mu.Lock()
	defer q.mu.Unlock()
	now := time.Now()
	if q.reports == nil {
		q.reports = map[string]demandReport{}
	}
	q.reports[node] = demandReport{now, apps}
	forSite := q.atOnlineSite != nil && q.atOnlineSite(node)
	total := make(map[string]peerop.Demand, len(apps))
	for name, report := range q.reports {
		if age := now.Sub(report.at); age > 2*siteIdleInterval || age > reportLifetime && (q.atOnlineSite == nil || !q.atOnlineSite(name)) {
			delete(q.reports, name)
			continue
		}
		for app := range apps {
			sum, d := total[app], report.apps[app]
			if _, has := report.apps[app]; has && forSite {
				sum.Nodes++
			}
			sum.Open += d.Open
			sum.Refused += d.Refused
			sum.Sends += d.Sends
			sum.Egress += d.Egress
			sum.Stored += d.Stored
			sum.Files += d.Files
			sum.StoredByGroup = addParts(sum.StoredByGroup, d.StoredByGroup)
			sum.FilesByNode = addParts(sum.FilesByNode, d.FilesByNode)
			sum.FilesUnknown = sum.FilesUnknown || d.FilesUnknown
			sum.Daily = mergeDaily(sum.Daily, apps[app].Daily, d.Daily)
			sum.Senders, sum.Readers = addRates(sum.Senders, d.Senders, 1), addRates(sum.Readers, d.Readers, 1)
			sum.Authors = addRates(sum.Authors, d.Authors, 1)
			sum.SiteAuthors = addRates(sum.SiteAuthors, d.SiteAuthors, 1)
			sum.EventOwners, sum.FileOwners = addRates(sum.EventOwners, d.EventOwners, 1), addRates(sum.FileOwners, d.FileOwners, 1)
			total[app] = sum
		}
	}
	for app, sum := range total {
		sum.Senders, sum.Readers, sum.Authors = heaviest(sum.Senders), heaviest(sum.Readers), heaviest(sum.Authors)
		sum.SiteAuthors = heaviest(sum.SiteAuthors)
		sum.EventOwners, sum.FileOwners = heaviest(sum.EventOwners), heaviest(sum.FileOwners)
		total[app] = sum
	}
	return total
}

// rateShare returns one node's share of a rate: its own demand plus an equal part
// of the remainder. Over the quota, shares are proportional to demand. A share is
// never zero.
func rateShare(quota, own, total float64, nodes int) float64 {
	share := own + (quota-total)/float64(nodes)
	if total > quota {
		share = quota * own / total
	}
	return max(share, quota/float64(10*nodes))
}

// connectionShare returns how many more connections a node may accept. Most of the
// free ones go to the nodes that refuse the most.
func connectionShare(quota uint64, own, total peerop.Demand, nodes int) uint64 {
	if total.Open >= quota {
		return 0
	}
	return uint64(math.Ceil(float64(quota-total.Open) * float64(own.Refused+1) / float64(total.Refused+uint64(nodes))))
}

// egressRetryDelay returns the time that it takes to repay a debt with the whole quota.
func egressRetryDelay(debt, limit float64) time.Duration {
	return time.Duration(min(debt/limit, maxEgressRetryDelay.Seconds()) * float64(time.Second))
}

// blockSends returns why an app may not send at all, or nil if it may. Deliveries
// cannot be refused, so an app over its egress quota is refused the sends that cause
// them until its average is within the quota again.
func (q *quotaState) blockSends(app string, quota directory.Quota, total peerop.Demand, elapsed time.Duration) *wire.Error {
	q.mu.Lock()
	defer q.mu.Unlock()
	limit := float64(quota.Egress)
	if debt := q.egressDebt[app] + (total.Egress-limit)*elapsed.Seconds(); limit > 0 && debt >= 1 { // less is a rounding error
		if q.egressDebt == nil {
			q.egressDebt = map[string]float64{}
		}
		q.egressDebt[app] = debt
		return relay.OverQuota(wire.CodeRateLimited, relay.QuotaEgress, quota.Egress, "the clients of app %q receive more than its quota of %d bytes per second", app, quota.Egress).After(egressRetryDelay(debt, limit))
	}
	delete(q.egressDebt, app)
	if quota.Stored > 0 && total.Stored >= quota.Stored {
		return relay.OverQuota(wire.CodeTooMany, relay.QuotaStored, quota.Stored, "the rooms of app %q have %d events, and its quota is %d", app, total.Stored, quota.Stored).After(storeRetryDelay)
	}
	return nil
}
