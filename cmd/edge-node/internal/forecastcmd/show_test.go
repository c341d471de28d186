package forecastcmd

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/seriescsv"
	"github.com/starling-im/starling/internal/ops/predict/forecast"
)

// A fakeNode answers queries by their arguments.
type fakeNode func(args []string) (any, error)

func (f fakeNode) Query(_ context.Context, _ string, args ...string) ([]byte, error) {
	answer, err := f(args)
	if err != nil {
		return nil, err
	}
	return json.Marshal(answer)
}

// rampSeries rises from 0 to 400 in the last day, with a gap, and to 700 in the next.
func rampSeries() admin.SeriesForecast {
	s := admin.SeriesForecast{Name: admin.SeriesSessions, Accuracy: []admin.ForecastAccuracy{
		{HorizonSeconds: 3600, Samples: 100, MAE: 12.34, LastValueMAE: 45, LastWeekMAE: 30, UnderQ90: 0.9},
	}}
	for i := range 289 {
		if i < 100 || i > 150 {
			s.History = append(s.History, admin.LoadSample{Time: firstTime + 300*int64(i-288), Value: 400 * float64(i) / 288})
		}
	}
	for i := 1; i <= 48; i++ {
		v := 400 + 300*float64(i)/48
		s.Curve = append(s.Curve, admin.ForecastPoint{Time: firstTime + 1800*int64(i), Value: v, Q10: v - 100, Q90: v + 100, Q99: v + 300})
	}
	return s
}

func TestChart(t *testing.T) {
	var got strings.Builder
	drawChart(&got, rampSeries(), firstTime, minWidth, formatValue)
	const want = `
       800 ┤               ┊            ░░░
           │               ┊       ░░░░░+++
           │               ┊  ░░░░░+++++░░░
           │               ┊░░+++++░░░░░
       400 ┤              ••++░░░░░
           │          •••• ┊░░
           │        ••     ┊
           │  ••••         ┊
         0 ┤••             ┊
           └┬──────┬───────┬──────┬───────┬
            -24h -12h     now   +12h   +24h
`
	if "\n"+got.String() != want {
		t.Errorf("got\n%s", &got)
	}
}

func TestChartFitsAnySeries(t *testing.T) {
	flat := func(v float64) admin.SeriesForecast {
		return admin.SeriesForecast{
			History: []admin.LoadSample{{Time: firstTime - 1e6, Value: v}, {Time: firstTime, Value: v}, {Time: firstTime + 1e6, Value: v}},
			Curve:   []admin.ForecastPoint{{Time: firstTime + 1800, Value: v, Q10: v, Q90: v}},
		}
	}
	for _, s := range []admin.SeriesForecast{rampSeries(), flat(0), flat(-3), flat(1e-9), flat(1e100)} {
		for _, width := range []int{minWidth, minWidth + 1, defaultWidth, maxWidth} {
			var out strings.Builder
			drawChart(&out, s, firstTime, width, formatValue)
			for line := range strings.SplitSeq(out.String(), "\n") {
				if utf8.RuneCountInString(line) > width || strings.Contains(line, "NaN") {
					t.Errorf("width %d: line %q", width, line)
				}
			}
			if !strings.ContainsRune(out.String(), measuredMark) || !strings.ContainsRune(out.String(), forecastMark) {
				t.Errorf("width %d: a mark is missing in\n%s", width, &out)
			}
		}
	}
}

// threeRegions has history in iad, none in fra, and no answer from gru.
func threeRegions(args []string) (any, error) {
	f := admin.RegionForecast{Region: "iad", Regions: []string{"fra", "gru", "iad"}, Time: firstTime, Series: []admin.SeriesForecast{{Name: admin.SeriesDisk}}}
	switch {
	case slices.Contains(args, "gru"):
		return nil, errors.New("unreachable")
	case slices.Contains(args, "fra"):
		f.Region, f.Scaling = "fra", admin.ScalingAdvice{Mode: admin.ScalingAdvising, Reason: "too little history\x1b[2J"}
	default:
		f.HistoryDays, f.Series = 20, append(f.Series, rampSeries())
		f.Anomalies = []admin.LoadAnomaly{{Series: admin.SeriesMemory, Time: firstTime, Value: 3 << 30, Low: 1 << 20, High: 1 << 30}}
		f.Scaling = admin.ScalingAdvice{
			Mode: admin.ScalingActive, Reason: "it beats the last value", Sessions: 400, PresentNodes: 4, NeededNodes: 3, AdvisedNodes: 5, WantedNodes: 5, LeadSeconds: 600,
			Savings: &admin.ScalingSavings{Hours: 168, NodeHours: 700, ShortRatio: 0.002, SavedVsPeak: 310, SavedVsReactive: -12.5},
		}
	}
	return f, nil
}

