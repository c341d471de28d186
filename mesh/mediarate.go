package mesh

import (
	"sync"
	"time"
)

const (
	// minMediaRate, in bytes per second, carries the three speakers of one call.
	minMediaRate = 24 << 10
	// mediaRound is the shortest time between two changes of a rate.
	mediaRound = 100 * time.Millisecond
	// mediaIdle is the pause after which the last round trip says nothing about the path.
	mediaIdle = 2 * time.Second
	// mediaBurst is for how long a rate may be saved up.
	mediaBurst = 20 * time.Millisecond
	// The factors by which a rate changes in one round.
	mediaDecrease, mediaIncrease = 0.7, 1.08
)

// A mediaRate caps one kind of media on a link, and lowers the cap while packets queue on the path.
// QUIC reacts only to loss, so on its own it would fill the buffer of a slow line, and delay chat.
// Unlike ledbat, it ignores loss and short queues, because a call cannot wait for a better time.
type mediaRate struct {
	start, most float64       // bytes per second; the rate exceeds start only while it is used
	tolerated   time.Duration // the queuing delay above which the rate falls

	mu    sync.Mutex
	rate  float64
	next  time.Time // when the bytes so far have been paid for
	rtts  ledbat    // only for its base round trip
	began time.Time // of this round
	used  int
	queue time.Duration // the least queuing delay in this round
}

func newMediaRate(start, most int, tolerated time.Duration) *mediaRate {
	return &mediaRate{start: float64(start), most: float64(most), rate: float64(start), tolerated: tolerated}
}

// reserve returns how long bytes must wait, given the latest round trip. If that exceeds patience,
// it reserves nothing and returns false.
func (r *mediaRate) reserve(bytes int, rtt, patience time.Duration) (time.Duration, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	r.adjust(now, rtt)
	if saved := now.Add(-mediaBurst); r.next.Before(saved) {
		r.next = saved
	}
	wait := r.next.Sub(now)
	if wait > patience {
		return 0, false
	}
	r.used += bytes
	r.next = r.next.Add(time.Duration(float64(bytes) / r.rate * float64(time.Second)))
	return wait, true
}

// adjust takes a sample, and changes the rate once per round trip.
func (r *mediaRate) adjust(now time.Time, rtt time.Duration) {
	base, _ := r.rtts.recordRTT(now, rtt)
	r.queue = min(r.queue, rtt-base)
	elapsed := now.Sub(r.began)
	if elapsed < max(mediaRound, rtt) {
		return
	}
	switch used := float64(r.used) / elapsed.Seconds(); {
	case elapsed > mediaIdle+rtt:
	case r.queue > r.tolerated:
		r.rate = max(min(minMediaRate, r.most), mediaDecrease*min(r.rate, used))
	case r.rate < r.start || used > r.rate/2:
		r.rate = min(r.most, mediaIncrease*r.rate)
	}
	r.began, r.used, r.queue = now, 0, rtt-base
}
