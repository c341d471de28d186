package usage

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/feature/usage/guestid"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A Resource is something of which each user gets a limited amount per UTC day.
type Resource int

// Nodes exchange counters in this order, so new resources go at the end.
const (
	UploadBytes Resource = iota
	Tokens
	Searches
	Invitations
	functionMicros
	functionRuns
	functionWork
	functionKiBMs
	addedEvents
	callBytes
	resources
)

const (
	// userShare divides an app's quota to give the most that one user gets by default.
	userShare = 4
	// Users are refused once an app has used usersPercent of a quota, and guests from guestsPercent.
	usersPercent, guestsPercent = 90, 80
	// defaultUserStreams limits a user's open streamed messages, and benchUserStreams does so
	// with Config.NoUserDefaults, because streams hold memory.
	defaultUserStreams, benchUserStreams = 64, 512
	// reportShare divides a user's limit to give the amount that a node reports to the others.
	reportShare = 64

	dayLength = 24 * time.Hour
)

// userLimit describes the limit of a Resource.
type userLimit struct {
	setting string  // see admin.QuotaField
	unit    string  // for errors
	scale   float64 // counts per unit
	// byDefault is in units. If it is 0, the only limit is the share of appQuota, and setting lifts it.
	byDefault uint64
	appQuota  string // of the same resource, or ""
}

var userLimits = [resources]userLimit{
	UploadBytes:    {admin.QuotaUserUploadBytes, "uploaded bytes", 1, 10 << 30, relay.QuotaFiles},
	Tokens:         {admin.QuotaUserTokens, "model tokens", 1, 5_000_000, relay.QuotaTokens},
	Searches:       {admin.QuotaUserSearches, "searches", 1, 20_000, ""},
	Invitations:    {admin.QuotaUserInvitations, "invitations", 1, 1000, ""},
	functionMicros: {admin.QuotaUserFunctionSeconds, "seconds of function time", 1e6, 3600, ""},
	functionRuns:   {admin.QuotaUserFunctionSeconds, "function calls", 1, 0, admin.QuotaFunctionCalls},
	functionWork:   {admin.QuotaUserFunctionSeconds, "function steps", 1, 0, admin.QuotaFunctionSteps},
	functionKiBMs:  {admin.QuotaUserFunctionSeconds, "MiB-seconds of function memory", 1024 * 1000, 0, admin.QuotaFunctionMemory},
	addedEvents:    {setting: relay.QuotaStored, unit: "stored events"}, // see takeEvent
	callBytes:      {admin.QuotaUserCallBytes, "bytes of calls", 1, 32 << 30, admin.QuotaCallBytes},
}

// Users enforces the limits of single users. The guests at one address count as one user. The user
// "" is the app's backend, which has no limits.
//
// Each node counts in memory and decides alone. It reports to the other nodes only the users who
// have used a noticeable part of a limit, so ordinary use causes no traffic.
type Users struct {
	meter    *Meter
	guests   atomic.Pointer[guestid.Codec]
	ledger   *ledger
	refusals atomic.Uint64

	functionTriggers []func(directory.App, room.Command) bool
}

func newUsers(m *Meter) *Users {
	today := func() int64 { return m.cfg.Cluster.Now().Unix() / int64(dayLength/time.Second) }
	u := &Users{meter: m, ledger: newLedger(today)}
	rekey := func() { u.guests.Store(guestid.New(m.cfg.Keyring.Guests())) }
	rekey()
	m.cfg.Keyring.OnChange(rekey)
	return u
}

// Account is guestid.Codec.Account.
func (u *Users) Account(user string) (name string, guest bool) { return u.guests.Load().Account(user) }

// GuestID is guestid.Codec.NewID.
func (u *Users) GuestID(app string, from netip.Prefix) string {
	return u.guests.Load().NewID(app, from)
}

