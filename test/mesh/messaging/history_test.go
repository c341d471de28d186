package messaging_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Nodes without a replica forward history from other nodes. Pages of maximum-size messages, and of
// many small ones, must fit into a client's frames.
func TestPagesThroughANodeWithoutAReplica(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin", "gru", "syd")
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		near := w.Dial("alice", 0)
		const large, small = 5, 400
		for i := range large {
			_, err := near.Publish(t.Context(), client.Message{Room: "files", Content: fmt.Sprint(i, strings.Repeat("x", wire.Content-2))})
			ok(t, err)
		}
		simcluster.Fill(t, near, "files", small, 1000)
		for i, p := range w.Peers {
			c := w.Dial("bob", i)
			f, err := c.Follow(t.Context(), "files", 0)
			ok(t, err)
			for seq := uint64(1); seq <= large+small; seq++ {
				e, err := f.Next(t.Context())
				ok(t, err)
				if e.Seq != seq {
					t.Fatalf("%s: followed seq %d, want %d", p.Region, e.Seq, seq)
				}
			}
			for after := uint64(0); after < large+small; {
				page, err := c.History(t.Context(), "files", after, 0, client.Linearizable())
				ok(t, err)
				for _, e := range page.Events {
					if after++; e.Seq != after {
						t.Fatalf("%s: read seq %d, want %d", p.Region, e.Seq, after)
					}
				}
			}
			ok(t, c.Close())
		}
		ok(t, near.Close())
		w.StopAll()
	})
}

// The room list is paginated, and each page fits into a frame. No room is omitted or repeated,
// regardless of its placement or the length of its name.
func TestRoomsByPages(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		c := w.Dial("alice", 0)
		var want []string
		for i := range 1300 {
			name := fmt.Sprintf("room-%d", i)
			if i%3 == 0 { // "<" takes six bytes in JSON
				name = fmt.Sprintf("%04d-%s", i, strings.Repeat("<", 120))
			}
			want = append(want, name)
		}
		var sent sync.WaitGroup
		for _, name := range want {
			sent.Add(1)
			c.Send(t.Context(), client.Message{Room: name, Content: "x"}, func(_ client.Ack, err error) {
				if err != nil {
					t.Error(err)
				}
				sent.Done()
			})
		}
		sent.Wait()
		slices.Sort(want)
		var got []string
		pages := 0
		for after := []string(nil); ; pages++ {
			answer, err := c.Query(t.Context(), "rooms", after...)
			ok(t, err)
			var page []starling.RoomInfo
			ok(t, json.Unmarshal(answer, &page))
			if len(page) == 0 {
				break
			}
			for _, r := range page {
				got = append(got, r.Room)
			}
			after = got[len(got)-1:]
		}
		if !slices.Equal(got, want) {
			t.Errorf("%d rooms on %d pages, want %d", len(got), pages, len(want))
		}
		if _, err := c.Query(t.Context(), "rooms", "a", "b"); wire.Code(err) != wire.CodeBadRequest {
			t.Errorf("two arguments: %v", err)
		}
		ok(t, c.Close())
		w.StopAll()
	})
}

