package mcpserver

import (
	"context"

	"github.com/starling-im/starling/api"
	"github.com/starling-im/starling/internal/gateway/apiv1"
)

type searchMessagesInput struct {
	Query     string `json:"query" jsonschema:"Words that must all occur, \"a phrase\", prefix*, -excluded, and the filters from:USER, mentions:USER, in:ROOM, has:link, has:file, is:pinned, is:thread, is:dm, is:mention, before:YYYY-MM-DD, after:YYYY-MM-DD (days in UTC)."`
	Limit     uint32 `json:"limit,omitempty" jsonschema:"The most messages to return: 20 by default, at most 100."`
	PageToken string `json:"page_token,omitempty" jsonschema:"The next_page_token of the previous page."`
	ActAs     string `json:"act_as,omitempty" jsonschema:"Searches with the rights of this user. Only for backend tokens."`
}

type searchMessagesOutput struct {
	Hits          []searchHit `json:"hits"`
	NextPageToken string      `json:"next_page_token,omitempty" jsonschema:"Set if the search is not finished, even if this page has no hits."`
	Incomplete    bool        `json:"incomplete,omitempty" jsonschema:"Some rooms could not be searched."`
	Excluded      []string    `json:"excluded,omitempty" jsonschema:"What the query excludes with a minus. Quote a word to search for its minus."`
	Warnings      []string    `json:"warnings,omitempty" jsonschema:"The parts of the query that cannot match, and why."`
}

type searchHit struct {
	Room string `json:"room"`
	message
}

func searchMessages(ctx context.Context, a Agent, in searchMessagesInput) (searchMessagesOutput, error) {
	page, err := api.Invoke(ctx, a.Caller, apiv1.Server.SearchMessages, &apiv1.SearchMessagesRequest{
		Query: in.Query, PageSize: in.Limit, PageToken: in.PageToken, ActAs: in.ActAs,
	})
	out := searchMessagesOutput{Hits: []searchHit{}, NextPageToken: page.GetNextPageToken(), Incomplete: len(page.GetUnreachable()) > 0 || page.GetRoomsLimited()}
	for _, hit := range page.GetHits() {
		out.Hits = append(out.Hits, searchHit{hit.Message.Room, messageOf(hit.Message)})
	}
	out.Excluded = page.GetExcluded()
	for _, w := range page.GetWarnings() {
		out.Warnings = append(out.Warnings, w.Filter+": "+w.Message)
	}
	return out, err
}
