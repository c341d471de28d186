package room

import (
	"fmt"
	"testing"
)

// MayRead follows a user's role, and Event.Rights reports each event that may change the result.
func TestReadAccess(t *testing.T) {
	s, m := newMemory(), NewMachine(Config{Encode: encodeJSON, Decode: parseJSON})
	id, n := ID{"a", "ours"}, 0
	do := func(user string, k Kind, content string, d *Detail) Event {
		t.Helper()
		n++
		c := Command{ID: id, User: user, ClientMsgID: fmt.Sprint(n), Kind: k, Content: content, Detail: d}
		if k == Create {
			c.Access = Group
		}
		if r := m.Apply(s, int64(n), [][]byte{c.Append(nil)})[0].(Result); r.Refusal != nil {
			t.Fatal(r.Refusal)
		}
		return decodeJSON(t, m.Take()[0].Data)
	}
	for _, step := range []struct {
		user    string
		kind    Kind
		content string
		detail  *Detail
		about   string // the user whose access may change
		all     bool
		bob     bool // whether bob may read afterwards
	}{
		{user: "alice", kind: Create, all: true},
		{user: "alice", kind: Invite, detail: &Detail{Subject: "bob"}},
		{user: "bob", kind: Join, about: "bob", bob: true},
		{user: "bob", kind: Message, content: "hello", bob: true},
		{user: "alice", kind: Set, content: "x", detail: &Detail{Key: "title"}, bob: true},
		{user: "alice", kind: Set, content: "moderator", detail: &Detail{Key: "needs.read"}, all: true},
		{user: "alice", kind: Set, detail: &Detail{Key: "needs.read"}, all: true, bob: true},
		{user: "alice", kind: Kick, detail: &Detail{Subject: "bob"}, about: "bob"},
		{user: "alice", kind: Ban, detail: &Detail{Subject: "eve"}, about: "eve"},
	} {
		e := do(step.user, step.kind, step.content, step.detail)
		if user, all := e.Rights(); user != step.about || all != step.all {
			t.Errorf("%v changes the rights of %q, of all: %v", step.kind, user, all)
		}
		if MayRead(s, id, "bob") != step.bob || !MayRead(s, id, "alice") || MayRead(s, id, "eve") || MayRead(s, ID{"a", "none"}, "alice") {
			t.Errorf("after %v %v: bob may read: %v", step.kind, step.detail, MayRead(s, id, "bob"))
		}
	}
	if rooms := ListFor(s, "a", "bob", "", 10); len(rooms) != 0 || len(ListFor(s, "a", "alice", "", 10)) != 1 || len(ListFor(s, "a", "", "", 10)) != 1 {
		t.Errorf("bob is shown %v", rooms)
	}
}
