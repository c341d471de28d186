package room

import (
	"reflect"
	"testing"
)

func TestVisibilityNamesRoundTrip(t *testing.T) {
	for name, want := range map[string]Visibility{"all": VisibilityAll, "joined": VisibilityJoined} {
		if got, err := ParseVisibility(name); got != want || err != nil || want.String() != name {
			t.Errorf("%q is parsed as %d, %v, and printed as %q", name, got, err, want)
		}
	}
	if got := Visibility(3).String(); got != "visibility(3)" {
		t.Errorf("an unknown visibility is printed as %q", got)
	}
}

func TestResolveVisibilityOnlyChangesItsSetting(t *testing.T) {
	for name, c := range map[string]struct {
		kind   Kind
		detail *Detail
		want   Visibility
	}{
		"the setting":     {Set, &Detail{Key: SettingHistory}, VisibilityJoined},
		"another setting": {Set, &Detail{Key: "title"}, 0},
		"no detail":       {Set, nil, 0},
		"a reaction":      {React, &Detail{Key: SettingHistory}, 0},
		"a join":          {Join, &Detail{Visibility: VisibilityAll}, VisibilityAll},
	} {
		command := Command{Kind: c.kind, Content: "joined", Detail: c.detail}
		if has, err := command.ResolveVisibility(); err != nil || has != (c.want != 0) || command.Detail.visibility() != c.want {
			t.Errorf("%s: got %v, %v, and the detail %+v", name, has, err, command.Detail)
		}
	}
}

func TestVisibilityIsValidated(t *testing.T) {
	for d, want := range map[*Detail]string{
		{Key: SettingHistory, Visibility: VisibilityJoined}:     "",
		{Key: SettingHistory, Visibility: VisibilityJoined + 1}: CodeBadRequest,
		{Key: "title", Visibility: VisibilityAll}:               CodeBadRequest,
	} {
		c := Command{ID: ID{"acme", "team"}, User: "ann", ClientMsgID: "1", Kind: Set, Detail: d}
		if r := c.wellFormed(); codeOf(r) != want {
			t.Errorf("%+v: got %v, want %q", d, r, want)
		}
	}
}

