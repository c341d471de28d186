package forecast

import (
	"math"
	"slices"
	"time"
)

const (
	// MaxNodes limits the result of [WantedNodes].
	MaxNodes = 100_000

	// maxTrendSamples bounds the quadratic cost of a trend. More samples are thinned evenly.
	maxTrendSamples = 128
	// maxTimeToFull is the time beyond which a trend says nothing.
	maxTimeToFull = 10 * 365 * day
)

// A Sample is the value of a series at one time.
type Sample struct {
	Time  time.Time
	Value float64
}

// WantedNodes returns the number of nodes that carry both the present load and the forecast q99,
// and at least minimum. A forecast therefore never removes a node that is needed now. A NaN load
// is ignored, and without a positive perNode the result is minimum.
func WantedNodes(present, q99, perNode float64, minimum int) int {
	wanted := minimum
	for _, load := range [...]float64{present, q99} {
		if nodes := math.Ceil(load / perNode); perNode > 0 && nodes > float64(wanted) {
			wanted = max(wanted, int(min(nodes, MaxNodes)))
		}
	}
	return wanted
}

// TimeToFull returns how long after the latest sample the series will reach capacity: 0 if it
// already has. The samples are in time order. The trend is the median slope of all pairs of
// samples (Theil-Sen), which a compaction or a temporary file hardly moves. The result is false if
// the rise could be chance (Mann-Kendall test, which needs four samples), or takes over ten years.
func TimeToFull(samples []Sample, capacity float64) (time.Duration, bool) {
	samples = thin(slices.DeleteFunc(slices.Clone(samples), func(s Sample) bool { return !finite(s.Value) }))
	if len(samples) == 0 {
		return 0, false
	}
	last := samples[len(samples)-1]
	if last.Value >= capacity {
		return 0, true
	}
	slope, ok := rise(samples)
	if !ok {
		return 0, false
	}
	var present []float64 // from three samples, because the latest may be an outlier
	for _, s := range samples[len(samples)-3:] {
		present = append(present, s.Value+slope*last.Time.Sub(s.Time).Seconds())
	}
	seconds := max(0, (capacity-median(present))/slope)
	if math.IsNaN(seconds) || seconds > maxTimeToFull.Seconds() {
		return 0, false
	}
	return time.Duration(seconds * float64(time.Second)), true
}

// thin keeps at most maxTrendSamples, including the first and the last.
func thin(samples []Sample) []Sample {
	if len(samples) <= maxTrendSamples {
		return samples
	}
	kept := make([]Sample, maxTrendSamples)
	for i := range kept {
		kept[i] = samples[i*(len(samples)-1)/(maxTrendSamples-1)]
	}
	return kept
}

// rise returns the slope per second, and whether it is significantly positive.
func rise(samples []Sample) (float64, bool) {
	var slopes []float64
	var score float64 // rising pairs minus falling pairs
	for i, a := range samples {
		for _, b := range samples[i+1:] {
			seconds := b.Time.Sub(a.Time).Seconds()
			if seconds == 0 {
				continue
			}
			slope := (b.Value - a.Value) / seconds
			slopes = append(slopes, slope)
			if slope != 0 {
				score += math.Copysign(1, slope)
			}
		}
	}
	n := float64(len(samples))
	if score <= 1.96*math.Sqrt(n*(n-1)*(2*n+5)/18) {
		return 0, false
	}
	slope := median(slopes)
	return slope, slope > 0
}

// median sorts values, which must not be empty.
func median(values []float64) float64 {
	slices.Sort(values)
	return mix(values[(len(values)-1)/2], values[len(values)/2], 0.5)
}
