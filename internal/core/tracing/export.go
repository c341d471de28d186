package tracing

import (
	"context"
	"encoding/hex"
	"log/slog"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
)

// Traced holds the hops that this node recorded for one trace.
type Traced struct {
	Trace string // 32 hex digits
	Hops  []admin.TraceHop
}

// exportInterval is the time between exports. It is also the minimum age of an
// exported hop, because several fields of a hop are filled in later.
const exportInterval = 5 * time.Second

// Export passes new hops to send until ctx ends, and then returns nil. Traces
// are samples, so a batch that send rejects is dropped. With a nil send, Export
// only waits for ctx.
func (t *Tracer) Export(ctx context.Context, send func(context.Context, []Traced) error, log *slog.Logger) error {
	if send == nil {
		<-ctx.Done()
		return nil
	}
	tick := time.NewTicker(exportInterval)
	defer tick.Stop()
	failing := false
	for {
		select {
		case now := <-tick.C:
			batch := t.takeUnexported(now.Add(-exportInterval))
			if len(batch) == 0 {
				continue
			}
			err := send(ctx, batch)
			if err != nil && !failing && ctx.Err() == nil {
				log.Warn("trace export failed; dropping traces", "err", err)
			}
			failing = err != nil
		case <-ctx.Done():
			return nil
		}
	}
}

// takeUnexported returns the hops that began by the cutoff and that no earlier
// call returned.
func (t *Tracer) takeUnexported(cutoff time.Time) (batch []Traced) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, hops := range t.traces {
		start := t.exported[id]
		end := start
		for end < len(hops) && hops[end].Arrived <= cutoff.UnixMicro() {
			end++
		}
		if end > start {
			t.exported[id] = end
			batch = append(batch, Traced{hex.EncodeToString(id[:]), slices.Clone(hops[start:end])})
		}
	}
	return batch
}
