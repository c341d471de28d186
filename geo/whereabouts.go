package geo

import "time"

const (
	// youngUserAge is how long after the first connection a user's home follows at once.
	youngUserAge = time.Hour
	// relocationTime is how long a user must connect only in another region before it becomes the home.
	relocationTime = 14 * 24 * time.Hour
	// minChangeInterval limits the changes of a user who has devices in two regions.
	minChangeInterval = 10 * time.Minute
)

// Whereabouts records where a user connects. The zero value is a user who has never connected.
type Whereabouts struct {
	// Home is the region where the user usually connects, and Away that of a current journey, or "".
	Home string `json:"home"`
	Away string `json:"away,omitzero"`
	// First is the time of the first connection, and Changed that of the last change, in Unix milliseconds.
	First   int64 `json:"first"`
	Changed int64 `json:"changed"`
}

// Seen returns the whereabouts of a user who is now connected in a region. The result differs from w
// only when the user begins or ends a journey, or has stayed away for two weeks.
func (w Whereabouts) Seen(region string, now time.Time) Whereabouts {
	atHome := Whereabouts{Home: region, First: w.First, Changed: now.UnixMilli()}
	unchangedFor := now.Sub(time.UnixMilli(w.Changed))
	switch {
	case w.Home == "":
		atHome.First = now.UnixMilli()
		return atHome
	case region == w.Home && w.Away == "":
		return w
	case now.Sub(time.UnixMilli(w.First)) < youngUserAge:
		return atHome
	case region == w.Away && unchangedFor >= relocationTime:
		return atHome
	case region == w.Away, unchangedFor < minChangeInterval:
		return w
	case region == w.Home:
		return atHome
	}
	return Whereabouts{Home: w.Home, Away: region, First: w.First, Changed: now.UnixMilli()}
}
