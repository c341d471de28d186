package api

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/wire"
)

func (service) GetMesh(ctx context.Context, _ *apiv1.GetMeshRequest) (*apiv1.Mesh, error) {
	is, err := query(ctx, admin.ShowOverview, admin.NoArgs{})
	if err != nil {
		return nil, err
	}
	m := &apiv1.Mesh{Cut: is.Cut}
	for _, n := range is.Nodes {
		node := &apiv1.Node{Node: n.ID, Region: n.Region, State: n.State, Version: n.Version, Place: placeOf(n.Region)}
		if l := n.Load; l != nil {
			node.Load = &apiv1.Load{Started: timestamppb.New(time.UnixMilli(l.Since)), Sessions: uint32(l.Sessions), Sends: l.Sends, Deliveries: l.Deliveries,
				LocalSends: l.LocalSends, RemoteSends: l.RemoteSends}
		}
		m.Nodes = append(m.Nodes, node)
	}
	for _, g := range is.Groups {
		m.Groups = append(m.Groups, &apiv1.Group{
			Group: g.ID, Region: g.Region, Leader: g.Leader, Rooms: uint32(g.Rooms),
			Replicas: g.Replicas, Missing: g.Missing, QuorumRttMs: g.QuorumRTT,
		})
	}
	for _, l := range is.Links {
		m.Links = append(m.Links, &apiv1.Link{From: l.From, To: l.To, Path: l.Path, RttMs: l.RTT, SentBytes: l.Sent})
	}
	return m, nil
}

// placeOf is where a region is, nil if that is not known.
func placeOf(region string) *apiv1.Place {
	p, ok := geo.Pops().Place(region)
	if !ok {
		return nil
	}
	return &apiv1.Place{City: p.City, Lat: p.Lat, Lon: p.Lon}
}

func (service) ListTraces(ctx context.Context, r *apiv1.ListTracesRequest) (*apiv1.ListTracesResponse, error) {
	infos, err := query(ctx, admin.Traces, admin.TracesArgs{Room: r.Room, Seq: r.MessageSeq})
	if err != nil {
		return nil, err
	}
	list := &apiv1.ListTracesResponse{}
	for _, i := range infos {
		list.Messages = append(list.Messages, &apiv1.TracedMessage{
			Trace: i.Trace, App: i.App, Room: i.Room, Seq: i.Seq, User: i.User, ClientMsgId: i.Message, Node: i.Node, Time: timestamppb.New(time.UnixMicro(i.Arrived)),
		})
	}
	return list, nil
}

func (service) GetTrace(ctx context.Context, r *apiv1.GetTraceRequest) (*apiv1.GetTraceResponse, error) {
	hops, err := query(ctx, admin.Trace, admin.TraceArgs{Trace: r.Trace})
	if err != nil {
		return nil, err
	}
	if len(hops) == 0 {
		return nil, wire.Errorf(wire.CodeNotFound, "trace %s not found: nodes keep only their most recent traces, in memory", r.Trace)
	}
	way := &apiv1.GetTraceResponse{}
	for _, h := range hops {
		way.Hops = append(way.Hops, &apiv1.Hop{
			Node: h.Node, Region: h.Region, What: h.What, ClientMsgId: h.Message, Seq: h.Seq, From: h.From, To: h.To, User: h.User,
			ArrivedUs: uint64(h.Arrived), LeftUs: uint64(h.Left), QueuedUs: uint64(h.Queued), Via: h.Via,
		})
	}
	return way, nil
}
