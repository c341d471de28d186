package usage

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/keyring"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/feature/usage/usagereport"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// sampleInterval is how often accounts are sampled and quotas are shared out.
	sampleInterval = time.Second
	// saveInterval is how often counters are written to disk. A node that is killed
	// loses that much of them.
	saveInterval = 5 * time.Second
	// changesPerMinute limits how often an app's servers change the directory through
	// one node, because every node takes part in each change and stores it.
	changesPerMinute = 60
	// framingBytes is about what the delivery of one event adds to its size.
	framingBytes = 16
)

// Config configures a Meter.
type Config struct {
	Cluster  *cluster.Cluster
	Registry *query.Registry
	Replicas *replica.Replicas
	Log      *slog.Logger
	// Admission limits the sends of all clients.
	Admission *relay.Admission

	// Connections returns the open client connections by app (edge.Door.Apps).
	Connections func() map[string]int

	// Keyring has the key of guest IDs.
	Keyring *keyring.Ring
	// NoUserDefaults leaves only the limits of users that operators have set.
	NoUserDefaults bool
	// StoragePause lengthens the pause between two measurements of stored data, for tests.
	StoragePause time.Duration
}

// Meter counts the usage of apps on this node and enforces their quotas.
type Meter struct {
	fileStores []FileStore

	cfg      Config
	quotas   quotaState
	reported siteReport
	users    *Users
	saving   chan struct{} // a lock that orders the writes and deletions of stored counters

	inputTokens, outputTokens atomic.Uint64 // of all apps, since the node started
	functions                 functionTotals
	overStorage, overDaily    atomic.Uint64 // refusals by those quotas

	mu         sync.Mutex
	accounts   map[string]*account
	days       days
	lastSample time.Time
	replicated map[string]uint64                      // by node: the version of days that it has received
	ring       []string                               // the live nodes for which replicated is valid
	groupSizes map[uint32]map[string]storedSize       // by group and app, as last measured
	fileOwners map[string]map[string]peerop.UserRates // by store and app; see FileCount
}

// account holds what an app has used on this node since the last sample.
type account struct {
	relay.Account
	shares    shares
	apiCalls  atomic.Uint64
	hookCalls atomic.Uint64
	refused   atomic.Uint64 // connections refused by the quota
	changes   *rate.Limiter // of the directory
	// byteMillis is the memory-time of functions below one MiB-millisecond, which is not yet counted.
	byteMillis uint64 // guarded by Meter.mu
}

// New returns a Meter and registers its operations.
func New(cfg Config) *Meter {
	m := &Meter{cfg: cfg, saving: make(chan struct{}, 1), accounts: map[string]*account{}, replicated: map[string]uint64{}}
	m.groupSizes = map[uint32]map[string]storedSize{}
	m.users = newUsers(m)
	m.fileOwners = map[string]map[string]peerop.UserRates{}
	query.Handle(cfg.Registry, peerop.ReportUserUse, m.users.receive)
	cfg.Cluster.OnAppEnded(m.users.ledger.endApp)
	query.Handle(cfg.Registry, usagereport.Op, m.clusterUsage)
	query.Handle(cfg.Registry, peerop.Usage, m.localUsage)
	query.Handle(cfg.Registry, peerop.StoreUsage, m.receive)
	query.Handle(cfg.Registry, peerop.ReportDemand, m.serveDemand)
	m.quotas.atOnlineSite = func(node string) bool { return cfg.Cluster.BeyondUplink(node) && cfg.Cluster.Reachable(node) }
	cfg.Cluster.OnAppEnded(m.endApp)
	cfg.Cluster.OnAppPurge(m.purgeApp)
	return m
}

// Users returns the limits of single users.
func (m *Meter) Users() *Users { return m.users }

// Account returns the account that an app's sessions on this node are charged to.
func (m *Meter) Account(app string) *relay.Account { return &m.account(app).Account }

// AdmitSend applies the rate limits and quotas of a send to a write that no session has admitted.
// The caller must pass the write's outcome to done.
func (m *Meter) AdmitSend(id room.ID, user string) (done func(error), err error) {
	return m.cfg.Admission.Admit(m.Account(id.App), id, user)
}

// AdmitMessage is AdmitSend for a write that is billed as a message.
func (m *Meter) AdmitMessage(id room.ID, user string) (done func(error), err error) {
	return m.cfg.Admission.AdmitMessage(m.Account(id.App), id, user)
}

// CountFanOut attributes the deliveries of an event to its author. It is relay.HubConfig.Queued.
func (m *Meter) CountFanOut(id room.ID, event []byte, clients int) {
	if m.quota(id.App).Egress == 0 {
		return
	}
	if wire.EventMerged(event) { // a backend has caused it, not its first user
		return
	}
	if e, err := wire.DecodeEvent(event); err == nil && id.Room != room.InboxID(e.User) { // others cause an inbox's events
		m.account(id.App).shares.add(e.User, userUse{authored: clients * (len(event) + framingBytes)})
	}
}

