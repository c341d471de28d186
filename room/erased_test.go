package room

import (
	"cmp"
	"fmt"
	"math"
	"strings"
	"testing"
)

// Forget removes a user's content up to the time of erasure, and preserves the room's digest.
func TestForget(t *testing.T) {
	s := newFixture()
	s.play(t, `
> msg alice 1 hello
> msg bob 1 a secret
> edit bob 2 2 another secret
> join bob 3 a secret of bob
> rank owner
> about server 1 bob bob said a secret
`)
	s.send(Command{ID: s.id, User: "server", ClientMsgID: "2", Kind: Edit, Content: "closed: a secret", Detail: &Detail{Target: 5, Subject: "bob"}})
	s.play(t, `
> rank none
> at 9000
> msg bob 4 back again
> room dm/5/alice/bob
> msg bob 1 a secret for alice
> tell
`)
	gone := Erased{}
	gone.Note(&Event{Kind: Message, Type: "bob", TS: 8000})
	gone.Note(&Event{Kind: Message, Type: "bob", TS: 1000})
	gone.Note(&Event{Kind: Set, TS: 9000})
	for room, want := range map[string]int{"lobby": 5, "inbox/alice": 0} {
		if n := s.forget(t, ID{"acme", room}, gone); n != want {
			t.Errorf("%s: Forget changed %d events, want %d", room, n, want)
		}
	}
	gone["bob"] = 9000
	for room, want := range map[string]int{"lobby": 6, "dm/5/alice/bob": 1, "inbox/alice": 1} {
		if n := s.forget(t, ID{"acme", room}, gone); n != want {
			t.Errorf("%s: with a later erasure time, Forget changed %d events, want %d", room, n, want)
		}
	}
	gone = Erased{}
	gone.Note(&Event{Kind: Action, Type: "dm/5/alice/bob", TS: 9000})
	if n := s.forget(t, ID{"acme", "inbox/alice"}, gone); n != 1 {
		t.Errorf("a deleted room was stripped from %d inbox events, want 1", n)
	}
}

// Forget also removes reactions and settings and, after EraseTitle, the title in inboxes.
func TestForgetReactionsAndTitles(t *testing.T) {
	s := newFixture()
	s.play(t, `
> create bob 1 members
> join alice 1
> msg alice 2 hello
> react bob 2 3 secret
> set bob 3 title a secret
> set bob 4 slow_s 5
> tell
`)
	gone := Erased{"bob": 1000}
	if n := s.forget(t, s.id, gone); n != 2 {
		t.Errorf("Forget changed %d events, want 2", n)
	}
	inbox := decodeJSON(t, Read(s.store, ID{"acme", "inbox/alice"}, 0, 1, 1)[0])
	if gone.Forget(ID{"acme", "inbox/alice"}, &inbox) {
		t.Error("Forget removed a title from an inbox before EraseTitle")
	}
	gone.Note(&Event{Kind: Message, Type: EraseTitle(s.id, "1").Type, TS: 1000})
	if n := s.forget(t, ID{"acme", "inbox/alice"}, gone); n != 1 {
		t.Errorf("Forget changed %d inbox events, want 1", n)
	}
}

// Exactly the commands that release 0.1.0 would apply differently have a format that stops it.
func TestErasureUsesNewerFormat(t *testing.T) {
	id := ID{"a", "r"}
	recall := func(d Detail) Command {
		d.Target, d.Subject = 1, "bob"
		return Command{ID: id, User: "u", ClientMsgID: "1", Kind: Recall, Detail: &d}
	}
	adopt := func(e Event) Command {
		c, _ := Part{ID: id, Access: Open, Events: []Event{e, {Kind: Message}}}.Command()
		return c
	}
	for i, is := range []struct {
		Command
		erases bool
	}{
		{recall(Detail{}), false}, {recall(Detail{Undo: true}), true}, {recall(Detail{Key: "title"}), true},
		{adopt(Event{Kind: Message, Removed: "x"}), false}, {adopt(Event{Kind: React, Removed: "x"}), true},
		{adopt(Event{Kind: Set, Removed: "x"}), true}, {adopt(Event{Kind: Recall, Detail: &Detail{Undo: true}}), true},
	} {
		b := is.Append(nil)
		if c, err := DecodeCommand(b); err != nil || c.erases() != is.erases || (b[0] > sealedVersion) != is.erases {
			t.Errorf("command %d has format %d: %v", i, b[0], err)
		}
		if is.Kind != Recall {
			continue
		}
		if err := is.Validate(); (err != nil) != is.erases {
			t.Errorf("command %d: Validate = %v", i, err)
		}
		if _, err := DecodeCommand(append([]byte{erasesVersion}, b...)); err == nil {
			t.Errorf("command %d has two forms", i)
		}
	}
}

