package scan

import (
	"cmp"
	"container/heap"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/feature/search/fulltext"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// MaxRooms limits a user's conversations in one search, and the rooms of a group that one request lists.
	MaxRooms = 5000
	// listPage is how many rooms one step lists.
	listPage = 100
	// maxTransits limits the rooms that have left a group among which a request looks for its own.
	maxTransits = 2000
)

// Searchable reports whether a request covers a room, judging by its name. The room itself decides who may read it.
func Searchable(req *peerop.SearchRequest, q *fulltext.Query, name string) bool {
	return hasMessages(name) && q.AllowsRoom(name, len(room.Parties(name)) > 0) && granted(req, name)
}

// hasMessages excludes inboxes and the rooms of system users.
func hasMessages(name string) bool {
	parties := room.Parties(name)
	isInbox := len(parties) > 0 && name == room.InboxID(parties[0])
	return !isInbox && !slices.ContainsFunc(parties, room.OfMesh)
}

// granted reports whether the caller's token allows searching a room.
func granted(req *peerop.SearchRequest, name string) bool {
	caller := grant.Subject{App: req.App, User: req.Reader, ActAs: req.Reader == "", Guest: req.Guest, Rooms: grant.Rooms(req.Grants)}
	return grant.Authorize(caller, searchAction, room.ID{App: req.App, Room: name}) == nil
}

var searchAction = grant.Query(admin.SearchMessages.Name)

// selection is the progress of a job in choosing its rooms.
type selection struct {
	named []peerop.SearchRoom // not yet looked at
	seen  map[string]bool

	public     index.Candidates // of peerop.SearchOpenRooms
	listing    bool
	after      string // where the list continues
	last       string // the last room that it has counted
	listed     int
	listedUpto string

	elsewhere  map[string]bool
	restricted []string
	readable   []string
}

func newSelection(req *peerop.SearchRequest) selection {
	return selection{named: req.Rooms, seen: map[string]bool{}, listing: req.List != "", after: req.After, elsewhere: map[string]bool{}}
}

func (s *selection) selected() bool { return len(s.named) == 0 && !s.listing }

// selectRooms queues the next named room, or the next page of the group's rooms.
func (j *job) selectRooms(r index.View) error {
	if len(j.named) == 0 {
		return j.listRooms(r)
	}
	next := j.named[0]
	j.named = j.named[1:]
	if j.seen[next.Room] || !Searchable(j.req, j.query, next.Room) {
		return nil
	}
	j.seen[next.Room] = true
	id := room.ID{App: j.req.App, Room: next.Room}
	if state, ok := room.Load(r, id); ok {
		if j.req.List == "" && j.authorize(r, &roomScan{id: id}, &state) {
			j.readable = append(j.readable, next.Room)
		}
		j.enqueue(r, id, &state, next.Hidden)
	} else {
		j.elsewhere[next.Room] = true
	}
	return nil
}

// publicRooms selects the rooms that a reader searches without being a member.
func publicRooms(req *peerop.SearchRequest, q *fulltext.Query) index.Selection {
	if req.Guest {
		return index.Selection{App: req.App, Tags: []index.Tag{index.Open}}
	}
	return index.PublicWith(req.App, q.Needs())
}

// nextRooms returns the next page of the rooms that the request's list may include.
func (j *job) nextRooms(r index.View) (page []room.Info) {
	if j.req.List != peerop.SearchOpenRooms {
		return room.List(r, j.req.App, j.after, listPage)
	}
	for info := range j.public.After(r, j.after) {
		if page = append(page, info); len(page) == listPage {
			break
		}
	}
	return page
}

func (j *job) listRooms(r index.View) error {
	if j.after == j.req.After {
		j.noteTransits(r)
	}
	page := j.nextRooms(r)
	j.listing = len(page) == listPage
	for i := range page {
		name := page[i].ID.Room
		if end := j.skippedUpto(name); end != "" {
			j.after, j.listing = end, true
			return nil
		}
		full := j.listed == MaxRooms && !j.req.Started
		if full {
			j.listedUpto = j.last
		}
		if full || j.req.Upto != "" && name > j.req.Upto {
			j.listing = false
			break
		}
		// The last room that counts goes into a backend's cursor, which must not name a forbidden room.
		if j.after = name; j.req.Reader == "" && !granted(j.req, name) {
			continue
		}
		if j.last, j.listed = name, j.listed+1; j.listed > 4*MaxRooms {
			return wire.Errorf(wire.CodeBadRequest, "the cursor is out of date: start the search again")
		}
		if j.lists(page[i]) {
			j.enqueue(r, page[i].ID, &page[i].State, nil)
		}
	}
	if !j.listing {
		j.noteTransits(r)
	}
	return nil
}

// skippedUpto returns the end of the range of names that starts with a room, if a list needs none of them.
func (j *job) skippedUpto(name string) string {
	parties := room.Parties(name)
	_, companion := room.CompanionOf(name)
	switch {
	case len(parties) == 0:
		return ""
	case name == room.InboxID(parties[0]):
		return room.InboxID("\xff")
	case j.req.List == peerop.SearchOpenRooms: // the IDs of direct rooms continue with a digit
		return name[:strings.IndexByte(name, '/')+1] + "9\xff"
	case companion:
		return room.Companion("\xff")
	}
	return ""
}

// lists reports whether the request's list includes a room that was not named.
func (j *job) lists(info room.Info) bool {
	public := index.IsOpen(&info.State) || !j.req.Guest && index.IsChannel(&info.State)
	included := public || j.req.List != peerop.SearchOpenRooms
	return included && !j.seen[info.ID.Room] && Searchable(j.req, j.query, info.ID.Room)
}

// noteTransits records the rooms that a list would miss because they are between two groups.
func (j *job) noteTransits(r room.Reader) {
	if j.req.List == peerop.SearchReadableRooms { // it would name private rooms whose members are unknown here
		return
	}
	for _, t := range room.Transits(r, maxTransits) {
		name := t.ID.Room
		if t.ID.App == j.req.App && name > j.req.After && (j.req.Upto == "" || name <= j.req.Upto) && j.lists(t.Info) {
			j.elsewhere[name] = true
		}
	}
}

func (j *job) enqueue(r room.Reader, id room.ID, state *room.State, hidden room.Hidden) {
	s := &roomScan{id: id, hidden: hidden, next: state.Head, bound: position{TS: state.TS, Room: id.Room, Seq: state.Head + 1}}
	switch {
	case state.TS < j.req.Since || !j.authorize(r, s, state):
		return
	case !j.replica.MayLeave(id):
		j.restricted = append(j.restricted, id.Room)
		return
	case s.bound.Compare(j.req.Before) > 0:
		s.bound, s.seek = j.req.Before, true
	}
	heap.Push(&j.queue, s)
}

// authorize reports whether the reader may read a room in a state, and notes from which event on.
func (j *job) authorize(r room.Reader, s *roomScan, state *room.State) bool {
	if state.Digest == s.authorized {
		return true
	}
	if reader := j.req.Reader; state.Deleted || reader != "" && state.Guarded() && !room.MayRead(r, s.id, reader) {
		return false
	}
	s.authorized, s.floor = state.Digest, max(state.Cut, state.Floor(r, s.id, j.req.Reader))
	if j.query.AsksForMentions() && !index.IsOpen(state) {
		s.me = state.StandingOf(r, s.id, cmp.Or(j.req.Me, j.req.Reader))
	}
	return true
}
