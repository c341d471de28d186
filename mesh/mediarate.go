package mesh

import (
	"sync"
	"time"

	"github.com/quic-go/quic-go"
)

const (
	// minMediaRate, in bytes per second, carries the three speakers of one call.
	minMediaRate = 24 << 10
	// mediaRound is the shortest time between two increases of a rate.
	mediaRound = 100 * time.Millisecond
	// mediaIdle is the pause after which the last round trip says nothing about the path.
	mediaIdle = 2 * time.Second
	// mediaBurst is for how long a rate may be saved up.
	mediaBurst = 20 * time.Millisecond
	// mediaIncrease is the factor by which a rate grows in one round.
	mediaIncrease = 1.08
	// A queue counts after lastingQueue. Media then pauses until it has drained, up to maxMediaPause.
	lastingQueue, maxMediaPause = 60 * time.Millisecond, time.Second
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
	used  int       // bytes in this round
	usage float64   // bytes per second in the last round

	calm      time.Time // of the last sample without a queue
	holdUntil time.Time // samples do not reflect the last decrease before this time
}

func newMediaRate(start, most int, tolerated time.Duration) *mediaRate {
	return &mediaRate{start: float64(start), most: float64(most), rate: float64(start), tolerated: tolerated}
}

// reserve returns how long bytes must wait, given the statistics of their connection. If that
// exceeds patience, it reserves nothing and returns false.
func (r *mediaRate) reserve(bytes int, stats quic.ConnectionStats, patience time.Duration) (time.Duration, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if hasRoundTrip(stats) {
		r.adjust(now, stats.LatestRTT)
	}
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

// hasRoundTrip reports whether a connection has measured one. Until then quic-go reports 100 ms
// without deviation, next to which any longer path would look like a queue. A measured deviation
// needs dozens of equal samples to reach zero.
func hasRoundTrip(stats quic.ConnectionStats) bool {
	return stats.MeanDeviation > 0 || stats.PacketsReceived > 16
}

// adjust takes a sample. It lowers the rate as soon as a queue has lasted, and raises it once per
// round trip without one.
func (r *mediaRate) adjust(now time.Time, rtt time.Duration) {
	base, _ := r.rtts.recordRTT(now, rtt)
	queue, elapsed := rtt-base, now.Sub(r.began)
	if elapsed > mediaIdle+rtt {
		r.began, r.used, r.calm = now, 0, now
	}
	if queue <= r.tolerated {
		r.calm = now
	}
	if elapsed >= max(mediaRound, base) {
		r.usage = float64(r.used) / elapsed.Seconds()
		if queue <= r.tolerated && (r.rate < r.start || r.usage > r.rate/2) {
			r.rate = min(r.most, mediaIncrease*r.rate)
		}
		r.began, r.used = now, 0
	}
	if now.Sub(r.calm) < lastingQueue || now.Before(r.holdUntil) {
		return
	}
	least := min(minMediaRate, r.most)
	if r.usage > least { // below that, the queue is not of this traffic's making
		r.next = now.Add(min(queue, maxMediaPause))
	}
	share := min(max(base.Seconds()/rtt.Seconds(), 0.5), 0.85)
	r.rate = max(least, share*min(r.rate, max(r.usage, r.rate/2)))
	r.holdUntil = now.Add(rtt + queue)
}
