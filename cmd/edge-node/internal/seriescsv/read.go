// Package seriescsv reads time series from CSV files, as programs, Grafana and spreadsheets
// write them.
//
// A file has a row per sample (series, t, value), or a time column and a column per series. The
// delimiter, the decimal separator and the order of day and month are inferred from the whole
// file. If the file does not settle one of them, the result is an error that names a line and the
// option to use. Every other assumption is reported in [File.Notes].
package seriescsv

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/internal/ops/predict/forecast"
	"github.com/starling-im/starling/internal/textfile"
)

// Limits of a file. Its text and its samples are held in memory.
const (
	MaxBytes     = 256 << 20 // after decompression
	MaxLineBytes = 1 << 20
	MaxSamples   = 5_000_000
	MaxSeries    = 10_000
	MaxNameBytes = 1024
)

// Values of [Options.DateOrder].
const (
	DayFirst   = "dmy"
	MonthFirst = "mdy"
)

// Options settle what a file can leave open.
type Options struct {
	Decimal   byte           // '.' or ','; 0 infers it
	DateOrder string         // "" infers it
	Zone      *time.Location // of dates without a UTC offset; nil is UTC
}

// A Series has at least one sample. Its samples are finite, and their times increase.
type Series struct {
	Name    string
	Samples []forecast.Sample
}

// A File is the content of a CSV file.
type File struct {
	Series []Series // sorted by name
	Notes  []string // what was assumed or left out
}

// Read reads a file in any encoding that [textfile.NewReader] accepts. Errors start with name.
func Read(name string, r io.Reader, o Options) (*File, error) {
	text, err := readText(name, r)
	if err != nil {
		return nil, err
	}
	t, err := findTable(name, text)
	if err != nil {
		return nil, err
	}
	b := &builder{table: t, series: map[string]*draft{}}
	b.numbers.decimal, b.times.order, b.times.zone = o.Decimal, o.DateOrder, o.Zone
	if err := t.eachRow(b.survey); err != nil {
		return nil, err
	}
	if err := cmp.Or(b.numbers.decide(t.delimiter), b.times.decide()); err != nil {
		return nil, fmt.Errorf("%s, %w", name, err)
	}
	if err := t.eachRow(b.add); err != nil {
		return nil, err
	}
	return b.finish()
}

func readText(name string, r io.Reader) (string, error) {
	decoded, err := textfile.NewReader(name, r)
	if err != nil {
		return "", err
	}
	var text strings.Builder
	lines := bufio.NewReaderSize(decoded, MaxLineBytes+1)
	for n := 1; ; n++ {
		line, err := lines.ReadSlice('\n')
		text.Write(line)
		switch {
		case len(line) > MaxLineBytes:
			return "", fmt.Errorf("%s, line %d: the line is longer than %d MiB (seriescsv.MaxLineBytes)", name, n, MaxLineBytes>>20)
		case text.Len() > MaxBytes:
			return "", fmt.Errorf("%s has more than %d MiB of text (seriescsv.MaxBytes); split it by series", name, MaxBytes>>20)
		case err == io.EOF:
			return text.String(), nil
		case err != nil:
			return "", err
		}
	}
}

// A cell is a piece of the file that a message can point to. The zero value means none.
type cell struct {
	line int
	text string
}

// keepFirst sets c unless it is set.
func (c *cell) keepFirst(line int, text string) {
	if c.line == 0 {
		*c = cell{line, text}
	}
}

// quote makes text from the file short, and safe to print.
func quote(text string) string {
	const most = 60
	if runes := []rune(text); len(runes) > most {
		text = string(runes[:most]) + "..."
	}
	return fmt.Sprintf("%q", text)
}

type row struct {
	millis int64
	value  float64
	line   int
}

// A draft is a series in the order of the file.
type draft struct {
	rows     []row
	unit     string
	unitFrom cell
}

// A builder reads a table twice: first to learn its formats, then to convert it.
type builder struct {
	table   *table
	numbers numberFormat
	times   timeFormat

	series            map[string]*draft
	samples, missing  int
	noValue, withUnit cell // the first of each
}

func (b *builder) survey(line int, fields []string) error {
	when := b.table.timeOf(fields)
	if digits, ok := b.times.survey(line, when); ok {
		b.numbers.survey(line, when, digits)
	}
	for _, column := range b.table.values {
		if n, ok := splitNumber(fields[column]); ok {
			b.numbers.survey(line, fields[column], n.digits)
		}
	}
	return nil
}

