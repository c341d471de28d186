package edge

import (
	"cmp"
	"math"
)

const (
	// defaultConnections is the limit of a Door that knows neither a number nor its memory.
	defaultConnections = 50_000
	// An app leaves one part in appReserve of what the other apps do not use. So one that is alone
	// gets nearly all, the next nearly all of the rest, and so on.
	appReserve = 16
)

// sessionKiB is the part of Config.Memory that one connection stands for. It is about twice what an
// idle one holds, which leaves room for garbage, subscriptions and the rest of the node.
var sessionKiB = [transports]int{overQUIC: 128, overWebSocket: 40, overWebTransport: 192, overSSE: 96}

// A budget is a resource that connections use and apps share. connTable.mu guards it.
type budget struct {
	name, shareName string // of its limit and of an app's share, in Stats.Limited

	source string // what sets the limit, for errors
	limit  int
	cost   [transports]int // of one connection; 0 if it needs none

	open     int            // used by all connections
	sessions int            // used by those with a session
	apps     map[string]int // the same for each app; without zeros
}

// newBudgets returns the budget of all connections, and that of file descriptors.
func newBudgets(cfg Config) (all, files budget) {
	all = budget{name: "connections", source: "session limit", limit: cmp.Or(cfg.Connections, defaultConnections)}
	all.cost = [transports]int{overQUIC: 1, overWebSocket: 1, overWebTransport: 1, overSSE: 1}
	if cfg.Connections == 0 && cfg.Memory > 0 {
		all.source, all.limit, all.cost = "memory", int(min(cfg.Memory>>10, math.MaxInt32)), sessionKiB
	}
	files = budget{name: "open_files", source: "open file limit", limit: cmp.Or(cfg.Sockets, math.MaxInt32)}
	files.cost = [transports]int{overWebSocket: 1, overSSE: 1}
	all.shareName, files.shareName = "app_share", files.name
	all.apps, files.apps = map[string]int{}, map[string]int{}
	return all, files
}

// fit returns how many connections of a transport fit into an amount.
func (b *budget) fit(amount int, via transport) int {
	if b.cost[via] == 0 {
		return math.MaxInt32
	}
	return max(0, amount) / b.cost[via]
}

// checkFull returns an error unless one more connection fits.
func (b *budget) checkFull(via transport) error {
	if b.fit(b.limit-b.open, via) > 0 {
		return nil
	}
	limit := b.fit(b.limit, via)
	return tooMany(limit, "the node is full: its %s allows %d such connections; try another node", b.source, limit)
}

// share returns how much an app may use. It is enough for one session, whose connection is open already.
func (b *budget) share(app string, via transport) int {
	available := b.limit - (b.sessions - b.apps[app])
	return max(b.cost[via], available-1-(available-1)/appReserve)
}

// left returns how many more sessions an app may open.
func (b *budget) left(app string, via transport) int {
	return b.fit(b.share(app, via)-b.apps[app], via)
}

// checkShare returns an error unless an app may open one more session, for which it gives up the
// amount freed. One that needs no more than that is allowed even if the app's share has shrunk.
func (b *budget) checkShare(app string, via transport, freed int) error {
	if more := b.cost[via] - freed; more <= 0 || b.apps[app]+more <= b.share(app, via) {
		return nil
	}
	limit := b.fit(b.share(app, via), via)
	return tooMany(limit, "the node is full for app %q: its %s allows the app %d such connections; try another node", app, b.source, limit)
}

// addSessions changes the number of an app's sessions by n.
func (b *budget) addSessions(app string, via transport, n int) {
	b.sessions += n * b.cost[via]
	if b.apps[app] += n * b.cost[via]; b.apps[app] == 0 {
		delete(b.apps, app)
	}
}
