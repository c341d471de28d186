package nearest

import (
	"crypto/rand"
	"encoding/json"
	"hash/crc32"
	"net/netip"
	"slices"
	"time"
)

const (
	stateVersion = 1
	// maxStateBytes limits a client's state. With a larger or invalid one, the search starts again.
	maxStateBytes = 16 << 10
	// stateLife is how long measurements are used.
	stateLife = 24 * time.Hour
	// A failed address is tried again after minRetryDelay, which doubles up to maxRetryDelay. If it is in
	// a region that the client has reached before, a probe is repeated within returnInterval.
	minRetryDelay, maxRetryDelay, returnInterval = 30 * time.Second, time.Hour, 2 * time.Minute
	// A client moves at most maxMoves times in movePeriod, whatever it measures.
	maxMoves, movePeriod = 4, 10 * time.Minute
)

// state is what a client keeps between calls. It is not authenticated: by changing it, a client only
// chooses another of the nodes that it is offered. Times are in Unix milliseconds.
type state struct {
	Version int `json:"v"`
	// Seed picks the client's node within each region.
	Seed string `json:"seed"`
	// RTT and Failed were measured from Network, starting at Since.
	Network uint32             `json:"network"`
	Since   int64              `json:"since"`
	RTT     map[string]float64 `json:"rtt"`    // in milliseconds, by region
	Failed  map[string]failure `json:"failed"` // by address
	// Target is where the client was last told to move, until its next call.
	Target target  `json:"target,omitzero"`
	Moves  []int64 `json:"moves,omitempty"`
}

type target struct {
	Address string `json:"address"`
	Region  string `json:"region"`
}

type failure struct {
	Count uint8 `json:"count"`
	Until int64 `json:"until"`
}

// parseState returns a client's state, without the measurements that are old or from another network.
func parseState(text string, network uint32, now time.Time) *state {
	s := new(state)
	if len(text) > maxStateBytes || json.Unmarshal([]byte(text), s) != nil || s.Version != stateVersion {
		s = &state{Version: stateVersion, Seed: rand.Text()[:8]}
	}
	age := func(ms int64) time.Duration { return now.Sub(time.UnixMilli(ms)).Abs() }
	outdated := s.Network != network || age(s.Since) > stateLife
	invalid := s.RTT == nil || s.Failed == nil || len(s.RTT) > 2*maxProbes
	if s.Network = network; outdated || invalid {
		s.forgetMeasurements(now)
	}
	s.Moves = slices.DeleteFunc(s.Moves, func(at int64) bool { return age(at) > movePeriod })
	return s
}

func (s *state) String() string {
	text, _ := json.Marshal(s) // its numbers are finite, because they came from JSON
	return string(text)
}

func (s *state) forgetMeasurements(now time.Time) {
	s.Since, s.RTT, s.Failed = now.UnixMilli(), map[string]float64{}, map[string]failure{}
}

// fail postpones the next use of an address, by at most limit.
func (s *state) fail(address string, now time.Time, limit time.Duration) {
	const maxDoublings = 8
	count := min(s.Failed[address].Count, maxDoublings)
	s.Failed[address] = failure{count + 1, now.Add(min(minRetryDelay<<count, limit)).UnixMilli()}
}

// retryIn returns how long an address is still avoided.
func (s *state) retryIn(address string, now time.Time) time.Duration {
	return max(0, time.UnixMilli(s.Failed[address].Until).Sub(now))
}

// networkOf identifies the network of a client: the smallest prefix that the internet routes.
func networkOf(client netip.Addr) uint32 {
	bits := 48
	if client = client.Unmap().WithZone(""); client.Is4() {
		bits = 24
	}
	prefix, _ := client.Prefix(bits) // the zero address has the zero prefix
	return crc32.ChecksumIEEE(prefix.Addr().AsSlice())
}
