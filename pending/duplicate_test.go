package pending

import (
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// sendAndDisconnect sends a command as ann, who gets only the first response.
func (w *harness) sendAndDisconnect(id string, kind room.Kind, d room.Detail) {
	c := room.Command{ID: lobby, User: "ann", ClientMsgID: id, Kind: kind, Detail: &d}
	w.q.Accept(c, func(ack *wire.Ack, err error) { w.recordResult("", "ann", id, ack, err) }, nil)
	time.Sleep(2 * Patience)
}

func TestReusedIDWithAnotherDetailConflicts(t *testing.T) {
	bubble(t, func(w *harness) {
		w.setPartitioned(true)
		for range 2 {
			for _, d := range []room.Detail{{Target: 1, Key: "a"}, {Target: 2, Key: "a"}, {Target: 1, Key: "b"}, {Target: 1, Key: "a", Undo: true}} {
				w.sendAndDisconnect("1", room.React, d)
			}
			w.expect("ann 1 accepted", "ann 1 conflict", "ann 1 conflict", "ann 1 conflict")
			w.stop()
			w.start()
		}
	})
}

func TestSendsWithoutIDAreDistinct(t *testing.T) {
	bubble(t, func(w *harness) {
		w.banned = map[string]bool{"ann": true}
		want := []string{"nobody", "everyone", "nobody"}
		for range 2 { // the second round must not get the rejections of the first
			w.setPartitioned(true)
			for _, key := range want {
				w.sendAndDisconnect("", room.Seen, room.Detail{Key: key})
			}
			w.expect("ann  accepted", "ann  accepted", "ann  accepted")
			w.stop()
			w.start()
			var got []string
			for _, c := range w.q.Stored(lobby, 10) {
				got = append(got, c.Detail.Key)
			}
			if !slices.Equal(got, want) {
				w.Errorf("the queue has %q, want %q", got, want)
			}
			w.setPartitioned(false)
			time.Sleep(time.Hour)
			if n := w.disk.len(); n > 0 {
				w.Errorf("%d records are left", n)
			}
		}
	})
}
