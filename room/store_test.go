package room

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// jsonEvent stands in for the protocol's encoding. It holds the payload hash and encrypted content
// as bytes, because they need not be UTF-8.
type jsonEvent struct {
	Event
	Removed []byte `json:",omitempty"`
	Sealed  []byte `json:",omitempty"`
}

func encodeJSON(e *Event) []byte {
	is := jsonEvent{*e, []byte(e.Removed), nil}
	if marked(e.Content) {
		is.Content, is.Sealed = "", []byte(e.Content)
	}
	b, err := json.Marshal(is)
	if err != nil {
		panic(err)
	}
	return b
}

func decodeJSON(t testing.TB, b []byte) Event {
	t.Helper()
	e, err := parseJSON(b)
	if err != nil {
		t.Fatal(err)
	}
	return e
}

func parseJSON(b []byte) (Event, error) {
	var e jsonEvent
	err := json.Unmarshal(b, &e)
	e.Event.Removed = string(e.Removed)
	e.Content += string(e.Sealed)
	return e.Event, err
}

func messageCommand(id ID, user, clientMsgID, content string) Command {
	return Command{ID: id, User: user, ClientMsgID: clientMsgID, Kind: Message, Content: content, Access: Open}
}

func TestStateIsWrittenOncePerBatch(t *testing.T) {
	s, m := newMemory(), NewMachine(Config{Encode: encodeJSON, Decode: parseJSON})
	var batch [][]byte
	for i := range 10 {
		batch = append(batch, messageCommand(ID{"a", "r"}, "u", string(rune('a'+i)), "x").Append(nil))
	}
	m.Apply(s, 1, batch)
	if want := 10*2 + 1 + 1; s.sets != want {
		t.Errorf("%d writes, want %d: an event and a receipt each, one state, one count", s.sets, want)
	}
	claim := Command{ID: ID{"a", "r"}, Kind: Claim, Placement: 1}
	for _, c := range []struct {
		command Command
		writes  int
	}{{claim, 1}, {claim, 0}, {Command{ID: claim.ID, User: "u", ClientMsgID: "z", Kind: Message, Placement: 1}, 3}} {
		s.sets = 0
		if m.Apply(s, 1, [][]byte{c.command.Append(nil)}); s.sets != c.writes {
			t.Errorf("%v: %d writes, want %d: what has not changed is not written", c.command.Kind, s.sets, c.writes)
		}
	}
}

func TestActiveRoomNeedsNoRead(t *testing.T) {
	m := NewMachine(Config{Encode: encodeJSON, Decode: parseJSON})
	s := &countingReads{memory: newMemory()}
	for i := range 10 {
		c := messageCommand(ID{"a", "r" + string(rune('0'+i%3))}, "u", string(rune('a'+i)), "x")
		if i > 5 {
			c.Kind = Action
		}
		m.Apply(s, 1, [][]byte{c.Append(nil)})
	}
	if want := 3 + 1 + 1 + 1; s.gets != want {
		t.Errorf("%d reads, want %d: the state of each room, the placement, the epoch and the count once", s.gets, want)
	}
	if s.lasts != 1 {
		t.Errorf("%d lookups of rooms in transit, want one", s.lasts)
	}
}

// A member's state is read from the store only once.
func TestActiveMemberNeedsOneRead(t *testing.T) {
	s, m := &countingReads{memory: newMemory()}, NewMachine(Config{Encode: encodeJSON, Decode: parseJSON})
	id := ID{"a", "r"}
	m.Apply(s, 1, [][]byte{Command{ID: id, User: "u", ClientMsgID: "1", Kind: Create, Access: Members}.Append(nil)})
	m.Reset()
	var reads []int
	for _, clientMsgID := range []string{"2", "3", "4"} {
		s.gets = 0
		m.Apply(s, 1, [][]byte{messageCommand(id, "u", clientMsgID, "x").Append(nil)})
		reads = append(reads, s.gets)
	}
	if want := []int{1 + 1 + 1 + 1 + 1, 0, 0}; !slices.Equal(reads, want) {
		t.Errorf("%v reads, want %v: the state, the placement, the epoch, the member and the backlog once", reads, want)
	}
}

type countingReads struct {
	*memory
	gets, lasts int
}

func (c *countingReads) Last(from, to []byte) ([]byte, bool) {
	c.lasts++
	return c.memory.Last(from, to)
}

func (c *countingReads) Get(key []byte) ([]byte, bool) {
	c.gets++
	return c.memory.Get(key)
}

