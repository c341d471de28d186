package router

import (
	"context"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/peer"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Leader returns the leader of a group if it is this node or a peer that requests can reach.
func (rt *Router) Leader(group uint32) (node string, err error) {
	if leader, err := rt.cfg.Replicas.Leader(group); err == nil && rt.cfg.Peers.Demand(leader) > 0 {
		return leader, nil
	}
	link, err := rt.leaderLink(group)
	if err != nil {
		return "", err
	}
	return rt.nodeOf(link), nil
}

// leaderLink returns the link to the leader of a group, or nil if this node leads.
func (rt *Router) leaderLink(group uint32) (*peer.Link, error) {
	leader, err := rt.cfg.Replicas.Leader(group)
	if err != nil || leader == rt.cfg.Cluster.Node {
		return nil, err
	}
	if rt.cfg.Peers.CheckUplink(leader) != nil {
		rt.cfg.Replicas.SetLeaderHint(group, "")
		return nil, rt.cfg.Peers.OfflineError(wire.CodeNotLeader)
	}
	rt.cfg.Peers.Demand(leader)
	if link := rt.cfg.Peers.Link(leader); link != nil {
		return link, nil
	}
	rt.cfg.Replicas.SetLeaderHint(group, "")
	if err := rt.cfg.Peers.OtherSiteOffline(leader, wire.CodeNotLeader); err != nil {
		return nil, err
	}
	return nil, retryable(wire.CodeNotLeader, "the leader %q of group %d cannot be reached now", leader, group)
}

// awaitDemandedLink waits while the link from this site to a leader at another one comes up.
func (rt *Router) awaitDemandedLink(ctx context.Context, group uint32) {
	if !rt.cfg.Cluster.AtSite() {
		return
	}
	if leader, err := rt.cfg.Replicas.Leader(group); err == nil {
		rt.cfg.Peers.AwaitLink(ctx, leader)
	}
}

// awaitedLink is leaderLink for a group that owes this node an answer.
func (rt *Router) awaitedLink(group uint32) (*peer.Link, error) {
	link, err := rt.leaderLink(group)
	if link != nil {
		rt.cfg.Peers.ProbeUplink(link.Node)
	}
	return link, err
}

// nodeOf returns the node that a result of leaderLink stands for.
func (rt *Router) nodeOf(link *peer.Link) string {
	if link == nil {
		return rt.cfg.Cluster.Node
	}
	return link.Node
}

// requireLevel returns an error if some replica might not understand the command.
func (rt *Router) requireLevel(command []byte) error {
	if room.UsesSalt(command) {
		return rt.cfg.Cluster.Require(directory.LevelLifecycle, "moving or restoring messages with salted hashes")
	}
	if room.UsesConsumers(command) {
		return rt.cfg.Cluster.Require(directory.LevelConsumers, "using consumer offsets")
	}
	if room.UsesOptions(command) {
		return rt.cfg.Cluster.Require(directory.LevelConsumers, "applying the current room rules")
	}
	if room.Erases(command) {
		return rt.cfg.Cluster.Require(directory.LevelChat, "erasing reactions and settings, or moving or restoring such a room")
	}
	return nil
}

// Propose sends an encoded command to the group's leader in at most one hop. It
// never retries: the sender does, in order, and client_msg_id makes that safe.
func (rt *Router) Propose(group uint32, generation uint64, command []byte, done Done) {
	if err := rt.requireLevel(command); err != nil {
		done(nil, err)
		return
	}
	link, err := rt.leaderLink(group)
	p := &proposal{group: group, generation: generation, done: done}
	if !rt.inFlight.start(p, link, err) {
		return
	}
	rt.cfg.Tracer.Sent(command, rt.nodeOf(link))
	if link == nil {
		rt.cfg.Replicas.Propose(group, command, func(ack *wire.Ack, err error) { rt.inFlight.finish(p, ack, err) })
		rt.inFlight.submitted(p)
		return
	}
	f := &wire.Frame{Body: &wire.Frame_Propose{Propose: &wire.Propose{Group: group, Command: command, Attempt: p.attempt}}}
	answered := func(answer *wire.Frame, err error) {
		if err == nil {
			rt.inFlight.finish(p, answer.GetAck(), nil)
			return
		}
		e := wire.AsError(err)
		rt.cfg.Replicas.NoteLeaderError(group, e)
		rt.inFlight.finish(p, nil, e)
	}
	if err := link.TryCall(f, answered); err != nil {
		answered(nil, err) // before the sender's next command, which a full link may have room for
	}
}

// ProposeWait proposes a command in a group and waits for the outcome.
func (rt *Router) ProposeWait(ctx context.Context, group uint32, c room.Command) (*wire.Ack, error) {
	rt.awaitDemandedLink(ctx, group)
	return Await(ctx, func(done Done) { rt.Propose(group, rt.Generation(), c.Append(nil), done) })
}

// MarkWith registers a function that marks a command for the consumers that
// must receive its event. It must be called before the node runs.
func (rt *Router) MarkWith(mark func(*room.Command)) { rt.markers = append(rt.markers, mark) }

// Mark names the webhooks and consumers that must receive the event of a command that does not pass
// the pre-send steps here.
func (rt *Router) Mark(c *room.Command) {
	for _, mark := range rt.markers {
		mark(c)
	}
}

// ProposeNotify is [Router.ProposeWait] for a command of the cluster's own whose
// event consumers must receive, such as the removal of an expired message.
func (rt *Router) ProposeNotify(ctx context.Context, group uint32, c room.Command) (*wire.Ack, error) {
	rt.Mark(&c)
	rt.deriveLists(&c)
	return rt.ProposeWait(ctx, group, c)
}

// Await calls send and waits for the outcome that it reports to done.
func Await(ctx context.Context, send func(done Done)) (*wire.Ack, error) {
	type outcome struct {
		ack *wire.Ack
		err error
	}
	outcomes := make(chan outcome, 1)
	send(func(ack *wire.Ack, err error) { outcomes <- outcome{ack, err} })
	select {
	case o := <-outcomes:
		return o.ack, o.err
	case <-ctx.Done():
		return nil, wire.Errorf(wire.CodeUnavailable, "the request timed out")
	}
}
