package importer

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"time"

	"golang.org/x/text/unicode/norm"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/jsonl"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// maxDisorder is how much older than the room's latest event an event can be. Rooms enforce it.
const maxDisorder = time.Minute

// Options configure an import.
type Options struct {
	App  string
	Zone *time.Location // of dates without an offset; nil makes them errors
	Now  time.Time
	// RoomExists reports whether the cluster has a room. It is called only if an event needs a
	// member or a setting that the file does not add.
	RoomExists func(room string) (bool, error)
}

// planner checks each line against the lines before it.
type planner struct {
	Options
	lines    *jsonl.Reader
	rooms    map[string]*plannedRoom
	sources  map[digest]sourceEntry // by room and source ID
	sent     map[digest]sentEntry   // by room, user and client_msg_id
	similar  map[string]string      // room IDs by their simplified form
	count    int
	warnings warnings
}

type plannedRoom struct {
	model
	latest     time.Time
	latestLine int
	hasSeqZero bool
	isGroup    bool  // the file creates it as one
	mustExist  bool  // the file writes to it without creating it
	exists     *bool // the cached result of RoomExists
}

// sourceEntry locates the line that has a source ID.
type sourceEntry struct {
	line    uint32
	number  uint32 // in the model; for a line that added no event, that of the event before it
	isEvent bool
	invalid bool
}

type sentEntry struct {
	line    uint32
	content [8]byte // hash, to tell a duplicate from a conflict
	repeats uint32  // of a derived ID
}

// digest is a map key of fixed size for IDs of any size.
type digest [16]byte

func digestOf(parts ...string) digest {
	b := make([]byte, 0, 256)
	for _, part := range parts {
		b = append(strconv.AppendInt(b, int64(len(part)), 10), ':')
		b = append(b, part...)
	}
	sum := sha256.Sum256(b)
	return digest(sum[:16])
}

// errFollowUp marks a line that refers to an invalid line. Only the first of the two is reported.
var errFollowUp = errors.New("the event refers to an invalid line")

// finalError is a problem of the import, not of one line.
type finalError struct{ error }

func newPlanner(src *Source, opts Options) (*planner, error) {
	lines, err := jsonl.NewReader(src.name, src.rewind())
	return &planner{Options: opts, lines: lines, rooms: map[string]*plannedRoom{}, sources: map[digest]sourceEntry{}, sent: map[digest]sentEntry{}}, err
}

// next returns the events to send for the next line, or io.EOF. It can continue after a *jsonl.Error.
func (p *planner) next(ctx context.Context) ([]*event, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	object, err := p.lines.Next()
	if err != nil {
		return nil, err
	}
	e, err := parseEvent(object, p.Options)
	e.position = p.lines.Position()
	if len(e.Room) > maxRoomBytes {
		return nil, p.lines.Wrap(fmt.Errorf("room has %d bytes, the limit is %d", len(e.Room), room.NameBytes))
	}
	r := p.rooms[e.Room]
	if r == nil {
		r = &plannedRoom{}
		p.rooms[e.Room] = r
		p.warnOfSimilarRoom(e)
	}
	if p.count++; p.count > maxEvents || len(p.rooms) > maxRooms {
		return nil, fmt.Errorf("the file has more than %d events or %d rooms: split it by room", maxEvents, maxRooms)
	}
	var events []*event
	if err == nil {
		events, err = p.plan(r, e)
	}
	p.register(r, e, err != nil)
	if final, ok := errors.AsType[finalError](err); ok {
		return nil, final.error
	} else if err != nil {
		return nil, p.lines.Wrap(err)
	}
	return events, nil
}

func (p *planner) plan(r *plannedRoom, e *event) (events []*event, err error) {
	for _, key := range e.unknownKeys {
		text := fmt.Sprintf("the unknown key %.60q is ignored", key)
		if advice := keyAdvice(key); advice != "" {
			text += "; to import it, " + advice
		}
		p.warnings.add(e.position, text)
	}
	if e.ActAs != strings.TrimSpace(e.ActAs) {
		p.warnings.add(e.position, "the user starts or ends with a space, which is part of the user's ID")
	}
	if e.skip != "" {
		p.warnings.add(e.position, e.skip)
		return nil, nil
	}
	if e.stream != "" { // an open stream would time out if the import were interrupted
		p.warnings.add(e.position, "a streamed message is imported as an ordinary message, and its end as an edit; its state, reasoning, sources and token counts are dropped")
	}
	if err := p.resolveReferences(r, e); err != nil {
		return nil, err
	}
	duplicate, err := p.assignID(e)
	if err != nil {
		return nil, err
	}
	if err := e.Check(p.App); err != nil {
		return nil, err
	}
	if duplicate {
		return []*event{e}, nil // the room reports it as present
	}
	mayRepeat := e.sourceID == "0" || e.ofCluster && e.Kind == client.KindJoin // of users who were added together
	if first, taken := p.sources[digestOf(e.Room, e.sourceID)]; taken && !mayRepeat {
		return nil, fmt.Errorf("seq %.60s of room %q is also on line %d: each seq must be unique in its room", e.sourceID, e.Room, first.line)
	}
	if r.latest.Sub(e.Detail.Sent) > maxDisorder {
		return nil, fmt.Errorf("the event is older than line %d of room %q: sort the lines by time, oldest first", r.latestLine, e.Room)
	}
	if e.Detail.Sent.After(r.latest) {
		r.latest, r.latestLine = e.Detail.Sent, e.position.Line
	}
	if e.Access != 0 && e.Kind != client.KindCreate { // the first line of an export, if the room has no create event
		events = append(events, &event{position: e.position, Message: client.Message{
			Room: e.Room, ID: "import-room", Kind: client.KindCreate, Access: e.Access, ActAs: e.ActAs, Detail: &client.Detail{Sent: e.Detail.Sent},
		}})
	}
	events = append(events, e)
	for _, e := range events {
		if err := p.apply(r, e); err != nil {
			return nil, err
		}
	}
	return events, nil
}

