package forecast

import "math"

// outlierFrom is the error, in recent mean errors, above which a sample loses weight in the
// regressions. It is about Huber's usual 1.345 standard deviations.
const outlierFrom = 1.7

// firstWeekWeight is the weight of a sample that had no weekly profile yet. Its large error says
// little about how far to trust the profile later.
const firstWeekWeight = 0.05

// A band is a forecast in square roots: the 10 %, 50 %, 90 % and 99 % quantiles.
type band struct {
	low, mid, high, top float64
}

// A pending forecast waits for the sample that it predicts.
type pending struct {
	valid  bool
	slot   int64
	inputs inputs
	band   band
	scale  float64

	point              Point // as published, and the two naive rules
	lastValue, weekAgo float64
	hasWeekAgo         bool
}

// A predictor learns to forecast a fixed number of slots ahead.
type predictor struct {
	lead, perDay            int64
	pending                 []pending // a ring, by slot
	winters, profile, ridge regression
	errors                  quantiles
	scores                  scores
}

func newPredictor(lead, perDay int64) *predictor {
	var in inputs
	return &predictor{
		lead: lead, perDay: perDay,
		pending: make([]pending, lead),
		winters: newRegression(len(in.wintersX), perDay),
		profile: newRegression(len(in.profileX), perDay),
		ridge:   newRegression(len(in.ridgeX), perDay),
		errors:  newQuantiles(lead, perDay),
	}
}

func (p *predictor) forgetPending() { clear(p.pending) }

func (p *predictor) predict(in *inputs) band {
	a := in.winters + p.winters.predict(in.wintersX[:])
	b := in.weekly + p.profile.predict(in.profileX[:])
	c := in.weekly + p.ridge.predict(in.ridgeX[:])
	return p.errors.around(max(min(a, b), min(max(a, b), c)), p.errors.scale(in.spread))
}

// issue forecasts the slot that is lead after the latest one, and keeps the forecast for learn.
func (p *predictor) issue(s *seasons) *pending {
	slot := s.slot + p.lead
	f := &p.pending[wrap(slot, p.lead)]
	f.valid, f.slot, f.inputs = true, slot, s.inputs(slot)
	f.band, f.scale = p.predict(&f.inputs), p.errors.scale(f.inputs.spread)
	return f
}

// learn compares a sample with the forecast for its slot, if there was one. y is the square root
// that the models learn, and value is the sample.
func (p *predictor) learn(slot int64, y, value float64) {
	f := &p.pending[wrap(slot, p.lead)]
	if !f.valid || f.slot != slot {
		return
	}
	miss := y - f.band.mid
	p.errors.add(miss, f.scale, f.point, value)
	p.scores.add(floorDiv(slot, p.perDay), f, value)

	weight := 1.0
	if limit := outlierFrom * p.errors.scale(0); math.Abs(miss) > limit && limit > 0 {
		weight = limit / math.Abs(miss)
	}
	in := &f.inputs
	if in.firstWeek {
		weight *= firstWeekWeight
	}
	p.winters.add(in.wintersX[:], y-in.winters, weight)
	p.profile.add(in.profileX[:], y-in.weekly, weight)
	p.ridge.add(in.ridgeX[:], y-in.weekly, weight)
}
