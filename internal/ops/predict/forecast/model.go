package forecast

import (
	"math"
	"slices"
	"time"
)

const (
	// MinStep is the finest resolution of a model. Of more frequent samples it uses one per MinStep.
	MinStep = time.Minute
	// MaxHorizon is the longest horizon that a model learns, and the longest span of a curve.
	MaxHorizon = 7 * day
	// MaxValue limits the magnitude of a sample, so that sums of squares stay finite. A larger
	// sample counts as MaxValue.
	MaxValue = 1e100

	day = 24 * time.Hour

	// clockReset is how far time must go back before a model assumes that the clock was
	// corrected. Otherwise one sample from the far future would make it ignore all others.
	clockReset = 2 * time.Hour
)

// standardHorizons are learned by every model. Forecasts for other horizons, and across gaps,
// interpolate between them. The first one rounds up to one step.
var standardHorizons = []time.Duration{1, 15 * time.Minute, time.Hour, 3 * time.Hour, 8 * time.Hour, day}

// A Point is the forecast for one time. Value estimates the median, and the others the 10 %, 90 %
// and 99 % quantiles.
type Point struct {
	Time                 time.Time
	Value, Q10, Q90, Q99 float64
}

// A Model forecasts one series.
type Model struct {
	perDay     int64        // slots in a day
	predictors []*predictor // by increasing lead
	seasons    seasons

	started   bool
	origin    int64 // the Unix milliseconds of slot 0, which is the first sample
	lastTime  time.Time
	lastValue float64
	negative  bool // a sample was negative, so forecasts may be
}

// New returns a model for samples that are step apart. It measures its [Accuracy] at the given
// horizons. A step is limited to the range from [MinStep] to a day, and is shortened until it
// divides a day.
func New(step time.Duration, horizons ...time.Duration) *Model {
	step = min(max(step, MinStep), day)
	m := &Model{perDay: int64((day + step - 1) / step)}
	m.seasons = newSeasons(m.perDay)
	var leads []int64
	for _, h := range slices.Concat(standardHorizons, horizons) {
		leads = append(leads, m.lead(min(h, MaxHorizon)))
	}
	slices.Sort(leads)
	for _, lead := range slices.Compact(leads) {
		m.predictors = append(m.predictors, newPredictor(lead, m.perDay))
	}
	return m
}

// Step returns the resolution of the model.
func (m *Model) Step() time.Duration { return day / time.Duration(m.perDay) }

// lead returns the number of slots in a horizon, rounded up.
func (m *Model) lead(horizon time.Duration) int64 {
	return max(1, int64(math.Ceil(float64(horizon)/float64(day)*float64(m.perDay)-1e-6)))
}

// slot returns the slot nearest to t.
func (m *Model) slot(t time.Time) int64 {
	return int64(math.Round(float64(t.UnixMilli()-m.origin) / float64(day.Milliseconds()) * float64(m.perDay)))
}

// Observe adds a sample. Samples come in time order, and may be up to half a step early or late.
// One that falls into the step of the previous sample, or shortly before it, is ignored. If time
// goes back by more than two hours, the model follows the new clock and keeps what it has learned.
func (m *Model) Observe(t time.Time, value float64) {
	if !finite(value) {
		return
	}
	if !m.started {
		m.origin = t.UnixMilli()
	}
	slot := m.slot(t)
	if m.started && slot <= m.seasons.slot {
		if slot == m.seasons.slot || m.lastTime.Sub(t) <= clockReset {
			return
		}
		m.seasons.forgetRecent()
		for _, p := range m.predictors {
			p.forgetPending()
		}
	}
	value = min(max(value, -MaxValue), MaxValue)
	m.started, m.lastTime, m.lastValue = true, t, value
	m.negative = m.negative || value < 0

	y := m.seasons.observe(slot, root(value))
	for _, p := range m.predictors {
		p.learn(slot, y, value)
		m.issue(p)
	}
}

// issue records the forecast of p from the latest sample, to be scored when its time comes.
func (m *Model) issue(p *predictor) {
	f := p.issue(&m.seasons)
	f.point = m.point(time.Time{}, f.band)
	f.lastValue = m.lastValue
	weekAgo, ok := m.seasons.past(f.slot - 7*m.perDay)
	f.weekAgo, f.hasWeekAgo = square(weekAgo.raw), ok
}

