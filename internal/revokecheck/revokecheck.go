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
	links, err := admin.Links.Call(ctx, c, admin.NoArgs{})
	if err != nil {
		return r, err
	}
	relayed := slices.DeleteFunc(links, func(l admin.LinkInfo) bool { return l.Path != "through "+node })
	stopped, split, err := groupsThatNeed(ctx, c, node, relayed)
	if err != nil {
		return r, err
	}
	if r.Files, err = admin.FileStatus.Call(ctx, c, admin.NoArgs{}); wire.Code(err) == wire.CodeNotFound {
		r.FilesUnknown, err = true, nil
	}
	r.Losses = strings.Join(revokeLosses(node, stopped, split, r.Files), "; ")
	return r, err
}

// groupsThatNeed returns the groups that have a quorum only with a node's vote, and those that have one only
// with the links that it relays.
func groupsThatNeed(
	ctx context.Context, c admin.Caller, node string, relayed []admin.LinkInfo,
) (stopped, split []uint32, _ error) {
	votesIn := map[string][]uint32{} // of the nodes that did not answer
	for args := (admin.GroupsArgs{}); ; {
		page, err := admin.Groups.Call(ctx, c, args)
		if err != nil || len(page) == 0 || args.After != nil && page[0].ID <= *args.After {
			return stopped, split, err
		}
		for _, g := range page {
			for _, id := range g.Missing {
				if _, known := votesIn[id]; !known {
					info, err := admin.ShowNode.Call(ctx, c, admin.NodeArgs{Node: id})
					if err != nil {
						return nil, nil, err
					}
					votesIn[id] = info.Voter
				}
			}
			if needsVote(g, node, votesIn) {
				stopped = append(stopped, g.ID)
			} else if needsRelay(g, node, votesIn, relayed) {
				split = append(split, g.ID)
			}
		}
		args.After = &page[len(page)-1].ID
	}
}

// votersOf returns the voters of a group that answered, and the size of its quorum.
func votersOf(g admin.GroupInfo, votesIn map[string][]uint32) (up []string, quorum int) {
	for _, r := range g.Replicas {
		if r.Voter {
			up = append(up, r.Node)
		}
	}
	all := len(up)
	for _, id := range g.Missing {
		if slices.Contains(votesIn[id], g.ID) {
			all++
		}
	}
	return up, all/2 + 1
}

// needsVote reports whether the voters that answered are a bare majority that includes node.
func needsVote(g admin.GroupInfo, node string, votesIn map[string][]uint32) bool {
	up, quorum := votersOf(g, votesIn)
	return slices.Contains(up, node) && len(up) == quorum
}

// needsRelay reports whether the other voters are a quorum, but none reaches one without the relayed links.
func needsRelay(g admin.GroupInfo, node string, votesIn map[string][]uint32, relayed []admin.LinkInfo) bool {
	up, quorum := votersOf(g, votesIn)
	up = slices.DeleteFunc(up, func(v string) bool { return v == node })
	couldLead := func(leader string) bool {
		reached := slices.DeleteFunc(slices.Clone(up), func(v string) bool {
			return slices.ContainsFunc(relayed, func(l admin.LinkInfo) bool {
				return l.From == leader && l.To == v || l.From == v && l.To == leader
			})
		})
		return len(reached) >= quorum
	}
	return len(up) >= quorum && !slices.ContainsFunc(up, couldLead)
}

// revokeLosses describes what revoking a node would destroy.
func revokeLosses(node string, stopped, split []uint32, files admin.FileStatusInfo) (losses []string) {
	groups := func(ids []uint32) string {
		return fmt.Sprintf("%s (%s)", count(len(ids), "group"), strings.Trim(fmt.Sprint(ids), "[]"))
	}
	if len(stopped) > 0 {
		losses = append(losses, groups(stopped)+" would have no quorum without it")
	}
	if len(split) > 0 {
		losses = append(losses, "it is the relay through which the voters of "+groups(split)+" have a quorum")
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
