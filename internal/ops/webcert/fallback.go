package webcert

import (
	"context"
	"time"
)

// fallbackDelay is how long after its start a node leaves all orders to the cluster.
const fallbackDelay = 2 * leaseLife

// fallbackTime returns a function that says when a node should order by itself: once half of the time
// for the renewal has passed, and the cluster records no attempts. Failed orders are recorded, so an
// authority that is down gets no additional ones.
func fallbackTime(cluster repository, folder string) func() time.Time {
	earliest := time.Now().Add(fallbackDelay)
	return func() time.Time {
		d := cluster.get()
		at := later(earliest, d.Orders[folder].Next.Add(maxOrderDelay))
		if c := d.certificate(folder); c != nil {
			return later(at, c.Leaf.NotAfter.Add(-lifetime(c)/6))
		}
		return at
	}
}

// writeThrough copies each new certificate to the node's folder, where release 0.5.0 looks after a rollback.
func (r *renewer) writeThrough(ctx context.Context, local repository) {
	for ctx.Err() == nil {
		changed, from := r.changed(), r.repo.get()
		persist(ctx, local, r.log, func(d *document) error {
			if !newer(from.certificate(r.folder), d.certificate(r.folder)) {
				return errUnchanged
			}
			d.remove(r.folder)
			d.addMissing(from, r.folder)
			return nil
		})
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}