// warnOfSimilarRoom warns of a new room whose ID looks like a misspelling of an earlier one.
func (p *planner) warnOfSimilarRoom(e *event) {
	simple := strings.Trim(strings.ToLower(norm.NFKC.String(e.Room)), " .")
	if other, found := p.similar[simple]; found {
		p.warnings.add(e.position, fmt.Sprintf("%q and %q are imported as two different rooms", other, e.Room))
		return
	}
	set(&p.similar, simple, e.Room)
}

// assignID gives a line without client_msg_id an ID, and reports whether a line repeats an earlier one.
func (p *planner) assignID(e *event) (duplicate bool, err error) {
	key := digestOf(e.Room, e.ActAs, cmp.Or(e.ID, e.idPrefix))
	first, seen := p.sent[key]
	d := *e.Detail
	d.Sent = time.Time{} // rooms ignore the time when they compare
	detail := ""
	if !reflect.ValueOf(&d).Elem().IsZero() { // most lines have none, and formatting is slow
		forward := d.Forward
		d.Forward = nil // a nested pointer prints as its address
		detail = fmt.Sprint(d, forward)
	}
	sum := digestOf(e.Kind.String(), e.Type, e.Content, detail)
	content := [8]byte(sum[:8])
	switch {
	case !seen:
		e.ID = cmp.Or(e.ID, e.idPrefix)
		p.sent[key] = sentEntry{line: uint32(e.position.Line), content: content}
	case e.ID == "": // a log with coarse timestamps has the same text twice at one time
		first.repeats++
		p.sent[key] = first
		e.ID = fmt.Sprintf("%s-%d", e.idPrefix, first.repeats+1)
	case first.content != content:
		return false, fmt.Errorf("user %q has the client_msg_id %q on line %d too, for a different event: give each event its own ID", e.ActAs, e.ID, first.line)
	default:
		p.warnings.add(e.position, "the event repeats an earlier line with the same client_msg_id, and is imported once")
		return true, nil
	}
	return false, nil
}

// apply numbers an event, or explains why its room would reject it.
func (p *planner) apply(r *plannedRoom, e *event) error {
	if private, _ := room.Private(e.Room, ""); !private && r.state.Access == 0 && e.Kind != client.KindCreate {
		r.mustExist = true
	}
	var refusal *room.Refusal
	e.number, refusal = r.apply(command(p.App, &e.Message))
	switch {
	case refusal == nil:
		r.isGroup = r.isGroup || e.createsGroup()
		return nil
	case refusal.Code == wire.CodeExists && e.createsGroup() && !r.isGroup:
		return fmt.Errorf("room %q cannot become a private group after its first line: move this line before the others", e.Room)
	case e.changesNothing(refusal.Code), e.concernsErasedMember(refusal.Code):
		e.redundant = true
		return nil
	case e.target != "" || e.thread != "" || e.replyTo != "":
		return e.referenceError(r, refusal)
	case refusal.Code != wire.CodeBadRequest && refusal.Code != wire.CodeTooLarge:
		// A room that exists can have members and settings from an earlier import.
		if r.exists == nil {
			exists, err := p.RoomExists(e.Room)
			if err != nil {
				return finalError{err}
			}
			r.exists = &exists
		}
		if *r.exists {
			return nil
		}
	}
	return fmt.Errorf("the %v event cannot be applied: %s", e.Kind, refusal.Message)
}

// concernsErasedMember reports whether the model's refusal can mean that the event's user was erased. An export
// omits such users from joins of several users.
func (e *event) concernsErasedMember(code string) bool {
	needsMember := e.Kind == client.KindLeave || e.Kind == client.KindKick || e.Kind == client.KindAppoint
	lacksMember := code == wire.CodeNotMember || code == wire.CodeConflict
	return e.ofCluster && needsMember && lacksMember
}

// changesNothing reports whether a rejection means that the room is already as the event describes.
func (e *event) changesNothing(code string) bool {
	if e.redundant && e.concernsErasedMember(code) {
		return true
	}
	switch code {
	case wire.CodeTooOld: // a room does not remember a redundant event, so a repeated import sends it too late
		return e.redundant
	case wire.CodeNotFound: // an export does not contain erased settings and texts
		return e.Kind == client.KindSet && e.Content == "" || e.Kind == client.KindRecall && e.Detail.Subject != ""
	case wire.CodeNotMember: // an erased user also leaves direct conversations, which have no members
		return e.Kind == client.KindLeave && e.Detail.Subject != ""
	}
	return code == wire.CodeExists || code == wire.CodeAlreadyMember
}
