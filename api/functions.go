package api

import (
	"context"
	"slices"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/wire"
)

func (service) ListFunctions(ctx context.Context, r *apiv1.ListFunctionsRequest) (*apiv1.ListFunctionsResponse, error) {
	page, err := query(ctx, admin.Functions, admin.FunctionsArgs{App: r.App, After: r.PageToken})
	response := new(apiv1.ListFunctionsResponse)
	for _, f := range page.Functions {
		response.Functions = append(response.Functions, functionMessage(f))
		if page.More {
			response.NextPageToken = f.Name
		}
	}
	return response, err
}

func (service) GetFunction(ctx context.Context, r *apiv1.GetFunctionRequest) (*apiv1.Function, error) {
	info, err := query(ctx, admin.ShowFunction, admin.FunctionArgs{App: r.App, Name: r.Name})
	return functionMessage(info), err
}

func (service) UploadFunction(ctx context.Context, r *apiv1.UploadFunctionRequest) (*apiv1.UploadFunctionResponse, error) {
	chunk := admin.FunctionChunk{Upload: r.UploadId, Size: int(r.Size), Offset: int(r.Offset), Data: r.Data}
	upload, err := query(ctx, admin.UploadFunction, admin.UploadFunctionArgs{App: r.App, Chunk: chunk})
	return &apiv1.UploadFunctionResponse{UploadId: upload.ID, Received: uint32(upload.Received)}, err
}

func (service) DeployFunction(ctx context.Context, r *apiv1.DeployFunctionRequest) (*apiv1.DeployFunctionResponse, error) {
	spec := admin.FunctionSpec{
		Filename: r.Filename, Source: []byte(r.Source), Upload: r.UploadId, Hosts: r.Hosts, Rooms: r.Rooms, FailClosed: r.FailClosed, Secrets: map[string]string{},
		FailOpen: r.FailOpen, FailOpenAtSites: r.FailOpenAtSites,
	}
	for _, secret := range r.Secrets {
		if _, twice := spec.Secrets[secret.Name]; twice {
			return nil, wire.Errorf(wire.CodeBadRequest, "the secret %.80q is listed twice", secret.Name)
		}
		spec.Secrets[secret.Name] = secret.Value
	}
	d, err := query(ctx, admin.DeployFunction, admin.DeployFunctionArgs{App: r.App, Name: r.Name, Spec: spec})
	if err != nil || d.Running {
		return &apiv1.DeployFunctionResponse{Running: true}, err
	}
	return &apiv1.DeployFunctionResponse{Unchanged: d.Unchanged, Function: functionMessage(d.Function), Warnings: d.Warnings}, nil
}

func (service) RollbackFunction(ctx context.Context, r *apiv1.RollbackFunctionRequest) (*apiv1.Function, error) {
	args := admin.RollbackFunctionArgs{App: r.App, Name: r.Name, Version: r.Version}
	if r.LastLive && r.Version != 0 {
		return nil, wire.Errorf(wire.CodeBadRequest, "give either version or last_live, not both")
	}
	if args.Version == 0 { // query may repeat the operation, which must not go back twice
		info, err := query(ctx, admin.ShowFunction, admin.FunctionArgs{App: r.App, Name: r.Name})
		if err != nil {
			return nil, err
		}
		if r.LastLive {
			if args.Version, err = info.LastLive(); err != nil {
				return nil, err
			}
		} else if i := slices.IndexFunc(info.Versions, func(v admin.FunctionVersion) bool { return v.Version < info.Version }); i >= 0 {
			args.Version = info.Versions[i].Version
		}
	}
	info, err := query(ctx, admin.RollbackFunction, args)
	return functionMessage(info), err
}

func (service) DeleteFunction(ctx context.Context, r *apiv1.DeleteFunctionRequest) (*apiv1.Function, error) {
	info, err := query(ctx, admin.DeleteFunction, admin.FunctionArgs{App: r.App, Name: r.Name})
	return functionMessage(info), err
}

func (service) SetFunctionSecret(ctx context.Context, r *apiv1.SetFunctionSecretRequest) (*apiv1.Function, error) {
	info, err := query(ctx, admin.PutFunctionSecret, admin.PutFunctionSecretArgs{App: r.App, Name: r.Name, Secret: r.Secret, Value: r.Value})
	return functionMessage(info), err
}

