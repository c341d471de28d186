package oracle

import (
	"slices"
	"time"
)

// Record is a Send, Seen, Follow, Read, State, May, Member, Whole or Measure. Times
// are Unix ns.
type Record interface {
	when() int64 // 0 = at no certain time
	text() string
}

// Outcome is how a send ended for its sender.
type Outcome string

// The three ways in which a send ends.
const (
	Acked    Outcome = "acked"
	Rejected Outcome = "rejected"
	Unknown  Outcome = "unknown"
	// Accepted: the mesh keeps it and will commit it, and the sender does not look again.
	Accepted Outcome = "accepted"
)

// Send is one attempt of a user to send something. A send that is tried again
// by the user is recorded again, with the same ID and N.
type Send struct {
	App     string  `json:"app,omitempty"`
	Room    string  `json:"room"`
	User    string  `json:"user,omitempty"` // "" = not recorded, fits any
	Device  string  `json:"device,omitempty"`
	ID      string  `json:"id"`
	Hash    uint64  `json:"hash,omitempty"`   // of the content, see Sum; 0 = not recorded, fits any
	N       int     `json:"n,omitempty"`      // place among the device's sends to the room; 0 = no claim
	Call    int64   `json:"call,omitempty"`   // 0 = not recorded
	Return  int64   `json:"return,omitempty"` // of an unknown one: when its sender gave up; 0 = not before the end
	Outcome Outcome `json:"outcome"`
	Seq     uint64  `json:"seq,omitempty"` // of an ack
	// Last: it deleted the room, which nobody reads after that.
	Last bool `json:"last,omitempty"`
}

// Seen is an event as an observer got it. Those of one observer and room stand
// in the order in which they came.
type Seen struct {
	Observer string `json:"observer"`
	App      string `json:"app,omitempty"`
	Room     string `json:"room"`
	Seq      uint64 `json:"seq"`
	User     string `json:"user,omitempty"`
	ID       string `json:"id"`
	Hash     uint64 `json:"hash,omitempty"` // 0 = the content was gone, fits any
	At       int64  `json:"at,omitempty"`   // 0 = not recorded
}

// Follow says that an observer follows a room after a seq, and from when until
// when. It is needed for who begins after a seq other than 0, and for who must
// see in time what was acked (Since). One that is recorded again replaces the
// first, as at its end, with Until. Who follows a room anew is another observer.
type Follow struct {
	Observer string `json:"observer"`
	App      string `json:"app,omitempty"`
	Room     string `json:"room"`
	After    uint64 `json:"after,omitempty"`
	Since    int64  `json:"since,omitempty"` // 0 = not judged by Liveness
	Until    int64  `json:"until,omitempty"` // 0 = to the end
}

// Read says that an observer asked a room for its events, and that Head was
// the last one.
type Read struct {
	Observer string `json:"observer"`
	App      string `json:"app,omitempty"`
	Room     string `json:"room"`
	Head     uint64 `json:"head"`
	Call     int64  `json:"call"`
	Return   int64  `json:"return"`
	// Linearizable: the answer was to contain what had been acked before.
	Linearizable bool `json:"linearizable,omitempty"`
	// Complete: what there was from 1 to Head is recorded as seen.
	Complete bool `json:"complete,omitempty"`
}

// State is what a replica of a group had made of its log up to an index.
type State struct {
	Node    string `json:"node"`
	Group   uint32 `json:"group"`
	Applied uint64 `json:"applied"`
	Hash    uint64 `json:"hash"`
}

// May says what an observer may read: some rooms of an app, or all if none is
// named. Who has such records may read nothing else; who has none is not judged.
type May struct {
	Observer string   `json:"observer"`
	App      string   `json:"app,omitempty"`
	Rooms    []string `json:"rooms,omitempty"`
	// User is whose device the observer is, if that matters: see Member.
	User string `json:"user,omitempty"`
}

// Member says that an event let a user into a room, or put them out. A room with such records is
// for those who are in it: they see all of it, and others nothing that comes while they are out.
type Member struct {
	App    string `json:"app,omitempty"`
	Room   string `json:"room"`
	User   string `json:"user"`
	In     bool   `json:"in,omitempty"`
	Seq    uint64 `json:"seq"`
	Call   int64  `json:"call"`   // when it was asked for
	Return int64  `json:"return"` // when it was acked
}

// covers reports whether it lets a room be read.
func (m May) covers(k roomKey) bool {
	return m.App == k.app && (len(m.Rooms) == 0 || slices.Contains(m.Rooms, k.room))
}

// Whole says that nothing was broken for a time, and what had to happen by
// itself meanwhile. It is recorded when that time is over: before the next
// trouble, or at the end. Whatever was not yet due then is not judged.
type Whole struct {
	From  int64 `json:"from"`
	Until int64 `json:"until"`
	// Ends is how long a send may take to be acked or rejected, from its call or,
	// if that was earlier, from From; 0 = no claim.
	Ends time.Duration `json:"ends,omitempty"`
	// Reaches is how long an event may take to reach who follows its room, from
	// its ack, From or Follow.Since, whichever was last; 0 = no claim.
	Reaches time.Duration `json:"reaches,omitempty"`
}

// Measure is a quantity, such as the bytes that wait for a session, and its
// limit.
type Measure struct {
	Who   string  `json:"who"`
	What  string  `json:"what"` // the name of the limit, if it has one
	Value float64 `json:"value"`
	Limit float64 `json:"limit"`
	At    int64   `json:"at,omitempty"`
	// Idle: it was measured while nothing was asked of the mesh. The first such
	// value is the baseline, and Limit is how far later ones may be above it.
	Idle bool `json:"idle,omitempty"`
}
