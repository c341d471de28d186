package room

import (
	"encoding/binary"
	"errors"
	"strings"
	"testing"
)

// Commands from nodes are validated like those from clients.
func TestMalformedInternalCommands(t *testing.T) {
	id := ID{"a", "r"}
	for name, c := range map[string]Command{
		"claim without app":       {ID: ID{"", "r"}, Kind: Claim, Placement: 1},
		"claim without room":      {ID: ID{"a", ""}, Kind: Claim, Placement: 1},
		"claim by a stay":         {ID: id, Kind: Claim, Placement: Staying(1)},
		"claim of a user":         {ID: id, Kind: Claim, Placement: 1, User: "u"},
		"depart without app":      {ID: ID{"", "r"}, Kind: Depart, Group: 1},
		"depart without room":     {ID: ID{"a", "r\x00"}, Kind: Depart, Group: 1},
		"depart to nowhere":       {ID: id, Kind: Depart},
		"depart by a placement":   {ID: id, Kind: Depart, Group: 1, Placement: 1},
		"forget with content":     {ID: id, Kind: Forget, Content: "x"},
		"adopt without an access": {ID: id, Kind: Adopt},
		"arrive without a state":  {ID: id, Kind: Arrive},
		"message to a group":      {ID: id, Kind: Message, User: "u", ClientMsgID: "1", Access: Open, Group: 1},
	} {
		s := newMemory()
		r := NewMachine(Config{Encode: encodeJSON, Decode: parseJSON, Group: 5}).Apply(s, 1, [][]byte{c.Append(nil)})[0].(Result)
		if codeOf(r.Refusal) != CodeBadRequest || len(s.data) > 0 {
			t.Errorf("%s: %v, and %d values are stored", name, r.Refusal, len(s.data))
		}
	}
}

// State.Apply validates commands itself, without a Machine.
func TestApplyRefuses(t *testing.T) {
	good := messageCommand(ID{"a", "r"}, "u", "1", "x")
	for _, change := range []func(c *Command){
		func(c *Command) { c.Kind = 0 },
		func(c *Command) { c.Kind = kinds },
		func(c *Command) { *c = Command{ID: c.ID, Kind: Reseal + 1} },
		func(c *Command) { *c = Command{ID: c.ID, Kind: Reseal + 1, Placement: 1} },
		func(c *Command) { c.ID.App = "" },
		func(c *Command) { c.ID.Room = "" },
		func(c *Command) { c.User = "" },
	} {
		c := good
		change(&c)
		if after, out := (State{}).Apply(c, 1, nil); codeOf(out.Refusal) != CodeBadRequest || after != (State{}) {
			t.Errorf("%+v: %+v", c, out)
		}
	}
	if after, out := (State{}).Apply(good, 1, nil); out.Refusal != nil || out.Event.Content != "x" || after.Head != 1 {
		t.Errorf("a good command: %+v", out)
	}
}

