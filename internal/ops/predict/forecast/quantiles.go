package forecast

import (
	"math"
	"slices"
)

const (
	// The errors of errorDays are kept, but no fewer than minErrors, which a 99 % quantile needs.
	errorDays = 14
	minErrors = 336
	// fewErrors is the number of errors below which the band assumes a normal distribution.
	fewErrors = 30
	// maxScaledError bounds an error that follows a stretch with almost no error.
	maxScaledError = 100

	// The gains of adaptive conformal inference. That of the 99 % quantile is far lower, or a
	// burst of ten samples would lift it to the largest error in the window.
	bandGain = 0.01
	topGain  = 0.0005
)

// A tail is the share of errors that a quantile leaves out. It shrinks when a sample exceeds the
// quantile and grows otherwise, so that the observed share approaches the target.
type tail struct {
	target, share, step float64
}

// newTail limits the gain by the lead, because a correction shows its effect only that much
// later. A loop that corrects more than half of an error within its delay oscillates.
func newTail(target, gain float64, lead int64) tail {
	return tail{target: target, share: target, step: min(gain, 0.5/float64(lead))}
}

func (t *tail) add(exceeded bool) {
	t.share += t.step * t.target
	if exceeded {
		t.share -= t.step
	}
	// A constant series never exceeds anything. The bounds let it recover soon.
	t.share = min(max(t.share, -3*t.target), 3*t.target)
}

// quantiles turns the past errors of a predictor into a band. Each error is divided by the mean
// error of its time, so the band widens as soon as the series becomes less predictable.
type quantiles struct {
	window         int
	ring, sorted   []float32
	next           int // the oldest element of a full ring
	recent, steady average
	low, high, top tail
}

func newQuantiles(lead, perDay int64) quantiles {
	return quantiles{
		window: max(errorDays*int(perDay), minErrors),
		low:    newTail(0.1, bandGain, lead), high: newTail(0.1, bandGain, lead), top: newTail(0.01, topGain, lead),
	}
}

// scale returns the recent mean error, or fallback if there has been no error yet. The part of
// the long-term mean keeps the band open during a quiet night.
func (q *quantiles) scale(fallback float64) float64 {
	if q.recent.count == 0 {
		return fallback
	}
	return mix(q.recent.value, q.steady.value, 0.25)
}

// add records the error of a forecast that was made with the given scale and published as p.
func (q *quantiles) add(miss, scale float64, p Point, value float64) {
	q.steady.add(math.Abs(miss), 1/float64(q.window))
	q.recent.add(min(math.Abs(miss), burstFrom*q.scale(q.steady.value)), slowGain)
	q.low.add(value < p.Q10)
	q.high.add(value > p.Q90)
	q.top.add(value > p.Q99)

	var scaled float32
	if scale > 0 {
		scaled = float32(min(max(miss/scale, -maxScaledError), maxScaledError))
	}
	to, _ := slices.BinarySearch(q.sorted, scaled)
	if len(q.ring) < q.window {
		q.ring = append(q.ring, scaled)
		q.sorted = slices.Insert(q.sorted, to, scaled)
		return
	}
	from, _ := slices.BinarySearch(q.sorted, q.ring[q.next])
	if from < to {
		to--
		copy(q.sorted[from:to], q.sorted[from+1:])
	} else {
		copy(q.sorted[to+1:from+1], q.sorted[to:])
	}
	q.sorted[to], q.ring[q.next] = scaled, scaled
	q.next = (q.next + 1) % q.window
}

func (q *quantiles) around(mid, scale float64) band {
	low, high, top := -1.6, 1.6, 2.9 // of a normal distribution, in mean absolute errors
	if len(q.sorted) >= fewErrors {
		low, high, top = q.at(q.low.share), q.at(1-q.high.share), q.at(1-q.top.share)
		high = min(high, top) // during a burst, high rises much faster
	}
	return band{low: mid + low*scale, mid: mid, high: mid + high*scale, top: mid + top*scale}
}

// at returns the scaled error below which the given share lies.
func (q *quantiles) at(share float64) float64 {
	n := len(q.sorted)
	return float64(q.sorted[min(max(int(share*float64(n)), 0), n-1)])
}
