package forecastcmd

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
)

const (
	chartRows  = 9
	labelWidth = 10

	measuredMark = '•'
	forecastMark = '+'
	bandMark     = '░'
	nowMark      = '┊'
)

// A chart has the last day in its left half, and the next day in its right half.
type chart struct {
	now       int64
	low, high float64
	cells     [chartRows][]rune // from the bottom
}

// drawChart writes a chart that is width characters wide, with its axes.
func drawChart(w io.Writer, s admin.SeriesForecast, now int64, width int, format func(float64) string) {
	c := &chart{now: now}
	for i := range c.cells {
		c.cells[i] = slices.Repeat([]rune{' '}, (width-labelWidth-3)|1) // odd, so that now has the middle
		c.cells[i][len(c.cells[i])/2] = nowMark
	}
	c.setRange(s)
	c.plotCurve(s.Curve)
	c.plotHistory(s.History)

	for i, row := range slices.Backward(c.cells[:]) {
		label, tick := "", "│"
		if i%(chartRows/2) == 0 {
			label, tick = format(c.low+(c.high-c.low)*float64(i)/(chartRows-1)), "┤"
		}
		fmt.Fprintf(w, "%*s %s%s\n", labelWidth, label, tick, strings.TrimRight(string(row), " "))
	}
	columns := len(c.cells[0])
	axis, labels := slices.Repeat([]rune{'─'}, columns), slices.Repeat([]rune{' '}, columns)
	for i, label := range []string{"-24h", "-12h", "now", "+12h", "+24h"} {
		x := i * (columns - 1) / 4
		axis[x] = '┬'
		copy(labels[min(max(x-len(label)/2, 0), columns-len(label)):], []rune(label))
	}
	fmt.Fprintf(w, "%*s └%s\n%*s  %s\n", labelWidth, "", string(axis), labelWidth, "", string(labels))
}

// setRange starts the vertical axis at zero, unless that would flatten the series, as for a disk.
func (c *chart) setRange(s admin.SeriesForecast) {
	var values []float64
	for _, h := range s.History {
		values = append(values, h.Value)
	}
	for _, p := range s.Curve {
		values = append(values, p.Q10, p.Q90)
	}
	if len(values) > 0 {
		c.low, c.high = slices.Min(values), slices.Max(values)
	}
	if c.low < c.high/2 || c.low == c.high {
		c.low = min(c.low, 0)
	}
	if c.high == c.low {
		c.high++
	}
}

// secondsPerColumn is the horizontal scale.
func (c *chart) secondsPerColumn() float64 { return day.Seconds() / float64(len(c.cells[0])/2) }

func (c *chart) row(v float64) int {
	return min(max(int((v-c.low)/(c.high-c.low)*(chartRows-1)+0.5), 0), chartRows-1)
}

// plotHistory draws the mean of each column. A column without samples stays empty.
func (c *chart) plotHistory(history []admin.LoadSample) {
	middle := len(c.cells[0]) / 2
	sums, counts := make([]float64, middle+1), make([]float64, middle+1)
	for _, h := range history {
		if x := middle - int(float64(c.now-h.Time)/c.secondsPerColumn()+0.5); x >= 0 && x <= middle {
			sums[x] += h.Value
			counts[x]++
		}
	}
	for x, n := range counts {
		if n > 0 {
			c.cells[c.row(sums[x]/n)][x] = measuredMark
		}
	}
}

// plotCurve draws in each column the nearest point, if there is one within an hour.
func (c *chart) plotCurve(curve []admin.ForecastPoint) {
	middle := len(c.cells[0]) / 2
	for x := middle + 1; x <= 2*middle && len(curve) > 0; x++ {
		t := c.now + int64(float64(x-middle)*c.secondsPerColumn())
		distance := func(p admin.ForecastPoint) int64 { return max(p.Time-t, t-p.Time) }
		p := slices.MinFunc(curve, func(a, b admin.ForecastPoint) int { return int(distance(a) - distance(b)) })
		if distance(p) > int64(time.Hour.Seconds()) {
			continue
		}
		for y := c.row(p.Q10); y <= c.row(p.Q90); y++ {
			c.cells[y][x] = bandMark
		}
		c.cells[c.row(p.Value)][x] = forecastMark
	}
}
