package keyset

import (
	"cmp"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/MicahParks/jwkset"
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
func fetch(ctx context.Context, client *http.Client, url string) ([]byte, map[string]crypto.PublicKey, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchWithin)
	defer cancel()
	ask, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, nil, err
	}
	ask.Header.Set("Accept", "application/jwk-set+json, application/json") // RFC 7517, 8.5.2
	answer, err := client.Do(ask)
	if err != nil {
		return nil, nil, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return nil, nil, fmt.Errorf("%s responded with %s", url, answer.Status)
	}
	body, err := io.ReadAll(io.LimitReader(answer.Body, setBytes+1))
	if err != nil {
		return nil, nil, err
	}
	if len(body) > setBytes {
		return nil, nil, fmt.Errorf("the key set exceeds the limit of %d bytes", setBytes)
	}
	keys, err := parse(body)
	return body, keys, err
}

// parse returns the keys of a set that sign tokens, by kid. Others are passed over, as
// RFC 7517, 5, says.
func parse(body []byte) (map[string]crypto.PublicKey, error) {
	var all struct{ Keys []json.RawMessage }
	if err := json.Unmarshal(body, &all); err != nil {
		return nil, fmt.Errorf("invalid key set: %w", err)
	}
	keys := make(map[string]crypto.PublicKey)
	for _, text := range all.Keys {
		k, err := jwkset.NewJWKFromRawJSON(text, jwkset.JWKMarshalOptions{}, jwkset.JWKValidateOptions{})
		is := k.Marshal()
		if err != nil || is.KID == "" || cmp.Or(is.USE, jwkset.UseSig) != jwkset.UseSig {
			continue
		}
		if alg := algorithm(k.Key()); alg != "" && cmp.Or(is.ALG, alg) == alg {
			keys[is.KID] = k.Key()
		}
	}
	if len(keys) == 0 {
		return nil, errors.New("the key set has no key with a kid for RS256, ES256 or EdDSA")
	}
	return keys, nil
}

// The sizes of RSA keys that are taken, in bits: the least of RFC 7518, 3.3, and what a
// signature may cost to check.
const (
	leastRSA = 2048
	mostRSA  = 8192
)

// algorithm returns the one by which a key signs here, "" if there is none.
func algorithm(key any) jwkset.ALG {
	switch k := key.(type) {
	case *rsa.PublicKey:
		if bits := k.N.BitLen(); leastRSA <= bits && bits <= mostRSA {
			return jwkset.AlgRS256
		}
	case *ecdsa.PublicKey:
		if k.Curve == elliptic.P256() {
			return jwkset.AlgES256
		}
	case ed25519.PublicKey:
		return jwkset.AlgEdDSA
	}
	return ""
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
	keys, err := parse(r.Set)
	if err != nil {
		return s, err
	}
	s.keys, s.fetched = keys, time.UnixMilli(r.Fetched)
	s.due = s.fetched.Add(refreshEvery)
	return s, nil
}
