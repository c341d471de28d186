package journal

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// format is the version of a record.
	format = 1
	// requestTimeout limits one read or write with its retries, the first of which follows after retryDelay.
	requestTimeout, retryDelay = 10 * time.Second, 50 * time.Millisecond
	// pageBytes limits one read of events.
	pageBytes = 512 << 10
	// minRecordWeight is what a small record counts towards the next snapshot.
	minRecordWeight = 256
)

// The prefixes of client_msg_ids in a companion. Other events mean nothing to a reader.
const (
	recordPrefix = "r/" // and the message ID of the record before
	partPrefix   = "p/" // and the key and number of a part of a large record
)

// The message type of a record is not encrypted, so scans and restores can read it. It is a kind
// and any flags.
const (
	typeChange   = "change"
	typeSnapshot = "snapshot"
	flagFailures = "+failures" // some function has failed events
	flagIdle     = "+idle"     // a snapshot without messages and results of calls
)

// Rooms reads and writes rooms. The router implements it.
type Rooms interface {
	Read(ctx context.Context, id room.ID, h *wire.History, maxBytes int) (*wire.Page, error)
	SendWait(ctx context.Context, c room.Command) (*wire.Ack, error)
}

// record is one function's change, or the state of all functions. Its event's content is
// "KEY PARTS TEXT": the JSON is the content of the earlier parts with that key, and then TEXT.
type record struct {
	Format   int              `json:"v"`
	Function string           `json:"function,omitempty"`
	Change   *Change          `json:"change,omitempty"`
	Snapshot map[string]State `json:"snapshot,omitempty"`
}

// Journal is a node's copy of one companion. It is safe for concurrent use.
type Journal struct {
	rooms    Rooms
	id       room.ID
	consumer string

	states atomic.Pointer[map[string]State]
	bytes  atomic.Int64

	turn chan struct{} // held while the fields below are used
	position
}

// position is how far a Journal has read.
type position struct {
	lease            Lease
	epoch, head, cut uint64
	base             string            // the message ID of the last record
	parts            map[string]string // after that record, by client_msg_id
	gap              bool              // records have expired, so only a snapshot counts
	weight           int               // of the records since the last snapshot
}

// Lease identifies a period in which one node leads a room, and so is the only one that normally
// writes its companion. The zero Lease is for a reader that does not lead the room.
type Lease struct {
	Group, Stay uint32
	Term        uint64
}

// New returns an empty copy of the companion of a room. Records with messages to send are marked
// for the named consumer.
func New(rooms Rooms, parent room.ID, consumer string) *Journal {
	j := &Journal{rooms: rooms, id: room.ID{App: parent.App, Room: room.Companion(parent.Room)}, consumer: consumer, turn: make(chan struct{}, 1)}
	j.reset()
	return j
}

// States returns the state of each function. The caller must not change it.
func (j *Journal) States() map[string]State { return *j.states.Load() }

// Size estimates the bytes that the copy holds.
func (j *Journal) Size() int { return int(j.bytes.Load()) }

func (j *Journal) lock(ctx context.Context) error {
	select {
	case j.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return wire.Errorf(wire.CodeUnavailable, "the state of the room's functions is busy")
	}
}

func (j *Journal) unlock() { <-j.turn }

func (j *Journal) reset() {
	j.position = position{parts: map[string]string{}}
	j.publish(map[string]State{})
}

func (j *Journal) publish(states map[string]State) {
	n := 0
	for _, s := range states {
		n += s.size()
	}
	j.states.Store(&states)
	j.bytes.Store(int64(n))
}

// Sync reads new records. It asks the companion's leader if linearizable is set or the lease is new.
func (j *Journal) Sync(ctx context.Context, lease Lease, linearizable bool) error {
	if err := j.lock(ctx); err != nil {
		return err
	}
	defer j.unlock()
	if lease == (Lease{}) || lease == j.lease {
		return j.catchUp(ctx, linearizable)
	}
	j.position = position{parts: map[string]string{}}
	err := j.catchUp(ctx, true)
	if err == nil {
		j.lease = lease
	}
	return err
}

// catchUp reads up to the companion's head. It publishes the states only at the end, so that
// running functions never see an older state than before.
func (j *Journal) catchUp(ctx context.Context, linearizable bool) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	start, states := j.head, j.States()
	if start == 0 {
		states, linearizable = map[string]State{}, linearizable || j.epoch == 0
	}
	for changed := start == 0; ; changed = true {
		h := &wire.History{AfterSeq: j.head, Linearizable: linearizable}
		if j.head == 0 {
			h.Limit = 8 // these may have expired
		}
		page, err := j.rooms.Read(ctx, j.id, h, pageBytes)
		if err == nil {
			states, linearizable, err = j.follow(states, page, linearizable)
		}
		switch {
		case err != nil && changed: // the position is ahead of the published states
			j.position = position{parts: map[string]string{}}
			return wire.AsError(err)
		case err != nil:
			return wire.AsError(err)
		case j.head == page.HeadSeq && j.epoch == page.Epoch:
			if changed || len(page.Events) > 0 || j.head != start {
				j.publish(states)
			}
			return nil
		}
	}
}

