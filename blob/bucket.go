package blob

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"path"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// bucket is a Store in a bucket of S3, or of what speaks like it.
type bucket struct {
	client       *minio.Client
	name, prefix string
	credentials  *credentialChain
	belowPath    bool // the endpoint has a path
}

// NewBucket returns the store of an address such as s3://bucket/prefix. The endpoint is the
// URL of the service, "" = that of AWS. The keys come from where other programs have them:
// AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, the file of AWS, or the machine's role.
func NewBucket(address, endpoint string) (Store, error) {
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "s3" || u.Host == "" {
		return nil, fmt.Errorf("invalid bucket address %q: must be s3://BUCKET or s3://BUCKET/PREFIX", address)
	}
	at, err := parseEndpoint(endpoint, u.Host)
	if err != nil {
		return nil, err
	}
	b := &bucket{name: u.Host, prefix: strings.Trim(u.Path, "/"), credentials: newCredentialChain(), belowPath: at.path != ""}
	b.client, err = at.newClient(credentials.New(b.credentials))
	return b, err
}

func (b *bucket) key(name string) string { return path.Join(b.prefix, name) }

// Put implements Store.
func (b *bucket) Put(ctx context.Context, name string, data []byte) error {
	_, err := b.put(ctx, name, data)
	return err
}

// put stores an object, and returns its version ID if the bucket is versioned.
func (b *bucket) put(ctx context.Context, name string, data []byte) (version string, err error) {
	// prefixTransport cannot sign a body in chunks again, so a checksum protects the body.
	// An empty body in chunks would lack Content-Length, which S3 requires.
	unchunked := b.belowPath || len(data) == 0
	options := minio.PutObjectOptions{ContentType: "application/octet-stream", DisableContentSha256: unchunked, SendContentMd5: unchunked}
	info, err := b.client.PutObject(ctx, b.name, b.key(name), bytes.NewReader(data), int64(len(data)), options)
	return info.VersionID, b.explain(err)
}

// Get implements Store.
func (b *bucket) Get(ctx context.Context, name string) ([]byte, error) {
	o, err := b.client.GetObject(ctx, b.name, b.key(name), minio.GetObjectOptions{})
	if err != nil {
		return nil, err
	}
	defer o.Close()
	data, err := io.ReadAll(o)
	if isMissing(err) {
		err = fmt.Errorf("%s: %w", name, fs.ErrNotExist)
	}
	return data, b.explain(err)
}

// List implements Store.
func (b *bucket) List(ctx context.Context, folder string) (all []Listed, err error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	for o := range b.client.ListObjects(ctx, b.name, minio.ListObjectsOptions{Prefix: b.key(folder) + "/", Recursive: true}) {
		if o.Err != nil {
			return nil, b.explain(o.Err)
		}
		all = append(all, Listed{strings.TrimPrefix(strings.TrimPrefix(o.Key, b.prefix), "/"), o.Size, o.LastModified})
	}
	return all, ctx.Err() // a canceled listing may end without an error
}
