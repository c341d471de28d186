package messaging_test

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// createGroups creates groups of "host" and "odo", each with a message.
func createGroups(t *testing.T, server *client.Client, n int, sent time.Time) {
	for _, m := range []client.Message{
		{Kind: client.KindCreate, Access: client.AccessGroup, ActAs: "host"},
		{Kind: client.KindJoin, ActAs: "odo"},
		{Content: "hello", ActAs: "host"},
	} {
		simcluster.SayMany(t, server, n, func(i int) client.Message {
			m.Room, m.Detail = fmt.Sprint("r", i), &client.Detail{Sent: sent}
			return m
		})
	}
}

// A pageCheck expects that at most changed entries are derived besides a page's own, and returns the list.
type pageCheck func(when string, changed, entries, badge int) []client.Conversation

// pageChecker compares odo's short pages with one page, for which all entries are derived.
func pageChecker(t *testing.T, w *simcluster.World, odo *client.Client, limit int) pageCheck {
	derived := func() int {
		return int(simcluster.Value(t, simcluster.Scrape(w.First()), "starling_conversations_derived_total"))
	}
	return func(when string, changed, entries, badge int) []client.Conversation {
		t.Helper()
		time.Sleep(listsSettle)
		before, first := derived(), client.Range{Newest: true, Limit: limit}
		_, err := odo.Messages(t.Context(), client.InboxRoom("odo"), first, client.Derived())
		ok(t, err)
		if n := derived() - before; n <= limit || n > limit+1+changed {
			t.Errorf("%s: the first page has derived %d entries", when, n)
		}
		paged, pagedBadge := pagedList(t, odo, "odo", limit, client.Derived())
		whole, wholeBadge := pagedList(t, odo, "odo", 0, client.Derived())
		if !reflect.DeepEqual(paged, whole) || len(whole) != entries {
			t.Fatalf("%s: %d entries in pages, %d at once, want %d equal", when, len(paged), len(whole), entries)
		}
		if pagedBadge != badge || wholeBadge != badge {
			t.Errorf("%s: the badges are %d and %d, want %d", when, pagedBadge, wholeBadge, badge)
		}
		return whole
	}
}

func TestPageOfALongListDerivesOnlyItselfAndTheChanges(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const rooms, limit = 120, 10
		w, server := newRulesWorld(t, nil)
		createGroups(t, server, rooms, time.Time{})
		odo, inbox := connect(w, "odo", 0), client.InboxRoom("odo")
		mark := func(key string, c client.Conversation) { simcluster.Say(t, odo, client.Marking("odo", key, c)) }
		expect := pageChecker(t, w, odo, limit)
		all := expect("at first", rooms, rooms, rooms)
		expect("unchanged", 0, rooms, rooms)
		old := func(i int) string { return all[len(all)-1-i].Room }

		seq := simcluster.Say(t, server, client.Message{Room: old(0), Content: "news", ActAs: "host"})
		if got := expect("after a message", 1, rooms, rooms+1)[0].Room; got != old(0) {
			t.Errorf("the list begins with %s", got)
		}
		recall := func(c *client.Client, room string, seq uint64) {
			simcluster.Say(t, c, client.Message{Room: room, Kind: client.KindRecall, Detail: &client.Detail{Target: seq}})
		}
		recall(server, old(0), seq)
		expect("after its deletion", 1, rooms, rooms)

		simcluster.Say(t, odo, client.ReadUpto("odo", client.Event{Room: old(1), Seq: 3, Uncounted: 2}))
		mark(client.MarkArchived, client.Conversation{Room: old(2), Archived: true})
		mark(client.MarkMuted, client.Conversation{Room: old(3), MutedUntil: time.Now().Add(time.Minute)})
		mark(client.MarkUnread, client.Conversation{Room: old(4), MarkedUnread: true})
		mark(client.MarkPinned, client.Conversation{Room: old(4), Pinned: true})
		expect("after marks", 4, rooms, rooms-3)
		for _, c := range all[:2*limit] { // these push the marked entries off the first page
			simcluster.Say(t, odo, client.Message{Room: c.Room, Content: "mine"})
		}
		expect("after own messages", 2*limit, rooms, rooms-3)
		time.Sleep(time.Minute)
		expect("after the mute", 0, rooms, rooms-2)
		page, err := odo.Messages(t.Context(), inbox, client.Range{Newest: true, Limit: 1, Pinned: true}, client.Derived())
		ok(t, err)
		expectList(t, "the pinned ones", simcluster.EntriesOf(page.Events), old(4)+" 1")

		simcluster.Say(t, odo, client.Message{Room: old(5), Kind: client.KindLeave})
		simcluster.Say(t, server, client.Message{Room: old(6), Kind: client.KindDelete})
		simcluster.Say(t, server, client.Message{Room: client.DirectRoom("host", "odo"), Content: "hi", ActAs: "host"})
		left := expect("after changes of the rooms", 3, rooms-1, rooms-3)
		if slices.ContainsFunc(left, func(c client.Conversation) bool { return c.Room == old(5) || c.Room == old(6) }) {
			t.Error("the list has a room that was left or deleted")
		}

		soon := client.Message{Room: old(7), Content: "soon"}
		later := simcluster.Say(t, odo, client.Later("odo", soon, time.Now().Add(time.Hour)))
		expect("with a scheduled message", 0, rooms, rooms-3)
		recall(odo, inbox, later)
		expect("without it", rooms, rooms-1, rooms-3)

		ok(t, server.Block(t.Context(), "odo", "host"))
		expect("after a block", rooms, rooms-1, 0)
	})
}

