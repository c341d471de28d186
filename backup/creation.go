package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// groupsAtOnce is how many groups are copied at one time.
	groupsAtOnce = 4
	// copyRooms are as many as are asked for at once.
	copyRooms = 1024
	// copyAgain is how often a copy of a group may be lost, such as with its node, and how
	// often rooms are looked for that move meanwhile, goneAgain after each other.
	copyAgain = 10
	goneAgain = time.Second
)

// creation is a backup being made.
type creation struct {
	*writer
	mesh Mesh
	CreateOptions

	knows sync.Mutex // guards what follows
	have  map[room.ID]known
	half  map[room.ID]room.State // of which not all has come yet: Epoch, and Head so far
	gone  map[room.ID]uint32     // rooms that some group says are in another one
	lacks map[uint32]string      // by group, why it could not be copied; "" = it is not to be
	so    Progress
}

// copyAll copies all groups, and then again those into which a room has moved meanwhile: it
// may have been in neither of two when they were copied.
func (c *creation) copyAll() error {
	groups, err := c.mesh.Groups(c.ctx)
	if err != nil {
		return err
	}
	c.groups(groups)
	if n := len(c.lacks); n > 0 && n == len(groups) {
		return fmt.Errorf("no group could be backed up; missing: %s", c.lacking()[0])
	}
	for range copyAgain {
		if groups = c.missing(); len(groups) == 0 {
			break
		}
		pause(c.ctx, goneAgain)
		c.groups(groups)
	}
	return nil
}

// lacking says in words what could not be copied. It names no room: others can read it too.
func (c *creation) lacking() (all []string) {
	for _, g := range slices.Sorted(maps.Keys(c.lacks)) {
		if c.lacks[g] != "" {
			all = append(all, fmt.Sprintf("new events in group %d: %s", g, c.lacks[g]))
		}
	}
	if c.missing(); len(c.gone) > 0 {
		all = append(all, fmt.Sprintf("rooms that kept moving during the backup: %d", len(c.gone)))
	}
	return all
}

// groups copies groups, some at a time.
func (c *creation) groups(groups []uint32) {
	next := make(chan uint32, len(groups))
	for _, g := range groups {
		next <- g
	}
	close(next)
	var copying sync.WaitGroup
	for range min(groupsAtOnce, len(groups)) {
		copying.Go(func() {
			for g := range next {
				if err := c.group(g); err != nil && c.ctx.Err() == nil {
					c.knows.Lock()
					if c.lacks[g] = err.Error(); errors.Is(err, ErrBarred) {
						c.lacks[g] = ""
					}
					c.knows.Unlock()
				}
			}
		})
	}
	copying.Wait()
}

// missing returns the groups that have rooms which no copy had. One that cannot be copied is
// not asked again.
func (c *creation) missing() (groups []uint32) {
	for id, g := range c.gone {
		if _, lacks := c.lacks[g]; lacks || c.have[id].seen {
			delete(c.gone, id)
		} else if !slices.Contains(groups, g) {
			groups = append(groups, g)
		}
	}
	return groups
}

// group copies what is new in a group. Where its copy is lost another one is begun, of a
// later moment.
func (c *creation) group(group uint32) error {
	for lost := 0; ; lost++ {
		next := &wire.Copy{Group: group, App: c.App}
		err := c.copy(next)
		if err == nil { // or the node would keep it for a while, which does no harm
			_, _ = c.mesh.Copy(c.ctx, &wire.Copy{Group: group, Copy: next.Copy, Over: true})
		}
		if wire.Code(err) != wire.CodeNotFound || lost == copyAgain {
			return err
		}
	}
}

// copy copies the rooms that a group has, and then looks at those that are gone from there.
func (c *creation) copy(next *wire.Copy) error {
	for {
		page, err := c.mesh.Copy(c.ctx, next)
		if err != nil {
			return err
		}
		next.Copy = page.Copy
		all := page.Parts
		mine := slices.DeleteFunc(slices.Clone(all), func(p *wire.Part) bool {
			return p.App == directory.SystemApp || c.App != "" && p.App != c.App // the mesh's own are no matter to others
		})
		if next.Gone {
			c.left(mine)
		} else if err := c.copyNews(next, mine); err != nil {
			return err
		}
		switch over := len(all) == 0 || c.App != "" && len(mine) < len(all); {
		case over && next.Gone:
			return nil
		case over:
			next.Gone, next.App, next.Room = true, c.App, ""
		default:
			next.App, next.Room = all[len(all)-1].App, all[len(all)-1].Room
		}
	}
}

