package messenger

import (
	"maps"
	"slices"
	"time"
)

// A Histogram holds delays. Unlike percentiles, the histograms of several hosts can be added.
type Histogram struct {
	// Counts is keyed by microseconds, rounded down to three significant digits. No limit has more
	// digits, so rounding never changes whether a rate holds.
	Counts  map[int64]int `json:"counts_by_us,omitempty"`
	Longest int64         `json:"longest_us"`
}

func histogramOf(delays []time.Duration) Histogram {
	h := Histogram{Counts: map[int64]int{}}
	for _, d := range delays {
		us, unit := d.Microseconds(), int64(1)
		for us/unit >= 1000 {
			unit *= 10
		}
		h.Counts[us/unit*unit]++
		h.Longest = max(h.Longest, us)
	}
	return h
}

// Latency summarizes delays, in milliseconds.
type Latency struct {
	Samples int     `json:"samples"`
	P50     float64 `json:"p50_ms"`
	P99     float64 `json:"p99_ms"`
	Longest float64 `json:"longest_ms"`
}

// summarize returns the percentiles of all delays in the histograms.
func summarize(histograms ...Histogram) (l Latency) {
	counts := map[int64]int{}
	for _, h := range histograms {
		l.Longest = max(l.Longest, float64(h.Longest)/1000)
		for us, n := range h.Counts {
			counts[us] += n
			l.Samples += n
		}
	}
	shorter := 0
	for _, us := range slices.Sorted(maps.Keys(counts)) {
		if 100*shorter < 50*l.Samples {
			l.P50 = float64(us) / 1000
		}
		if 100*shorter < 99*l.Samples {
			l.P99 = float64(us) / 1000
		}
		shorter += counts[us]
	}
	return l
}
