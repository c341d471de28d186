package clock

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

const (
	// File is the name of the stored state in a node's data folder.
	File = "clock.json"
	// SaveInterval is how often a node stores its time.
	SaveInterval = time.Minute

	stateVersion = 1
)

// ErrDamaged means that the stored state is unreadable. The source then works as on a first start.
var ErrDamaged = errors.New("the stored time is damaged")

type state struct {
	Version int       `json:"v"`
	Time    time.Time `json:"time"`
	Stepped bool      `json:"stepped,omitzero"`
	// Since is set while the time is in doubt: timestamps from then on may be behind.
	Since time.Time `json:"since,omitzero"`
	Lags  []lag     `json:"lags,omitempty"`
	// Guessed is the time of the first start, until another node or an operator supports it.
	Guessed time.Time `json:"guessed,omitzero"`
}

// Encode returns what Restore needs after a restart.
func (s *Source) Encode() ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.advance()
	stored := state{Version: stateVersion, Time: now.UTC(), Stepped: s.stepped, Lags: s.lags, Guessed: s.guessed}
	if !s.confirmed && s.offset != 0 {
		stored.Since = s.since
	}
	return json.Marshal(stored)
}

// Restore compares the system clock with the stored state, which is nil on a first start. Without a
// state, it only knows that the time is after founded.
func (s *Source) Restore(data []byte, founded time.Time) (err error) {
	var stored state
	damaged := data != nil && (json.Unmarshal(data, &stored) != nil || stored.Time.IsZero() || len(stored.Lags) > maxLags)
	if stored.Version > stateVersion {
		return fmt.Errorf("the stored time has format %d, but this release reads only format %d", stored.Version, stateVersion)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.advance()
	if damaged {
		err = ErrDamaged
	}
	first := data == nil || damaged
	if first {
		stored = state{Time: later(s.system, founded), Guessed: s.system}
	} else {
		s.waitUntil = s.monotonic.Add(witnessTimeout)
	}
	s.unchecked, s.guessed, s.founded = true, stored.Guessed, founded
	gap := s.system.Sub(stored.Time)
	s.offset, s.stepped, s.lags, s.since = -gap, stored.Stepped, stored.Lags, stored.Time
	if s.confirmed, s.used = false, !stored.Since.IsZero(); s.used {
		s.since = stored.Since
	}
	if gap >= -Tolerance && gap <= maxUnwitnessedJump {
		s.confirm(0)
		s.confirmed = !first && gap <= SaveInterval+Tolerance // else other nodes may still object
	}
	s.restored = s.system.Add(s.offset)
	return err
}
