package api

import (
	"context"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// peopleOfPage is how many users the query "rooms.show" returns at most.
const peopleOfPage = 200

// maxSeparateJoins is how many users a call adds with one event each. Clients that do not know
// merged joins name only the first user, which matters most in small groups.
const maxSeparateJoins = 10

func (service) ListMembers(ctx context.Context, r *apiv1.ListMembersRequest) (*apiv1.ListMembersResponse, error) {
	is, size, err := queryPage(ctx, admin.ShowRoom, admin.ShowRoomArgs{Room: r.Room, After: r.PageToken})
	if err != nil {
		return nil, err
	}
	page := new(apiv1.ListMembersResponse)
	for _, p := range is.People {
		page.Members = append(page.Members, &apiv1.Member{
			User: p.User, Role: apiv1.Role(apiv1.Role_value["ROLE_"+strings.ToUpper(p.Role)]), MutedUntil: timeOf(p.Muted),
			Metadata: metadataOf(string(p.Metadata)), FloorSeq: p.Floor,
		})
	}
	if n := len(is.People); is.More || more(n, peopleOfPage, size) {
		page.NextPageToken = is.People[n-1].User
	}
	return page, nil
}

func (service) AddMember(ctx context.Context, r *apiv1.AddMemberRequest) (*apiv1.Ack, error) {
	d, err := joinDetail(r.HistoryVisibility)
	if err != nil {
		return nil, err
	}
	return change(ctx, &wire.Publish{Room: r.Room, Kind: wire.Kind_KIND_JOIN, ActAs: r.User, ClientMsgId: r.ClientMsgId, Detail: d})
}

// joinDetail returns the detail of a join with a history visibility, which may be "".
func joinDetail(visibility string) (*wire.Detail, error) {
	v, err := room.ParseVisibility(visibility)
	if err != nil {
		return nil, wire.Errorf(wire.CodeBadRequest, "invalid history_visibility %.40q: must be all or joined", visibility)
	}
	return &wire.Detail{Visibility: wire.Visibility(v)}, nil
}

func (service) AddMembers(ctx context.Context, r *apiv1.AddMembersRequest) (*apiv1.AddMembersResponse, error) {
	if err := atMost(AddedMembers, len(r.Users), "users"); err != nil {
		return nil, err
	}
	d, err := joinDetail(r.HistoryVisibility)
	if err != nil {
		return nil, err
	}
	if i := slices.Index(r.Users, ""); i >= 0 {
		return nil, wire.Errorf(wire.CodeBadRequest, "user %d in the list is empty", i+1)
	}
	answer := new(apiv1.AddMembersResponse)
	for i, is := range addAll(ctx, r.Room, r.Users, idOf(ctx, r.ClientMsgId), d) {
		result := &apiv1.MemberResult{User: r.Users[i]}
		if is.err != nil {
			result.Error = errorOf(wire.AsError(is.err))
		} else {
			result.Ack = ackOf(is.frame.GetAck())
		}
		answer.Results = append(answer.Results, result)
	}
	return answer, nil
}

// addAll adds users to a room, and returns the result for each. Whoever is not covered by a merged join
// gets a join of their own, and so the exact answer of the room.
func addAll(ctx context.Context, name string, users []string, id string, d *wire.Detail) []answered {
	results, added := make([]answered, len(users)), addMerged(ctx, name, users, id, d)
	var requests []*wire.Frame
	var positions []int
	for i, user := range users {
		if results[i] = added[user]; results[i] == (answered{}) {
			requests, positions = append(requests, joining(name, user, id, d)), append(positions, i)
		}
	}
	if len(requests) > 0 {
		for i, is := range askAll(ctx, requests) {
			results[positions[i]] = is
		}
	}
	return results
}

// addMerged sends one join for many users, and returns the results of those whom it settles.
func addMerged(ctx context.Context, name string, users []string, id string, d *wire.Detail) map[string]answered {
	merged := &wire.Detail{Visibility: d.Visibility}
	for _, user := range users {
		if room.ValidateUser(user) == nil && !slices.Contains(merged.Users, user) {
			merged.Users = append(merged.Users, user)
		}
	}
	if len(merged.Users) <= maxSeparateJoins || d.SentMs != 0 {
		return nil
	}
	is := askAll(ctx, []*wire.Frame{joining(name, merged.Users[0], id, merged)})[0]
	if is.err != nil && !wire.AsError(is.err).Retryable { // for example, below feature level 8
		return nil
	}
	results := make(map[string]answered, len(merged.Users))
	for i, user := range merged.Users {
		if !slices.Contains(is.frame.GetAck().GetSkipped(), byte(i)) {
			results[user] = is
		}
	}
	return results
}

// joining has a user join a room.
func joining(room, user, id string, d *wire.Detail) *wire.Frame {
	return &wire.Frame{Body: &wire.Frame_Publish{Publish: &wire.Publish{Room: room, Kind: wire.Kind_KIND_JOIN, ActAs: user, ClientMsgId: id, Detail: d}}}
}

func (service) InviteMember(ctx context.Context, r *apiv1.InviteMemberRequest) (*apiv1.Ack, error) {
	return change(ctx, &wire.Publish{
		Room: r.Room, Kind: wire.Kind_KIND_INVITE, ActAs: r.ActAs, ClientMsgId: r.ClientMsgId, Detail: &wire.Detail{Subject: r.User},
	})
}

func (service) ListReaders(ctx context.Context, r *apiv1.ListReadersRequest) (*apiv1.ListReadersResponse, error) {
	readers, err := admin.AllReaders(r.Room, func(a admin.ReadersArgs) ([]admin.ReaderInfo, error) { return query(ctx, admin.Readers, a) })
	if err != nil {
		return nil, err
	}
	answer := new(apiv1.ListReadersResponse)
	for _, is := range readers {
		answer.Readers = append(answer.Readers, &apiv1.Reader{User: is.User, ReadSeq: is.Read, DeliveredSeq: is.Delivered, FloorSeq: is.Floor})
	}
	return answer, nil
}

func (service) RemoveMember(ctx context.Context, r *apiv1.RemoveMemberRequest) (*apiv1.Ack, error) {
	if r.User != "" && r.ActAs == r.User {
		return change(ctx, &wire.Publish{Room: r.Room, Kind: wire.Kind_KIND_LEAVE, ActAs: r.User, ClientMsgId: r.ClientMsgId})
	}
	return change(ctx, &wire.Publish{
		Room: r.Room, Kind: wire.Kind_KIND_KICK, ActAs: r.ActAs, ClientMsgId: r.ClientMsgId, Detail: &wire.Detail{Subject: r.User},
	})
}

func (service) SetRole(ctx context.Context, r *apiv1.SetRoleRequest) (*apiv1.Ack, error) {
	return change(ctx, &wire.Publish{
		Room: r.Room, Kind: wire.Kind_KIND_APPOINT, ActAs: r.ActAs, ClientMsgId: r.ClientMsgId,
		Detail: &wire.Detail{Subject: r.User, Role: wire.Role(r.Role)},
	})
}

func (service) MuteMember(ctx context.Context, r *apiv1.MuteMemberRequest) (*apiv1.Ack, error) {
	d := &wire.Detail{Subject: r.User}
	if r.Until != nil {
		if err := r.Until.CheckValid(); err != nil || r.Until.AsTime().UnixMilli() < 0 {
			return nil, wire.Errorf(wire.CodeBadRequest, `the "until" field is not a valid timestamp`)
		}
		d.UntilMs = r.Until.AsTime().UnixMilli()
	}
	return change(ctx, &wire.Publish{Room: r.Room, Kind: wire.Kind_KIND_MUTE, ActAs: r.ActAs, ClientMsgId: r.ClientMsgId, Detail: d})
}

func (service) BanMember(ctx context.Context, r *apiv1.BanMemberRequest) (*apiv1.Ack, error) {
	return change(ctx, &wire.Publish{
		Room: r.Room, Kind: wire.Kind_KIND_BAN, ActAs: r.ActAs, ClientMsgId: r.ClientMsgId, Detail: &wire.Detail{Subject: r.User, Undo: r.Undo},
	})
}
