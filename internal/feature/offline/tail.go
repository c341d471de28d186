package offline

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const tailFormat = 1

// tail is the end of a room's log, as a backend reads it. It is also the plaintext of a file.
type tail struct {
	Format int    `json:"format"`
	Room   string `json:"room"`
	AppID  string `json:"app_id"`
	Group  uint32 `json:"group"`
	Epoch  uint64 `json:"epoch"`
	// LastRead is when a client last read the room, and Loaded when all events were last
	// downloaded, in Unix milliseconds.
	LastRead int64 `json:"last_read"`
	Loaded   int64 `json:"loaded"`

	// Events are the consecutive, encoded events after the seq After.
	After  uint64   `json:"after"`
	Events [][]byte `json:"events"`
	// Applied is the last event whose effect on earlier events and on Readers is included. It is
	// ahead of Events while those that a deletion has changed are downloaded again.
	Applied uint64 `json:"applied"`

	Cut        uint64 `json:"cut"`
	NoReceipts bool   `json:"no_receipts"`
	// Open means that all users of the app are known to have access.
	Open    bool              `json:"open"`
	Readers map[string]access `json:"readers"`
}

// access is what the room's leader has said about a reader.
type access struct {
	// Confirmed is false until the leader has admitted the reader, and after an event that may change that.
	Confirmed bool   `json:"confirmed,omitzero"`
	Floor     uint64 `json:"floor,omitzero"`
	Silenced  bool   `json:"silenced,omitzero"`
	Muted     bool   `json:"muted,omitzero"`
	LastRead  int64  `json:"last_read"`
}

func (t *tail) head() uint64 { return t.After + uint64(len(t.Events)) }

// noteRead records a read, and reports whether its user's access must be checked.
func (t *tail) noteRead(user string, now time.Time) (check bool) {
	if t.LastRead = now.UnixMilli(); user == "" {
		return false
	}
	a, known := t.Readers[user]
	if !known && len(t.Readers) >= MaxReaders {
		oldest := ""
		for name, other := range t.Readers {
			if oldest == "" || other.LastRead < t.Readers[oldest].LastRead {
				oldest = name
			}
		}
		delete(t.Readers, oldest)
	}
	a.LastRead = t.LastRead
	t.Readers[user] = a
	return !known && !t.Open
}

// reload drops the events, so that they are downloaded again. It also forgets former readers,
// because a room has no event for the erasure of a user who has only read it.
func (t *tail) reload(now time.Time) {
	t.Events, t.Loaded = nil, now.UnixMilli()
	maps.DeleteFunc(t.Readers, func(_ string, a access) bool { return now.Sub(time.UnixMilli(a.LastRead)) > Lifetime })
}

// unconfirmed returns a reader whose access must be checked, or "".
func (t *tail) unconfirmed() string {
	for user, a := range t.Readers {
		if !a.Confirmed && !t.Open {
			return user
		}
	}
	return ""
}

// doubt withdraws the access of some readers, or of all, until the leader confirms it.
func (t *tail) doubt(users ...string) {
	t.Open = false
	for user, a := range t.Readers {
		if len(users) == 0 || slices.Contains(users, user) {
			t.Readers[user] = access{LastRead: a.LastRead}
		}
	}
}

// truncate drops the events from a seq on.
func (t *tail) truncate(seq uint64) {
	if seq <= t.head() {
		t.Events = slices.Clone(t.Events[:max(seq, t.After+1)-t.After-1])
	}
}

// apply takes the room's next event. It reports whether it has withdrawn events or access, which
// must then be read again. So the room's own rules decide what a deletion or a ban changes.
func (t *tail) apply(e *wire.Event) (withdrawn bool) {
	if e.Seq > t.Applied {
		t.Applied, withdrawn = e.Seq, t.withdraw(e.Room())
	}
	if e.Seq == t.head()+1 {
		t.Events = append(t.Events, wire.EncodeEvent(e))
	}
	size := 0
	for _, encoded := range t.Events {
		size += len(encoded)
	}
	for len(t.Events) > MaxEvents || size > MaxBytes {
		size -= len(t.Events[0])
		t.Events, t.After = t.Events[1:], t.After+1
	}
	return withdrawn
}

func (t *tail) withdraw(e room.Event) bool {
	d := cmp.Or(e.Detail, &room.Detail{})
	switch e.Kind {
	case room.Recall:
		t.truncate(d.Target)
		if d.Subject != "" { // an erasure
			t.doubt(d.Subject)
		}
	case room.Expire, room.Delete:
		t.truncate(0)
	case room.Leave, room.Kick, room.Ban:
		t.dropMetadata(cmp.Or(d.Subject, e.User))
		t.doubt(cmp.Or(d.Subject, e.User))
	case room.Join:
		t.doubt(e.Joiners()...)
	case room.Invite, room.Mute, room.Appoint:
		t.doubt(cmp.Or(d.Subject, e.User))
	case room.Describe:
		t.dropMetadata(cmp.Or(d.Subject, e.User))
	case room.Set:
		if room.IsRule(d.Key) || d.Key == room.SettingHistory || d.Key == room.SettingArchived {
			t.doubt()
		}
	default:
		return false
	}
	return true
}

// dropMetadata truncates at a member's metadata, which the room deletes when it is replaced or the member leaves.
func (t *tail) dropMetadata(user string) {
	for _, e := range t.decode() {
		if e.Kind == room.Describe && e.Removed == "" && cmp.Or(e.Detail.Subject, e.User) == user {
			t.truncate(e.Seq)
			return
		}
	}
}

// decode returns the events. Each has a Detail of its own.
func (t *tail) decode() []room.Event {
	events := make([]room.Event, len(t.Events))
	for i, encoded := range t.Events {
		if e, err := wire.DecodeEvent(encoded); err == nil { // this node has encoded it
			events[i] = e.Room()
		}
		events[i].Detail = cmp.Or(events[i].Detail, &room.Detail{})
	}
	return events
}
