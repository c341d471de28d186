package peer

import (
	"cmp"
	"slices"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Frames name apps, and a node that has missed a deletion means another app by the same name. So
// each request says which deletions its sender knows (docs/adr/0037-app-identity.md).

// catchUpQueries carry no content of apps. A node needs them to reach the directory, and an operator
// to see why it cannot.
var catchUpQueries = []string{
	peerop.Survivors.Name, peerop.Leader.Name, peerop.Level.Name, peerop.Node.Name, peerop.Health.Name, peerop.Groups.Name, peerop.Links.Name,
	peerop.SiteDirectory.Name,
}

// stamp adds this node's knowledge of deleted apps to a frame.
func (p *Peers) stamp(f *wire.Frame) {
	state := p.cfg.Cluster.State()
	f.LastDeletion, f.LastReused = state.LastDeletion(), state.LastReused()
}

// Call stamps a request and sends it; see client.Session.Call.
func (l *Link) Call(f *wire.Frame, done func(*wire.Frame, error)) uint64 {
	l.peers.stamp(f)
	if l.peers.cfg.Gate.Confined(l.Node) {
		return l.callConfined(f, done)
	}
	return l.Session.Call(f, done)
}

// TryCall is like [Link.Call]; see client.Session.TryCall. done must not be nil.
func (l *Link) TryCall(f *wire.Frame, done func(*wire.Frame, error)) error {
	l.peers.stamp(f)
	if gate := l.peers.cfg.Gate; gate.Confined(l.Node) {
		if err := gate.Send(l.Node, f); err != nil {
			return err
		}
		done = l.checking(f, done)
	}
	return l.Session.TryCall(f, done)
}

// Offer stamps a frame and offers it; see client.Session.Offer.
func (l *Link) Offer(f *wire.Frame, maxUnsent int) bool {
	l.peers.stamp(f)
	if gate := l.peers.cfg.Gate; gate.Confined(l.Node) && gate.Send(l.Node, f) != nil {
		return false
	}
	return l.Session.Offer(f, maxUnsent)
}

// checkStamp refuses a frame if its sender and this node may mean different apps by one name.
func (p *Peers) checkStamp(f *wire.Frame) error {
	state := p.cfg.Cluster.State()
	if f.LastDeletion == state.LastDeletion() {
		return nil
	}
	behind := f.LastReused > state.LastDeletion()
	switch app, q := appOf(f), f.GetQuery(); {
	case q != nil: // it may concern any app
		if (behind || state.LastReused() > f.LastDeletion) && !slices.Contains(catchUpQueries, q.What) {
			return cluster.BehindDeletion()
		}
	case app == "" || app == directory.SystemApp:
	case state.LastDeletionOf(app) > f.LastDeletion:
		return cluster.AppEnded(app)
	case behind || state.DeletedAfter(app, f.LastDeletion):
		return cluster.BehindDeletion()
	}
	return nil
}

// appOf returns the app that a frame between nodes names, or "".
func appOf(f *wire.Frame) string {
	if p := f.GetPropose(); p != nil {
		c, _ := room.DecodeCommand(p.Command) // the group refuses an invalid command
		return c.ID.App
	}
	return cmp.Or(f.GetFollow().GetApp(), f.GetHistory().GetApp(), f.GetAggregate().GetApp(),
		f.GetAppend().GetApp(), f.GetReadStream().GetApp(), f.GetCancelStream().GetApp())
}