func (service) DeleteFunctionSecret(ctx context.Context, r *apiv1.DeleteFunctionSecretRequest) (*apiv1.Function, error) {
	info, err := query(ctx, admin.DeleteFunctionSecret, admin.DeleteFunctionSecretArgs{App: r.App, Name: r.Name, Secret: r.Secret})
	return functionMessage(info), err
}

func (service) CallFunction(ctx context.Context, r *apiv1.CallFunctionRequest) (*apiv1.CallFunctionResponse, error) {
	result, err := query(ctx, admin.CallFunction, admin.CallFunctionArgs{Room: r.Room, Name: r.Name, ID: idOf(ctx, r.ClientMsgId), Input: r.Input, User: r.ActAs})
	if result.Duplicate {
		ctx.Value(callKey{}).(*call).replayed.Store(true)
	}
	return &apiv1.CallFunctionResponse{Output: string(result.Output)}, err
}

func (service) ListFunctionLogs(ctx context.Context, r *apiv1.ListFunctionLogsRequest) (*apiv1.ListFunctionLogsResponse, error) {
	page, err := query(ctx, admin.FunctionLogs, admin.FunctionLogsArgs{App: r.App, Name: r.Name, After: r.Cursor})
	response := &apiv1.ListFunctionLogsResponse{Cursor: page.Cursor, More: page.More, Warning: page.Warning}
	for _, e := range page.Entries {
		response.Entries = append(response.Entries, &apiv1.FunctionLog{
			Time: timestamppb.New(e.Time), Node: e.Node, Function: e.Function, Version: e.Version, Trigger: e.Trigger, Room: e.Room, Level: e.Level, Text: e.Text,
		})
	}
	return response, err
}

func (service) ListFunctionFailures(ctx context.Context, r *apiv1.ListFunctionFailuresRequest) (*apiv1.ListFunctionFailuresResponse, error) {
	page, err := query(ctx, admin.FunctionFailures, admin.FunctionFailuresArgs{App: r.App, Name: r.Name, Room: r.Room, After: r.PageToken})
	response := &apiv1.ListFunctionFailuresResponse{NextPageToken: page.Cursor, Warning: page.Warning}
	for _, f := range page.Failures {
		response.Failures = append(response.Failures, &apiv1.FunctionFailure{
			Function: f.Function, Version: f.Version, Trigger: f.Trigger, Room: f.Room, Seq: f.Seq, Attempts: uint32(f.Attempts), Error: f.Error, Time: timestamppb.New(f.Time),
			LastSeq: f.LastSeq,
		})
	}
	return response, err
}

func (service) ReplayFunctionFailures(ctx context.Context, r *apiv1.ReplayFunctionFailuresRequest) (*apiv1.ReplayFunctionFailuresResponse, error) {
	n, err := query(ctx, admin.ReplayFunction, admin.ReplayFunctionArgs{App: r.App, Name: r.Name, Room: r.Room, Seq: r.EventSeq, Discard: r.Discard})
	return &apiv1.ReplayFunctionFailuresResponse{Replayed: uint32(n.Replayed), Failed: uint32(n.Failed), Discarded: uint32(n.Discarded), More: n.More}, err
}

func functionMessage(f admin.FunctionInfo) *apiv1.Function {
	m := &apiv1.Function{
		Name: f.Name, Version: f.Version, Kind: f.Kind, Filename: f.Filename, SourceSha256: f.SourceHash, Bytes: uint32(f.Bytes), Exports: f.Exports,
		Hosts: f.Hosts, Rooms: f.Rooms, FailClosed: f.FailClosed, Secrets: f.SecretNames, CreateTime: timestamppb.New(f.Created), DeployTime: timestamppb.New(f.Deployed),
		FailOpen: f.FailOpen, FailOpenAtSites: f.FailOpenAtSites,
	}
	for _, s := range f.Schedules {
		m.Schedules = append(m.Schedules, &apiv1.FunctionSchedule{Cron: s.Cron, Timezone: s.Timezone, Room: s.Room})
	}
	if t := f.Tool; t != nil {
		m.Tool = &apiv1.FunctionTool{Description: t.Description, Parameters: string(t.Parameters), ReadOnly: t.ReadOnly}
	}
	for _, v := range f.Versions {
		m.Versions = append(m.Versions, &apiv1.FunctionVersion{
			Version: v.Version, Filename: v.Filename, SourceSha256: v.SourceHash, Bytes: uint32(v.Bytes), DeployTime: timestamppb.New(v.Deployed), RolledBack: v.RolledBack,
		})
	}
	return m
}
