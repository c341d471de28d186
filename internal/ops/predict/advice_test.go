package predict

import (
	"encoding/json"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/ops/predict/forecast"
	"github.com/starling-im/starling/mesh"
)

func TestWantedNodesRiseBeforeTheLoad(t *testing.T) {
	simulateWorld(t, func(t *testing.T, w *world) {
		w.start("fra-1")
		w.change(func() { w.nodes["fra-1"].load = wave })
		w.seed("fra-1", admin.SeriesSessions, 13*day, wave)
		w.wait(time.Minute)
		var wanted []int
		early := 0
		for i := range 2 * int(slotsPerDay) {
			a, needed := w.gauges("fra-1"), (wave(time.Now())+99)/100
			wanted = append(wanted, a.WantedNodes)
			switch secondDay := i >= int(slotsPerDay); {
			case a.NeededNodes < needed || a.WantedNodes < a.NeededNodes || a.AdvisedNodes > needed+2:
				t.Fatalf("at %v, %d nodes are needed: %+v", time.Now().UTC(), needed, a)
			case secondDay != (a.Mode == admin.ScalingActive), !secondDay && a.WantedNodes != a.NeededNodes:
				t.Fatalf("at %v: %+v", time.Now().UTC(), a)
			case secondDay && wanted[i-6] < needed:
				t.Errorf("at %v, %d nodes are needed, but %d were wanted half an hour before", time.Now().UTC(), needed, wanted[i-6])
			case !secondDay && a.AdvisedNodes > a.NeededNodes:
				early++
			}
			w.wait(step5)
		}
		if early < 30 || wanted[len(wanted)-1] != 1 {
			t.Errorf("the first day's advice was ahead of the need in %d samples, and the night wants %d nodes", early, wanted[len(wanted)-1])
		}
		s := w.gauges("fra-1").Savings
		if s == nil || math.Round(s.Hours) != 168 || s.ShortRatio > 0.01 || s.SavedVsPeak < 168*5 || s.SavedVsReactive <= 0 {
			t.Fatalf("savings: %+v", s)
		}
		t.Logf("%+v; %s", *s, w.gauges("fra-1").Reason)

		// Without samples the forecast is not trusted.
		w.start("fra-2")
		w.end("fra-2", mesh.Failed)
		w.wait((staleSlots + 1) * step5)
		if a := w.gauges("fra-1"); a.Mode != admin.ScalingAdvising || !strings.Contains(a.Reason, "no sample of the last 30m") {
			t.Errorf("after a gap: %+v", a)
		}
	})
}

func TestWantedNodesFollowABurstOnAnyNode(t *testing.T) {
	simulateWorld(t, func(t *testing.T, w *world) {
		w.settings.MinNodes = 2
		w.start("fra-1", "fra-2")
		w.wait(time.Minute)
		if a := w.gauges("fra-1"); a.WantedNodes != 2 || a.Sessions != 20 || a.PresentNodes != 2 {
			t.Errorf("at rest: %+v", a)
		}
		w.change(func() {
			for _, n := range w.nodes {
				n.load = func(time.Time) int { return 330 }
			}
		})
		if a := w.gauges("fra-1"); a.WantedNodes != 4 {
			t.Errorf("a node counts its own sessions at once: %+v", a)
		}
		w.wait(tickInterval)
		if a := w.gauges("fra-1"); a.WantedNodes != 7 {
			t.Errorf("after a tick: %+v", a)
		}
		w.change(func() { w.nodes["fra-2"].silent = true })
		w.wait(step5)
		if a := w.gauges("fra-1"); a.WantedNodes != 7 {
			t.Errorf("while a node is too busy to answer: %+v", a)
		}
	})
}

func TestOnlyAForecastThatBeatsTheLastValueIsTrusted(t *testing.T) {
	for want, a := range map[string]forecast.Accuracy{
		"does not beat the naive rule: the recent error 30m ahead is 5.0 sessions, against 4.0": {Samples: 2000, MAE: 5, LastValueMAE: 4},
		"is 0.0 sessions, against 0.0":  {Samples: 2000},
		"10 of the 288 recent forecast": {Samples: 10, MAE: 1, LastValueMAE: 4},
	} {
		if active, reason := trust(true, a, DefaultLead); active || !strings.Contains(reason, want) {
			t.Errorf("%+v: active is %v, because %s", a, active, reason)
		}
	}
}