// readGroups creates groups that odo has read.
func readGroups(t *testing.T, server, odo *client.Client, n int) {
	createGroups(t, server, n, time.Time{})
	time.Sleep(listsSettle)
	for i := range n {
		simcluster.Say(t, odo, client.ReadUpto("odo", client.Event{Room: fmt.Sprint("r", i), Seq: 3, Uncounted: 2}))
		time.Sleep(100 * time.Millisecond)
	}
}

func TestFirstPageOfALongListDerivesOnlyItselfAndTheUnread(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const rooms, limit, joined = 120, 10, 15
		w, server := newRulesWorld(t, nil)
		odo := connect(w, "odo", 0)
		readGroups(t, server, odo, rooms)
		say := func(m client.Message) uint64 { return simcluster.Say(t, server, m) }
		say(client.Message{Room: "r0", Content: "unread", ActAs: "host"})
		// This mark counts all events as messages, so it seems to cover the next message.
		seq := say(client.Message{Room: "r1", Content: "read", ActAs: "host"})
		simcluster.Say(t, odo, client.ReadUpto("odo", client.Event{Room: "r1", Seq: seq}))
		say(client.Message{Room: "r1", Content: "unread", ActAs: "host"})
		for i := range limit + 1 { // these push the unread ones off the first page
			time.Sleep(time.Second)
			mark := client.Conversation{Room: fmt.Sprint("r", 50+i), Pinned: true}
			simcluster.Say(t, odo, client.Marking("odo", client.MarkPinned, mark))
		}
		expect := pageChecker(t, w, odo, limit)
		all := expect("at first", 2, rooms, 2)

		// A block list discards the ranking.
		forget := func(user string) { ok(t, server.Block(t.Context(), "odo", user)) }
		first := client.Range{Newest: true, Limit: limit}
		page, err := odo.Messages(t.Context(), client.InboxRoom("odo"), first, client.Derived())
		ok(t, err)
		for i := range joined { // a join changes the room's time, but not its place
			say(client.Message{Room: fmt.Sprint("r", 20+i), Kind: client.KindJoin, ActAs: "eve"})
		}
		forget("ann")
		next := client.Range{Newest: true, Before: page.First}
		page, err = odo.Messages(t.Context(), client.InboxRoom("odo"), next, client.Derived())
		ok(t, err)
		if len(page.Events) != rooms-limit {
			t.Errorf("the second page has %d entries, want %d", len(page.Events), rooms-limit)
		}
		forget("bob")
		if got := expect("after joins", limit+54, rooms, 2); got[0].Room != all[0].Room {
			t.Errorf("after joins, the list begins with %s, want %s", got[0].Room, all[0].Room)
		}
	})
}

