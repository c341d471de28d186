// Package backtest replays a recorded series through the models that nodes run, and scores the
// results against simple rules.
//
// A replay is causal: a forecast, and the step that the model assumes for it, depend only on
// samples that are at least the horizon older than the predicted time.
package backtest

import (
	"math"
	"slices"
	"time"

	"github.com/starling-im/starling/internal/ops/predict/forecast"
)

// stepSamples is the number of recent samples from which the step is inferred.
const stepSamples = 1000

// roundSteps are the steps at which programs usually sample, in minutes.
var roundSteps = []time.Duration{1, 2, 3, 4, 5, 6, 10, 12, 15, 20, 30, 60, 120, 180, 240, 360, 480, 720, 1440}

// A Result is a sample with the forecast that was made for it.
type Result struct {
	forecast.Point
	Actual float64
	Known  float64 // the latest sample that the forecast could use
}

// Forecasts returns a result for each sample that is at least horizon after the first one. After
// a gap, the forecast reaches further than the horizon. The samples' times must increase.
func Forecasts(samples []forecast.Sample, horizon time.Duration) []Result {
	results := make([]Result, 0, len(samples))
	f := feeder{horizon: horizon}
	for _, s := range samples {
		for f.fed < len(samples) && !samples[f.fed].Time.After(s.Time.Add(-horizon)) {
			f.feed(samples[:f.fed+1])
		}
		if f.fed > 0 {
			point, _ := f.model.At(s.Time) // the model has a sample
			results = append(results, Result{Point: point, Actual: s.Value, Known: samples[f.fed-1].Value})
		}
	}
	return results
}

// A feeder keeps a model whose step fits the samples so far.
type feeder struct {
	horizon, step  time.Duration
	model          *forecast.Model
	fed, nextCheck int
}

// feed observes the last of the known samples. If their step has changed, it starts again with
// a new model. It checks ever more rarely, so all restarts together cost at most five replays.
func (f *feeder) feed(known []forecast.Sample) {
	if len(known) >= f.nextCheck {
		f.nextCheck = len(known) + len(known)/4 + 1
		step := min(max(Step(known), forecast.MinStep), 24*time.Hour)
		if !near(f.step, step, 0.05) {
			f.step, f.model, f.fed = step, forecast.New(step, f.horizon), 0
		}
	}
	for _, s := range known[f.fed:] {
		f.model.Observe(s.Time, s.Value)
	}
	f.fed = len(known)
}

func near(a, b time.Duration, share float64) bool {
	return math.Abs(float64(a)-float64(b)) <= share*float64(b)
}

// Step returns the usual time between the latest samples, or 0 if there is only one. It is right
// even if most samples are missing, or their times jitter.
func Step(samples []forecast.Sample) time.Duration {
	samples = samples[max(0, len(samples)-stepSamples):]
	var gaps []time.Duration
	for i := 1; i < len(samples); i++ {
		gaps = append(gaps, samples[i].Time.Sub(samples[i-1].Time))
	}
	if len(gaps) == 0 {
		return 0
	}
	slices.Sort(gaps)
	// Take the median of the gaps that are well below twice the lower quartile.
	n := len(gaps)
	for float64(gaps[n-1]) > 1.75*float64(gaps[len(gaps)/4]) {
		n--
	}
	for _, minutes := range roundSteps {
		if near(gaps[n/2], minutes*time.Minute, 0.08) {
			return minutes * time.Minute
		}
	}
	return gaps[n/2]
}

// An Alarm is an anomaly and its time.
type Alarm struct {
	Time time.Time
	forecast.Anomaly
}

// Alarms returns every sample that the detector finds anomalous.
func Alarms(samples []forecast.Sample) []Alarm {
	var alarms []Alarm
	d := forecast.NewDetector(0)
	for _, s := range samples {
		if anomaly, ok := d.Observe(s.Time, s.Value); ok {
			alarms = append(alarms, Alarm{s.Time, anomaly})
		}
	}
	return alarms
}

// IncidentLength is the time after an alarm during which further ones belong to the same incident.
const IncidentLength = 2 * time.Hour

// Incidents returns the first alarm of each incident.
func Incidents(alarms []Alarm) []Alarm {
	var first []Alarm
	for _, a := range alarms {
		if len(first) == 0 || a.Time.Sub(first[len(first)-1].Time) > IncidentLength {
			first = append(first, a)
		}
	}
	return first
}
