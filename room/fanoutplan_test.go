package room

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
)

// fanoutRoom is a room whose inbox updates are inspected instead of delivered.
type fanoutRoom struct {
	*largeRoom
	decoded map[string]Event
}

// newFanoutRoom returns a room of ann (its owner), bea, cid and more members, with one event for each.
func newFanoutRoom(t *testing.T, access Access, more int) fanoutRoom {
	w := fanoutRoom{&largeRoom{fixture: newFixture(), t: t}, map[string]Event{}}
	w.submit("ann", Command{Kind: Create, Access: access})
	w.act("bea", Join, nil)
	w.act("cid", Join, nil)
	for n := range more {
		w.act(fmt.Sprint("user", n), Join, nil)
	}
	return w
}

func (w fanoutRoom) act(user string, kind Kind, d *Detail) uint64 {
	w.t.Helper()
	c := Command{Kind: kind, Detail: d, Rank: Owner}
	if (kind == Message || kind == Edit || kind == Set) && !d.stream().IsOpen() {
		c.Content = "text"
	}
	return w.submit(user, c)
}

func (w fanoutRoom) updates(opts Telling) map[string]*Detail {
	all := map[string]*Detail{}
	commands, _, _ := Tell(w.store, parseJSON, w.id, opts)
	for _, c := range commands {
		if c.Kind == News {
			all[c.User] = c.Detail
		}
	}
	return all
}

// decode is parseJSON with a cache, for tests that read many events repeatedly.
func (w fanoutRoom) decode(b []byte) (e Event, err error) {
	e, ok := w.decoded[string(b)]
	if !ok {
		e, err = parseJSON(b)
		w.decoded[string(b)] = e
	}
	return e, err
}

// planned returns the plan for the events after a seq, as if the room had the given member count.
func (w fanoutRoom) planned(members uint32, after uint64) fanout {
	f, _ := newFanout(readOnlyMemory{w.store}, w.decode, w.id)
	f.state.Members, f.since, f.after = members, after, after
	f.plan(f.state.Head)
	return f
}

// wantPrinted compares values, separated by spaces, with a string.
func wantPrinted(t *testing.T, what any, want string, values ...any) {
	t.Helper()
	if got := strings.TrimSuffix(fmt.Sprintln(values...), "\n"); got != want {
		t.Errorf("%+v: got %s, want %s", what, got, want)
	}
}

func TestWhichEventsUpdateInboxes(t *testing.T) {
	subject := &Detail{Subject: "bea"}
	for _, tc := range []struct {
		event        Event
		small, large bool
	}{
		{Event{Kind: Message}, true, false},
		{Event{Kind: Message, Detail: subject}, true, false},
		{Event{Kind: Message, Detail: &Detail{Mentions: []string{"bea"}}}, true, true},
		{Event{Kind: React, Seq: ownMessagesInterval}, false, true},
		{Event{Kind: React}, false, false},
		{Event{Kind: Pin, Detail: &Detail{Target: 1}}, false, false},
		{Event{Kind: Describe, Detail: subject}, false, false},
		{Event{Kind: Mute, Detail: subject}, false, false},
		{Event{Kind: Kick, Detail: subject}, true, true},
		{Event{Kind: Set, Detail: &Detail{Key: settingTitle}}, true, false},
		{Event{Kind: Set, Detail: &Detail{Key: "topic"}}, false, false},
		{Event{Kind: Create}, true, true}, {Event{Kind: Delete}, true, true},
		{Event{Kind: Join}, true, true}, {Event{Kind: Leave}, true, true},
		{Event{Kind: Edit}, true, true}, {Event{Kind: Recall}, true, true}, {Event{Kind: Expire}, true, true},
	} {
		e := tc.event
		e.Seq = cmp.Or(e.Seq, 7)
		for s, want := range map[*State]bool{
			{Access: Direct}: tc.small, {Access: Group, Members: KeptMembers}: tc.small,
			{Access: Channel, Members: KeptMembers + 1}: tc.large, {Access: Open}: false,
		} {
			if got := s.updatesInboxes(&e); got != want {
				t.Errorf("%v %+v in a %v room of %d: got %v", e.Kind, e.Detail, s.Access, s.Members, got)
			}
		}
	}
}

