package streams

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/wire"
)

// recorder is a reader. The feed's lock guards it.
type recorder struct {
	busy bool
	got  []string
}

func (r *recorder) Offer(d *wire.Delta) bool {
	if !r.busy {
		r.got = append(r.got, fmt.Sprintf("%d:%d:%s", d.Attempt, d.Offset, d.Text))
	}
	return !r.busy
}

func (r *recorder) End(err error) { r.got = append(r.got, "end"+wire.Code(err)) }

func TestFeedServesByOffset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &feed{interval: wire.DeltaInterval}
		pass := func() { <-time.After(2 * wire.DeltaInterval) }
		first, slow, late, ahead, wrong := &recorder{}, &recorder{busy: true}, &recorder{}, &recorder{}, &recorder{}
		f.attach(&wire.ReadStream{}, first)
		f.attach(&wire.ReadStream{}, slow)
		f.attach(&wire.ReadStream{Offset: 5}, ahead)
		f.add(0, "é", "") // at once
		f.add(0, "b", "") // gathered with the next
		f.add(0, "c", "")
		pass()
		f.attach(&wire.ReadStream{Offset: 2}, late)
		f.attach(&wire.ReadStream{Offset: 1}, wrong)
		f.mu.Lock()
		slow.busy = false
		f.mu.Unlock()
		pass()
		f.add(0, "de", "")
		pass()
		f.add(1, "x", "")
		f.add(0, "stale", "")
		pass()
		f.close(nil)
		for r, want := range map[*recorder]string{
			first: "0:0:é 0:2:bc 0:4:de 1:0:x end",
			slow:  "0:0:ébc 0:4:de 1:0:x end",
			late:  "0:2:bc 0:4:de 1:0:x end",
			ahead: "0:5:e 1:0:x end",
			wrong: "endbad_request",
		} {
			if got := strings.Join(r.got, " "); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	})
}
