package relay

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// unreliableFeed has one event in room "good", is slow to report the end, and always fails for room
// "bad".
type unreliableFeed struct{ store }

func (m *unreliableFeed) Run(ctx context.Context, _ room.ID, _ Duty, _ func() (uint64, bool)) {
	<-ctx.Done()
}

func (m *unreliableFeed) Read(_ context.Context, id room.ID, after uint64, _ int) ([][]byte, error) {
	switch {
	case id.Room == "bad":
		return nil, wire.Errorf(wire.CodeUnavailable, "no").After(time.Millisecond)
	case after == 0:
		return [][]byte{event(1, 10)}, nil
	}
	time.Sleep(readRetryDelay * 3 / 2) // by then the other cursor is tried again
	return nil, nil
}

// Collected events are written even if the later cursors have none.
func TestBatchedEventsAreWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hub := NewHub(HubConfig{Feed: new(unreliableFeed), TailBytes: 64 << 10})
		defer hub.Close()
		p := start(t, SessionConfig{Peer: Peer{App: "demo", User: "u"}, Hub: hub, Backend: new(backend)})
		for i, name := range []string{"bad", "good"} {
			p.send(&wire.Frame{Id: uint64(i + 1), Body: &wire.Frame_Follow{Follow: &wire.Follow{Room: name}}})
			p.recv()
		}
		late := time.AfterFunc(time.Minute, func() { _ = p.conn.Close() })
		defer late.Stop()
		if f := p.recv(); len(f.GetEvents().GetEvents()) != 1 {
			t.Errorf("got %v, not the event", f)
		}
	})
}

// In a reconnect storm, only the sessions that have just come batch for longer, and only while it lasts.
func TestStormDelaysOnlyNewSessions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st, hub := newStore()
		defer hub.Close()
		id := room.ID{App: "demo", Room: "r"}
		subscribe := func() *peer {
			p := start(t, SessionConfig{Peer: Peer{App: "demo", User: "u"}, Hub: hub, Backend: new(backend)})
			p.send(follow(1, st.head()))
			p.recv()
			return p
		}
		// secondEvent returns how long each peer waits for an event that comes right after another.
		secondEvent := func(peers ...*peer) (waits []time.Duration) {
			for range 2 {
				st.apply(id, 10)
				sent := time.Now()
				waits = nil
				for _, p := range peers {
					p.recv()
					waits = append(waits, time.Since(sent))
				}
			}
			return waits
		}
		old := subscribe()
		time.Sleep(stormAge)
		recent := subscribe()
		for range stormSessions {
			hub.pump.storm.subscribed(time.Now())
		}
		if waits := secondEvent(old, recent); waits[0] > maxBatchDelay || waits[1] != stormBatchDelay {
			t.Errorf("in the storm, the old and the new session wait %v", waits)
		}
		time.Sleep(stormWindow)
		if waits := secondEvent(old, recent); waits[1] > maxBatchDelay {
			t.Errorf("after the storm, they wait %v", waits)
		}
	})
}

// A room with many jobs delays another room by only one batch.
func TestRoomsTakeTurns(t *testing.T) {
	hot, quiet := newTopic(HubConfig{}), newTopic(HubConfig{})
	p := hot.hub.pump
	p.workers = 0
	for range 20 {
		p.wake(hot, make([]*cursor, 10*pumpBatchSize))
		for range 2 * pumpBatchSize {
			p.write(&Session{room: hot})
		}
	}
	first, _, _ := p.take()
	p.wake(quiet, make([]*cursor, 1))
	p.write(&Session{room: quiet})
	order := []*topic{first.topic}
	sessions := 0
	for j := first; ; {
		p.done(j)
		next, cursors, writes := p.take()
		if j = next; j == nil {
			break
		}
		if sessions += len(writes); len(cursors)+len(writes) > pumpBatchSize {
			t.Fatalf("a part has %d cursors and %d sessions", len(cursors), len(writes))
		}
		order = append(order, j.topic)
	}
	if order[2] != quiet || order[4] != quiet || len(order) != 1+20*10+20*2+2-1 || sessions != 20*2*pumpBatchSize+1 {
		t.Errorf("%d parts, %d sessions; the quiet room had the third: %v, the fifth: %v", len(order), sessions, order[2] == quiet, order[4] == quiet)
	}
	if len(hot.turn.jobs)+len(quiet.turn.jobs)+p.turns.len() > 0 || len(p.spare) == 0 || len(p.spare) > spareJobs {
		t.Errorf("left: %d and %d jobs, %d turns, %d spare", len(hot.turn.jobs), len(quiet.turn.jobs), p.turns.len(), len(p.spare))
	}
}

// An app with many busy rooms delays another app by only one batch.
func TestAppsTakeTurns(t *testing.T) {
	quiet := newTopic(HubConfig{})
	quiet.id.App = "quiet"
	p := quiet.hub.pump
	p.workers = 0
	for range 100 {
		p.wake(newTopic(HubConfig{}), make([]*cursor, 2*pumpBatchSize))
	}
	for range 3 {
		p.wake(quiet, make([]*cursor, 1))
	}
	var at []int
	parts := 0
	for ; p.turns.len() > 0; parts++ {
		j, _, _ := p.take()
		if j.topic == quiet {
			at = append(at, parts)
		}
		p.done(j)
	}
	if !slices.Equal(at, []int{1, 3, 5}) || parts != 203 {
		t.Errorf("of %d parts the quiet app has those at %v", parts, at)
	}
}

// Appending and finishing a job both lock the topic and the pump, and must not deadlock.
func TestAppendsWhileThePumpWorks(t *testing.T) {
	topic := newTopic(HubConfig{TailBytes: 64 << 20})
	topic.begin(0, 0)
	p := topic.hub.pump
	p.workers = 0 // this test is the worker
	const events = 20_000
	var appender sync.WaitGroup
	appender.Go(func() {
		for seq := range uint64(events) {
			for !anyWaits(topic) { // so that each event makes a job
				runtime.Gosched()
			}
			topic.append(seq+1, event(seq+1, 10))
		}
	})
	all := make([]cursor, 4)
	read := func(c *cursor) {
		for waits := false; !waits; {
			_, waits, _, _ = topic.read(c, chunkBytes)
		}
	}
	for i := range all {
		all[i].topic = topic
		read(&all[i])
	}
	for all[0].after < events {
		p.mu.Lock()
		p.busy = 1
		p.mu.Unlock()
		j, cursors, _ := p.take()
		if j == nil {
			runtime.Gosched()
			continue
		}
		for _, c := range cursors {
			read(c)
		}
		p.done(j)
	}
	appender.Wait()
}

func anyWaits(t *topic) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.waiting) > 0
}
