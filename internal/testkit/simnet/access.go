package simnet

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"time"
)

// Access is the last mile of a host: what it adds to all ways from and to there. Packets
// keep their order on it.
type Access struct {
	Name string
	// A round trip takes longer than the shortest one by as much as this, or less: half of
	// them, 90 and 99 of 100.
	P50, P90, P99 time.Duration
	Loss          float64 // the part of the packets that is lost between bursts, 0 to 1
	Bursts        Bursts
}

// The last miles of clients, from three pings each by probes of RIPE Atlas to the nearest
// region of a cloud, in February 2023; the aggregates are of the results that are kept in
// github.com/floh22/cmb-atlas-results. They are of bad days: losses are those of the probe
// that loses more than nine of ten do, and a probe that was off counts as a long burst.
var (
	Wired     = measured("wired", 2.31, 8.38, 56.01, 0.085, 0.81, 92.5)
	WiFi      = measured("wifi", 6.89, 27.84, 224.12, 0.15, 1.85, 94.9)
	Cellular  = measured("cellular", 15.07, 45.67, 184.50, 0.157, 6.97, 91.5)
	Satellite = measured("satellite", 26.21, 55.23, 109.74, 0.232, 1.89, 76.2)
)

// measured has what pings, one a second, say: what they took above the least, in ms; how many of 100 were
// lost though others of the same three were not; how many were lost in all; and how many of those behind
// a lost one.
func measured(name string, p50, p90, p99, single, lost, next float64) Access {
	ms := func(x float64) time.Duration { return time.Duration(x * float64(time.Millisecond)) }
	share, next := lost/100, next/100
	lasts := -1 / ((1 - share) * math.Log((next-share)/(1-share))) // in seconds; see burst.lasts
	return Access{
		Name: name, P50: ms(p50), P90: ms(p90), P99: ms(p99), Loss: single / 100,
		Bursts: Bursts{For: ms(1000 * lasts), Every: ms(1000 * lasts / share)},
	}
}

// String says what it is called, and how good it is.
func (a Access) String() string {
	return fmt.Sprintf("%s: %v longer, %v for one of 100, loss %.3g %%, %v", a.Name, a.P50, a.P99, 100*a.Loss, a.Bursts)
}

// levelLasts is for how long the queues of a last mile stay as long as they are.
const levelLasts = 100 * time.Millisecond

// lastMile is the Access of a host, as it is now.
type lastMile struct {
	Access
	burst burst
	late  time.Duration // of a packet, one way
	until time.Time     // late is drawn anew then
}

// SetAccess gives a host another last mile; hosts have none at first.
func (n *Net) SetAccess(host string, a Access) {
	at := n.host(host)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.miles[at] = &lastMile{Access: a}
}

// delay is how much longer a packet takes over a last mile now.
func (m *lastMile) delay(now time.Time, chance *rand.Rand) time.Duration {
	if !now.Before(m.until) {
		m.late, m.until = m.above(chance.Float64())/2, now.Add(levelLasts)
	}
	return m.late
}

// above is by how much a part of all round trips is longer than the shortest, at most.
func (m *lastMile) above(part float64) time.Duration {
	at, low := 0.0, time.Duration(0)
	for _, next := range []struct {
		at   float64
		late time.Duration
	}{{0.5, m.P50}, {0.9, m.P90}, {0.99, m.P99}} {
		if part < next.at {
			return low + time.Duration((part-at)/(next.at-at)*float64(next.late-low))
		}
		at, low = next.at, next.late
	}
	return low
}

// milesOf are the last miles at both ends of a way; n is locked.
func (n *Net) milesOf(way path) (both []*lastMile) {
	for _, host := range []netip.Addr{way.from, way.to} {
		if m := n.miles[host]; m != nil {
			both = append(both, m)
		}
	}
	return both
}
