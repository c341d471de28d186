package blob

import (
	"cmp"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// endpoint locates an S3 service.
type endpoint struct {
	host   string
	secure bool
	path   string // "" or "/PREFIX"
	region string // "" = ask the service
}

// parseEndpoint parses the URL of the service that has a bucket; "" means AWS.
func parseEndpoint(text, bucket string) (endpoint, error) {
	region := cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION"))
	switch {
	case text != "":
	case strings.HasPrefix(region, "cn-"):
		text = "https://s3." + region + ".amazonaws.com.cn"
	case strings.HasPrefix(region, "us-gov-"):
		text = "https://s3." + region + ".amazonaws.com"
	default:
		text = "https://s3.amazonaws.com"
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" {
		return endpoint{}, fmt.Errorf("invalid endpoint %q: must be a URL such as https://s3.example.com", text)
	}
	e := endpoint{host: u.Host, secure: u.Scheme == "https", path: strings.TrimRight(u.Path, "/"), region: region}
	if e.path == "/"+bucket { // some providers show the bucket's URL as the endpoint
		e.path = ""
	}
	if s3utils.IsAmazonEndpoint(*u) {
		// AWS reports the region of a bucket, which need not be that of this machine.
		e.region = ""
	}
	return e, nil
}

// newClient returns a client of the service. While byHost is set, it puts the bucket into the host name.
func (e endpoint) newClient(creds *credentials.Credentials, byHost *atomic.Bool) (*minio.Client, error) {
	next, err := minio.DefaultTransport(e.secure)
	if err != nil {
		return nil, err
	}
	lookup := func(url.URL, string) minio.BucketLookupType {
		switch {
		case e.path != "":
			return minio.BucketLookupPath
		case byHost.Load():
			return minio.BucketLookupDNS
		}
		return minio.BucketLookupAuto
	}
	return minio.New(e.host, &minio.Options{Secure: e.secure, Creds: creds, Region: e.region, Transport: &transport{e, creds, next}, BucketLookupViaURL: lookup})
}

// pathRefusals are the error codes with which Tencent, Alibaba, Huawei and Volcengine demand the
// bucket's name in the host name.
var pathRefusals = []string{"PathStyleDomainForbidden", "SecondLevelDomainForbidden", "VirtualHostDomainRequired", "InvalidPathAccess"}

// addressed makes a request, and repeats it if the service wants the bucket in the host name. The
// endpoint does not tell: a bucket "s3" at s3.example.com is addressed by path.
func (b *bucket) addressed(request func() error) error {
	err := request()
	if slices.Contains(pathRefusals, response(err).Code) {
		b.byHost.Store(true)
		err = request()
	}
	return err
}
