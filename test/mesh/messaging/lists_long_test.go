package messaging_test

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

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