// Forecast returns the forecast for horizon after the latest sample. The horizon is rounded up to
// whole steps. The result is false until there is a sample; [Model.Accuracy] tells how far to
// trust it.
func (m *Model) Forecast(horizon time.Duration) (Point, bool) {
	if !m.started {
		return Point{}, false
	}
	return m.ahead(m.lead(horizon)), true
}

// At returns the forecast for t, which should be after the latest sample. Use it instead of
// [Model.Forecast] when the latest sample may be old.
func (m *Model) At(t time.Time) (Point, bool) {
	if !m.started {
		return Point{}, false
	}
	return m.point(t, m.band(max(1, m.slot(t)-m.seasons.slot))), true
}

// Curve returns a forecast for every step of the span after the latest sample, up to [MaxHorizon].
func (m *Model) Curve(span time.Duration) []Point {
	if !m.started || span <= 0 {
		return nil
	}
	curve := make([]Point, m.lead(min(span, MaxHorizon)))
	for i := range curve {
		curve[i] = m.ahead(int64(i + 1))
	}
	return curve
}

func (m *Model) ahead(lead int64) Point {
	t := m.lastTime.Add(time.Duration(lead/m.perDay) * day).Add(time.Duration(lead%m.perDay) * day / time.Duration(m.perDay))
	return m.point(t, m.band(lead))
}

// band forecasts lead slots ahead with the predictors of the nearest leads.
func (m *Model) band(lead int64) band {
	in := m.seasons.inputs(m.seasons.slot + lead)
	i := slices.IndexFunc(m.predictors, func(p *predictor) bool { return p.lead >= lead })
	if i < 0 {
		return m.predictors[len(m.predictors)-1].predict(&in)
	}
	above := m.predictors[i]
	if above.lead == lead {
		return above.predict(&in)
	}
	below := m.predictors[i-1] // the first lead is 1
	share := math.Log(float64(lead)/float64(below.lead)) / math.Log(float64(above.lead)/float64(below.lead))
	a, b := below.predict(&in), above.predict(&in)
	return band{
		low: mix(a.low, b.low, share), mid: mix(a.mid, b.mid, share),
		high: mix(a.high, b.high, share), top: mix(a.top, b.top, share),
	}
}

// point converts a band from square roots to the unit of the samples.
func (m *Model) point(t time.Time, b band) Point {
	lastRoot := root(m.lastValue)
	value := func(y float64) float64 {
		switch {
		case y == lastRoot, math.IsNaN(y):
			return m.lastValue // a constant series is predicted without a rounding error
		case y <= 0 && !m.negative:
			return 0
		}
		return min(max(square(y), -MaxValue), MaxValue)
	}
	p := Point{Time: t, Value: value(b.mid)}
	p.Q10 = min(value(b.low), p.Value)
	p.Q90 = max(value(b.high), p.Value)
	p.Q99 = max(value(b.top), p.Q90)
	return p
}

// Accuracy returns the recent errors at a horizon that was given to [New].
func (m *Model) Accuracy(horizon time.Duration) Accuracy {
	lead := m.lead(horizon)
	for _, p := range m.predictors {
		if p.lead == lead {
			return p.scores.accuracy(floorDiv(m.seasons.slot, m.perDay))
		}
	}
	return Accuracy{}
}

// root is the square root, extended to negative numbers as an odd function. square is its inverse.
func root(v float64) float64   { return math.Copysign(math.Sqrt(math.Abs(v)), v) }
func square(y float64) float64 { return y * math.Abs(y) }

func finite(v float64) bool { return !math.IsNaN(v) && !math.IsInf(v, 0) }

// mix moves a towards b by a share of the distance.
func mix(a, b, share float64) float64 { return a + share*(b-a) }

// wrap returns the index of a slot in a ring of n elements. Slots are negative before the origin.
func wrap(slot, n int64) int64 { return (slot%n + n) % n }

func floorDiv(a, n int64) int64 { return (a - wrap(a, n)) / n }
