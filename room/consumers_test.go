package room

import (
	"bytes"
	"strings"
	"testing"
)

func TestNamedConsumersAdvanceIndependently(t *testing.T) {
	s, id := newMemory(), ID{"a", "r"}
	apply := func(c Command) *Refusal { // a new machine each time, as after a restart
		return NewMachine(Config{Encode: encodeJSON, Decode: parseJSON}).Apply(s, 1, [][]byte{c.Append(nil)})[0].(Result).Refusal
	}
	for _, msg := range []string{"1", "2"} {
		c := messageCommand(id, "u", msg, "x")
		plain := c.Append(nil)
		c.Consumers = "bots,push"
		if b := c.Append(nil); UsesConsumers(plain) || !UsesConsumers(b) || !bytes.Equal(b, append([]byte("\x08\x09bots,push"), plain...)) {
			t.Fatalf("encoded as %q", b)
		}
		if r := apply(c); r != nil {
			t.Fatal(r)
		}
	}
	if r := apply(Owed{ID: id, Consumer: "bots", After: 2}.Command()); r != nil {
		t.Fatal(r)
	}
	if o, ok := Backlog(s, "bots", id); ok {
		t.Errorf("a consumer that has caught up has backlog %+v", o)
	}
	if got := BacklogsAfter(s, "push", ID{}, 10); len(got) != 1 || got[0].ID != id || got[0].After != 0 {
		t.Errorf("the stalled consumer has backlog %+v", got)
	}
	if all := OwedToAll(s, id); len(all) == 0 || all[len(all)-1].Command().Consumers != "push" {
		t.Errorf("a move would carry %+v", all)
	}
	if r := apply(Owed{ID: id, Consumer: "bots,push"}.Command()); codeOf(r) != CodeBadRequest {
		t.Errorf("a deliver for two consumers: %v", r)
	}
	apply(RemoveApp("a"))
	if o, ok := Backlog(s, "push", id); ok {
		t.Errorf("a removed app has backlog %+v", o)
	}
}

// consumerGroup is a group with one replica.
type consumerGroup struct {
	*memory
	t       *testing.T
	machine *Machine
}

func newConsumerGroup(t *testing.T, group uint32) consumerGroup {
	return consumerGroup{newMemory(), t, NewMachine(Config{Encode: encodeJSON, Decode: parseJSON, Group: group})}
}

func (g consumerGroup) apply(c Command) {
	g.t.Helper()
	if r := g.machine.Apply(g.memory, 1, [][]byte{c.Append(nil)})[0].(Result); r.Refusal != nil {
		g.t.Fatalf("%v: %v", c.Kind, r.Refusal)
	}
}

func TestNamedBacklogMovesWithItsRoom(t *testing.T) {
	from, to, id := newConsumerGroup(t, 1), newConsumerGroup(t, 2), ID{"a", "r"}
	for _, msg := range []string{"1", "2", "3"} {
		c := messageCommand(id, "u", msg, "x")
		c.Consumers = "bots,push"
		from.apply(c)
	}
	from.apply(Owed{ID: id, Consumer: "bots", After: 2}.Command())
	from.apply(Command{ID: id, Kind: Depart, Group: 2})

	left, _ := Left(from, id)
	part := Part{ID: id, Access: left.Access, Stay: left.Stay}
	for _, b := range Read(from, id, 0, 10, 1<<20) {
		part.Events = append(part.Events, decodeJSON(t, b))
	}
	adopt, _ := part.Command()
	to.apply(adopt)
	for _, o := range OwedToAll(from, id) {
		to.apply(o.Command())
	}
	to.apply(Arrival(id, left))
	from.apply(Command{ID: id, Kind: Forget})

	for name, want := range map[string]uint64{"bots": 2, "push": 0} {
		if o, ok := Backlog(to, name, id); !ok || o.After != want {
			t.Errorf("%s arrived with %+v, %v; want a backlog after %d", name, o, ok, want)
		}
		if got := BacklogsAfter(from, name, ID{}, 10); len(got) > 0 {
			t.Errorf("the old group still has %+v", got)
		}
	}
}

func TestNamedBacklogDelaysRemovalOfADeletedRoom(t *testing.T) {
	g, id := newConsumerGroup(t, 1), ID{"a", "r"}
	g.apply(messageCommand(id, "u", "1", "x"))
	g.apply(Command{ID: id, User: "u", ClientMsgID: "2", Kind: Delete, Rank: Owner, Access: Open, Consumers: "bots"})
	state, _ := Load(g, id)
	g.apply(Owed{ID: id, To: Inboxes, After: state.Head}.Command())

	info := Info{ID: id, State: state}
	if Removable(g, info, state.TS) {
		t.Error("the room is removable before the consumer has received its deletion")
	}
	if !Removable(g, info, state.TS+1) {
		t.Error("a stalled consumer blocks the removal past the deadline")
	}
	g.apply(Command{ID: id, Kind: Remove})
	if o, ok := Backlog(g, "bots", id); ok {
		t.Errorf("the removed room has backlog %+v", o)
	}
	g.apply(Owed{ID: id, Consumer: "bots", After: 1}.Command())
	if o, ok := Backlog(g, "bots", id); ok {
		t.Errorf("a late checkpoint restored backlog %+v", o)
	}
}

func TestConsumerNameLimits(t *testing.T) {
	longest, most := strings.Repeat("n", MaxConsumerNameBytes), strings.Repeat("n,", MaxConsumers-1)+"n"
	for names, valid := range map[string]bool{
		longest: true, most: true,
		longest + "n": false, most + ",n": false, "a,": false, ",a": false, "a\x00b": false, "\xff": false,
	} {
		c := messageCommand(ID{"a", "r"}, "u", "1", "x")
		c.Consumers = names
		g := newConsumerGroup(t, 1)
		r := g.machine.Apply(g.memory, 1, [][]byte{c.Append(nil)})[0].(Result).Refusal
		if stored := len(backlogsOf(g, c.ID)) > 0; valid != (r == nil) || valid != stored {
			t.Errorf("consumers %q: refusal %v, backlog stored: %v", names, r, stored)
		}
	}
}

func TestTraceAndErasesSeeThroughConsumers(t *testing.T) {
	id := ID{"a", "r"}
	plain := messageCommand(id, "u", "1", "x")
	traced := plain
	traced.Trace = goldenTrace
	erasing := Command{ID: id, User: "u", ClientMsgID: "1", Kind: Recall, Access: Open, Detail: &Detail{Subject: "v", Undo: true, Target: 1, Upto: 1}}
	for _, tc := range []struct {
		command Command
		erases  bool
	}{{plain, false}, {traced, false}, {erasing, true}} {
		tc.command.Consumers = "bots"
		b := tc.command.Append(nil)
		if got := string(Trace(b)); got != tc.command.Trace {
			t.Errorf("%v has trace %x, want %x", tc.command.Kind, got, tc.command.Trace)
		}
		if Erases(b) != tc.erases {
			t.Errorf("Erases(%v) = %v", tc.command.Kind, !tc.erases)
		}
		if c, err := DecodeCommand(b); err != nil || !bytes.Equal(c.Append(nil), b) {
			t.Errorf("%x decodes as %+v, %v", b, c, err)
		}
	}
}
