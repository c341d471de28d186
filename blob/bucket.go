package blob

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"net/http"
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
}

// defaultEndpoint is that of AWS, which finds the region of a bucket by itself.
const defaultEndpoint = "https://s3.amazonaws.com"

// NewBucket returns the store of an address such as s3://bucket/prefix. The endpoint is the
// URL of the service, "" = that of AWS. The keys come from where other programs have them:
// AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, the file of AWS, or the machine's role.
func NewBucket(address, endpoint string) (Store, error) {
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "s3" || u.Host == "" {
		return nil, fmt.Errorf("invalid bucket address %q: must be s3://BUCKET or s3://BUCKET/PREFIX", address)
	}
	if endpoint == "" {
		endpoint = defaultEndpoint
	}
	at, err := url.Parse(endpoint)
	if err != nil || at.Host == "" || at.Scheme != "https" && at.Scheme != "http" {
		return nil, fmt.Errorf("invalid endpoint %q: must be a URL such as https://s3.example.com", endpoint)
	}
	client, err := minio.New(at.Host, &minio.Options{
		Secure: at.Scheme == "https",
		Creds:  credentials.NewChainCredentials([]credentials.Provider{&credentials.EnvAWS{}, &credentials.FileAWSCredentials{}, &credentials.IAM{}}),
	})
	return &bucket{client, u.Host, strings.Trim(u.Path, "/")}, err
}

func (b *bucket) key(name string) string { return path.Join(b.prefix, name) }

// Put implements Store.
func (b *bucket) Put(ctx context.Context, name string, data []byte) error {
	_, err := b.client.PutObject(ctx, b.name, b.key(name), bytes.NewReader(data), int64(len(data)), minio.PutObjectOptions{ContentType: "application/octet-stream"})
	return err
}

// Get implements Store.
func (b *bucket) Get(ctx context.Context, name string) ([]byte, error) {
	o, err := b.client.GetObject(ctx, b.name, b.key(name), minio.GetObjectOptions{})
	if err != nil {
		return nil, err
	}
	defer o.Close()
	data, err := io.ReadAll(o)
	if minio.ToErrorResponse(err).StatusCode == http.StatusNotFound {
		err = fmt.Errorf("%s: %w", name, fs.ErrNotExist)
	}
	return data, err
}

// List implements Store.
func (b *bucket) List(ctx context.Context, folder string) (all []Listed, err error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	for o := range b.client.ListObjects(ctx, b.name, minio.ListObjectsOptions{Prefix: b.key(folder) + "/", Recursive: true}) {
		if o.Err != nil {
			return nil, o.Err
		}
		all = append(all, Listed{strings.TrimPrefix(strings.TrimPrefix(o.Key, b.prefix), "/"), o.Size, o.LastModified})
	}
	return all, nil
}

// Delete implements Store.
func (b *bucket) Delete(ctx context.Context, name string) error {
	return b.client.RemoveObject(ctx, b.name, b.key(name), minio.RemoveObjectOptions{})
}
