package notify

import (
	"fmt"
	"regexp"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
)

// maxCachedZones limits the loaded time zones. It is above the number of IANA names.
const maxCachedZones = 1024

// QuietHours is a daily period on a wall clock. The zero value is empty.
type QuietHours struct {
	start, end int // in minutes after midnight
	zone       *time.Location
}

// ParseQuietHours checks and converts a preference.
func ParseQuietHours(q admin.QuietHours) (QuietHours, error) {
	var minutes [2]int
	for i, text := range [...]string{q.Start, q.End} {
		t, err := time.Parse("15:04", text)
		if err != nil {
			return QuietHours{}, fmt.Errorf("the %s %.40q must be a time from 00:00 to 23:59", [...]string{"start", "end"}[i], text)
		}
		minutes[i] = minuteOfDay(t)
	}
	if minutes[0] == minutes[1] {
		return QuietHours{}, fmt.Errorf("they start and end at %s; the level none turns notifications off all day", q.Start)
	}
	zone := loadZone(q.TimeZone)
	if zone == nil {
		return QuietHours{}, fmt.Errorf("the time zone %.64q must be an IANA name, such as Europe/Berlin", q.TimeZone)
	}
	return QuietHours{minutes[0], minutes[1], zone}, nil
}

func minuteOfDay(t time.Time) int { return t.Hour()*60 + t.Minute() }

// Contains reports whether the wall clock shows a time within the period at t.
func (q QuietHours) Contains(t time.Time) bool {
	if q.zone == nil {
		return false
	}
	minute := minuteOfDay(t.In(q.zone))
	if q.start < q.end {
		return q.start <= minute && minute < q.end
	}
	return q.start <= minute || minute < q.end
}

var (
	// zoneName excludes files such as "localtime", which differ between nodes.
	zoneName = regexp.MustCompile(`^[A-Z][\w+-]{1,30}(/[\w+-]{1,30}){0,2}$`)

	zonesMu sync.Mutex
	zones   = map[string]*time.Location{}
)

// loadZone returns the time zone with an IANA name, or nil.
func loadZone(name string) *time.Location {
	zonesMu.Lock()
	defer zonesMu.Unlock()
	zone := zones[name]
	if zone == nil && name != "Local" && zoneName.MatchString(name) {
		if zone, _ = time.LoadLocation(name); zone != nil && len(zones) < maxCachedZones {
			zones[name] = zone
		}
	}
	return zone
}
