package room

import (
	"bytes"
	"testing"
)

func TestNamedConsumersAdvanceIndependently(t *testing.T) {
	s, id := newMemory(), ID{"a", "r"}
	apply := func(c Command) *Refusal { // a new machine each time, as after a restart
		return NewMachine(Config{Encode: encodeJSON, Decode: parseJSON}).Apply(s, 1, [][]byte{c.Append(nil)})[0].(Result).Refusal
	}
	for _, msg := range []string{"1", "2"} {
		c := say(id, "u", msg, "x")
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
