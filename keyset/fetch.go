package keyset

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"
)

const (
	// fetchWithin bounds a fetch, and setBytes what it brings.
	fetchWithin = 10 * time.Second
	setBytes    = 256 << 10
)

// newClient follows no redirects: the URL that an operator named is the one that counts,
// and https there must not end elsewhere.
func newClient(t http.RoundTripper) http.Client {
	return http.Client{Transport: t, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// fetch gets a key set, and what is in it.
func fetch(ctx context.Context, client *http.Client, url string) ([]byte, keys, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchWithin)
	defer cancel()
	ask, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, keys{}, err
	}
	ask.Header.Set("Accept", "application/jwk-set+json, application/json") // RFC 7517, 8.5.2
	answer, err := client.Do(ask)
	if err != nil {
		return nil, keys{}, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return nil, keys{}, fmt.Errorf("%s responded with %s", url, answer.Status)
	}
	body, err := io.ReadAll(io.LimitReader(answer.Body, setBytes+1))
	if err != nil {
		return nil, keys{}, err
	}
	if len(body) > setBytes {
		return nil, keys{}, fmt.Errorf("the key set exceeds the limit of %d bytes", setBytes)
	}
	parsed, err := parse(body)
	return body, parsed, err
}

// record is a key set on the disk.
type record struct {
	Format  int             `json:"format"`
	Fetched int64           `json:"fetched"` // Unix ms
	Set     json.RawMessage `json:"set"`
}

const recordFormat = 1

func encode(fetched time.Time, set []byte) []byte {
	b, err := json.Marshal(record{recordFormat, fetched.UnixMilli(), set})
	if err != nil {
		panic(err) // the set was decoded before
	}
	return b
}

func newSet() *set { return &set{missing: make(map[string]uint64)} }

// decode returns a set that has to be fetched if it cannot be read.
func decode(b []byte) (*set, error) {
	s := newSet()
	var r record
	if err := json.Unmarshal(b, &r); err != nil {
		return s, err
	}
	if r.Format != recordFormat {
		return s, fmt.Errorf("the record has format %d; this release supports format %d", r.Format, recordFormat)
	}
	parsed, err := parse(r.Set)
	if err != nil {
		return s, err
	}
	s.keys, s.fetched = parsed, time.UnixMilli(r.Fetched)
	s.due = s.fetched.Add(refreshEvery)
	return s, nil
}
