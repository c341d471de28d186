package api

import (
	"cmp"
	"context"
	"time"

	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// threadRoomTimeout limits how long MarkThreadRead waits for the thread's room.
const threadRoomTimeout = time.Second

var errNoThread = wire.Errorf(wire.CodeBadRequest, "the request requires thread, the seq of the thread's root message")

func (service) ListThreads(ctx context.Context, r *apiv1.ListThreadsRequest) (*apiv1.ListThreadsResponse, error) {
	return readThreads(ctx, r.User, r.PageSize, &wire.ThreadSelection{Room: r.Room, Unread: r.Unread, PageToken: r.PageToken})
}

func (service) GetThread(ctx context.Context, r *apiv1.GetThreadRequest) (*apiv1.Thread, error) {
	if r.Thread == 0 {
		return nil, errNoThread
	}
	list, err := readThreads(ctx, r.User, 1, &wire.ThreadSelection{Room: r.Room, Thread: r.Thread})
	if err != nil || len(list.Threads) == 0 {
		return nil, cmp.Or(err, errNoMessage(r.Room, r.Thread))
	}
	return list.Threads[0], nil
}

func readThreads(ctx context.Context, user string, limit uint32, selection *wire.ThreadSelection) (*apiv1.ListThreadsResponse, error) {
	h := &wire.History{Room: room.InboxID(user), Limit: min(limit, wire.PageEvents), Linearizable: true, Threads: selection}
	answer, err := ask(ctx, &wire.Frame{Body: &wire.Frame_History{History: h}})
	if err != nil {
		return nil, err
	}
	page := answer.GetPage().GetThreads()
	list := &apiv1.ListThreadsResponse{NextPageToken: page.GetNextPageToken(), UnreadReplies: page.GetUnreadReplies(), UnreadThreads: page.GetUnreadThreads()}
	for _, t := range page.GetThreads() {
		list.Threads = append(list.Threads, &apiv1.Thread{
			Room: t.Room, Thread: t.Thread, Following: t.Following, UnreadReplies: t.UnreadReplies, ReadSeq: t.ReadSeq, LastSeq: t.LastSeq,
			LastTime: timeOf(t.LastMs), Root: threadPreview(t.Root), LastReply: threadPreview(t.LastReply), Replies: t.Replies,
		})
	}
	return list, nil
}

func threadPreview(g *wire.Glimpse) *apiv1.Message {
	if g == nil {
		return nil
	}
	return &apiv1.Message{Seq: g.Seq, User: g.User, Type: g.Type, Content: g.Preview, Time: timeOf(g.TsMs)}
}

func (service) FollowThread(ctx context.Context, r *apiv1.FollowThreadRequest) (*apiv1.Ack, error) {
	return followThread(ctx, r.User, r.Room, r.ClientMsgId, &wire.Detail{TargetSeq: r.Thread})
}

func (service) UnfollowThread(ctx context.Context, r *apiv1.UnfollowThreadRequest) (*apiv1.Ack, error) {
	return followThread(ctx, r.User, r.Room, r.ClientMsgId, &wire.Detail{TargetSeq: r.Thread, Undo: true})
}

func followThread(ctx context.Context, user, name, clientMsgID string, d *wire.Detail) (*apiv1.Ack, error) {
	if d.TargetSeq == 0 {
		return nil, errNoThread
	}
	return change(ctx, &wire.Publish{Room: name, Kind: wire.Kind_KIND_FOLLOW_THREAD, ActAs: user, ClientMsgId: clientMsgID, Detail: d})
}

// MarkThreadRead asks the room for its last seq, because the inbox may lag. It also works without
// an answer, so that no count is stuck while a room is unreachable or no longer readable.
func (service) MarkThreadRead(ctx context.Context, r *apiv1.MarkThreadReadRequest) (*apiv1.Ack, error) {
	if r.Thread == 0 {
		return nil, errNoThread
	}
	roomCtx, cancel := context.WithTimeout(ctx, threadRoomTimeout)
	defer cancel()
	head, err := headOf(roomCtx, r.Room)
	if seq := max(r.Thread, r.ReadSeq); err == nil && seq > head && r.ReadSeq > 0 {
		return nil, errNoMessage(r.Room, seq)
	}
	if r.Thread > head { // also a thread that a recovery has lost
		head = 0
	}
	state := &wire.ThreadState{Room: r.Room, Thread: r.Thread, ReadSeq: cmp.Or(r.ReadSeq, head)}
	return change(ctx, &wire.Publish{Room: room.InboxID(r.User), Kind: wire.Kind_KIND_READ_THREAD, ActAs: r.User, Detail: &wire.Detail{ThreadState: state}})
}