func TestReadBounds(t *testing.T) {
	s, m := newMemory(), NewMachine(Config{Encode: func(e *Event) []byte { return []byte(e.Content) }})
	id := ID{"a", "r"}
	for i, content := range []string{"1234567890", "12345", "1", "2", "3"} {
		// Neighbours in the key order must never be seen.
		for _, room := range []string{"r", "q", "r0", "ra"} {
			m.Apply(s, 1, [][]byte{messageCommand(ID{"a", room}, "u", string(rune('a'+i)), content).Append(nil)})
		}
	}
	for _, c := range []struct {
		after           uint64
		limit, maxBytes int
		want            string
	}{
		{0, 10, 1000, "1234567890 12345 1 2 3"},
		{0, 2, 1000, "1234567890 12345"},
		{0, 10, 15, "1234567890 12345"},
		{0, 10, 14, "1234567890"},
		{0, 10, 0, "1234567890"}, // progress, whatever the bound
		{3, 10, 1000, "2 3"},
		{5, 10, 1000, ""},
		{1<<64 - 1, 10, 1000, ""},
		{0, 0, 1000, ""},
	} {
		if got := string(bytes.Join(Read(s, id, c.after, c.limit, c.maxBytes), []byte(" "))); got != c.want {
			t.Errorf("Read(after %d, limit %d, %d bytes) = %q, want %q", c.after, c.limit, c.maxBytes, got, c.want)
		}
	}
}

func TestListPages(t *testing.T) {
	s, m := newMemory(), NewMachine(Config{Encode: encodeJSON, Decode: parseJSON})
	rooms := []string{"a", "a!", "aa", "b", "ä", "~fra/x"}
	for _, app := range []string{"one", "on", "onee"} {
		for _, room := range rooms {
			m.Apply(s, 1, [][]byte{messageCommand(ID{app, room}, "u", "1", "").Append(nil)})
		}
	}
	var got []string
	for after := ""; ; {
		page := List(s, "one", after, 2)
		if left := len(rooms) - len(got); len(page) != min(left, 2) {
			t.Fatalf("a page of %d rooms, and %d are left", len(page), left)
		}
		if len(page) == 0 {
			break
		}
		for _, info := range page {
			if info.ID.App != "one" || info.State.Head != 1 {
				t.Errorf("listed %+v", info)
			}
			got = append(got, info.ID.Room)
			after = info.ID.Room
		}
	}
	if want := slices.Sorted(slices.Values(rooms)); !slices.Equal(got, want) {
		t.Errorf("pages hold %q, want %q", got, want)
	}
	var all []ID
	for after := (ID{}); ; after = all[len(all)-1] {
		page := ListAll(s, after, 4)
		if left := 3*len(rooms) - len(all); len(page) != min(left, 4) {
			t.Fatalf("a page of %d rooms of all apps, and %d are left", len(page), left)
		}
		if len(page) == 0 {
			break
		}
		for _, info := range page {
			all = append(all, info.ID)
		}
	}
	if want := len(slices.Compact(slices.Clone(all))); len(all) != 3*len(rooms) || want != len(all) {
		t.Errorf("pages of all apps hold %v", all)
	}
	if n := CountRooms(s); n != 3*len(rooms) {
		t.Errorf("CountRooms = %d", n)
	}
	if n := len(List(s, "one", "", 0)) + len(ListAll(s, ID{}, 0)); n > 0 {
		t.Errorf("%d rooms where none are wanted", n)
	}
	for _, id := range all {
		m.Apply(s, 1, [][]byte{Command{ID: id, Kind: Depart, Group: 7}.Append(nil)})
	}
	if n := len(Transits(s, 5)); n != 5 {
		t.Errorf("%d of 5 rooms in transit", n)
	}
	var gone []ID
	for page := Gone(s, ID{}, 5); len(page) > 0; page = Gone(s, page[len(page)-1], 5) {
		if len(page) != min(5, len(all)-len(gone)) {
			t.Fatalf("a page of %d rooms that are gone", len(page))
		}
		gone = append(gone, page...)
	}
	if !slices.Equal(gone, all) {
		t.Errorf("Gone = %v, want %v", gone, all)
	}
}

