package router

import (
	"context"
	"fmt"
	"time"

	"github.com/starling-im/starling/wire"
)

// slowPageLifetime is how long a page that nobody waits for is kept after its arrival.
const slowPageLifetime = 10 * time.Second

// slowPage is a history request across an uplink. It can take longer than its caller may wait, so it
// goes on, and the caller's retry takes it over. Starting again would fill the link and never finish.
type slowPage struct {
	started time.Time
	done    chan struct{}
	answer  *wire.Frame
	err     error
}

// askAcrossUplink returns the response to a history request, and when that request was sent.
func (rt *Router) askAcrossUplink(ctx context.Context, node string, f *wire.Frame) (*wire.Frame, time.Time, error) {
	request, _ := f.MarshalVT() // cannot fail
	key := fmt.Sprintf("%d %s", rt.cfg.Cluster.State().LastDeletion(), request)
	abandoned, _ := rt.slowPages.LoadAndDelete(key)
	p, _ := abandoned.(*slowPage)
	if p == nil {
		p = &slowPage{started: time.Now(), done: make(chan struct{})}
		go func() {
			attempt, cancel := rt.cfg.Peers.WithTimeout(context.WithoutCancel(ctx), node, bulkPageTimeout)
			defer cancel()
			defer context.AfterFunc(rt.cfg.Tasks.Context(), cancel)()
			p.answer, p.err = rt.cfg.Peers.AskBulk(attempt, node, f)
			close(p.done)
			time.AfterFunc(slowPageLifetime, func() { rt.slowPages.CompareAndDelete(key, p) })
		}()
	}
	select {
	case <-p.done:
	case <-ctx.Done():
	}
	select {
	case <-p.done:
		return p.answer, p.started, p.err
	default:
		if time.Since(p.started) >= pageTimeout { // else the caller has lost interest
			rt.slowPages.Store(key, p)
		}
		return nil, p.started, retryable(wire.CodeUnavailable, "node %q did not respond in time", node)
	}
}
