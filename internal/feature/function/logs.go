package function

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/feature/function/logbuffer"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// pageBytes limits the rows of one answer. A node sends more, so that the caller sees if some are left.
	pageBytes = 40 << 10

	withheld = "(withheld: the room's content must not pass through the region of the node that was asked)"
)

func logEntry(s *Service, function string, version uint32, trigger, room, level, text string) admin.FunctionLog {
	return admin.FunctionLog{
		Time: s.cfg.Cluster.Now(), Node: s.cfg.Cluster.Node, Function: function, Version: version, Trigger: trigger, Room: room, Level: level, Text: cut(text, logbuffer.MaxLineBytes),
	}
}

// localLogs handles peerop.FunctionLogs.
func (s *Service) localLogs(_ context.Context, _ relay.Peer, a peerop.FunctionLogsArgs) ([]admin.FunctionLog, error) {
	entries := query.Fit(s.logs.After(a.App, a.Name, a.Cursor[s.cfg.Cluster.Node]))
	for i, e := range entries {
		if !s.mayShow(room.ID{App: a.App, Room: e.Room}, a.Region) {
			entries[i].Text = withheld
		}
	}
	return entries, nil
}

// mayShow reports whether text from a room may go to a node in a region.
func (s *Service) mayShow(id room.ID, region string) bool {
	return s.cfg.Cluster.AllowsTransit(id, s.cfg.Router.LikelyGroup(id), region)
}

// listLogs handles admin.FunctionLogs. Its cursor has a position for each node, so that clocks need not agree.
func (s *Service) listLogs(ctx context.Context, _ relay.Peer, a admin.FunctionLogsArgs) (page admin.FunctionLogPage, err error) {
	var positions map[string]int64
	if err := s.checkListing(ctx, a.App, a.Name, a.After, &positions); err != nil {
		return page, err
	}
	all, failed := query.GatherChecked(ctx, s.cfg.Registry, peerop.FunctionLogs, peerop.FunctionLogsArgs{App: a.App, Region: s.cfg.Cluster.Region, Cursor: positions, Name: a.Name})
	page.Warning = incomplete("nodes", s.silentNodes(a.App, failed))
	slices.SortStableFunc(all, func(a, b admin.FunctionLog) int { return a.Time.Compare(b.Time) })
	left := pageBytes
	page.Entries = append([]admin.FunctionLog{}, query.FitWithin(all, &left)...)
	next := map[string]int64{}
	for node, position := range positions {
		if _, isMember := s.cfg.Cluster.View().Member(node); isMember {
			next[node] = position
		}
	}
	for _, e := range page.Entries {
		next[e.Node] = e.Time.UnixNano()
	}
	page.Cursor, page.More = encodeCursor(next), len(page.Entries) < len(all)
	return page, nil
}

// checkListing checks the app and the optional function of a listing, and decodes its cursor.
func (s *Service) checkListing(ctx context.Context, app, function, cursor string, position any) error {
	if _, ok := s.cfg.Cluster.State().App(app); !ok {
		return cluster.NoApp(app)
	}
	if text, err := base64.RawURLEncoding.DecodeString(cursor); cursor != "" && (err != nil || json.Unmarshal(text, position) != nil) {
		return wire.Errorf(wire.CodeBadRequest, "invalid cursor %.40q: use the cursor of the previous page", cursor)
	}
	if function == "" {
		return nil
	}
	_, err := s.current(ctx, app, function)
	return err
}

func encodeCursor(position any) string {
	text, _ := json.Marshal(position) // strings and numbers
	return base64.RawURLEncoding.EncodeToString(text)
}
