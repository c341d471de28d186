package mesh_test

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/wire"
)

// uuidOf returns a user ID of realistic length.
func uuidOf(n int) string { return fmt.Sprintf("%08x-1b2c-4d3e-8f40-5a6b7c8d9e0f", n) }

func createGroupOf(t *testing.T, server *client.Client, name string, members int) {
	say(t, server, client.Message{Room: name, Kind: client.KindCreate, Access: client.AccessGroup, ActAs: uuidOf(0)})
	sayMany(t, server, members-1, func(i int) client.Message {
		return client.Message{Room: name, Kind: client.KindJoin, ActAs: uuidOf(i + 1)}
	})
}

func storedInboxHead(t *testing.T, c *client.Client, user string) uint64 {
	page, err := c.History(t.Context(), client.InboxRoom(user), 0, 1, client.Linearizable(), client.Derived())
	ok(t, err)
	return page.Head
}

func expectList(t *testing.T, what string, got []client.Conversation, want ...string) {
	t.Helper()
	var all []string
	for _, c := range got {
		all = append(all, fmt.Sprintf("%s %d", cmp.Or(c.Title, c.Room), c.Unread)+map[bool]string{true: " stale"}[c.Stale])
	}
	if slices.Sort(all); !slices.Equal(all, want) {
		t.Errorf("%s: got %q, want %q", what, all, want)
	}
}

func TestMessagesWriteNoInbox(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, server := newRulesWorld(t, nil)
		user, direct := uuidOf(1), client.DirectRoom(uuidOf(0), uuidOf(1))
		createGroupOf(t, server, "small", 20)
		createGroupOf(t, server, "large", 150)
		say(t, server, client.Message{Room: direct, Content: "first", ActAs: uuidOf(0)})
		device := w.connect(user, 0)
		live := watchLive(t.Context(), device, user)
		time.Sleep(listsSettle)
		before := storedInboxHead(t, server, user)
		for _, name := range []string{direct, "small", "large", "small"} {
			say(t, server, client.Message{Room: name, Content: "hello", ActAs: uuidOf(0)})
			time.Sleep(time.Second)
		}
		expectList(t, "the live list", live.entries(), direct+" 2", "large 1", "small 2")
		list, badge := pagedList(t, device, user, 1, client.Derived())
		if len(list) != 3 || list[0].Room != "small" || list[1].Room != "large" || badge != 5 {
			t.Errorf("the pages have the badge %d and %+v", badge, list)
		}
		if after := storedInboxHead(t, server, user); after != before {
			t.Errorf("the inbox has grown from %d to %d events", before, after)
		}

		device.Suspend()
		say(t, server, client.Message{Room: "large", Content: "meanwhile", ActAs: uuidOf(0)})
		say(t, server, client.Message{Room: "small", Kind: client.KindDelete})
		time.Sleep(listsSettle)
		updates := live.received()
		device.Resume()
		time.Sleep(listsSettle)
		if expectList(t, "after a reconnect", live.entries(), direct+" 2", "large 2"); live.received() != updates+2 {
			t.Errorf("a reconnect brought %d updates, want only the 2 changes", live.received()-updates)
		}
	})
}

func TestReceiptsOfAThousandMembers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, server := newRulesWorld(t, nil)
		createGroupOf(t, server, "plant", 1000)
		last, err := server.Said(t.Context(), "plant", say(t, server, client.Message{Room: "plant", Content: "hello"}))
		ok(t, err)
		_, err = server.Read(t.Context(), uuidOf(700), last)
		ok(t, err)
		readers, err := server.Readers(t.Context(), "plant")
		if err != nil || len(readers) != 1000 || readers[700] != (client.Reader{User: uuidOf(700), Read: last.Seq, Delivered: last.Seq}) || readers[701].Read == last.Seq {
			t.Errorf("got %d readers, %v", len(readers), err)
		}
		say(t, server, client.Message{Room: "plant", Kind: client.KindJoin, ActAs: "one more"})
		if _, err := server.Readers(t.Context(), "plant"); wire.Code(err) != wire.CodeTooMany {
			t.Errorf("with 1,001 members: %v", err)
		}
	})
}

func TestUnreachableRoomIsStale(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "fra", "fra", "sin")
		w.survive = geo.SurviveNode
		for _, p := range w.peers {
			w.start(p.ID)
		}
		t.Cleanup(w.stopAll)
		time.Sleep(10 * time.Second)
		user, server, host := w.keptIn("fra"), w.connect(stewardName, 0), w.connect("host", 3)
		devices := map[*client.Client]*listView{}
		for node := range 3 { // one of them has a learner of the distant group
			device := w.connect(user, node)
			devices[device] = watchLive(t.Context(), device, user)
		}
		expect := func(when string, want ...string) {
			for device, live := range devices {
				list, _ := pagedList(t, device, user, 0, client.Derived())
				expectList(t, "a page "+when, list, want...)
				expectList(t, "the live list "+when, live.entries(), want...)
			}
		}
		for name, title := range map[string]string{"~fra/team": "Near", "~sin/team": "Far"} {
			createGroup(t, server, host, name, user)
			say(t, host, client.Message{Room: name, Kind: client.KindSet, Content: title, Detail: &client.Detail{Key: "title"}})
			time.Sleep(listsSettle)
			w.say(host, name, "before", 2)
		}
		time.Sleep(listsSettle)
		w.net.Cut([]string{w.host("sin-1")}, []string{w.host("fra-1"), w.host("fra-2"), w.host("fra-3")})
		w.say(server, "~fra/team", "during", 1)
		w.say(host, "~sin/team", "during", 3)
		time.Sleep(30 * time.Second)
		expect("during the cut", "Far 2 stale", "Near 3")
		w.net.Heal()
		time.Sleep(time.Minute)
		expect("afterwards", "Far 5", "Near 3")
	})
}

// A recovery loses messages that one user has read, and another user's only conversation.
func TestListsAfterRecovery(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "fra", "fra", "sin", "iad", "gru")
		w.survive = geo.SurviveNode
		for _, p := range w.peers {
			w.start(p.ID)
		}
		t.Cleanup(w.stopAll)
		time.Sleep(10 * time.Second)
		reader, joiner, server, host := w.keptIn("sin"), w.keptIn("fra"), w.connect(stewardName, 3), w.connect("host", 3)
		lists := map[string]*listView{reader: watchLive(t.Context(), server, reader), joiner: watchLive(t.Context(), server, joiner)}
		createGroup(t, server, host, "~fra/team", reader)
		time.Sleep(listsSettle)
		w.stop("fra-1")
		time.Sleep(15 * time.Second)
		last, err := server.Said(t.Context(), "~fra/team", w.say(host, "~fra/team", "lost", 5).Seq)
		ok(t, err)
		_, err = server.Read(t.Context(), reader, last)
		ok(t, err)
		createGroup(t, server, host, "~sin/team", joiner)
		time.Sleep(20 * time.Second)
		w.kill("fra-2", 100)
		w.kill("fra-3", 100)
		w.start("fra-1")
		time.Sleep(15 * time.Second)
		group, err := w.first().Directory().Locate("demo", "~fra/team")
		ok(t, err)
		w.recovers("fra-1", fmt.Sprint(group))
		time.Sleep(30 * time.Second)
		for user, name := range map[string]string{reader: "~fra/team", joiner: "~sin/team"} {
			w.say(host, name, "new", 8)
			time.Sleep(listsSettle)
			list, _ := pagedList(t, server, user, 0, client.Derived())
			expectList(t, "a page", list, name+" 8")
			expectList(t, "the live list", lists[user].entries(), name+" 8")
		}
	})
}