func TestCheckFindsDamage(t *testing.T) {
	id := ID{"a", "r"}
	build := func() *memory {
		s, m := newMemory(), NewMachine(Config{Encode: encodeJSON, Decode: parseJSON})
		m.Apply(s, 1, [][]byte{
			messageCommand(id, "u", "1", "x").Append(nil), messageCommand(id, "u", "2", "y").Append(nil),
			Command{ID: id, User: "u", ClientMsgID: "3", Kind: Join}.Append(nil),
		})
		return s
	}
	if err := Check(build(), id); err != nil {
		t.Fatal(err)
	}
	for name, damage := range map[string]func(s *memory){
		"event lost":       func(s *memory) { s.Delete(appendEventKey(nil, id, 2)) },
		"last event lost":  func(s *memory) { s.Delete(appendEventKey(nil, id, 3)) },
		"event too many":   func(s *memory) { s.Set(appendEventKey(nil, id, 4), []byte{eventVersion}) },
		"event far away":   func(s *memory) { s.Set(appendEventKey(nil, id, 5), []byte{eventVersion}) },
		"event's long key": func(s *memory) { s.Set(append(appendEventKey(nil, id, 3), 0), []byte{eventVersion}) },
		"room elsewhere":   func(s *memory) { s.Set(appendKey(nil, tableMoved, id), []byte{movedVersion, 0, 0, 0, 9}) },
		"event newer":      func(s *memory) { s.Set(appendEventKey(nil, id, 2), []byte{eventVersion + 1}) },
		"receipt lost":     func(s *memory) { s.Delete(appendReceiptKey(nil, id, "u", "1")) },
		"receipt too many": func(s *memory) { s.Set(appendReceiptKey(nil, id, "u", "4"), Receipt{Seq: 1}.append(nil)) },
		"receipt doubled":  func(s *memory) { s.Set(appendReceiptKey(nil, id, "u", "2"), Receipt{Seq: 1}.append(nil)) },
		"receipt of none":  func(s *memory) { s.Set(appendReceiptKey(nil, id, "u", "4"), Receipt{}.append(nil)) },
		"receipt far away": func(s *memory) { s.Set(appendReceiptKey(nil, id, "u", "4"), Receipt{Seq: 9}.append(nil)) },
		"receipt beyond":   func(s *memory) { s.Set(appendReceiptKey(nil, id, "u", "1"), Receipt{Seq: 9}.append(nil)) },
		"receipt too late": func(s *memory) {
			s.Set(appendReceiptKey(nil, id, "u", "1"), Receipt{Seq: 1, MsgID: newMsgID(2, [32]byte{})}.append(nil))
		},
		"receipt damaged": func(s *memory) { s.Set(appendReceiptKey(nil, id, "u", "1"), []byte{1, 2}) },
		"member lost":     func(s *memory) { s.Delete(appendMemberKey(nil, id, "u")) },
		"state lost":      func(s *memory) { s.Delete(appendKey(nil, tableState, id)) },
	} {
		s := build()
		damage(s)
		if err := Check(s, id); err == nil || !strings.HasPrefix(err.Error(), "a/r: ") {
			t.Errorf("%s: found %v", name, err)
		}
	}
}

// applyOrStop applies commands, and returns the refusal that the machine
// panics with, if it does.
func applyOrStop(m *Machine, s Store, now int64, commands ...[]byte) (results []any, stop *Refusal) {
	defer func() {
		if r := recover(); r != nil {
			stop = r.(*Refusal)
		}
	}()
	return m.Apply(s, now, commands), nil
}

func TestNewerFormatPanics(t *testing.T) {
	good := messageCommand(ID{"a", "r"}, "u", "1", "x")
	newerFormat := append([]byte{commandVersion + 1}, good.Append(nil)[1:]...)
	newerKind, newerAccess := good, good
	newerKind.Kind, newerAccess.Access = kinds, Inbox+1
	for name, c := range map[string]struct {
		state   []byte
		command []byte
	}{
		"state":   {bytes.Repeat([]byte{archivedVersion + 1}, stateBytes), good.Append(nil)},
		"command": {nil, newerFormat},
		"large":   {nil, append(newerFormat, make([]byte, commandBytes)...)},
		"kind":    {nil, newerKind.Append(nil)},
		"access":  {nil, newerAccess.Append(nil)},
	} {
		s := newMemory()
		if c.state != nil {
			s.Set(appendKey(nil, tableState, good.ID), c.state)
		}
		_, stop := applyOrStop(NewMachine(Config{Encode: encodeJSON, Decode: parseJSON}), s, 1, c.command)
		if !errors.Is(stop, &Refusal{Code: CodeNewerFormat}) {
			t.Errorf("%s: stopped by %v, want newer_format", name, stop)
		}
	}
}

// Incoming rooms that sort before a departed one do not use up the limit.
func TestTransitsLimitIgnoresIncomingRooms(t *testing.T) {
	s, m := newMemory(), NewMachine(Config{Encode: encodeJSON, Decode: parseJSON})
	left := ID{"one", "z"}
	m.Apply(s, 1, [][]byte{messageCommand(left, "u", "1", "").Append(nil), Command{ID: left, Kind: Depart, Group: 7}.Append(nil)})
	for i := range 9 {
		half := Part{ID: ID{"one", fmt.Sprint(i)}, Access: Open, Events: []Event{decodeJSON(t, Read(s, left, 0, 1, 1000)[0])}}
		c, _ := half.Command()
		m.Apply(s, 1, [][]byte{c.Append(nil)})
	}
	if rooms := Transits(s, 5); len(rooms) != 10 || rooms[0].To != 0 || rooms[9].To != 7 {
		t.Errorf("Transits = %+v", rooms)
	}
}