// A local read reports its maximum staleness: rarely more than an idle leader's heartbeat interval,
// and on a partitioned node the duration of the partition. Anything that the read lacks was
// acknowledged within that time.
func TestLocalReadsSayTheirAge(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin", "gru", "syd")
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		var readers []*client.Client
		for i := range w.Peers {
			readers = append(readers, w.Dial("bob", i))
		}
		c := w.Dial("alice", 0)
		var acked []time.Time
		say := func() {
			_, err := c.Publish(t.Context(), client.Message{Room: "lobby", Content: "x"})
			ok(t, err)
			acked = append(acked, time.Now())
		}
		const trip = 400 * time.Millisecond // longer than any route takes
		age := func(i int) time.Duration {
			t.Helper()
			page, err := readers[i].History(t.Context(), "lobby", 0, 1)
			ok(t, err)
			if page.Age < 0 {
				t.Fatalf("%s does not know how old its page is", w.Peers[i].Region)
			}
			if n := int(page.Head); n < len(acked) && time.Since(acked[n]) > page.Age+2*trip {
				t.Errorf("%s: a page of age %v lacks what was acknowledged %v ago", w.Peers[i].Region, page.Age, time.Since(acked[n]))
			}
			return page.Age
		}
		for range simcluster.Rounds(10, 10) {
			say()
			time.Sleep(time.Second)
		}
		for range simcluster.Rounds(20, 100) {
			for i := range readers {
				if d := age(i); d > 1600*time.Millisecond+2*trip {
					t.Errorf("%s: a page is %v old", w.Peers[i].Region, d)
				}
				page, err := readers[i].History(t.Context(), "lobby", 0, 1, client.Linearizable())
				ok(t, err)
				if page.Age != 0 || int(page.Head) != len(acked) {
					t.Errorf("%s: a linearizable page has %d of %d events and is %v old", w.Peers[i].Region, page.Head, len(acked), page.Age)
				}
			}
			say()
		}
		// The room's home is gru, with replicas in fra and iad; sin and syd query other nodes.
		w.Net.Cut([]string{w.Host("iad-1")}, []string{w.Host("fra-1"), w.Host("sin-1"), w.Host("gru-1"), w.Host("syd-1")})
		for range 20 {
			say()
			time.Sleep(time.Second)
		}
		if d := age(1); d < 20*time.Second {
			t.Errorf("a node that was cut off for 20 s says that it is %v old", d)
		}
		w.Net.Heal()
		time.Sleep(20 * time.Second)
		if d := age(1); d > 2*time.Second+2*trip {
			t.Errorf("long after the cut the node says that it is %v old", d)
		}
		_ = c.Close()
		for _, r := range readers {
			_ = r.Close()
		}
		w.StopAll()
	})
}

// On a node cut off from a group room's replicas, an outsider cannot read the room, although the
// node has it in memory for one of its members.
func TestGroupsAreClosedInACut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := simcluster.NewSite(t, 2)
		const ours = "~fra/ours"
		_, err := s.Users[0].Create(t.Context(), ours, client.AccessGroup)
		ok(t, err)
		_, err = s.Users[0].Follow(t.Context(), ours, 0)
		ok(t, err)
		simcluster.Say(t, s.Users[0], client.Message{Room: ours, Content: "just us"})
		time.Sleep(time.Second)
		s.Cut()
		soon, stop := context.WithTimeout(t.Context(), 10*time.Second)
		defer stop()
		if page, err := s.Users[1].History(soon, ours, 1, 0); len(page.Events) > 0 {
			t.Errorf("who is not in it reads %+v, %v", page.Events, err)
		}
		s.Heal()
		s.End()
	})
}

// A node that reaches no replica does not answer a read by time with earlier cached events.
func TestCachedTailDoesNotIgnoreTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin", "gru")
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		defer w.StopAll()
		alice := w.Dial("alice", 0)
		defer alice.Close()
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "first"})
		time.Sleep(2 * time.Second)
		i := slices.IndexFunc(w.Peers, func(p starling.Peer) bool { return len(w.Nodes[p.ID].Node.Holds("demo", "lobby")) == 0 })
		bob := w.Dial("bob", i)
		defer bob.Close()
		w.Followed(bob, "lobby", 1)
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "second"})
		time.Sleep(2 * time.Second)
		w.CutOffNode(w.Peers[i].ID)
		time.Sleep(30 * time.Second)
		router, id := w.Nodes[w.Peers[i].ID].Node.Parts.Router, room.ID{App: "demo", Room: "lobby"}
		if page, err := router.ReadOrCached(t.Context(), id, &wire.History{AfterSeq: 1}, wire.PageBytes); len(page.GetEvents()) != 1 {
			t.Errorf("by seq: %v, %v", page, err)
		}
		if page, err := router.ReadOrCached(t.Context(), id, &wire.History{AfterSeq: 1, FromMs: time.Now().UnixMilli()}, wire.PageBytes); err == nil {
			t.Errorf("by time: %v", page)
		}
	})
}
