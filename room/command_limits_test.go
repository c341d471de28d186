package room

import (
	"fmt"
	"strings"
	"testing"
)

func TestCommandFieldRules(t *testing.T) {
	const bad, hash = CodeBadRequest, "0123456789abcdef"
	long := func(n int) string { return strings.Repeat("x", n) }
	room, kept := &Conversation{Room: "r"}, Marked(OpenedMark, hash, "")
	mark := &Detail{Conversation: room, Key: "read"}
	for i, c := range []struct {
		Command
		want string
	}{
		{Command{Kind: Message, Detail: &Detail{}}, bad},
		{Command{Kind: Message, Rank: Owner + 1}, bad},
		{Command{Kind: Message, Access: Inbox}, ""},
		{Command{Kind: Message, Type: "a\x7f"}, bad},
		{Command{Kind: Message, Type: "a\u009f"}, bad},
		{Command{Kind: Message, Type: " ~\u00a0\ufffd"}, ""},
		{Command{Kind: Message, Content: Marked(OpenedMark, hash, "\xff")}, bad},
		{Command{Kind: Message, Content: Marked(SealedMark, hash, "\xff")}, ""},
		{Command{Kind: Message, Detail: &Detail{TTL: LongestTTL, Sent: maxTS, Everyone: Owner, Here: true}}, ""},
		{Command{Kind: Message, Detail: &Detail{TTL: LongestTTL + 1}}, bad},
		{Command{Kind: Message, Detail: &Detail{Sent: maxTS + 1}}, bad},
		{Command{Kind: Message, Detail: &Detail{Everyone: Owner + 1}}, bad},
		{Command{Kind: Message, Detail: &Detail{Here: true}}, bad},
		{Command{Kind: Message, Detail: &Detail{Mentions: []string{""}}}, bad},
		{Command{Kind: Message, Detail: &Detail{Mentions: []string{"a", "a"}}}, bad},
		{Command{Kind: Message, Detail: &Detail{Subject: "a", Forward: &Forward{Room: "r", Seq: 1, User: "b", TS: 1}}}, ""},
		{Command{Kind: Edit, Rank: Admin, Detail: &Detail{Target: 1, Subject: "a"}}, CodeForbidden},
		{Command{Kind: Kick, Detail: &Detail{Subject: long(NameBytes)}}, ""},
		{Command{Kind: Kick, Detail: &Detail{Subject: long(NameBytes + 1)}}, bad},
		{Command{Kind: Kick, Type: "a", Detail: &Detail{Subject: "a"}}, bad},
		{Command{Kind: React, Detail: &Detail{Target: 1, Key: long(KeyBytes)}}, ""},
		{Command{Kind: React, Detail: &Detail{Target: 1, Key: long(KeyBytes + 1)}}, bad},
		{Command{Kind: Leave, Rank: Owner, Detail: &Detail{Subject: "a"}}, bad},
		{Command{Kind: Leave, Rank: Owner, Content: "bye", Detail: &Detail{Subject: "u"}}, bad},
		{Command{Kind: Leave, Content: "bye", Detail: &Detail{Sent: 1}}, ""},
		{Command{Kind: Set, Detail: &Detail{Key: "topic", Sent: 1}}, ""},
		{Command{Kind: Describe, Detail: &Detail{Subject: "u", Sent: 1}}, ""},
		{Command{Kind: Delete, Detail: &Detail{Sent: 1}}, bad},
		{Command{Kind: Later, Detail: &Detail{Until: 1, Conversation: &Conversation{Room: "r", Head: 1}}}, bad},
		{Command{Kind: Mark, Detail: &Detail{Conversation: &Conversation{}, Key: "read"}}, bad},
		{Command{Kind: Mark, Detail: mark, ClientMsgID: "\n"}, bad},

		// Only a replay has events without their texts.
		{Command{Kind: Later, removed: hash}, ""},
		{Command{Kind: Later}, bad},
		{Command{Kind: React, removed: hash, Detail: &Detail{Target: 1, Sent: 1}}, ""},
		{Command{Kind: React, removed: hash, Detail: &Detail{Key: "k"}}, bad},
		{Command{Kind: React, Detail: &Detail{Target: 1}}, bad},
		{Command{Kind: Kick, removed: hash, Detail: &Detail{Target: 1}}, bad},
		{Command{Kind: Set, removed: hash, Detail: &Detail{Key: "k", Undo: true, Sent: 1}}, ""},
		{Command{Kind: Set, removed: hash, Detail: &Detail{Undo: true}}, bad},
		{Command{Kind: Set, Detail: &Detail{Key: "k", Undo: true}}, bad},
		{Command{Kind: Kick, removed: hash, Detail: &Detail{Key: "k", Undo: true}}, bad},
		{Command{Kind: Mark, Detail: mark, replay: true, Content: kept}, ""},
		{Command{Kind: Mark, Detail: mark, Content: kept}, bad},
		{Command{Kind: Mark, Detail: mark, replay: true, Content: kept + "x"}, bad},
		{Command{Kind: Mark, Detail: mark, replay: true, Content: Marked(SealedMark, hash, "")}, bad},
		{Command{Kind: Pin, Detail: &Detail{Target: 1}, replay: true, removed: hash, Content: kept}, bad},
	} {
		c.ID, c.User, c.ClientMsgID = ID{"a", "r"}, "u", "1"+c.ClientMsgID
		if r := c.wellFormed(); codeOf(r) != c.want {
			t.Errorf("case %d, %v: %v, want %q", i, c.Kind, r, c.want)
		}
	}
}