func TestChainReaderHasTheHighestFloor(t *testing.T) {
	answer := func(user string, to uint64, subject string) Event {
		return Event{User: user, Detail: &Detail{ReplyTo: to, Subject: subject, Stream: &Stream{}}}
	}
	reply := func(user string, to uint64) Event { return Event{User: user, Detail: &Detail{ReplyTo: to}} }
	events := []Event{{User: "late"}, {User: "early"}, {User: "equal"}, reply("early", 1), answer("bot", 1, "")}
	for range maxChainLength {
		events = append(events, answer("bot", uint64(len(events)), ""))
	}
	r := newStoredRoom("team", State{Access: Group, Rules: Rules{Marked: true}}, events...)
	for user, floor := range map[string]uint64{"early": 2, "equal": 2, "late": 3} {
		r.setStanding(user, Standing{Role: Member, Floor: floor})
	}
	for name, c := range map[string]struct {
		e    Event
		want string
	}{
		"no reply":               {Event{User: "early"}, "early"},
		"a user's reply":         {reply("early", 1), "early"},
		"a bot's answer":         {answer("bot", 1, ""), "late"},
		"a function's answer":    {reply(FunctionUser, 1), "late"},
		"the subject":            {answer("bot", 2, "late"), "late"},
		"a lower floor":          {answer("late", 2, ""), "late"},
		"an equal floor":         {answer("early", 3, ""), "early"},
		"ends at a user's reply": {answer("bot", 4, ""), "early"},
		"a missing message":      {answer("bot", 999, ""), "bot"},
		"the longest chain":      {answer("bot", 3+maxChainLength, ""), "late"},
		"a longer chain":         {answer("bot", 4+maxChainLength, ""), "bot"},
	} {
		if got := r.state.ChainReader(r, r.decode, r.id, c.e); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestBelowUsesTheChangedMessage(t *testing.T) {
	for kind, changes := range map[Kind]bool{Edit: true, React: true, Pin: true, Message: false, Recall: false} {
		e := Event{Seq: 9, Kind: kind, Detail: &Detail{Target: 4}}
		if e.Below(4) || e.Below(5) != changes || e.Below(9) != changes || !e.Below(10) {
			t.Errorf("%v: below 4, 5, 9 and 10: %v, %v, %v, %v", kind, e.Below(4), e.Below(5), e.Below(9), e.Below(10))
		}
	}
	if pending, bare := (Event{Kind: Message}), (Event{Seq: 4, Kind: Edit}); pending.Below(5) || !bare.Below(5) {
		t.Errorf("a pending send: %v; an edit without a detail: %v", pending.Below(5), bare.Below(5))
	}
}

func TestWithholdKeepsOnlyReferences(t *testing.T) {
	for kind, want := range map[Kind]struct{ removed, subject string }{
		Message: {Redacted, ""}, Action: {Redacted, ""}, Edit: {Redacted, ""}, React: {Redacted, "bea"}, Set: {Redacted, "bea"}, Kick: {"", "bea"},
	} {
		kept := Detail{Target: 1, Upto: 2, ReplyTo: 3, Thread: 4, Role: Admin, Until: 5, Undo: true, Sent: 6, Subject: want.subject}
		full := kept
		full.Subject, full.Key, full.Mentions, full.Metadata = "bea", "key", []string{"cid"}, "{}"
		e := Event{Seq: 7, Kind: kind, User: "ann", MsgID: "id", ClientMsgID: "own", Trace: "trace", Salt: "salt", Detail: &full}
		e.Withhold()
		if !reflect.DeepEqual(e, Event{Seq: 7, Kind: kind, User: "ann", MsgID: "id", ClientMsgID: "id", Removed: want.removed, Detail: &kept}) {
			t.Errorf("%v: got %+v with %+v", kind, e, e.Detail)
		}
	}
	for _, e := range []Event{{Kind: Join, Type: "note"}, {Kind: Join, Content: "hi"}, {Kind: Join, Removed: "hash"}} {
		if e.Withhold(); e != (Event{Kind: Join, Removed: Redacted}) {
			t.Errorf("a join with text became %+v", e)
		}
	}
}

func TestHideBelowKeepsOnlyTheSeq(t *testing.T) {
	event := func(seq uint64, kind Kind, d Detail) Event {
		return Event{Seq: seq, Kind: kind, User: "ann", Content: "x", TS: 7, MsgID: "id", Uncounted: 2, Detail: &d}
	}
	for _, c := range []struct{ e, want Event }{
		{event(4, Kick, Detail{Subject: "bea"}), Event{Seq: 4, Removed: Redacted}},
		{event(1, Create, Detail{Encrypted: true}), Event{Seq: 1, Removed: Redacted, Detail: &Detail{Encrypted: true}}},
		{event(5, Join, Detail{}), event(5, Join, Detail{})},
		{event(6, Edit, Detail{Target: 4}), Event{
			Seq: 6, Kind: Edit, TS: 7, MsgID: "id", ClientMsgID: "id", Uncounted: 2, Removed: Redacted,
			Detail: &Detail{Target: 4},
		}},
	} {
		if c.e.HideBelow(5); !reflect.DeepEqual(c.e, c.want) {
			t.Errorf("got %+v, want %+v", c.e, c.want)
		}
	}
}

func TestFloorBindsOnlyUsers(t *testing.T) {
	for name, c := range map[string]struct {
		seq     uint64
		command Command
		want    bool
	}{
		"below": {4, Command{Rank: Admin}, true}, "at the floor": {5, Command{}, false}, "no reference": {0, Command{}, false},
		"a backend": {4, Command{Rank: Owner}, false}, "the end of a stream": {4, Command{Detail: &Detail{Stream: &Stream{State: StreamDone}}}, false},
	} {
		if me := (actor{Standing: Standing{Floor: 5}, Command: &c.command}); me.belowFloor(c.seq) != c.want {
			t.Errorf("%s: want %v", name, c.want)
		}
	}
}

func TestMayConverseAndSilences(t *testing.T) {
	const now = 100
	marked := func(a Access, read Role) State {
		return State{Access: a, Rules: Rules{Marked: true, Least: [ruledKinds]Role{Reading: read}}}
	}
	open, dm := marked(Open, 0), DirectID("ann", "bea")
	for name, c := range map[string]struct {
		room          string
		state         State
		is            Standing
		may, silenced bool
	}{
		"outsider":        {"team", open, Standing{Role: Outsider}, true, false},
		"banned":          {"team", open, Standing{Role: Banned}, false, true},
		"muted":           {"team", open, Standing{Role: Member, Muted: now + 1}, false, true},
		"no longer muted": {"team", open, Standing{Role: Member, Muted: now}, true, false},
		"muted moderator": {"team", open, Standing{Role: Moderator, Muted: now + 1}, true, false},
		"may only read":   {"team", marked(Channel, 0), Standing{Role: Member}, false, false},
		"may only send":   {"team", marked(Open, Member), Standing{Role: Outsider}, false, false},
		"party":           {dm, marked(Direct, 0), Standing{Role: Outsider}, true, false},
		"banned party":    {dm, marked(Direct, 0), Standing{Role: Banned}, false, true},
		"no party":        {DirectID("bea", "cid"), marked(Direct, 0), Standing{Role: Outsider}, false, false},
	} {
		r := newStoredRoom(c.room, c.state, Event{Kind: Create})
		r.setStanding("ann", c.is)
		if may, silenced := MayConverse(r, r.id, "ann", now), r.state.Silences(r, r.id, "ann", now); may != c.may || silenced != c.silenced {
			t.Errorf("%s: may converse: %v, is silenced: %v", name, may, silenced)
		}
	}
	if MayConverse(newMemory(), ID{"acme", "missing"}, "ann", now) {
		t.Error("a user may converse in a missing room")
	}
	reads := &countingReads{memory: newMemory()}
	if open.Silences(reads, ID{}, "", now) || new(State).Silences(reads, ID{}, "ann", now) || reads.gets != 0 {
		t.Errorf("a backend or an unmarked room is silenced, or costs %d reads", reads.gets)
	}
}
