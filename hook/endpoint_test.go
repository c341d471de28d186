package hook

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
)

// Presence lookups are batched, so distant nodes do not delay offline events. Online users and old
// messages cause none.
func TestManyAlerts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, n := newStore("good"), newInternet()
		s.hooks[0].Events = []string{Offline}
		message := func(c *Courier) {
			for i := range 1000 {
				id := room.ID{App: "a", Room: room.InboxID(fmt.Sprint("user", i))}
				c.News(1, id, s.publish(id))
			}
			time.Sleep(OfflineEvery)
		}
		deliver(t, s, n, func(c *Courier) {
			message(c)
			if n.received("good.example") != 1000 || len(s.lookups) > 10 {
				t.Errorf("after %v %d of 1000 are alerted, and nodes were asked %d times", OfflineEvery, n.received("good.example"), len(s.lookups))
			}
			s.setOnline(true)
			message(c)
			s.setOnline(false)
			n.set("good.example", "fail")
			message(c)
			time.Sleep(2 * OfflineFor)
			n.set("good.example", "")
			time.Sleep(5 * time.Minute)
			if n.received("good.example") != 1000 {
				t.Errorf("%d offline events for online users or old messages", n.received("good.example")-1000)
			}
			message(c)
			if n.received("good.example") != 2000 {
				t.Errorf("then %d of 1000 are alerted", n.received("good.example")-1000)
			}
		})
	})
}

// A request respects the webhook's batch size, event kinds and start time.
func TestPack(t *testing.T) {
	var events []room.Event
	for seq, kind := range []room.Kind{room.Create, room.Message, room.Join, room.Message, room.Message, room.Leave} {
		events = append(events, room.Event{
			Seq: uint64(seq + 1), TS: int64(seq + 1), Kind: kind, MsgID: string(rune('a' + seq)), User: "ann",
		})
	}
	for _, x := range []struct {
		hook  directory.Hook
		since int64
		want  string // per request: events consumed, ID, events included
	}{
		{directory.Hook{}, 0, "1 a 1, 1 b 1, 1 c 1, 1 d 1, 1 e 1, 1 f 1"},
		{directory.Hook{}, 5, "5 e 1, 1 f 1"},
		{directory.Hook{Events: []string{"message"}}, 0, "2 b 1, 2 d 1, 1 e 1, 1  0"},
		{directory.Hook{Events: []string{"message"}, Batch: 2}, 0, "4 b-2 2, 2 e-1 1"},
		{directory.Hook{Batch: 100}, 0, "6 a-6 6"},
		{directory.Hook{Events: []string{"ban"}, Batch: 2}, 0, "6  0"},
	} {
		var got []string
		for rest := events; len(rest) > 0; {
			n, id, body := pack(x.hook.Batch, x.since, rest, func(e *room.Event) []byte { return encodeFor(x.hook, room.ID{App: "a", Room: "r"}, 1, e) })
			got = append(got, fmt.Sprint(n, " ", id, " ", strings.Count(string(body), `"specversion"`)))
			rest = rest[n:]
		}
		if is := strings.Join(got, ", "); is != x.want {
			t.Errorf("%+v since %d: %s, want %s", x.hook, x.since, is, x.want)
		}
	}
}

// Imported history is not delivered to webhooks, but ordinary events are.
func TestImportedEventsAreNotDelivered(t *testing.T) {
	id, e := room.ID{App: "a", Room: "r"}, room.Event{Kind: room.Message, Detail: &room.Detail{Sent: 1}}
	if b := encodeFor(directory.Hook{}, id, 1, &e); b != nil {
		t.Errorf("an imported event was delivered: %s", b)
	}
	if e.Detail = nil; encodeFor(directory.Hook{}, id, 1, &e) == nil {
		t.Error("an ordinary event was not delivered")
	}
}