func (u *Users) key(app, user string) userKey {
	name, _ := u.Account(user)
	sum := sha256.Sum256([]byte(name))
	return userKey{app, binary.BigEndian.Uint64(sum[:])}
}

func isExempt(user string) bool { return user == "" || room.OfMesh(user) }

// limit returns a user's limit in units, or 0 if there is none.
func (u *Users) limit(r Resource, q *directory.Quota) uint64 {
	l := &userLimits[r]
	switch set := *admin.QuotaField(q, l.setting); {
	case set > 0 && l.byDefault > 0:
		return set
	case set > 0, u.meter.cfg.NoUserDefaults:
		return 0
	case r == callBytes && !u.meter.hasShareDefaults():
		return 0
	}
	if whole := admin.QuotaField(q, l.appQuota); whole != nil && *whole > 0 {
		share := max(1, *whole/userShare)
		return min(share, cmp.Or(l.byDefault, share))
	}
	return l.byDefault
}

// Take counts n of a resource, or returns an error if that would exceed the user's limit or reach
// into the reserve of the app's quota.
func (u *Users) Take(r Resource, app, user string, n int64) error {
	if isExempt(user) {
		return nil
	}
	q := u.meter.quota(app)
	if err := u.checkReserve(r, app, user, &q); err != nil {
		return err
	}
	if r == UploadBytes {
		if err := u.checkStorage(r, app, user, &q, n); err != nil {
			return err
		}
	}
	if limit := u.limit(r, &q); limit > 0 && !u.ledger.add(u.key(app, user), r, n, float64(limit)*userLimits[r].scale, true) {
		return u.refusal(r, limit)
	}
	return nil
}

// Add counts n of a resource even beyond the limit. A negative n returns what Take has counted.
func (u *Users) Add(r Resource, app, user string, n int64) {
	q := u.meter.quota(app)
	if limit := u.limit(r, &q); limit > 0 && !isExempt(user) {
		u.ledger.add(u.key(app, user), r, n, float64(limit)*userLimits[r].scale, false)
	}
}

// check returns an error if a user has used factor times the limit of one of the resources.
func (u *Users) check(app, user string, q *directory.Quota, factor uint64, all ...Resource) error {
	used, backend := u.ledger.get(u.key(app, user))
	for _, r := range all {
		if limit := u.limit(r, q); limit > 0 && !backend && float64(used[r]) >= float64(factor*limit)*userLimits[r].scale {
			return u.refusal(r, limit)
		}
	}
	return nil
}

// refusal is not retryable, or clients would hold up their other requests until midnight.
func (u *Users) refusal(r Resource, limit uint64) error {
	u.refusals.Add(1)
	l, now := &userLimits[r], u.meter.cfg.Cluster.Now()
	return relay.OverQuota(wire.CodeTooMany, l.setting, limit, "a user is limited to %d %s per day, which resets at 00:00 UTC", limit, l.unit).
		After(now.Truncate(dayLength).Add(dayLength).Sub(now))
}

// checkReserve keeps the last part of an app's quota for its backend.
func (u *Users) checkReserve(r Resource, app, user string, q *directory.Quota) error {
	name := userLimits[r].appQuota
	whole := admin.QuotaField(q, name)
	if whole == nil || *whole == 0 || u.meter.cfg.NoUserDefaults {
		return nil
	}
	who, percent := "users", uint64(usersPercent)
	if _, guest := u.Account(user); guest {
		who, percent = "guests", guestsPercent
	}
	if _, backend := u.ledger.get(u.key(app, user)); backend || min(u.meter.usedOf(app, name), *whole)*100 < *whole*percent {
		return nil
	}
	u.refusals.Add(1)
	return relay.OverQuota(wire.CodeTooMany, name, *whole, "app %q has used %d%% of its %s quota, and %s may not use the rest", app, percent, name, who)
}

