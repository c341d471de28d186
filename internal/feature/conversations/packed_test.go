package conversations

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/starling-im/starling/wire"
)

func TestPackedEntriesKeepTheirEvents(t *testing.T) {
	for _, n := range []int{minPacked - 1, minPacked, maxPacked, 2*maxPacked + 1} {
		items, want := make([]*item, n), make([]string, n)
		for i := range items {
			c := &wire.Conversation{Room: fmt.Sprint("dm/alice/user-", i), Title: strings.Repeat("title ", i)}
			want[i] = string(wire.EncodeEvent(&wire.Event{Seq: uint64(i + 1), Detail: &wire.Detail{Conversation: c}}))
			items[i] = &item{watched: &entry{stored: new(want[i])}}
		}
		pack(items)
		held, counted := 0, map[*string]bool{}
		for _, it := range items {
			if stored := it.watched.stored; !counted[stored] {
				held, counted[stored] = held+len(*stored), true
			}
		}
		if plain := len(strings.Join(want, "")); n >= maxPacked && held > plain/2 {
			t.Errorf("%d entries hold %d of %d bytes", n, held, plain)
		}
		for range 2 { // packed, and then unpacked
			blocks := unpacked{}
			for i, it := range slices.Backward(items) {
				if got := blocks.event(it.watched); string(wire.EncodeEvent(got)) != want[i] {
					t.Errorf("entry %d of %d has %v", i, n, got)
				}
			}
		}
	}
}
