package evidence

import (
	"slices"
	"time"

	"github.com/starling-im/starling/geo"
)

const (
	// newRegionAge is how long a region counts as new, and how long a user who has adopted it can return.
	newRegionAge = 14 * 24 * time.Hour
	// maxOpenings limits Record.Openings, which keeps the latest.
	maxOpenings = 8
)

// Record is what an inbox stores about where its user connects. Release 0.5.0 keeps only the Whereabouts.
type Record struct {
	geo.Whereabouts
	// Previous was the home until the user adopted a new region at Adopted, in Unix milliseconds.
	Previous string `json:"previous,omitzero"`
	Adopted  int64  `json:"adopted,omitzero"`
	// Openings has the values of Session.Opened that have changed the record. Each does so once.
	Openings []int64 `json:"openings,omitempty"`
}

// Session describes a connected user.
type Session struct {
	Region string
	Since  time.Time
	// RoomRegion is the nearest region that holds rooms. It has done so since Opened, in Unix
	// milliseconds; 0 = unknown.
	RoomRegion string
	Opened     int64
	// InboxRegion is where the user's inbox is.
	InboxRegion string
	// HomeGone is set if the user's home has no nodes any more.
	HomeGone bool
}

// Update returns the record of a connected user, and whether to write it. A write makes the inbox's leader
// check where the inbox belongs.
//
// A user who is older than a new region could not choose it before, and adopts it at the first visit.
// One who was only travelling gets the previous home back by returning there.
func (r Record) Update(s Session, now time.Time) (next Record, changed bool) {
	isRecent := func(at int64) bool { return now.Sub(time.UnixMilli(at)) < newRegionAge }
	firstVisit := r.First < s.Opened && !slices.Contains(r.Openings, s.Opened)
	inNewRegion := s.Region == s.RoomRegion && isRecent(s.Opened)
	mayReturn := r.Previous != "" && isRecent(r.Adopted)
	returned := mayReturn && s.Region == r.Previous && s.Since.UnixMilli() > r.Adopted
	atHome := geo.Whereabouts{Home: s.Region, First: r.First, Changed: now.UnixMilli()}

	next = r
	next.Whereabouts = r.Seen(s.Region, now)
	switch {
	case r.Home == "":
	case r.Home == s.Region:
		if firstVisit && s.InboxRegion != s.RoomRegion {
			return next.withOpening(s.Opened), true
		}
	case returned, s.HomeGone:
		return Record{Whereabouts: atHome, Openings: r.Openings}, true
	case firstVisit && inNewRegion:
		if !mayReturn {
			next.Previous = r.Home
		}
		next.Whereabouts, next.Adopted = atHome, now.UnixMilli()
		return next.withOpening(s.Opened), true
	}
	return next, next.Whereabouts != r.Whereabouts
}

func (r Record) withOpening(opened int64) Record {
	r.Openings = append(slices.Clone(r.Openings[max(0, len(r.Openings)-maxOpenings+1):]), opened)
	return r
}
