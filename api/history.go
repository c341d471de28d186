package api

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/wire"
)

// defaultPage is how many messages a page has if its size is not said.
const defaultPage = 50

// A token of a page of messages is one of these, and a seq.
const (
	older = "before:"
	newer = "after:"
)

func (service) ListMessages(ctx context.Context, r *apiv1.ListMessagesRequest) (*apiv1.ListMessagesResponse, error) {
	h := &wire.History{Room: r.Room, User: r.ActAs, Thread: r.Thread, Limit: min(cmp.Or(r.PageSize, defaultPage), wire.PageEvents), Linearizable: !r.Nearest, Folded: true}
	if err := goOn(h, r.PageToken); err != nil {
		return nil, err
	}
	page, err := pageOf(ctx, h, r)
	if err != nil {
		return nil, err
	}
	answer := &apiv1.ListMessagesResponse{NewerPageToken: fmt.Sprint(newer, page.LastSeq)}
	answer.Stale = h.Linearizable && page.Stale
	if page.FirstSeq > page.CutSeq+1 {
		answer.OlderPageToken = fmt.Sprint(older, page.FirstSeq)
	}
	for _, e := range page.Events {
		answer.Messages = append(answer.Messages, messageOf(r.Room, e))
	}
	return answer, nil
}

// goOn has h begin where a token says.
func goOn(h *wire.History, token string) (err error) {
	before, isOlder := strings.CutPrefix(token, older)
	after, isNewer := strings.CutPrefix(token, newer)
	switch {
	case token == "":
		h.Newest = true
	case isOlder:
		h.Newest = true
		h.BeforeSeq, err = strconv.ParseUint(before, 10, 64)
	case isNewer:
		h.AfterSeq, err = strconv.ParseUint(after, 10, 64)
	}
	if err != nil || token != "" && !isOlder && !isNewer {
		return errPage(token)
	}
	return nil
}

func errPage(token string) error {
	return wire.Errorf(wire.CodeBadRequest, "invalid page_token %q: use a token that this list returned", token)
}

// history reads a page of a room that exists. If an uplink is cut, it reads the copy on this side.
func history(ctx context.Context, h *wire.History) (*wire.Page, error) {
	page, err := exactHistory(ctx, h)
	if err != nil && h.Linearizable && wire.AsError(err).OfflineSite != "" {
		local := proto.CloneOf(h)
		local.Linearizable = false
		if page, failed := exactHistory(ctx, local); failed == nil { // a copy cannot tell that a room does not exist
			page.Stale = true
			return page, nil
		}
	}
	return page, err
}

// exactHistory is history without the fallback.
func exactHistory(ctx context.Context, h *wire.History) (*wire.Page, error) {
	answer, err := ask(ctx, &wire.Frame{Body: &wire.Frame_History{History: h}})
	if err != nil {
		return nil, err
	}
	page := answer.GetPage()
	if page.GetHeadSeq() == 0 {
		return nil, wire.Errorf(wire.CodeNotFound, "room %s does not exist", h.Room)
	}
	return page, nil
}

func messageOf(room string, e *wire.Event) *apiv1.Message {
	m := &apiv1.Message{
		Room: room, Seq: e.Seq, MessageId: e.MsgId, Time: timeOf(e.TsMs), User: e.User, Kind: apiv1.Kind(e.Kind),
		Type: e.Type, Content: e.Content, ClientMsgId: e.ClientMsgId, Gone: len(e.Removed) > 0,
	}
	if d := e.Detail; d != nil {
		m.ReplyTo, m.Thread, m.AlsoInRoom, m.Silent, m.TtlS = d.ReplyTo, d.Thread, d.AlsoInRoom, d.Silent, d.TtlS
		m.Subject, m.Role, m.TargetSeq = d.Subject, apiv1.Role(d.Role), d.TargetSeq
		m.Until, m.Undo, m.UptoSeq = timeOf(d.UntilMs), d.Undo, d.UptoSeq
		m.Stream, m.Users = streamInfoOf(d.Stream), d.Users
		m.Metadata, m.Attachments, m.Forward = metadataOf(d.Metadata), attachmentsOf(d.Attachments), forwardOf(d.Forward)
		if m.Setting = d.Key; e.Kind == wire.Kind_KIND_REACT {
			m.Setting, m.Reaction = "", d.Key
		}
		if is := d.Mentions; is != nil {
			m.Mentions = &apiv1.Mentions{Users: is.Users, Everyone: apiv1.Role(is.Everyone), Here: is.Here}
		}
	}
	if f := e.Fold; f != nil {
		m.Edited, m.Pinned, m.Gone, m.Replies = timeOf(f.EditedMs), f.PinnedBy != 0, m.Gone || f.Gone, f.Replies
		m.RootUnavailable = f.RootUnavailable
		if m.Stream != nil { // its edits only wrote it
			m.Edited = nil
		}
		for _, r := range f.Reactions {
			m.Reactions = append(m.Reactions, &apiv1.Reaction{Reaction: r.Key, Count: r.Count})
		}
	}
	return m
}

// pageOf reads the page that a request names.
func pageOf(ctx context.Context, h *wire.History, r *apiv1.ListMessagesRequest) (_ *wire.Page, err error) {
	seq := r.AroundSeq
	switch {
	case seq == 0 && r.AroundTime == nil:
		return history(ctx, h)
	case r.PageToken != "" || seq > 0 && r.AroundTime != nil:
		return nil, wire.Errorf(wire.CodeBadRequest, "set only one of page_token, around_seq and around_time")
	case seq == 0:
		seq, err = seqAt(ctx, r.Room, millis(r.AroundTime))
	}
	if err != nil {
		return nil, err
	}
	return around(ctx, h, seq)
}

// around reads a page that has the event of a seq in its middle.
func around(ctx context.Context, h *wire.History, seq uint64) (*wire.Page, error) {
	before, after := proto.CloneOf(h), proto.CloneOf(h)
	before.Newest, before.BeforeSeq, before.Limit = true, seq+1, (h.Limit+1)/2
	page, err := history(ctx, before)
	if err != nil || h.Limit == 1 {
		return page, err
	}
	after.Newest, after.AfterSeq, after.Limit = false, page.LastSeq, h.Limit/2
	next, err := history(ctx, after)
	if err != nil {
		return nil, err
	}
	page.Events, page.LastSeq = append(page.Events, next.Events...), next.LastSeq
	page.Stale = page.Stale || next.Stale
	return page, nil
}

// seqAt returns the first event of a room that is of a time or later, or the last one.
func seqAt(ctx context.Context, room string, ms int64) (uint64, error) {
	page, err := history(ctx, &wire.History{Room: room, FromMs: max(1, ms), Limit: 1, Linearizable: true})
	if err != nil || len(page.Events) == 0 {
		return page.GetHeadSeq(), err
	}
	return page.Events[0].Seq, nil
}
