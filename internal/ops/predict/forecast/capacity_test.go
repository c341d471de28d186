package forecast

import (
	"math"
	"testing"
	"time"
)

func TestWantedNodes(t *testing.T) {
	nan, inf := math.NaN(), math.Inf(1)
	for _, c := range []struct {
		present, q99, perNode float64
		want                  int
	}{
		{0, 0, 100, 2}, {300, 0, 100, 3}, {301, 0, 100, 4}, {300, 650, 100, 7}, {650, 300, 100, 7}, {-500, -500, 100, 2},
		{300, nan, 100, 3}, {nan, 300, 100, 3}, {300, inf, 100, MaxNodes}, {300, 300, 0, 2}, {-300, 0, -100, 2}, {300, 300, nan, 2},
	} {
		if got := WantedNodes(c.present, c.q99, c.perNode, 2); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func TestTimeToFull(t *testing.T) {
	const never = -1
	for name, c := range map[string]struct {
		hours int
		value func(hour float64) float64
		want  float64 // hours until 1000
	}{
		"no samples":    {0, nil, never},
		"three samples": {3, func(h float64) float64 { return h }, never},
		"four samples":  {4, func(h float64) float64 { return 100 * h }, 7},
		"full":          {1, func(float64) float64 { return 1000 }, 0},
		"flat":          {100, func(float64) float64 { return 900 }, never},
		"noise":         {100, func(h float64) float64 { return 900 + 50*math.Sin(h*h) }, never},
		"falling":       {100, func(h float64) float64 { return 900 - h }, never},
		"too slow":      {100, func(h float64) float64 { return h / 1000 }, never},
		"thinned":       {5001, func(h float64) float64 { return h / 10 }, 5000},
		"compactions":   {106, func(h float64) float64 { return 2*h + math.Mod(h, 10) }, 392},
		"outliers": {101, func(h float64) float64 {
			return 5*h + map[float64]float64{0: 900, 50: math.NaN(), 70: -300, 100: 450}[h]
		}, 100},
	} {
		samples := make([]Sample, c.hours)
		for i := range samples {
			samples[i] = Sample{start.Add(time.Duration(i) * time.Hour), c.value(float64(i))}
		}
		got, ok := TimeToFull(samples, 1000)
		if ok != (c.want != never) || ok && math.Abs(got.Hours()-c.want) > c.want/50 {
			t.Errorf("%s: got %v, %v; want %v hours", name, got, ok, c.want)
		}
	}
}
