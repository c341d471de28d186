package notify

import (
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/starling-im/starling/api/admin"
)

func TestQuietHoursFollowTheWallClock(t *testing.T) {
	for hours, times := range map[admin.QuietHours]map[string]bool{
		// Daylight saving time starts during this night.
		{Start: "22:00", End: "07:00", TimeZone: "Europe/Berlin"}: {"03-28 20:59": false, "03-28 21:00": true, "03-29 04:59": true, "03-29 05:00": false},
		{Start: "9:00", End: "12:30", TimeZone: "Asia/Kathmandu"}: {"03-28 03:14": false, "03-28 03:15": true, "03-28 06:45": false},
		{Start: "23:00", End: "00:00", TimeZone: "UTC"}:           {"03-28 23:59": true, "03-29 00:00": false},
	} {
		q, err := ParseQuietHours(hours)
		if err != nil {
			t.Fatal(err)
		}
		for text, want := range times {
			if at, err := time.Parse("2006-01-02 15:04", "2026-"+text); err != nil || q.Contains(at) != want {
				t.Errorf("%v at %s UTC: want %v (%v)", hours, text, want, err)
			}
		}
	}
}

func TestInvalidQuietHoursAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		"10pm,07:00,UTC": "start", "22:00,24:00,UTC": "end", "7:00,07:00,UTC": "all day", "22:00,07:00,": "IANA", "22:00,07:00,Local": "IANA",
		"22:00,07:00,localtime": "IANA", "22:00,07:00,Europe": "IANA", "22:00,07:00,+02:00": "IANA",
	} {
		f := strings.Split(text, ",")
		if _, err := ParseQuietHours(admin.QuietHours{Start: f[0], End: f[1], TimeZone: f[2]}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", text, err, want)
		}
	}
}
