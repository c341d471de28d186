package cron

import (
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
)

func TestDueTimes(t *testing.T) {
	for _, c := range []struct{ expr, zone, times string }{ // the first time is the start
		{"*/20 * * * *", "", "2027-01-01T00:00 2027-01-01T00:20 2027-01-01T00:40 2027-01-01T01:00"},
		{"0 9 * * MON-fri", "Europe/Berlin", "2027-01-01T08:00 2027-01-04T08:00 2027-01-05T08:00"},
		{"0 0 * * sat-sun", "UTC", "2027-01-01T00:00 2027-01-02T00:00 2027-01-03T00:00 2027-01-09T00:00"},
		{"0 0 13 * 5", "", "2027-01-07T00:00 2027-01-08T00:00 2027-01-13T00:00 2027-01-15T00:00"},
		{"0 0 29 feb *", "", "2096-03-01T00:00 2104-02-29T00:00"},
		{"@monthly", "Asia/Kathmandu", "2027-01-01T00:00 2027-01-31T18:15"},
		{"5/25 3,4 * * *", "", "2027-01-01T03:30 2027-01-01T03:55 2027-01-01T04:05"},
		{"0 12 * * *", "America/New_York", "2040-12-30T17:00 2040-12-31T17:00 2041-01-01T17:00"},
		// Berlin skips 02:00 to 03:00 on 28 March, and repeats it on 31 October.
		{"30 2 * * *", "Europe/Berlin", "2027-03-27T01:30 2027-03-28T01:00 2027-03-29T00:30"},
		{"0,30 2,3 * * *", "Europe/Berlin", "2027-03-28T00:00 2027-03-28T01:00 2027-03-28T01:30"},
		{"30 2 * * *", "Europe/Berlin", "2027-10-30T00:30 2027-10-31T00:30 2027-11-01T01:30"},
		{"30 2 * * *", "Europe/Berlin", "2027-10-31T01:10 2027-11-01T01:30"},
		{"30 * * * *", "Europe/Berlin", "2027-03-28T00:00 2027-03-28T00:30 2027-03-28T01:30"},
		{"30 * * * *", "Europe/Berlin", "2027-10-31T00:00 2027-10-31T00:30 2027-10-31T01:30 2027-10-31T02:30"},
	} {
		s, err := Parse(c.expr, c.zone)
		if err != nil {
			t.Fatal(err)
		}
		const layout = "2006-01-02T15:04"
		times := strings.Fields(c.times)
		at, _ := time.Parse(layout, times[0])
		for _, want := range times[1:] {
			if at = s.Next(at); at.UTC().Format(layout) != want || at.Second() != 0 {
				t.Errorf("%q in %q is due at %v, want %s", c.expr, c.zone, at.UTC(), want)
			}
		}
	}
}

func TestBadSchedulesAreRefused(t *testing.T) {
	for _, c := range [][3]string{
		{"", "", "5 fields"}, {"* * * * * *", "", "5 fields"}, {"60 * * * *", "", `minute "60"`}, {"* * 0 * *", "", `month "0"`},
		{"*/0 * * * *", "", `step "0"`}, {"5-1 * * * *", "", `range "5-1"`}, {"1,,2 * * * *", "", `minute ""`}, {"0 0 30 2 *", "", "no such date"},
		{"@daily", "Mars/Olympus", "Mars/Olympus"}, {"@daily", "Local", "unknown time zone"}, {strings.Repeat("1,", 200), "", "256 bytes"},
	} {
		if _, err := Parse(c[0], c[1]); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("Parse(%q, %q) = %v, want an error with %q", c[0], c[1], err, c[2])
		}
	}
}
