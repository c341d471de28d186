package starling

import (
	"context"
	"sync"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// places finds the group that a room lives in, or is to be made in. As long as
// rules and groups have never changed that is what the directory says. After
// that a room may have been made by an earlier placement, and each group where
// it may be is asked before it is made where it belongs now: one id never gets
// two histories (docs/adr/0006-a-room-is-looked-for-before-it-is-made.md).
type places struct {
	node *Node
	// ask asks the group of an earlier placement; see askEarlier.
	ask func(ctx context.Context, group uint32, id room.ID, placement uint64) (found, error)

	mu sync.Mutex
	// Two generations: when young is full it becomes old.
	young, old map[room.ID]found
	searches   map[room.ID]*search
	open       map[room.ID]opened
	wanted     map[room.ID]bool // looked for by known

	ctx     context.Context // of searches; ends with the node
	running sync.WaitGroup
}

// placesKept bounds a generation of rooms whose group is remembered, about
// 150 bytes each.
const placesKept = 32 << 10

// found is where a room is. If it does not exist, it is where it may be made by
// a placement.
type found struct {
	group     uint32
	exists    bool
	placement uint64
	stay      uint32 // how often the room has moved
	// unsure: the room has left for the group, or is on its way back; see confirm.
	unsure bool
}

// search is a room that is being looked for, or could not be found a moment ago.
type search struct {
	held []held
	err  error // every send is refused with it until it is forgotten
}

// opened are the unanswered sends to a room, and where it was taken to be when the
// first of them left.
type opened struct {
	at    found
	sends int
}

// held is a send that waits for its room to be found.
type held struct {
	command room.Command
	moment  uint64
	done    func(*wire.Ack, error)
}

func newPlaces(n *Node) *places {
	p := &places{node: n, young: make(map[room.ID]found), searches: make(map[room.ID]*search), wanted: make(map[room.ID]bool), open: make(map[room.ID]opened)}
	p.ask = p.askEarlier
	return p
}

// begin lets searches run until ctx ends.
func (p *places) begin(ctx context.Context) { p.ctx = ctx }

// likely is the group of a room as far as is known here, else where it belongs.
func (p *places) likely(id room.ID) uint32 {
	p.mu.Lock()
	f, ok := p.recall(id, p.node.dir.state().Placement())
	p.mu.Unlock()
	if !ok {
		f.group, _ = p.node.locate(id)
	}
	return f.group
}

// recall returns what is remembered of a room and holds by the newest placement.
// p is locked.
func (p *places) recall(id room.ID, placement uint64) (found, bool) {
	f, ok := p.young[id]
	if !ok {
		if f, ok = p.old[id]; ok {
			p.keep(id, f)
		}
	}
	return f, ok && (f.exists || f.placement == placement)
}

func (p *places) keep(id room.ID, f found) {
	if len(p.young) >= placesKept {
		p.old, p.young = p.young, make(map[room.ID]found)
	}
	p.young[id] = f
}

func (p *places) remember(id room.ID, f found) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.keep(id, f)
}

// find returns where a room is, or may be made. It asks other nodes only if the
// room may be in several groups and nothing is remembered of it.
func (p *places) find(ctx context.Context, id room.ID) (found, error) {
	dir := p.node.dir.state()
	p.mu.Lock()
	f, ok := p.recall(id, dir.Placement())
	p.mu.Unlock()
	if ok {
		return f, nil
	}
	if dir.Placement() == 0 || id == directoryRoom {
		group, err := p.node.locate(id)
		return found{group: group}, err
	}
	groups, err := dir.Places(id.App, id.Room)
	if err != nil {
		return found{}, wire.Errorf(wire.CodeNotFound, "%v", err)
	}
	if f, err = p.look(ctx, id, groups, dir.Placement()); err != nil {
		return f, err
	}
	if by, _ := dir.Why(id.App, id.Room); by == directory.ByException && !f.exists {
		// It was brought there, and a replica that lags behind does not know of it yet. What that
		// says of a room to come, its epoch for one, is not so of this one.
		is, err := p.lookAt(ctx, f.group, id, true)
		if err != nil {
			return f, err
		}
		if is.exists {
			f = is
		}
	}
	p.remember(id, f)
	return f, nil
}

// last returns the group in which a room was when somebody here asked last, or belongs.
func (p *places) last(id room.ID) (uint32, error) {
	p.mu.Lock()
	f, ok := p.recall(id, p.node.dir.state().Placement())
	p.mu.Unlock()
	if ok {
		return f.group, nil
	}
	return p.node.locate(id)
}

// look looks for a room in the groups where it may be.
func (p *places) look(ctx context.Context, id room.ID, groups []uint32, placement uint64) (found, error) {
	for _, g := range groups {
		if f, err := p.lookHere(g, id); err == nil && f.exists {
			return f, nil
		}
	}
	here := found{group: groups[0], placement: placement}
	if len(groups) == 1 {
		return here, nil
	}
	if !p.node.replicates(groups[0]) { // else it was looked at already
		if f, err := p.lookAt(ctx, groups[0], id, false); err == nil && f.exists {
			return f, nil
		}
	}
	for _, g := range groups[1:] {
		f, err := p.ask(ctx, g, id, placement)
		if err != nil {
			return found{}, wire.Errorf(wire.CodeNotLeader, "room %q may be in group %d, which does not answer: %v", id.Room, g, err).After(leaderAgain)
		}
		if f.exists {
			p.tell(groups[0], id, f.group, placement)
			return f, nil
		}
	}
	return here, nil
}