func (b *builder) add(line int, fields []string) error {
	millis, err := b.times.parse(line, b.table.timeOf(fields), &b.numbers)
	if err != nil {
		return err
	}
	for _, column := range b.table.values {
		name, text := b.table.header[column], fields[column]
		if b.table.series >= 0 {
			name = fields[b.table.series]
		}
		if isMissing(text) {
			b.missing++
			b.noValue.keepFirst(line, text)
			continue
		}
		value, unit, err := b.numbers.parse(text)
		if err != nil {
			return err
		}
		d, err := b.draftOf(name)
		if err != nil {
			return err
		}
		if value != 0 { // zero is the same in every unit
			if err := d.checkUnit(line, text, unit.base); err != nil {
				return err
			}
		}
		if unit != plain {
			b.withUnit.keepFirst(line, text)
		}
		if b.samples++; b.samples > MaxSamples {
			return fmt.Errorf("the file has more than %d samples (seriescsv.MaxSamples); split it by series", MaxSamples)
		}
		d.rows = append(d.rows, row{millis, value, line})
	}
	return nil
}

func (b *builder) draftOf(name string) (*draft, error) {
	d := b.series[name]
	switch {
	case d != nil:
		return d, nil
	case name == "":
		return nil, fmt.Errorf("the column %s is empty; every row must name its series", quote(b.table.header[b.table.series]))
	case len(name) > MaxNameBytes:
		return nil, fmt.Errorf("the series name %s is longer than %d bytes (seriescsv.MaxNameBytes)", quote(name), MaxNameBytes)
	case len(b.series) == MaxSeries:
		return nil, fmt.Errorf("the file has more than %d series (seriescsv.MaxSeries); split it by series", MaxSeries)
	}
	d = new(draft)
	b.series[name] = d
	return d, nil
}

func (d *draft) checkUnit(line int, text, unit string) error {
	if d.unitFrom.line == 0 {
		d.unit, d.unitFrom = unit, cell{line, text}
	}
	if unit != d.unit {
		return fmt.Errorf("the value %s has another unit than %s in line %d; export plain numbers (in Grafana, turn off \"Formatted data\")",
			quote(text), quote(d.unitFrom.text), d.unitFrom.line)
	}
	return nil
}

// samples sorts the rows and keeps the last one of each time. It also returns the rows that lost
// to another value.
func (d *draft) samples() (samples []forecast.Sample, replaced []row) {
	slices.SortStableFunc(d.rows, func(a, b row) int { return cmp.Compare(a.millis, b.millis) })
	samples = make([]forecast.Sample, 0, len(d.rows))
	for i, r := range d.rows {
		if i+1 == len(d.rows) || d.rows[i+1].millis != r.millis {
			samples = append(samples, forecast.Sample{Time: time.UnixMilli(r.millis).UTC(), Value: r.value})
		} else if d.rows[i+1].value != r.value {
			replaced = append(replaced, r)
		}
	}
	return samples, replaced
}

func (b *builder) finish() (*File, error) {
	if len(b.series) == 0 {
		return nil, fmt.Errorf("%s has no samples below its header in line %d", b.table.name, b.table.headerLine)
	}
	f := &File{Notes: b.table.notes}
	for name := range b.series {
		f.Series = append(f.Series, Series{Name: name})
	}
	slices.SortFunc(f.Series, func(a, b Series) int { return cmp.Compare(a.Name, b.Name) })
	conflicts, first := 0, cell{}
	for i := range f.Series {
		s := &f.Series[i]
		var replaced []row
		if s.Samples, replaced = b.series[s.Name].samples(); len(replaced) == 0 {
			continue
		}
		// A few come from the end of daylight saving time. So many mean that the file was misread.
		if len(replaced) > 1 && 2*len(replaced) > len(s.Samples) {
			return nil, fmt.Errorf("%s, line %d: the series %s has several values for this time, as for many others; "+
				"give each series its own name in a column \"series\", and export times in full", b.table.name, replaced[0].line, quote(s.Name))
		}
		conflicts += len(replaced)
		first.keepFirst(replaced[0].line, "")
	}
	note := func(c cell, format string, args ...any) {
		if c.line > 0 {
			f.Notes = append(f.Notes, fmt.Sprintf("%s, line %d: ", b.table.name, c.line)+fmt.Sprintf(format, args...))
		}
	}
	note(first, "a later row has another value for the same series and time, and replaces this one (%d in all)", conflicts)
	note(b.noValue, "a cell without a value counts as missing, not as zero (%d in all)", b.missing)
	note(b.withUnit, "values such as %s are converted to their base unit; they may have been rounded for display", quote(b.withUnit.text))
	note(b.times.assumedUTC, "times such as %s have no time zone and are read as UTC; --time-zone changes that", quote(b.times.assumedUTC.text))
	return f, nil
}
