package attachment

import (
	"context"

	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/internal/core/outgoing"
)

// A cluster that rehearses a restore may share its bucket with production, whose newer files it would
// take for unused. So it only reads the bucket, and stores files on its nodes.

func (s *Service) rehearsal() bool { return s.cfg.Cluster.State().Rehearsal() }

// gatedBucket refuses all changes during a rehearsal. It does not embed the store, so that no further
// method reaches that unchecked.
type gatedBucket struct {
	store     blob.Store
	rehearsal func() bool
}

// Get implements blob.Store.
func (b gatedBucket) Get(ctx context.Context, name string) ([]byte, error) {
	return b.store.Get(ctx, name)
}

// List implements blob.Store.
func (b gatedBucket) List(ctx context.Context, folder string) ([]blob.Listed, error) {
	return b.store.List(ctx, folder)
}

// Put implements blob.Store.
func (b gatedBucket) Put(ctx context.Context, name string, data []byte) error {
	if b.rehearsal() {
		return outgoing.ErrRehearsal
	}
	return b.store.Put(ctx, name, data)
}

// Delete implements blob.Store.
func (b gatedBucket) Delete(ctx context.Context, name string) error {
	if b.rehearsal() {
		return outgoing.ErrRehearsal
	}
	return b.store.Delete(ctx, name)
}

// DeleteOldVersions is that of a versioned bucket, and does nothing in any other store.
func (b gatedBucket) DeleteOldVersions(ctx context.Context, folder string) error {
	versioned, ok := b.store.(interface {
		DeleteOldVersions(ctx context.Context, folder string) error
	})
	switch {
	case !ok:
		return nil
	case b.rehearsal():
		return outgoing.ErrRehearsal
	}
	return versioned.DeleteOldVersions(ctx, folder)
}

// Probe implements bucketProber. A probe writes an object.
func (b gatedBucket) Probe(ctx context.Context, name string) map[string]error {
	if prober, ok := b.store.(bucketProber); ok && !b.rehearsal() {
		return prober.Probe(ctx, name)
	}
	return nil
}
