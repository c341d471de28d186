package blob

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"

	"github.com/minio/minio-go/v7"
)

const probeContent = "Starling tests this bucket."

// Probe tries each operation on an object that no one else uses. It returns the errors by
// operation: "put", "ranged get", "list" or "delete".
func (b *bucket) Probe(ctx context.Context, name string) map[string]error {
	failed := map[string]error{}
	passes := func(operation string, err error) bool {
		if err != nil {
			failed[operation] = err
		}
		return err == nil
	}
	// A locked bucket must not gain a version with every probe.
	_, err := b.Get(ctx, name)
	exists := err == nil || isDenied(err) && b.probeList(ctx, name) == nil
	if exists && !passes("delete", b.probeDelete(ctx, name)) {
		return failed
	}
	if passes("put", b.Put(ctx, name, []byte(probeContent))) {
		passes("ranged get", b.probeRange(ctx, name))
		passes("list", b.probeList(ctx, name))
		passes("delete", b.probeDelete(ctx, name))
	}
	return failed
}

func (b *bucket) probeRange(ctx context.Context, name string) error {
	const first, last = 9, 13
	var options minio.GetObjectOptions
	_ = options.SetRange(first, last) // the range is valid
	data, err := b.get(ctx, name, options)
	if err == nil && string(data) != probeContent[first:last+1] {
		return errors.New("the response has other bytes than the requested ones")
	}
	return err
}

func (b *bucket) probeList(ctx context.Context, name string) error {
	all, err := b.List(ctx, path.Dir(name))
	if err == nil && !slices.ContainsFunc(all, func(l Listed) bool { return l.Name == name }) {
		return errors.New("the listing lacks a new object")
	}
	return err
}

func (b *bucket) probeDelete(ctx context.Context, name string) error {
	if err := b.Delete(ctx, name); err != nil {
		return err
	}
	switch _, err := b.Get(ctx, name); {
	case err == nil:
		return errors.New("a deleted object can still be read")
	case errors.Is(err, fs.ErrNotExist), isDenied(err): // S3 says 404 only to those who may list
		return nil
	default:
		return err
	}
}