// An import stops at the first invalid event, and keeps the earlier ones.
func TestAdoptRefuses(t *testing.T) {
	// The last fields are empty: detail and hash of what was removed.
	event := func(ts uint64, kind Kind, fields ...string) string {
		b := append(binary.AppendUvarint(nil, ts), byte(kind))
		for _, f := range append(fields, "", "") {
			b = appendString(b, f)
		}
		return string(b)
	}
	first, second := event(0, Message, "u", "1", "", "x", ""), event(5, Message, "u", "2", "", "x", "")
	for name, c := range map[string]struct{ then, code string }{
		"nothing":            {"", ""},
		"earlier":            {event(4, Message, "u", "3", "", "x", ""), CodeConflict},
		"a duplicate":        {first, CodeConflict},
		"another payload":    {event(5, Message, "u", "1", "", "y", ""), CodeConflict},
		"a node-only kind":   {event(5, Forget), CodeBadRequest},
		"a claim":            {event(5, Claim, "", "", "", "", ""), CodeBadRequest},
		"without a user":     {event(5, Message, "", "3", "", "x", ""), CodeBadRequest},
		"cut after the time": {"\x05", CodeBadRequest},
		"cut in a field":     {event(5, Message, "u", "3", "", "x")[:8], CodeBadRequest},
		"cut in a text":      {event(5, Message, "u") + "\x02x", CodeBadRequest},
		"endless time":       {strings.Repeat("\xff", 20), CodeBadRequest},
		"time overflows":     {strings.Repeat("\xff", 9) + "\x7f", CodeBadRequest},
		"an adopt":           {event(5, Adopt, "", "", "", "x", ""), CodeBadRequest},
		"after all time":     {event(maxTS+1, Message, "u", "3", "", "x", ""), CodeBadRequest},
	} {
		s := newMemory()
		adopt := Command{ID: ID{"a", "r"}, Kind: Adopt, Access: Open, Content: first + second + c.then}
		r := NewMachine(Config{Encode: encodeJSON, Decode: parseJSON}).Apply(s, 1, [][]byte{adopt.Append(nil)})[0].(Result)
		if state, is, _ := find(s, adopt.ID); codeOf(r.Refusal) != c.code || state.Head != 2 || is != arriving {
			t.Errorf("%s: %v, and the room has %d events", name, r.Refusal, state.Head)
		}
	}
}

// Events of the maximum size are split into parts that fit the log. An oversized event gets a part
// of its own, so that the sender sees the refusal.
func TestPartsFit(t *testing.T) {
	name := strings.Repeat("n", NameBytes)
	p := Part{ID: ID{name, strings.Repeat("r", longRoomBytes)}, Access: Open}
	for range 9 {
		p.Events = append(p.Events, Event{User: name, ClientMsgID: name, Kind: Message, Type: name, Content: strings.Repeat("x", ContentBytes), Trace: goldenTrace})
	}
	c, events := p.Command()
	if got, err := DecodeCommand(c.Append(nil)); err != nil || got != c || events != 3 || len(c.Content) > partBytes {
		t.Errorf("%d events in %d bytes: %v", events, len(c.Content), err)
	}
	left := partBytes - len(c.Content)
	p.Events[3].Content = strings.Repeat("x", left-(len(c.Content)/3-ContentBytes))
	if c, events = p.Command(); events != 4 || len(c.Content) != partBytes {
		t.Errorf("%d events in %d bytes, want one more, and a full part", events, len(c.Content))
	}
	p.Events[0].Content = strings.Repeat("x", movingBytes)
	c, events = p.Command()
	if _, err := DecodeCommand(c.Append(nil)); events != 1 || !errors.Is(err, &Refusal{Code: CodeTooLarge}) {
		t.Errorf("%d events: %v", events, err)
	}
}

