// Package metric lets components report Prometheus metrics at scrape time.
// Every metric is also listed in docs/reference/metrics.md.
package metric

import (
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/starling-im/starling/internal/times"
)

// Desc describes a metric.
type Desc = prometheus.Desc

// New describes the metric starling_NAME.
func New(name, help string, labels ...string) *Desc {
	return prometheus.NewDesc("starling_"+name, help, labels, nil)
}

// Sink receives the samples of one scrape.
type Sink chan<- prometheus.Metric

// Gauge reports a current value.
func (s Sink) Gauge(d *Desc, value float64, labels ...string) {
	s <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
}

// Bool reports a gauge that is 1 or 0.
func (s Sink) Bool(d *Desc, on bool, labels ...string) {
	value := 0.0
	if on {
		value = 1
	}
	s.Gauge(d, value, labels...)
}

// Counter reports a total.
func (s Sink) Counter(d *Desc, value uint64, labels ...string) {
	s <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(value), labels...)
}

// CounterByLabel reports one total for each value of the metric's only label.
func (s Sink) CounterByLabel(d *Desc, totals map[string]uint64) {
	for label, n := range totals {
		s.Counter(d, n, label)
	}
}

// classicBounds are the upper bounds of the classic buckets, as powers of two of a second.
var classicBounds = []int{-16, -13, -10, -7, -4, -1, 2}

// Histogram reports a native histogram, with classic buckets for text scrapers.
func (s Sink) Histogram(d *Desc, t times.Times, since time.Time) {
	count := t.Brief
	for _, n := range t.Buckets {
		count += uint64(n)
	}
	native, err := prometheus.NewConstNativeHistogram(d, count, t.Sum.Seconds(), t.Buckets, nil, t.Brief, times.Schema, times.Shortest, since)
	if err != nil {
		s <- prometheus.NewInvalidMetric(d, err)
		return
	}
	h := histogram{Metric: native}
	for _, exponent := range classicBounds {
		bound, below := math.Exp2(float64(exponent)), t.Brief
		for i, n := range t.Buckets {
			if i <= exponent<<times.Schema {
				below += uint64(n)
			}
		}
		h.classic = append(h.classic, &dto.Bucket{UpperBound: &bound, CumulativeCount: &below})
	}
	s <- h
}

type histogram struct {
	prometheus.Metric
	classic []*dto.Bucket
}

// Write implements prometheus.Metric.
func (h histogram) Write(m *dto.Metric) error {
	if err := h.Metric.Write(m); err != nil {
		return err
	}
	m.Histogram.Bucket = h.classic
	return nil
}

// Collector returns a collector that calls each function on every scrape.
func Collector(collect ...func(Sink)) prometheus.Collector { return collector(collect) }

type collector []func(Sink)

// Describe sends nothing, because the set of metrics depends on the cluster.
func (collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c collector) Collect(out chan<- prometheus.Metric) {
	for _, collect := range c {
		collect(out)
	}
}
