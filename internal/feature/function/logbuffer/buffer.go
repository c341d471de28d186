// Package logbuffer keeps the recent log entries of functions in memory, within limits of size and age.
package logbuffer

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
)

const (
	// logLife is how long a node keeps a log entry. Logs hold what users said.
	logLife = time.Hour
	// MaxLineBytes is the length to which callers cut an entry's text.
	MaxLineBytes = 2 << 10
	// maxAppLogBytes limits the entries of an app on a node, and
	// maxLoggedApps the apps that have entries there.
	maxAppLogBytes, maxLoggedApps = 256 << 10, 256
	// logEntryBytes estimates the size of an entry without its text.
	logEntryBytes = 200
)

// Buffer holds the recent log entries of a node, in memory only. The zero value is empty.
type Buffer struct {
	mu   sync.Mutex
	apps map[string]*appLog
	last int64 // the time of the last entry; no two have the same
}

type appLog struct {
	entries []admin.FunctionLog
	bytes   int
	written int64
}

// Add appends an entry of an app, with a time that no other entry has.
func (s *Buffer) Add(app string, e admin.FunctionLog) {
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

// Keep drops an app's entries of other functions.
func (s *Buffer) Keep(app string, function func(name string) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropLocked(app, func(e admin.FunctionLog) bool { return !function(e.Function) })
}

// Expire drops the entries that are too old.
func (s *Buffer) Expire(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for app := range s.apps {
		s.dropLocked(app, func(e admin.FunctionLog) bool { return now.Sub(e.Time) > logLife })
	}
}

func (s *Buffer) dropLocked(app string, selected func(admin.FunctionLog) bool) {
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

// After returns an app's entries after a time in Unix nanoseconds, of one function or of all.
func (s *Buffer) After(app, function string, after int64) (entries []admin.FunctionLog) {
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