// A damaged stored value causes a panic with the code internal.
func TestDamagedStorePanics(t *testing.T) {
	id := ID{"a", "r"}
	send := messageCommand(id, "u", "1", "x")
	join := Command{ID: id, User: "u", ClientMsgID: "2", Kind: Join}
	room := State{Epoch: 1, Head: 3, Access: Open, Members: 1}
	state := func(change func(s *State)) []byte { s := room; change(&s); return s.Append(nil) }
	elsewhere := binary.BigEndian.AppendUint64(appendNumber(nil, placementVersion, 0), 1)
	for name, c := range map[string]struct {
		set     map[string][]byte
		command Command
	}{
		"state, empty":             {map[string][]byte{string(appendKey(nil, tableState, id)): {}}, send},
		"state, version 0":         {map[string][]byte{string(appendKey(nil, tableState, id)): append([]byte{0}, room.Append(nil)[1:]...)}, send},
		"state, cut":               {map[string][]byte{string(appendKey(nil, tableState, id)): room.Append(nil)[:9]}, send},
		"state, no events":         {map[string][]byte{string(appendKey(nil, tableState, id)): state(func(s *State) { s.Head, s.Members = 0, 0 })}, send},
		"state, too many members":  {map[string][]byte{string(appendKey(nil, tableState, id)): state(func(s *State) { s.Members = uint32(s.Head)*MergedUsers + 1 })}, send},
		"state, no such access":    {map[string][]byte{string(appendKey(nil, tableState, id)): state(func(s *State) { s.Access = Inbox + 1 })}, send},
		"state, before 1970":       {map[string][]byte{string(appendKey(nil, tableState, id)): state(func(s *State) { s.TS = -1 })}, send},
		"state, after all time":    {map[string][]byte{string(appendKey(nil, tableState, id)): state(func(s *State) { s.TS = maxTS + 1 })}, send},
		"receipt, cut":             {map[string][]byte{string(appendKey(nil, tableState, id)): room.Append(nil), string(appendReceiptKey(nil, id, "u", "1")): {1}}, send},
		"member, empty":            {map[string][]byte{string(appendKey(nil, tableState, id)): room.Append(nil), string(appendMemberKey(nil, id, "u")): {}}, join},
		"count, cut":               {map[string][]byte{string(rune(tableCount)): {1, 2}}, send},
		"epoch, empty":             {map[string][]byte{string(rune(tableGroupEpoch)): {}}, send},
		"placement, empty":         {map[string][]byte{string(rune(tablePlacement)): {}}, send},
		"moved, empty":             {map[string][]byte{string(rune(tablePlacement)): elsewhere, string(appendKey(nil, tableMoved, id)): {}}, send},
		"moved, cut":               {map[string][]byte{string(rune(tablePlacement)): elsewhere, string(appendKey(nil, tableMoved, id)): {leftVersion, 0, 0, 0, 1}}, send},
		"in transit, empty":        {map[string][]byte{string(appendKey(nil, tableTransit, id)): {}}, send},
		"in transit, only a phase": {map[string][]byte{string(appendKey(nil, tableTransit, id)): {transitVersion}}, send},
	} {
		s := newMemory()
		for key, value := range c.set {
			s.Set([]byte(key), value)
		}
		if _, stop := applyOrStop(NewMachine(Config{Encode: encodeJSON, Decode: parseJSON}), s, 1, c.command.Append(nil)); codeOf(stop) != CodeInternal {
			t.Errorf("%s: stopped by %v", name, stop)
		}
	}
}

// A group's hash covers everything on which its replicas must agree.
func TestHashCoversGroupState(t *testing.T) {
	seen := map[[32]byte]string{}
	for name, c := range map[string]Command{
		"a room":               messageCommand(ID{"a", "r"}, "u", "1", "x"),
		"another room":         messageCommand(ID{"a", "s"}, "u", "1", "x"),
		"a claim":              {ID: ID{"a", "r"}, Kind: Claim, Placement: 1},
		"another claim":        {ID: ID{"a", "r"}, Kind: Claim, Placement: 2},
		"a room elsewhere":     {ID: ID{"a", "r"}, Kind: Elsewhere, Placement: 1, Group: 1},
		"another elsewhere":    {ID: ID{"a", "s"}, Kind: Elsewhere, Placement: 1, Group: 1},
		"an epoch":             {ID: ID{"a", "r"}, Kind: Renew, Placement: 7},
		"a room on its way in": {ID: ID{"a", "r"}, Kind: Adopt, Access: Open, Content: "\x05\x01\x01u\x011\x00\x01x\x00\x00\x00"},
	} {
		s := newMemory()
		if r := NewMachine(Config{Encode: encodeJSON, Decode: parseJSON}).Apply(s, 1, [][]byte{c.Append(nil)})[0].(Result); r.Refusal != nil {
			t.Fatal(r.Refusal)
		}
		if hash := Hash(s); seen[hash] != "" {
			t.Errorf("%s has the hash of %s", name, seen[hash])
		} else {
			seen[hash] = name
		}
	}
}
