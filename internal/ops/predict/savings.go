package predict

import (
	"math"
	"slices"

	"github.com/starling-im/starling/api/admin"
)

const (
	// savingsSlots is the period over which the advice is replayed.
	savingsSlots = 7 * slotsPerDay
	// reactiveShortPercent is how much of the time the reactive scaler may be short.
	reactiveShortPercent = 1
)

// A capacity is what a scaler has in one slot, in sessions.
type capacity struct {
	paid  float64 // including nodes that are still starting
	ready float64
}

// simulate returns the capacities of a scaler that asks for targets[i] in slot i,
// or for nothing if that is NaN. A node is paid for at once, is ready after the
// lead time, and is kept at least until then.
func simulate(targets []float64, lead int) []capacity {
	result := make([]capacity, len(targets))
	for i := range targets {
		for _, target := range targets[max(0, i-lead) : i+1] {
			if target > result[i].paid {
				result[i].paid = target
			}
		}
		result[i].ready = result[i].paid
		for _, earlier := range result[max(0, i-lead):i] {
			result[i].ready = min(result[i].ready, earlier.paid)
		}
	}
	return result
}

// savings replays the advice against the sessions that followed, and compares its
// cost with that of a fixed number of nodes and of a reactive scaler. The result is
// nil if less than a day can be scored.
func savings(steps []step, s Settings) *admin.ScalingSavings {
	lead := int(s.Lead / admin.LoadStep)
	var scored []int
	loads, advice := make([]float64, len(steps)), make([]float64, len(steps))
	for i, st := range steps {
		loads[i], advice[i] = st.sessions, max(st.sessions, st.q99)
		if i >= lead && !math.IsNaN(st.sessions) && !math.IsNaN(steps[i-lead].sessions) {
			scored = append(scored, i)
		}
	}
	if len(scored) < int(slotsPerDay) {
		return nil
	}
	predictive, reactive := simulate(advice, lead), simulate(loads, lead)
	margin := reactiveMargin(loads, reactive, scored, s)
	var paid, paidReactive, peak, short int
	for _, i := range scored {
		needed := s.nodes(loads[i])
		peak = max(peak, needed)
		paid += s.nodes(predictive[i].paid)
		paidReactive += s.nodes(withMargin(reactive[i].paid, margin))
		if s.nodes(predictive[i].ready) < needed {
			short++
		}
	}
	hours := func(slots int) float64 { return float64(slots) * admin.LoadStep.Hours() }
	return &admin.ScalingSavings{
		Hours: hours(len(scored)), NodeHours: hours(paid), ShortRatio: float64(short) / float64(len(scored)),
		SavedVsPeak: hours(peak*len(scored) - paid), SavedVsReactive: hours(paidReactive - paid),
	}
}

// withMargin adds a margin to the square root of a load, because noise grows with the load.
func withMargin(load, margin float64) float64 { return load + margin*(2*math.Sqrt(load)+margin) }

// reactiveMargin returns the smallest margin with which a reactive scaler is short
// in at most reactiveShortPercent of the scored slots.
func reactiveMargin(loads []float64, reactive []capacity, scored []int, s Settings) float64 {
	margins := make([]float64, len(scored))
	for n, i := range scored {
		if needed := s.nodes(loads[i]); s.nodes(reactive[i].ready) < needed {
			// One session more than fits on one node less.
			margins[n] = math.Sqrt(float64(needed-1)*float64(s.SessionsPerNode)+1) - math.Sqrt(reactive[i].ready)
		}
	}
	slices.Sort(margins)
	return margins[len(margins)-1-len(margins)*reactiveShortPercent/100]
}
