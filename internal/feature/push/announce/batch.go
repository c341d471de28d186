package announce

import (
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

const (
	// callTimeout limits one call, and userTimeout extends it for each name, which may cross a slow link.
	callTimeout, userTimeout = 2 * time.Second, 5 * time.Millisecond
	// batchInterval is how long rooms collect for the next call to a group that was just called.
	batchInterval = 40 * time.Millisecond
	// maxBatchNames limits the users and messages of the rooms that share a call.
	maxBatchNames = 600
)

type destination struct {
	app   string
	group uint32
}

type request struct {
	handover peerop.Handover
	text     *text
	patient  bool          // it waits for batchInterval, so that others can join its call
	done     chan struct{} // closed when the fields below are set
	progress peerop.AlertProgress
	err      error
}

func (r *request) names() int {
	h := &r.handover
	return 2 + len(h.Users) + len(h.Behind) + len(h.Notice.Messages) + len(h.Notice.Deleted) + r.text.names()
}

// send hands a notice to the leader of a group.
func (a *announcer) send(ctx context.Context, to destination, r *request) (peerop.AlertProgress, error) {
	r.done = make(chan struct{})
	if r.handover.Notice.Members > BulkMembers || a.cfg.Replicas.Host().Leader(to.group) == a.cfg.Cluster.Node {
		a.call(ctx, to, []*request{r}, r.names())
	} else {
		a.queues.Add(to, r)
	}
	<-r.done
	return r.progress, r.err
}

// sendAll lets the rooms of an app share their calls to a group.
func (a *announcer) sendAll(to destination, waiting []*request) {
	ctx := a.cfg.Tasks.Context()
	defer backoff.Sleep(ctx, a.cfg.Pressure.BatchInterval(batchInterval))
	if !slices.ContainsFunc(waiting, func(r *request) bool { return !r.patient }) {
		for _, r := range waiting {
			r.patient = false
			a.queues.Add(to, r)
		}
		return
	}
	for len(waiting) > 0 {
		n, names := 1, waiting[0].names()
		for ; n < len(waiting) && names+waiting[n].names() <= maxBatchNames; n++ {
			names += waiting[n].names()
		}
		batch := waiting[:n]
		a.cfg.Tasks.Go(func() { a.call(ctx, to, batch, names) })
		waiting = waiting[n:]
	}
}

func (a *announcer) call(ctx context.Context, to destination, batch []*request, names int) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout+time.Duration(names)*userTimeout)
	defer cancel()
	args := peerop.HandOverAlertsArgs{App: to.app, Group: to.group, Handovers: make([]peerop.Handover, len(batch))}
	for i, r := range batch {
		args.Handovers[i] = a.withText(r)
	}
	results, err := query.CallLeader(ctx, a.cfg.Registry, to.group, peerop.HandOverAlerts, args)
	if err == nil && len(results) != len(batch) {
		err = wire.Errorf(wire.CodeInternal, "the leader of group %d returned %d results for %d notices", to.group, len(results), len(batch))
	}
	for i, r := range batch {
		if r.err = err; err == nil {
			r.progress = results[i]
		}
		close(r.done)
	}
}
