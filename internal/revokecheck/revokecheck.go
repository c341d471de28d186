// Package revokecheck finds what the revocation of a node would destroy. It uses only queries that
// released nodes answer.
package revokecheck

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/wire"
)

// Result says what depends on a node.
type Result struct {
	// Losses describes the working groups that would stop and the last copies that would be lost, or is empty.
	Losses string
	Files  admin.FileStatusInfo
	// FilesUnknown means that the cluster's release cannot report Files.
	FilesUnknown bool
}

// Run checks a node. Nothing depends on one that is already revoked.
func Run(ctx context.Context, c admin.Caller, node string) (r Result, _ error) {
	info, err := admin.ShowNode.Call(ctx, c, admin.NodeArgs{Node: node})
	if err != nil || info.Revoked {
		return r, err
	}
	stopped, err := groupsThatNeed(ctx, c, node)
	if err != nil {
		return r, err
	}
	if r.Files, err = admin.FileStatus.Call(ctx, c, admin.NoArgs{}); wire.Code(err) == wire.CodeNotFound {
		r.FilesUnknown, err = true, nil
	}
	r.Losses = strings.Join(revokeLosses(node, stopped, r.Files), "; ")
	return r, err
}

// groupsThatNeed returns the groups that have a quorum only with a node.
func groupsThatNeed(ctx context.Context, c admin.Caller, node string) (ids []uint32, _ error) {
	votesIn := map[string][]uint32{} // of the nodes that did not answer
	for args := (admin.GroupsArgs{}); ; {
		page, err := admin.Groups.Call(ctx, c, args)
		if err != nil || len(page) == 0 || args.After != nil && page[0].ID <= *args.After {
			return ids, err
		}
		for _, g := range page {
			for _, id := range g.Missing {
				if _, known := votesIn[id]; !known {
					info, err := admin.ShowNode.Call(ctx, c, admin.NodeArgs{Node: id})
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
		return fmt.Sprintf("%s (%s)", count(len(ids), "group"), strings.Trim(fmt.Sprint(ids), "[]"))
	}
	if len(stopped) > 0 {
		losses = append(losses, groups(stopped)+" would have no quorum without it")
	}
	if sole := files.SoleReplicaOf[node]; len(sole) > 0 {
		losses = append(losses, "it has the only replica of "+groups(sole))
	}
	if n := files.OnlyOn[node]; n > 0 {
		losses = append(losses, "it has the only reachable copy of "+count(n, "file"))
	}
	if files.Unreachable > 0 && slices.Contains(files.Offline, node) {
		losses = append(losses, "it is offline and may have the only copy of "+count(files.Unreachable, "file"))
	}
	return losses
}

func count(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}
