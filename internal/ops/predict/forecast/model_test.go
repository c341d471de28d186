package forecast

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/testkit/testseed"
)

var start = time.Date(2026, 1, 5, 0, 0, 0, 0, time.UTC)

// load is a daily wave between 100 and 900 that is half as high on the last two days of a week.
func load(t time.Time) float64 {
	days := t.Sub(start).Hours() / 24
	v := 500 - 400*math.Cos(2*math.Pi*days)
	if int(days)%7 >= 5 {
		v = 100 + (v-100)/2
	}
	return v
}

// noisy has the spread of a count.
func noisy(r *rand.Rand, t time.Time) float64 { return load(t) + math.Sqrt(load(t))*r.NormFloat64() }

// trained returns a model that has seen some days of hourly noisy load, and the time of the next sample.
func trained(r *rand.Rand, days int) (*Model, time.Time) {
	m, t := New(time.Hour), start
	for range 24 * days {
		m.Observe(t, noisy(r, t))
		t = t.Add(time.Hour)
	}
	return m, t
}

// curveError returns the mean error of the next day's forecasts.
func curveError(m *Model) (sum float64) {
	curve := m.Curve(day)
	for _, p := range curve {
		sum += math.Abs(p.Value - load(p.Time))
	}
	return sum / float64(len(curve))
}

func checkPoint(t *testing.T, p Point) {
	t.Helper()
	if !finite(p.Q10) || !finite(p.Q99) || !(p.Q10 <= p.Value && p.Value <= p.Q90 && p.Q90 <= p.Q99) {
		t.Fatalf("invalid forecast %+v", p)
	}
}

func TestLearnsDayAndWeek(t *testing.T) {
	m, _ := trained(testseed.Rand(t), 33) // the weekend comes next
	if e := curveError(m); e > 20 {
		t.Errorf("the next day is off by %.1f", e)
	}
	for _, horizon := range []time.Duration{time.Hour, day} {
		a := m.Accuracy(horizon)
		if a.Samples < 7*24 || a.Samples > 8*24 || a.LastWeekSamples != a.Samples || a.MAE > a.LastWeekMAE || a.MAE > a.LastValueMAE/2 || math.Abs(a.UnderQ90-0.9) > 0.09 {
			t.Errorf("%v: %+v", horizon, a)
		}
	}
}

func TestQuantilesCoverSkewedNoise(t *testing.T) {
	r, m := testseed.Rand(t), New(time.Hour)
	var under [3]float64
	const warmup, n = 500, 3000
	for i := range warmup + n {
		now := start.Add(time.Duration(i) * time.Hour)
		v := load(now) * (1 + r.ExpFloat64()*float64(1+i/1000)/10)
		if p, _ := m.At(now); i >= warmup {
			for j, q := range []float64{p.Q10, p.Q90, p.Q99} {
				if v <= q {
					under[j] += 1.0 / n
				}
			}
		}
		m.Observe(now, v)
	}
	if math.Abs(under[0]-0.1) > 0.015 || math.Abs(under[1]-0.9) > 0.015 || math.Abs(under[2]-0.99) > 0.007 {
		t.Errorf("the shares under q10, q90 and q99 are %.3f", under)
	}
}

