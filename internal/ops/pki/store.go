package pki

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/atomicfile"
	"github.com/starling-im/starling/internal/textfile"
)

// SignerFolder is the folder, within a node's data folder, with the certificate
// authorities of the regions that the node signs for: REGION.crt and REGION.key.
const SignerFolder = "signer"

func readCredentials(caFile, certFile, keyFile string) (identity.Credentials, error) {
	var pems [3][]byte
	for i, name := range []string{caFile, certFile, keyFile} {
		var err error
		if pems[i], err = textfile.ReadPEM(name); err != nil {
			return identity.Credentials{}, err
		}
	}
	return identity.NewCredentials(pems[0], pems[1], pems[2])
}

// authorities are the regional certificate authorities that this node holds. Most nodes have none.
type authorities struct {
	dir      string
	mu       sync.Mutex                                     // serializes writers of byRegion
	byRegion atomic.Pointer[map[string]*identity.Authority] // copy on write
}

// all returns the authorities by region. The caller must not modify the map.
func (s *authorities) all() map[string]*identity.Authority {
	if current := s.byRegion.Load(); current != nil {
		return *current
	}
	return nil
}

// get returns the authority of a region, or nil if this node does not sign for it.
func (s *authorities) get(region string) *identity.Authority { return s.all()[region] }

// load reads the authorities from disk.
func (s *authorities) load() error {
	keyFiles, err := filepath.Glob(filepath.Join(s.dir, "*.key"))
	if err != nil {
		return err
	}
	for _, keyFile := range keyFiles {
		key, err := textfile.ReadPEM(keyFile)
		if err != nil {
			return err
		}
		chain, err := textfile.ReadPEM(strings.TrimSuffix(keyFile, ".key") + ".crt")
		if err != nil {
			return err
		}
		a, err := identity.Load(chain, key)
		if err != nil {
			return fmt.Errorf("%s: %w", keyFile, err)
		}
		s.use(a)
	}
	return nil
}

// add saves an authority and starts to use it. It replaces any other of the same region.
func (s *authorities) add(a *identity.Authority) error {
	key, err := a.KeyPEM()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return err
	}
	// load looks for key files. Removing the key first and writing it last ensures that
	// it never finds a key beside the wrong certificate.
	base := filepath.Join(s.dir, a.Region())
	if err := os.Remove(base + ".key"); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if err := atomicfile.WriteSync(base+".crt", a.PEM()); err != nil {
		return err
	}
	if err := atomicfile.WriteSync(base+".key", key); err != nil {
		return err
	}
	s.use(a)
	return nil
}

func (s *authorities) use(a *identity.Authority) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := map[string]*identity.Authority{}
	maps.Copy(next, s.all())
	next[a.Region()] = a
	s.byRegion.Store(&next)
}
