package blob

import (
	"net/http"
	"net/url"
	"regexp"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"
)

// transport does what the S3 library cannot: it adds the endpoint's path to requests, and
// translates other services' dialects of versioning.
type transport struct {
	endpoint endpoint
	creds    *credentials.Credentials
	next     http.RoundTripper
}

// signedRegion finds the region in the Authorization header of Signature Version 4.
var signedRegion = regexp.MustCompile(`/([^/]*)/s3/aws4_request`)

// RoundTrip implements http.RoundTripper.
func (t *transport) RoundTrip(original *http.Request) (*http.Response, error) {
	r := original.Clone(original.Context())
	// Requests for the credentials of a role also come this way.
	if e := t.endpoint; e.path != "" && r.URL.Hostname() == (&url.URL{Host: e.host}).Hostname() {
		r.URL.Path = e.path + r.URL.Path
		r.URL.RawPath = s3utils.EncodePath(r.URL.Path)
	}
	translateQuery(r.URL)
	// The signature covers the URL.
	if region := signedRegion.FindStringSubmatch(r.Header.Get("Authorization")); region != nil && *r.URL != *original.URL {
		key, err := t.creds.GetWithContext(nil)
		if err != nil {
			return nil, err
		}
		r = signer.SignV4(*r, key.AccessKeyID, key.SecretAccessKey, key.SessionToken, region[1])
	}
	response, err := t.next.RoundTrip(r)
	if err == nil && response.StatusCode == http.StatusOK {
		err = translateResponse(r, response)
	}
	if err != nil {
		return nil, err
	}
	return response, nil
}
