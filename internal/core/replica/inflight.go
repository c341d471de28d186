package replica

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// maxRoomInFlight is the number of a room's uncommitted commands from which no early copy is made. It
// bounds the work that delays an entry on its way to Raft.
const maxRoomInFlight = 64

// inFlight knows the commands that this node has proposed to one group, and that the applied state may
// not reflect yet. It need not know those of other leaders, which a ready leader has applied.
type inFlight struct {
	// unlisted counts the commands that were proposed while no copy could be made. They are not even
	// decoded, so each may be anything.
	unlisted atomic.Int64
	// failures counts the commands that have ended with an unknown outcome, and may still commit. The
	// first resolved of them precede a command that was applied, so they are applied too, or lost for good.
	failures, resolved atomic.Uint64

	mu            sync.Mutex
	rooms         map[room.ID][]*listed // in log order
	claims, wider int                   // those that reach the placement, and the whole group
}

// listed is what inFlight keeps of a command.
type listed struct {
	id                room.ID
	user, clientMsgID string
	reach             room.Reach
}

// ahead describes the uncommitted commands that precede a message.
type ahead struct {
	mayRefuse  bool // one of them may get it refused, or change who may read it
	sameSender bool // one of them is from the same user, which matters in slow mode
}

func (r *Replicas) inFlightOf(group uint32) *inFlight {
	f, ok := r.inFlight.Load(group)
	if !ok {
		f, _ = r.inFlight.LoadOrStore(group, &inFlight{rooms: map[room.ID][]*listed{}})
	}
	return f.(*inFlight)
}

// add lists a command as it enters the log, and describes the earlier ones.
func (f *inFlight) add(c *room.Command) (*listed, ahead) {
	l := &listed{c.ID, c.User, c.ClientMsgID, c.Kind.Reach()}
	f.mu.Lock()
	defer f.mu.Unlock()
	before := f.aheadOf(c)
	f.rooms[l.id] = append(f.rooms[l.id], l)
	f.count(l.reach, 1)
	return l, before
}

// aheadOf implements add. f.mu must be held.
func (f *inFlight) aheadOf(c *room.Command) (a ahead) {
	earlier := f.rooms[c.ID]
	// A command that fails is counted in failures before it leaves unlisted, so the order of these matters.
	unknown := f.unlisted.Load() > 0 || f.resolved.Load() < f.failures.Load()
	reached := f.wider > 0 || f.claims > 0 && c.DependsOnPlacement()
	if unknown || reached || len(earlier) >= maxRoomInFlight {
		return ahead{mayRefuse: true}
	}
	for _, l := range earlier {
		sameSender := l.user == c.User
		if l.reach != room.ReachesOwnSends || sameSender && l.clientMsgID == c.ClientMsgID {
			return ahead{mayRefuse: true}
		}
		a.sameSender = a.sameSender || sameSender
	}
	return a
}

// remove undoes add. The command's outcome must have been noted.
func (f *inFlight) remove(l *listed) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.count(l.reach, -1)
	switch all := f.rooms[l.id]; {
	case len(all) == 1:
		delete(f.rooms, l.id)
	case all[0] == l: // the usual case, since commands end in log order
		all[0], f.rooms[l.id] = nil, all[1:]
	default:
		f.rooms[l.id] = slices.DeleteFunc(all, func(x *listed) bool { return x == l })
	}
}

// count adds n to the counter of a reach beyond one room. f.mu must be held.
func (f *inFlight) count(reach room.Reach, n int) {
	switch reach {
	case room.ReachesPlacement:
		f.claims += n
	case room.ReachesGroup:
		f.wider += n
	}
}

// noteOutcome takes the error of a proposal, and the value of failures from before it was made.
func (f *inFlight) noteOutcome(failuresBefore uint64, err error) {
	if err != nil {
		if !hadNoEffect(err) {
			f.failures.Add(1)
		}
		return
	}
	for resolved := f.resolved.Load(); resolved < failuresBefore; resolved = f.resolved.Load() {
		f.resolved.CompareAndSwap(resolved, failuresBefore)
	}
}

// hadNoEffect reports whether an error of consensus.Host.Propose rules out a later commit.
func hadNoEffect(err error) bool {
	code := wire.Code(err)
	return code == wire.CodeNotLeader || code == wire.CodeOverloaded || code == wire.CodeTooLarge
}
