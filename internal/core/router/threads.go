package router

import (
	"cmp"
	"context"
	"encoding/base64"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// The default and the largest number of threads in a page. Each costs reads of its room.
const defaultThreadPage, maxThreadPage = 25, 100

// RequireThreads returns an error below the feature level of followed threads.
func (rt *Router) RequireThreads() error {
	return rt.requireLifecycle("following threads, or sending a reply to the room too,")
}

// requireLifecycle returns an error below directory.LevelLifecycle. The error is final: an SDK
// would otherwise repeat the send until the upgrade, and hold back all later ones.
func (rt *Router) requireLifecycle(feature string) error {
	return rt.requireFinal(directory.LevelLifecycle, feature)
}

func (rt *Router) requireFinal(level directory.Level, feature string) error {
	if err := rt.cfg.Cluster.Require(level, feature); err != nil {
		e := wire.AsError(err)
		e.Retryable, e.RetryAfterMs = false, 0
		return e
	}
	return nil
}

// ThreadToken returns the page token that continues a list after t.
func ThreadToken(t *wire.ThreadState) string {
	return base64.RawURLEncoding.EncodeToString(t.Known().Position())
}

// ParseThreadToken returns the position in a ThreadToken, or nothing for the empty token.
func ParseThreadToken(token string) ([]byte, error) {
	position, err := base64.RawURLEncoding.DecodeString(token)
	if token != "" && (err != nil || len(position) <= len(new(room.ThreadState).Position())) {
		return nil, wire.Errorf(wire.CodeBadRequest, "invalid page_token %.100q: use a token that this list returned", token)
	}
	return position, nil
}

// readThreads returns the selected threads of an inbox, without previews. They have no text to decrypt.
func readThreads(r consensus.Reader, inbox room.ID, h *wire.History) *wire.ThreadPage {
	selection, limit := h.Threads, int(min(cmp.Or(h.Limit, defaultThreadPage), maxThreadPage))
	var threads []room.ThreadState
	if selection.Thread != 0 {
		t, _ := room.ThreadOf(r, replica.DecodeEvent, inbox, selection.Room, selection.Thread)
		threads = append(threads, t)
	} else if after, err := ParseThreadToken(selection.PageToken); err == nil { // the client's node reports the error
		threads = room.Threads(r, replica.DecodeEvent, inbox, room.ThreadRange{Room: selection.Room, Unread: selection.Unread, After: after, Limit: limit + 1})
	}
	total := room.ThreadCountsOf(r, inbox, selection.Room)
	page := &wire.ThreadPage{UnreadReplies: total.Replies, UnreadThreads: total.Threads}
	for i := range threads[:min(limit, len(threads))] {
		t := wire.ThreadStateOf(&threads[i], room.ThreadCountsOf(r, inbox, threads[i].Room))
		t.Unread, t.InRoom = nil, nil // large, and only the inbox needs them
		c, _ := room.ConversationOf(r, replica.DecodeEvent, inbox, t.Room)
		for _, seq := range [...]uint64{t.Thread, t.LastSeq} {
			if c.Hidden.Covers(seq) {
				t.Hidden = append(t.Hidden, seq)
			}
		}
		page.Threads = append(page.Threads, t)
	}
	if len(threads) > limit {
		page.NextPageToken = ThreadToken(page.Threads[limit-1])
	}
	return page
}

// addThreadCounts gives a folded page of an inbox the present counts of unread replies. The stored
// ones date from each conversation's last event.
func (rt *Router) addThreadCounts(page *wire.Page, r consensus.Reader, id room.ID, h *wire.History) {
	if private, _ := room.Private(id.Room, ""); !private {
		return
	}
	some := room.ThreadCountsOf(r, id, "").Threads > 0
	if some && h.Newest && h.BeforeSeq == 0 {
		page.UnreadReplies = room.ThreadBadge(r, replica.DecodeEvent, id, rt.cfg.Cluster.Now().UnixMilli())
	}
	for _, e := range page.Events {
		if c := e.Detail.GetConversation(); c != nil && e.Kind != wire.Kind_KIND_LATER && (some || c.UnreadThreads > 0) {
			n := room.ThreadCountsOf(r, id, c.Room)
			c.UnreadReplies, c.UnreadThreads = n.Replies, n.Threads
		}
	}
}

// ReadMessage returns a message of a thread, or of the timeline if thread is 0, as reader now sees
// it on a replica that has reached head. It returns nil if the message is deleted or hidden from them.
func (rt *Router) ReadMessage(ctx context.Context, id room.ID, reader string, thread, seq, head uint64) (*wire.Event, error) {
	h := &wire.History{User: reader, Folded: true, Thread: thread, AfterSeq: seq - 1, BeforeSeq: seq + 1, Limit: 1}
	page, err := rt.Read(ctx, id, h, wire.PageBytes)
	if err == nil && page.HeadSeq < head {
		h.Linearizable = true
		page, err = rt.Read(ctx, id, h, wire.PageBytes)
	}
	if err != nil || len(page.Events) == 0 || page.Events[0].GetFold().GetGone() {
		return nil, err
	}
	return page.Events[0], nil
}