func TestValidateNormalizesNamesInDetails(t *testing.T) {
	for name, want := range map[string]string{"\u00e9": "", "e\u0301": CodeBadRequest} {
		for kind, d := range map[Kind]*Detail{
			Kick: {Subject: name}, React: {Target: 1, Key: name}, Message: {Mentions: []string{name}}, Mark: {Key: "read", Conversation: &Conversation{Room: name}},
		} {
			c := Command{ID: ID{"a", "r"}, User: "u", ClientMsgID: "1", Kind: kind, Detail: d}
			if err := c.Validate(); refusalCodeOfError(err) != want {
				t.Errorf("%v with %+q: %v", kind, name, err)
			}
		}
	}
}

func TestNamesOfKindsRolesAndRoomTypes(t *testing.T) {
	got := fmt.Sprint(Reseal, Reseal+1, kinds, Role(0), Owner, Owner+1, Access(0), Inbox, Inbox+1)
	if want := "reseal kind(139) kind(29) role(0) owner role(8) access(0) inbox access(8)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	for name, want := range map[string]bool{"set": true, "news": false, "create": false, "": false} {
		if _, ok := parseKind(name); ok != want {
			t.Errorf("parseKind(%q) = %v", name, ok)
		}
	}
}

func TestDecodeCommandNamesTheDamage(t *testing.T) {
	whole := Command{ID: ID{"a", "r"}, Kind: Message, Rank: Owner}.Append(nil)
	const flags = tracedFrom + TraceBytes + rankBytes - 1
	damaged := map[string]string{
		string(whole[:flags]) + "\x02" + string(whole[flags+1:]): "invalid consumer flags 2",
		string(whole) + "\x01\x00":                               "cannot decode the command's detail",
		"\x07" + string(whole):                                   "wrong command format",
		"\x07" + string(whole[:flags]):                           "truncated",
		"\x07\x07" + string(whole):                               "no version",
		"\x07\x0a" + string(whole):                               "no version",
	}
	for n := 1; n < len(whole); n++ {
		damaged[string(whole[:n])] = "truncated"
	}
	for b, want := range damaged {
		if _, err := DecodeCommand([]byte(b)); refusalCodeOfError(err) != CodeBadRequest || !strings.Contains(err.Error(), want) {
			t.Errorf("%x: %v, want %q", b, err, want)
		}
	}
}

func TestStateCheckAndCanonicalEncoding(t *testing.T) {
	valid := State{Access: Inbox, Head: 2, TS: maxTS, Members: 2, Rules: Rules{Cut: 2, Uncounted: 2}}
	if err := valid.Check(); err != nil {
		t.Error(err)
	}
	for i, change := range []func(*State){
		func(s *State) { s.Access = 0 }, func(s *State) { s.Access++ }, func(s *State) { s.TS++ }, func(s *State) { s.TS = -1 },
		func(s *State) { s.Cut++ }, func(s *State) { s.Members = 2*MergedUsers + 1 }, func(s *State) { s.Uncounted++ },
	} {
		s := valid
		if change(&s); s.Check() == nil {
			t.Errorf("case %d: %+v is valid", i, s)
		}
	}
	for version, s := range map[byte]State{stateVersion: {}, stayVersion: {Stay: 1}, rulesVersion: {Rules: Rules{Pins: 1}}, cutVersion: {Rules: Rules{Cut: 1}}, hidesVersion: {Stay: 2, Rules: Rules{HidesHistory: true}}} {
		s.Access, s.Head = Open, 1
		b := s.Append(nil)
		if got, err := DecodeState(b); b[0] != version || got != s || err != nil {
			t.Errorf("format %d: %x decodes to %+v, %v", version, b, got, err)
		}
		for _, damaged := range [][]byte{append(b, byte(ruledKinds), byte(Owner)), b[:stateBytes-1], b[:len(b)-1]} {
			if _, err := DecodeState(damaged); refusalCodeOfError(err) != CodeInternal {
				t.Errorf("%x: %v", damaged, err)
			}
		}
	}
}