// The inbox's events are newer than all messages, and must not decide which entries are derived.
func TestFirstPageOfALongListOfImportedRooms(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const rooms, limit = 120, 10
		w, server := newRulesWorld(t, nil)
		sent := time.Now().Add(-24 * time.Hour)
		say := func(m client.Message, later time.Duration) {
			m.Detail = &client.Detail{Sent: sent.Add(later)}
			simcluster.Say(t, server, m)
		}
		say(client.Message{Room: "spam", Kind: client.KindCreate, Access: client.AccessGroup, ActAs: "troll"}, -time.Hour)
		say(client.Message{Room: "spam", Kind: client.KindJoin, ActAs: "odo"}, -time.Hour)
		say(client.Message{Room: "spam", Content: "buy", ActAs: "troll"}, -time.Hour)
		createGroups(t, server, rooms, sent)
		time.Sleep(listsSettle)
		for i := range rooms / 2 { // the inbox does not get these
			say(client.Message{Room: fmt.Sprint("r", i), Content: "more", ActAs: "host"}, time.Duration(i+1)*time.Second)
		}
		odo := connect(w, "odo", 0)
		expect := pageChecker(t, w, odo, limit)
		if all := expect("at first", 0, rooms+1, 0); all[0].Room != "r59" || all[rooms].Room != "spam" {
			t.Errorf("the list goes from %s to %s", all[0].Room, all[rooms].Room)
		}

		// Without its only message, a room has the time of the inbox's event.
		ok(t, server.Block(t.Context(), "odo", "troll"))
		first := client.Range{Newest: true, Limit: 1}
		page, err := odo.Messages(t.Context(), client.InboxRoom("odo"), first, client.Derived())
		ok(t, err)
		if got := simcluster.EntriesOf(page.Events)[0].Room; got != "spam" {
			t.Errorf("after a block, the list begins with %s", got)
		}
	})
}

func TestLongListAfterMovesRemovalsAndARestore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const rooms, limit = 110, 10
		w := simcluster.NewWorld(t, "fra", "iad")
		w.Start("fra-1")
		w.Start("iad-1")
		t.Cleanup(w.StopAll)
		time.Sleep(15 * time.Second) // the level rises
		w.ActAs = "*"
		server := connect(w, "server", 0)
		w.ActAs = ""
		odo := connect(w, "odo", 0)
		readGroups(t, server, odo, rooms)
		expect := pageChecker(t, w, odo, limit)
		expect("at first", 0, rooms, 0)

		for i, region := range []string{"iad", "fra"} {
			w.MoveDemoRoom("r0", region)
			simcluster.Say(t, server, client.Message{Room: "r0", Content: "from " + region, ActAs: "host"})
			if got := expect("after a move to "+region, 1, rooms, i+1)[0].Room; got != "r0" {
				t.Errorf("after a move to %s, the list begins with %s", region, got)
			}
		}
		w.MoveInboxAway("odo")
		expect("after a move of the inbox", rooms, rooms, 2)

		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		manifest := w.MustBackUp(archive)
		ban := &client.Detail{Subject: "odo"}
		simcluster.Say(t, server, client.Message{Room: "r0", Kind: client.KindBan, Detail: ban})
		simcluster.Say(t, server, client.Message{Room: "r1", Kind: client.KindDelete})
		expect("after a ban and a deletion", 2, rooms-2, 0)

		simcluster.CloseAll(server, odo)
		w.Replace()
		time.Sleep(15 * time.Second)
		w.MustRestore(archive, manifest, backup.RestoreOptions{})
		pageChecker(t, w, connect(w, "odo", 0), limit)("after a restore", rooms, rooms, 2)
	})
}
