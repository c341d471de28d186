package drain

import (
	"context"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

func (d *Drainer) register() {
	reg := d.cfg.Registry
	query.Handle(reg, admin.Drain, func(ctx context.Context, p relay.Peer, args admin.DrainArgs) (admin.DrainInfo, error) {
		return d.drainNode(ctx, args.Node, peerop.DrainArgs{User: p.User, Force: args.Force, Window: args.Window})
	})
	query.Handle(reg, admin.Leave, d.leave)
	query.Handle(reg, admin.Stay, d.stay)
	query.Handle(reg, admin.DrainProgress, func(ctx context.Context, _ relay.Peer, args admin.NodeArgs) (admin.DrainInfo, error) {
		return d.progressOf(ctx, args.Node)
	})
	query.Handle(reg, peerop.Drain, d.drainSelf)
	query.Handle(reg, peerop.DrainProgress, func(context.Context, relay.Peer, admin.NoArgs) (admin.DrainInfo, error) {
		return d.Progress(), nil
	})
}

// drainNode starts the drain of any node.
func (d *Drainer) drainNode(ctx context.Context, node string, args peerop.DrainArgs) (admin.DrainInfo, error) {
	if node != d.cluster.Node {
		if _, ok := d.cluster.State().Node(node); !ok {
			return admin.DrainInfo{}, noNode(node)
		}
		if !d.cluster.Reachable(node) {
			return admin.DrainInfo{}, d.unreachable(node, "be drained")
		}
	}
	return query.Call(ctx, d.cfg.Registry, node, peerop.Drain, args)
}

func (d *Drainer) drainSelf(ctx context.Context, _ relay.Peer, args peerop.DrainArgs) (admin.DrainInfo, error) {
	window, err := parseWindow(args.Window)
	if err != nil {
		return admin.DrainInfo{}, err
	}
	if err := d.start(ctx, args.User, window, args.Force); err != nil {
		return admin.DrainInfo{}, err
	}
	return d.Progress(), nil
}

// parseWindow parses the reconnect window of a drain. It returns 0 for "".
func parseWindow(text string) (time.Duration, error) {
	if text == "" {
		return 0, nil
	}
	window, err := time.ParseDuration(text)
	if err != nil || window <= 0 || window > maxWindow {
		return 0, wire.Errorf(wire.CodeBadRequest, "invalid window %q: must be a positive duration of at most %v", text, maxWindow)
	}
	return window, nil
}

// leave records in the directory that a node is to leave.
func (d *Drainer) leave(ctx context.Context, p relay.Peer, args admin.LeaveArgs) (admin.DrainInfo, error) {
	node, ok := d.cluster.State().Node(args.Node)
	switch {
	case !ok:
		return admin.DrainInfo{}, noNode(args.Node)
	case !d.cluster.Reachable(node.ID):
		return admin.DrainInfo{}, d.unreachable(node.ID, "leave by itself")
	case !args.Force && !node.Leaving:
		if err := d.checkLeave(ctx, node); err != nil {
			return admin.DrainInfo{}, err
		}
	}
	if err := d.cfg.Directory.Change(ctx, args.ID, p.User, directory.Change{LeaveNode: node.ID}); err != nil {
		return admin.DrainInfo{}, err
	}
	if args.Force {
		return d.drainNode(ctx, node.ID, peerop.DrainArgs{User: p.User, Force: true})
	}
	return d.progressOf(ctx, node.ID)
}

func (d *Drainer) stay(ctx context.Context, p relay.Peer, args admin.ChangeNodeArgs) (admin.DrainInfo, error) {
	if err := d.cfg.Directory.Change(ctx, args.ID, p.User, directory.Change{StayNode: args.Node}); err != nil {
		return admin.DrainInfo{}, err
	}
	return d.progressOf(ctx, args.Node)
}

// progressOf reports how far any node has drained. A node that is gone cannot answer,
// so it is reported as having left.
func (d *Drainer) progressOf(ctx context.Context, node string) (admin.DrainInfo, error) {
	if node == d.cluster.Node {
		return d.Progress(), nil
	}
	state := d.cluster.State()
	_, registered := state.Node(node)
	member, seen := d.cluster.View().Member(node)
	switch {
	case !registered && !seen:
		return admin.DrainInfo{}, noNode(node)
	case !registered || member.State == mesh.Left || state.IsRevoked(node):
		return admin.DrainInfo{Node: node, Stage: admin.StageLeft}, nil
	}
	return query.Call(ctx, d.cfg.Registry, node, peerop.DrainProgress, admin.NoArgs{})
}

func noNode(node string) error {
	return wire.Errorf(wire.CodeNotFound, "node %q not found", node)
}

func (d *Drainer) unreachable(node, action string) error {
	if site, ok := d.cluster.State().SiteOfNode(node); ok {
		return wire.Errorf(wire.CodeConflict, "%s is offline, so it cannot %s; see %s", node, action,
			shellcmd.Format("edge-node sites show %s", site.Name))
	}
	return wire.Errorf(wire.CodeConflict, "%s is not responding, so it cannot %s; if it is permanently gone, run %s",
		node, action, shellcmd.Format("edge-node node revoke %s", node))
}
