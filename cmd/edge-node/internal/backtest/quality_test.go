package backtest

import (
	"encoding/csv"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/cmd/edge-node/internal/seriescsv"
	"github.com/starling-im/starling/internal/ops/predict/forecast"
)

// The quality tests measure the figures of docs/guide/forecasting.md on the files in the folder that
// STARLING_LOAD names. Without it, synthetic series stand in.

func readSeries(t *testing.T, name string) []seriescsv.Series {
	t.Helper()
	in, err := os.Open(filepath.Join(os.Getenv("STARLING_LOAD"), name))
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	file, err := seriescsv.Read(name, in, seriescsv.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return file.Series
}

// loadGroups returns the series by the first word of their names: nyc, bike and tweets.
func loadGroups(t *testing.T) map[string][]seriescsv.Series {
	if os.Getenv("STARLING_LOAD") == "" {
		return map[string][]seriescsv.Series{"wave": {{Samples: wave(rand.New(rand.NewPCG(1, 2)), time.Hour, 90*24)}}}
	}
	groups := map[string][]seriescsv.Series{}
	for _, s := range readSeries(t, "load_series.csv.gz") {
		group, _, _ := strings.Cut(s.Name, "_")
		groups[group] = append(groups[group], s)
	}
	return groups
}

// A portion is the scored part of a series, as shares of its samples.
type portion struct{ from, to float64 }

// groupScore combines ratios by their geometric mean, and shares by their mean. NodeHours is
// relative to the reactive scaler's.
func groupScore(group []seriescsv.Series, results [][]Result, p portion) Score {
	all, n := Score{RelativeMAE: 1, LastValueMAE: 1, NodeHours: 1}, float64(len(group))
	for i, series := range group {
		later := len(series.Samples) - int(p.to*float64(len(series.Samples)))
		s := Evaluate(series.Samples[:len(series.Samples)-later], results[i][:len(results[i])-later], p.from/p.to)
		all.RelativeMAE *= math.Pow(s.RelativeMAE, 1/n)
		all.LastValueMAE *= math.Pow(s.LastValueMAE, 1/n)
		all.NodeHours *= math.Pow(s.NodeHours/s.ReactiveNodeHours, 1/n)
		all.UnderQ90 += s.UnderQ90 / n
		all.UnderQ99 += s.UnderQ99 / n
		all.Short += s.Short / n
	}
	return all
}

func TestForecastQuality(t *testing.T) {
	groups := loadGroups(t)
	portions := []portion{{ScoredFrom, 1}, {0.2, 0.4}, {0.4, 0.6}, {0.6, 0.8}, {0.8, 1}} // only the first has targets
	if groups["wave"] != nil {
		portions = []portion{{0.2, 1}}
	}
	for _, c := range []struct {
		horizon         time.Duration
		overall, single float64
	}{{time.Hour, 0.58, 0.70}, {6 * time.Hour, 0.80, 0.90}, {24 * time.Hour, 0.80, 0.90}} {
		overall := slices.Repeat([]float64{1}, len(portions))
		for name, group := range groups {
			var results [][]Result
			for _, s := range group {
				results = append(results, Forecasts(s.Samples, c.horizon))
			}
			for i, p := range portions {
				s := groupScore(group, results, p)
				overall[i] *= math.Pow(s.RelativeMAE, 1/float64(len(groups)))
				line := fmt.Sprintf("%v %-6s %v: relative MAE %.3f (last value %.2f), under q90 %.3f, under q99 %.3f, node-hours %.3f, short %.2f %%",
					c.horizon, name, p, s.RelativeMAE, s.LastValueMAE, s.UnderQ90, s.UnderQ99, s.NodeHours, 100*s.Short)
				nodeHours, short := 0.80, 0.01
				switch name {
				case "tweets": // bursts cannot be predicted
					nodeHours, short = 1.55, 0.015
				case "wave": // so gentle that reacting costs little more
					nodeHours = 0.95
				}
				good := s.RelativeMAE <= c.single && s.UnderQ90 >= 0.87 && s.UnderQ90 <= 0.93 && s.UnderQ99 >= 0.975 &&
					(c.horizon != time.Hour || s.NodeHours <= nodeHours && s.Short <= short)
				if t.Log(line); i == 0 && !good {
					t.Errorf("a target is missed: %s", line)
				}
			}
		}
		if t.Logf("%v overall: relative MAE %.3f", c.horizon, overall); !(overall[0] <= c.overall) {
			t.Errorf("%v: want a relative MAE of at most %.2f", c.horizon, c.overall)
		}
	}
}

type window struct{ start, end time.Time }

// labeledSeries returns series, and the windows in which each has an anomaly.
func labeledSeries(t *testing.T) ([]seriescsv.Series, map[string][]window) {
	windows := map[string][]window{}
	if os.Getenv("STARLING_LOAD") == "" {
		samples := wave(rand.New(rand.NewPCG(1, 2)), 15*time.Minute, 6000)
		for _, i := range []int{2000, 5000} {
			samples[i].Value += 2000
			windows["wave"] = append(windows["wave"], window{samples[i].Time, samples[i+10].Time})
		}
		return []seriescsv.Series{{Name: "wave", Samples: samples}}, windows
	}
	text, err := os.ReadFile(filepath.Join(os.Getenv("STARLING_LOAD"), "anomaly_windows.csv"))
	if err != nil {
		t.Fatal(err)
	}
	rows, err := csv.NewReader(strings.NewReader(string(text))).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	unix := func(text string) time.Time {
		seconds, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		return time.Unix(seconds, 0)
	}
	for _, row := range rows[1:] {
		windows[row[0]] = append(windows[row[0]], window{unix(row[1]), unix(row[2])})
	}
	return readSeries(t, "anomaly_nodes.csv.gz"), windows
}

// countAlarms ignores the first 15 % of the samples, at most 750. A window with an incident is one
// hit, and an incident outside all windows is a false alarm.
func countAlarms(samples []forecast.Sample, windows []window) (hits, falseAlarms int, weeks float64) {
	from := samples[min(len(samples)*15/100, 750)].Time
	hit := map[int]bool{}
	for _, a := range Incidents(slices.DeleteFunc(Alarms(samples), func(a Alarm) bool { return a.Time.Before(from) })) {
		if i := slices.IndexFunc(windows, func(w window) bool { return !a.Time.Before(w.start) && !a.Time.After(w.end) }); i >= 0 {
			hit[i] = true
		} else {
			falseAlarms++
		}
	}
	return len(hit), falseAlarms, float64(samples[len(samples)-1].Time.Sub(from)) / float64(week)
}

func TestAnomalyQuality(t *testing.T) {
	series, windows := labeledSeries(t)
	var hits, falseAlarms, labeled int
	var weeks float64
	for _, s := range series {
		h, f, w := countAlarms(s.Samples, windows[s.Name])
		t.Logf("%s: %d of %d windows, %d false", s.Name, h, len(windows[s.Name]), f)
		hits, falseAlarms, labeled, weeks = hits+h, falseAlarms+f, labeled+len(windows[s.Name]), weeks+w
	}
	f1, perWeek := 2*float64(hits)/float64(hits+falseAlarms+labeled), float64(falseAlarms)/weeks
	t.Logf("%d of %d windows, %d false: F1 %.3f, %.2f false alarms per series and week", hits, labeled, falseAlarms, f1, perWeek)
	if f1 < 0.55 || perWeek > 0.5 {
		t.Error("want an F1 of at least 0.55, and at most 0.5 false alarms per series and week")
	}
}
