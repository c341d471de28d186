package api

import (
	"context"
	"crypto/rand"
	"strconv"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/wire"
)

// pageNumber parses a page token that is a number of the given size.
func pageNumber(token string, bits int) (uint64, error) {
	n, err := strconv.ParseUint(token, 10, bits)
	if err != nil {
		return 0, wire.Errorf(wire.CodeBadRequest, "invalid page_token %.40q: use next_page_token of the previous response", token)
	}
	return n, nil
}

func groupDetails(g admin.GroupInfo) *apiv1.GroupDetails {
	return &apiv1.GroupDetails{
		Group: g.ID, Region: g.Region, Policy: &apiv1.GroupPolicy{Survive: g.Survive, Allow: g.Allow, Forbid: g.Forbid},
		Leader: g.Leader, Term: g.Term, Epoch: g.Epoch, Rooms: uint32(g.Rooms), Missing: g.Missing,
		Replicas: convertAll(g.Replicas, func(r admin.ReplicaInfo) *apiv1.Replica {
			return &apiv1.Replica{Node: r.Node, Region: r.Region, Voter: r.Voter, Applied: r.Applied}
		}),
	}
}

func groupPlan(p admin.GroupPlan) *apiv1.GroupPlan {
	return &apiv1.GroupPlan{
		Group: p.Group, Region: p.Region, Policy: &apiv1.GroupPolicy{Survive: p.Survive, Allow: p.Allow, Forbid: p.Forbid},
		Leader: p.Leader, Voters: p.Voters, Learners: p.Learners, WantVoters: p.WantVoters, WantLearners: p.WantLearners,
		Losses: p.Losses, UnderReplicated: p.UnderReplicated, Next: p.Next, Why: p.Why, Paused: p.Paused, Failure: p.Failed, Replacing: p.Replace,
	}
}

func (service) ListGroups(ctx context.Context, r *apiv1.ListGroupsRequest) (*apiv1.ListGroupsResponse, error) {
	var args admin.GroupsArgs
	if r.PageToken != "" {
		after, err := pageNumber(r.PageToken, 32)
		if err != nil {
			return nil, err
		}
		args.After = new(uint32(after))
	}
	groups, err := query(ctx, admin.Groups, args)
	if err != nil || len(groups) == 0 {
		return &apiv1.ListGroupsResponse{}, err
	}
	list, last := &apiv1.ListGroupsResponse{Groups: convertAll(groups, groupDetails)}, groups[len(groups)-1].ID
	rest, err := query(ctx, admin.Groups, admin.GroupsArgs{After: &last})
	if len(rest) > 0 {
		list.NextPageToken = strconv.FormatUint(uint64(last), 10)
	}
	return list, err
}

func (service) GetGroupPlan(ctx context.Context, r *apiv1.GetGroupPlanRequest) (*apiv1.GroupPlan, error) {
	return convert(ctx, admin.ExplainGroup, admin.GroupPlanArgs{Group: r.GetGroup()}, groupPlan)
}

func (service) MoveLeader(ctx context.Context, r *apiv1.MoveLeaderRequest) (*apiv1.GroupPlan, error) {
	return convert(ctx, admin.MoveLeader, admin.MoveLeaderArgs{Group: r.GetGroup(), Node: r.Node}, groupPlan)
}

func (service) ReplaceReplica(ctx context.Context, r *apiv1.ReplaceReplicaRequest) (*apiv1.GroupPlan, error) {
	return convert(ctx, admin.ReplaceReplica, admin.ReplaceReplicaArgs{Group: r.GetGroup(), Old: r.OldNode, New: r.NewNode}, groupPlan)
}

func (service) CancelReplacement(ctx context.Context, r *apiv1.CancelReplacementRequest) (*apiv1.GroupPlan, error) {
	return convert(ctx, admin.CancelReplacement, admin.GroupPlanArgs{Group: r.GetGroup()}, groupPlan)
}

