package starling

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// ErasedUser is who was erased in an app, or a room that was deleted, and one row of the answer to the
// query "users.erased".
type ErasedUser struct {
	Seq  uint64 `json:"seq"` // of the note, after which the next page begins
	User string `json:"user,omitempty"`
	Room string `json:"room,omitempty"`
	TS   int64  `json:"ts"` // what they had said until then is gone, Unix ms
}

// Note adds it to what a restore goes by.
func (u ErasedUser) Note(in room.Erased) {
	if u.Room != "" {
		in.NoteRoom(u.Room, u.TS)
	} else {
		in[u.User] = max(in[u.User], u.TS)
	}
}

// erasedPage bounds the notes in an answer.
const erasedPage = 200

// noteErased notes for ever that all goes that a user has said until now: a backup from before has it.
func (n *Node) noteErased(ctx context.Context, id, app, user string) (is ErasedUser, err error) {
	if _, ok := n.dir.state().App(app); !ok {
		return is, wire.Errorf(wire.CodeNotFound, "there is no app %q", app)
	}
	if room.OfMesh(user) { // these very notes would go
		return is, wire.Errorf(wire.CodeForbidden, "%q is the mesh itself, and no user", user)
	}
	ack, err := n.sendWait(ctx, room.Erase(app, user, id))
	return ErasedUser{Seq: ack.GetSeq(), User: user, TS: ack.GetTsMs()}, err
}

// erased returns a page of those who were erased in an app, after the note of a seq.
func (n *Node) erased(ctx context.Context, app, after string) ([]ErasedUser, error) {
	h := &wire.History{Limit: erasedPage, Linearizable: true}
	if after != "" {
		var err error
		if h.AfterSeq, err = strconv.ParseUint(after, 10, 53); err != nil {
			return nil, wire.Errorf(wire.CodeBadRequest, "%q is not the number of a note", after)
		}
	}
	page, err := n.pageOf(ctx, room.ID{App: app, Room: room.ErasedRoom}, h, listBytes/2)
	if err != nil {
		return nil, err
	}
	users := []ErasedUser{}
	for _, e := range page.Events {
		switch {
		case e.Kind == wire.Kind_KIND_ACTION:
			users = append(users, ErasedUser{Seq: e.Seq, Room: e.Type, TS: e.TsMs})
		case e.Kind <= wire.Kind_KIND_MESSAGE:
			users = append(users, ErasedUser{Seq: e.Seq, User: e.Type, TS: e.TsMs})
		}
	}
	return users, nil
}

// queryLeaveErased has the leader of a room's group let an erased user leave: GROUP ROOM USER BEFORE.
const queryLeaveErased = "users.leave.here"

// leaveErasedAt has a user who was erased at a time leave a room that a restore has brought back.
func (n *Node) leaveErasedAt(ctx context.Context, group uint32, id room.ID, user string, ts int64) error {
	q := &wire.Query{What: queryLeaveErased, App: id.App, Args: []string{fmt.Sprint(group), id.Room, user, fmt.Sprint(ts)}}
	_, err := atLeader(ctx, n, group, q, func() (bool, error) { return n.leaveHere(ctx, id.App, q.Args) })
	return err
}

// leaveHere answers the query above.
func (n *Node) leaveHere(ctx context.Context, app string, a []string) (left bool, err error) {
	group, err := groupOf(a[0])
	ts, bad := strconv.ParseInt(a[3], 10, 64)
	if err != nil || bad != nil {
		return false, wire.Errorf(wire.CodeBadRequest, "%q are no group and time", a)
	}
	if err := n.host.Barrier(ctx, group); err != nil {
		return false, err
	}
	return n.leaveErased(ctx, group, room.ID{App: app, Room: a[1]}, a[2], ts)
}

// leaveErased has an erased user leave a room of a group that this node leads, if they came there before a
// time, Unix ms; it reports whether they were there. Whoever is interrupted begins with the step that is next.
func (n *Node) leaveErased(ctx context.Context, group uint32, id room.ID, user string, before int64) (left bool, err error) {
	for {
		var c room.Command
		some := false
		err = n.host.Read(group, func(r consensusReader) { c, some = room.Leaving(r, decodeEvent, id, user, before) })
		if err != nil || !some {
			return left, err
		}
		if !n.alike() {
			return left, wire.Errorf(wire.CodeUnavailable, "users are erased once all nodes run one release").After(time.Second)
		}
		left = true
		if _, err = n.removes(ctx, group, c); err != nil && wire.Code(err) != wire.CodeConflict { // the heir has just left, too
			return left, err
		}
	}
}
