package messaging_test

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

func createGroupOf(t *testing.T, server *client.Client, name string, members int) {
	simcluster.Say(t, server, client.Message{Room: name, Kind: client.KindCreate, Access: client.AccessGroup, ActAs: simcluster.UuidOf(0)})
	simcluster.SayMany(t, server, members-1, func(i int) client.Message {
		return client.Message{Room: name, Kind: client.KindJoin, ActAs: simcluster.UuidOf(i + 1)}
	})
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
		user, direct := simcluster.UuidOf(1), client.DirectRoom(simcluster.UuidOf(0), simcluster.UuidOf(1))
		createGroupOf(t, server, "small", 20)
		createGroupOf(t, server, "large", 150)
		simcluster.Say(t, server, client.Message{Room: direct, Content: "first", ActAs: simcluster.UuidOf(0)})
		device := connect(w, user, 0)
		live := simcluster.WatchLive(t.Context(), device, user)
		time.Sleep(listsSettle)
		before := simcluster.StoredInboxHead(t, server, user)
		for _, name := range []string{direct, "small", "large", "small"} {
			simcluster.Say(t, server, client.Message{Room: name, Content: "hello", ActAs: simcluster.UuidOf(0)})
			time.Sleep(time.Second)
		}
		expectList(t, "the live list", live.Entries(), direct+" 2", "large 1", "small 2")
		list, badge := pagedList(t, device, user, 1, client.Derived())
		if len(list) != 3 || list[0].Room != "small" || list[1].Room != "large" || badge != 5 {
			t.Errorf("the pages have the badge %d and %+v", badge, list)
		}
		if after := simcluster.StoredInboxHead(t, server, user); after != before {
			t.Errorf("the inbox has grown from %d to %d events", before, after)
		}

		device.Suspend()
		simcluster.Say(t, server, client.Message{Room: "large", Content: "meanwhile", ActAs: simcluster.UuidOf(0)})
		simcluster.Say(t, server, client.Message{Room: "small", Kind: client.KindDelete})
		time.Sleep(listsSettle)
		updates := live.Received()
		device.Resume()
		time.Sleep(listsSettle)
		if expectList(t, "after a reconnect", live.Entries(), direct+" 2", "large 2"); live.Received() != updates+2 {
			t.Errorf("a reconnect brought %d updates, want only the 2 changes", live.Received()-updates)
		}
	})
}

func TestReceiptsOfAThousandMembers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, server := newRulesWorld(t, nil)
		createGroupOf(t, server, "plant", 1000)
		last, err := server.Said(t.Context(), "plant", simcluster.Say(t, server, client.Message{Room: "plant", Content: "hello"}))
		ok(t, err)
		_, err = server.Read(t.Context(), simcluster.UuidOf(700), last)
		ok(t, err)
		readers, err := server.Readers(t.Context(), "plant")
		if err != nil || len(readers) != 1000 || readers[700] != (client.Reader{User: simcluster.UuidOf(700), Read: last.Seq, Delivered: last.Seq}) || readers[701].Read == last.Seq {
			t.Errorf("got %d readers, %v", len(readers), err)
		}
		simcluster.Say(t, server, client.Message{Room: "plant", Kind: client.KindJoin, ActAs: "one more"})
		if _, err := server.Readers(t.Context(), "plant"); wire.Code(err) != wire.CodeTooMany {
			t.Errorf("with 1,001 members: %v", err)
		}
	})
}

func TestUnreachableRoomIsStale(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "fra", "fra", "sin")
		w.Survive = geo.SurviveNode
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		t.Cleanup(w.StopAll)
		time.Sleep(10 * time.Second)
		user, server, host := w.KeptIn("fra"), connect(w, simcluster.StewardName, 0), connect(w, "host", 3)
		devices := map[*client.Client]*simcluster.ListView{}
		for node := range 3 { // one of them has a learner of the distant group
			device := connect(w, user, node)
			devices[device] = simcluster.WatchLive(t.Context(), device, user)
		}
		expect := func(when string, want ...string) {
			for device, live := range devices {
				list, _ := pagedList(t, device, user, 0, client.Derived())
				expectList(t, "a page "+when, list, want...)
				expectList(t, "the live list "+when, live.Entries(), want...)
			}
		}
		for name, title := range map[string]string{"~fra/team": "Near", "~sin/team": "Far"} {
			simcluster.CreateGroup(t, server, host, name, user)
			simcluster.Say(t, host, client.Message{Room: name, Kind: client.KindSet, Content: title, Detail: &client.Detail{Key: "title"}})
			time.Sleep(listsSettle)
			w.Say(host, name, "before", 2)
		}
		time.Sleep(listsSettle)
		w.Net.Cut([]string{w.Host("sin-1")}, []string{w.Host("fra-1"), w.Host("fra-2"), w.Host("fra-3")})
		w.Say(server, "~fra/team", "during", 1)
		w.Say(host, "~sin/team", "during", 3)
		time.Sleep(30 * time.Second)
		expect("during the cut", "Far 2 stale", "Near 3")
		w.Net.Heal()
		time.Sleep(time.Minute)
		expect("afterwards", "Far 5", "Near 3")
	})
}

// A recovery loses messages that one user has read, and another user's only conversation.
func TestListsAfterRecovery(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "fra", "fra", "sin", "iad", "gru")
		w.Survive = geo.SurviveNode
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		t.Cleanup(w.StopAll)
		time.Sleep(10 * time.Second)
		reader, joiner, server, host := w.KeptIn("sin"), w.KeptIn("fra"), connect(w, simcluster.StewardName, 3), connect(w, "host", 3)
		lists := map[string]*simcluster.ListView{reader: simcluster.WatchLive(t.Context(), server, reader), joiner: simcluster.WatchLive(t.Context(), server, joiner)}
		simcluster.CreateGroup(t, server, host, "~fra/team", reader)
		time.Sleep(listsSettle)
		w.Stop("fra-1")
		time.Sleep(15 * time.Second)
		last, err := server.Said(t.Context(), "~fra/team", w.Say(host, "~fra/team", "lost", 5).Seq)
		ok(t, err)
		_, err = server.Read(t.Context(), reader, last)
		ok(t, err)
		simcluster.CreateGroup(t, server, host, "~sin/team", joiner)
		time.Sleep(20 * time.Second)
		w.Kill("fra-2", 100)
		w.Kill("fra-3", 100)
		w.Start("fra-1")
		time.Sleep(15 * time.Second)
		group, err := w.First().Directory().Locate("demo", "~fra/team")
		ok(t, err)
		w.Recovers("fra-1", fmt.Sprint(group))
		time.Sleep(30 * time.Second)
		for user, name := range map[string]string{reader: "~fra/team", joiner: "~sin/team"} {
			w.Say(host, name, "new", 8)
			time.Sleep(listsSettle)
			list, _ := pagedList(t, server, user, 0, client.Derived())
			expectList(t, "a page", list, name+" 8")
			expectList(t, "the live list", lists[user].Entries(), name+" 8")
		}
	})
}