// follow applies a page. It returns whether the next page must come from the leader.
func (j *Journal) follow(states map[string]State, page *wire.Page, fromLeader bool) (_ map[string]State, askLeader bool, err error) {
	if j.head > 0 && (page.Epoch != j.epoch || page.HeadSeq < j.head) {
		if fromLeader { // not a replica that lags: the history is another one
			j.position = position{parts: map[string]string{}}
			states = map[string]State{}
		}
		return states, true, nil
	}
	j.epoch, j.cut = page.Epoch, max(j.cut, page.CutSeq)
	if j.head < page.CutSeq {
		j.head, j.gap = page.CutSeq, true
		return map[string]State{}, fromLeader, nil
	}
	if len(page.Events) == 0 && j.head < page.HeadSeq {
		return nil, false, wire.Errorf(wire.CodeUnavailable, "event %d of room %q is missing", j.head+1, j.id.Room)
	}
	for _, e := range page.Events {
		if states, err = j.apply(states, e); err != nil {
			j.position = position{parts: map[string]string{}}
			return nil, false, err
		}
		j.head = e.Seq
	}
	return states, fromLeader, nil
}

// apply returns the states after an event.
func (j *Journal) apply(states map[string]State, e *wire.Event) (map[string]State, error) {
	if strings.HasPrefix(e.ClientMsgId, partPrefix) {
		j.parts[e.ClientMsgId] = e.Content
	}
	base, isRecord := strings.CutPrefix(e.ClientMsgId, recordPrefix)
	if !isRecord || base != j.base && !j.gap { // the latter was computed from a history that was lost
		return states, nil
	}
	text, complete := j.join(e.Content)
	j.base = e.MsgId
	clear(j.parts)
	if len(e.Removed) > 0 {
		j.gap, states = true, map[string]State{}
	}
	if !complete { // it has used up its base, and changes nothing
		return states, nil
	}
	var r record
	if err := json.Unmarshal([]byte(text), &r); err != nil || r.Format != format {
		return nil, wire.Errorf(wire.CodeNewerFormat, "this release cannot read event %d of room %q: upgrade this node", e.Seq, j.id.Room)
	}
	if j.gap && r.Change != nil {
		return states, nil
	}
	j.count(&r, len(text))
	return r.after(states), nil
}

// join returns the JSON of a record, or false if some of it is missing.
func (j *Journal) join(content string) (text string, complete bool) {
	fields := strings.SplitN(content, " ", 3)
	if len(fields) < 3 {
		return "", false
	}
	var all strings.Builder
	for i := 0; fmt.Sprint(i) != fields[1]; i++ {
		part := j.parts[partID(fields[0], i)]
		if part == "" {
			return "", false
		}
		all.WriteString(part)
	}
	return all.String() + fields[2], true
}

func partID(key string, i int) string { return fmt.Sprint(partPrefix, key, "/", i) }

// count notes a record of the given size for the decision on the next snapshot.
func (j *Journal) count(r *record, size int) {
	if j.weight += max(size, minRecordWeight); r.Change == nil {
		j.weight, j.gap = 0, false
	}
}

// after returns the states after a record.
func (r *record) after(states map[string]State) map[string]State {
	next := map[string]State{}
	if r.Change == nil {
		maps.Copy(next, r.Snapshot)
		return next
	}
	maps.Copy(next, states)
	next[r.Function] = states[r.Function].with(r.Change)
	return next
}

// Summary is what a replica can tell about a companion without decrypting it.
type Summary struct {
	HasFailures bool
	// Idle means that the companion holds nothing but the current state.
	Idle bool
	// Oldest is the time of its oldest event, in Unix milliseconds.
	Oldest int64
}

// Summarize describes a companion in a local replica.
func Summarize(r room.Reader, companion room.Info) Summary {
	event := func(seq uint64) *wire.Event {
		for _, b := range room.Read(r, companion.ID, seq-1, 1, 0) {
			if e, err := wire.DecodeEvent(b); err == nil {
				return e
			}
		}
		return &wire.Event{}
	}
	state := companion.State
	for seq := state.Head; seq > state.Cut; seq-- {
		if e := event(seq); strings.HasPrefix(e.ClientMsgId, recordPrefix) {
			return Summary{strings.Contains(e.Type, flagFailures), strings.Contains(e.Type, flagIdle), event(state.Cut + 1).TsMs}
		}
	}
	return Summary{Idle: true}
}
