package blob

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"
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

// newClient returns a client of the service.
func (e endpoint) newClient(creds *credentials.Credentials) (*minio.Client, error) {
	options := &minio.Options{Secure: e.secure, Creds: creds, Region: e.region}
	if e.path != "" {
		next, err := minio.DefaultTransport(e.secure)
		if err != nil {
			return nil, err
		}
		options.Transport, options.BucketLookup = &prefixTransport{e.path, creds, next}, minio.BucketLookupPath
	}
	return minio.New(e.host, options)
}

// prefixTransport adds the endpoint's path to requests, which the S3 library cannot
// do. The signature covers the path, so the transport signs each request again.
type prefixTransport struct {
	prefix string
	creds  *credentials.Credentials
	next   http.RoundTripper
}

// signedRegion finds the region in the Authorization header of Signature Version 4.
var signedRegion = regexp.MustCompile(`/([^/]*)/s3/aws4_request`)

// RoundTrip implements http.RoundTripper.
func (t *prefixTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.URL.Path = t.prefix + r.URL.Path
	r.URL.RawPath = s3utils.EncodePath(r.URL.Path)
	if region := signedRegion.FindStringSubmatch(r.Header.Get("Authorization")); region != nil {
		key, err := t.creds.GetWithContext(nil)
		if err != nil {
			return nil, err
		}
		r = signer.SignV4(*r, key.AccessKeyID, key.SecretAccessKey, key.SessionToken, region[1])
	}
	return t.next.RoundTrip(r)
}
