package locality_test

import (
	"slices"
	"sort"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/ops/locality/evidence"
)

const (
	// localWait is what any action takes without distance, and eventBytes the size of an event.
	localWait  = 2 * time.Millisecond
	eventBytes = 250
	// moveTime is how long after a check a small room has arrived.
	moveTime = time.Second
)

// The waits of a message.
const (
	waitSend = iota
	waitDelivery
	waitMark
	waitPage
	waits
)

var waitNames = [waits]string{"send", "delivery", "read mark", "first page"}

// geography has the round trips between twelveRegions, and from each to its quorum.
type geography struct {
	rtt    [12][12]time.Duration
	commit [12]time.Duration
}

func newGeography(survive geo.Survive) *geography {
	g := new(geography)
	for a := range twelveRegions {
		for b := range twelveRegions {
			g.rtt[a][b] = rtt(twelveRegions[a], twelveRegions[b])
		}
		if survive == geo.SurviveRegion {
			g.commit[a] = slices.Sorted(slices.Values(g.rtt[a][:]))[1]
		}
	}
	return g
}

// waits returns the waits of a message whose room and whose reader's inbox are in the given regions.
func (g *geography) waits(writer, reader, room, inbox int) [waits]time.Duration {
	return [waits]time.Duration{
		waitSend:     localWait + g.rtt[writer][room] + g.commit[room],
		waitDelivery: localWait + g.rtt[writer][room]/2 + g.commit[room] + g.rtt[room][reader]/2,
		waitMark:     localWait + g.rtt[reader][inbox] + g.commit[inbox],
		waitPage:     localWait + g.rtt[reader][room],
	}
}

// A placement says where a message finds its room and its reader's inbox. Messages come in order.
type placement func(m message) (room, inbox int)

// hashed is the placement of release 0.4.0, without an operator.
func hashed(w *workload) placement {
	rooms, inboxes := origins(w)
	return func(m message) (int, int) { return rooms[m.room], inboxes[m.reader] }
}

func origins(w *workload) (rooms, inboxes []int) {
	origin := func(room string) int { return slices.Index(twelveRegions, geo.Rank("demo\x00"+room, twelveRegions)[0]) }
	for _, r := range w.rooms {
		rooms = append(rooms, origin(r.id))
	}
	for _, p := range w.people {
		inboxes = append(inboxes, origin(client.InboxRoom(p.id)))
	}
	return rooms, inboxes
}

// hindsight gives each room and inbox the one region with the least total wait.
func hindsight(w *workload, g *geography) placement {
	rooms, inboxes := make([][12]time.Duration, len(w.rooms)), make([][12]time.Duration, len(w.people))
	for _, m := range w.messages {
		writer, reader := w.people[m.writer].regionAt(m.at), w.people[m.reader].regionAt(m.at)
		for region := range twelveRegions {
			d := g.waits(writer, reader, region, region)
			rooms[m.room][region] += d[waitSend] + d[waitDelivery] + d[waitPage]
			inboxes[m.reader][region] += d[waitMark]
		}
	}
	best := func(totals *[12]time.Duration) int { return slices.Index(totals[:], slices.Min(totals[:])) }
	return func(m message) (int, int) { return best(&rooms[m.room]), best(&inboxes[m.reader]) }
}

// modelRoom is a room or an inbox in the model of the nodes.
type modelRoom struct {
	region, next int           // next is the target of the last move
	arrives      time.Duration // at next
	born         time.Duration
	times        []time.Duration // of the events
	authors      []int           // of the events; -1 for others than messages
	moves        uint32
	due          time.Duration // of the next check
	unchecked    bool          // there are events since the last check
}

func (r *modelRoom) regionAt(at time.Duration) int {
	if at >= r.arrives {
		r.region = r.next
	}
	return r.region
}

// model applies the real policy and the real sampling to a workload.
type model struct {
	*workload
	destinations   []geo.Destination
	whereabouts    []geo.Whereabouts
	rooms, inboxes []modelRoom

	moves, copiedEvents int
	// establishedMoves has the moves of rooms that are over a day old, by room.
	establishedMoves map[int]int
	inboxMoves       map[int]int // after the first, by user
}

var modelStart = time.Date(2026, 1, 5, 0, 0, 0, 0, time.UTC)

func newModel(w *workload, g *geography) *model {
	m := &model{workload: w, whereabouts: make([]geo.Whereabouts, len(w.people)), establishedMoves: map[int]int{}, inboxMoves: map[int]int{}}
	for i, region := range twelveRegions {
		m.destinations = append(m.destinations, geo.Destination{Region: region, Commit: g.commit[i]})
	}
	rooms, inboxes := origins(w)
	for _, region := range rooms {
		m.rooms = append(m.rooms, modelRoom{region: region, next: region})
	}
	for user, region := range inboxes { // every user connects at the start
		m.inboxes = append(m.inboxes, modelRoom{region: region, next: region})
		m.connect(user, 0)
	}
	return m
}

