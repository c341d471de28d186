package messaging_test

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/seal"
	"github.com/starling-im/starling/wire"
)

// searchTexts returns the contents of a search's hits, or its error code, and then what it could not reach.
func searchTexts(t *testing.T, c *client.Client, s client.Search) string {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	result, err := c.Search(ctx, s)
	if err != nil {
		return "error " + wire.Code(err)
	}
	var texts []string
	for _, hit := range result.Hits {
		texts = append(texts, hit.Content)
	}
	for _, gap := range result.Unreachable {
		if gap.Room != "" {
			texts = append(texts, "without "+gap.Room+" "+gap.Code)
		}
	}
	return strings.Join(texts, ", ")
}

func expectSearch(t *testing.T, c *client.Client, query, want string) {
	t.Helper()
	if got := searchTexts(t, c, client.Search{Query: query}); got != want {
		t.Errorf("%q finds %q, want %q", query, got, want)
	}
}

// sayInTurn sends messages with distinct times, so that their order does not depend on their rooms.
func sayInTurn(t *testing.T, c *client.Client, roomsAndTexts ...string) {
	t.Helper()
	for pair := range slices.Chunk(roomsAndTexts, 2) {
		time.Sleep(2 * time.Millisecond)
		simcluster.Say(t, c, client.Message{Room: pair[0], Content: pair[1]})
	}
	time.Sleep(2 * time.Second) // inboxes and followers catch up
}

func TestSearchShowsOnlyWhatTheCallerMayRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.Other = edge.Key{ID: "other-1", App: "other", Secret: []byte(strings.Repeat("o", 32))}
		logs := new(simcluster.Words)
		w.Log = slog.NewTextHandler(logs, &slog.HandlerOptions{Level: slog.LevelDebug})
		w.Start("fra-1")
		defer w.StopAll()
		alice, bob, carol, mia := w.Dial("alice", 0), w.Dial("bob", 0), w.Dial("carol", 0), w.DialOf(w.Other, "alice", 0)
		defer func() { _, _, _, _ = alice.Close(), bob.Close(), carol.Close(), mia.Close() }()
		_, err := alice.Create(t.Context(), "team", client.AccessGroup)
		ok(t, err)
		simcluster.Say(t, alice, client.Message{Room: "team", Kind: client.KindInvite, Detail: &client.Detail{Subject: "carol"}})
		direct := client.DirectRoom("alice", "bob")
		sayInTurn(t, mia, "lobby", "quokka other")
		sayInTurn(t, alice, "lobby", "quokka lobby", "team", "quokka team", direct, "quokka direct")
		simcluster.Say(t, alice, client.Later("alice", client.Message{Room: "lobby", Content: "quokka later"}, time.Now().Add(time.Hour)))
		_, err = bob.Query(t.Context(), "reports.add", "lobby", "1", "spam", "quokka report")
		ok(t, err)

		expectSearch(t, alice, "quokka", "quokka direct, quokka team, quokka lobby")
		expectSearch(t, mia, "quokka", "quokka other")
		expectSearch(t, carol, "quokka", "quokka lobby") // an invitation is not enough
		for _, name := range []string{"team", direct, "inbox/alice", "nowhere", room.StoreRoom} {
			expectSearch(t, carol, "quokka in:"+name, "")
		}
		if got := searchTexts(t, carol, client.Search{Query: "quokka", ActAs: "alice"}); got != "error forbidden" {
			t.Errorf("carol searches as alice: %s", got)
		}
		limited, err := grant.RoomsOf(map[string][]string{"te*": {"read"}, "lobby": {"send"}})
		ok(t, err)
		for want, p := range map[string]relay.Peer{
			"team": {User: "alice", Rooms: limited}, "team ": {User: "shop", ActAs: true, Rooms: limited},
			"lobby": {User: "alice", Guest: true}, direct + " team lobby": {User: "shop", ActAs: true},
			"": {User: "guest:1", Guest: true},
		} {
			p.App = "demo"
			search := admin.SearchMessagesArgs{Query: "quokka"}
			if p.Guest { // a guest must name the room
				search.Query += " in:" + cmp.Or(want, "team")
			}
			answer, err := w.First().Asked(t.Context(), p, admin.SearchMessages.Query(search))
			ok(t, err)
			page, err := admin.SearchMessages.Decode(answer)
			ok(t, err)
			if !slices.EqualFunc(page.Hits, strings.Fields(want), func(h admin.SearchHit, name string) bool { return h.Room == name }) {
				t.Errorf("%+v finds %s, want hits in %s", p, answer, want)
			}
		}

		_, err = alice.Create(t.Context(), "news", client.AccessMembers)
		ok(t, err)
		sayInTurn(t, alice, "news", "wombat news", "team", "wombat team")
		expectSearch(t, carol, "wombat", "wombat news")

		// The inbox no longer lists a room that its user has left, but what they hid there stays hidden.
		simcluster.Say(t, bob, client.Message{Room: "lobby", Kind: client.KindJoin})
		first, err := bob.Said(t.Context(), "lobby", 1)
		ok(t, err)
		simcluster.Say(t, bob, client.Hiding("bob", 1, first))
		simcluster.Say(t, bob, client.Message{Room: "lobby", Kind: client.KindLeave})
		time.Sleep(2 * time.Second)
		expectSearch(t, bob, "quokka", "quokka direct")
		expectSearch(t, bob, "quokka in:lobby", "")
		if strings.Contains(logs.String(), "quokka") {
			t.Error("a query is in the log")
		}
	})
}

