package room

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// optionsRoom is a group of ann (its owner), bea and cid, who joined in this order.
type optionsRoom struct {
	*fixture
	t  *testing.T
	id ID
	n  int
}

func newOptionsRoom(t *testing.T) *optionsRoom {
	r := &optionsRoom{fixture: newFixture(), t: t, id: ID{"acme", "team"}}
	r.must("ann", Command{Kind: Create, Access: Group})
	r.must("bea", Command{Kind: Join, Rank: Owner})
	r.must("cid", Command{Kind: Join, Rank: Owner})
	t.Cleanup(func() {
		if !t.Failed() && !r.rewritten() {
			checkReplay(t, r.store, r.id)
		}
	})
	return r
}

// rewritten reports whether the room has a receipt that a rebuilt room would not have.
func (r *optionsRoom) rewritten() bool {
	receipt, ok := (&facts{r.machine, r.store, &cached{id: r.id, recent: recent{floor: lastReceipt(r.store, r.id)}}}).Receipt("ann", "masked")
	return ok && receipt.Payload == anyPayload
}

func (r *optionsRoom) try(user string, c Command) Result {
	r.n++
	c.ID, c.User = r.id, user
	if c.ClientMsgID == "" {
		c.ClientMsgID = fmt.Sprint("m", r.n)
	}
	result := r.machine.Apply(r.store, int64(r.n), [][]byte{c.Append(nil)})[0].(Result)
	r.machine.Take()
	return result
}

func (r *optionsRoom) must(user string, c Command) Ack {
	r.t.Helper()
	result := r.try(user, c)
	if result.Refusal != nil {
		r.t.Fatalf("%v of %s: %v", c.Kind, user, result.Refusal)
	}
	return result.Ack
}

func (r *optionsRoom) message(seq uint64) Said {
	folded, _, _ := History(r.store, parseJSON, r.id, Range{After: seq - 1, Before: seq + 1, Limit: 1})
	return folded[0]
}

func (r *optionsRoom) owners() (users []string) {
	for _, p := range People(r.store, r.id, "", 10) {
		if p.Role == Owner {
			users = append(users, p.User)
		}
	}
	return users
}

func TestIneffectivePermissionsAreRefused(t *testing.T) {
	r := newOptionsRoom(t)
	for _, kind := range []string{"action", "edit", "leave"} {
		set := Command{Kind: Set, Content: "admin", Detail: &Detail{Key: settingNeeds + kind}}
		r.must("ann", set) // as in the log of an older release
		set.Options = Derived
		if refusal := r.try("ann", set).Refusal; refusal == nil || refusal.Code != CodeBadRequest {
			t.Errorf("needs.%s: got %v, want %s", kind, refusal, CodeBadRequest)
		}
		set.Content = ""
		r.must("ann", set)
	}
}

func TestEditKeepsMentions(t *testing.T) {
	r := newOptionsRoom(t)
	seq := r.must("bea", Command{Kind: Message, Content: "plese", Detail: &Detail{Mentions: []string{"cid"}, Everyone: Member}}).Seq
	r.must("ann", Command{Kind: Set, Content: "admin", Detail: &Detail{Key: settingNeeds + "everyone"}})
	keep := Command{Kind: Edit, ClientMsgID: "typo", Content: "please", Options: KeepMentions, Detail: &Detail{Target: seq}}
	first := r.must("bea", keep)
	if d := r.message(seq).Detail; !slices.Equal(d.Mentions, []string{"cid"}) || d.Everyone != Member {
		t.Errorf("the edit left the mentions %+v", d)
	}

	r.must("bea", Command{Kind: Edit, Content: "never mind", Detail: &Detail{Target: seq}})
	if again := r.must("bea", keep); !again.Duplicate || again.Seq != first.Seq {
		t.Errorf("a retry after the mentions changed got %+v, want the ack %+v", again, first)
	}
	keep.ClientMsgID = ""
	r.must("bea", keep)
	if d := r.message(seq).Detail; d.hasMentions() {
		t.Errorf("an edit brought back the cleared mentions %+v", d)
	}
}

func TestReactionSpellingsMerge(t *testing.T) {
	for _, forms := range [][2]string{
		{"\u2764\ufe0f", "\u2764"}, {"\u263a", "\u263a\ufe0e"}, {"1\u20e3", "1\ufe0f\u20e3"}, {"\U0001f3f3\ufe0f\u200d\U0001f308", "\U0001f3f3\u200d\U0001f308"},
	} {
		r := newOptionsRoom(t)
		seq := r.must("ann", Command{Kind: Message, Content: "done"}).Seq
		react := func(id, key string, undo bool) Command {
			return Command{Kind: React, ClientMsgID: id, Options: MergeReaction, Detail: &Detail{Target: seq, Key: key, Undo: undo}}
		}
		r.must("ann", react("", forms[0], false))
		r.must("bea", react("like", forms[1], false))
		if got := r.message(seq).Reactions; !slices.Equal(got, []Reaction{{forms[0], 2}}) {
			t.Errorf("%+q: counted as %+v", forms, got)
		}
		if code := codeOf(r.try("ann", react("", forms[1], false)).Refusal); code != CodeExists {
			t.Errorf("%+q: reacting in both forms gave %q", forms, code)
		}
		r.must("ann", react("", forms[1], true))
		r.must("bea", react("", forms[0], true))
		if !r.must("bea", react("like", forms[1], false)).Duplicate || len(r.message(seq).Reactions) > 0 {
			t.Errorf("%+q: a retry took effect again, or an undo did not", forms)
		}
	}
	if SameReaction("\U0001f44d", "\U0001f44d\U0001f3fd") {
		t.Error("skin tones are merged")
	}
}

