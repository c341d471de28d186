package jsonl

import (
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"
)

// EarliestMillis is 1980-01-01 in Unix milliseconds. From then until the year 5138, the size of a
// Unix time shows its unit.
const EarliestMillis = 315_532_800_000

// TimeFormat says how to read times.
type TimeFormat struct {
	// Zone applies to dates that have no UTC offset. If it is nil, such dates are errors.
	Zone *time.Location
	// Millis takes every number as milliseconds. Otherwise the size of a number decides between
	// seconds, milliseconds, microseconds and nanoseconds. A number too small for any of them
	// stays in milliseconds.
	Millis bool
}

var (
	zonedLayouts = []string{
		time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05Z07", "2006-01-02T15:04Z07:00",
		"2006-01-02T15:04:05 Z07:00", "2006-01-02T15:04:05 Z0700", "20060102T150405Z0700", "Mon, 2 Jan 2006 15:04:05 Z0700",
	}
	localLayouts = []string{"2006-01-02T15:04:05", "2006-01-02T15:04", time.DateOnly}
)

// Time returns a time in Unix milliseconds. The value is a Unix time or an RFC 3339 date.
func (f Fields) Time(key string, format TimeFormat) int64 {
	value := unwrap(f.Take(key))
	if value != nil && (value[0] == '{' || value[0] == '[') {
		f.Fail(key, value, wantTime)
		return 0
	}
	text := strings.TrimSpace(f.text(key, value))
	if text == "" {
		return 0
	}
	millis, err := strconv.ParseInt(text, 10, 64)
	if err == nil && millis >= 1e11 && millis < 1e14 {
		return millis // the common case needs no exact arithmetic
	}
	var problem string
	if n, ok := parseNumber(text); ok {
		millis, problem = format.fromNumber(n)
	} else {
		millis, problem = format.fromDate(text)
	}
	if problem != "" {
		f.Fail(key, value, problem)
	}
	return millis
}

const wantTime = "must be a Unix time such as 1700000000, or an RFC 3339 date such as 2023-11-14T22:13:20Z"

func (t TimeFormat) fromNumber(n *big.Rat) (millis int64, problem string) {
	size, _ := n.Float64()
	micros := big.NewRat(1000, 1) // per unit
	switch {
	case size < 0 || size > math.MaxInt64 || t.Millis && size >= 1e15:
		return 0, wantTime
	case t.Millis, size < EarliestMillis/1000:
	case size < 1e11:
		micros.SetInt64(1e6)
	case size < 1e14:
	case size < 1e17:
		micros.SetInt64(1)
	default:
		micros.SetFrac64(1, 1000)
	}
	// Rounding to microseconds first undoes the error of a float, as in 1700000000.1229999.
	micros.Add(micros.Mul(micros, n), big.NewRat(1, 2))
	return new(big.Int).Quo(micros.Num(), micros.Denom()).Int64() / 1000, ""
}

func (t TimeFormat) fromDate(text string) (millis int64, problem string) {
	text = strings.ToUpper(text)
	if len(text) > len(time.DateOnly) && text[4] == '-' && text[len(time.DateOnly)] == ' ' {
		text = strings.Replace(text, " ", "T", 1)
	}
	for _, utc := range []string{" UTC", " GMT"} {
		if date, ok := strings.CutSuffix(text, utc); ok {
			text = date + " Z"
		}
	}
	for _, layout := range zonedLayouts {
		if date, err := time.Parse(layout, text); err == nil {
			return date.UnixMilli(), ""
		}
	}
	for _, layout := range localLayouts {
		if _, err := time.Parse(layout, text); err != nil {
			continue
		}
		if t.Zone == nil {
			return 0, `the date has no time zone; add "Z" or an offset such as +01:00, or use --time-zone`
		}
		date, _ := time.ParseInLocation(layout, text, t.Zone) // the layout matches
		return date.UnixMilli(), ""
	}
	return 0, wantTime
}
