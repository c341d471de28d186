package api

import (
	"context"
	"encoding/json"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/wire"
)

// eventAt returns an event of a room as it happened.
func eventAt(ctx context.Context, room string, seq uint64) (*wire.Event, error) {
	if seq > 0 {
		page, err := history(ctx, &wire.History{Room: room, AfterSeq: seq - 1, Limit: 1, Linearizable: true})
		if err != nil {
			return nil, err
		}
		if len(page.Events) > 0 && page.Events[0].Seq == seq {
			return page.Events[0], nil
		}
		if page.Stale && seq > page.HeadSeq {
			return nil, &wire.Error{Code: wire.CodeUnavailable, Message: "the site is offline, and the copy of the room ends before this message"}
		}
	}
	return nil, errNoMessage(room, seq)
}

// headOf returns the seq of a room's last event.
func headOf(ctx context.Context, room string) (uint64, error) {
	page, err := history(ctx, &wire.History{Room: room, Limit: 1, Linearizable: true})
	if err == nil && page.HeadSeq == 0 {
		err = wire.Errorf(wire.CodeNotFound, "room %s does not exist", room)
	}
	return page.GetHeadSeq(), err
}

func errNoMessage(room string, seq uint64) error {
	return wire.Errorf(wire.CodeNotFound, "message %d not found in room %s", seq, room)
}

// standing returns a message as it stands now.
func standing(ctx context.Context, room string, seq uint64) (*wire.Event, error) {
	e, err := eventAt(ctx, room, seq)
	if err != nil {
		return nil, err
	}
	h := &wire.History{Room: room, AfterSeq: seq - 1, BeforeSeq: seq + 1, Linearizable: true, Folded: true}
	if e.Kind <= wire.Kind_KIND_ACTION {
		h.Thread = e.GetDetail().GetThread()
	}
	page, err := history(ctx, h)
	if err != nil {
		return nil, err
	}
	if len(page.Events) == 0 { // it changes another one
		return nil, errNoMessage(room, seq)
	}
	return page.Events[0], nil
}

func (service) GetMessage(ctx context.Context, r *apiv1.GetMessageRequest) (*apiv1.Message, error) {
	e, err := standing(ctx, r.Room, r.Seq)
	if err != nil {
		return nil, err
	}
	return messageOf(r.Room, e), nil
}

func (service) ListVersions(ctx context.Context, r *apiv1.ListVersionsRequest) (*apiv1.ListVersionsResponse, error) {
	e, err := standing(ctx, r.Room, r.Seq)
	if err != nil {
		return nil, err
	}
	var asks []*wire.Frame
	for _, seq := range append([]uint64{r.Seq}, e.GetFold().GetEdits()...) {
		asks = append(asks, &wire.Frame{Body: &wire.Frame_History{History: &wire.History{Room: r.Room, AfterSeq: seq - 1, Limit: 1, Linearizable: true}}})
	}
	list := new(apiv1.ListVersionsResponse)
	for _, is := range askAll(ctx, asks) {
		if is.err != nil {
			return nil, is.err
		}
		for _, version := range is.frame.GetPage().GetEvents() {
			list.Versions = append(list.Versions, messageOf(r.Room, version))
		}
	}
	return list, nil
}

// reactionsOfPage is how many reactions the query "rooms.reactions" returns at most.
const reactionsOfPage = 200

func (service) ListReactions(ctx context.Context, r *apiv1.ListReactionsRequest) (*apiv1.ListReactionsResponse, error) {
	args := admin.ReactionsArgs{Room: r.Room, Seq: r.Seq}
	if r.PageToken != "" {
		var last []string
		if json.Unmarshal([]byte(r.PageToken), &last) != nil || len(last) != 2 {
			return nil, errPage(r.PageToken)
		}
		args.After = last
	}
	page, size, err := queryPage(ctx, admin.Reactions, args)
	if err != nil {
		return nil, err
	}
	list := new(apiv1.ListReactionsResponse)
	for _, is := range page {
		list.Reactions = append(list.Reactions, &apiv1.UserReaction{User: is.User, Reaction: is.Reaction})
	}
	if n := len(page); more(n, reactionsOfPage, size) {
		last, err := json.Marshal([]string{page[n-1].User, page[n-1].Reaction})
		if err != nil {
			return nil, err
		}
		list.NextPageToken = string(last)
	}
	return list, nil
}
