package status

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxLogBacklog limits the bytes that wait for one subscriber. Further lines are
	// dropped, and the subscriber is told how many.
	maxLogBacklog = 1 << 20
	// maxLogSubscribers limits the concurrent subscribers of a node's log.
	maxLogSubscribers = 16
	// logWriteTimeout is how long a subscriber may take to accept a write.
	logWriteTimeout = 10 * time.Second
	// recentLogBytes is how much of the end of the log stays in memory, at least.
	recentLogBytes = 256 << 10
)

// noSubscribers is a value of Logs.minLevel that is above every level.
const noSubscribers = math.MaxInt64

// Logs streams a node's log to subscribers as JSON lines, and keeps its end in memory.
// It depends on no other component, so that all of them can log through it.
type Logs struct {
	minLevel atomic.Int64 // the lowest level that has a subscriber

	mu          sync.Mutex
	subscribers []*logSubscriber
	// current and previous are the end of the log. A full current replaces previous.
	current, previous []byte
	// level and retain describe the record that is being formatted, for logWriter.
	level  slog.Level
	retain bool
}

// NewLogs returns a Logs without subscribers.
func NewLogs() *Logs {
	l := new(Logs)
	l.minLevel.Store(noSubscribers)
	return l
}

// Handler returns a handler that logs to next and to l. Subscribers also get records
// below the level of next.
func (l *Logs) Handler(next slog.Handler) slog.Handler {
	return teeHandler{l, next, slog.NewJSONHandler(logWriter{l}, &slog.HandlerOptions{Level: slog.Level(math.MinInt)})}
}

// ServeHTTP serves GET /v1/log?level=LEVEL. It streams JSON lines until the client
// disconnects or the node stops.
func (l *Logs) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	level := slog.LevelInfo
	if text := r.FormValue("level"); text != "" && level.UnmarshalText([]byte(text)) != nil {
		http.Error(w, fmt.Sprintf("invalid level %q: must be debug, info, warn or error", text), http.StatusBadRequest)
		return
	}
	s, ok := l.subscribe(level)
	if !ok {
		http.Error(w, fmt.Sprintf("the log already has the maximum of %d subscribers", maxLogSubscribers), http.StatusServiceUnavailable)
		return
	}
	defer l.unsubscribe(s)
	response := http.NewResponseController(w)
	_ = response.SetReadDeadline(time.Time{}) // the server's deadline is meant for finite requests
	w.Header().Set("Content-Type", "application/jsonl")
	for {
		_ = response.SetWriteDeadline(time.Now().Add(logWriteTimeout))
		if _, err := w.Write(s.take()); err != nil || response.Flush() != nil {
			return
		}
		select {
		case <-s.wake:
		case <-r.Context().Done():
			return
		}
	}
}

// recent returns the end of the node's own log.
func (l *Logs) recent() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Concat(l.previous, l.current)
}

// subscribe adds a subscriber to records at or above level, unless there are too many.
func (l *Logs) subscribe(level slog.Level) (*logSubscriber, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.subscribers) >= maxLogSubscribers {
		return nil, false
	}
	s := &logSubscriber{level: level, wake: make(chan struct{}, 1)}
	l.subscribers = append(l.subscribers, s)
	l.updateMinLevelLocked()
	return s, true
}

func (l *Logs) unsubscribe(s *logSubscriber) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.subscribers = slices.DeleteFunc(l.subscribers, func(other *logSubscriber) bool { return other == s })
	l.updateMinLevelLocked()
}

func (l *Logs) updateMinLevelLocked() {
	level := int64(noSubscribers)
	for _, s := range l.subscribers {
		level = min(level, int64(s.level))
	}
	l.minLevel.Store(level)
}

func (l *Logs) hasSubscriber(level slog.Level) bool { return int64(level) >= l.minLevel.Load() }

// publish formats a record with a handler that writes to a logWriter. If retain is true,
// the line also becomes part of the recent log.
func (l *Logs) publish(ctx context.Context, record slog.Record, format slog.Handler, retain bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.level, l.retain = record.Level, retain
	_ = format.Handle(ctx, record)
}

// logWriter distributes formatted lines. The JSON handler calls it once per record, while
// publish holds Logs.mu.
type logWriter struct{ logs *Logs }

func (w logWriter) Write(line []byte) (int, error) {
	l := w.logs
	for _, s := range l.subscribers {
		if l.level >= s.level {
			s.put(line)
		}
	}
	if l.retain {
		if len(l.current) >= recentLogBytes {
			l.previous, l.current = l.current, nil
		}
		l.current = append(l.current, line...)
	}
	return len(line), nil
}

// teeHandler sends records to next and, formatted by json, to logs.
type teeHandler struct {
	logs       *Logs
	next, json slog.Handler
}

func (h teeHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return h.logs.hasSubscriber(level) || h.next.Enabled(ctx, level)
}

func (h teeHandler) Handle(ctx context.Context, record slog.Record) error {
	enabled := h.next.Enabled(ctx, record.Level)
	if enabled || h.logs.hasSubscriber(record.Level) {
		h.logs.publish(ctx, record, h.json, enabled)
	}
	if !enabled {
		return nil
	}
	return h.next.Handle(ctx, record)
}

func (h teeHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return teeHandler{h.logs, h.next.WithAttrs(attrs), h.json.WithAttrs(attrs)}
}

func (h teeHandler) WithGroup(name string) slog.Handler {
	return teeHandler{h.logs, h.next.WithGroup(name), h.json.WithGroup(name)}
}

// logSubscriber buffers the lines for one subscriber.
type logSubscriber struct {
	level slog.Level
	wake  chan struct{} // signals that take has something to return

	mu      sync.Mutex
	lines   []byte
	dropped int // lines that came after those in lines
}

func (s *logSubscriber) put(line []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.dropped > 0 || len(s.lines)+len(line) > maxLogBacklog {
		s.dropped++ // drop everything until the next take, so that there is only one gap
	} else {
		s.lines = append(s.lines, line...)
	}
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// take returns the buffered lines, followed by a warning if lines were dropped.
func (s *logSubscriber) take() []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	lines := s.lines
	if s.dropped > 0 {
		lines = fmt.Appendf(lines, `{"time":%q,"level":"WARN","msg":"%d lines were lost","lost":%d}`+"\n", time.Now().Format(time.RFC3339Nano), s.dropped, s.dropped)
	}
	s.lines, s.dropped = nil, 0
	return lines
}
