package forecast

import (
	"math"
	"time"
)

const (
	// DetectorWarmup is the number of samples that a [Detector] needs before its first alarm.
	DetectorWarmup = 150

	detectorHours = 14 * 24
	smoothingGain = 0.15
	// rangeMargin is the share of the range by which a value may leave it.
	rangeMargin = 0.05
)

// An Anomaly is a value outside the range from Low to High.
type Anomaly struct {
	Value, Low, High float64
	// Smoothed is set if only the moving average left its range. Value, Low and High then
	// describe the moving average.
	Smoothed bool
}

type interval struct {
	low, high float64
}

func (a interval) join(b interval) interval { return interval{min(a.low, b.low), max(a.high, b.high)} }

// check reports whether v is outside the interval by more than the margin.
func (a interval) check(v float64) (Anomaly, bool) {
	// The second term is for the rounding errors of a constant series.
	margin := max(rangeMargin*(a.high-a.low), 1e-9*math.Abs(a.high))
	an := Anomaly{Value: v, Low: a.low - margin, High: a.high + margin}
	return an, v < an.Low || v > an.High
}

// An hourRange holds the ranges of the samples of one hour.
type hourRange struct {
	hour            int64
	samples         int
	value, smoothed interval
}

func (h *hourRange) join(o hourRange) {
	if h.samples == 0 {
		h.value, h.smoothed = o.value, o.smoothed
	}
	h.samples += o.samples
	h.value, h.smoothed = h.value.join(o.value), h.smoothed.join(o.smoothed)
}

// A Detector raises an alarm when a value, or its moving average, leaves its own range of the last
// 14 days by more than 5 % of that range. The range always covers at least [DetectorWarmup]
// samples. One extreme value widens it for 14 days, and a slow drift raises no alarm.
type Detector struct {
	step     time.Duration
	last     time.Time
	smoothed float64
	hour     int64       // advances with the samples, and never goes back
	hours    []hourRange // the oldest first
	all      hourRange   // their union
}

// NewDetector returns a detector for samples that are step apart. It ignores a sample that comes
// less than half a step after the previous one. With a step of 0 it takes samples at any rate.
func NewDetector(step time.Duration) *Detector { return &Detector{step: step} }

// Observe adds a sample and reports whether it is an anomaly. It treats time as [Model.Observe] does.
func (d *Detector) Observe(t time.Time, value float64) (Anomaly, bool) {
	if !finite(value) {
		return Anomaly{}, false
	}
	value = min(max(value, -MaxValue), MaxValue)
	if d.all.samples == 0 {
		d.smoothed, d.last = value, t
	} else if since := t.Sub(d.last); since >= -clockReset && since <= d.step/2 {
		return Anomaly{}, false
	}
	d.hour += max(0, floorDiv(t.Unix(), 3600)-floorDiv(d.last.Unix(), 3600))
	d.last, d.smoothed = t, mix(d.smoothed, value, smoothingGain)
	d.expire()

	an, alarm := d.all.value.check(value)
	if !alarm {
		an, alarm = d.all.smoothed.check(d.smoothed)
		an.Smoothed = true
	}
	alarm = alarm && d.all.samples >= DetectorWarmup

	if len(d.hours) == 0 || d.hours[len(d.hours)-1].hour != d.hour {
		d.hours = append(d.hours, hourRange{hour: d.hour})
	}
	sample := hourRange{samples: 1, value: interval{value, value}, smoothed: interval{d.smoothed, d.smoothed}}
	d.hours[len(d.hours)-1].join(sample)
	d.all.join(sample)
	if !alarm {
		return Anomaly{}, false
	}
	return an, true
}

// expire drops the hours that are too old, as long as enough samples remain.
func (d *Detector) expire() {
	old, left := 0, d.all.samples
	for old < len(d.hours) && d.hours[old].hour < d.hour-detectorHours && left-d.hours[old].samples >= DetectorWarmup {
		left -= d.hours[old].samples
		old++
	}
	if old == 0 {
		return
	}
	d.hours, d.all = d.hours[old:], hourRange{}
	for _, h := range d.hours {
		d.all.join(h)
	}
}
