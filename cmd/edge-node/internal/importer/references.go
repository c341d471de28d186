package importer

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// register records the source ID of a line, so that later lines can refer to it.
func (p *planner) register(r *plannedRoom, e *event, invalid bool) {
	key := digestOf(e.Room, e.sourceID)
	if _, taken := p.sources[key]; taken || e.sourceID == "" {
		return
	}
	r.hasSeqZero = r.hasSeqZero || e.sourceID == "0"
	p.sources[key] = sourceEntry{line: uint32(e.position.Line), number: uint32(r.state.Head), isEvent: e.number != 0, invalid: invalid}
}

// resolveReferences replaces the source IDs that an event refers to with numbers of the model.
func (p *planner) resolveReferences(r *plannedRoom, e *event) error {
	for _, optional := range []*string{&e.replyTo, &e.thread, &e.upto} {
		if *optional != "0" {
			continue
		}
		// Many programs write 0 for "none", and also for an absent seq.
		if *optional = ""; r.hasSeqZero && e.sourceID != "0" {
			p.warnings.add(e.position, "a reference to seq 0 means no reference; to refer to the line with seq 0, number the lines from 1")
		}
	}
	if e.target == "0" && (e.Kind < client.KindEdit || e.Kind > client.KindPin) {
		e.target = ""
	}
	d := e.Detail
	isRange := e.Kind == client.KindRecall && e.upto != ""
	for _, ref := range []struct {
		key, id string
		number  *uint64
	}{{"reply_to", e.replyTo, &d.ReplyTo}, {"thread", e.thread, &d.Thread}, {"target_seq", e.target, &d.Target}, {"upto_seq", e.upto, &d.Upto}} {
		if ref.id == "" {
			continue
		}
		source, found := p.sources[digestOf(e.Room, ref.id)]
		*ref.number = uint64(source.number)
		switch {
		case !found && ref.number == &d.Upto && d.Subject != "" && notBefore(ref.id, e.sourceID):
			d.Upto = r.state.Head // an erasure can reach beyond the room's last event
		case !found, ref.id == "0" && e.sourceID == "0":
			return fmt.Errorf("the event refers to seq %.60s in %q, but no earlier line of room %q has that seq: add the line, or remove the reference", ref.id, ref.key, e.Room)
		case source.invalid:
			return errFollowUp
		case source.isEvent:
		case !isRange:
			return fmt.Errorf("the event refers to seq %.60s in %q, but line %d adds no event to the room", ref.id, ref.key, source.line)
		case ref.number == &d.Target:
			d.Target++ // the range starts after a skipped line
		}
	}
	if isRange && d.Upto < d.Target {
		return fmt.Errorf("the recall from seq %.60s to seq %.60s covers no event", e.target, e.upto)
	}
	return nil
}

// notBefore reports whether a and b are whole numbers, and a is at least b.
func notBefore(a, b string) bool {
	x, errA := strconv.ParseUint(a, 10, 64)
	y, errB := strconv.ParseUint(b, 10, 64)
	return errA == nil && errB == nil && x >= y
}

// referenceError rewords a refusal with the source ID, because the user does not know the model's numbers.
func (e *event) referenceError(r *plannedRoom, refusal *room.Refusal) error {
	d := e.Detail
	target, fold := r.Said(cmp.Or(d.Target, d.Thread, d.ReplyTo))
	cause := refusal.Message
	switch {
	case target.Kind != room.Message && target.Kind != room.Action:
		cause = fmt.Sprintf("it is a %v event, not a message", target.Kind)
	case fold.Recalled != 0:
		cause = "an earlier line recalls that message"
	case d.Thread != 0 && refusal.Code == wire.CodeBadRequest:
		cause = "that message is in a thread itself; refer to the first message of the thread"
	case e.Kind == client.KindEdit && target.User != e.ActAs:
		cause = fmt.Sprintf("only its author %q can edit that message", target.User)
	case e.Kind == client.KindEdit && d.Target <= uint64(len(r.events)) && r.events[d.Target-1].forwarded:
		cause = "a forwarded message cannot be edited"
	case e.Kind == client.KindEdit:
		cause = fmt.Sprintf("a message can be edited %d times", room.EditsOfMessage)
	case e.Kind == client.KindReact && d.Undo:
		cause = "no earlier line adds the reaction"
	case e.Kind == client.KindReact:
		cause = fmt.Sprintf("a message can have %d different reactions", room.ReactionsOfMessage)
	case e.Kind == client.KindPin && d.Undo:
		cause = "that message is not pinned"
	case e.Kind == client.KindPin && fold.Pinned != 0:
		cause = "that message is already pinned"
	}
	return fmt.Errorf("the %v event cannot refer to seq %.60s: %s", e.Kind, cmp.Or(e.target, e.thread, e.replyTo), cause)
}
