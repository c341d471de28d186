package dirsync

import (
	"context"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
)

// superseded reports whether this node knows of a recovery after an epoch of the directory's room,
// which is one more than that of group 0. A subscription does not always end with its epoch: a replica
// that is rebuilt after the recovery starts empty and passes through the old one.
func (d *Directory) superseded(epoch uint64) bool {
	return max(d.cfg.Replicas.Host().Epoch(0)+1, d.cfg.Hub.Epoch(cluster.DirectoryRoom)) > max(1, epoch)
}

// duringEpoch returns a context that ends soon after an epoch is superseded.
func (d *Directory) duringEpoch(ctx context.Context, epoch uint64) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer cancel()
		for ctx.Err() == nil && !d.superseded(epoch) {
			backoff.Sleep(ctx, locateInterval)
		}
	}()
	return ctx, func() { cancel(); <-done }
}