// left notes rooms that are in other groups.
func (c *creation) left(rooms []*wire.Part) {
	c.knows.Lock()
	defer c.knows.Unlock()
	for _, p := range rooms {
		if id := (room.ID{App: p.App, Room: p.Room}); !c.have[id].seen {
			c.gone[id] = p.Error.GetGroup()
		}
	}
}

// copyNews copies what the archive lacks of rooms, of which it has the states.
func (c *creation) copyNews(of *wire.Copy, rooms []*wire.Part) error {
	var news []*wire.Part
	for _, p := range rooms {
		lacks, err := c.news(p)
		if err != nil {
			return err
		}
		if lacks {
			news = append(news, p)
		}
	}
	for len(news) > 0 {
		ask := &wire.Copy{Group: of.Group, Copy: of.Copy}
		for _, p := range news[:min(copyRooms, len(news))] {
			ask.Parts = append(ask.Parts, &wire.Part{App: p.App, Room: p.Room, AfterSeq: p.AfterSeq})
		}
		answer, err := c.mesh.Copy(c.ctx, ask)
		if err != nil {
			return err
		}
		if len(answer.Parts) == 0 || len(answer.Parts) > len(ask.Parts) {
			return wire.Errorf(wire.CodeProtocol, "the response has %d rooms, expected %d", len(answer.Parts), len(ask.Parts))
		}
		var come []*wire.Part
		for i, got := range answer.Parts {
			if c.strays(news[i], got) {
				continue
			}
			if err := c.got(news[i], got); err != nil {
				return err
			}
			come = append(come, got)
		}
		if err := c.add(come); err != nil {
			return err
		}
		c.tell(come)
		news = slices.DeleteFunc(news, func(p *wire.Part) bool { return p.State == nil })
	}
	return nil
}

// news reports whether the archive lacks something of a room, and says after which event.
func (c *creation) news(p *wire.Part) (bool, error) {
	state, err := room.DecodeState(p.State)
	if err != nil {
		return false, err
	}
	c.knows.Lock()
	defer c.knows.Unlock()
	id := room.ID{App: p.App, Room: p.Room}
	have := c.have[id]
	have.seen = true
	c.have[id] = have
	half, begun := c.half[id]
	if begun = begun && half.Epoch == state.Epoch; !begun {
		delete(c.half, id)
	}
	switch {
	case begun:
		p.AfterSeq = half.Head
	case have.state.Epoch == state.Epoch && (have.state.Head < state.Head || have.state.MsgID() == state.MsgID()):
		p.AfterSeq = have.state.Head // else what it has is of another history, as it may be here too: see strays
	}
	return p.AfterSeq < state.Head, nil
}

// strays reports whether the first that has come of a room does not follow on what the archive
// has: then that is of another room, of the same name and epoch, such as of a mesh that was
// made anew, and all of this one is wanted.
func (c *creation) strays(want, got *wire.Part) bool {
	id := room.ID{App: want.App, Room: want.Room}
	c.knows.Lock()
	defer c.knows.Unlock()
	if _, begun := c.half[id]; begun || want.AfterSeq == 0 || len(got.Events) == 0 {
		return false
	}
	_, _, err := follow(c.have[id].state, id, &wire.Part{AfterSeq: got.AfterSeq, Events: got.Events[:1]}, math.MaxInt64)
	if err == nil {
		return false
	}
	state, _ := room.DecodeState(want.State) // news could read it
	c.half[id], want.AfterSeq = room.State{Epoch: state.Epoch}, 0
	return true
}

// got notes what has come of a room. When that is all, the state goes from want to got.
func (c *creation) got(want, got *wire.Part) error {
	state, err := room.DecodeState(want.State)
	if err != nil {
		return err
	}
	want.AfterSeq += uint64(len(got.Events))
	if got.App != want.App || got.Room != want.Room || len(got.Events) == 0 || want.AfterSeq > state.Head {
		return wire.Errorf(wire.CodeProtocol, "room %q: unexpected response with %d events, up to seq %d of %d", want.Room, len(got.Events), want.AfterSeq, state.Head)
	}
	id := room.ID{App: want.App, Room: want.Room}
	c.knows.Lock()
	defer c.knows.Unlock()
	if want.AfterSeq < state.Head {
		c.half[id] = room.State{Epoch: state.Epoch, Head: want.AfterSeq}
		return nil
	}
	got.State, got.Whole, want.State = want.State, true, nil
	delete(c.half, id)
	c.have[id] = known{state: state, seen: true}
	return nil
}

// pause waits for d, or until ctx ends.
func pause(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
}
