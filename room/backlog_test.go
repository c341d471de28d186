package room

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

// deliverCommand parses the transcript arguments [inboxes] AFTER [HOOK SEQ]….
func deliverCommand(id ID, args []string) Command {
	number := func(s string) uint64 {
		n, _ := strconv.ParseUint(s, 10, 64)
		return n
	}
	to := Webhooks
	if args[0] == "inboxes" {
		to, args = Inboxes, args[1:]
	}
	o := Owed{ID: id, To: to, After: number(args[0])}
	for i := 1; i+1 < len(args); i += 2 {
		o.Further = append(o.Further, Cursor{args[i], number(args[i+1])})
	}
	return o.Command()
}

func formatBacklogs(r Reader) (out []string) {
	for _, o := range OwedAfter(r, Webhooks, ID{}, 100) {
		line := fmt.Sprintf("%s after %d", o.ID.Room, o.After)
		for _, c := range o.Further {
			line += fmt.Sprintf(", %s after %d", c.Hook, c.Seq)
		}
		if again, ok := OwedOf(r, Webhooks, o.ID); !ok || again.After != o.After || len(again.Further) != len(o.Further) {
			line += fmt.Sprintf(", and alone %+v", again)
		}
		out = append(out, line)
	}
	return out
}

// counted counts what a machine writes.
type counted struct {
	Store
	sets int
}

func (c *counted) Set(key, value []byte) {
	c.sets++
	c.Store.Set(key, value)
}

// A backlog costs one write for its first event, and none for later ones.
func TestBacklogCostsOneWrite(t *testing.T) {
	writes := func(owed bool) int {
		s := &counted{Store: newMemory()}
		m := NewMachine(Config{Encode: encodeJSON, Decode: parseJSON})
		for i := range 100 {
			c := messageCommand(ID{"a", "r"}, "u", fmt.Sprintf("%03d", i), "x")
			c.Owed = owed
			m.Apply(s, 1, [][]byte{c.Append(nil)})
		}
		return s.sets
	}
	if plain, owed := writes(false), writes(true); owed != plain+1 {
		t.Errorf("%d writes with a backlog, %d without", owed, plain)
	}
}

// Malformed cursors are refused, and not stored.
func TestDeliverRefuses(t *testing.T) {
	s, m := newMemory(), NewMachine(Config{Encode: encodeJSON, Decode: parseJSON})
	id := ID{"a", "r"}
	m.Apply(s, 1, [][]byte{messageCommand(id, "u", "1", "x").Append(nil)})
	for _, content := range []string{"\x05crm", "\x03crm", strings.Repeat("\x01x\x01", maxCursors+1)} {
		c := Command{ID: id, Kind: Deliver, Content: content}
		if r := m.Apply(s, 1, [][]byte{c.Append(nil)})[0].(Result); codeOf(r.Refusal) != CodeBadRequest {
			t.Errorf("%q: %+v", content, r)
		}
	}
	if owed, ok := OwedOf(s, Webhooks, id); ok {
		t.Errorf("%+v is stored", owed)
	}
}
