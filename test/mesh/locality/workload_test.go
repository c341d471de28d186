package locality_test

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
)

const day, week = 24 * time.Hour, 7 * 24 * time.Hour

// twelveRegions are those of the geography benchmark. The app's backend runs in the first.
var twelveRegions = []string{"fra", "lhr", "iad", "sjc", "ord", "gru", "jnb", "del", "sin", "nrt", "syd", "dxb"}

// The shares of rooms whose members are in two regions and everywhere, and of users who spend a week abroad.
const twoRegionShare, globalShare, travellerShare = 0.15, 0.03, 0.05

// roomClasses is the default mix of "bench messenger", without its ten rooms of 1,000.
var roomClasses = []struct {
	members        int
	share, perUser float64
}{{2, 50, 3}, {20, 35, 2}, {100, 14, 1}}

type person struct {
	id           string
	home, abroad int // indexes into twelveRegions
	leaves       time.Duration
}

// regionAt returns where the person connects at a time.
func (p *person) regionAt(at time.Duration) int {
	if p.abroad != p.home && at >= p.leaves && at < p.leaves+week {
		return p.abroad
	}
	return p.home
}

// awake reports whether it is between 8 and 22 o'clock where the person is.
func (p *person) awake(at time.Duration) bool {
	place, _ := geo.Pops().Place(twelveRegions[p.regionAt(at)])
	hour := math.Mod(at.Hours()+place.Lon/15+24, 24)
	return hour >= 8 && hour < 22
}

type conversation struct {
	id      string
	members []int // indexes into workload.people
	regions int   // 1, 2, or 3 for everywhere
	created time.Duration
}

// A message is sent by one member. Another receives it, opens the room and marks it as read.
type message struct {
	at                   time.Duration
	room, writer, reader int
}

// workload is the messenger workload with geography. It is a function of its arguments.
type workload struct {
	length   time.Duration
	people   []person
	rooms    []conversation
	messages []message
}

// newWorkload gives each user sendsPerUser messages on average. Half of the rooms are created at the start,
// and the others throughout. Over a day or more, users sleep at night and some travel.
func newWorkload(seed uint64, users int, length time.Duration, sendsPerUser float64) *workload {
	w, random := &workload{length: length}, rand.New(rand.NewPCG(seed, 76))
	for i := range users {
		p := person{id: fmt.Sprintf("%016x", random.Uint64()), home: i % len(twelveRegions)}
		if p.abroad = p.home; length > 2*week && random.Float64() < travellerShare {
			p.abroad, p.leaves = random.IntN(len(twelveRegions)), 2*day+time.Duration(random.Int64N(int64(length-week-2*day)))
		}
		w.people = append(w.people, p)
	}
	for _, class := range roomClasses {
		first := len(w.rooms)
		for count := max(1, int(class.perUser*float64(users))/class.members); len(w.rooms) < first+count; {
			w.addRoom(random, min(class.members, users/len(twelveRegions)))
		}
		for range int(class.share / 99 * sendsPerUser * float64(users)) {
			w.addMessage(random, first)
		}
	}
	slices.SortFunc(w.messages, func(a, b message) int { return cmp.Compare(a.at, b.at) })
	return w
}

func (w *workload) addRoom(random *rand.Rand, members int) {
	n := len(twelveRegions)
	r := conversation{id: fmt.Sprintf("%016x", random.Uint64()), regions: 1}
	if kind := random.Float64(); kind < globalShare {
		r.regions = 3
	} else if kind < globalShare+twoRegionShare {
		r.regions = 2
	}
	home := random.IntN(n)
	other := (home + 1 + random.IntN(n-1)) % n
	for len(r.members) < members {
		region := home
		if r.regions == 3 {
			region = random.IntN(n)
		} else if r.regions == 2 && len(r.members)%2 == 1 {
			region = other
		}
		if p := random.IntN(len(w.people)/n)*n + region; !slices.Contains(r.members, p) {
			r.members = append(r.members, p)
		}
	}
	if members == 2 {
		r.id = client.DirectRoom(w.people[r.members[0]].id, w.people[r.members[1]].id)
	}
	if random.IntN(2) == 0 {
		r.created = time.Duration(random.Int64N(int64(w.length)))
	}
	if members > 2 || !slices.ContainsFunc(w.rooms, func(c conversation) bool { return c.id == r.id }) {
		w.rooms = append(w.rooms, r)
	}
}

// addMessage adds a message to one of the rooms from first on.
func (w *workload) addMessage(random *rand.Rand, first int) {
	for {
		m := message{at: time.Duration(random.Int64N(int64(w.length))), room: first + random.IntN(len(w.rooms)-first)}
		r := &w.rooms[m.room]
		i := random.IntN(len(r.members))
		m.writer, m.reader = r.members[i], r.members[(i+1+random.IntN(len(r.members)-1))%len(r.members)]
		if m.at > r.created && (w.length < day || w.people[m.writer].awake(m.at)) {
			w.messages = append(w.messages, m)
			return
		}
	}
}