// Events beyond the batch may be joins or leaves, and large rooms update recent authors at intervals.
func TestFanoutPlanOfLongBacklog(t *testing.T) {
	w := newFanoutRoom(t, Members, 0)
	for seq := 4; seq <= 1010; seq++ {
		w.act(cmp.Or(map[int]string{4: "bea", 450: "cid"}[seq], "ann"), Message, nil)
	}
	for _, tc := range []struct {
		members uint32
		after   uint64
		want    string // since, head, whether all members are recipients, and the other recipients
	}{
		{98, 8, "8 1008 true []"}, {99, 8, "0 1008 true []"},
		{102, 8, "0 1008 true [ann bea cid]"}, {103, 8, "0 1008 false [ann bea cid]"},
		{200, 949, "449 1010 false [ann cid]"}, {200, 950, "450 1010 false [ann]"},
		{200, 1000, "1000 1010 false []"}, {3, 2000, "2000 2000 true []"},
	} {
		f := w.planned(tc.members, tc.after)
		wantPrinted(t, tc, tc.want, f.since, f.head, f.minRole == Member, slices.Sorted(maps.Keys(f.names)))
	}

	// Look reads further back only if the inbox has dropped some of the user's own messages.
	c := Conversation{Room: w.id.Room, Epoch: 1, Head: 3, Read: 3}
	is := Look(w.store, w.decode, w.id, "bea", c)
	wantPrinted(t, "bea's recent messages", "[] 1007", is.Own, is.Unreads())
	c.Own, c.OwnMore, c.OwnUpto = []uint64{9}, 2, 8
	is = Look(w.store, w.decode, w.id, "bea", c)
	wantPrinted(t, "bea's recount", "[4] 0 1006", is.Own, is.OwnMore, is.Unreads())

	// A batch ends early once it has fanoutEvents deleted messages.
	w.act("ann", Recall, &Detail{Target: 4, Upto: 1002})
	last := w.act("ann", Recall, &Detail{Target: 1003})
	w.act("ann", Recall, &Detail{Target: 1004})
	f := w.planned(3, 1010)
	wantPrinted(t, "head and deleted messages", fmt.Sprint(last, fanoutEvents), f.head, len(f.deleted))
	f = w.planned(KeptMembers, 5) // more events follow, so the room may have been large
	wantPrinted(t, "deleted messages of a formerly large room", "1000 5", len(f.deleted), f.deleted[0])
}

func TestFanoutPlanNearSizeThreshold(t *testing.T) {
	w := newFanoutRoom(t, Members, 1)
	w.act("ann", Recall, &Detail{Target: w.act("ann", Message, nil)})
	w.act("dan", Join, nil) // seq 7
	w.act("bea", Leave, nil)
	w.act("ann", Kick, &Detail{Subject: "cid"})
	w.act("ann", Ban, &Detail{Subject: "user0"})
	for members, want := range map[uint32]string{97: "6 true []", 98: "0 true [5]", 101: "6 true []", 102: "6 false []"} {
		f := w.planned(members, 6)
		wantPrinted(t, members, want, f.since, f.minRole == Member, f.deleted)
		wantPrinted(t, members, "[bea cid dan user0]", slices.Sorted(maps.Keys(f.names)))
	}
	seq := w.act("ann", Message, &Detail{Everyone: Moderator})
	for members, want := range map[uint32]Role{CalledMembers: Moderator, CalledMembers + 1: 0} {
		if got := w.planned(members, seq-1).minRole; got != want {
			t.Errorf("a mention of moderators among %d members selects the role %v, want %v", members, got, want)
		}
	}
}

