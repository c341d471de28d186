package api

import (
	"context"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/gateway/apiv1"
)

func (service) MoveRoom(ctx context.Context, r *apiv1.MoveRoomRequest) (*apiv1.RoomMove, error) {
	return convert(ctx, admin.MoveRoom, admin.MoveRoomArgs{App: r.App, Room: r.Room, Region: r.Region, From: r.FromGroup}, func(m admin.RoomMove) *apiv1.RoomMove {
		return &apiv1.RoomMove{Moved: m.Moved, FromGroup: m.From, ToGroup: m.To, Region: m.Region, EventsCopied: m.Events, Events: m.Of, PausedMs: uint32(m.PausedMs)}
	})
}

func (service) GetRoomPlacement(ctx context.Context, r *apiv1.GetRoomPlacementRequest) (*apiv1.RoomPlacement, error) {
	return convert(ctx, admin.ExplainRoom, admin.RoomHomeArgs{App: r.App, Room: r.Room}, func(p admin.RoomPlan) *apiv1.RoomPlacement {
		return &apiv1.RoomPlacement{Reason: p.Reason, Group: groupPlan(p.Group)}
	})
}

func (service) GetRoomAdvice(ctx context.Context, r *apiv1.GetRoomAdviceRequest) (*apiv1.RoomAdvice, error) {
	advice, err := query(ctx, admin.AdviseRoom, admin.RoomHomeArgs{App: r.App, Room: r.Room})
	homes := convertAll(advice.Homes, func(h admin.HomeInfo) *apiv1.HomeEstimate {
		return &apiv1.HomeEstimate{
			Region: h.Region, SendP50Ms: h.SendP50, SendP95Ms: h.SendP95, DeliveryP50Ms: h.DeliveryP50, DeliveryP95Ms: h.DeliveryP95, Refused: h.Refused, First: h.First,
		}
	})
	return &apiv1.RoomAdvice{Region: advice.Region, MoveTo: advice.Move, Why: advice.Why, Homes: homes}, err
}

func (service) GetRoomPath(ctx context.Context, r *apiv1.GetRoomPathRequest) (*apiv1.RoomPath, error) {
	path, err := query(ctx, admin.Path, admin.PathArgs{App: r.App, Room: r.Room, Region: r.Region})
	hops := convertAll(path.Hops, func(h admin.HopInfo) *apiv1.RelayHop {
		return &apiv1.RelayHop{Node: h.Node, Region: h.Region, Upstream: h.Follows, RttMs: h.RTT, Subscribed: h.Followed, Why: h.Why}
	})
	return &apiv1.RoomPath{Group: path.Group, Hops: hops, RttMs: path.RTT, Incomplete: path.Incomplete}, err
}
