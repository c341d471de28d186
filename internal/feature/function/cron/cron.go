// Package cron parses five-field cron expressions and computes their times in a time zone.
//
// When clocks change, a schedule with fixed hours runs once: a skipped time runs at the change, and
// a repeated time runs at its first occurrence. A schedule for every hour follows elapsed time.
package cron

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// maxExprBytes limits an expression and a time zone's name.
const maxExprBytes = 256

// searchYears is longer than the longest gap between two leap days on the same weekday.
const searchYears = 41

// Schedule is a parsed expression. The zero Schedule is never due.
type Schedule struct {
	minutes, hours, days, months, weekdays set
	eitherDay                              bool // both day fields are restricted, so either may match
	location                               *time.Location
}

// set has bit n set if n matches.
type set uint64

func (s set) has(n int) bool { return s&(1<<n) != 0 }

const everyHour set = 1<<24 - 1

type field struct {
	name        string
	first, last int
	names       []string // of first, first+1, ...
}

var fields = [5]field{
	{name: "minute", last: 59},
	{name: "hour", last: 23},
	{name: "day of the month", first: 1, last: 31},
	{name: "month", first: 1, last: 12, names: strings.Fields("jan feb mar apr may jun jul aug sep oct nov dec")},
	{name: "day of the week", last: 7, names: strings.Fields("sun mon tue wed thu fri sat")},
}

var shorthands = map[string]string{
	"@hourly": "0 * * * *", "@daily": "0 0 * * *", "@weekly": "0 0 * * 0", "@monthly": "0 0 1 * *", "@yearly": "0 0 1 1 *",
}

// Parse reads "minute hour day month weekday", or a shorthand such as "@daily". timezone is an IANA
// name such as "Europe/Berlin", or empty for UTC.
func Parse(expr, timezone string) (Schedule, error) {
	if len(expr) > maxExprBytes || len(timezone) > maxExprBytes {
		return Schedule{}, fmt.Errorf("a cron expression and its time zone may have at most %d bytes each", maxExprBytes)
	}
	location, err := time.LoadLocation(timezone)
	if err != nil || timezone == "Local" { // nodes would disagree about the latter
		return Schedule{}, fmt.Errorf("unknown time zone %q: use a name such as \"Europe/Berlin\" or \"UTC\"", timezone)
	}
	parts := strings.Fields(strings.ToLower(expr))
	if len(parts) == 1 && shorthands[parts[0]] != "" {
		parts = strings.Fields(shorthands[parts[0]])
	}
	if len(parts) != len(fields) {
		return Schedule{}, fmt.Errorf("invalid cron expression %q: it needs 5 fields (minute, hour, day, month, weekday), as in \"0 9 * * 1-5\"", expr)
	}
	s := Schedule{location: location, eitherDay: parts[2][0] != '*' && parts[4][0] != '*'}
	for i, target := range []*set{&s.minutes, &s.hours, &s.days, &s.months, &s.weekdays} {
		if *target, err = fields[i].parse(parts[i]); err != nil {
			return Schedule{}, fmt.Errorf("invalid cron expression %q: %w", expr, err)
		}
	}
	if s.weekdays.has(7) { // also Sunday
		s.weekdays |= 1
	}
	if s.match(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)).IsZero() {
		return Schedule{}, fmt.Errorf("invalid cron expression %q: no such date exists", expr)
	}
	return s, nil
}

// parse reads a list of "*", "n" or "n-m", each with an optional "/step".
func (f field) parse(text string) (s set, err error) {
	for item := range strings.SplitSeq(text, ",") {
		span, stepText, hasStep := strings.Cut(item, "/")
		from, to, step := f.first, f.last, 1
		if hasStep {
			if step, err = strconv.Atoi(stepText); err != nil || step < 1 || step > f.last {
				return 0, fmt.Errorf("the step %q of the %s must be from 1 to %d", stepText, f.name, f.last)
			}
		}
		if span != "*" {
			if from, to, err = f.parseSpan(span, hasStep); err != nil {
				return 0, err
			}
		}
		for n := from; n <= to; n += step {
			s |= 1 << n
		}
	}
	return s, nil
}

func (f field) parseSpan(span string, hasStep bool) (from, to int, err error) {
	fromText, toText, isRange := strings.Cut(span, "-")
	switch from, err = f.parseValue(fromText); {
	case err != nil:
	case isRange:
		if to, err = f.parseValue(toText); toText == "sun" && from > 0 {
			to = 7
		}
		if err == nil && to < from {
			err = fmt.Errorf("the range %q of the %s ends before it begins", span, f.name)
		}
	case hasStep:
		to = f.last
	default:
		to = from
	}
	return from, to, err
}

func (f field) parseValue(text string) (int, error) {
	if i := slices.Index(f.names, text); i >= 0 {
		return f.first + i, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < f.first || n > f.last {
		return 0, fmt.Errorf("the %s %q must be from %d to %d", f.name, text, f.first, f.last)
	}
	return n, nil
}

// Next returns the first due time after t, or the zero time for the zero Schedule.
func (s Schedule) Next(after time.Time) time.Time {
	if s.location == nil {
		return time.Time{}
	}
	fixedHours := s.hours != everyHour
	// Each round covers one period in which the zone's offset is constant.
	for t := after.Add(time.Nanosecond).In(s.location); ; {
		start, end := t.ZoneBounds()
		if !end.IsZero() && !end.After(t) { // as reported for the last day of a leap year
			end = t.Add(24 * time.Hour)
		}
		from := wallClock(t, t)
		if fixedHours && !start.IsZero() {
			before := wallClock(start, start.Add(-time.Second))
			if due := s.match(before); t.Equal(start) && !due.IsZero() && due.Before(from) {
				return t // the clock skipped the due time
			}
			if before.After(from) { // the clock shows these times again
				from = before
			}
		}
		wall := s.match(from)
		if wall.IsZero() {
			return wall
		}
		if due := t.Add(wall.Sub(wallClock(t, t))); end.IsZero() || due.Before(end) {
			return due
		}
		t = end
	}
}

// wallClock returns, as a UTC time, what a clock shows at t if it has the offset that applies at ref.
func wallClock(t, ref time.Time) time.Time {
	_, offset := ref.Zone()
	return t.UTC().Add(time.Duration(offset) * time.Second)
}

// match returns the first wall-clock time from t on that matches, or zero if there is none.
func (s Schedule) match(t time.Time) time.Time {
	t = t.Add(time.Minute - time.Nanosecond).Truncate(time.Minute)
	for last := t.Year() + searchYears; t.Year() <= last; {
		day, weekday := s.days.has(t.Day()), s.weekdays.has(int(t.Weekday()))
		switch {
		case !s.months.has(int(t.Month())):
			t = time.Date(t.Year(), t.Month()+1, 1, 0, 0, 0, 0, time.UTC)
		case !(day && weekday || s.eitherDay && (day || weekday)):
			t = time.Date(t.Year(), t.Month(), t.Day()+1, 0, 0, 0, 0, time.UTC)
		case !s.hours.has(t.Hour()):
			t = t.Truncate(time.Hour).Add(time.Hour)
		case !s.minutes.has(t.Minute()):
			t = t.Add(time.Minute)
		default:
			return t
		}
	}
	return time.Time{}
}
