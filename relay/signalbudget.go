package relay

import (
	"runtime/debug"

	"github.com/starling-im/starling/wire"
)

// Rooms and users have separate budgets, so that contact lists cannot stop typing indicators.

const (
	// Signals may take this share of the memory limit, within these bounds. A quarter of that is for rooms.
	signalMemoryShare, minSignalBytes, maxSignalBytes = 8, 64 << 20, 2 << 30
	// minSignalRooms is the least number of rooms with signals.
	minSignalRooms = 64 << 10
	// These are the average sizes of a room, of a user, who is usually dormant, and of one session's watch.
	roomSignalBytes, userSignalBytes, watchBytes = 1536, 512, 48
)

// A holder is a user who listens to signals.
type holder struct{ app, name string }

// A signalBudget divides the bytes for one kind of subject among apps, and among users.
type signalBudget struct {
	appBudget
	subjectBytes, listenerBytes int

	listeners int
	byUser    map[holder]int // without zeros
}

func newSignalBudget(bytes, subjectBytes, listenerBytes int) signalBudget {
	return signalBudget{appBudget: newAppBudget(bytes), subjectBytes: subjectBytes, listenerBytes: listenerBytes, byUser: map[holder]int{}}
}

// newSignalBudgets sizes the budgets from the memory limit. A room's listeners are free: they are subscriptions, which have their own limits.
func newSignalBudgets() (rooms, users signalBudget) {
	bytes := int(min(max(debug.SetMemoryLimit(-1)/signalMemoryShare, minSignalBytes), maxSignalBytes-1))
	return newSignalBudget(max(bytes/4, minSignalRooms*roomSignalBytes), roomSignalBytes, 0), newSignalBudget(bytes/4*3, userSignalBytes, watchBytes)
}

func (x *Signals) budgetOf(about Subject) *signalBudget {
	if about.User != "" {
		return &x.users
	}
	return &x.rooms
}

// admits reports whether an app may add to the budget. The last eighth is for essential signals. Those
// of users, which say that somebody is online, are not held to the app's share either.
func (b *signalBudget) admits(app string, essential bool) bool {
	if !essential {
		return b.held < b.max-b.max/8 && !b.over(app)
	}
	return !b.full() && (b.listenerBytes > 0 || !b.over(app))
}

// admitsListener is admits for a user's listener. While over half of the budget is in use, a user may
// have one full watch list, or twice as many listeners as the average of the others.
func (b *signalBudget) admitsListener(user holder, essential bool) bool {
	own := b.byUser[user]
	fair := max(wire.Watches, 2*(b.listeners-own)/max(1, len(b.byUser)-1))
	return b.admits(user.app, essential) && (b.held <= b.max/2 || own < fair)
}

func (b *signalBudget) addSubjects(app string, n int) { b.add(app, n*b.subjectBytes) }

func (b *signalBudget) addListeners(user holder, n int) {
	b.add(user.app, n*b.listenerBytes)
	b.listeners += n
	if b.byUser[user] += n; b.byUser[user] == 0 {
		delete(b.byUser, user)
	}
}

// limit returns how many subjects fit into the budget. It does not change.
func (b *signalBudget) limit() int { return b.max / b.subjectBytes }
