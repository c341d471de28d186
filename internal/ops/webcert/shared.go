package webcert

import (
	"context"
	"crypto/tls"
	"encoding/pem"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"github.com/caddyserver/certmagic"

	"github.com/starling-im/starling/internal/atomicfile"
)

// publisherFile marks the data folder of a node that has had shared_address. Without it, a new
// machine under the name of a lost publisher would withdraw the certificates of all nodes.
const publisherFile = "shared-address"

// shared is what all nodes inherit from those with the setting shared_address.
type shared struct {
	Address string `json:"address"`
	// Publisher is the node that published last. Only it can withdraw the settings.
	Publisher string `json:"publisher,omitempty"`
	// Authority is set if the nodes use ACME, for the host of Address, for Names and for their own names.
	Authority string   `json:"authority,omitempty"`
	Email     string   `json:"email,omitempty"`
	Names     []string `json:"names,omitempty"`
	// Chain and Key are the files of the node FilesOf, in PEM.
	Chain   string `json:"chain,omitempty"`
	Key     string `json:"key,omitempty"`
	FilesOf string `json:"files_of,omitempty"`
}

// share publishes this node's settings when it starts, when its files change, and when the cluster has none.
// It does not react to what other nodes publish, so different settings cause no endless writes.
func (s *Service) share(ctx context.Context) {
	if err := atomicfile.WriteSync(filepath.Join(s.cfg.DataDir, publisherFile), nil); err != nil {
		s.cfg.Log.Warn("cannot write to the data folder; removing shared_address will not withdraw it", "err", err)
	}
	for ctx.Err() == nil {
		files, before := s.files.current.Load(), s.selection.Load()
		if files != nil && !covers(files, hostOf(s.cfg.SharedAddress)) {
			s.cfg.Log.Warn("web.cert is not shared, because it has expired or does not cover shared_address", "shared_address", s.cfg.SharedAddress)
		}
		persist(ctx, s.cluster, s.cfg.Log, func(d *document) error {
			previous := d.Shared
			d.Shared = s.cfg.publish(previous, files)
			if d.dropReplacedFiles(); reflect.DeepEqual(previous, d.Shared) {
				return errUnchanged
			}
			return nil
		})
		s.await(ctx, func() bool {
			current := s.selection.Load()
			withdrawn := current != before && current.shared.Address == ""
			return withdrawn || s.files.current.Load() != files
		})
	}
}

// unshare withdraws what this node published while it had shared_address.
func (s *Service) unshare(ctx context.Context) {
	if _, err := os.Stat(filepath.Join(s.cfg.DataDir, publisherFile)); err != nil {
		return
	}
	isPublisher := func() bool { return s.canShare() && s.selection.Load().shared.Publisher == s.cfg.Cluster.Node }
	withdraw := func(d *document) error { return d.withdraw(s.cfg.Cluster.Node, s.cfg.ACMENames) }
	if s.await(ctx, isPublisher) && persist(ctx, s.cluster, s.cfg.Log, withdraw) {
		s.cfg.Log.Warn("shared_address was removed: the other nodes no longer inherit it or its web certificates")
	}
}

// withdraw deletes the settings that a node published, and the keys of the names that it no longer has.
func (d *document) withdraw(node string, ownNames []string) error {
	if d.Shared.Publisher != node {
		return errUnchanged
	}
	for _, of := range d.Shared.subjects() {
		if !slices.Contains(ownNames, of.name) {
			d.forget(of.folder())
		}
	}
	d.Shared = shared{}
	return nil
}

// subjects returns the names that every node needs from ACME.
func (s shared) subjects() []subject { return Config{}.subjects(s, nil) }

// dropReplacedFiles deletes the shared files after a switch to ACME, unless a name still depends on them.
func (d *document) dropReplacedFiles() {
	if d.Shared.Authority == "" {
		return
	}
	var wanted []string
	for _, of := range d.Shared.subjects() {
		wanted = append(wanted, of.folder())
	}
	for folder := range d.Orders {
		wanted = append(wanted, folder)
	}
	for folder, l := range d.Locks { // a name's first order has only a lock
		if time.Now().Before(l.Until) {
			wanted = append(wanted, folder)
		}
	}
	files := parsePair(d.Shared.Chain, d.Shared.Key)
	for _, folder := range wanted {
		if name := path.Base(folder); covers(files, name) && !covers(d.certificate(folder), name) {
			return
		}
	}
	d.Shared.Chain, d.Shared.Key, d.Shared.FilesOf = "", "", ""
}

// publish returns the shared settings with those of this node applied.
func (c Config) publish(next shared, files *tls.Certificate) shared {
	next.Address, next.Publisher = c.SharedAddress, c.Cluster.Node
	host, current := hostOf(c.SharedAddress), parsePair(next.Chain, next.Key)
	superseded := next.FilesOf != c.Cluster.Node && covers(current, host) && newer(current, files)
	switch {
	case len(c.ACMENames) > 0: // shared files stay for now; see dropReplacedFiles
		next.Authority, next.Email, next.Names = c.ACMEAuthority, c.ACMEEmail, nil
		for _, name := range c.ACMENames {
			if !slices.Contains([]string{host, hostOf(c.PublicAddress), hostOf(c.Addr)}, name) {
				next.Names = append(next.Names, name)
			}
		}
	case covers(files, host) && !superseded:
		key, _ := certmagic.PEMEncodePrivateKey(files.PrivateKey) // it encodes all keys that package tls loads
		next = shared{Address: c.SharedAddress, Publisher: c.Cluster.Node, Key: string(key), FilesOf: c.Cluster.Node}
		for _, der := range files.Certificate {
			next.Chain += string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
		}
	}
	return next
}

// Source returns the node whose certificate files all nodes inherit, or "".
func (s *Service) Source() string { return s.selection.Load().shared.FilesOf }
