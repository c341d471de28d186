package messenger

import (
	"fmt"
	"strconv"
	"strings"
)

// DefaultMix gives 20,000 users 30,000 direct rooms, 2,000 groups of 20, 200 of 100 and 10 of 1,000.
const DefaultMix = "2:50:3,20:35:2,100:14:1,1000:1:0.5"

// maxMemberships limits the memory that a population takes.
const maxMemberships = 10_000_000

// Class describes the rooms of one size.
type Class struct {
	Members int     `json:"members"` // 2 means direct rooms
	Share   float64 `json:"share"`   // of the messages, relative to the other classes
	Rooms   int     `json:"rooms"`
}

// ParseMix parses a list of MEMBERS:SHARE:ROOMS_PER_USER for a number of users.
func ParseMix(text string, users int) (mix []Class, err error) {
	var memberships float64
	sizes := map[int]bool{}
	for entry := range strings.SplitSeq(text, ",") {
		fields := strings.Split(entry, ":")
		if len(fields) != 3 {
			return nil, fmt.Errorf("entry %q must have the form MEMBERS:SHARE:ROOMS_PER_USER", entry)
		}
		// A malformed number is out of range below.
		members, _ := strconv.Atoi(fields[0])
		share, _ := strconv.ParseFloat(fields[1], 64)
		perUser, _ := strconv.ParseFloat(fields[2], 64)
		memberships += perUser * float64(users)
		switch {
		case members < 2 || members > users:
			return nil, fmt.Errorf("entry %q must have between 2 and %d members, the number of users", entry, users)
		case sizes[members]:
			return nil, fmt.Errorf("entry %q repeats a room size", entry)
		case !(share > 0 && share <= 100):
			return nil, fmt.Errorf("entry %q must have a share greater than 0 and at most 100", entry)
		case !(perUser > 0 && memberships <= maxMemberships):
			return nil, fmt.Errorf("entry %q must have more than 0 rooms per user, and the mix at most %d memberships", entry, maxMemberships)
		case members == 2 && perUser > float64(users/2):
			return nil, fmt.Errorf("entry %q must have at most %d direct rooms per user, half of the users", entry, users/2)
		}
		sizes[members] = true
		mix = append(mix, Class{members, share, max(1, int(perUser*float64(users))/members)})
	}
	return mix, nil
}
