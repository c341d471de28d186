package seriescsv

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/starling-im/starling/internal/ops/predict/forecast"
)

// isMissing reports whether a cell is one of the ways in which programs write "no value".
func isMissing(text string) bool {
	switch strings.ToLower(text) {
	case "", "-", "–", "—", "null", "nan", "na", "n/a", "#n/a", "none", "undefined", `\n`, "inf", "+inf", "-inf":
		return true
	}
	return false
}

// A number is a cell that has been split, but whose separators are not yet interpreted.
type number struct {
	sign, digits, exponent, unit string
}

var numberPattern = regexp.MustCompile(
	`^([-+−]?)([$€£¥]?)\pZ?([-+−]?)([.,]?\d+(?:[.,]\d+|[\pZ'’]\d{3})*[.,]?)([eE][-+]?\d+)?\pZ*([\pL%‰°$€£¥][\pL\pZ%°/]*)?$`)

func splitNumber(text string) (number, bool) {
	if whole, fraction, _ := strings.Cut(text, "."); isDigits(whole) && (fraction == "" || isDigits(fraction)) {
		return number{digits: text}, true // the common case needs no pattern
	}
	m := numberPattern.FindStringSubmatch(text)
	if m == nil || m[1] != "" && m[3] != "" {
		return number{}, false
	}
	digits := strings.Map(func(r rune) rune {
		if r == '.' || r == ',' || '0' <= r && r <= '9' {
			return r
		}
		return -1 // a space or an apostrophe between thousands
	}, m[4])
	return number{strings.Replace(m[1]+m[3], "−", "-", 1), digits, m[5], strings.TrimSpace(m[6] + " " + m[2])}, true
}

func isDigits(text string) bool {
	for i := range len(text) {
		if text[i] < '0' || text[i] > '9' {
			return false
		}
	}
	return text != ""
}

// grouped reports whether digits is a whole number with sep between its thousands. Groups of two,
// as in India, may come before the last group.
func grouped(digits, sep string) bool {
	groups := strings.Split(digits, sep)
	for i, g := range groups {
		switch {
		case !isDigits(g), len(g) > 3, i == 0 && g[0] == '0', i > 0 && len(g) < 2, i > 0 && i == len(groups)-1 && len(g) != 3:
			return false
		}
	}
	return true
}

// normalize returns digits as Go writes them, if they are valid with the decimal separator.
func normalize(digits string, decimal byte) (string, bool) {
	thousands := ","
	if decimal == ',' {
		thousands = "."
	}
	if decimal == '.' && !strings.Contains(digits, ",") {
		return digits, strings.Count(digits, ".") <= 1
	}
	whole, fraction, _ := strings.Cut(digits, string(decimal))
	if strings.Contains(whole, thousands) && !grouped(whole, thousands) || fraction != "" && !isDigits(fraction) {
		return "", false
	}
	return strings.ReplaceAll(whole, thousands, "") + "." + fraction, true
}

// numberFormat learns the decimal separator of a file.
type numberFormat struct {
	decimal byte
	// The first numbers that need a decimal point, that need a decimal comma, and that allow both.
	point, comma, eitherPoint, eitherComma cell
}

func (f *numberFormat) survey(line int, text, digits string) {
	if !strings.ContainsAny(digits, ".,") {
		return
	}
	_, point := normalize(digits, '.')
	_, comma := normalize(digits, ',')
	switch {
	case point && comma && strings.Contains(digits, "."):
		f.eitherPoint.keepFirst(line, text)
	case point && comma:
		f.eitherComma.keepFirst(line, text)
	case point:
		f.point.keepFirst(line, text)
	case comma:
		f.comma.keepFirst(line, text)
	}
}

func (f *numberFormat) decide(delimiter rune) error {
	unclear := f.eitherComma
	if unclear.line == 0 && delimiter != ',' { // in plain CSV, 1.234 is a fraction
		unclear = f.eitherPoint
	}
	switch {
	case f.decimal != 0:
	case f.point.line > 0 && f.comma.line > 0:
		return fmt.Errorf("line %d: %s needs a decimal comma, but %s in line %d needs a decimal point; use one of them in the whole file",
			f.comma.line, quote(f.comma.text), quote(f.point.text), f.point.line)
	case f.comma.line > 0:
		f.decimal = ','
	case f.point.line > 0 || unclear.line == 0:
		f.decimal = '.'
	default:
		return fmt.Errorf("line %d: %s could have a decimal separator or a thousands separator; pass --decimal point or --decimal comma",
			unclear.line, quote(unclear.text))
	}
	return nil
}

// value converts a number without its unit.
func (f *numberFormat) value(n number) (float64, bool) {
	digits, ok := normalize(n.digits, f.decimal)
	if !ok {
		return 0, false
	}
	v, _ := strconv.ParseFloat(n.sign+digits+n.exponent, 64) // the syntax is valid; too large a number is infinite
	return v, true
}

// parse returns a value in its base unit.
func (f *numberFormat) parse(text string) (float64, unit, error) {
	n, ok := splitNumber(text)
	if !ok {
		return 0, plain, fmt.Errorf("the value %s is not a number; leave the cell empty if the sample is missing", quote(text))
	}
	v, ok := f.value(n)
	if !ok {
		return 0, plain, fmt.Errorf("the value %s is not a number with the decimal separator %q", quote(text), f.decimal)
	}
	u := unitOf(n.unit)
	if v *= u.factor; math.Abs(v) > forecast.MaxValue {
		return 0, plain, fmt.Errorf("the value %s is beyond %g (forecast.MaxValue)", quote(text), forecast.MaxValue)
	}
	return v, u, nil
}

// A unit is a multiple of a base unit. Grafana changes the multiple from cell to cell.
type unit struct {
	base   string
	factor float64
}

var (
	plain = unit{"", 1}

	multiples = map[string]float64{
		"k": 1e3, "K": 1e3, "M": 1e6, "G": 1e9, "T": 1e12, "P": 1e15, "Mil": 1e6, "Bil": 1e9, "Tri": 1e12,
		"Ki": 1 << 10, "Mi": 1 << 20, "Gi": 1 << 30, "Ti": 1 << 40, "Pi": 1 << 50,
	}
	seconds = map[string]float64{
		"ns": 1e-9, "µs": 1e-6, "μs": 1e-6, "us": 1e-6, "ms": 1e-3, "s": 1,
		"min": 60, "mins": 60, "hour": 3600, "hours": 3600, "day": 86400, "days": 86400,
	}
)

// unitOf interprets the text after a number. An unknown unit is its own base, which is right as
// long as a series has only one.
func unitOf(text string) unit {
	if text == "" {
		return plain
	}
	if factor, ok := seconds[text]; ok {
		return unit{"s", factor}
	}
	if first, rest, _ := strings.Cut(text, " "); multiples[first] != 0 { // "K", "K req/s"
		return unit{rest, multiples[first]}
	}
	for _, base := range []string{"B", "B/s", "b", "b/s", "p/s"} { // bytes, bits and packets
		if prefix, ok := strings.CutSuffix(text, base); ok && multiples[prefix] != 0 {
			return unit{base, multiples[prefix]}
		}
	}
	return unit{text, 1}
}