func TestRecipientsInLargeRoom(t *testing.T) {
	w := newFanoutRoom(t, Members, KeptMembers)
	check := func(seq uint64, want string) map[string]*Detail {
		t.Helper()
		all := w.updates(Telling{After: seq - 1, Extended: true})
		wantPrinted(t, fmt.Sprint("recipients from event ", seq), want, slices.Sorted(maps.Keys(all)))
		return all
	}
	bea := []string{"bea"}
	check(w.act("ann", Invite, &Detail{Subject: "eve"}), "[eve]")
	check(w.act("ann", Message, &Detail{Mentions: bea, Sent: 5}), "[]")
	check(w.act("ann", Message, &Detail{Subject: "cid", Mentions: []string{"bea", "eve", "stranger"}}), "[bea]")
	check(w.act("ann", Message, &Detail{Everyone: Admin}), "[ann]")
	plain := w.act("ann", Message, nil)
	check(w.act("ann", Edit, &Detail{Target: plain, Subject: "cid"}), "[]")

	// Only mentioned users get the preview, and only they are alerted.
	joined := w.act("dan", Join, nil)
	w.act("ann", Message, nil)
	seq := w.act("ann", Message, &Detail{Mentions: bea})
	all := check(joined, "[bea dan]")
	wantPrinted(t, "bea's update", fmt.Sprint("text ", []uint64{seq}), all["bea"].Conversation.Last.Text, all["bea"].Conversation.Alerts)
	wantPrinted(t, "dan's update", " true", all["dan"].Conversation.Last.Text, all["dan"].Silent)

	// Erasing a user withdraws the mentions in their messages and in forwards of them.
	own := w.act("cid", Message, &Detail{Mentions: []string{"user1"}})
	w.act("cid", Message, nil)
	forward := w.act("ann", Message, &Detail{Mentions: []string{"user2"}, Forward: &Forward{Room: "other", Seq: 1, User: "cid", TS: 1}})
	all = check(w.act("ann", Recall, &Detail{Target: seq, Upto: forward, Subject: "cid"}), "[cid user1 user2]")
	wantPrinted(t, "withdrawn", fmt.Sprint([]uint64{own, forward}), all["user1"].Conversation.Withdrawn)

	// Expired messages count as read, so their mentions are not listed.
	c := check(w.act("ann", Expire, &Detail{Target: 1, Upto: seq}), "[ann bea]")["bea"].Conversation
	wantPrinted(t, "after retention", fmt.Sprint(seq, " []"), c.Read, c.Withdrawn)

	// Invited users also see the title, and learn of the room's deletion.
	title := w.act("ann", Set, &Detail{Key: settingTitle})
	for _, seq := range []func() uint64{
		func() uint64 {
			return w.act("ann", Recall, &Detail{Target: title, Upto: title, Subject: "ann", Key: settingTitle})
		},
		func() uint64 { return w.act("ann", Delete, nil) },
	} {
		if all := w.updates(Telling{After: seq() - 1}); len(all) != KeptMembers+5 || all["eve"] == nil {
			t.Errorf("%d recipients, and eve gets %+v", len(all), all["eve"])
		}
	}
	c = w.updates(Telling{After: title})["bea"].Conversation
	wantPrinted(t, "a deleted room", "true true true 0", c.Deleted, c.Role == Outsider, c.Access == 0, c.Count)
}

func TestMentionsWithdrawnOutOfOrder(t *testing.T) {
	w := newFanoutRoom(t, Members, 0)
	for range 3 {
		w.act("ann", Message, &Detail{Mentions: []string{"bea"}})
	}
	w.act("ann", Recall, &Detail{Target: 6})
	w.act("ann", Recall, &Detail{Target: 4})
	d := w.updates(Telling{After: 3, Extended: true})["bea"]
	c := d.Conversation
	wantPrinted(t, "bea's update", "[5] [4 6] [4 6] [5] [{5 ann 5}]", c.Mentions, c.Withdrawn, c.Own, c.Alerts, c.Senders)
}

