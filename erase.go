package starling

import (
	"cmp"
	"context"
	"crypto/rand"
	"math"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// eraseFor is how long one step goes on.
const eraseFor = 5 * time.Second

// ErasedInfo is the answer to the query "users.erase".
type ErasedInfo struct {
	// After is the last room that was looked at; "" = all of the group were.
	After string `json:"after"`
	// Ranges of events were searched and something in them was taken back.
	Ranges int `json:"ranges"`
	// Rooms are those that the user was in, and is no more.
	Rooms int `json:"rooms"`
	// Held are rooms in which nothing that was said may go.
	Held []string `json:"held,omitempty"`
	// Leaving are rooms that were deleted: all of them goes once everyone has heard that.
	Leaving []string `json:"leaving,omitempty"`
	// Shown are rooms whose title or picture was the user's, and is still in some inbox.
	Shown []string `json:"shown,omitempty"`
}

// eraser has one user leave the rooms of one group, which this node leads, and takes back what they have said there.
type eraser struct {
	node  *Node
	group uint32
	app   string
	user  string
	until time.Time
	info  ErasedInfo
}

// erase takes back what a user has said in the next rooms of a group, at the group's leader.
func (n *Node) erase(ctx context.Context, q *wire.Query) (info ErasedInfo, err error) {
	a := append(q.Args, "")[:4]
	group, err := groupOf(a[2])
	if err != nil {
		return info, err
	}
	here := func() (ErasedInfo, error) { return n.eraseHere(ctx, a[0], a[1], group, a[3]) }
	if q.What == queryEraseHere {
		return here()
	}
	return atLeader(ctx, n, group, &wire.Query{What: queryEraseHere, Args: a}, here)
}

func (n *Node) eraseHere(ctx context.Context, app, user string, group uint32, after string) (ErasedInfo, error) {
	if err := n.host.Barrier(ctx, group); err != nil {
		return ErasedInfo{}, err
	}
	e := &eraser{node: n, group: group, app: app, user: user, until: time.Now().Add(eraseFor), info: ErasedInfo{After: after}}
	if after == "" { // which may have been removed by half, and is in no list then
		if err := n.empty(ctx, group, room.ID{App: app, Room: room.InboxID(user)}); err != nil {
			return e.info, err
		}
	}
	for {
		var rooms []room.Info
		err := n.host.Read(group, func(r consensusReader) { rooms = room.List(r, app, e.info.After, settlePage) })
		if err != nil || len(rooms) == 0 {
			e.info.After = ""
			return e.info, cmp.Or(err, (*scrubber)(n).owe(group))
		}
		for _, i := range rooms {
			if err := e.room(ctx, i); err != nil {
				return e.info, err
			}
			if e.info.After = i.ID.Room; time.Now().After(e.until) {
				return e.info, nil
			}
		}
	}
}

// room has the user leave a room, and takes back what they have said there, in ranges.
func (e *eraser) room(ctx context.Context, i room.Info) error {
	if i.State.Deleted {
		removed, err := e.node.removeDeleted(ctx, e.group, i)
		if err == nil && !removed {
			e.info.Leaving = append(e.info.Leaving, i.ID.Room)
		}
		return err
	}
	left, err := e.node.leaveErased(ctx, e.group, i.ID, e.user, math.MaxInt64)
	if err != nil && wire.Code(err) != wire.CodeDeleted {
		return err
	}
	if left {
		e.info.Rooms++
	}
	for after := uint64(0); after < i.State.Head; { // settings and reactions stay when messages expire
		upto, err := e.next(ctx, i, after)
		switch {
		case wire.Code(err) == wire.CodeForbidden:
			e.info.Held = append(e.info.Held, i.ID.Room)
			return nil
		case wire.Code(err) == wire.CodeDeleted: // meanwhile
			e.info.Leaving = append(e.info.Leaving, i.ID.Room)
			return nil
		case err != nil || upto == after: // or it has left
			return err
		}
		after = upto
	}
	return nil
}

// next takes back what the user has said in the events of a room after one, and returns up to which.
func (e *eraser) next(ctx context.Context, i room.Info, after uint64) (upto uint64, err error) {
	var all []room.Erasure
	err = e.node.host.Read(e.group, func(r consensusReader) { all, upto = room.Erasing(r, decodeEvent, i.ID, e.user, after) })
	for _, x := range all {
		if err == nil {
			err = e.recall(ctx, i, x)
		}
	}
	return upto, err
}

// recall has one thing go. That of a title is the same command each time, whose ack says what inboxes have to hear.
func (e *eraser) recall(ctx context.Context, i room.Info, x room.Erasure) error {
	ack, err := e.node.removes(ctx, e.group, room.Command{
		ID: i.ID, User: directory.SystemApp, ClientMsgID: "erase-" + cmp.Or(x.Shown, rand.Text()), Kind: room.Recall, Rank: room.Owner,
		Placement: room.Staying(i.State.Stay), Detail: &x.Detail,
	})
	if err != nil && wire.Code(err) != wire.CodeNotFound { // an inbox has forgotten it meanwhile
		return err
	}
	switch {
	case !ack.GetDuplicate():
		e.info.Ranges++
	case !e.node.teller.told(e.group, i.ID, ack.Seq):
		e.info.Shown = append(e.info.Shown, i.ID.Room)
	default:
		_, err = e.node.sendWait(ctx, room.EraseTitle(i.ID, ack.MsgId))
		return err
	}
	return nil
}
