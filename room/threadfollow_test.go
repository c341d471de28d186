package room

import (
	"strings"
	"testing"
)

func (r *threadRoom) expectFollower(root uint64, user string, want follower) {
	r.tb.Helper()
	if got := loadFollower(r.store, r.id, root, user); got != want {
		r.tb.Errorf("%s in thread %d: got %+v, want %+v", user, root, got, want)
	}
}

func TestDirectPartiesFollowFromTheFirstReply(t *testing.T) {
	r := newThreadRoom(t, Open)
	r.id.Room = DirectID("ann", "bob")
	root := r.apply(Command{ID: r.id, User: "ann", Kind: Message}).Seq
	reply := r.reply("ann", root)
	r.expectFollower(root, "ann", follower{root, reply, true})
	r.expectFollower(root, "bob", follower{root, reply - 1, true})
	r.do("ann", Ban, &Detail{Subject: "bob"})
	r.expectFollower(root, "bob", follower{root, reply - 1, true})
}

func TestEarlierParticipantsFollowFromTheFirstReply(t *testing.T) {
	r := newThreadRoom(t, Members, "bob", "cat", "dan", "eve", "fay")
	root := r.do("ann", Message, &Detail{Mentions: []string{"bob"}})
	r.do("ann", Edit, &Detail{Target: root, Mentions: []string{"cat", "gil"}})
	r.do("dan", Recall, &Detail{Target: r.do("dan", Message, &Detail{Thread: root, Sent: 1})})
	imported := r.do("eve", Message, &Detail{Thread: root, Sent: 1})
	r.do("gil", Join, nil)
	r.expectFollower(root, "cat", follower{})
	reply := r.reply("fay", root)
	for user, want := range map[string]follower{
		"ann": {root, reply - 1, true}, "cat": {root, reply - 1, true}, "eve": {imported, reply - 1, true}, "fay": {reply, reply, true},
		"bob": {}, "dan": {}, "gil": {}, // no longer mentioned, deleted the reply, joined later
	} {
		r.expectFollower(root, user, want)
	}
}

func TestWhoFollowsInAnOpenRoom(t *testing.T) {
	r := newRepliedRoom(t, Open)
	root := r.do("bob", Message, &Detail{Mentions: []string{"dan", "eve"}})
	r.do("bob", Leave, nil)
	r.do("dan", Join, nil)
	reply := r.reply("cat", root)
	r.expectFollower(root, "bob", follower{})                      // left after the root
	r.expectFollower(root, "dan", follower{root, reply - 1, true}) // could read the root before joining
	r.expectFollower(root, "eve", follower{})                      // no member

	again := r.reply("bob", root)
	r.reply("bob", 4)
	if got, want := loadThreadUser(r.store, r.id, "bob"), (threadUser{left: root + 1, first: again}); got != want {
		t.Errorf("after bob's return: got %+v, want %+v", got, want)
	}
	got := r.try(Command{ID: r.id, User: "ann", Kind: FollowThread, Detail: &Detail{Target: reply}}).Refusal
	if codeOf(got) != CodeBadRequest {
		t.Errorf("following a reply: got %v", got)
	}
}

func TestEventsThatUpdateThreads(t *testing.T) {
	r := newRepliedRoom(t, Open)
	left := r.do("bob", Leave, nil)
	s, _ := Load(r.store, r.id)
	for i, test := range []struct {
		Event
		want bool
	}{
		{Event{Kind: Message, Salt: "s", Detail: &Detail{Thread: 4}}, true},
		{Event{Kind: Message, Salt: "s"}, false},
		{Event{Kind: Message, Salt: "s", Detail: &Detail{ReplyTo: 4}}, false},
		{Event{Kind: Message, Detail: &Detail{Thread: 4}}, false},
		{Event{Kind: Message, Salt: "s", Detail: &Detail{Thread: 4, Sent: 1}}, false},
		{Event{Kind: Recall}, true},
		{Event{Kind: React}, false},
		{Event{Kind: Leave, Seq: left, User: "bob"}, true},
		{Event{Kind: Leave, Seq: left, User: "cat"}, false},
		{Event{Kind: Ban, Seq: left, Detail: &Detail{Subject: "bob"}}, true},
		{Event{Kind: Ban, Seq: left, Detail: &Detail{Subject: "bob", Undo: true}}, false},
	} {
		if got := s.updatesThreads(r.store, r.id, &test.Event); got != test.want {
			t.Errorf("case %d, %v: got %v", i, test.Kind, got)
		}
	}
	if s.updatesThreads(r.store, ID{"acme", "other"}, &Event{Kind: Recall}) {
		t.Error("a recall updates threads in a room without followers")
	}
}

func TestUsersWithAnInboxForThreads(t *testing.T) {
	id := strings.Repeat("a", 26)
	for user, want := range map[string]bool{"ann": true, "guest-ann": true, "agent-" + id: true, "guest-" + id: false, eraser: false} {
		if hasInbox(user) != want {
			t.Errorf("%s: want %v", user, want)
		}
	}
}
