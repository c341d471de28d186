package messenger

import (
	"math"
	"time"
)

const (
	// searchStep is the resolution of a search, as a factor.
	searchStep = 1.1
	// minSearchRate ends a search in which nothing holds.
	minSearchRate = 1
)

// search brackets the highest rate with short probes, and then lowers it until it holds for the
// full time. Steps start small and grow, so that a good starting rate needs two probes.
func search(rate float64, probe, hold time.Duration, try func(float64, time.Duration) Trial) Trial {
	low, high := 0.0, math.Inf(1)
	for step := searchStep; high > low*searchStep*1.01; step = min(step*step, 2) {
		t := try(rate, probe)
		switch {
		case t.Held:
			low = rate
		case rate <= minSearchRate:
			return t
		default:
			high = rate
		}
		switch {
		case low == 0:
			rate /= step
		case math.IsInf(high, 1):
			rate *= step
		default:
			rate = math.Sqrt(low * high)
		}
	}
	for rate = low; ; rate /= searchStep {
		if t := try(rate, hold); t.Held || rate <= minSearchRate {
			return t
		}
	}
}
