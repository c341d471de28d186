package room

import (
	"fmt"
	"math"
	"slices"
	"testing"
)

func staff(first, count int) (users []string) {
	for i := range count {
		users = append(users, fmt.Sprint("u", first+i))
	}
	return users
}

func (r *optionsRoom) add(c Command, users ...string) Ack {
	r.t.Helper()
	c.Kind, c.Rank = Join, Owner
	ack := r.must(users[0], c.JoinOf(users...))
	if err := Check(r.store, r.id); err != nil {
		r.t.Fatal(err)
	}
	return ack
}

func (r *optionsRoom) stored(seq uint64) Event {
	e, _ := loadEvent(r.store, parseJSON, r.id, seq)
	return e
}

func (r *optionsRoom) state() *State {
	s, _ := Load(r.store, r.id)
	return &s
}

func TestMergedJoinSkipsThoseWhoCannotJoin(t *testing.T) {
	r := newOptionsRoom(t)
	r.must("dan", Command{Kind: Message, Content: "hi", Rank: Owner, ClientMsgID: "add"})
	hidden := Command{ClientMsgID: "add", Detail: &Detail{Visibility: VisibilityJoined}}
	ack := r.add(hidden, "bea", "eve", "dan", "fay")
	e := r.stored(ack.Seq)
	if ack.Skipped != "\x00\x02" || e.User != "eve" || !slices.Equal(e.Detail.Users, []string{"eve", "fay"}) {
		t.Fatalf("got the ack %+v and the event %+v", ack, e.Detail)
	}
	want := Standing{Role: Member, Joined: ack.Seq, Floor: ack.Seq}
	if got := r.state().StandingOf(r.store, r.id, "fay"); got != want || r.state().Members != 5 {
		t.Errorf("fay is %+v, want %+v; there are %d members", got, want, r.state().Members)
	}
	for _, retry := range [][]string{{"fay"}, {"eve", "fay"}} {
		if again := r.add(hidden, retry...); !again.Duplicate || again.MsgID != ack.MsgID {
			t.Errorf("the retry for %q gets %+v, want %+v", retry, again, ack)
		}
	}
	if e := r.stored(r.add(Command{}, "bea", "gus").Seq); e.User != "gus" || e.Detail != nil {
		t.Errorf("a single new user gets the event %+v, want an ordinary join", e)
	}
}

func TestMergedJoinRefusals(t *testing.T) {
	r := newOptionsRoom(t)
	join := func(users ...string) Command { return Command{Kind: Join, Rank: Owner, Detail: &Detail{Users: users}} }
	unranked, withText := join("dan", "eve"), join("dan", "eve")
	unranked.Rank, withText.Content = Admin, "hello"
	for name, c := range map[string]struct {
		Command
		user, code string
	}{
		"no backend":     {unranked, "dan", CodeForbidden},
		"text":           {withText, "dan", CodeBadRequest},
		"another author": {join("dan", "eve"), "eve", CodeBadRequest},
		"twice":          {join("dan", "dan"), "dan", CodeBadRequest},
		"invalid name":   {join("dan", "e\x00"), "dan", CodeBadRequest},
		"too many":       {join(staff(0, MergedUsers+1)...), "u0", CodeBadRequest},
		"only members":   {join("bea", "cid"), "bea", CodeAlreadyMember},
	} {
		if got := codeOf(r.try(c.user, c.Command).Refusal); got != c.code || r.state().Head != 3 {
			t.Errorf("%s: got %q, want %q", name, got, c.code)
		}
	}
	system := join("dan", systemUser)
	if system.ID, system.User, system.ClientMsgID = r.id, "dan", "1"; system.Validate() == nil {
		t.Error("a client can add a user of the system")
	}
}

func TestEncryptedGroupGetsSeparateJoins(t *testing.T) {
	r := &optionsRoom{fixture: newFixture(), t: t, id: ID{"acme", "secret"}}
	r.must("ann", Command{Kind: Create, Access: Group, Detail: &Detail{Encrypted: true}})
	if ack := r.add(Command{}, "bea", "cid"); ack.Skipped != "\x01" || r.stored(ack.Seq).Detail != nil {
		t.Errorf("got %+v", ack)
	}
}

