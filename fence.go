package starling

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// fence keeps the sessions of a user to as many devices as their app allows. Who comes in says so
// in the inbox of the user; the nodes of the others hear it there, and end their sessions. The
// order of the inbox decides who came last, so that two nodes never keep both.
type fence struct {
	node    *Node
	inbox   room.ID
	user    string
	device  string // of which there is one
	session string
	resumed bool
}

// enterAgain is the longest pause before a device tries again to say that it is there: a site that
// is cut off may have very many.
const enterAgain = 10 * time.Second

// errReplaced is the end of a session whose device has lost its place.
var errReplaced = wire.Errorf(wire.CodeReplaced, "the user has come in with another device")

// fenced returns run, for a session that ends when another device takes its place.
func (n *Node) fenced(c edge.Client, run func(context.Context) error) func(context.Context) error {
	app, _ := n.dir.state().App(c.App)
	f := fence{node: n, inbox: room.ID{App: c.App, Room: room.InboxID(c.User)}, user: c.User, session: c.Session, resumed: c.Resumed}
	switch kind, _, _ := strings.Cut(c.Device, ":"); {
	case app.Devices == "" || c.ActAs || c.Operator || c.Guest:
		return run
	case app.Devices == directory.OneDevice || kind == "":
		f.device = "any"
	default:
		f.device = kind
	}
	return func(ctx context.Context) error {
		var holding sync.WaitGroup
		defer holding.Wait()
		ctx, end := context.WithCancelCause(ctx)
		defer end(nil)
		holding.Go(func() { end(f.hold(ctx)) })
		return run(ctx)
	}
}

// hold takes the place of the device, and returns once it is lost, or ctx ends. A site that is
// cut off lets people in, and hears later who came last.
func (f *fence) hold(ctx context.Context) error {
	for pause := leaderAgain; ctx.Err() == nil; pause = min(2*pause, enterAgain) {
		began := time.Now()
		seq, err := f.enter(ctx)
		if err == nil {
			f.resumed = true // from now on the place is only to be kept
			err = f.watch(ctx, seq)
		}
		if errors.Is(err, errReplaced) || wire.Code(err) == wire.CodeConflict {
			return errReplaced
		}
		if time.Since(began) > enterAgain { // it had the place
			pause = leaderAgain
		}
		wait(ctx, pause/2+rand.N(pause))
	}
	return ctx.Err()
}

// enter says that the device is there, and returns by which event.
func (f *fence) enter(ctx context.Context) (seq uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, toldWithin)
	defer cancel()
	c := room.Command{
		ID: f.inbox, User: f.user, Kind: room.Enter, Rank: room.Owner,
		Detail: &room.Detail{Key: f.device, Subject: f.session, Undo: f.resumed},
	}
	ack, err := f.node.sendWait(ctx, c)
	return ack.GetSeq(), err
}

// watch follows the inbox until another device takes the place.
func (f *fence) watch(ctx context.Context, after uint64) error {
	r, err := f.node.hub.Follow(f.inbox, after)
	if err != nil {
		return err
	}
	defer r.Close()
	for {
		events, err := r.Next(ctx)
		if err != nil {
			return err
		}
		for _, b := range events {
			if wire.EventKind(b) != wire.Kind_KIND_ENTER {
				continue
			}
			if e, err := decodeEvent(b); err == nil && e.Detail != nil && e.Detail.Key == f.device && e.Detail.Subject != f.session {
				return errReplaced
			}
		}
	}
}
