package starling

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// mover moves rooms to other groups, by the steps of room/move.go. The leader of the group
// in which a room is does it, since it has all that was said. A room that has left its group
// is known by the store: whoever leads the group then ends the move. Until it has left,
// nothing has happened that matters, and a leader that dies forgets it.
type mover struct {
	node *Node
	// propose brings a command to a room's next group; see Node.propose.
	propose func(group uint32, c room.Command, done func(*wire.Ack, error))
	slots   chan struct{} // of those that are copied at one time

	mu      sync.Mutex
	moves   map[journey]*moving
	seen    map[journey]unfinished
	ctx     context.Context // of moves; nil = none begin
	running sync.WaitGroup
}

// journey names a move: while a room is still being forgotten in one group, it may leave the next.
type journey struct {
	id   room.ID
	from uint32
}

// moving is one room on its way.
type moving struct {
	journey
	to   uint32
	left bool      // it has left its group, and must arrive
	came time.Time // when the other group last took something

	mu      sync.Mutex
	has, of uint64 // the events that are there, and that there are
	paused  time.Duration

	ended chan struct{} // closed when the room is there, or won't be because of err
	err   error
}

// unfinished is a room on its way into a group led here, as it was when it last changed.
type unfinished struct {
	head  uint64
	since time.Time
}

const (
	// movesAtOnce bounds the rooms that a node copies at one time, movesEnded those in one
	// group whose moves it ends.
	movesAtOnce = 4
	movesEnded  = 256
	// movePage is how much of a room is read at once, and partsAtOnce how many parts of it
	// are on their way to the next group, each a command of its log.
	movePage    = 1 << 20
	partsAtOnce = 8
	// lastEvents is how many events may be missing when a room leaves its group: senders
	// wait until they are there.
	lastEvents = 256
	// moveAgain is the pause after a step that failed, movesEvery how often rooms that have
	// left are looked for, and abandonedAfter when one that cannot come stays. What has come of
	// one that comes no longer is forgotten after arrivalKept: a restore brings the end of a
	// room long after its beginning, if they are in two backups.
	moveAgain      = 200 * time.Millisecond
	movesEvery     = 2 * time.Second
	abandonedAfter = 30 * time.Second
	arrivalKept    = 24 * time.Hour
)

func newMover(n *Node) *mover {
	propose := func(group uint32, c room.Command, done func(*wire.Ack, error)) {
		n.propose(group, n.flights.clock.Load(), c.Append(nil), done)
	}
	return &mover{node: n, propose: propose, slots: make(chan struct{}, movesAtOnce), moves: map[journey]*moving{}, seen: map[journey]unfinished{}}
}

// run ends the moves that others have begun, until ctx ends.
func (m *mover) run(ctx context.Context) {
	m.mu.Lock()
	m.ctx = ctx
	m.mu.Unlock()
	defer m.running.Wait()
	defer m.stop()
	tick := time.NewTicker(movesEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			m.look()
		case <-ctx.Done():
			return
		}
	}
}

// stop lets no moves begin any more.
func (m *mover) stop() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ctx = nil
}

// look looks for rooms in transit in the groups that this node leads.
func (m *mover) look() {
	seen := map[journey]unfinished{}
	for _, s := range m.node.host.Status() {
		if s.State != "leader" {
			continue
		}
		var rooms []room.Transit
		_ = m.node.host.Read(s.ID, func(r consensusReader) { rooms = room.Transits(r, movesEnded) })
		forgotten := 0
		for _, t := range rooms {
			j := journey{t.ID, s.ID}
			was, ok := m.seen[j]
			if !ok || was.head != t.State.Head {
				was = unfinished{t.State.Head, time.Now()}
			}
			seen[j] = was
			switch {
			case t.To != 0:
				m.begin(t.ID, s.ID, t.To)
			case time.Since(was.since) > arrivalKept && forgotten < movesEnded:
				forgotten++
				m.begin(t.ID, s.ID, s.ID)
			}
		}
	}
	m.seen = seen
}