func TestAccuracyMatchesTheForecasts(t *testing.T) {
	const horizon = 2 * time.Hour
	r, m := testseed.Rand(t), New(time.Hour, horizon)
	var values []float64
	var points []Point
	var want Accuracy
	for i := range 16 * 24 {
		now := start.Add(time.Duration(i) * time.Hour)
		v := noisy(r, now)
		m.Observe(now, v)
		p, _ := m.Forecast(horizon)
		if values, points = append(values, v), append(points, p); i >= 8*24 {
			want.MAE += math.Abs(v-points[i-2].Value) / (8 * 24)
			want.LastValueMAE += math.Abs(v-values[i-2]) / (8 * 24)
			want.LastWeekMAE += math.Abs(v-values[i-7*24]) / (8 * 24)
		}
	}
	got := m.Accuracy(horizon)
	if got.Samples != 8*24 || math.Abs(got.MAE-want.MAE)+math.Abs(got.LastValueMAE-want.LastValueMAE)+math.Abs(got.LastWeekMAE-want.LastWeekMAE) > 1e-6 {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if m.Observe(start.Add(30*day), 1); m.Accuracy(horizon) != (Accuracy{}) {
		t.Errorf("after a gap, the accuracy is %+v", m.Accuracy(horizon))
	}
}

func TestReplayAndQueriesChangeNothing(t *testing.T) {
	r := testseed.Rand(t)
	queried, replayed := New(30*time.Minute, time.Hour), New(30*time.Minute, time.Hour)
	for now := start; now.Sub(start) < 16*day; now = now.Add(time.Duration(20+r.IntN(40)) * time.Minute) {
		v := noisy(r, now)
		queried.Observe(now, v)
		queried.At(now.Add(time.Duration(r.Int64N(int64(30 * day)))))
		queried.Accuracy(time.Hour)
		queried.Observe(now, 1e6)                            // a duplicate
		queried.Observe(now.Add(-time.Hour), 1e6)            // a late sample
		queried.Observe(now.Add(15*time.Minute), math.NaN()) // a missing one
		queried.Observe(now.Add(15*time.Minute), math.Inf(1))
		replayed.Observe(now, v)
	}
	if !slices.Equal(queried.Curve(2*day), replayed.Curve(2*day)) || queried.Accuracy(time.Hour) != replayed.Accuracy(time.Hour) {
		t.Error("the models differ")
	}
}

func TestConstantSeries(t *testing.T) {
	for _, v := range []float64{0, 7, -0.3, 1e-200, MaxValue} {
		m := New(time.Hour)
		if _, ok := m.Forecast(time.Hour); ok || m.Curve(day) != nil {
			t.Fatal("a model without samples has a forecast")
		}
		for i := range 400 {
			m.Observe(start.Add(time.Duration(i)*time.Hour), v)
			if p, _ := m.Forecast(5 * time.Hour); p != (Point{p.Time, v, v, v, v}) {
				t.Fatalf("after %d samples of %g: %+v", i, v, p)
			}
		}
	}
}

func TestUnitDoesNotMatter(t *testing.T) {
	r, small, large, negative := testseed.Rand(t), New(time.Hour), New(time.Hour), New(time.Hour)
	for i := range 400 {
		now := start.Add(time.Duration(i) * time.Hour)
		v := noisy(r, now)
		small.Observe(now, v*0x1p-40)
		large.Observe(now, v*0x1p40)
		negative.Observe(now, -v*0x1p40)
	}
	a, _ := small.Forecast(time.Hour)
	b, _ := large.Forecast(time.Hour)
	c, _ := negative.Forecast(time.Hour)
	if a.Value*0x1p80 != b.Value || a.Q99*0x1p80 != b.Q99 || math.Abs(c.Value/b.Value+1) > 1e-9 {
		t.Errorf("got %+v, %+v and %+v", a, b, c)
	}
}

func TestGapIsMissingNotZero(t *testing.T) {
	r := testseed.Rand(t)
	m, now := trained(r, 28)
	for _, gap := range []time.Duration{3 * day, 200 * 52 * 7 * day / 2} { // a loop over a gap of 100 years would not end in time
		now = now.Add(gap)
		if p, _ := m.At(now.Add(12 * time.Hour)); math.Abs(p.Value-load(p.Time)) > 100 {
			t.Errorf("across %v: predicted %.0f for %.0f", gap, p.Value, load(p.Time))
		}
		if m.Observe(now, load(now)); curveError(m) > 25 {
			t.Errorf("after %v: the next day is off by %.1f", gap, curveError(m))
		}
	}
}

func TestRecovers(t *testing.T) {
	for name, upset := range map[string]func(*Model, time.Time){
		"an absurd value":        func(m *Model, now time.Time) { m.Observe(now, 1e300) },
		"a clock in the future":  func(m *Model, now time.Time) { m.Observe(now.AddDate(70, 0, 0), load(now)) },
		"a clock that was reset": func(m *Model, now time.Time) { m.Observe(time.Unix(0, 0), load(now)) },
	} {
		r := testseed.Rand(t)
		m, now := trained(r, 28)
		upset(m, now)
		for range 3 * 24 {
			now = now.Add(time.Hour)
			m.Observe(now, noisy(r, now))
		}
		if p, _ := m.Forecast(time.Hour); !p.Time.Equal(now.Add(time.Hour)) || curveError(m) > 50 || p.Q90 > load(p.Time)+200 {
			t.Errorf("three days after %s: %+v, and the next day is off by %.1f", name, p, curveError(m))
		}
	}
}

func TestFollowsANewLevel(t *testing.T) {
	for _, before := range []float64{0, 10, 10_000} {
		r, m := testseed.Rand(t), New(time.Hour)
		for i := range 24 * 24 {
			v := before
			if i >= 21*24 {
				v = 1000 + 10*r.NormFloat64()
			}
			m.Observe(start.Add(time.Duration(i)*time.Hour), v)
		}
		if p, _ := m.Forecast(time.Hour); math.Abs(p.Value-1000) > 250 {
			t.Errorf("three days after a change from %g to 1000: %+v", before, p)
		}
	}
}

func TestLearnsAPeakOnlyIfItRepeats(t *testing.T) {
	for _, c := range []struct {
		days      int
		ahead     time.Duration
		low, high float64
	}{{1, 0, 850, 1000}, {1, 6 * day, 820, 1020}, {21, 0, 2000, 3200}} {
		r := testseed.Rand(t)
		m, now := trained(r, 28)
		for range 24 * c.days {
			v := noisy(r, now)
			if now.Hour() == 12 {
				v += 2000
			}
			m.Observe(now, v)
			now = now.Add(time.Hour)
		}
		if p, _ := m.At(now.Add(c.ahead + 12*time.Hour)); p.Value < c.low || p.Value > c.high {
			t.Errorf("after a peak of 2900 instead of 900 on %d days: %+v", c.days, p)
		}
	}
}

func TestStepsAndHorizons(t *testing.T) {
	for _, c := range []struct{ step, horizon, ahead time.Duration }{
		{20 * time.Second, 10 * time.Second, 40 * time.Second}, // a minute after the last sample that is used
		{7 * time.Minute, time.Hour, 9 * day / 206},
		{time.Hour, 30 * time.Minute, time.Hour},
		{time.Hour, 61 * time.Minute, 2 * time.Hour},
		{day, 7 * day, 7 * day},
	} {
		m, end := New(c.step, c.horizon), start.Add(max(30*time.Hour, min(600*c.step, 100*day)))
		for now := start; !now.After(end); now = now.Add(c.step) {
			m.Observe(now, load(now.Add(12*time.Hour)))
		}
		p, _ := m.Forecast(c.horizon)
		if p.Time.Sub(end) != c.ahead || math.Abs(p.Value/load(p.Time.Add(12*time.Hour))-1) > 0.05 || m.Accuracy(c.horizon).Samples == 0 {
			t.Errorf("step %v, horizon %v: %+v, want %.0f after %v", c.step, c.horizon, p, load(p.Time.Add(12*time.Hour)), c.ahead)
		}
	}
}

func TestForecastsAreFiniteAndOrdered(t *testing.T) {
	r := testseed.Rand(t)
	odd := []float64{0, -1, 5e-324, 1e-300, 1e300, -math.MaxFloat64, math.NaN(), math.Inf(-1)}
	for _, step := range []time.Duration{-1, 5 * time.Minute, time.Hour, 5 * time.Hour, day, 1000 * day} {
		m, now := New(step, -time.Hour, 0, 1000*day), start
		m.Observe(now, 1)
		for i := range 800 {
			v := float64(r.IntN(100) * (i / 200 % 2)) // stretches of zeros
			if r.IntN(30) == 0 {
				v = odd[r.IntN(len(odd))]
			}
			if now = now.Add(m.Step()); r.IntN(100) == 0 {
				now = now.Add(time.Duration(r.NormFloat64() * float64(20*day)))
			}
			m.Observe(now, v)
			p, _ := m.Forecast(time.Duration(r.NormFloat64() * float64(3*day)))
			checkPoint(t, p)
		}
		for _, p := range m.Curve(day) {
			checkPoint(t, p)
		}
	}
}

func TestErrorWindowStaysSorted(t *testing.T) {
	r, q := testseed.Rand(t), newQuantiles(1, 1)
	for range 3 * minErrors {
		q.add(float64(r.IntN(40)), 1, Point{}, 0)
	}
	if want := slices.Sorted(slices.Values(q.ring)); len(want) != minErrors || !slices.Equal(q.sorted, want) {
		t.Errorf("got %v, want %v", q.sorted, want)
	}
}

func TestRegressionFindsCoefficients(t *testing.T) {
	r, reg := testseed.Rand(t), newRegression(3, 24)
	for range 100 * refitEvery {
		a, b, c := r.NormFloat64(), r.NormFloat64(), r.NormFloat64()
		reg.add([]float64{a, a + b, c}, 2*a-(a+b)+0.5*c, 1)
	}
	if c := reg.coef; math.Abs(c[0]-2)+math.Abs(c[1]+1)+math.Abs(c[2]-0.5) > 0.1 {
		t.Errorf("got %v", c)
	}
}

// BenchmarkReplay rebuilds a model from five weeks of samples, as a node does when it starts.
func BenchmarkReplay(b *testing.B) {
	r := testseed.Rand(b)
	var samples []Sample
	for now := start; now.Sub(start) < 35*day; now = now.Add(5 * time.Minute) {
		samples = append(samples, Sample{now, noisy(r, now)})
	}
	b.ReportAllocs()
	for b.Loop() {
		m := New(5*time.Minute, 10*time.Minute)
		for _, s := range samples {
			m.Observe(s.Time, s.Value)
		}
	}
}
