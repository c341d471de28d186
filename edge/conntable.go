package edge

import (
	"cmp"
	"context"
	"maps"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/starling-im/starling/wire"
)

// A connTable counts a Door's connections, to enforce its limits.
type connTable struct {
	mu              sync.Mutex
	open            int
	all, files      budget
	closed          bool                  // no new WebSocket or SSE sessions
	unauthenticated map[netip.Prefix]int  // connections, by address
	guests          map[netip.Prefix]int  // guest sessions, by address
	appGuests       map[appAddress]int    // the same for each app
	callers         map[netip.Prefix]int  // HTTP/3 connections with an authenticated request but no session
	sessions        map[session]*connSlot // authenticated connections
	users           map[user]int          // sessions per user
	apps            map[string]int
	refused         limitCounts
}

// A user identifies a user within an app.
type user struct{ app, name string }

// An appAddress identifies an app's guests at one address.
type appAddress struct {
	app  string
	from netip.Prefix
}

// A session identifies a session across connections. Taking one over requires both its ID and an
// identical Identity.
type session struct {
	Identity
	id string
}

// A connSlot is one connection's entry in the connTable.
type connSlot struct {
	door            *Door
	transport       transport
	from            netip.Prefix
	counted         map[netip.Prefix]int // the per-address map of connTable that counts it, or nil
	unauthenticated bool
	session         session // zero before authentication, and after a takeover
	end             context.CancelCauseFunc
	watch           *sessionWatch // nil before authentication
}

// errResumed ends a connection whose session was resumed on another one.
var errResumed = wire.Errorf(wire.CodeConflict, "the session was resumed on another connection")

func (p *connTable) budgets() [2]*budget { return [...]*budget{&p.all, &p.files} }

// addConnections changes the number of open connections by n. p.mu must be held.
func (p *connTable) addConnections(via transport, n int) {
	p.open += n
	for _, b := range p.budgets() {
		b.open += n * b.cost[via]
	}
}

// checkShares returns an error unless an app may open one more session, in place of the one on the
// connection replaced if that is not nil. p.mu must be held.
func (p *connTable) checkShares(app string, via transport, replaced *connSlot) error {
	for _, b := range p.budgets() {
		freed := 0
		if replaced != nil {
			freed = b.cost[replaced.transport]
		}
		if err := b.checkShare(app, via, freed); err != nil {
			return p.refused.count(b.shareName, err)
		}
	}
	return nil
}

// capacity returns how many sessions an app can have in all, for Config.GuestQuota. p.mu must be held.
func (p *connTable) capacity(app string, via transport) int {
	open := p.apps[app]
	capacity := open + p.all.left(app, via)
	if p.files.cost[via] == 0 {
		return capacity
	}
	// Not all sessions need a file. Scaled, the app has used as much of its capacity as of its files.
	byFiles := int64(p.files.share(app, via)) * int64(max(open, 1)) / int64(max(p.files.apps[app], 1))
	return int(min(int64(capacity), byFiles))
}

// heapRetryDelay is how long a client that checkHeap refuses should wait.
const heapRetryDelay = 5 * time.Second

// checkHeap keeps the last of the heap for the smaller apps, because sessions can hold much more
// than sessionKiB. connTable.mu must be held.
func (d *Door) checkHeap(id Identity) error {
	p := &d.conns
	if id.Operator || p.all.apps[id.App] <= p.all.sessions/2 || d.cfg.NearlyShort == nil || !d.cfg.NearlyShort() {
		return nil
	}
	err := wire.Errorf(wire.CodeOverloaded, "the node is short of memory for app %q; try another node", id.App)
	return p.refused.count(p.all.shareName, err.After(heapRetryDelay))
}

// limit returns how many connections the node allows if all use one transport. It needs no lock.
func (p *connTable) limit(via transport) int {
	return min(p.all.fit(p.all.limit, via), p.files.fit(p.files.limit, via))
}

func (p *connTable) shutDown() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
}

// acquireSlot counts a new, unauthenticated connection. The caller must release the slot. end is
// called to terminate the connection.
func (d *Door) acquireSlot(remote net.Addr, via transport, end context.CancelCauseFunc) (*connSlot, error) {
	from := network(remote)
	p := &d.conns
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, b := range p.budgets() {
		if err := b.checkFull(via); err != nil {
			return nil, p.refused.count(b.name, err)
		}
	}
	if n, limit := p.unauthenticated[from], cmp.Or(d.cfg.PerAddress, p.perAddress(via)); n >= limit {
		err := tooMany(limit, "too many unauthenticated connections from your address: %d", n)
		return nil, p.refused.count("connections_per_address", err)
	}
	p.addConnections(via, 1)
	d.stats.open[via].Add(1)
	pl := &connSlot{door: d, transport: via, from: from, unauthenticated: true, end: end}
	pl.countIn(p.unauthenticated)
	return pl, nil
}

// countIn moves the slot to another per-address count, or to none. connTable.mu must be held.
func (pl *connSlot) countIn(counts map[netip.Prefix]int) {
	if pl.counted != nil {
		decrement(pl.counted, pl.from)
	}
	if pl.counted = counts; counts != nil {
		counts[pl.from]++
	}
}

const (
	// These divide the node's limit to give those of one address's unauthenticated connections and
	// callers. Together they get three quarters of what an app leaves, so others can still connect.
	unauthenticatedShare = 2 * appReserve
	callerShare          = 4 * appReserve
	// The default of Config.PerAddress stays in this range.
	minPerAddress, maxPerAddress = 8, 256
)

// perAddress returns the default of Config.PerAddress. The address's other connections may use any
// transport, so it assumes the one that needs the most memory.
func (p *connTable) perAddress(via transport) int {
	limit := min(p.limit(overWebTransport), p.limit(via))
	return min(max(limit/unauthenticatedShare, minPerAddress), maxPerAddress)
}

