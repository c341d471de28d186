package clock

import (
	"slices"
	"time"
)

// maxLags limits the remembered corrections. The oldest are merged, which only delays deletion.
const maxLags = 16

// A lag is a period in which the node's time was behind: an event with a timestamp between From and
// Until may have happened up to By later, but not after Until.
type lag struct {
	From  time.Time     `json:"from"`
	Until time.Time     `json:"until"`
	By    time.Duration `json:"by_ns"`
}

func (s *Source) addLag(l lag) {
	l.From = l.From.Add(-time.Millisecond) // timestamps are rounded down
	if s.lags = append(s.lags, l); len(s.lags) > maxLags {
		a, b := s.lags[0], s.lags[1]
		s.lags = s.lags[1:]
		s.lags[0] = lag{earlier(a.From, b.From), later(a.Until, b.Until), max(a.By, b.By)}
	}
}

// Cutoff returns a time such that events with earlier timestamps are truly older than age. It is
// the start of 1970 unless the time is confirmed.
func (s *Source) Cutoff(age time.Duration) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	limit := s.advance().Add(-age)
	if !s.confirmed {
		return time.Unix(0, 0)
	}
	return beforeLags(s.lags, limit)
}

// CutoffAt returns a time such that events with earlier timestamps truly happened before limit. That
// is unknown while the node doubts its time.
func (s *Source) CutoffAt(limit time.Time) (cutoff time.Time, known bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.advance()
	// A lag that ends in the future comes from a jump that was taken back.
	lags := slices.DeleteFunc(slices.Clone(s.lags), func(l lag) bool { return l.Until.Sub(now) > Tolerance })
	return beforeLags(lags, limit), s.confirmed || s.offset == 0
}

func beforeLags(lags []lag, limit time.Time) time.Time {
	cutoff := limit
	for _, l := range lags {
		if limit.Before(l.Until) {
			cutoff = earlier(cutoff, later(l.From, limit.Add(-l.By)))
		}
	}
	return cutoff
}