// StreamCounter returns a function that attributes the deliveries of streamed text to its author, or nil if
// the app has no egress quota.
func (m *Meter) StreamCounter(app string) func(author string, bytes int) {
	if m.quota(app).Egress == 0 {
		return nil
	}
	shares := &m.account(app).shares
	return func(author string, bytes int) { shares.add(author, userUse{authored: bytes + framingBytes}) }
}

// CountAPICall counts one call of the HTTP API.
func (m *Meter) CountAPICall(app string) { m.account(app).apiCalls.Add(1) }

// CountHookCall counts one request that was sent to a hook of an app.
func (m *Meter) CountHookCall(app string) { m.account(app).hookCalls.Add(1) }

// ThrottleChange counts a directory change by an app's server, and refuses it if
// the app has made too many.
func (m *Meter) ThrottleChange(app string) error {
	if m.account(app).changes.Allow() {
		return nil
	}
	return wire.Errorf(wire.CodeRateLimited, "app %q exceeded %d changes per minute on this node (settings, hooks and user disconnects)", app, changesPerMinute).After(time.Second)
}

func (m *Meter) account(app string) *account {
	m.mu.Lock()
	defer m.mu.Unlock()
	a := m.accounts[app]
	if a == nil {
		a = &account{changes: rate.NewLimiter(rate.Every(time.Minute/changesPerMinute), changesPerMinute)}
		a.Users, a.shares.accountOf = &a.shares, func(user string) uint64 { return m.users.key(app, user).account }
		a.shares.follow(m.quota(app))
		m.accounts[app] = a
		// Until the total demand is known, every node takes an equal share.
		a.Bound(float64(m.quota(app).Sends)/float64(len(m.cfg.Cluster.Alive())), nil)
	}
	return a
}

// Run counts usage and enforces quotas until ctx ends.
func (m *Meter) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { m.measureStorage(ctx) })
	wg.Go(func() { m.users.report(ctx) })
	wg.Go(func() { m.keepReplicating(ctx) })
	saved := time.Now()
	for ctx.Err() == nil {
		backoff.Sleep(ctx, sampleInterval)
		m.shareQuotas(ctx, m.sample(time.Now()))
		if time.Since(saved) >= saveInterval {
			saved = time.Now()
			m.save()
		}
	}
	m.sample(time.Now())
	m.save()
	return nil
}

// sample adds the usage since the last sample to today's counters, and returns the
// current demand of each app.
func (m *Meter) sample(now time.Time) map[string]peerop.Demand {
	connections := m.cfg.Connections()
	m.mu.Lock()
	defer m.mu.Unlock()
	elapsed := now.Sub(m.lastSample)
	if m.lastSample.IsZero() {
		elapsed = 0
	}
	m.lastSample = now
	demand := map[string]peerop.Demand{}
	for app, a := range m.accounts {
		if m.cfg.Cluster.State().Deleted(app) { // its last requests have created the account again
			delete(m.accounts, app)
			continue
		}
		used, apiCalls, hookCalls, open := a.Take(), a.apiCalls.Swap(0), a.hookCalls.Swap(0), uint64(connections[app])
		d := peerop.Demand{Open: open, Refused: a.refused.Swap(0)}
		byUser, quota := a.shares.take(), m.quota(app)
		a.shares.follow(quota)
		if elapsed > 0 {
			d.Senders, d.Readers, d.Authors = a.shares.rates(byUser, quota, elapsed)
			d.Sends, d.Egress = float64(used.Wanted)/elapsed.Seconds(), float64(used.Bytes)/elapsed.Seconds()
		}
		demand[app] = d
		if used != (relay.Used{}) || open+apiCalls+hookCalls > 0 {
			m.days.add(m.today(app), peerop.UsageCounters{
				peerop.UsageMessages:    used.Messages,
				peerop.UsageOtherEvents: used.Sends - used.Messages,
				peerop.UsageDeliveries:  used.Deliveries,
				peerop.UsageBytes:       used.Bytes,
				peerop.UsageAPICalls:    apiCalls,
				peerop.UsageHookCalls:   hookCalls,
				peerop.UsageConnectedMs: open * uint64(elapsed.Milliseconds()),
				peerop.UsagePeak:        open,
			})
		}
	}
	led := m.cfg.Replicas.Led()
	for app, size := range m.storedLocked(led) {
		d := demand[app]
		d.Stored, d.Files = size.events, size.fileBytes
		d.EventOwners, d.FileOwners = m.ownersLocked(app, size)
		demand[app] = d
	}
	m.addSizePartsLocked(demand, led)
	m.addDailyDemandLocked(demand)
	return demand
}

// recordPeak records how many connections an app has to the whole cluster.
func (m *Meter) recordPeak(app string, connections uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if connections > 0 {
		m.days.add(m.today(app), peerop.UsageCounters{peerop.UsagePeak: connections})
	}
}

// today returns the key under which this node currently counts for an app.
func (m *Meter) today(app string) peerop.UsageKey {
	return peerop.UsageKey{Day: m.cfg.Cluster.Now().UTC().Format(time.DateOnly), App: app, Node: m.cfg.Cluster.Node}
}
