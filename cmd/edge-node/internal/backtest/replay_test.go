package backtest

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/ops/predict/forecast"
	"github.com/starling-im/starling/internal/testkit/testseed"
)

var start = time.Date(2026, 1, 5, 0, 0, 0, 0, time.UTC)

// wave returns a daily wave with noise, and with busy and quiet days.
func wave(r *rand.Rand, step time.Duration, n int) []forecast.Sample {
	samples := make([]forecast.Sample, n)
	drift, keep := 0.0, math.Exp(-step.Hours()/12)
	for i := range samples {
		since := time.Duration(i) * step
		drift = keep*drift + math.Sqrt(1-keep*keep)*r.NormFloat64()
		y := 20 + 12*math.Sin(since.Hours()/12*math.Pi) + drift + 0.2*r.NormFloat64()
		samples[i] = forecast.Sample{Time: start.Add(since), Value: y * y}
	}
	return samples
}

// irregular drops some samples, including two days in a row, and moves the others a little.
func irregular(r *rand.Rand, samples []forecast.Sample, step time.Duration) (kept []forecast.Sample) {
	gap := samples[len(samples)*2/3].Time
	for _, s := range samples {
		if r.IntN(5) > 0 && (s.Time.Before(gap) || s.Time.After(gap.Add(48*time.Hour))) {
			s.Time = s.Time.Add(time.Duration(r.Int64N(int64(step / 10))))
			kept = append(kept, s)
		}
	}
	return kept
}

// TestLaterSamplesChangeNoEarlierResult replaces the values, the number and the step of all
// samples after a cut. Only the times of the rows within the horizon stay, to have rows to compare.
func TestLaterSamplesChangeNoEarlierResult(t *testing.T) {
	r := testseed.Rand(t)
	for range 20 {
		step := []time.Duration{7 * time.Minute, 30 * time.Minute, time.Hour}[r.IntN(3)]
		horizon := []time.Duration{time.Minute, 45 * time.Minute, time.Hour, 24 * time.Hour}[r.IntN(4)]
		samples := irregular(r, wave(r, step, 500), step)
		cut := 1 + r.IntN(len(samples)-1)>>r.IntN(6) // the first changed sample; often early, while the step is unsure
		unseen := samples[cut].Time.Add(horizon)
		changed := slices.Clone(samples[:cut])
		for _, s := range samples[cut:] {
			if s.Time.Before(unseen) {
				changed = append(changed, forecast.Sample{Time: s.Time, Value: -1e6 * r.Float64()})
			}
		}
		for i := range 600 {
			changed = append(changed, forecast.Sample{Time: unseen.Add(time.Duration(i) * 2 * time.Minute), Value: 1e9})
		}
		points := func(samples []forecast.Sample) (points []forecast.Point) {
			for _, result := range Forecasts(samples, horizon) {
				if result.Time.Before(unseen) {
					points = append(points, result.Point)
				}
			}
			return points
		}
		if a, b := points(samples), points(changed); !slices.Equal(a, b) {
			t.Fatalf("step %v, horizon %v: changing the samples from number %d on changes earlier forecasts", step, horizon, cut)
		}
		alarms := func(all []forecast.Sample) []Alarm {
			return slices.DeleteFunc(Alarms(all), func(a Alarm) bool { return !a.Time.Before(samples[cut].Time) })
		}
		if !slices.Equal(alarms(samples), alarms(changed)) {
			t.Fatalf("step %v: changing the samples from number %d on changes earlier alarms", step, cut)
		}
	}
}

func TestEveryRowGetsAForecast(t *testing.T) {
	r := testseed.Rand(t)
	samples := irregular(r, wave(r, time.Hour, 24*21), time.Hour)
	for _, horizon := range []time.Duration{time.Second, 30 * time.Minute, 90 * time.Minute, 24 * time.Hour, forecast.MaxHorizon} {
		want := slices.DeleteFunc(slices.Clone(samples), func(s forecast.Sample) bool { return s.Time.Sub(samples[0].Time) < horizon })
		results := Forecasts(samples, horizon)
		if !slices.EqualFunc(results, want, func(r Result, s forecast.Sample) bool { return r.Time.Equal(s.Time) && r.Actual == s.Value }) {
			t.Fatalf("horizon %v: %d results do not match the %d samples", horizon, len(results), len(want))
		}
		for _, result := range results {
			if result.Time.Sub(start) > week+horizon && math.Abs(math.Sqrt(result.Value)-math.Sqrt(result.Actual)) > 8 {
				t.Errorf("horizon %v: predicted %.0f for %.0f at %v", horizon, result.Value, result.Actual, result.Time)
			}
		}
	}
}

