package pending

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/internal/core/origin"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

var shopSession = origin.NewScope()

// sendAs is a send of the backend "shop" on behalf of a user.
func (w *harness) sendAs(user, id string) { w.sendIn(shopSession, user, id) }

func (w *harness) sendIn(scope origin.Scope, user, id string) {
	c := room.Command{Caller: origin.Origin{Scope: scope}, ID: lobby, User: user, Sender: "shop", ClientMsgID: id, Kind: room.Message, Content: "hi"}
	w.q.Accept(c, func(*wire.Ack, error) {}, func(*wire.Ack, error) bool { return true })
}

func TestStoredSendHoldsOnlyItsUserAndSession(t *testing.T) {
	bubble(t, func(w *harness) {
		w.setPartitioned(true)
		w.sendAs("ann", "1")
		time.Sleep(2 * Patience)
		for user, want := range map[string]bool{"ann": true, string(shopSession): true, "shop": false, "bob": false} {
			if got := w.q.Holds(lobby, user); got != want {
				w.Errorf("Holds(%q) is %v", user, got)
			}
		}
		w.check()
	})
}

func TestResentSendHoldsItsNewSession(t *testing.T) {
	bubble(t, func(w *harness) {
		w.stop()
		answers := make(chan func(*wire.Ack, error), 1)
		w.cfg.Publish = func(_ room.Command, _ uint64, done func(*wire.Ack, error)) { answers <- done }
		w.start()
		next := origin.NewScope()
		w.sendAs("ann", "1")
		if w.sendIn(next, "ann", "1"); !w.q.Holds(lobby, string(next)) {
			w.Error("the new session could overtake the send that it repeated")
		}
		if (<-answers)(&wire.Ack{}, nil); w.q.Holds(lobby, string(next)) {
			w.Error("a committed send still holds the session")
		}
	})
}

// Another goroutine can be about to publish a send that it has taken from the queue.
func TestSendHoldsUntilPublishReturns(t *testing.T) {
	bubble(t, func(w *harness) {
		w.stop()
		w.cfg.Publish = func(c room.Command, generation uint64, done func(*wire.Ack, error)) {
			if !w.q.Holds(lobby, string(shopSession)) {
				w.Error("another send could overtake this one")
			}
			w.publish(c, generation, done)
		}
		w.start()
		if w.sendAs("ann", "1"); w.q.Holds(lobby, string(shopSession)) {
			w.Error("a published send still holds others")
		}
		time.Sleep(time.Second)
	})
}

// A stored send keeps its Sender. A recovered one has none, so newer sends wait for its outcome.
func TestSenderOfStoredSends(t *testing.T) {
	bubble(t, func(w *harness) {
		w.setPartitioned(true)
		w.sendAs("ann", "1")
		w.sendAs("bob", "2")
		time.Sleep(2 * Patience)
		w.stop()
		published, answers := make(chan string, 3), make(chan func(*wire.Ack, error), 3)
		w.cfg.Publish = func(c room.Command, _ uint64, done func(*wire.Ack, error)) {
			_, recovered := c.Caller.(interface{ Recovered() })
			published <- fmt.Sprintf("%s %q %v", c.User, c.Sender, recovered)
			answers <- done
		}
		w.start()
		synctest.Wait()
		w.sendAs("cy", "3")
		var got []string
		for range 3 {
			if synctest.Wait(); len(published) != 1 {
				w.Fatalf("after %q, %d sends are in flight, want 1", got, len(published))
			}
			got = append(got, <-published)
			(<-answers)(&wire.Ack{}, nil)
		}
		if want := []string{`ann "" true`, `bob "" true`, `cy "shop" false`}; !slices.Equal(got, want) {
			w.Errorf("got %q, want %q", got, want)
		}
	})
}
