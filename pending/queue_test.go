package pending

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func contextOf(t *testing.T) (context.Context, context.CancelFunc) {
	return context.WithCancel(t.Context())
}

// A send to a reachable room causes no disk write and gets one ack.
func TestReachableRoomNeedsNoWrite(t *testing.T) {
	bubble(t, func(w *harness) {
		for i := range 3 {
			w.send("ann", fmt.Sprint(i))
		}
		time.Sleep(w.rtt)
		w.expect("ann 0 committed 1", "ann 1 committed 2", "ann 2 committed 3")
		if w.disk.writes > 0 || len(w.q.rooms) > 0 {
			t.Errorf("%d writes, %d room queues", w.disk.writes, len(w.q.rooms))
		}
	})
}

// A partitioned node accepts sends, retains them across a restart, and commits them once and in
// order when the room is reachable again.
func TestAcceptedThenCommitted(t *testing.T) {
	bubble(t, func(w *harness) {
		w.setPartitioned(true)
		w.send("ann", "1")
		w.expect()
		time.Sleep(Patience + time.Millisecond)
		w.expect("ann 1 accepted")
		w.send("bob", "1") // persisted immediately, without waiting for Patience
		w.send("ann", "2")
		time.Sleep(2 * time.Millisecond)
		w.expect("bob 1 accepted", "ann 2 accepted")
		if !w.q.Holds(lobby, "ann") || w.q.Holds(lobby, "eve") {
			t.Error("Holds must be true for ann and false for eve")
		}
		time.Sleep(time.Hour)

		w.stop()
		w.start()
		w.send("ann", "1") // the sender reconnects and retries
		w.q.Accept(room.Command{ID: lobby, User: "ann", ClientMsgID: "2", Kind: room.Message, Content: "other"}, func(_ *wire.Ack, err error) {
			w.recordResult("", "ann", "2", nil, err)
		}, nil)
		w.expect("ann 1 accepted", "ann 2 conflict")

		w.setPartitioned(false)
		time.Sleep(retryMax + 3*w.rtt + time.Second)
		w.expect("ann 1 then committed 1")
		if got, want := w.committed(lobby), []string{"ann 1", "bob 1", "ann 2"}; !slices.Equal(got, want) {
			t.Errorf("committed %q, want %q", got, want)
		}
		if n := w.disk.len(); n > 0 || len(w.q.rooms) > 0 || len(w.q.apps) > 0 {
			t.Errorf("%d records, %d room queues and %d apps are left", n, len(w.q.rooms), len(w.q.apps))
		}
	})
}

// A rejection is delivered to a connected sender, or else stored until the sender retries.
func TestRejectionsReachSender(t *testing.T) {
	bubble(t, func(w *harness) {
		w.banned["eve"] = true
		w.send("eve", "0")
		time.Sleep(w.rtt)
		w.expect("eve 0 not_member")
		w.setPartitioned(true)
		w.send("eve", "1")
		w.send("ann", "1")
		time.Sleep(2 * Patience)
		w.expect("eve 1 accepted", "ann 1 accepted")
		w.setPartitioned(false)
		time.Sleep(2*retryMax + time.Second)
		w.expect("eve 1 then not_member", "ann 1 then committed 1")

		w.setPartitioned(true)
		w.send("eve", "2")
		w.send("eve", "3")
		time.Sleep(2 * Patience)
		w.expect("eve 2 accepted", "eve 3 accepted")
		w.gone = true
		w.setPartitioned(false)
		time.Sleep(2*retryMax + time.Second)
		w.expect()
		w.stop()
		w.start()
		w.send("eve", "2")
		w.expect("eve 2 not_member")
		time.Sleep(time.Second)
		if n := w.disk.len(); n != 1 {
			t.Errorf("%d records, want that of eve 3", n)
		}
		time.Sleep(RefusalsFor + 2*time.Hour)
		if n := w.disk.len(); n != 0 || len(w.q.rejections.order) > 0 {
			t.Errorf("%d records are left after %v", n, RefusalsFor)
		}
	})
}

// A send over the app's limit is rejected, and can be retried later.
func TestFull(t *testing.T) {
	bubble(t, func(w *harness) {
		w.stop()
		w.cfg.Sends = 2
		w.start()
		w.setPartitioned(true)
		for i := range 4 { // none is persisted before Patience
			w.send("ann", fmt.Sprint(i))
		}
		time.Sleep(2 * Patience)
		w.send("ann", "4")
		synctest.Wait()
		w.mu.Lock()
		slices.Sort(w.results) // acks wait for the disk, so rejections can come first
		w.mu.Unlock()
		w.expect("ann 0 accepted", "ann 1 accepted", "ann 2 pending_full", "ann 3 pending_full", "ann 4 pending_full")
		other := room.ID{App: "other", Room: "lobby"}
		w.q.Accept(room.Command{ID: other, User: "ann", ClientMsgID: "1", Kind: room.Message}, func(ack *wire.Ack, err error) {
			w.recordResult("other ", "ann", "1", ack, err)
		}, nil)
		time.Sleep(2 * Patience)
		w.expect("ann 1 other accepted")
		w.setPartitioned(false)
		time.Sleep(2*retryMax + time.Second)
		w.expect("ann 0 then committed 1", "ann 1 then committed 2")
		w.send("ann", "2")
		time.Sleep(time.Second)
		w.expect("ann 2 committed 3")
	})
}

// Despite message loss and a restart, every send is committed once, in each user's order.
func TestOnceAndInOrder(t *testing.T) {
	bubble(t, func(w *harness) {
		const each, users = 400, 4
		w.lossy = 10
		for i := range each {
			for u := range users {
				w.send(fmt.Sprint("user-", u), fmt.Sprintf("%04d", i))
			}
			time.Sleep(10 * time.Millisecond)
			switch {
			case i%100 == 30:
				w.setPartitioned(true)
			case i%100 == 60:
				w.setPartitioned(false)
			case i == 150:
				time.Sleep(2 * Patience) // let all sends be accepted, or their senders would have to retry
				w.stop()
				w.start()
			}
		}
		time.Sleep(5 * time.Minute)
		last := map[string]string{}
		all := w.committed(lobby)
		for _, name := range all {
			user, id, _ := strings.Cut(name, " ")
			if id <= last[user] {
				t.Fatalf("%s comes after %s", name, last[user])
			}
			last[user] = id
		}
		if len(all) != each*users || w.disk.len() > 0 {
			t.Errorf("%d of %d are committed, %d are left", len(all), each*users, w.disk.len())
		}
	})
}