func TestAnomaliesNeedAWeekAndARealChange(t *testing.T) {
	simulateWorld(t, func(t *testing.T, w *world) {
		w.start("fra-1", "iad-1")
		w.seed("fra-1", admin.SeriesSessions, 7*day, func(time.Time) int { return 10 })
		w.seed("iad-1", admin.SeriesSessions, 2*day, func(time.Time) int { return 10 })
		play := func(open int, d time.Duration) []Anomaly {
			w.change(func() {
				for _, n := range w.nodes {
					n.load = func(time.Time) int { return open }
				}
			})
			w.wait(d)
			if got := w.nodes["iad-1"].Anomalies(); len(got) > 0 {
				t.Errorf("after two days: %+v", got)
			}
			return w.nodes["fra-1"].Anomalies()
		}
		if got := play(12, step5+time.Minute); len(got) > 0 {
			t.Errorf("two more sessions: %+v", got)
		}
		got := play(500, step5)
		if len(got) != 1 || got[0].Region != "fra" || got[0].Series != admin.SeriesSessions || got[0].Value != 500 || got[0].High > 13 || time.Since(got[0].Time) != time.Minute {
			t.Errorf("a burst: %+v", got)
		}
		if f := w.forecast("iad-1", "fra"); len(f.Anomalies) != 1 || f.Node != "fra-1" {
			t.Errorf("node %s reports %+v", f.Node, f.Anomalies)
		}
		if got := play(10, anomalySlots*step5); len(got) > 0 {
			t.Errorf("half an hour later: %+v", got)
		}
	})
}

func TestLargestAnswersFitInAFrame(t *testing.T) {
	simulateWorld(t, func(t *testing.T, w *world) {
		w.start("fra-1")
		petabytes := func(t time.Time) int { return wave(t) * 1_234_567_890_123 }
		for _, series := range forecastSeries {
			w.seed("fra-1", seriesName(series), 2*day, petabytes)
		}
		f := w.forecast("fra-1", "")
		for _, s := range f.Series {
			if len(s.History) != 288 || len(s.Curve) != 48 || len(s.Accuracy) != 3 {
				t.Errorf("%s has %d samples, %d points and %d accuracies", s.Name, len(s.History), len(s.Curve), len(s.Accuracy))
			}
		}
		w.seed("fra-1", admin.SeriesCPU, 36*day, petabytes)
		all, err := admin.LoadHistory.Call(t.Context(), w.operator("fra-1"), admin.LoadHistoryArgs{Series: admin.SeriesCPU})
		if err != nil || int64(len(all.Values)) != keptSlots {
			t.Fatalf("%d samples, %v", len(all.Values), err)
		}
		for _, answer := range []any{f, all} {
			if text, err := json.Marshal(answer); err != nil || len(text) > query.MaxListBytes {
				t.Errorf("%T has %d bytes, %v", answer, len(text), err)
			}
		}
	})
}

// Each day needs 1 node for 18 hours and 4 nodes for 6 hours.
func TestSavingsOfAPerfectForecast(t *testing.T) {
	load := func(i int) float64 {
		if i%288 >= 144 && i%288 < 216 {
			return 400
		}
		return 100
	}
	var steps []step
	for i := range 288 + 6 {
		steps = append(steps, step{load(i), load(i + 6)})
	}
	s := Settings{SessionsPerNode: 100, MinNodes: 1, Lead: DefaultLead}
	// The 3 extra nodes start half an hour early and stay half an hour longer. A reactive
	// scaler would be short for 2 % of the day, so it keeps 4 nodes as its reserve, and has 8 at the peak.
	want := admin.ScalingSavings{Hours: 24, NodeHours: 24 + 3*7, SavedVsPeak: 4*24 - 45, SavedVsReactive: 4*24 + 4*6.5 - 45}
	got := savings(steps, s)
	if got == nil || math.Abs(got.NodeHours-want.NodeHours)+math.Abs(got.SavedVsPeak-want.SavedVsPeak)+math.Abs(got.SavedVsReactive-want.SavedVsReactive)+got.ShortRatio > 1e-9 {
		t.Errorf("got %+v, want %+v", got, want)
	}
	steps[100] = step{math.NaN(), math.NaN()}
	if got := savings(steps, s); got != nil {
		t.Errorf("less than a day was scored: %+v", got)
	}
}

// BenchmarkRebuild measures what a node does after a start or an import, with a full history.
func BenchmarkRebuild(b *testing.B) {
	const now = 20000 * slotsPerDay
	h := history{}
	for series := range uint32(seriesCount) {
		r := &record{id: series, first: now - keptSlots + 1, columns: [][]float32{nil}}
		for slot := r.first; slot <= now; slot++ {
			r.columns[0] = append(r.columns[0], float32(wave(timeOf(slot))))
		}
		h.merge(r)
	}
	b.ReportAllocs()
	for b.Loop() {
		newModels(Settings{SessionsPerNode: 100, MinNodes: 1, Lead: DefaultLead}, h.oldest(now)).advance(h, now)
	}
}
