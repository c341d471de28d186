package function

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// logLife is how long a node keeps a log entry. Logs hold what users said.
	logLife = time.Hour
	// maxLineBytes limits an entry's text, maxAppLogBytes the entries of an app on a node, and
	// maxLoggedApps the apps that have entries there.
	maxLineBytes, maxAppLogBytes, maxLoggedApps = 2 << 10, 256 << 10, 256
	// logEntryBytes estimates the size of an entry without its text.
	logEntryBytes = 200
	// pageBytes limits the rows of one answer. A node sends more, so that the caller sees if some are left.
	pageBytes = 40 << 10

	withheld = "(withheld: the room's content must not pass through the region of the node that was asked)"
)

// logStore holds the recent log entries of a node, in memory only. The zero value is empty.
type logStore struct {
	mu   sync.Mutex
	apps map[string]*appLog
	last int64 // the time of the last entry; no two have the same
}

type appLog struct {
	entries []admin.FunctionLog
	bytes   int
	written int64
}

func logEntry(s *Service, function string, version uint32, trigger, room, level, text string) admin.FunctionLog {
	return admin.FunctionLog{
		Time: s.cfg.Cluster.Now(), Node: s.cfg.Cluster.Node, Function: function, Version: version, Trigger: trigger, Room: room, Level: level, Text: cut(text, maxLineBytes),
	}
}

func (s *logStore) add(app string, e admin.FunctionLog) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last = max(s.last+1, e.Time.UnixNano())
	e.Time = time.Unix(0, s.last).UTC()
	l := s.apps[app]
	if l == nil {
		if s.apps == nil {
			s.apps = map[string]*appLog{}
		}
		if len(s.apps) == maxLoggedApps {
			delete(s.apps, slices.MinFunc(slices.Collect(maps.Keys(s.apps)), func(a, b string) int { return cmp.Compare(s.apps[a].written, s.apps[b].written) }))
		}
		l = &appLog{}
		s.apps[app] = l
	}
	l.entries, l.bytes, l.written = append(l.entries, e), l.bytes+logEntryBytes+len(e.Text), s.last
	for l.bytes > maxAppLogBytes {
		l.bytes -= logEntryBytes + len(l.entries[0].Text)
		l.entries[0], l.entries = admin.FunctionLog{}, l.entries[1:]
	}
}

// keep drops an app's entries of other functions.
func (s *logStore) keep(app string, function func(name string) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropLocked(app, func(e admin.FunctionLog) bool { return !function(e.Function) })
}

// expire drops the entries from before a time.
func (s *logStore) expire(before time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for app := range s.apps {
		s.dropLocked(app, func(e admin.FunctionLog) bool { return e.Time.Before(before) })
	}
}

func (s *logStore) dropLocked(app string, selected func(admin.FunctionLog) bool) {
	l := s.apps[app]
	if l == nil {
		return
	}
	l.entries, l.bytes = slices.DeleteFunc(l.entries, selected), 0
	for _, e := range l.entries {
		l.bytes += logEntryBytes + len(e.Text)
	}
	if len(l.entries) == 0 {
		delete(s.apps, app)
	}
}

// after returns an app's entries after a time in Unix nanoseconds, of one function or of all.
func (s *logStore) after(app, function string, after int64) (entries []admin.FunctionLog) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.apps[app]; l != nil {
		for _, e := range l.entries {
			if e.Time.UnixNano() > after && (function == "" || e.Function == function) {
				entries = append(entries, e)
			}
		}
	}
	return entries
}

// localLogs handles peerop.FunctionLogs.
func (s *Service) localLogs(_ context.Context, _ relay.Peer, a peerop.FunctionLogsArgs) ([]admin.FunctionLog, error) {
	entries := query.Fit(s.logs.after(a.App, a.Name, a.Cursor[s.cfg.Cluster.Node]))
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
	all := query.Gather(ctx, s.cfg.Registry, peerop.FunctionLogs, peerop.FunctionLogsArgs{App: a.App, Region: s.cfg.Cluster.Region, Cursor: positions, Name: a.Name})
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