func TestSampleAtTheHorizonIsUsed(t *testing.T) {
	samples := wave(testseed.Rand(t), 30*time.Minute, 400)
	before := Forecasts(samples, time.Hour)
	samples[397].Value += 300
	after := Forecasts(samples, time.Hour)
	if n := len(after); after[n-1].Value <= before[n-1].Value || after[n-1].Known != samples[397].Value || after[n-2].Point != before[n-2].Point {
		t.Errorf("a higher sample changed the last two forecasts from %v to %v", before[n-2:], after[n-2:])
	}
}

func TestBacktestMatchesTheModelOfANode(t *testing.T) {
	samples := wave(testseed.Rand(t), 5*time.Minute, 700)
	m := forecast.New(5*time.Minute, time.Hour)
	for _, s := range samples[:len(samples)-12] {
		m.Observe(s.Time, s.Value)
	}
	results := Forecasts(samples, time.Hour)
	if want, _ := m.Forecast(time.Hour); results[len(results)-1].Point != want {
		t.Errorf("got %v, want %v", results[len(results)-1].Point, want)
	}
}

func TestStep(t *testing.T) {
	r := testseed.Rand(t)
	regular := wave(r, 5*time.Minute, 3000)
	for name, c := range map[string]struct {
		samples []forecast.Sample
		want    time.Duration
	}{
		"one sample":   {regular[:1], 0},
		"jitter, gaps": {irregular(r, regular, 5*time.Minute), 5 * time.Minute},
		"most missing": {slices.DeleteFunc(slices.Clone(regular), func(forecast.Sample) bool { return r.IntN(10) < 6 }), 5 * time.Minute},
		"seconds":      {wave(r, 15*time.Second, 10), 15 * time.Second},
		"odd":          {wave(r, 7*time.Minute, 10), 7 * time.Minute},
	} {
		if got := Step(c.samples); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestModelFollowsAChangedStep(t *testing.T) {
	all := wave(testseed.Rand(t), 10*time.Minute, 2000)
	samples := slices.DeleteFunc(all, func(s forecast.Sample) bool { return s.Time.Sub(start) < week && s.Time.Minute() != 0 })
	var f feeder
	for i := range samples {
		if f.feed(samples[:i+1]); i == 100 && f.model.Step() != time.Hour {
			t.Errorf("the first step is %v", f.model.Step())
		}
	}
	if f.model.Step() != 10*time.Minute {
		t.Errorf("the last step is %v", f.model.Step())
	}
}

func TestEvaluate(t *testing.T) {
	// Daily samples of 100, and then 110, 120, 130 and 140. A node carries 5.
	var samples []forecast.Sample
	var results []Result
	for i := range 16 {
		s := forecast.Sample{Time: start.AddDate(0, 0, i), Value: 100 + 10*float64(max(0, i-11))}
		samples = append(samples, s)
		results = append(results, Result{Point: forecast.Point{Time: s.Time, Value: s.Value - 5, Q90: 120, Q99: 130}, Actual: s.Value, Known: s.Value - 10})
	}
	got := Evaluate(samples, results, 0.75)
	// The reactive margin must lift 100 above 105, 110 above 115, and so on: 22, 24, 26 and 28 nodes.
	want := Score{Samples: 4, RelativeMAE: 0.2, LastValueMAE: 0.4, UnderQ90: 0.5, UnderQ99: 0.75, NodeHours: 4 * 26 * 24, ReactiveNodeHours: 100 * 24, Short: 0.25}
	if got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := Evaluate(samples[:1], nil, ScoredFrom); got.Samples != 0 || !math.IsNaN(got.RelativeMAE) || !math.IsNaN(got.NodeHours) {
		t.Errorf("one sample has the score %+v", got)
	}
}