// place is the model's placement.
func (m *model) place(msg message) (room, inbox int) {
	r := &m.rooms[msg.room]
	if members := m.workload.rooms[msg.room].members; len(r.times) == 0 && len(members) > 2 { // the backend has created it
		r.born = m.workload.rooms[msg.room].created
		for range members {
			r.times, r.authors = append(r.times, r.born), append(r.authors, -1)
		}
		r.due, r.unchecked = r.born, true
	} else if len(r.times) == 0 {
		r.born = msg.at
	}
	if r.unchecked && r.due <= msg.at {
		m.check(msg.room, r.due)
	}
	m.connect(msg.writer, msg.at)
	m.connect(msg.reader, msg.at)
	r.times, r.authors = append(r.times, msg.at), append(r.authors, msg.writer)
	r.due, r.unchecked = max(r.due, msg.at), true
	m.inboxes[msg.reader].times = append(m.inboxes[msg.reader].times, msg.at)
	return r.regionAt(msg.at), m.inboxes[msg.reader].regionAt(msg.at)
}

func (m *model) connect(user int, at time.Duration) {
	was := m.whereabouts[user]
	now := was.Seen(twelveRegions[m.people[user].regionAt(at)], modelStart.Add(at))
	if m.whereabouts[user] = now; now == was {
		return
	}
	inbox := &m.inboxes[user]
	inbox.times = append(inbox.times, at)
	if m.decide(inbox, at, geo.RoomUse{Inbox: true, Participants: []geo.Participant{{Whereabouts: now, Weight: 1}}}) && was.Home != "" {
		m.inboxMoves[user]++
	}
}

func (m *model) check(room int, at time.Duration) {
	r := &m.rooms[room]
	after := sort.Search(len(r.times), func(i int) bool { return r.times[i] > at-evidence.Window })
	people := map[string]int{}
	name := func(user int) string { people[m.people[user].id] = user; return m.people[user].id }
	var authors, members []string
	for _, seq := range evidence.Samples(uint64(after), uint64(len(r.times))) {
		if user := r.authors[seq-1]; user >= 0 {
			authors = append(authors, name(user))
		}
	}
	if all := m.workload.rooms[room].members; evidence.NeedsMembers(len(authors)) {
		for _, user := range all {
			members = append(members, name(user))
		}
		slices.Sort(members)
		members = members[:min(len(members), evidence.MaxMembers)]
	}
	users, participants := evidence.Weigh(authors, members)
	for i, user := range users {
		participants[i].Whereabouts = m.whereabouts[people[user]]
	}
	if m.decide(r, at, geo.RoomUse{Participants: participants, Sends: uint64(len(r.times) - after)}) && at-r.born > day {
		m.establishedMoves[room]++
	}
	r.due, r.unchecked = at+evidence.CheckInterval(at-r.born), false
}

// decide completes use, and moves the room if the policy says so.
func (m *model) decide(r *modelRoom, at time.Duration, use geo.RoomUse) (moved bool) {
	use.Current, use.Allowed = m.destinations[r.next], m.destinations
	use.Age, use.Bytes, use.Moves = at-r.born, uint64(len(r.times))*eventBytes, r.moves
	region, _ := geo.RegionFor(use, geo.Pops(), modelStart.Add(at))
	if region == use.Current.Region {
		return false
	}
	r.region, r.next, r.arrives = r.next, slices.Index(twelveRegions, region), at+moveTime
	r.moves++
	m.moves++
	m.copiedEvents += len(r.times)
	return true
}

// outcome is what the users of a workload have waited for.
type outcome struct {
	waits [waits][]time.Duration
	// oneRegionSends counts the sends in rooms whose members share a home, and localSends those of them
	// that were made in the room's region.
	oneRegionSends, localSends int
	// crossings counts how often a message, its copy for the reader or its read mark went between regions.
	crossings int
}

func (o *outcome) localShare() float64 { return float64(o.localSends) / float64(o.oneRegionSends) }

func (o *outcome) percentile(wait int, share float64) time.Duration {
	return o.waits[wait][int(share*float64(len(o.waits[wait])-1))]
}

func (o *outcome) sort() {
	for _, all := range o.waits {
		slices.Sort(all)
	}
}

func play(w *workload, g *geography, place placement) *outcome {
	o := new(outcome)
	for _, m := range w.messages {
		writer, reader := w.people[m.writer].regionAt(m.at), w.people[m.reader].regionAt(m.at)
		room, inbox := place(m)
		for wait, d := range g.waits(writer, reader, room, inbox) {
			o.waits[wait] = append(o.waits[wait], d)
		}
		for _, crosses := range []bool{writer != room, reader != room, reader != inbox} {
			if crosses {
				o.crossings++
			}
		}
		if w.rooms[m.room].regions == 1 {
			o.oneRegionSends++
			if writer == room {
				o.localSends++
			}
		}
	}
	o.sort()
	return o
}
