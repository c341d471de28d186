package pending

import (
	"testing"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A send is committed, but the node restarts before the ack arrives. A refusal of the next attempt
// says nothing about the first, unless it is final.
func TestRefusalAfterRestart(t *testing.T) {
	for refusal, want := range map[string]string{wire.CodeNotMember: wire.CodeUnavailable, wire.CodeRejected: wire.CodeUnavailable, wire.CodeConflict: wire.CodeConflict} {
		bubble(t, func(w *harness) {
			w.stop()
			w.cfg.Publish = func(c room.Command, generation uint64, _ func(*wire.Ack, error)) {
				w.publish(c, generation, func(*wire.Ack, error) {})
			}
			w.start()
			w.send("ann", "1")
			time.Sleep(2 * Patience)
			w.expect("ann 1 accepted")
			if len(w.committed(lobby)) != 1 {
				w.Error("the first attempt was not committed")
			}
			w.stop()
			w.cfg.Publish = func(_ room.Command, _ uint64, done func(*wire.Ack, error)) { done(nil, wire.Errorf(refusal, "no")) }
			w.start()
			time.Sleep(time.Second)
			w.send("ann", "1")
			w.expect("ann 1 " + want)
		})
	}
}

// A record without the mark, as release 0.3.0 writes it, is restricted whatever its content.
func TestOnlyMarkedRecordsAreUnrestricted(t *testing.T) {
	for marked, want := range map[bool]any{true: storedCaller(true), false: storedCaller(false)} {
		q := &Queue{cfg: Config{Seal: func(*room.Command) {}, Unrestricted: func(room.Command) bool { return marked }}}
		r, _ := q.record(write{persist: &send{command: &room.Command{ID: lobby, Kind: room.Message, User: "ann", ClientMsgID: "1", Content: "hello"}}})
		if _, c, err := decode(r.Value); err != nil || c.Caller != want {
			t.Errorf("got the caller %v, %v; want %v", c.Caller, err, want)
		}
	}
}
