package blob

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// credentialSource is one place where credentials can be.
type credentialSource struct {
	name string
	credentials.Provider
}

// credentialChain uses the first source that has credentials, or none. Unlike
// credentials.Chain, it remembers what it tried, for error messages.
type credentialChain struct {
	sources []credentialSource
	current credentials.Provider // guarded by the lock of credentials.Credentials
	outcome atomic.Value         // a string
}

func newCredentialChain() *credentialChain {
	c := &credentialChain{sources: []credentialSource{
		{"AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", &credentials.EnvAWS{}},
		{"the AWS credentials file", &credentials.FileAWSCredentials{}},
	}}
	switch {
	case cmp.Or(os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE"), os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"), os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI")) != "":
		c.sources = append(c.sources, credentialSource{"the container's role", &credentials.IAM{}})
	case !strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true"):
		c.sources = append(c.sources, credentialSource{"the instance's role", &credentials.IAM{}})
	}
	return c
}

// RetrieveWithCredContext implements credentials.Provider.
func (c *credentialChain) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	var tried []string
	for _, source := range c.sources {
		value, err := source.RetrieveWithCredContext(cc)
		if err == nil && value.AccessKeyID != "" && value.SecretAccessKey != "" {
			c.current = source.Provider
			c.outcome.Store("the credentials came from " + source.name)
			return value, nil
		}
		tried = append(tried, fmt.Sprintf("%s (%v)", source.name, cmp.Or(err, errors.New("not set"))))
	}
	c.current = nil
	c.outcome.Store("found no credentials in " + strings.Join(tried, ", "))
	return credentials.Value{SignerType: credentials.SignatureAnonymous}, nil
}

// Retrieve implements credentials.Provider.
func (c *credentialChain) Retrieve() (credentials.Value, error) {
	return c.RetrieveWithCredContext(nil)
}

// IsExpired implements credentials.Provider.
func (c *credentialChain) IsExpired() bool { return c.current == nil || c.current.IsExpired() }

// explain adds the origin of the credentials to an error that denies access.
func (b *bucket) explain(err error) error {
	if !isDenied(err) {
		return err
	}
	return fmt.Errorf("bucket %s: %w (%v)", b.name, err, b.credentials.outcome.Load())
}
