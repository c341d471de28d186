package mesh

import "time"

// ledbat is a low-priority congestion controller for a link's bulk traffic, modeled on RFC 6817
// (LEDBAT). An RTT above the minimum means that packets are queuing on the path, which would also
// delay events. So the rate grows while the queuing delay is low, and falls multiplicatively when
// it is not.
//
// The controller is deterministic and reads no clock. Rates are in bytes per second.
type ledbat struct {
	rate      float64
	prevRate  float64 // rate of the previous round
	capacity  float64 // rate at which congestion last began; 0 = unknown
	calm      int     // rounds since the last decrease
	congested bool    // the delay has stayed above the target since then

	starting   bool      // there has been no decrease since the last pause; see start
	startLimit float64   // half the capacity at the last decrease
	decreased  time.Time // of the last decrease

	baseRTTs    [ledbatBuckets]time.Duration // minimum RTT per bucket; 0 = none
	bucketStart time.Time                    // start of the newest bucket
	recent      [ledbatSlots]time.Duration   // minimum RTT per recent slot
	slotStart   time.Time                    // start of the newest slot
	count       int                          // total number of slots so far

	began     time.Time  // start of this round
	used      int        // bytes written in this round
	first     pathSample // sample at the start of this round
	holdUntil time.Time  // RTTs do not reflect the last decrease before this time
	active    time.Time  // time of the last write
}

// pathSample is a snapshot of a link's QUIC statistics.
type pathSample struct {
	rtt        time.Duration // latest sample
	sent, lost int64         // cumulative packet counts; lost can decrease
	window     int           // congestion window, in bytes
}

// burst returns how many bytes may be written at once after a pause. It leaves half of the
// congestion window for events.
func (g pathSample) burst() int { return min(ledbatBurst, g.window/2) }

const (
	// ledbatDelay is the target queuing delay. On long paths, the target is ledbatDelayFraction of
	// the base RTT.
	ledbatDelay         = 2 * time.Millisecond
	ledbatDelayFraction = 1. / 32
	// ledbatLoss is the packet loss ratio that also signals congestion.
	ledbatLoss = 0.02
	// ledbatMinRate keeps bulk traffic from starving.
	ledbatMinRate = 256 << 10
	// A path with a base RTT below ledbatLocalRTT is a local network, which does not queue at rates
	// below ledbatLocalRate. A delay of up to ledbatHostDelay then comes from the hosts' busy CPUs.
	ledbatLocalRTT  = time.Millisecond
	ledbatLocalRate = 8 << 20
	ledbatHostDelay = 50 * time.Millisecond
	// ledbatBurst limits the bytes written at once after a pause, and in the first round.
	ledbatBurst = 64 << 10
	// ledbatMinChunk and ledbatMaxChunk bound the size of other writes. ledbatFewPackets is the
	// size of a normal packet train. All are in bytes.
	ledbatMinChunk   = windowPacket
	ledbatMaxChunk   = 8 << 10
	ledbatFewPackets = 4 * quicPacket
	// ledbatRound is the shortest round.
	ledbatRound = 5 * time.Millisecond
	// ledbatFastGrowth is the rate's relative growth per round while the capacity is unknown, and
	// ledbatSlowGrowth its growth near the last known capacity.
	ledbatFastGrowth = 1. / 8
	ledbatSlowGrowth = 1. / 100
	// ledbatMinDecrease is the smallest relative decrease of the rate.
	ledbatMinDecrease = 0.15
	// ledbatCalmRounds is the number of rounds without congestion after which fast growth resumes.
	ledbatCalmRounds = 25
	// The base RTT is the minimum over ledbatBuckets periods of ledbatBucket. A longer path is
	// noticed when the last old bucket expires.
	ledbatBuckets = 4
	ledbatBucket  = 30 * time.Second
	// Delay counts only if it lasts for ledbatSlots periods of ledbatSlot, which filters out single
	// late packets.
	ledbatSlots = 4
	ledbatSlot  = time.Millisecond
	// ledbatIdle is the idle time after which the rate is reset.
	ledbatIdle = time.Second
	// ledbatStartRate limits the rate that start gives, and with it the queue on a path that is slower.
	ledbatStartRate = 2 << 20
	// ledbatMemory is how long a decrease limits it further.
	ledbatMemory = 10 * time.Minute
)

