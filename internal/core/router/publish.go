package router

import (
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/origin"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// OnPublished registers a function that is called when a user's command has
// been committed. Duplicates, room creation and imported history do not count.
// OnPublished must be called before the node runs.
func (rt *Router) OnPublished(fn func(id room.ID, user string)) {
	rt.published = append(rt.published, fn)
}

// Publish applies the app's settings and the pre-send steps to a client's command
// and sends it to its room.
func (rt *Router) Publish(c room.Command, generation uint64, done Done) {
	rt.publish(c, generation, false, done)
}

// publish is Publish. isPending means that the pending queue retries the command, not its session.
func (rt *Router) publish(c room.Command, generation uint64, isPending bool, done Done) {
	if c.ID == cluster.DirectoryRoom { // the gateways refuse it too, but stored commands bypass them
		done(nil, wire.Errorf(wire.CodeNotFound, "room %s does not exist", c.ID.Room))
		return
	}
	if c.Kind == room.Later && c.Detail != nil && (c.Detail.Undo || c.Detail.Target != 0) { // see room.Event.Unsent
		done(nil, wire.Errorf(wire.CodeBadRequest, "a scheduled message cannot have undo or target_seq"))
		return
	}
	app, _ := rt.cfg.Cluster.State().App(c.ID.App)
	if err := rt.cfg.Cluster.CheckSigner(c.ID.App, c.Signer); err != nil { // before a hook sees it
		done(nil, err)
		return
	}
	if c.Access == 0 { // already set when a room is created or a guest sends
		c.Access = room.Members
		if app.Open && !c.Detail.Imported() { // history without a create may be that of a private room
			c.Access = room.Open
		}
	}
	imported := c.Detail.Imported()
	if imported || c.Kind == room.Seen {
		if err := rt.cfg.Cluster.Require(directory.LevelChat, "importing history or setting presence visibility"); err != nil {
			done(nil, ofCommand(err))
			return
		}
	}
	if c.Detail != nil && c.Detail.Stream != nil {
		if err := rt.cfg.Cluster.Require(directory.LevelConsumers, "streaming messages"); err != nil {
			done(nil, ofCommand(err))
			return
		}
	}
	rt.setOptions(&c)
	if c.Rank == 0 {
		c.Within = cluster.Window(app, c.Kind)
	}
	// Copy the fields so that the callback does not move c to the heap.
	key, user, clientMsgID, counts := senderOf(&c), c.User, c.ClientMsgID, c.Kind != room.Create && !imported
	from := source{origin: origin.Of(c.Caller), pending: isPending}
	report := func(ack *wire.Ack, err error) {
		if ack != nil {
			ack.ClientMsgId = clientMsgID
			if counts && !ack.Duplicate {
				for _, fn := range rt.published {
					fn(key.room, user)
				}
			}
		}
		rt.chain.report(key, from, done, ack, err)
	}
	if c.Detail.Merged() {
		rt.submitMerged(key, from, c, generation, report)
	} else {
		rt.chain.submit(key, from, c, generation, report)
	}
}