// begin moves a room in the background, unless it is being moved. To its own group it is
// only forgotten there.
func (m *mover) begin(id room.ID, from, to uint32) *moving {
	m.mu.Lock()
	defer m.mu.Unlock()
	j := journey{id, from}
	x, ctx := m.moves[j], m.ctx
	if x != nil || ctx == nil {
		return x
	}
	x = &moving{journey: j, to: to, came: time.Now(), ended: make(chan struct{})}
	m.moves[j] = x
	m.running.Go(func() {
		x.err = m.move(ctx, x)
		close(x.ended)
		err := x.err
		if err == nil {
			err = m.forget(ctx, x, from)
		}
		if err != nil && ctx.Err() == nil {
			m.node.log.Warn("a room could not be moved", "app", id.App, "room", id.Room, "from", from, "to", to, "err", err)
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.moves, j)
	})
	return x
}

// move has the room be in its next group, and the directory say so. It gives up when another
// node leads the group, or the other group refuses the room.
func (m *mover) move(ctx context.Context, x *moving) error {
	if x.from == x.to {
		return nil
	}
	if err := m.bring(ctx, x); err != nil {
		return err
	}
	f, err := m.node.places.lookAt(ctx, x.to, x.id, true) // it may have moved on
	if err != nil {                                       // as unavailable: the leader of another group is no answer to who asks
		return wire.Errorf(wire.CodeUnavailable, "group %d does not say whether room %q has arrived: %v", x.to, x.id.Room, err)
	}
	if !f.exists {
		return wire.Errorf(wire.CodeUnavailable, "room %q has not arrived in group %d", x.id.Room, x.to)
	}
	m.node.log.Info("a room has moved", "app", x.id.App, "room", x.id.Room, "from", x.from, "to", x.to, "events", x.of, "paused", x.paused)
	return m.node.tellMoved(ctx, x.id, f.group) // if it fails, another look tells it again
}

