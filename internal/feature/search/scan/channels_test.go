package scan

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

func create(name string, access room.Access) room.Command {
	return room.Command{ID: room.ID{Room: name}, Kind: room.Create, Access: access}
}

// outsiderRequest is the search of a user who has joined no room.
func outsiderRequest(query string) *peerop.SearchRequest {
	req := request(query)
	req.Reader, req.List = "odo", peerop.SearchOpenRooms
	return req
}

// expectRooms checks the rooms of a request's hits, before and after the latest changes are indexed.
func (g *group) expectRooms(req *peerop.SearchRequest, want ...string) {
	g.t.Helper()
	for range 2 {
		var got []string
		for _, hit := range g.search(New(Config{}), new(*req), math.MaxInt) {
			got = append(got, hit.Room)
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			g.t.Errorf("%q finds hits in %q, want %q", req.Query, got, want)
		}
		g.update()
	}
}

// listedWords counts the entries that lead from a word to a channel.
func (g *group) listedWords() int {
	return len(slices.DeleteFunc(g.indexKeys(), func(key []byte) bool { return key[0] != 'W' }))
}

func TestSearchCoversPublicChannels(t *testing.T) {
	g := newGroup(t, "")
	for name, access := range map[string]room.Access{"lobby": room.Open, "news": room.Channel, "ops": room.Members, "secret": room.Group} {
		g.apply(create(name, access), message(name, "the turbine manual"))
	}
	for _, query := range []string{"turbine", `"turbine manual"`, "turb* from:alice", "-pump"} {
		g.expectRooms(outsiderRequest(query), "lobby", "news", "ops")
	}
	guest := outsiderRequest("turbine")
	guest.Guest = true
	g.expectRooms(guest, "lobby")

	change := func(name string, kind room.Kind, content string, d *room.Detail) {
		g.apply(room.Command{ID: room.ID{Room: name}, Kind: kind, Rank: room.Owner, Content: content, Detail: d})
	}
	words := g.listedWords()
	g.apply(message("ops", "turbine password"))
	g.expectRooms(outsiderRequest("password"), "ops")
	change("ops", room.Recall, "", &room.Detail{Target: 3})
	g.expectRooms(outsiderRequest("turbine"), "lobby", "news", "ops")
	if got := g.listedWords(); got != words {
		t.Errorf("%d words are listed after a deletion, want %d", got, words)
	}

	change("ops", room.Set, "member", &room.Detail{Key: "needs.read"})
	change("news", room.Delete, "", nil)
	g.expectRooms(outsiderRequest("turbine"), "lobby")
	if got := g.listedWords(); got > 0 {
		t.Errorf("%d words are listed without a public channel", got)
	}
	change("ops", room.Set, "", &room.Detail{Key: "needs.read"})
	g.expectRooms(outsiderRequest("turbine"), "lobby", "ops")
}

// countingReader counts lookups and scanned keys.
type countingReader struct {
	consensus.Reader
	keys *int
}

func (r countingReader) Get(key []byte) ([]byte, bool) {
	*r.keys++
	return r.Reader.Get(key)
}

func (r countingReader) Scan(from, to []byte, fn func(key, value []byte) bool) {
	*r.keys++
	r.Reader.Scan(from, to, func(key, value []byte) bool {
		*r.keys++
		return fn(key, value)
	})
}

func TestSearchCostFollowsTheMatches(t *testing.T) {
	g, keys, channels := newGroup(t, ""), 0, 0
	g.wrap = func(r consensus.Reader) consensus.Reader { return countingReader{r, &keys} }
	g.apply(create("ops", room.Members), message("ops", "the turbine manual"))
	keysAmong := func(n int) int {
		for ; channels < n; channels++ {
			name := fmt.Sprint("channel", channels)
			g.apply(create(name, room.Members), message(name, []string{"the lunch", "the dinner"}[channels%2]))
		}
		g.update()
		keys = 0
		g.expectRooms(outsiderRequest("the turbine"), "ops")
		return keys
	}
	few, many := keysAmong(70), keysAmong(700)
	if t.Logf("%d keys, and %d among ten times the channels", few, many); many > 2*few {
		t.Fail()
	}
	g.expectRooms(outsiderRequest("lunch dinner"))
	if hits := g.search(New(Config{}), outsiderRequest("the"), math.MaxInt); len(hits) != channels+1 {
		t.Errorf("a word of all %d channels has %d hits", channels+1, len(hits))
	}
}
