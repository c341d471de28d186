package predict

import (
	"slices"
	"time"

	"github.com/starling-im/starling/internal/metric"
)

var (
	metricWanted  = metric.New("wanted_nodes", "Nodes that the region should have: starling_advised_nodes if starling_scaling_active is 1, otherwise starling_needed_nodes. Use the maximum over the region's nodes.", "region")
	metricAdvised = metric.New("advised_nodes", "Nodes that carry the region's present sessions and the 99 % quantile of those within the lead time.", "region")
	metricNeeded  = metric.New("needed_nodes", "Nodes that carry the region's present sessions.", "region")
	metricActive  = metric.New("scaling_active", "1 if starling_wanted_nodes follows the forecast, 0 while the forecast only advises.", "region")
	metricSaved   = metric.New("scaling_saved_node_seconds", "Node time that following the advice saves over the last seven days, against a fixed number of nodes for the peak or a reactive scaler.", "region", "baseline")
	metricShort   = metric.New("scaling_short_ratio", "Fraction of the last seven days in which following the advice gives fewer nodes than needed.", "region")

	metricHistory  = metric.New("load_history_seconds", "Time covered by the region's samples of sessions, without gaps.", "region")
	metricLoad     = metric.New("region_load", "The newest sample of a total over the region's nodes.", "region", "series")
	metricForecast = metric.New("load_forecast", "The region's load one lead time ahead: q10, median, q90 and q99.", "region", "series", "estimate")
	metricError    = metric.New("load_forecast_error", "Mean absolute error one lead time ahead over the last seven days, of the forecast and of the naive rules last_value and last_week.", "region", "series", "method")
	metricAnomaly  = metric.New("load_anomaly", "1 if a sample of the last 30 minutes was outside the usual range of its series.", "region", "series")
)

// Collect reports the load, the forecast and the wanted nodes of this node's region.
// It reports nothing before the region's sessions have been counted.
func (s *Service) Collect(out metric.Sink) {
	open, counted := s.presentSessions()
	o, region := s.outlook.Load(), s.cluster.Region
	if !counted || o.slot == 0 {
		return
	}
	a := s.advice(o, open)
	out.Gauge(metricWanted, float64(a.WantedNodes), region)
	out.Gauge(metricAdvised, float64(a.AdvisedNodes), region)
	out.Gauge(metricNeeded, float64(a.NeededNodes), region)
	out.Bool(metricActive, o.active, region)
	out.Gauge(metricHistory, float64(o.samples*slotSeconds), region)
	if o.savings != nil {
		out.Gauge(metricSaved, o.savings.SavedVsPeak*time.Hour.Seconds(), region, "peak")
		out.Gauge(metricSaved, o.savings.SavedVsReactive*time.Hour.Seconds(), region, "reactive")
		out.Gauge(metricShort, o.savings.ShortRatio, region)
	}
	for series := range anomalyMargins {
		name := seriesName(series)
		out.Bool(metricAnomaly, slices.ContainsFunc(o.anomalies, func(a Anomaly) bool { return a.Series == name }), region, name)
	}
	for _, series := range o.series {
		out.Gauge(metricLoad, series.value, region, series.name)
		if p := series.ahead; p != nil {
			for estimate, value := range map[string]float64{"q10": p.Q10, "median": p.Value, "q90": p.Q90, "q99": p.Q99} {
				out.Gauge(metricForecast, value, region, series.name, estimate)
			}
		}
		if series.accuracy.Samples > 0 {
			out.Gauge(metricError, series.accuracy.MAE, region, series.name, "forecast")
			out.Gauge(metricError, series.accuracy.LastValueMAE, region, series.name, "last_value")
		}
		if series.accuracy.LastWeekSamples > 0 {
			out.Gauge(metricError, series.accuracy.LastWeekMAE, region, series.name, "last_week")
		}
	}
}
