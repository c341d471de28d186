package access

import (
	"crypto"
	"fmt"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/keyset"
	"github.com/starling-im/starling/wire"
)

// keySetNotePrefix is the first byte of the keys of stored key sets.
const keySetNotePrefix = 'k'

// keySetStore stores key sets as node-local records.
type keySetStore struct{ host replica.Host }

// Keep implements keyset.Store.
func (s keySetStore) Keep(url string, record []byte) error {
	return s.host.Keep(consensus.Note{Key: append([]byte{keySetNotePrefix}, url...), Value: record})
}

// Each implements keyset.Store.
func (s keySetStore) Each(fn func(url string, record []byte) error) error {
	return s.host.Notes([]byte{keySetNotePrefix}, func(n consensus.Note) error { return fn(string(n.Key[1:]), n.Value) })
}

func (s *Service) openKeySets() (err error) {
	s.keySets, err = keyset.Open(keyset.Config{
		Store: keySetStore{s.cfg.Replicas.Host()}, Life: s.cfg.KeySetLife, Transport: s.cfg.Transport, Log: s.cfg.Log,
	})
	if err != nil {
		return fmt.Errorf("reading key sets from the data folder: %w", err)
	}
	s.trackKeySets(s.cfg.Cluster.State())
	return nil
}

// KeySets returns the keys of the apps' identity providers. It is nil before Open.
func (s *Service) KeySets() *keyset.Cache { return s.keySets }

// IssuerOf returns an issuer that looks its keys up in the key set at a URL.
func (s *Service) IssuerOf(keySet string) edge.Issuer {
	return edge.Issuer{
		KeySet: keySet,
		KeyFor: func(kid, alg string) (crypto.PublicKey, error) { return s.keySets.KeyFor(keySet, kid, alg) },
		Cached: func(kid, alg string) (crypto.PublicKey, bool) { return s.keySets.Cached(keySet, kid, alg) },
	}
}

// checkIssuerKey returns ErrRevoked if no issuer of an app has the key that a Token.IssuerKey refers to.
func (s *Service) checkIssuerKey(app directory.App, reference string) error {
	if reference == "" {
		return nil
	}
	var issuers []edge.Issuer
	for _, i := range app.Issuers {
		issuers = append(issuers, s.IssuerOf(i.KeySet))
	}
	err := edge.CheckIssuerKey(reference, issuers)
	if err == nil || wire.Code(err) == wire.CodeOverloaded { // the node is fetching the issuer's keys
		return err
	}
	return ErrRevoked
}

// trackKeySets makes the cache hold the key sets that the directory names. A node
// without a copy of the directory keeps the ones that it has.
func (s *Service) trackKeySets(state *directory.State) {
	if state.Version() > 0 {
		s.keySets.Want(state.KeySets())
	}
}

var (
	keySetCount  = metric.New("key_sets", "Key sets of token issuers, by whether the last fetch succeeded.", "fetched")
	keySetOldest = metric.New("key_set_oldest_seconds", "Age of the least recently fetched key set; 0 if there are none.")
)

// Collect reports how fresh the key sets are.
func (s *Service) Collect(sink metric.Sink) {
	var fetched, failed float64
	var oldest time.Duration
	for _, k := range s.keySets.Stats() {
		if k.Failure == nil {
			fetched++
		} else {
			failed++
		}
		if !k.Fetched.IsZero() {
			oldest = max(oldest, time.Since(k.Fetched))
		}
	}
	sink.Gauge(keySetCount, fetched, "yes")
	sink.Gauge(keySetCount, failed, "no")
	sink.Gauge(keySetOldest, oldest.Seconds())
}
