package health

import (
	"time"

	"github.com/starling-im/starling/internal/ops/predict/forecast"
)

// A trend is extrapolated to at most a multiple of the time for which it was observed:
// a minute of copying files says nothing about tomorrow.
const (
	recentReach = 12
	periodReach = 28
	// fullHorizon is how far ahead a full disk is predicted.
	fullHorizon = 7 * 24 * time.Hour
	// minTrendSamples is the shortest history with a trend: a minute, or an hour of periods.
	minTrendSamples = 12
)

// predictFull returns the time until the disk is full and the length of the history that shows
// it, or zeros. It tries the shortest history first, to notice a sudden change early.
func predictFull(recent, periods []diskSample) (in, span time.Duration) {
	const hour = int(time.Hour / period)
	for _, w := range []struct {
		samples []diskSample
		reach   time.Duration
	}{
		{newest(recent, minuteSamples), recentReach}, {recent, recentReach},
		{newest(periods, hour), periodReach}, {newest(periods, 6*hour), periodReach}, {newest(periods, 24*hour), periodReach}, {periods, periodReach},
	} {
		if len(w.samples) < minTrendSamples || !fillsSteadily(w.samples) {
			continue
		}
		span = w.samples[len(w.samples)-1].at.Sub(w.samples[0].at)
		series := make([]forecast.Sample, len(w.samples))
		for i, s := range w.samples {
			series[i] = forecast.Sample{Time: s.at, Value: -float64(s.free)} // so resizing the disk is no trend
		}
		if in, ok := forecast.TimeToFull(series, 0); ok && in <= min(fullHorizon, w.reach*span) {
			return max(in, time.Second), span
		}
	}
	return 0, 0
}

// fillsSteadily reports whether each third of the samples took at least a tenth of the space
// that all took. One large file is then no trend.
func fillsSteadily(samples []diskSample) bool {
	free := func(third int) float64 { return float64(samples[third*(len(samples)-1)/3].free) }
	total := free(0) - free(3)
	return total > 0 && min(free(0)-free(1), free(1)-free(2), free(2)-free(3)) >= total/10
}
