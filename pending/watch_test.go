package pending

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A new watcher sees each pending send once, whether it is written before, after or in the same
// batch as the watcher starts.
func TestWatchersSeeEachSendOnce(t *testing.T) {
	bubble(t, func(w *harness) {
		w.setPartitioned(true)
		w.send("ann", "1")
		time.Sleep(2 * Patience) // from now on sends are written at once
		var seen [3][]string
		for i, id := range []string{"2", "3", "4"} {
			w.q.Watch(lobby, func(p *wire.Pending) {
				for _, e := range p.Events {
					seen[i] = append(seen[i], e.ClientMsgId)
				}
			})
			w.send("ann", id)
		}
		time.Sleep(Patience)
		synctest.Wait()
		for i, got := range seen {
			if !slices.Equal(got, []string{"1", "2", "3", "4"}) {
				t.Errorf("watcher %d saw %q", i, got)
			}
		}
	})
}

// A retry that races with the delivery of its rejection gets that rejection.
func TestRetryDuringRejection(t *testing.T) {
	bubble(t, func(w *harness) {
		w.banned["eve"] = true
		w.setPartitioned(true)
		c := room.Command{ID: lobby, User: "eve", ClientMsgID: "1", Kind: room.Message, Content: "says 1"}
		w.q.Accept(c, func(*wire.Ack, error) {}, func(*wire.Ack, error) bool {
			w.send("eve", "1")
			return false // the original session is gone
		})
		time.Sleep(2 * Patience)
		w.setPartitioned(false)
		time.Sleep(2 * retryMax)
		w.expect("eve 1 not_member")
	})
}

func TestPendingSendHasItsMetadataAndAttachments(t *testing.T) {
	bubble(t, func(w *harness) {
		w.setPartitioned(true)
		var shown *wire.Detail
		w.q.Watch(lobby, func(p *wire.Pending) { shown = p.Events[0].Detail })
		var codes []string
		for _, metadata := range []string{`{"a":1}`, `{"a":1}`, `{"a":2}`} {
			c := room.Command{ID: lobby, User: "ann", ClientMsgID: "1", Kind: room.Message, Detail: &room.Detail{Metadata: metadata, Attachments: "[]"}}
			w.q.Accept(c, func(_ *wire.Ack, err error) { codes = append(codes, wire.Code(err)) }, func(*wire.Ack, error) bool { return true })
			time.Sleep(2 * Patience)
			synctest.Wait()
		}
		if shown.GetMetadata() != `{"a":1}` || shown.GetAttachments() != "[]" || !slices.Equal(codes, []string{"", "", wire.CodeConflict}) {
			t.Errorf("subscribers see %v, and the sends ended with %q", shown, codes)
		}
	})
}
