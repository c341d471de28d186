package backtest

import (
	"math"
	"slices"
	"time"

	"github.com/starling-im/starling/internal/ops/predict/forecast"
)

const (
	// ScoredFrom is the share of a series' samples that is only learned from.
	ScoredFrom = 0.7

	week = 7 * 24 * time.Hour

	// In the simulation of scaling, nodesAtPeak nodes carry the 99th percentile of the unscored
	// samples, there are at least minNodes, and a node stays for at least hold.
	nodesAtPeak = 20
	minNodes    = 2
	hold        = 30 * time.Minute
	// reactiveShort is the share of the time for which the reactive scaler may lack nodes.
	reactiveShort = 0.01
)

// A Score describes the forecasts for the last part of a series. A figure that cannot be
// computed is NaN.
type Score struct {
	Samples int
	// RelativeMAE is the mean absolute error, divided by that of predicting the value of a week
	// earlier. LastValueMAE is the same ratio for predicting the latest known value.
	RelativeMAE, LastValueMAE float64
	UnderQ90, UnderQ99        float64
	// NodeHours are used by scaling to the forecast, which lacks nodes for the share Short of the
	// time. ReactiveNodeHours are used by scaling to the latest known value plus the smallest
	// margin that, in hindsight, lacks nodes 1 % of the time.
	NodeHours, ReactiveNodeHours, Short float64
}

// Evaluate scores the results of [Forecasts] that follow the share from of the samples.
func Evaluate(samples []forecast.Sample, results []Result, from float64) Score {
	nan := math.NaN()
	score := Score{0, nan, nan, nan, nan, nan, nan, nan}
	learned := samples[:int(from*float64(len(samples)))]
	scored := results[max(0, len(results)-(len(samples)-len(learned))):]
	if score.Samples = len(scored); len(scored) == 0 {
		return score
	}
	step := Step(samples)
	var model, lastValue, lastWeek, under90, under99 float64
	for _, r := range scored {
		if weekAgo, ok := valueAt(samples, r.Time.Add(-week), step/2); ok {
			model += math.Abs(r.Actual - r.Value)
			lastValue += math.Abs(r.Actual - r.Known)
			lastWeek += math.Abs(r.Actual - weekAgo)
		}
		if r.Actual <= r.Q90 {
			under90++
		}
		if r.Actual <= r.Q99 {
			under99++
		}
	}
	if lastWeek > 0 {
		score.RelativeMAE, score.LastValueMAE = model/lastWeek, lastValue/lastWeek
	}
	score.UnderQ90, score.UnderQ99 = under90/float64(len(scored)), under99/float64(len(scored))

	if s := (scaler{results: scored, perNode: percentile99(learned) / nodesAtPeak}); s.perNode > 0 {
		nodes, short := s.run(func(r Result) float64 { return r.Q99 })
		score.NodeHours, score.Short = nodes*step.Hours(), short
		score.ReactiveNodeHours = s.reactive() * step.Hours()
	}
	return score
}

// valueAt returns the first sample within the tolerance of t.
func valueAt(samples []forecast.Sample, t time.Time, tolerance time.Duration) (float64, bool) {
	i, _ := slices.BinarySearchFunc(samples, t.Add(-tolerance), func(s forecast.Sample, t time.Time) int { return s.Time.Compare(t) })
	if i == len(samples) || samples[i].Time.After(t.Add(tolerance)) {
		return 0, false
	}
	return samples[i].Value, true
}

func percentile99(samples []forecast.Sample) float64 {
	if len(samples) == 0 {
		return 0
	}
	values := make([]float64, len(samples))
	for i, s := range samples {
		values[i] = s.Value
	}
	slices.Sort(values)
	return values[len(values)*99/100]
}

// A scaler simulates a region whose new nodes need the horizon to start.
type scaler struct {
	results []Result
	perNode float64
}

// run returns the sum of the nodes over all samples, and the share of samples with too few.
func (s scaler) run(expected func(Result) float64) (nodes, short float64) {
	type decision struct {
		time  time.Time
		nodes int
	}
	var held []decision // in time order, with falling numbers of nodes
	for _, r := range s.results {
		d := decision{r.Time, forecast.WantedNodes(r.Known, expected(r), s.perNode, minNodes)}
		for len(held) > 0 && held[len(held)-1].nodes <= d.nodes {
			held = held[:len(held)-1]
		}
		for held = append(held, d); r.Time.Sub(held[0].time) >= hold; {
			held = held[1:]
		}
		nodes += float64(held[0].nodes)
		if held[0].nodes < forecast.WantedNodes(r.Actual, 0, s.perNode, minNodes) {
			short++
		}
	}
	return nodes, short / float64(len(s.results))
}

// reactive returns the sum of the nodes of the reactive scaler. Like the forecasts' band, its
// margin is added to the square root of the load.
func (s scaler) reactive() float64 {
	with := func(margin float64) (nodes, short float64) {
		return s.run(func(r Result) float64 {
			y := math.Sqrt(max(r.Known, 0)) + margin
			return y * y
		})
	}
	var low, high float64
	for _, r := range s.results {
		high = max(high, math.Sqrt(min(max(r.Actual, 0), forecast.MaxNodes*s.perNode)))
	}
	for range 24 {
		if _, short := with((low + high) / 2); short <= reactiveShort {
			high = (low + high) / 2
		} else {
			low = (low + high) / 2
		}
	}
	nodes, _ := with(high)
	return nodes
}