func (service) SetReconciliation(ctx context.Context, r *apiv1.SetReconciliationRequest) (*apiv1.SetReconciliationResponse, error) {
	args := admin.ReconcileArgs{ID: rand.Text(), Action: "resume"}
	if r.Paused {
		args.Action = "pause"
	}
	_, err := query(ctx, admin.Reconcile, args)
	return &apiv1.SetReconciliationResponse{}, err
}

func (service) AddGroups(ctx context.Context, r *apiv1.AddGroupsRequest) (*apiv1.AddGroupsResponse, error) {
	added, err := query(ctx, admin.AddGroups, admin.AddGroupsArgs{
		ID: rand.Text(), Region: r.Region, Count: int(r.Count), Survive: r.Policy.GetSurvive(), Allow: r.Policy.GetAllow(), Forbid: r.Policy.GetForbid(),
	})
	return &apiv1.AddGroupsResponse{Groups: convertAll(added, func(g admin.AddedInfo) *apiv1.GroupPlan {
		return groupPlan(admin.GroupPlan{Group: g.ID, Region: g.Region, Survive: g.Survive, Allow: g.Allow, Forbid: g.Forbid, Voters: g.Voters, UnderReplicated: g.UnderReplicated})
	})}, err
}

func (service) SettlePlacement(ctx context.Context, _ *apiv1.SettlePlacementRequest) (*apiv1.SettlePlacementResponse, error) {
	progress, err := query(ctx, admin.SettlePlacement, admin.NoArgs{})
	return &apiv1.SettlePlacementResponse{Settled: progress.Settled, GroupsDone: uint32(progress.Groups), Groups: uint32(progress.Of)}, err
}

func (service) RecoverGroup(ctx context.Context, r *apiv1.RecoverGroupRequest) (*apiv1.RecoverGroupResponse, error) {
	args := admin.RecoverGroupArgs{Group: r.GetGroup()}
	if r.AcceptLoss {
		args.AcceptLoss = &admin.LossConsent{Survivor: r.Survivor, Epoch: r.Epoch}
	}
	return convert(ctx, admin.RecoverGroup, args, func(i admin.RecoverInfo) *apiv1.RecoverGroupResponse {
		return &apiv1.RecoverGroupResponse{
			Voters: i.Voters, Available: i.Here, Quorum: uint32(i.Needed), Survivor: i.Survivor.Node, Epoch: i.Epoch, Loss: i.Loss(), Recovered: i.Recovered,
		}
	})
}

func (service) ListRecoveredFiles(ctx context.Context, _ *apiv1.ListRecoveredFilesRequest) (*apiv1.ListRecoveredFilesResponse, error) {
	files, err := query(ctx, admin.RecoveredFiles, admin.NoArgs{})
	return &apiv1.ListRecoveredFilesResponse{Files: convertAll(files, func(f admin.RecoveredInfo) *apiv1.RecoveredFile {
		return &apiv1.RecoveredFile{Node: f.Node, Group: f.Group, Epoch: f.Epoch, Rooms: uint32(f.Rooms), Events: uint32(f.Events), File: f.File}
	})}, err
}

func (service) PurgeGroup(ctx context.Context, r *apiv1.PurgeGroupRequest) (*apiv1.PurgeGroupResponse, error) {
	ordered, err := query(ctx, admin.Scrub, admin.ScrubArgs{Group: r.GetGroup()})
	return &apiv1.PurgeGroupResponse{Purge: ordered.Scrub}, err
}

func (service) ListPurges(ctx context.Context, _ *apiv1.ListPurgesRequest) (*apiv1.ListPurgesResponse, error) {
	replicas, err := query(ctx, admin.ScrubProgress, admin.NoArgs{})
	return &apiv1.ListPurgesResponse{Replicas: convertAll(replicas, func(r admin.ScrubbedInfo) *apiv1.ReplicaPurge {
		return &apiv1.ReplicaPurge{Group: r.Group, Node: r.Node, Done: r.Done, Wanted: r.Wanted}
	})}, err
}
