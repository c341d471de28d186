package api

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func (service) DisconnectUser(ctx context.Context, r *apiv1.DisconnectUserRequest) (*apiv1.DisconnectUserResponse, error) {
	is, err := query(ctx, admin.DisconnectUser, admin.ConnectionsArgs{User: r.User})
	return &apiv1.DisconnectUserResponse{Sessions: uint32(is.Sessions), Done: is.Done}, err
}

func (service) EraseUser(ctx context.Context, r *apiv1.EraseUserRequest) (*apiv1.EraseUserResponse, error) {
	is, err := query(ctx, admin.ForgetUser, admin.ForgetUserArgs{User: r.User})
	return &apiv1.EraseUserResponse{Done: is.Done, HeldRooms: is.Held, DeletedRooms: is.Leaving, Continues: is.Continues}, err
}

func (service) GetPresence(ctx context.Context, r *apiv1.GetPresenceRequest) (*apiv1.Presence, error) {
	connections, err := query(ctx, admin.UserOnline, admin.ConnectionsArgs{User: r.User})
	if err != nil {
		return nil, err
	}
	is := &apiv1.Presence{Connections: uint32(connections)}
	inbox, err := history(ctx, &wire.History{Room: room.InboxID(r.User), Limit: 1, Derived: true})
	if wire.Code(err) == wire.CodeNotFound { // the user was never there
		return is, nil
	}
	is.LastSeen, is.Hidden = timeOf(inbox.GetSeen().GetLastMs()), inbox.GetSeen().GetHidden()
	is.RoomsOnly = inbox.GetSeen().GetRoomsOnly()
	return is, err
}

func (service) HidePresence(ctx context.Context, r *apiv1.HidePresenceRequest) (*apiv1.Ack, error) {
	by := room.SeenByNobody
	switch {
	case r.Undo && r.RoomsOnly:
		return nil, wire.Errorf(wire.CodeBadRequest, "HidePresence takes either undo or rooms_only, not both")
	case r.Undo:
		by = room.SeenByEveryone
	case r.RoomsOnly:
		by = room.SeenByRooms
	}
	return change(ctx, &wire.Publish{
		Room: room.InboxID(r.User), Kind: wire.Kind_KIND_SEEN, ActAs: r.User, ClientMsgId: r.ClientMsgId, Detail: &wire.Detail{Key: by},
	})
}

// A page of an export ends after so many messages, or when so much time has passed.
const (
	exportMessages = 500
	exportWithin   = Within / 2
)

func (service) ExportUser(ctx context.Context, r *apiv1.ExportUserRequest) (*apiv1.ExportUserResponse, error) {
	e := export{user: r.User, until: time.Now().Add(exportWithin), page: new(apiv1.ExportUserResponse)}
	seq, room, ok := strings.Cut(r.PageToken, "/")
	after, err := strconv.ParseUint(seq, 10, 64)
	if r.PageToken != "" && (!ok || err != nil) {
		return nil, errPage(r.PageToken)
	}
	if missing, err := missingGroups(ctx); err != nil || len(missing) > 0 {
		return nil, cmp.Or(err, error(wire.Errorf(wire.CodeUnavailable, "no replica of groups %v is reachable", missing)))
	}
	if after > 0 { // in the midst of a room
		if err := e.room(ctx, room, after, nil); err != nil || e.page.NextPageToken != "" {
			return e.page, err
		}
	}
	for {
		rooms, err := query(ctx, admin.InvolvedRooms, admin.InvolvedRoomsArgs{User: r.User, After: room})
		if err != nil || len(rooms) == 0 {
			return e.page, err
		}
		for _, is := range rooms {
			if room = is.Room; strings.HasPrefix(room, inboxes) {
				room = max(room, lastInbox)
			} else if err := e.room(ctx, room, 0, is.Gaps); err != nil || e.page.NextPageToken != "" {
				return e.page, err
			}
		}
	}
}

// export gathers a page of what a user has said and done.
type export struct {
	user  string
	until time.Time
	page  *apiv1.ExportUserResponse
}

// room adds what there is of the user in a room after a seq. If the page is full it says where
// the next one begins.
func (e *export) room(ctx context.Context, room string, after uint64, gaps admin.Gaps) error {
	for {
		after = gaps.Skip(after)
		p, err := exactHistory(ctx, &wire.History{Room: room, AfterSeq: after, Linearizable: true})
		if code := wire.Code(err); code == wire.CodeNotFound || code == wire.CodeDeleted {
			return nil // it is not for the caller any more
		}
		if err != nil {
			return err
		}
		for _, is := range p.Events {
			after = is.Seq
			if slices.Contains(is.GetDetail().GetUsers(), e.user) { // without the others who were added
				is.User, is.Detail.Users = e.user, nil
			}
			if is.User == e.user || is.GetDetail().GetSubject() == e.user && is.Kind > wire.Kind_KIND_EDIT { // else it would say who has reported them
				e.page.Messages = append(e.page.Messages, messageOf(room, is))
			}
		}
		full := len(e.page.Messages) >= exportMessages || time.Now().After(e.until)
		if !p.HasMore && !full {
			return nil
		}
		if full {
			e.page.NextPageToken = fmt.Sprintf("%d/%s", after, room)
			return nil
		}
	}
}
