package room

import (
	"math/rand/v2"
	"testing"
)

// forge gives an event the msg_id that it would have if it could come after s.
func forge(s State, id ID, e *Event) {
	if s.Head == 0 {
		s.Digest = genesis(id)
	}
	s.Head, s.TS = e.Seq, e.TS
	c := e.command(id)
	s.Digest = s.chain(&c, c.payload())
	e.MsgID = s.MsgID()
}

// Next derives a room's state from its events, and detects any altered event.
func TestNextMatchesApply(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	s, m := newMemory(), NewMachine(Config{Encode: encodeJSON, Decode: parseJSON})
	for now := range int64(2000) {
		c := randomCommand(r)
		c.ClientMsgID += string(rune('a' + r.IntN(26)))
		if now = 1000 + now/3; now == 1666 {
			now = maxTS // the last ones
		}
		m.Apply(s, now, [][]byte{c.Append(nil)})
	}
	for _, i := range ListAll(s, ID{}, 100) {
		is := State{Access: i.State.Access}
		for _, b := range Read(s, i.ID, 0, 10_000, 1<<20) {
			e := decodeJSON(t, b)
			for what, change := range map[string]func(*Event){
				"content": func(e *Event) { e.Content += "!" }, "user": func(e *Event) { e.User = "mallory" },
				"time": func(e *Event) { e.TS++ }, "seq": func(e *Event) { e.Seq++ }, "past": func(e *Event) { e.TS = is.TS - 1 }, "future": func(e *Event) { e.TS = maxTS + 1 },
			} {
				other := e
				change(&other)
				if after, err := is.Next(i.ID, &other); err == nil || after != is {
					t.Fatalf("%v: event %d with another %s was accepted", i.ID, e.Seq, what)
				}
				if what == "seq" || what == "past" || what == "future" {
					forge(is, i.ID, &other)
					if _, err := is.Next(i.ID, &other); err == nil {
						t.Fatalf("%v: event %d with another %s and a matching msg_id was accepted", i.ID, e.Seq, what)
					}
				}
			}
			next, err := is.Next(i.ID, &e)
			if err != nil {
				t.Fatal(err)
			}
			is = next
		}
		if is.Epoch, is.Members, is.Rules = i.State.Epoch, i.State.Members, i.State.Rules; is != i.State || is.Head < 10 {
			t.Errorf("%v is %+v by its events, and %+v in the store", i.ID, is, i.State)
		}
	}
}
