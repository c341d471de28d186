package api

import (
	"context"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/search/fulltext"
	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/wire"
)

func (service) SearchMessages(ctx context.Context, r *apiv1.SearchMessagesRequest) (*apiv1.SearchMessagesResponse, error) {
	page, err := query(ctx, admin.SearchMessages, admin.SearchMessagesArgs{
		Query: searchQuery(r), Room: r.Room, Limit: r.PageSize, Cursor: r.PageToken, TimeZone: r.TimeZone, User: r.ActAs, Linearizable: !r.Nearest,
	})
	if err != nil {
		return nil, err
	}
	response := &apiv1.SearchMessagesResponse{NextPageToken: page.Cursor, MoreUnreachable: uint32(page.MoreUnreachable), RoomsLimited: page.RoomsLimited}
	for _, hit := range page.Hits {
		e, err := wire.DecodeEvent(hit.Event)
		if err != nil {
			return nil, err
		}
		found := &apiv1.MessageHit{Message: messageOf(hit.Room, e), Truncated: hit.Truncated}
		for _, h := range hit.Highlights {
			found.Highlights = append(found.Highlights, &apiv1.Highlight{Field: h.Field, Index: uint32(h.Index), Start: uint32(h.Start), End: uint32(h.End)})
		}
		response.Hits = append(response.Hits, found)
	}
	for _, gap := range page.Unreachable {
		response.Unreachable = append(response.Unreachable, &apiv1.SearchGap{Room: gap.Room, Group: gap.Group, Code: gap.Code})
	}
	response.Excluded = page.Excluded
	for _, w := range page.Warnings {
		response.Warnings = append(response.Warnings, &apiv1.SearchWarning{Filter: w.Filter, Code: w.Code, Message: w.Message})
	}
	return response, nil
}

// searchQuery returns a request's query with its filter fields. These come first, where
// an unclosed quote in the query cannot affect them.
func searchQuery(r *apiv1.SearchMessagesRequest) string {
	var b strings.Builder
	add := func(filter string, values ...string) {
		for _, value := range values {
			b.WriteString(filter + fulltext.Quote(value) + " ")
		}
	}
	add("from:", r.Senders...)
	add("mentions:", r.Mentions...)
	add("has:", r.Has...)
	add("is:", r.Is...)
	if r.After != "" {
		add("after:", r.After)
	}
	if r.Before != "" {
		add("before:", r.Before)
	}
	return b.String() + r.Query
}
