package messenger

import (
	"errors"
	"fmt"
	"math"
	"slices"
)

const (
	// UsersPerRate is the least number of users for each message per second in a realistic run. With
	// fewer, a device gets its messages so close together that their pushes merge.
	UsersPerRate = 100
	// MaxUsers limits the users of all communities together.
	MaxUsers = 1_000_000
)

// MaxRate returns the highest rate of a realistic run, from the limits on users and memberships.
func (cfg Config) MaxRate() float64 {
	memberships := 1
	for _, class := range cfg.Mix {
		memberships += class.Members * class.Rooms
	}
	return float64(max(1, min(MaxUsers/cfg.Users, maxMemberships/memberships))*cfg.Users) / UsersPerRate
}

// communityCount returns how many communities share the messages of a rate.
func (cfg Config) communityCount(rate float64) int {
	if !cfg.Realistic {
		return 1
	}
	return max(1, int(math.Ceil(math.Round(rate*UsersPerRate)/float64(cfg.Users))))
}

// communitiesAt returns those that share the messages of a rate. Only a failed run has too few.
// The others stay connected, and get no messages.
func (r *run) communitiesAt(rate float64) []*population {
	return r.communities[:min(r.communityCount(rate), len(r.communities))]
}

// addCommunities makes the cluster have the communities of a rate.
func (r *run) addCommunities(rate float64) {
	if r.Realistic && rate > r.MaxRate() {
		r.cancel(fmt.Errorf("cannot add the users for %.0f messages per second: the limit is %.0f", rate, r.MaxRate()))
	}
	for len(r.communities) < r.communityCount(rate) && r.ctx.Err() == nil {
		cfg := r.Config
		cfg.Name = fmt.Sprintf("%s\x00%d", r.Name, len(r.communities)) // no flag can contain this name
		c := newPopulation(cfg)
		r.communities = append(r.communities, c)
		rooms := slices.Concat(c.byClass...)
		last := rooms[len(rooms)-1]
		if r.Populated { // perhaps for a lower rate
			if err := r.checkListed(last); !errors.Is(err, errNotListed) {
				r.failed("look for a community", err)
				continue
			}
		}
		r.step("populating", func() {
			r.populate(rooms)
			r.failed("populate room "+last.id, r.awaitListed(last))
		})
	}
}

// activate gives the added communities their devices and sessions. It returns the time that the
// first community's lists took to load.
func (r *run) activate() (firstPage Histogram) {
	for ; r.activated < len(r.communities); r.activated++ {
		c := r.communities[r.activated]
		if r.Devices > 0 {
			r.step("registering devices", func() { r.addDevices(c) })
		}
		r.step("connecting", func() { r.connect(c) })
		if !r.NoLists && c == r.population {
			r.step("reading first pages", func() { firstPage = r.timeFirstPages() })
		}
		r.step("subscribing", func() { r.subscribe(c) })
	}
	return firstPage
}