// bring has the room be in the other group, and not here.
func (m *mover) bring(ctx context.Context, x *moving) error {
	if err := m.node.host.Barrier(ctx, x.from); err != nil { // it may have just been elected
		return err
	}
	gone, err := m.copy(ctx, x)
	if err != nil || gone { // somebody else has begun this
		return err
	}
	began := time.Now()
	if _, err := m.step(ctx, x, x.from, room.Command{ID: x.id, Kind: room.Depart, Group: x.to}); err != nil {
		return err
	}
	x.left = true
	for !gone && err == nil { // another replica may have led, and this one not know yet
		if gone, err = m.copy(ctx, x); !gone {
			wait(ctx, leaderAgain)
		}
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.paused = time.Since(began)
	return err
}

// copy brings events to the other group, until it lacks few; or, of a room that has left its
// group, until it has arrived.
func (m *mover) copy(ctx context.Context, x *moving) (gone bool, err error) {
	for enough := false; !gone && !enough; {
		if gone, enough, err = m.copySome(ctx, x); err != nil {
			if err = m.again(ctx, x, err); err != nil {
				return false, err
			}
		}
	}
	return gone, nil
}

// copySome is a round of copy. Those for whom senders wait do not wait for others.
func (m *mover) copySome(ctx context.Context, x *moving) (gone, enough bool, err error) {
	if !x.left {
		select {
		case m.slots <- struct{}{}:
		case <-ctx.Done():
			return false, false, ctx.Err()
		}
		defer func() { <-m.slots }()
	}
	parts, left, err := m.parts(x)
	x.left = x.left || left
	switch {
	case err != nil, len(parts) == 0:
		return left, false, err
	case slices.ContainsFunc(parts, func(c room.Command) bool { return room.Erases(c.Append(nil)) }): // which may have to wait for long
	case !left && x.has > 0 && x.has+lastEvents >= x.of && x.has <= x.of:
		return false, true, nil
	}
	has, err := m.bringParts(ctx, x, parts)
	switch code := wire.Code(err); {
	case code == wire.CodeExists && left: // it has arrived, and nobody heard
		return true, false, nil
	case err == nil && parts[len(parts)-1].Kind == room.Arrive:
		return true, false, nil
	case code == wire.CodeConflict, err == nil && has > x.of:
		has, err = 0, m.startOver(ctx, x)
	}
	if err == nil {
		x.came = time.Now()
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.has = has
	return false, false, err
}

// startOver removes what the other group has, which is of another life of the room: of
// before it was recovered with loss. Or it is half forgotten.
func (m *mover) startOver(ctx context.Context, x *moving) error {
	m.node.log.Warn("a room that moves is copied anew", "app", x.id.App, "room", x.id.Room, "to", x.to)
	return m.forget(ctx, x, x.to)
}

// forget removes what a group has of a room that is not there.
func (m *mover) forget(ctx context.Context, x *moving, group uint32) error {
	for {
		ack, err := m.step(ctx, x, group, room.Command{ID: x.id, Kind: room.Forget})
		if err != nil || ack.Seq == 0 {
			return err
		}
	}
}

// parts reads what the other group lacks next. Of a room that has left its group the last
// command is the arrival, if nothing is between: so senders wait for one round less.
func (m *mover) parts(x *moving) (parts []room.Command, left bool, err error) {
	var events [][]byte
	var of room.State
	var owed []room.Owed
	exists := true
	err = m.node.host.Read(x.from, func(r consensusReader) {
		if of, exists = room.Load(r, x.id); !exists {
			of, left = room.Left(r, x.id)
		}
		events = room.Read(r, x.id, x.has, movePage/64, movePage)
		owed = room.OwedToAll(r, x.id)
	})
	if err != nil {
		return nil, left, err
	}
	if !exists && !left { // it was forgotten here, since it is there
		return nil, true, nil
	}
	x.mu.Lock()
	x.of = of.Head
	x.mu.Unlock()
	p := room.Part{ID: x.id, Access: of.Access, Stay: of.Stay, After: x.has}
	for _, b := range events {
		e, err := decodeEvent(b)
		if err != nil {
			return nil, left, err
		}
		p.Events = append(p.Events, e)
	}
	for len(parts) < partsAtOnce && (len(p.Events) > 0 || len(parts) == 0) { // an empty one asks where to go on
		c, n := p.Command()
		parts = append(parts, c)
		p.After += uint64(n)
		p.Events = p.Events[n:]
	}
	if left && p.After == of.Head {
		for _, o := range owed { // before anything new is, or that would be heard of first
			parts = append(parts, o.Command())
		}
		parts = append(parts, room.Arrival(x.id, of))
	}
	return parts, left, nil
}

// bringParts has the other group adopt parts that follow each other, and returns the last
// event that it has, as far as it says so. The error is one after which there is no use in
// another try, if there is such a one.
func (m *mover) bringParts(ctx context.Context, x *moving, parts []room.Command) (has uint64, err error) {
	type answer struct {
		ack *wire.Ack
		err error
	}
	answers := make(chan answer, len(parts))
	for _, c := range parts {
		m.propose(x.to, c, func(ack *wire.Ack, err error) { answers <- answer{ack, err} })
	}
	has = x.has
	told := false
	for range parts {
		select {
		case a := <-answers:
			if a.err != nil {
				if err == nil || wire.AsError(err).Retryable {
					err = a.err
				}
			} else if !told || a.ack.Seq > has {
				has, told = a.ack.Seq, true
			}
		case <-ctx.Done():
			return has, ctx.Err()
		}
	}
	return has, err
}

// step proposes a command until it is answered.
func (m *mover) step(ctx context.Context, x *moving, group uint32, c room.Command) (*wire.Ack, error) {
	for {
		ack, err := m.node.proposeWait(ctx, group, c)
		if err == nil {
			return ack, nil
		}
		if err = m.again(ctx, x, err); err != nil {
			return nil, err
		}
	}
}

// again waits after an error, and returns it if there is no use in another try. A room that
// has not left stays if the other group takes nothing for long.
func (m *mover) again(ctx context.Context, x *moving, err error) error {
	if !wire.AsError(err).Retryable || m.node.host.Leader(x.from) != m.node.cfg.Node || !x.left && time.Since(x.came) > abandonedAfter {
		return err
	}
	wait(ctx, moveAgain)
	return ctx.Err()
}
