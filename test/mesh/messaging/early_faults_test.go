package messaging_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/testseed"
	"github.com/starling-im/starling/wire"
)

// A leader that is cut off stops making copies before another one can ban or remove anybody.
func TestCutOffLeaderStopsEarlyCopies(t *testing.T) {
	inEarlyWorld(t, threeContinents, nil, func(w *earlyWorld) {
		t := w.T
		leader := w.create(order, "sin", "seller", "buyer", "clerk")
		buyer, clerk := w.read(leader, "buyer", true), w.read(leader, "clerk", true)
		moderator := w.Dial(simcluster.StewardName, 0)
		defer simcluster.CloseAll(moderator)

		w.CutOffNode(leader)
		for _, m := range []client.Message{moderation(client.KindBan, "seller"), moderation(client.KindKick, "clerk")} {
			m.Room = order
			simcluster.Say(t, moderator, m)
		}
		w.send(textBy("seller", "banned"), textBy("buyer", "kicked"))
		time.Sleep(5 * time.Second)
		buyer.expect(t, "kicked")
		w.Net.Heal()
		time.Sleep(20 * time.Second)
		buyer.expect(t, "banned")
		clerk.expect(t, "banned")
		clerk.expect(t, "kicked")
		if got := buyer.of("kicked"); len(got) == 0 || got[len(got)-1].form != asEvent {
			t.Errorf("after the cut, the message came as %v", got)
		}
	})
}

func TestFailedCommitEndsEarlyCopy(t *testing.T) {
	inEarlyWorld(t, threeContinents, nil, func(w *earlyWorld) {
		t := w.T
		leader := w.create(order, "sin", "seller", "buyer")
		buyer, seller := w.read(leader, "buyer", true), w.Dial("seller", w.PeerIndex(leader))
		defer simcluster.CloseAll(seller)

		w.CutOffNode(leader)
		queued := client.Message{Room: order, ID: "queued", Content: "queued", Level: client.LevelAccepted}
		seller.Send(w.ctx, queued, func(client.Ack, error) {})
		w.send(textBy("buyer", "lost"))
		w.send(textBy("buyer", "stuck"))
		time.Sleep(10 * time.Second)
		buyer.expect(t, "lost", asCopy, asEnd)
		buyer.expect(t, "queued", asCopy) // the node is going to resend it
		buyer.expect(t, "stuck")

		w.Net.Heal()
		time.Sleep(20 * time.Second)
		for _, id := range []string{"lost", "queued", "stuck"} {
			got := buyer.of(id)
			if i := slices.IndexFunc(got, func(s arrival) bool { return s.form == asEvent }); i < 0 || i != len(got)-1 {
				t.Errorf("%s came as %v, want one event, and nothing after it", id, got)
			}
		}
	})
}

// randomChat is a room whose members write while its moderator bans, removes and slows them.
type randomChat struct {
	*earlyWorld
	users   []string
	readers map[string]*frameReader
	writers map[string]*client.Client
	sends   sync.WaitGroup
}

func (c *randomChat) start(m client.Message) { c.startFrom(c.server, m) }

func (c *randomChat) startFrom(sender *client.Client, m client.Message) {
	m.Room = c.room
	c.sends.Add(1)
	sender.Send(c.ctx, m, func(client.Ack, error) { c.sends.Done() })
}

func (c *randomChat) run(steps int) {
	rng := testseed.Rand(c.T)
	anyone := func() string { return c.users[rng.IntN(len(c.users))] }
	for i := range steps {
		switch user, n := anyone(), rng.IntN(100); {
		case n < 2:
			c.start(moderation(client.KindBan, user))
		case n < 4:
			c.start(moderation(client.KindKick, user))
		case n < 10:
			c.start(client.Message{Kind: client.KindBan, Detail: &client.Detail{Subject: user, Undo: true}})
			c.start(client.Message{Kind: client.KindJoin, ActAs: user})
		case n < 11:
			until := time.Now().Add(time.Duration(rng.IntN(1000)) * time.Millisecond)
			c.start(client.Message{Kind: client.KindMute, Detail: &client.Detail{Subject: user, Until: until}})
		case n < 13:
			c.start(slowMode([]string{"0", "0", "1"}[rng.IntN(3)]))
		case n < 18:
			c.readers[user].stall(time.Duration(rng.IntN(1500)) * time.Millisecond)
		default:
			c.startFrom(c.writers[user], textBy("", fmt.Sprint("m", i)))
		}
		time.Sleep(time.Duration(rng.IntN(4)*rng.IntN(60)) * time.Millisecond)
	}
	c.start(slowMode("0"))
	c.sends.Wait()
	time.Sleep(3 * time.Second)
}

// check compares a user's copies with the room's log, and returns their number.
func (c *randomChat) check(user string, log []arrival) (copies int) {
	committed, readable := map[string]*wire.Event{}, map[string]bool{}
	isMember := true
	for _, e := range log {
		switch {
		case e.form != asEvent:
		case e.Kind == wire.Kind_KIND_JOIN && e.User == user:
			isMember = true
		case (e.Kind == wire.Kind_KIND_BAN || e.Kind == wire.Kind_KIND_KICK) && e.Detail.Subject == user:
			isMember = false
		case e.Kind == wire.Kind_KIND_MESSAGE:
			committed[e.ClientMsgId], readable[e.ClientMsgId] = e.Event, isMember
		}
	}
	var newest uint64 // the highest seq that the reader has, as a copy or as an event
	for _, s := range c.readers[user].all() {
		e := committed[s.ClientMsgId]
		switch {
		case s.form == asEvent:
			newest = max(newest, s.Seq)
		case s.form == asEnd, e == nil, !isCopyOf(s.Event, e):
			c.T.Errorf("%s got the %s %v, but the room has %v", user, s.form, s.Event, e)
		case !readable[s.ClientMsgId]:
			c.T.Errorf("%s got a copy of event %d while not a member", user, e.Seq)
		case e.Seq <= newest:
			c.T.Errorf("%s got a copy of event %d after event %d", user, e.Seq, newest)
		default:
			newest = e.Seq
			copies++
		}
	}
	return copies
}

// Without a failover, every copy is committed unchanged and in order, and its reader may read it.
func TestEveryEarlyCopyIsCommitted(t *testing.T) {
	inEarlyWorld(t, threeContinents, nil, func(w *earlyWorld) {
		c := &randomChat{earlyWorld: w, users: []string{"ann", "bo", "cy", "di"}}
		c.readers, c.writers = map[string]*frameReader{}, map[string]*client.Client{}
		leader := w.create(order, "sin", c.users...)
		log := w.read(leader, simcluster.StewardName, false)
		for _, user := range c.users {
			c.readers[user], c.writers[user] = w.read(leader, user, true), w.Dial(user, w.PeerIndex(leader))
			defer simcluster.CloseAll(c.writers[user])
		}
		c.run(int(simcluster.Rounds(400, 4000)))
		copies := 0
		for _, user := range c.users {
			copies += c.check(user, log.all())
		}
		if w.T.Logf("%d copies for %d events", copies, len(log.all())); copies == 0 {
			w.T.Error("no reader got a copy")
		}
	})
}
