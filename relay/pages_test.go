package relay

import (
	"context"
	"runtime"
	"testing"
	"testing/synctest"
	"weak"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// endlessFeed returns one event after any position.
type endlessFeed struct{ Feed }

func (endlessFeed) Read(_ context.Context, _ room.ID, after uint64, _ int) ([][]byte, error) {
	event, err := (&wire.Event{Seq: after + 1}).MarshalVT()
	return [][]byte{event}, err
}

// However fast subscribers catch up, a topic keeps only its cached pages in memory.
func TestEvictedPagesAreFreed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hub := NewHub(HubConfig{Feed: endlessFeed{}})
		defer hub.Close()
		var cache pages
		var blocks []weak.Pointer[block]
		for after := range uint64(10 * maxPages) {
			b, err := cache.get(t.Context(), &topic{hub: hub}, after, 0)
			if err != nil {
				t.Fatal(err)
			}
			blocks = append(blocks, weak.Make(b))
		}
		synctest.Wait()
		runtime.GC()
		for i, b := range blocks {
			if held, cached := b.Value() != nil, i >= len(blocks)-maxPages; held != cached {
				t.Fatalf("page %d of %d is in memory: %t, want %t", i+1, len(blocks), held, cached)
			}
		}
		runtime.KeepAlive(&cache)
	})
}