// The cleanup of the room checks that a replay gives the same data.
func TestErasureRemovesUserFromMergedJoin(t *testing.T) {
	r := newOptionsRoom(t)
	seq := r.add(Command{}, "dan", "eve", "fay").Seq
	r.must("ann", Command{Kind: Appoint, Detail: &Detail{Subject: "dan", Role: Admin}})
	restored := r.stored(seq)
	purge := Command{Kind: Recall, Detail: &Detail{Target: seq, Subject: "dan"}}
	if code := codeOf(r.try("ann", purge).Refusal); code != CodeNotFound {
		t.Errorf("a moderator's deletion of a user's messages gets %q", code)
	}
	for _, step := range []struct {
		user string
		left []string
	}{{"dan", []string{"eve", "fay"}}, {"fay", []string{"eve"}}, {"eve", nil}} {
		erasures, _ := Erasing(r.store, parseJSON, r.id, step.user, 0)
		for _, x := range erasures {
			r.must(systemUser, Command{Kind: Recall, Rank: Owner, Detail: &x.Detail})
		}
		e := r.stored(seq)
		if !(Erased{step.user: math.MaxInt64}).Forget(r.id, &restored) || restored.Detail.Erased != e.Detail.Erased {
			t.Errorf("without %s, a restore has %+v, and the room %+v", step.user, restored.Detail, e.Detail)
		}
		if e.Redact(); !slices.Equal(e.Joiners(), step.left) || e.User != append(step.left, "")[0] {
			t.Errorf("without %s, readers get %+v, %+v", step.user, e, e.Detail)
		}
		if again, _ := Erasing(r.store, parseJSON, r.id, step.user, 0); len(again) > 0 {
			t.Errorf("%s is left to erase: %+v", step.user, again)
		}
	}
}

func TestSequencedPositionsAscend(t *testing.T) {
	r := newOptionsRoom(t)
	first := r.add(Command{}, staff(0, 50)...).Seq
	r.must("ann", Command{Kind: Message, Content: "soon"})
	r.add(Command{}, staff(50, 50)...)
	r.n += 1000
	late := r.add(Command{}, staff(100, 50)...)
	r.must("ann", Command{Kind: Message, Content: "later"})
	r.must(systemUser, Command{Kind: Recall, Rank: Owner, Detail: &Detail{Target: first, Subject: "u1", Undo: true}})
	var events []Event
	for seq := range r.state().Head {
		e := r.stored(seq + 1)
		e.Redact()
		events = append(events, e)
	}
	var last Event
	var joined []string
	ids := map[string]bool{}
	for _, e := range Sequenced(r.store, parseJSON, r.id, events, 1000) {
		at, before := e.PositionTS(), last.PositionTS()
		if ascends := at > before || at == before && e.Seq > last.Seq; !ascends || ids[e.MsgID] {
			t.Fatalf("%+v follows %+v", e, last)
		}
		if e.Seq > late.Seq && at != e.TS {
			t.Errorf("after a pause, %+v is still ahead of its time", e)
		}
		last, ids[e.MsgID], joined = e, true, append(joined, e.Joiners()...)
	}
	if want := slices.Concat([]string{"bea", "cid", "u0"}, staff(2, 148)); !slices.Equal(joined, want) {
		t.Errorf("the joins are those of %q", joined)
	}
	if n := len(Sequenced(r.store, parseJSON, r.id, events, 10)); n != 53 {
		t.Errorf("got %d events, want those up to the first merged join", n)
	}
}

func TestMergedJoinsReachAllInboxes(t *testing.T) {
	r := newOptionsRoom(t)
	for first := 0; first < 2000; first += MergedUsers {
		r.add(Command{Options: Derived}, staff(first, MergedUsers)...)
	}
	if level := SettingOf(r.store, parseJSON, r.id, SettingNotify); level != NotifyAll {
		t.Errorf("the room has outgrown its notification level: it is %q", level)
	}
	told, rounds := map[string]bool{}, 0
	for how := (Telling{After: 3, Derived: true}); how.After < r.state().Head; {
		updates, upto, next := Tell(r.store, parseJSON, r.id, how)
		for _, c := range updates {
			told[c.User] = true
		}
		if how.From = next; next == "" {
			how.After, rounds = upto, rounds+1
		}
	}
	// The first three members learn that the room has become large.
	if len(told) != 2003 || rounds != 2 {
		t.Errorf("%d inboxes are updated in %d rounds, want 2003 in 2", len(told), rounds)
	}
}
