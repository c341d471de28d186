package predict

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/ops/predict/forecast"
)

const (
	// activeAfterDays is how many days of samples scaling needs to follow the forecast.
	activeAfterDays = 14
	// minScored is how many recent forecasts must have been scored for that.
	minScored = int(slotsPerDay)
	// staleSlots is the age of the newest sample beyond which there is no forecast: 30 minutes.
	staleSlots = 6
)

// An outlook holds the results of the models for one slot. It never changes once published.
type outlook struct {
	slot    int64
	samples int64 // of sessions, in the retention period
	active  bool
	reason  string
	peak    float64 // the highest 99 % quantile of sessions within the lead time
	savings *admin.ScalingSavings

	series    []seriesOutlook // those with a recent sample
	anomalies []Anomaly
}

type seriesOutlook struct {
	name     string
	value    float64
	ahead    *forecast.Point // one lead time ahead; nil for a series without a model
	accuracy forecast.Accuracy
}

func newOutlook(h history, now int64) *outlook {
	o := &outlook{slot: now}
	for slot := h.oldest(now); slot <= now; slot++ {
		if !isMissing(h.at(sessions, slot)) {
			o.samples++
		}
	}
	o.reason = fmt.Sprintf("the history has %.1f of the %d days needed", o.days(), activeAfterDays)
	return o
}

// days returns the length of the history, rounded down to a tenth.
func (o *outlook) days() float64 { return float64(10*o.samples/slotsPerDay) / 10 }

func (o *outlook) mode() string {
	if o.active {
		return admin.ScalingActive
	}
	return admin.ScalingAdvising
}

func (t *tracker) fresh(now int64) bool { return t.samples > 0 && now-t.last <= staleSlots }

// forecast fills in the results of m, which may be nil.
func (o *outlook) forecast(m *models) {
	if m == nil {
		return
	}
	o.savings = m.savings
	for series := range m.series {
		t := &m.series[series]
		if !t.fresh(o.slot) {
			continue
		}
		so := seriesOutlook{name: seriesName(series), value: t.value}
		if t.model != nil {
			p, _ := t.model.At(timeOf(o.slot + m.leadSlots()))
			so.ahead, so.accuracy = &p, t.model.Accuracy(m.settings.Lead)
		}
		o.series = append(o.series, so)
		if t.anomaly.Series != "" && o.slot-slotOf(t.anomaly.Time) < anomalySlots {
			o.anomalies = append(o.anomalies, t.anomaly)
		}
	}
	t := &m.series[sessions]
	if t.fresh(o.slot) {
		o.peak = m.peak(o.slot)
	}
	if o.samples >= activeAfterDays*slotsPerDay {
		o.active, o.reason = trust(t.fresh(o.slot), t.model.Accuracy(m.settings.Lead), m.settings.Lead)
	}
}

// peak returns the highest quantile forecast for the time from now to one lead time
// ahead. So a node that was wanted for some time stays wanted until then.
func (m *models) peak(now int64) (peak float64) {
	for slot := now - m.leadSlots(); slot <= now; slot++ {
		q99 := math.NaN()
		if i := int64(len(m.steps)) - 1 - (m.through - slot); i >= 0 && slot <= m.through {
			q99 = m.steps[i].q99
		}
		if math.IsNaN(q99) {
			p, _ := m.series[sessions].model.At(timeOf(slot + m.leadSlots()))
			q99 = p.Q99
		}
		peak = max(peak, q99)
	}
	return peak
}

// trust decides whether scaling follows the forecasts of a long enough history.
func trust(fresh bool, a forecast.Accuracy, lead time.Duration) (active bool, reason string) {
	comparison := fmt.Sprintf("the recent error %s ahead is %.1f sessions, against %.1f for the last value", shortDuration(lead), a.MAE, a.LastValueMAE)
	switch {
	case !fresh:
		return false, fmt.Sprintf("there is no sample of the last %s", shortDuration(staleSlots*admin.LoadStep))
	case a.Samples < minScored:
		return false, fmt.Sprintf("%d of the %d recent forecasts needed have been scored", a.Samples, minScored)
	case a.MAE >= a.LastValueMAE:
		return false, "the forecast does not beat the naive rule: " + comparison
	}
	return true, comparison
}

// shortDuration formats whole minutes without the seconds, as in 30m.
func shortDuration(d time.Duration) string { return strings.TrimSuffix(d.String(), "0s") }

// nodes returns how many carry a number of sessions.
func (s Settings) nodes(open float64) int {
	return forecast.WantedNodes(open, 0, float64(s.SessionsPerNode), s.MinNodes)
}

// advice combines an outlook with the present sessions of the region.
func (s *Service) advice(o *outlook, open int) admin.ScalingAdvice {
	a := admin.ScalingAdvice{
		Mode: o.mode(), Reason: o.reason, Sessions: open, Savings: o.savings,
		NeededNodes:     s.settings.nodes(float64(open)),
		AdvisedNodes:    forecast.WantedNodes(float64(open), o.peak, float64(s.settings.SessionsPerNode), s.settings.MinNodes),
		SessionsPerNode: s.settings.SessionsPerNode, MinNodes: s.settings.MinNodes, LeadSeconds: int64(s.settings.Lead / time.Second),
	}
	if a.WantedNodes = a.NeededNodes; o.active {
		a.WantedNodes = a.AdvisedNodes
	}
	for _, n := range s.cluster.ServingNodes(nil) {
		if n.Region == s.cluster.Region && !s.cluster.Draining(n.Node) {
			a.PresentNodes++
		}
	}
	return a
}