func TestSearchOverHTTP(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.Start("fra-1")
		defer w.StopAll()
		alice := w.Dial("alice", 0)
		defer alice.Close()
		long := strings.Repeat("\"\x01 long ", 4000)
		sayInTurn(t, alice, "lobby", "Ｃafé opens", "lobby", "the cafe closes", "big", long, "big", long, "big", long)
		b := w.Backend(w.Key, simcluster.Server, 0)
		search := apiv1.NewSearchServiceClient(b.HTTP, b.URL)
		request := &apiv1.SearchMessagesRequest{Query: "cafe", Senders: []string{"alice", `a "b"`}, PageSize: 1, ActAs: "bob"}
		for _, want := range []string{"the cafe closes: cafe", "Ｃafé opens: Ｃafé"} {
			page, err := search.SearchMessages(t.Context(), request)
			if err != nil || len(page.Hits) != 1 {
				t.Fatal(page, err)
			}
			text, h := page.Hits[0].Message.Content, page.Hits[0].Highlights[0]
			if got := text + ": " + text[h.Start:h.End]; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
			request.PageToken = page.NextPageToken
		}
		// Simulated time starts at midnight UTC on 2000-01-01.
		for zone, want := range map[string]int{"": 0, "-05:00": 2, "+01:00": 0} {
			page, err := search.SearchMessages(t.Context(), &apiv1.SearchMessagesRequest{Query: "cafe", Before: "2000-01-01", TimeZone: zone})
			if err != nil || len(page.Hits) != want {
				t.Errorf("in the zone %q: %v, %v", zone, page, err)
			}
		}
		for want, bad := range map[string]*apiv1.SearchMessagesRequest{
			"is empty": {}, "not closed": {Query: `"a`}, `cursor "x"`: {Query: "a", PageToken: "x"}, `zone "Mars"`: {Query: "a", TimeZone: "Mars"},
			"room name": {Query: "a", Room: "a\x00b"}, "invalid user": {Query: "a", ActAs: room.StoreUser},
		} {
			if _, err := search.SearchMessages(t.Context(), bad); simcluster.CodeOf(err) != "invalid_argument/bad_request" || !strings.Contains(err.Error(), want) {
				t.Errorf("%v: %v, want %q", bad, err, want)
			}
		}
		expectSearch(t, alice, "long", long+", "+long+", "+long) // one in each frame
	})
}

// An encrypted app can be searched, a node without its key says so, and erasure leaves nothing to find.
func TestSearchEncryptedAndErased(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewSealed(t, seal.NewKey("demo", time.Now()))
		defer w.StopAll()
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 0)
		defer func() { _, _ = alice.Close(), bob.Close() }()
		const secret = "dghlihnly3jldcbvzibib2i"
		direct := client.DirectRoom("alice", "bob")
		sayInTurn(t, bob, "lobby", secret+" one", direct, secret+" two")
		sayInTurn(t, alice, direct, "dear bob")
		expectSearch(t, alice, secret, secret+" two, "+secret+" one")
		expectSearch(t, bob, "dear", "dear bob")
		if where := w.Found(secret); len(where) > 0 {
			t.Errorf("the word is in %q", where)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		_, err := erase.User(ctx, simcluster.Operating{World: w}, "demo", "bob")
		ok(t, err)
		time.Sleep(2 * time.Second)
		successor := w.Dial("bob", 0)
		defer successor.Close()
		sayInTurn(t, alice, direct, "dear stranger")
		expectSearch(t, alice, secret, "")
		expectSearch(t, alice, "from:bob", "")
		expectSearch(t, alice, "dear", "dear stranger, dear bob")
		expectSearch(t, successor, "dear", "dear stranger")

		w.Give("# none")
		for _, p := range w.Peers {
			w.Stop(p.ID)
			w.Start(p.ID)
		}
		time.Sleep(5 * time.Second)
		for _, query := range []string{"dear", "dear", "absent in:" + direct} { // a failed search must not leave filters
			expectSearch(t, alice, query, "error key_missing")
		}
	})
}

// Rooms that are out of reach, or must stay out of a node's region, are named and do not fail the search.
func TestSearchNamesUnreachableRooms(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewFourRegions(t)
		defer w.StopAll()
		time.Sleep(5 * time.Second) // wait for node discovery
		w.Add("fra", "forbid=iad")
		ok(t, w.Put("eu/*", "fra", "forbid=iad"))
		time.Sleep(2 * time.Second)
		alice, abroad := w.Dial("alice", 0), w.Dial("alice", 1)
		defer func() { _, _ = alice.Close(), abroad.Close() }()
		sayInTurn(t, alice, "eu/a", "hello eu", "lobby", "hello all")
		simcluster.Say(t, alice, client.Message{Room: "eu/a", Kind: client.KindJoin})
		time.Sleep(2 * time.Second)
		expectSearch(t, alice, "hello", "hello all, hello eu")
		expectSearch(t, abroad, "hello", "hello all, without eu/a region")
		expectSearch(t, abroad, "hello in:eu/a", "error region")
	})
}

func TestSearchDuringAPartition(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "sin")
		w.Survive, w.ActAs = "none", "*"
		w.Start("fra-1")
		w.Start("sin-1")
		defer w.StopAll()
		shop := w.Dial("shop", 0)
		defer shop.Close()
		sayInTurn(t, shop, "~sin/a", "hello sin", "~fra/a", "hello fra")
		expectSearch(t, shop, "hello", "hello fra, hello sin")
		w.Kill("sin-1", 100)
		expectSearch(t, shop, "hello in:~sin/a in:~fra/a", "hello fra, without ~sin/a unavailable")
		result, err := shop.Search(t.Context(), client.Search{Query: "hello", Linearizable: true})
		if got := fmt.Sprint(len(result.Hits), result.Unreachable, err); got != "1 [{ 2 unavailable}] <nil>" {
			t.Errorf("a search of the whole app returns %s", got)
		}
	})
}