// update adjusts the rate for a new sample.
func (s *ledbat) update(now time.Time, g pathSample) {
	base, delay := s.recordRTT(now, g.rtt)
	if now.Sub(s.active) > ledbatIdle {
		s.rate = max(ledbatMinRate, float64(g.burst())/max(base, ledbatRound).Seconds())
		s.start(now, base, g)
		s.prevRate, s.capacity, s.calm, s.congested, s.starting = s.rate, 0, 0, false, true
		s.recent, s.holdUntil = [ledbatSlots]time.Duration{}, now.Add(2*g.rtt)
		s.begin(now, g)
		return
	}
	target := s.target(base)
	if s.starting && delay <= target {
		s.start(now, base, g)
	}
	losses := float64(g.lost-s.first.lost) > max(1, ledbatLoss*float64(g.sent-s.first.sent))
	s.congested = s.congested && delay > target
	switch elapsed := now.Sub(s.began); {
	case (delay > target || losses) && now.After(s.holdUntil):
		s.decrease(delay.Seconds() / g.rtt.Seconds())
		s.holdUntil = now.Add(g.rtt * 3 / 2)
		s.starting, s.startLimit, s.decreased = false, s.capacity/2, now
		s.begin(now, g)
	case elapsed >= max(g.rtt, ledbatRound):
		s.prevRate = s.rate
		if delay <= target && float64(s.used) > 0.75*s.rate*elapsed.Seconds() {
			s.rate *= 1 + s.growth()*(1-delay.Seconds()/target.Seconds())
		}
		if s.calm++; s.calm > ledbatCalmRounds {
			s.capacity = 0
		}
		s.begin(now, g)
	}
}

// start lets the rate follow QUIC's slow start after a pause: one congestion window per round trip. Growth by
// ledbatFastGrowth alone would make a small file take several round trips on a long path.
func (s *ledbat) start(now time.Time, base time.Duration, g pathSample) {
	rate := min(float64(g.window)/max(base, ledbatRound).Seconds(), ledbatStartRate)
	if now.Sub(s.decreased) < ledbatMemory {
		rate = min(rate, s.startLimit)
	}
	s.rate = max(s.rate, rate)
}

// target returns the tolerated queuing delay. It is lower during fast growth, but never less than
// the time to send a few packets. On a local network it allows for busy hosts.
func (s *ledbat) target(base time.Duration) time.Duration {
	if base < ledbatLocalRTT && s.rate < ledbatLocalRate {
		return ledbatHostDelay
	}
	few := time.Duration(ledbatFewPackets / s.rate * float64(time.Second))
	target := max(ledbatDelay, time.Duration(float64(base)*ledbatDelayFraction))
	if s.capacity == 0 {
		target /= 4
	}
	return max(target, few)
}

// chunk returns the size of one write, in bytes. It is small, because data passed to QUIC can no
// longer be throttled.
func (s *ledbat) chunk() int { return min(max(ledbatMinChunk, int(s.rate/1000)), ledbatMaxChunk) }

// decrease lowers the rate by delay, the queuing share of the RTT, clamped to between 15% and 50%.
func (s *ledbat) decrease(delay float64) {
	if !s.congested {
		s.capacity = s.prevRate
	}
	s.rate = max(ledbatMinRate, min(s.rate, s.capacity)*(1-min(max(ledbatMinDecrease, delay), 0.5)))
	s.prevRate, s.calm, s.congested = s.rate, 0, true
}

// growth returns the fraction by which the rate may grow in this round.
func (s *ledbat) growth() float64 {
	near := s.capacity * 0.95
	switch {
	case s.capacity == 0:
		return ledbatFastGrowth
	case s.rate*(1+ledbatSlowGrowth) < near:
		return min(ledbatFastGrowth, near/s.rate-1)
	}
	return ledbatSlowGrowth
}

// begin begins a round.
func (s *ledbat) begin(now time.Time, g pathSample) { s.began, s.used, s.first = now, 0, g }

// recordRTT adds an RTT sample. It returns the base RTT, and the minimum queuing delay over the
// recent slots.
func (s *ledbat) recordRTT(now time.Time, rtt time.Duration) (base, delay time.Duration) {
	if now.Sub(s.bucketStart) >= ledbatBucket {
		copy(s.baseRTTs[1:], s.baseRTTs[:])
		s.bucketStart, s.baseRTTs[0] = now, rtt
	}
	s.baseRTTs[0] = min(s.baseRTTs[0], rtt)
	base = rtt
	for _, d := range s.baseRTTs {
		if d > 0 {
			base = min(base, d)
		}
	}
	if now.Sub(s.slotStart) >= ledbatSlot || s.count == 0 {
		s.count++
		s.slotStart, s.recent[s.count%ledbatSlots] = now, rtt
	}
	newest := &s.recent[s.count%ledbatSlots]
	*newest = min(*newest, rtt)
	delay = rtt
	for _, d := range s.recent {
		delay = min(delay, d)
	}
	return base, max(0, delay-base)
}

// wrote records a write.
func (s *ledbat) wrote(now time.Time, bytes int) {
	s.used += bytes
	s.active = now
}