// authenticate stops counting an HTTP/3 connection against Config.PerAddress.
func (pl *connSlot) authenticate() {
	p := &pl.door.conns
	p.mu.Lock()
	defer p.mu.Unlock()
	if pl.unauthenticated && p.callers[pl.from] < p.limit(pl.transport)/callerShare {
		pl.unauthenticated = false
		pl.countIn(p.callers)
	}
}

// warnLimit logs some of the connections that a limit refuses.
func (d *Door) warnLimit(remote net.Addr, err error) {
	d.limited.Do(func() {
		d.cfg.Log.Warn("refused a session", "remote", remote.String(), "reason", wire.AsError(err).Message)
	})
}

// bindSession attaches an authenticated session to the slot. It replaces and ends any connection
// that has the session already, so that a client's own dead connections cannot lock it out.
func (pl *connSlot) bindSession(s session) error {
	s.Signer, s.IssuerKey, s.SignIn = "", "", "" // a refresh may have changed them
	p := &pl.door.conns
	p.mu.Lock()
	defer p.mu.Unlock()
	if before := p.sessions[s]; before != nil {
		if err := p.checkShares(s.App, pl.transport, before); err != nil {
			return err
		}
		before.uncountSession()
		before.session = session{}
		before.end(errResumed)
		before.countIn(nil)
	} else if limit := pl.door.cfg.GuestsPerAddress; s.Guest && p.guests[pl.from] >= limit {
		return p.refused.count("guests_per_address", tooMany(limit, "too many guests from your address: the limit is %d", limit))
	} else if err := pl.door.countSession(s.Identity, pl.from, pl.transport); err != nil {
		return err
	}
	p.sessions[s], pl.session = pl, s
	pl.unauthenticated = false
	for _, b := range p.budgets() {
		b.addSessions(s.App, pl.transport, 1)
	}
	if s.Guest { // counted apart, so that guests cannot lock out the users at their address
		pl.countIn(p.guests)
		p.appGuests[appAddress{s.App, pl.from}]++
	} else {
		pl.countIn(nil)
	}
	return nil
}

// uncountSession removes the slot's session from the counts that depend on its connection.
// connTable.mu must be held.
func (pl *connSlot) uncountSession() {
	for _, b := range pl.door.conns.budgets() {
		b.addSessions(pl.session.App, pl.transport, -1)
	}
	if pl.session.Guest {
		decrement(pl.door.conns.appGuests, appAddress{pl.session.App, pl.from})
	}
}

// countSession counts a session for its user and app, if their limits allow. connTable.mu must be
// held.
func (d *Door) countSession(id Identity, from netip.Prefix, via transport) error {
	p, u := &d.conns, user{id.App, id.User}
	if err := p.checkShares(id.App, via, nil); err != nil {
		return err
	}
	if err := d.checkHeap(id); err != nil {
		return err
	}
	if d.cfg.GuestQuota != nil && id.Guest {
		capacity := p.capacity(id.App, via)
		if err := d.cfg.GuestQuota(id.App, p.apps[id.App], p.appGuests[appAddress{id.App, from}], capacity); err != nil {
			return p.refused.count("connection_quota", err)
		}
	}
	if d.cfg.UserQuota != nil && !id.ActAs {
		if err := d.cfg.UserQuota(id.App, p.apps[id.App], p.users[u]); err != nil {
			return p.refused.count("connection_quota", err)
		}
	}
	if d.cfg.Quota != nil {
		if err := d.cfg.Quota(id.App, p.apps[id.App]); err != nil {
			return p.refused.count("connection_quota", err)
		}
	}
	if !id.ActAs {
		if p.users[u] >= d.cfg.PerUser {
			return p.refused.count("connections_per_user", tooMany(d.cfg.PerUser, "user %q already has %d connections, which is the limit", id.User, p.users[u]))
		}
		p.users[u]++
	}
	p.apps[id.App]++
	return nil
}

// Apps returns how many connections each app has.
func (d *Door) Apps() map[string]int {
	d.conns.mu.Lock()
	defer d.conns.mu.Unlock()
	return maps.Clone(d.conns.apps)
}

// release ends the connection and removes it from all counts.
func (pl *connSlot) release() {
	pl.end(nil)
	if pl.watch != nil {
		pl.door.watches.remove(&pl.watch.watch)
	}
	pl.door.stats.open[pl.transport].Add(-1)
	p := &pl.door.conns
	p.mu.Lock()
	defer p.mu.Unlock()
	p.addConnections(pl.transport, -1)
	pl.unauthenticated = false
	pl.countIn(nil)
	if s := pl.session; s != (session{}) {
		delete(p.sessions, s)
		pl.uncountSession()
		decrement(p.apps, s.App)
		if !s.ActAs {
			decrement(p.users, user{s.App, s.User})
		}
	}
}

// tooMany returns a too_many error that carries the limit.
func tooMany(limit int, format string, args ...any) error {
	e := wire.Errorf(wire.CodeTooMany, format, args...)
	e.Limit = uint64(limit)
	return e
}

func decrement[K comparable](counts map[K]int, key K) {
	if counts[key]--; counts[key] == 0 {
		delete(counts, key)
	}
}

// network returns the prefix that counts as one address. In IPv6 it is a /64, because one host
// usually controls all of it.
func network(a net.Addr) netip.Prefix {
	u, ok := a.(interface{ AddrPort() netip.AddrPort })
	if !ok {
		return netip.Prefix{}
	}
	ip := u.AddrPort().Addr().Unmap()
	bits := 32
	if ip.Is6() {
		bits = 64
	}
	p, _ := ip.WithZone("").Prefix(bits) // fails for an invalid address only
	return p
}
