package nodecmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/wire"
)

// checkRevoke returns an error if revoking a node would stop a working group or discard the last
// copy of something. It uses only queries that released nodes answer.
func (a *app) checkRevoke(ctx context.Context, node string) error {
	info, err := cli.CallOp(ctx, a.App, admin.ShowNode, admin.NodeArgs{Node: node})
	if err != nil || info.Revoked {
		return err
	}
	stopped, err := a.groupsThatNeed(ctx, node)
	var files admin.FileStatusInfo
	if err == nil {
		if files, err = cli.CallOp(ctx, a.App, admin.FileStatus, admin.NoArgs{}); wire.Code(err) == wire.CodeNotFound {
			a.Warn("this release of the cluster cannot check which files exist only on " + node)
			err = nil
		}
	}
	if err != nil {
		return fmt.Errorf("cannot check what depends on %s (--force revokes it anyway): %w", node, err)
	}
	if losses := revokeLosses(node, stopped, files); len(losses) > 0 {
		return fmt.Errorf(`%s was not revoked: %s; move its data with "edge-node leave %s", or pass --force if it is lost or stolen`, node, strings.Join(losses, "; "), node)
	}
	for _, line := range describeSoleData(files, node, false) {
		fmt.Fprintln(a.Stderr, line)
	}
	return nil
}

// groupsThatNeed returns the groups that have a quorum only with a node.
func (a *app) groupsThatNeed(ctx context.Context, node string) (ids []uint32, _ error) {
	votesIn := map[string][]uint32{} // of the nodes that did not answer
	for args := (admin.GroupsArgs{}); ; {
		page, err := cli.CallOp(ctx, a.App, admin.Groups, args)
		if err != nil || len(page) == 0 || args.After != nil && page[0].ID <= *args.After {
			return ids, err
		}
		for _, g := range page {
			for _, id := range g.Missing {
				if _, known := votesIn[id]; !known {
					info, err := cli.CallOp(ctx, a.App, admin.ShowNode, admin.NodeArgs{Node: id})
					if err != nil {
						return nil, err
					}
					votesIn[id] = info.Voter
				}
			}
			if needsVote(g, node, votesIn) {
				ids = append(ids, g.ID)
			}
		}
		args.After = &page[len(page)-1].ID
	}
}

// needsVote reports whether the voters that answered are a bare majority that includes node.
func needsVote(g admin.GroupInfo, node string, votesIn map[string][]uint32) bool {
	up, down, votes := 0, 0, false
	for _, r := range g.Replicas {
		if r.Voter {
			up, votes = up+1, votes || r.Node == node
		}
	}
	for _, id := range g.Missing {
		if slices.Contains(votesIn[id], g.ID) {
			down++
		}
	}
	return votes && up == (up+down)/2+1
}

// revokeLosses describes what revoking a node would destroy.
func revokeLosses(node string, stopped []uint32, files admin.FileStatusInfo) (losses []string) {
	groups := func(ids []uint32) string {
		return fmt.Sprintf("%s (%s)", cli.Plural(len(ids), "group"), strings.Trim(fmt.Sprint(ids), "[]"))
	}
	if len(stopped) > 0 {
		losses = append(losses, groups(stopped)+" would have no quorum without it")
	}
	if sole := files.SoleReplicaOf[node]; len(sole) > 0 {
		losses = append(losses, "it has the only replica of "+groups(sole))
	}
	if n := files.OnlyOn[node]; n > 0 {
		losses = append(losses, "it has the only reachable copy of "+cli.Plural(n, "file"))
	}
	if files.Unreachable > 0 && slices.Contains(files.Offline, node) {
		losses = append(losses, "it is offline and may have the only copy of "+cli.Plural(files.Unreachable, "file"))
	}
	return losses
}