func TestMalformedErasureIsRefused(t *testing.T) {
	for _, d := range []Detail{{Undo: true}, {Subject: "bob", Undo: true, Key: "title"}, {Subject: "bob", Key: SettingHold}} {
		d.Target = 1
		if c := (Command{ID: ID{"a", "r"}, User: "u", ClientMsgID: "1", Kind: Recall, Detail: &d}); c.wellFormed() == nil {
			t.Errorf("%+v was accepted", d)
		}
	}
}

// A 0.1.0 leader sends erased events in the old format. Its replicas refuse them, so all must.
func TestImportOfErasedEventsNeedsNewerFormat(t *testing.T) {
	s := newFixture()
	s.play(t, `
> msg alice 1 hello
> react bob 1 1 yes
> erasing bob
`)
	p := Part{ID: s.id, Access: Open}
	for _, b := range Read(s.store, s.id, 0, 10, 1<<20) {
		p.Events = append(p.Events, decodeJSON(t, b))
	}
	c, _ := p.Command()
	for _, c.containsErasure = range []bool{false, true} {
		r := NewMachine(Config{Encode: encodeJSON, Decode: parseJSON}).Apply(newMemory(), 1, [][]byte{c.Append(nil)})[0].(Result)
		if (r.Refusal == nil) != c.containsErasure {
			t.Errorf("new format %v: refusal %v", c.containsErasure, r.Refusal)
		}
	}
}

// leaving applies the commands of Leaving until none is left.
func (s *fixture) leaving(w []string) (out []string) {
	before := int64(math.MaxInt64)
	if len(w) > 1 {
		before = int64(number(w[1]))
	}
	for {
		c, ok := Leaving(s.store, parseJSON, s.id, w[0], before)
		if !ok {
			return out
		}
		s.last = c.Append(nil)
		out = append(out, fmt.Sprintf("%v of %s: %s", c.Kind, c.Detail.Subject, strings.Join(s.apply(), ", ")))
	}
}

// erasing erases a user's content from the room.
func (s *fixture) erasing(user string) (out []string) {
	all, _ := Erasing(s.store, parseJSON, s.id, user, 0)
	for _, d := range all {
		state, _ := Load(s.store, s.id)
		s.last = Command{ID: s.id, User: eraser, ClientMsgID: cmp.Or(d.Shown, fmt.Sprint(state.Head)), Kind: Recall, Rank: Owner, Detail: &d.Detail}.Append(nil)
		what := cmp.Or(d.Key, map[bool]string{false: "messages", true: "reactions"}[d.Undo])
		out = append(out, fmt.Sprintf("%s from %d to %d: %s", what, d.Target, d.Upto, strings.Join(s.apply(), ", ")))
	}
	return out
}

// forget calls Forget on each event of a room, and returns how many it changed.
func (s *fixture) forget(t *testing.T, id ID, gone Erased) (n int) {
	t.Helper()
	state, _ := Load(s.store, id)
	is := State{Access: state.Access}
	for _, b := range Read(s.store, id, 0, 100, 1<<20) {
		e := decodeJSON(t, b)
		if gone.Forget(id, &e) {
			n++
		}
		if text := string(encodeJSON(&e)); strings.Contains(text, "secret") && e.TS <= gone["bob"] || !strings.Contains(text, "hello") && e.User == "alice" && e.Kind == Message {
			t.Errorf("event %d of %s is %s", e.Seq, id.Room, text)
		}
		if gone.Forget(id, &e) {
			t.Errorf("Forget changed event %d of %s twice", e.Seq, id.Room)
		}
		var err error
		if is, err = is.Next(id, &e); err != nil {
			t.Fatal(err)
		}
	}
	if is.Digest != state.Digest {
		t.Errorf("%s has another digest", id.Room)
	}
	return n
}