// usedOf returns how much an app has used of a daily quota, or else of its quota of files.
func (m *Meter) usedOf(app, quota string) uint64 {
	for _, q := range dailyQuotas {
		if q.name == quota {
			return m.usedToday(app, q) / q.scale
		}
	}
	total, _ := m.quotas.totalDemand(app)
	return total.Files
}

// AdmitUpload refuses an upload that cannot succeed. It counts nothing, since a part of the file
// may have been stored and counted before.
func (u *Users) AdmitUpload(app, user string, size int64) error {
	if isExempt(user) {
		return nil
	}
	q := u.meter.quota(app)
	if limit := u.limit(UploadBytes, &q); limit > 0 && uint64(size) > limit {
		return u.refusal(UploadBytes, limit)
	}
	if err := u.check(app, user, &q, 1, UploadBytes); err != nil {
		return err
	}
	if err := u.checkReserve(UploadBytes, app, user, &q); err != nil {
		return err
	}
	return u.checkStorage(UploadBytes, app, user, &q, size)
}

// AdmitCall returns an error if a user may not call a function.
func (u *Users) AdmitCall(app, user string) error {
	if isExempt(user) {
		return nil
	}
	q := u.meter.quota(app)
	for _, r := range functionResources {
		if err := u.checkReserve(r, app, user, &q); err != nil {
			return err
		}
	}
	return u.check(app, user, &q, 1, functionResources...)
}

var functionResources = []Resource{functionMicros, functionRuns, functionWork, functionKiBMs}

// CountFunction counts a run that a user has caused.
func (u *Users) CountFunction(app, user string, took time.Duration, steps, memoryByteMillis uint64) {
	u.Add(functionMicros, app, user, took.Microseconds())
	u.Add(functionRuns, app, user, 1)
	u.Add(functionWork, app, user, int64(steps))
	u.Add(functionKiBMs, app, user, int64(memoryByteMillis/1024))
}

// MaxStreams returns how many streamed messages a user may have open on this node.
func (u *Users) MaxStreams(app string) int {
	limit := uint64(defaultUserStreams)
	if u.meter.cfg.NoUserDefaults {
		limit = benchUserStreams
	}
	return int(min(cmp.Or(u.meter.quota(app).UserStreams, limit), 1<<30))
}

// Hold counts one piece of a user's work in progress on this node, until release is called. what
// names the kind of work, of which the user may have at most limit.
func (u *Users) Hold(what, app, user string, limit int) (release func(), err error) {
	if isExempt(user) || u.meter.cfg.NoUserDefaults {
		return func() {}, nil
	}
	if release = u.ledger.hold(heldKey{u.key(app, user), what}, limit); release == nil {
		return nil, wire.Errorf(wire.CodeOverloaded, "a user may have at most %d %s in progress", limit, what).After(holdRetryDelay)
	}
	return release, nil
}

// holdRetryDelay is the retry hint for a user with too much work in progress.
const holdRetryDelay = 200 * time.Millisecond

// report sends this node's counts to the other nodes until ctx ends. An unreachable node misses them.
func (u *Users) report(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-u.ledger.wake:
		}
		state := u.meter.cfg.Cluster.State() // first, so that no count is attributed to a later app
		args := u.ledger.takeReport()
		for i := range args.Users {
			args.Users[i].Deletion = state.LastDeletionOf(args.Users[i].App)
		}
		if len(args.Users) > 0 {
			u.meter.reportUse(ctx, args)
		}
		backoff.Sleep(ctx, reportInterval)
	}
}

// reportInterval is the pause between two reports.
const reportInterval = 250 * time.Millisecond

// receive handles peerop.ReportUserUse.
func (u *Users) receive(_ context.Context, p relay.Peer, a peerop.ReportUserUseArgs) ([]struct{}, error) {
	cluster := u.meter.cfg.Cluster
	for _, use := range a.Users {
		if p.Node != cluster.Node && use.Deletion == cluster.State().LastDeletionOf(use.App) {
			u.ledger.merge(a.Day, use)
		}
	}
	return nil, nil
}