func TestEditsChangeMentionsAndSenders(t *testing.T) {
	w := newFanoutRoom(t, Members, 0)
	seq := w.act("ann", Message, &Detail{Mentions: []string{"bea"}})
	w.act("ann", Edit, &Detail{Target: seq, Mentions: []string{"ann", "cid"}})
	for after, want := range map[uint64]string{3: "[{4 ann 4}]", 4: "[{4 ann 0}]"} {
		all := w.updates(Telling{After: after, Extended: true})
		wantPrinted(t, after, want, all["cid"].Conversation.Senders)
		for user, want := range map[string]string{"ann": "[] []", "bea": "[] [4]", "cid": "[4] []"} {
			wantPrinted(t, user, want, all[user].Conversation.Mentions, all[user].Conversation.Unmentions)
		}
	}
}

func TestAlertCutoffs(t *testing.T) {
	w := newFanoutRoom(t, Members, 0)
	alerted := func(opts Telling) (users []string) {
		for user, d := range w.updates(opts) {
			if !d.Silent {
				users = append(users, user)
			}
		}
		slices.Sort(users)
		return users
	}
	root := w.act("ann", Message, nil)
	wantPrinted(t, "at and before the cutoff", "[bea cid] []", alerted(Telling{Old: w.now}), alerted(Telling{Old: w.now + 1}))
	reply := w.act("ann", Message, &Detail{Thread: root, Stream: &Stream{State: StreamOpen}})
	w.act("ann", Edit, &Detail{Target: reply, Mentions: []string{"cid"}, Stream: &Stream{State: StreamDone}})
	f, _ := newFanout(w.store, parseJSON, w.id)
	f.since, f.after, f.head = 0, root, f.state.Head // earlier messages are collected, but do not alert again
	f.to = map[string]*recipient{"ann": nil, "bea": nil, "cid": nil}
	f.buildUpdates()
	wantPrinted(t, "a streamed reply", "false false true [4]", f.to["ann"].alerted, f.to["bea"].alerted, f.to["cid"].alerted, f.to["ann"].Own)
	seq := w.act("ann", Invite, &Detail{Subject: "eve"})
	wantPrinted(t, "an invitation", "[eve] []", alerted(Telling{After: seq - 1, Invitations: true}), alerted(Telling{After: seq - 1}))
	w.act("eve", Join, nil)
	wantPrinted(t, "an accepted invitation", "[]", alerted(Telling{After: seq - 1, Invitations: true}))
}

func TestUpdatesKeepEarlierSeqsOnlyInNewEpoch(t *testing.T) {
	for _, tc := range []struct {
		more          int
		renewed, keep bool
		want          uint64
	}{{0, true, true, 2}, {0, false, true, 0}, {0, true, false, 0}, {KeptMembers, true, true, 0}} {
		w := newFanoutRoom(t, Members, tc.more)
		if tc.renewed {
			w.store.Set([]byte{tableGroupEpoch}, appendNumber(nil, groupEpochVersion, 1))
		}
		if got := w.updates(Telling{After: 2, KeepEarlier: tc.keep})["cid"].Conversation.OwnUpto; got != tc.want {
			t.Errorf("%+v: OwnUpto is %d", tc, got)
		}
	}
}

func TestUpdatesOmitLongPictures(t *testing.T) {
	w := newFanoutRoom(t, Members, 0)
	for size, want := range map[int]int{PictureBytes: PictureBytes, PictureBytes + 1: 0} {
		w.submit("ann", Command{Kind: Set, Content: strings.Repeat("p", size), Detail: &Detail{Key: settingPicture}})
		if got := len(w.updates(Telling{})["bea"].Conversation.Picture); got != want {
			t.Errorf("a picture of %d bytes arrives with %d, want %d", size, got, want)
		}
	}
}