func TestLastOwnerGetsSuccessor(t *testing.T) {
	on := func(k Kind, role Role) Command {
		return Command{Kind: k, Rank: Owner, Options: AppointSuccessor, Detail: &Detail{Subject: "ann", Role: role}}
	}
	leave := Command{Kind: Leave, Options: AppointSuccessor}
	for name, c := range map[string]struct {
		cidRole Role
		command Command
		want    []string
	}{
		"leaves":                {Member, leave, []string{"bea"}},
		"highest role first":    {Moderator, leave, []string{"cid"}},
		"another owner is left": {Owner, leave, []string{"cid"}},
		"steps down":            {Member, on(Appoint, Admin), []string{"bea"}},
		"is removed":            {Member, on(Kick, 0), []string{"bea"}},
		"is banned":             {Member, on(Ban, 0), []string{"bea"}},
		"stays owner":           {Member, on(Appoint, Owner), []string{"ann"}},
		"older rules":           {Member, Command{Kind: Leave}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			r := newOptionsRoom(t)
			r.must("ann", Command{Kind: Appoint, Detail: &Detail{Subject: "cid", Role: c.cidRole}})
			if ack := r.must("ann", c.command); ack.Seq != 5 {
				t.Errorf("the ack has seq %d, want that of the command's own event, 5", ack.Seq)
			}
			if got := r.owners(); !slices.Equal(got, c.want) {
				t.Errorf("the owners are %q, want %q", got, c.want)
			}
		})
	}
}

func TestRetryIgnoresFilterChanges(t *testing.T) {
	r := newOptionsRoom(t)
	send := func(id, text string, o Options) Result {
		return r.try("ann", Command{Kind: Message, ClientMsgID: id, Content: text, Options: o})
	}
	plain, masked := send("plain", "darn", 0), send("masked", "****", Rewritten)
	for name, c := range map[string]struct{ got, first Result }{
		"rejected now":     {send("plain", "", RetryOnly), plain},
		"masked now":       {send("plain", "****", Rewritten), plain},
		"no longer masked": {send("masked", "darn", 0), masked},
	} {
		if !c.got.Ack.Duplicate || c.got.Ack.Seq != c.first.Ack.Seq {
			t.Errorf("%s: got %+v, want the ack %+v", name, c.got, c.first.Ack)
		}
	}
	if code := codeOf(send("plain", "other", 0).Refusal); code != CodeConflict {
		t.Errorf("another text under the same ID gave %q", code)
	}
	if code := codeOf(send("new", "", RetryOnly).Refusal); code != CodeNotFound {
		t.Errorf("a lookup of an unused ID gave %q", code)
	}
}

func TestOptionsEncoding(t *testing.T) {
	const trace = "0123456789abcdef"
	c := Command{ID: ID{"acme", "team"}, User: "ann", ClientMsgID: "1", Kind: Message, Trace: trace, Consumers: "bots", Options: Rewritten}
	b := c.Append(nil)
	if got, err := DecodeCommand(b); err != nil || got != c || !UsesOptions(b) || !UsesConsumers(b) || string(Trace(b)) != trace {
		t.Errorf("decoded %+v, %v", got, err)
	}
	for _, bad := range [][]byte{{optionsVersion}, append([]byte{optionsVersion, 0}, b[2:]...), append([]byte{optionsVersion, 1}, b...)} {
		if _, r := decodeCommand(bad); codeOf(r) != CodeBadRequest {
			t.Errorf("%x: %v, want bad_request", bad, r)
		}
	}
	if c.Options = Alerting; codeOf(c.checkSupported()) != CodeNewerFormat {
		t.Error("an unknown option is not reported as a newer format")
	}
}

// More messages are deleted than an inbox lists, in random order.
func TestUnreadAfterManyDeletions(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	u := newUnread(t, random, "room0")
	k := u.rooms[0]
	u.submit(k, Command{ID: k.id, User: "user1", ClientMsgID: "join", Kind: Join})
	for i := range 3 * OwnKept {
		u.submit(k, Command{ID: k.id, User: "user0", ClientMsgID: fmt.Sprint("m", i), Kind: Message, Content: "spam"})
	}
	for n, i := range random.Perm(3 * OwnKept) {
		u.submit(k, Command{ID: k.id, User: "user0", ClientMsgID: fmt.Sprint("r", i), Kind: Recall, Detail: &Detail{Target: uint64(3 + i)}})
		if n%50 == 49 {
			u.check(1, n)
		}
	}
}
