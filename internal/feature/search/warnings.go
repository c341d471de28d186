package search

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/feature/search/fulltext"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

const (
	// maxNoteBytes limits the JSON of a page's exclusions, and that of its warnings.
	maxNoteBytes = 1200
	// maxProbes limits the users for whom a search without hits checks whether they occur at all.
	maxProbes = 2
)

// The codes of admin.SearchWarning.
const (
	warnContradiction = "contradiction"
	warnUnknownRoom   = "unknown_room"
	warnUnknownUser   = "unknown_user"
	warnOlderNode     = "older_node"
)

// explain adds to a result what its query excludes, and which parts cannot match.
func (pg *page) explain(ctx context.Context, p relay.Peer, a admin.SearchMessagesArgs, result *admin.SearchPage) {
	var warnings []admin.SearchWarning
	for _, part := range pg.query.Parts {
		if code, reason := pg.whyNoMatch(part, a.Room); code != "" {
			warnings = append(warnings, admin.SearchWarning{Filter: fmt.Sprintf("%.150s", part.Text), Code: code, Message: reason})
		}
	}
	if len(warnings) == 0 && a.Room != "" {
		if code, reason := pg.whyNoMatch(fulltext.Part{Filter: "in", Values: []string{a.Room}}, a.Room); code != "" {
			warnings = append(warnings, admin.SearchWarning{Filter: "in:" + a.Room, Code: code, Message: reason})
		}
	}
	if len(warnings) == 0 && pg.foundNothing() {
		warnings = pg.unknownUsers(ctx, p, a)
	}
	result.Excluded = query.FitWithin(pg.query.Excluded(), new(maxNoteBytes))
	result.Warnings = query.FitWithin(append(warnings, pg.missedMentions()...), new(maxNoteBytes))
}

// missedMentions returns one warning if words of the query may name users who were not found.
func (pg *page) missedMentions() []admin.SearchWarning {
	var words []string
	for _, part := range pg.query.Parts {
		if part.Filter == "" && slices.Contains(pg.unsureWords, part.Name) {
			words = append(words, part.Text)
		}
	}
	if len(words) == 0 {
		return nil
	}
	return []admin.SearchWarning{{
		Filter: fmt.Sprintf("%.150s", strings.Join(words, " ")), Code: warnUnknownUser,
		Message: "if this is a name, some mentions of it may be missed: put the full name in quotes, or search again later",
	}}
}

// whyNoMatch returns the warning about a part, if any. only is the room to which the caller has
// restricted the search, or "". A room that the caller may not read is like one that does not exist.
func (pg *page) whyNoMatch(part fulltext.Part, only string) (code, reason string) {
	q := pg.query
	older := slices.ContainsFunc(pg.results, func(r peerop.SearchResult) bool { return r.Syntax < fulltext.Syntax })
	allowed := func(name string) bool {
		return (only == "" || name == only) && q.AllowsRoom(name, len(room.Parties(name)) > 0)
	}
	switch {
	case q.Contradicts(part):
		return warnContradiction, "the query also excludes this"
	case part.IsDate() && q.Since >= q.Until:
		return warnContradiction, "the query's dates leave no day: before: and after: exclude the day that they name"
	case part.IsDate() && part.Filter != "before" && q.Since > pg.s.cfg.Cluster.Now().UnixMilli():
		return warnContradiction, "the query's first day has not begun: after: excludes the day that it names"
	case older && part.Extended:
		return warnOlderNode, "some rooms were searched by a node of an earlier release, which does not support this form"
	case part.Filter != "" && slices.Contains(pg.unsureNames, part.Name):
		return warnUnknownUser, "some users with this name may be missing: give the full name, or search again later"
	case part.Filter != "in" || part.Negated:
	case !slices.ContainsFunc(part.Values, allowed):
		return warnContradiction, "the rest of the search excludes this room"
	case !older && !slices.ContainsFunc(part.Values, pg.searched) && !slices.ContainsFunc(part.Values, pg.missed):
		return warnUnknownRoom, "no room that you can read has this ID: use the ID, not the title"
	}
	return "", ""
}

// searched reports whether a named room exists, and the caller may read it.
func (pg *page) searched(name string) bool {
	return slices.ContainsFunc(pg.results, func(r peerop.SearchResult) bool { return slices.Contains(r.Readable, name) })
}

// missed reports whether a room was out of reach.
func (pg *page) missed(name string) bool {
	return slices.ContainsFunc(pg.sortedGaps(), func(gap admin.SearchGap) bool { return gap.Room == name })
}

// dropUnmeantGaps forgets that one reading of in:#room was out of reach, if the other has been found.
func (pg *page) dropUnmeantGaps() {
	for _, part := range pg.query.Parts {
		if part.Filter == "in" && slices.ContainsFunc(part.Values, pg.searched) {
			maps.DeleteFunc(pg.gaps, func(gap admin.SearchGap, _ error) bool {
				return slices.Contains(part.Values, gap.Room) && !pg.searched(gap.Room)
			})
		}
	}
}

// foundNothing reports whether all rooms have been searched to their beginning without a hit.
func (pg *page) foundNothing() bool {
	return len(pg.gaps) == 0 && !pg.roomsLimited && !slices.ContainsFunc(pg.results, func(r peerop.SearchResult) bool {
		return len(r.Hits) > 0 || r.Reached != nil || r.ListedUpto != ""
	})
}

// unknownUsers searches for each from: and mentions: alone. Users need not be registered, and
// this reveals nothing that the caller could not search for.
func (pg *page) unknownUsers(ctx context.Context, p relay.Peer, a admin.SearchMessagesArgs) (warnings []admin.SearchWarning) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	reasons := map[string]string{"from": "is from", "mentions": "mentions"}
	users := slices.DeleteFunc(slices.Clone(pg.query.Parts), func(part fulltext.Part) bool { return part.Negated || reasons[part.Filter] == "" })
	for _, part := range users[:min(len(users), maxProbes)] {
		a.Query, a.Cursor, a.Limit = part.Text, "", 1
		probe, err := pg.s.newPage(p, a)
		if err != nil {
			continue
		}
		if probe.named = pg.named; probe.gather(ctx) == nil && probe.foundNothing() {
			warnings = append(warnings, admin.SearchWarning{
				Filter: fmt.Sprintf("%.150s", part.Text), Code: warnUnknownUser,
				Message: "no message in the searched rooms " + reasons[part.Filter] + unknownUser(part),
			})
		}
	}
	return warnings
}

func unknownUser(part fulltext.Part) string {
	if part.Name != "" {
		return " a user with this name or ID"
	}
	return " a user with this ID: IDs are case-sensitive, and a display name needs an @ before it"
}