func TestLookDependsOnMembership(t *testing.T) {
	for _, tc := range []struct {
		access Access
		user   string
		role   Role
		want   string // the message count, the last message, the mentions and the deleted messages
	}{
		{Open, "eve", 0, "2 4 [4] [5]"}, {Open, "bea", Member, "2 4 [4] [5]"},
		{Members, "eve", Outsider, "0 0 [] []"}, {Group, "eve", Outsider, "0 0 [] []"},
	} {
		w := newFanoutRoom(t, tc.access, 0)
		w.act("ann", Message, &Detail{Mentions: []string{tc.user}})
		w.act("ann", Recall, &Detail{Target: w.act("ann", Message, nil)})
		c := Look(w.store, parseJSON, w.id, tc.user, Conversation{})
		if wantPrinted(t, tc, tc.want, c.Count, c.Last.Seq, c.Mentions, c.Own); c.Role != tc.role {
			t.Errorf("%+v: the role is %v", tc, c.Role)
		}
		if late := w.updates(Telling{Late: map[string]uint64{"bea": 0}}); (len(late) == 0) != (tc.access == Open) {
			t.Errorf("%+v: %d retries", tc, len(late))
		}
	}
}

func TestLookOmitsHiddenMessages(t *testing.T) {
	w := newFanoutRoom(t, Group, 0)
	w.act("ann", Message, nil)
	w.act("ann", Message, &Detail{Mentions: []string{"dan"}})
	c := Look(w.store, parseJSON, w.id, "bea", Conversation{Hidden: Hidden{5, 5}})
	wantPrinted(t, "the last visible message", "4", c.Last.Seq)
	w.act("dan", Join, &Detail{Visibility: VisibilityJoined})
	w.act("ann", Edit, &Detail{Target: 4, Mentions: []string{"dan"}})
	c = *w.updates(Telling{})["dan"].Conversation
	wantPrinted(t, "messages below the floor", "0 [] 6 2", c.Last.Seq, c.Mentions, c.Read, c.ReadCount)
	c = *w.updates(Telling{After: 6})["dan"].Conversation
	wantPrinted(t, "the read position after the join's update", "0", c.Read)
}

func TestFanoutOfMissingRoom(t *testing.T) {
	s := newFixture()
	if updates, upto, next := Tell(s.store, parseJSON, s.id, Telling{}); updates != nil || upto != math.MaxUint64 || next != "" {
		t.Errorf("Tell = %v, %d, %q", updates, upto, next)
	}
	c := Look(s.store, parseJSON, s.id, "ann", Conversation{Room: "lobby", Head: 9})
	wantPrinted(t, "Look", "lobby 9", c.Room, c.Head)
}

// Only a direct conversation that a block created is kept out of inboxes.
func TestBlockAfterMessageUpdatesInboxes(t *testing.T) {
	w := fanoutRoom{&largeRoom{fixture: newFixture(), t: t}, map[string]Event{}}
	w.id.Room = DirectID("ann", "bea")
	w.act("ann", Message, &Detail{Sent: 5}) // imported, and so not counted
	w.must(t, Block("acme", "ann", "bea", "block", false))
	wantPrinted(t, "a direct conversation", "2", len(w.updates(Telling{})))

	w = newFanoutRoom(t, Members, 0)
	w.act("ann", Ban, &Detail{Subject: "bea"})
	wantPrinted(t, "another room", "3", len(w.updates(Telling{})))
}

func TestDeletedBetweenIsBounded(t *testing.T) {
	w := newFanoutRoom(t, Members, 0)
	for range 4 {
		w.act("ann", Message, nil)
	}
	w.act("ann", Recall, &Detail{Target: 4, Upto: 7})
	f, _ := newFanout(readOnlyMemory{w.store}, parseJSON, w.id)
	wantPrinted(t, "a range", "[5 6]", f.deletedBetween(4, 6))
	folds := &endlessFolds{Reader: w.store}
	f.Reader = folds
	wantPrinted(t, "many changed messages", fmt.Sprint("[] ", maxRecount), f.deletedBetween(0, 2*maxRecount), folds.read)
}

// endlessFolds answers a scan with twice maxRecount folds of pinned messages.
type endlessFolds struct {
	Reader
	read int
}

func (r *endlessFolds) Scan(from, _ []byte, fn func(key, value []byte) bool) {
	value := (&Fold{Pinned: 1}).append(nil)
	for r.read < 2*maxRecount {
		if r.read++; !fn(from, value) {
			return
		}
	}
}
