package files

import (
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/starling-im/starling/blob"
)

// maxConcurrentRequests limits the requests that one cleanup sends to the store at once.
const maxConcurrentRequests = 16

// forEach calls do for 0 to n-1 concurrently, and returns the error of each call. A
// failure does not stop the other calls.
func forEach(ctx context.Context, n int, do func(i int) error) []error {
	errs := make([]error, n)
	var calls errgroup.Group
	calls.SetLimit(maxConcurrentRequests)
	for i := range n {
		if errs[i] = ctx.Err(); errs[i] == nil {
			calls.Go(func() error { errs[i] = do(i); return nil })
		}
	}
	_ = calls.Wait() // the errors are in errs
	return errs
}

// deleteAll deletes objects, and returns the error for each.
func (f *Files) deleteAll(ctx context.Context, objects []blob.Listed) []error {
	return forEach(ctx, len(objects), func(i int) error { return f.deleteObject(ctx, objects[i].Name) })
}

// deleteObject deletes an object if it exists. The lock keeps reencrypt from writing it back.
func (f *Files) deleteObject(ctx context.Context, name string) error {
	defer f.lock(name)()
	return ignoreNotExist(f.cfg.Store.Delete(ctx, name))
}

// deleteOldVersions deletes what replace has left below a folder of a versioned bucket.
func (f *Files) deleteOldVersions(ctx context.Context, folder string) error {
	if b, ok := f.cfg.Store.(interface {
		DeleteOldVersions(ctx context.Context, folder string) error
	}); ok {
		return b.DeleteOldVersions(ctx, folder)
	}
	return nil
}

// summarize counts the failures of a cleanup, and returns one error for all of them.
func (f *Files) summarize(errs []error) error {
	errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	f.failures.Add(uint64(len(errs)))
	switch len(errs) {
	case 0:
		return nil
	case 1:
		return errs[0]
	}
	return fmt.Errorf("%d failures; the first: %w", len(errs), errs[0])
}

// CleanupFailures returns how many steps of Tidy and EraseUser have failed so far.
func (f *Files) CleanupFailures() uint64 { return f.failures.Load() }
