package webcert

import (
	"context"
	"crypto/tls"
	"encoding/pem"
	"reflect"
	"slices"

	"github.com/caddyserver/certmagic"
)

// shared is what all nodes inherit from those with the setting shared_address.
type shared struct {
	Address string `json:"address"`
	// Authority is set if the nodes use ACME, for the host of Address, for Names and for their own names.
	Authority string   `json:"authority,omitempty"`
	Email     string   `json:"email,omitempty"`
	Names     []string `json:"names,omitempty"`
	// Chain and Key are the files of the node FilesOf, in PEM.
	Chain   string `json:"chain,omitempty"`
	Key     string `json:"key,omitempty"`
	FilesOf string `json:"files_of,omitempty"`
}

// share publishes this node's settings when it starts, and when its files change. It does not react to
// what other nodes publish, so different settings cause no endless writes.
func (s *Service) share(ctx context.Context) {
	for ctx.Err() == nil {
		files := s.files.current.Load()
		if files != nil && !covers(files, hostOf(s.cfg.SharedAddress)) {
			s.cfg.Log.Warn("web.cert is not shared, because it has expired or does not cover shared_address", "shared_address", s.cfg.SharedAddress)
		}
		persist(ctx, s.cluster, s.cfg.Log, func(d *document) error {
			next := s.cfg.publish(d.Shared, files)
			if reflect.DeepEqual(next, d.Shared) {
				return errUnchanged
			}
			d.Shared = next
			return nil
		})
		s.await(ctx, func() bool { return s.files.current.Load() != files })
	}
}

// publish returns the shared settings with those of this node applied.
func (c Config) publish(next shared, files *tls.Certificate) shared {
	next.Address = c.SharedAddress
	host, current := hostOf(c.SharedAddress), parsePair(next.Chain, next.Key)
	superseded := next.FilesOf != c.Cluster.Node && covers(current, host) && newer(current, files)
	switch {
	case len(c.ACMENames) > 0: // shared files stay, and serve until the first order succeeds
		next.Authority, next.Email, next.Names = c.ACMEAuthority, c.ACMEEmail, nil
		for _, name := range c.ACMENames {
			if !slices.Contains([]string{host, hostOf(c.PublicAddress), hostOf(c.Addr)}, name) {
				next.Names = append(next.Names, name)
			}
		}
	case covers(files, host) && !superseded:
		key, _ := certmagic.PEMEncodePrivateKey(files.PrivateKey) // it encodes all keys that package tls loads
		next = shared{Address: c.SharedAddress, Key: string(key), FilesOf: c.Cluster.Node}
		for _, der := range files.Certificate {
			next.Chain += string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
		}
	}
	return next
}
