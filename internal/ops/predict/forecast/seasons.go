package forecast

import "math"

// A gain is the share of an error by which an estimate moves.
const (
	levelGain = 0.02 // Holt-Winters
	dayGain   = 0.1
	weekGain  = 0.2

	dailyProfileGain  = 0.15
	weeklyProfileGain = 0.25

	fastGain = 0.2 // smoothed residuals
	slowGain = 0.02

	// burstFrom is the error, in recent mean errors, beyond which a sample teaches nothing more.
	burstFrom = 3
)

// An average is an exponential moving average that starts as the plain mean, so that its first
// sample has no more weight than the next ones.
type average struct {
	value, count float64
}

func (a *average) add(x, gain float64) {
	a.count++
	a.value = mix(a.value, x, max(gain, 1/a.count))
}

// An observation is the square root of a sample, as it came and with an extreme value limited.
type observation struct {
	slot         int64
	raw, limited float64
	valid        bool
}

// seasons is the state that all horizons share: what is usual at each time of the day and of the
// week, and how the latest samples differed from it. Everything is in square roots.
type seasons struct {
	perDay  int64
	slot    int64         // of the latest sample
	last    float64       // the latest sample
	history []observation // a ring of one week
	peak    float64       // the largest recent magnitude

	level         float64 // Holt-Winters
	dayTerm       []float64
	weekTerm      []float64
	wintersError  float64
	daily, weekly []average // profiles

	residuals            [3]float64 // from the weekly profile, the latest first
	fast, slow           average    // of those residuals
	spread               average    // of their magnitudes
	dailyResidual        float64    // from the daily profile
	dailyFast, dailySlow average
	mean                 average // of the samples
}

func newSeasons(perDay int64) seasons {
	return seasons{
		perDay:   perDay,
		history:  make([]observation, 7*perDay),
		dayTerm:  make([]float64, perDay),
		weekTerm: make([]float64, 7*perDay),
		daily:    make([]average, perDay),
		weekly:   make([]average, 7*perDay),
	}
}

func (s *seasons) forgetRecent() { clear(s.history) }

// past returns the observation of a slot in the last week.
func (s *seasons) past(slot int64) (observation, bool) {
	o := s.history[wrap(slot, 7*s.perDay)]
	return o, o.valid && o.slot == slot
}

// usual returns the profiles and the Holt-Winters estimate for a slot. A time of the week that has
// had no sample falls back on its time of day, and that on the latest sample.
func (s *seasons) usual(slot int64) (daily, weekly, winters float64) {
	d, w := wrap(slot, s.perDay), wrap(slot, 7*s.perDay)
	if s.daily[d].count == 0 {
		return s.last, s.last, s.last
	}
	daily, weekly = s.daily[d].value, s.weekly[w].value
	if s.weekly[w].count == 0 {
		weekly = daily
	}
	return daily, weekly, s.level + s.dayTerm[d] + s.weekTerm[w]
}

// limit caps a sample at twice the recent peak, which is four times the load. Without it, one
// absurd value would distort the profiles for months. Real growth lifts the cap with each sample.
func (s *seasons) limit(y float64) float64 {
	if s.peak > 0 {
		y = min(max(y, -2*s.peak), 2*s.peak)
	}
	s.peak = max(math.Abs(y), s.peak*(1-1/float64(28*s.perDay)))
	return y
}

// lesson returns y, limited to the surroundings of the estimate that will learn from it. A burst
// or a holiday then leaves little trace. What also happened a day or a week ago counts in full.
func (s *seasons) lesson(slot int64, y, estimate float64) float64 {
	low, high := estimate-burstFrom*s.spread.value, estimate+burstFrom*s.spread.value
	for _, ago := range [...]int64{s.perDay, 7 * s.perDay} {
		if o, ok := s.past(slot - ago); ok {
			low, high = min(low, o.limited), max(high, o.limited)
		}
	}
	return min(max(y, low), high)
}

func (s *seasons) lessonOf(profile average, slot int64, y float64) float64 {
	if profile.count == 0 {
		return y
	}
	return s.lesson(slot, y, profile.value)
}

// observe adds a sample, and returns it as the models should learn it.
func (s *seasons) observe(slot int64, raw float64) float64 {
	y := s.limit(raw)
	if s.mean.count == 0 {
		s.level, s.last = y, y
	}
	daily, weekly, winters := s.usual(slot)
	d, w := wrap(slot, s.perDay), wrap(slot, 7*s.perDay)

	s.wintersError = y - winters
	lesson := s.lesson(slot, y, winters) - winters
	if seen := s.daily[d].count; seen == 0 {
		s.dayTerm[d] = y - s.level
	} else {
		s.level += levelGain * lesson
		s.dayTerm[d] += max(dayGain, 1/(seen+1)) * lesson
		s.weekTerm[w] += max(weekGain, 1/(s.weekly[w].count+2)) * lesson
	}

	s.daily[d].add(s.lessonOf(s.daily[d], slot, y), dailyProfileGain)
	s.weekly[w].add(s.lessonOf(s.weekly[w], slot, y), weeklyProfileGain)

	r := y - weekly
	if slot == s.slot+1 {
		s.residuals = [3]float64{r, s.residuals[0], s.residuals[1]}
	} else {
		s.residuals = [3]float64{r, r, r}
	}
	s.fast.add(r, fastGain)
	s.slow.add(r, slowGain)
	s.spread.add(math.Abs(r), slowGain)
	s.dailyResidual = y - daily
	s.dailyFast.add(s.dailyResidual, fastGain)
	s.dailySlow.add(s.dailyResidual, slowGain)
	s.mean.add(y, slowGain)

	s.history[w] = observation{slot: slot, raw: raw, limited: y, valid: true}
	s.slot, s.last = slot, y
	return y
}

// ridgeFeatures is the number of inputs of the ridge regression.
const ridgeFeatures = 14

// inputs is what the three models know about a future slot.
type inputs struct {
	winters, weekly float64 // the estimates that the regressions correct
	spread          float64
	firstWeek       bool // the weekly profile has no value for the slot
	wintersX        [2]float64
	profileX        [4]float64
	ridgeX          [ridgeFeatures]float64
}

// inputs returns the inputs for a slot after the latest. All features are differences, so a
// regression that has learned nothing returns the profile, and a missing value is neutral.
func (s *seasons) inputs(slot int64) inputs {
	daily, weekly, winters := s.usual(slot)
	ago := func(slots int64) float64 {
		if o, ok := s.past(slot - slots); ok {
			return o.limited - weekly
		}
		return 0
	}
	return inputs{
		winters: winters, weekly: weekly, spread: s.spread.value, firstWeek: s.weekly[wrap(slot, 7*s.perDay)].count == 0,
		// The last feature of these two lets a series without a weekly pattern ignore it.
		wintersX: [...]float64{s.wintersError, s.weekTerm[wrap(slot, 7*s.perDay)]},
		profileX: [...]float64{s.residuals[0], s.fast.value, s.slow.value, daily - weekly},
		ridgeX: [...]float64{
			daily - weekly, ago(s.perDay), ago(7 * s.perDay), s.last - weekly, s.mean.value - weekly,
			s.residuals[0], s.residuals[1], s.residuals[2], s.fast.value, s.slow.value,
			s.dailyResidual, s.dailyFast.value, s.dailySlow.value,
			s.spread.value, // the intercept, in the unit of the other features
		},
	}
}