func TestShow(t *testing.T) {
	var out strings.Builder
	a := &app{&cli.App{Stdout: &out}}
	if err := a.show(t.Context(), fakeNode(threeRegions), "", ""); err == nil || err.Error() != "region gru: unreachable" {
		t.Errorf("got the error %v", err)
	}
	rest := out.String()
	for _, want := range []string{
		"Region fra, with 0.0 days", "advising: too little history\ufffd[2J", "There is no sample", "edge-node forecast import",
		"Region iad", "active: it beats", "5 wanted, 4 present; 3 needed for 400 sessions now, 5 advised for the next 10m",
		"-12.5 node-hours against a reactive scaler, 310 against", "700 node-hours in 168 hours, and was short 0.2%",
		"memory_bytes at 2026-01-01T00:00:00Z: 3.0 GiB, expected 1.0 MiB to 1.0 GiB",
		"\nsessions\n", "now", "error 1h ahead: 12.3 (last value 45, last week 30); 90.0% under q90", "• measured",
	} {
		var found bool
		if _, rest, found = strings.Cut(rest, want); !found {
			t.Fatalf("%q is missing or out of order in\n%s", want, &out)
		}
	}

	out.Reset()
	a.JSON = true
	var f admin.RegionForecast
	if err := a.show(t.Context(), fakeNode(threeRegions), "iad", admin.SeriesSessions); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal([]byte(out.String()), &f); err != nil || f.Region != "iad" || len(f.Series) != 1 || len(f.Series[0].Curve) != 48 {
		t.Errorf("got %s: %v", &out, err)
	}
}

func TestExportCanBeImported(t *testing.T) {
	nan := float32(math.NaN())
	history := admin.LoadRange{Start: firstTime, Values: admin.LoadValues{1.234, 2, nan, 0, 3e9}}
	var out strings.Builder
	err := (&app{&cli.App{Stdout: &out}}).export(t.Context(), fakeNode(func([]string) (any, error) { return history, nil }), "fra")
	if err != nil || !strings.HasPrefix(out.String(), "series,t,value\nsessions,1767225600,1.234\nsessions,1767225900,2\nsessions,1767226500,0\n") {
		t.Fatalf("exported %q: %v", &out, err)
	}
	file, err := seriescsv.Read("export", strings.NewReader(out.String()), seriescsv.Options{})
	if err != nil {
		t.Fatal(err)
	}
	imports, err := planImport(file.Series, "fra", "")
	if err != nil || len(imports) != len(admin.LoadSeries()) {
		t.Fatal(imports, err)
	}
	want, _ := json.Marshal(history)
	if got, _ := json.Marshal(imports[0].Samples); string(got) != string(want) || imports[0].Region != "fra" {
		t.Errorf("imports %+v, want %v", imports[0], history)
	}
}

func TestPlanImport(t *testing.T) {
	s := seriescsv.Series{Name: "sum(open)"}
	for minute := range 40*24*60 + 1 {
		s.Samples = append(s.Samples, forecast.Sample{Time: time.Unix(firstTime+60*int64(minute)+10, 0), Value: float64(minute)})
	}
	imports, err := planImport([]seriescsv.Series{s}, "", admin.SeriesSessions)
	if err != nil {
		t.Fatal(err)
	}
	if got := imports[0].Samples; len(got.Values) != 35*288 || got.Start != firstTime+5*86400+300 || got.Values[0] != 5*24*60+5 {
		t.Errorf("got %d values from %d on, the first is %v", len(got.Values), got.Start, got.Values[0])
	}
	negative := seriescsv.Series{Name: admin.SeriesCPU, Samples: []forecast.Sample{{Value: -1}}}
	for _, c := range []struct {
		series   []seriescsv.Series
		as, want string
	}{
		{[]seriescsv.Series{s}, "", `no series "sum(open)"`},
		{[]seriescsv.Series{s, s}, admin.SeriesCPU, "this one has 2"},
		{[]seriescsv.Series{negative}, "", "is not a load"},
	} {
		if _, err := planImport(c.series, "", c.as); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
}

func TestClearSendsEmptyImports(t *testing.T) {
	var sent []string
	node := fakeNode(func(args []string) (any, error) {
		sent = append(sent, strings.Join(args, " "))
		return admin.ImportedLoad{Region: "fra"}, nil
	})
	a := &app{&cli.App{}}
	a.Stdout = new(strings.Builder)
	if err := a.clearImports(t.Context(), node, "fra", admin.SeriesCPU); err != nil || len(sent) != 1 || sent[0] != `cpu fra {"start":0,"values":""}` {
		t.Errorf("one series: sent %q, %v", sent, err)
	}
	if err := a.clearImports(t.Context(), node, "", ""); err != nil || len(sent) != 1+len(admin.LoadSeries()) {
		t.Errorf("all series: sent %q, %v", sent, err)
	}
}
