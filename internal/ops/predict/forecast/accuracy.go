package forecast

import "math"

// accuracyDays is the number of whole days that [Accuracy] covers, besides the current one.
const accuracyDays = 7

// Accuracy compares the forecasts of the last seven to eight days with the samples that followed.
// Errors are mean absolute errors in the unit of the series. Without samples all fields are 0.
type Accuracy struct {
	Samples int
	MAE     float64
	// LastValueMAE is the error of predicting that the load stays as it is.
	LastValueMAE float64
	// LastWeekMAE is the error of predicting the value of a week earlier, over the LastWeekSamples
	// that had one.
	LastWeekMAE     float64
	LastWeekSamples int
	// UnderQ90 is the share of samples that did not exceed Q90.
	UnderQ90 float64
}

// scores is a ring of daily sums.
type scores [accuracyDays + 1]struct {
	day  int64
	sums Accuracy
}

func (s *scores) add(day int64, f *pending, value float64) {
	d := &s[wrap(day, int64(len(s)))]
	if d.day != day {
		d.day, d.sums = day, Accuracy{}
	}
	d.sums.Samples++
	d.sums.MAE += math.Abs(value - f.point.Value)
	d.sums.LastValueMAE += math.Abs(value - f.lastValue)
	if f.hasWeekAgo {
		d.sums.LastWeekSamples++
		d.sums.LastWeekMAE += math.Abs(value - f.weekAgo)
	}
	if value <= f.point.Q90 {
		d.sums.UnderQ90++
	}
}

func (s *scores) accuracy(today int64) Accuracy {
	var a Accuracy
	for _, d := range s {
		if d.day < today-accuracyDays || d.day > today {
			continue
		}
		a.Samples += d.sums.Samples
		a.MAE += d.sums.MAE
		a.LastValueMAE += d.sums.LastValueMAE
		a.LastWeekSamples += d.sums.LastWeekSamples
		a.LastWeekMAE += d.sums.LastWeekMAE
		a.UnderQ90 += d.sums.UnderQ90
	}
	n := float64(max(a.Samples, 1))
	a.MAE, a.LastValueMAE, a.UnderQ90 = a.MAE/n, a.LastValueMAE/n, a.UnderQ90/n
	a.LastWeekMAE /= float64(max(a.LastWeekSamples, 1))
	return a
}
