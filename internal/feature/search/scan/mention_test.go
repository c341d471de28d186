package scan

import (
	"fmt"
	"math"
	"testing"

	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func TestIsMention(t *testing.T) {
	g := newGroup(t, "")
	do := func(name, user string, kind room.Kind, text string, d *room.Detail) {
		g.apply(room.Command{ID: room.ID{Room: name}, User: user, Kind: kind, Content: text, Detail: d})
	}
	say := func(name, text string, d room.Detail) {
		do(name, "alice", room.Message, text, &d)
		for range index.BlockEvents { // so that each is found through its own keys
			g.apply(message(name, "chatter"))
		}
	}
	expect := func(query, want string) {
		t.Helper()
		for range 2 { // before and after indexing
			var got []string
			for _, hit := range g.search(New(Config{}), outsiderRequest(query), math.MaxInt) {
				e, err := wire.DecodeEvent(hit.Event)
				check(t, err)
				got = append(got, e.Content)
			}
			if fmt.Sprint(got) != want {
				t.Errorf("%s: got %v, want %s", query, got, want)
			}
			g.update()
		}
	}
	odo, everyone := room.Detail{Mentions: []string{"odo"}}, room.Detail{Everyone: room.Member}
	g.apply(create("ops", room.Members), create("unjoined", room.Members), create("lobby", room.Open))
	say("ops", "before-joining", everyone)
	do("ops", "odo", room.Join, "", nil)
	do("lobby", "odo", room.Join, "", nil)
	const direct = 4 + index.BlockEvents
	say("ops", "direct", odo)
	say("ops", "all", everyone)
	say("ops", "admins", room.Detail{Everyone: room.Admin})
	say("ops", "other", room.Detail{Mentions: []string{"bea"}})
	say("ops", "reply", room.Detail{Mentions: odo.Mentions, Thread: direct + 1})
	say("unjoined", "elsewhere", everyone)
	say("lobby", "open", everyone)
	do("ops", "odo", room.Message, "own", &odo)
	expect("is:mention", "[reply all direct]")
	expect("-is:mention -chatter in:ops", "[own other admins before-joining]")
	expect("mentions:me", "[own reply direct]")

	do("ops", "alice", room.Recall, "", &room.Detail{Target: direct})
	do("ops", "alice", room.Edit, "edited", &room.Detail{Target: direct + 2, Everyone: room.Member})
	expect("is:mention", "[reply all edited]")
	do("ops", "odo", room.Leave, "", nil)
	expect("is:mention", "[reply]")
}
