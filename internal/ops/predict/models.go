package predict

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/ops/predict/forecast"
)

const (
	// anomalyWarmup is how many samples a series needs before it reports anomalies.
	// In its first week, every new peak is one.
	anomalyWarmup = 7 * slotsPerDay
	// anomalySlots is how long an anomaly stays current: 30 minutes.
	anomalySlots = 6
	// savingsInterval is how often savings are recomputed, in slots: every hour.
	savingsInterval = 12
)

// forecastSeries lists the series that have a model.
var forecastSeries = []int{sessions, messages, disk}

// anomalyMargins lists the series that have a detector, with how far a value must
// be outside the usual range. On an idle cluster, a single client leaves that range.
var anomalyMargins = map[int]float64{sessions: 20, messages: 1, deliveries: 10}

// An Anomaly is a sample of a region's load outside its usual range, Low to High.
type Anomaly struct {
	Region, Series   string
	Time             time.Time
	Value, Low, High float64
}

// tracker follows one series.
type tracker struct {
	model    *forecast.Model    // or nil
	detector *forecast.Detector // or nil
	samples  int64              // observed so far
	last     int64              // the slot of the newest one
	value    float64            // its value
	anomaly  Anomaly            // the newest one
}

// models is what a node has learned from its region's history.
type models struct {
	settings Settings
	through  int64 // the newest slot that has been observed
	series   [seriesCount]tracker
	steps    []step // one for each slot up to through, for savingsSlots and a lead time

	savings   *admin.ScalingSavings
	savingsAt int64
}

// A step holds the sessions in a slot, and the 99 % quantile that was then forecast
// for one lead time later. Both are NaN if the sample is missing.
type step struct{ sessions, q99 float64 }

func newModels(settings Settings, first int64) *models {
	m := &models{settings: settings, through: first - 1}
	for _, series := range forecastSeries {
		m.series[series].model = forecast.New(admin.LoadStep, m.horizons()...)
	}
	for series := range anomalyMargins {
		m.series[series].detector = forecast.NewDetector(admin.LoadStep)
	}
	return m
}

// horizons returns those at which accuracy is measured, in increasing order.
func (m *models) horizons() []time.Duration {
	horizons := []time.Duration{m.settings.Lead, time.Hour, 24 * time.Hour}
	slices.Sort(horizons)
	return slices.Compact(horizons)
}

func (m *models) leadSlots() int64 { return int64(m.settings.Lead / admin.LoadStep) }

// advance observes the samples after m.through, up to the slot now.
func (m *models) advance(h history, now int64) {
	for slot := max(m.through+1, h.oldest(now)); slot <= now; slot++ {
		for series := range m.series {
			if value := h.at(series, slot); !isMissing(value) {
				m.observe(series, slot, float64(value))
			}
		}
	}
	if extra := int64(len(m.steps)) - savingsSlots - m.leadSlots(); extra > 0 {
		m.steps = m.steps[extra:]
	}
	if m.through >= m.savingsAt+savingsInterval {
		m.savings, m.savingsAt = savings(m.steps, m.settings), m.through
	}
}

func (m *models) observe(series int, slot int64, value float64) {
	for m.through = max(m.through, slot-keptSlots); m.through < slot; m.through++ {
		m.steps = append(m.steps, step{math.NaN(), math.NaN()})
	}
	t, at := &m.series[series], timeOf(slot)
	t.samples, t.last, t.value = t.samples+1, slot, value
	if t.model != nil {
		t.model.Observe(at, value)
	}
	if series == sessions {
		p, _ := t.model.Forecast(m.settings.Lead)
		m.steps[len(m.steps)-1] = step{value, p.Q99}
	}
	if t.detector == nil {
		return
	}
	a, found := t.detector.Observe(at, value)
	if found && t.samples > anomalyWarmup && max(a.Low-a.Value, a.Value-a.High) >= anomalyMargins[series] {
		t.anomaly = Anomaly{Series: seriesName(series), Time: at, Value: a.Value, Low: max(0, a.Low), High: a.High}
	}
}

// updateModels brings the models and the outlook up to date. It rebuilds the models
// if the past has changed, as after an import, a repair or a correction of the clock.
func (s *Service) updateModels() {
	s.modelMu.Lock()
	defer s.modelMu.Unlock()
	now := s.slot()
	s.mu.Lock()
	changed := s.changed
	if changed == never && now == s.outlook.Load().slot {
		s.mu.Unlock()
		return
	}
	h := maps.Clone(s.histories[s.cluster.Region])
	s.changed = never
	s.mu.Unlock()
	if s.models != nil && (changed <= s.models.through || now < s.models.through) {
		s.models = nil
	}
	if first := h.oldest(now); s.models == nil && first <= now {
		s.models = newModels(s.settings, first)
	}
	if s.models != nil {
		s.models.advance(h, now)
	}
	next := newOutlook(h, now)
	next.forecast(s.models)
	if was := s.outlook.Swap(next); was.active != next.active {
		s.cfg.Log.Info("predictive scaling has changed its mode", "mode", next.mode(), "reason", next.reason)
	}
}

// Anomalies returns the anomalies of the last 30 minutes in the load of this node's
// region, at most one per series.
func (s *Service) Anomalies() []Anomaly {
	anomalies := slices.Clone(s.outlook.Load().anomalies)
	for i := range anomalies {
		anomalies[i].Region = s.cluster.Region
	}
	return anomalies
}
