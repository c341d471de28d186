package forecast

import (
	"math"
	"slices"
	"testing"
	"time"
)

// alarms returns the numbers of the samples that raise an alarm.
func alarms(step time.Duration, n int, value func(i int) float64) (found []int) {
	d := NewDetector(step)
	for i := range n {
		if _, ok := d.Observe(start.Add(time.Duration(i)*step), value(i)); ok {
			found = append(found, i)
		}
	}
	return found
}

// zigzag alternates between 100 and 200, except for the given samples.
func zigzag(except map[int]float64) func(int) float64 {
	return func(i int) float64 {
		if v, ok := except[i]; ok {
			return v
		}
		return float64(200 - i%2*100)
	}
}

func TestDetector(t *testing.T) {
	for name, c := range map[string]struct {
		step  time.Duration
		value func(int) float64
		want  []int
	}{
		"constant":              {time.Hour, func(int) float64 { return 0.1 }, nil},
		"steady growth":         {time.Hour, func(i int) float64 { return float64(i) }, nil},
		"within the margin":     {time.Hour, zigzag(map[int]float64{200: 204.9, 301: 95}), nil},
		"above and below":       {time.Hour, zigzag(map[int]float64{200: 205.1, 301: 94}), []int{200, 301}},
		"during the warm-up":    {time.Hour, zigzag(map[int]float64{149: 50}), nil},
		"after the warm-up":     {time.Hour, zigzag(map[int]float64{150: 220}), []int{150}},
		"missing":               {time.Hour, zigzag(map[int]float64{200: math.NaN(), 201: math.Inf(1)}), nil},
		"forgets after 14 days": {time.Hour, zigzag(map[int]float64{200: 220, 530: 220, 870: 220}), []int{200, 870}},
		"keeps 150 samples":     {day, zigzag(map[int]float64{200: 220, 340: 220, 500: 220}), []int{200, 500}},
	} {
		if got := alarms(c.step, 900, c.value); !slices.Equal(got, c.want) {
			t.Errorf("%s: alarms at %v, want %v", name, got, c.want)
		}
	}
}

func TestDetectorSeesAShiftWithinTheRange(t *testing.T) {
	d, value := NewDetector(time.Hour), zigzag(nil)
	for i := range 200 {
		d.Observe(start.Add(time.Duration(i)*time.Hour), value(i))
	}
	for i := 200; i < 205; i++ {
		if a, ok := d.Observe(start.Add(time.Duration(i)*time.Hour), 100); ok {
			if !a.Smoothed || a.Value >= a.Low || a.Value <= 100 {
				t.Errorf("got %+v", a)
			}
			return
		}
	}
	t.Error("no alarm")
}

func TestDetectorAndTheClock(t *testing.T) {
	d, now := NewDetector(time.Hour), start
	for range 200 {
		now = now.Add(time.Hour)
		d.Observe(now, 10)
	}
	for i, c := range []struct {
		at    time.Time
		alarm bool
	}{{now, false}, {now.Add(time.Minute), false}, {now.Add(-time.Hour), false}, {now.AddDate(50, 0, 0), true}, {now.Add(time.Hour), true}} {
		if _, ok := d.Observe(c.at, float64(100*(i+1))); ok != c.alarm {
			t.Errorf("at %v: alarm %v", c.at, ok)
		}
	}
}
