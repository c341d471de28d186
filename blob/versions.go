package blob

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"
)

// ErrOldVersions is wrapped by the error of a [Replace] that stored the object, but
// could not delete its earlier versions.
var ErrOldVersions = errors.New("cannot delete earlier versions")

// Replace is Put, but also deletes the earlier versions that a versioned bucket keeps.
func Replace(ctx context.Context, s Store, name string, data []byte) error {
	b, ok := s.(*bucket)
	if !ok {
		return s.Put(ctx, name, data)
	}
	current, err := b.put(ctx, name, data)
	if err != nil || !hasVersion(current) {
		return err
	}
	versions, err := b.versions(ctx, name)
	if isUnsupported(err) { // some services assign IDs, but keep no versions
		return nil
	}
	if i := slices.Index(versions, current); i >= 0 { // later versions belong to other writers
		err = b.deleteVersions(ctx, name, versions[i+1:])
	}
	if err != nil {
		return fmt.Errorf("%w of %s: %w", ErrOldVersions, name, b.explain(err))
	}
	return nil
}

// DeleteOldVersions deletes the noncurrent versions of the objects below a folder, which a failed
// [Replace] leaves behind.
func (b *bucket) DeleteOldVersions(ctx context.Context, folder string) error {
	prefix, old, current := b.key(folder)+"/", map[string][]string{}, map[string]bool{}
	err := b.list(ctx, minio.ListObjectsOptions{Prefix: prefix, Recursive: true, WithVersions: true}, func(o minio.ObjectInfo) {
		if name := path.Join(folder, strings.TrimPrefix(o.Key, prefix)); o.IsLatest {
			current[name] = true
		} else if o.VersionID != "" {
			old[name] = append(old[name], o.VersionID)
		}
	})
	if isUnsupported(err) || isDenied(err) && b.unversioned(ctx, folder) {
		return nil
	}
	for name, ids := range old {
		if err == nil && current[name] { // a service may not say which version is current
			err = b.deleteVersions(ctx, name, ids)
		}
	}
	if err != nil {
		return fmt.Errorf("%w in %s: %w", ErrOldVersions, folder, b.explain(err))
	}
	return nil
}

// unversioned reports whether a folder is empty, or its newest object has no version ID.
func (b *bucket) unversioned(ctx context.Context, folder string) bool {
	all, err := b.List(ctx, folder)
	slices.SortFunc(all, func(x, y Listed) int { return y.Changed.Compare(x.Changed) })
	for _, l := range all {
		if info, err := b.client.StatObject(ctx, b.name, b.key(l.Name), minio.StatObjectOptions{}); !isMissing(err) {
			return err == nil && !hasVersion(info.VersionID)
		}
	}
	return err == nil
}

// Delete implements Store. It deletes all versions of the object, because a plain
// DELETE in a versioned bucket only hides the object behind a marker.
func (b *bucket) Delete(ctx context.Context, name string) error {
	versions, err := b.versions(ctx, name)
	switch {
	case err == nil && slices.ContainsFunc(versions, hasVersion):
		err = b.deleteVersions(ctx, name, versions)
	case err == nil:
		err = b.deleteUnversioned(ctx, name)
	case isDenied(err):
		err = b.deleteUnlisted(ctx, name, err)
	case isUnsupported(err):
		err = b.deleteVersion(ctx, name, "")
	}
	if err != nil {
		return fmt.Errorf("cannot delete %s: %w", name, b.explain(err))
	}
	return nil
}

// deleteUnversioned deletes an object without a version ID. A plain DELETE needs no
// permission for versions. If versioning was enabled after the object was written,
// that DELETE leaves the object and a marker.
func (b *bucket) deleteUnversioned(ctx context.Context, name string) error {
	if err := b.deleteVersion(ctx, name, ""); err != nil {
		return err
	}
	versions, err := b.versions(ctx, name)
	if err != nil {
		return err
	}
	return b.deleteVersions(ctx, name, versions)
}

// deleteUnlisted deletes an object whose versions this client may not list. It
// leaves a versioned object in place, so that the caller can see it and retry.
func (b *bucket) deleteUnlisted(ctx context.Context, name string, refusal error) error {
	info, err := b.client.StatObject(ctx, b.name, b.key(name), minio.StatObjectOptions{})
	switch {
	case isMissing(err):
		return nil
	case err != nil:
		return err
	case info.VersionID != "":
		return fmt.Errorf("the bucket is versioned, which requires the permissions s3:ListBucketVersions and s3:DeleteObjectVersion: %w", refusal)
	}
	return b.deleteVersion(ctx, name, "")
}

// versions returns the IDs of an object's versions and delete markers, newest first.
func (b *bucket) versions(ctx context.Context, name string) (ids []string, err error) {
	key := b.key(name)
	var found []minio.ObjectInfo
	err = b.list(ctx, minio.ListObjectsOptions{Prefix: key, Recursive: true, WithVersions: true}, func(o minio.ObjectInfo) {
		if o.Key == key {
			found = append(found, o)
		}
	})
	if err != nil {
		return nil, err
	}
	return sortedIDs(found), nil
}

// deleteVersions deletes the oldest version first, so that a failure never makes an
// old version the current one.
func (b *bucket) deleteVersions(ctx context.Context, name string, newestFirst []string) error {
	for _, id := range slices.Backward(newestFirst) {
		if err := b.deleteVersion(ctx, name, id); err != nil {
			return fmt.Errorf("version %s (check the permission s3:DeleteObjectVersion and Object Lock): %w", id, err)
		}
	}
	return nil
}

func (b *bucket) deleteVersion(ctx context.Context, name, id string) error {
	err := b.client.RemoveObject(ctx, b.name, b.key(name), minio.RemoveObjectOptions{VersionID: id})
	if isMissing(err) {
		return nil
	}
	return err
}

// hasVersion reports whether a version ID was assigned while versioning was enabled.
func hasVersion(id string) bool { return id != "" && id != "null" }

// isUnsupported reports whether the server does not implement a request.
func isUnsupported(err error) bool {
	switch response(err).StatusCode {
	case http.StatusBadRequest, http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented:
		return true
	}
	return false
}

func isDenied(err error) bool {
	status := response(err).StatusCode
	return status == http.StatusForbidden || status == http.StatusUnauthorized
}

// isMissing reports whether an object does not exist. A missing bucket is a different error.
func isMissing(err error) bool {
	r := response(err)
	return r.StatusCode == http.StatusNotFound && r.Code != minio.NoSuchBucket
}

// response returns the server's error response in err, or the zero value.
func response(err error) (r minio.ErrorResponse) {
	errors.As(err, &r)
	return r
}