// lookHere looks for a room in a group's replica on this node.
func (p *places) lookHere(group uint32, id room.ID) (f found, err error) {
	if !p.node.replicates(group) {
		return found{}, nil
	}
	err = p.node.host.Read(group, func(r consensusReader) {
		if s, ok := room.Load(r, id); ok {
			f = found{group: group, exists: true, stay: s.Stay}
		} else if other, ok := room.Moved(r, id); ok {
			f = found{group: other, exists: true, unsure: true}
		}
	})
	return f, err
}

// lookAt looks for a room in a group. If it is not there, placement says by
// which older ones it will not be made there any more.
func (p *places) lookAt(ctx context.Context, group uint32, id room.ID, linearizable bool) (found, error) {
	page, err := p.node.page(ctx, id, group, &wire.History{Limit: headOnly, Linearizable: linearizable}, 0)
	switch {
	case err != nil:
		return found{}, err
	case page.HeadSeq > 0:
		return found{group: group, exists: true, stay: page.Stay}, nil
	case page.Moved != 0:
		return found{group: page.Moved, exists: true, unsure: true}, nil
	}
	return found{group: group, placement: page.Placement}, nil
}

// askEarlier asks the group of an earlier placement whether it has a room, and
// makes sure that it will never make it. Once the group knows of the placement
// that costs a read and no entry in its log.
func (p *places) askEarlier(ctx context.Context, group uint32, id room.ID, placement uint64) (found, error) {
	f, err := p.lookAt(ctx, group, id, true)
	if err != nil || f.exists || f.placement >= placement {
		return f, err
	}
	ack, err := p.node.proposeWait(ctx, group, room.Command{ID: id, Kind: room.Claim, Placement: placement})
	if e := wire.AsError(err); err != nil && e.Code == wire.CodeMoved {
		return found{group: e.Group, exists: true, unsure: true}, nil
	}
	if err != nil {
		return found{}, err
	}
	return found{group: group, exists: ack.Seq > 0, unsure: ack.Seq > 0}, nil
}

// missed says that a room was not seen where it is said to be: it is on its way, or the replica
// that was asked lags behind. If the group itself does not know of it, it was lost with a part
// of the group's log, or is to be copied anew: then it is looked for from the beginning.
func (p *places) missed(ctx context.Context, id room.ID, group uint32) error {
	if f, err := p.lookAt(ctx, group, id, true); err == nil && !f.exists {
		p.forget(id)
	}
	return wire.Errorf(wire.CodeUnavailable, "room %q is on its way to group %d", id.Room, group).After(leaderAgain)
}

func (p *places) forget(id room.ID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.young, id)
	delete(p.old, id)
}

// confirm waits until a room that moves has arrived, wherever that is.
func (p *places) confirm(ctx context.Context, id room.ID, f found) (found, error) {
	for moves := 0; ctx.Err() == nil; {
		next, err := p.lookAt(ctx, f.group, id, true)
		switch {
		case err == nil && next.exists && !next.unsure:
			p.remember(id, next)
			return next, nil
		case err == nil && !next.exists:
			return f, p.missed(ctx, id, f.group)
		case err == nil && next.group != f.group:
			f = next
			if moves++; moves < movesFollowed { // else each says that it is in the other
				continue
			}
		}
		wait(ctx, leaderAgain)
	}
	return f, wire.Errorf(wire.CodeUnavailable, "room %q is on its way to group %d", id.Room, f.group).After(leaderAgain)
}

// tell lets the group in which a room belongs know where it is, so that the next
// one who looks for it need not ask around. Nothing depends on it.
func (p *places) tell(group uint32, id room.ID, is uint32, placement uint64) {
	c := room.Command{ID: id, Kind: room.Elsewhere, Placement: placement, Group: is}
	p.node.propose(group, p.node.flights.clock.Load(), c.Append(nil), func(_ *wire.Ack, err error) {
		if wire.Code(err) == wire.CodeExists {
			p.node.log.Error("a room has two histories", "app", id.App, "room", id.Room, "groups", []uint32{group, is}, "err", err)
		}
	})
}

// proposeWait is propose that waits for the answer.
func (n *Node) proposeWait(ctx context.Context, group uint32, c room.Command) (*wire.Ack, error) {
	return waitAck(ctx, func(done func(*wire.Ack, error)) { n.propose(group, n.flights.clock.Load(), c.Append(nil), done) })
}

// sendWait sends a command of the mesh's own to its room, wherever that is, and waits for the answer.
func (n *Node) sendWait(ctx context.Context, c room.Command) (*wire.Ack, error) {
	return waitAck(ctx, func(done func(*wire.Ack, error)) { n.places.send(c, n.flights.clock.Load(), done) })
}

// waitAck sends a command, and returns what became of it.
func waitAck(ctx context.Context, send func(done func(*wire.Ack, error))) (*wire.Ack, error) {
	type answer struct {
		ack *wire.Ack
		err error
	}
	answers := make(chan answer, 1)
	send(func(ack *wire.Ack, err error) { answers <- answer{ack, err} })
	select {
	case a := <-answers:
		return a.ack, a.err
	case <-ctx.Done():
		return nil, wire.Errorf(wire.CodeUnavailable, "there was no answer in time")
	}
}
