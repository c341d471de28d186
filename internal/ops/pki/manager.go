package pki

import (
	"context"
	"crypto/x509"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/configerr"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/peer"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/mesh"
)

// Config configures a Manager.
type Config struct {
	Cluster   *cluster.Cluster
	Peers     *peer.Peers
	Registry  *query.Registry
	Directory *dirsync.Directory
	Log       *slog.Logger

	// ClusterName is the configured name of the cluster.
	ClusterName string
	// DataDir is the node's data folder.
	DataDir string
	// Addr is the address at which other nodes reach this one.
	Addr string
	// Seeds are configured addresses of other nodes.
	Seeds []string
	// StaticMembers are the configured peers: ID, Region and Addr. They may include this node.
	StaticMembers []mesh.Member
	// Secret is the initial cluster secret, and the gossip key until its first rotation.
	Secret []byte
	// NodeKeys returns the Secret and Keyring of admin.Enrolled for a new node of a region.
	NodeKeys func(ctx context.Context, region string) (secret, keyring []byte, err error)
	// CAFile, CertFile and KeyFile hold the cluster's root and this node's certificate and key.
	CAFile, CertFile, KeyFile string
	// CertLife and ReplaceAfter are the configured durations, as text. Joining nodes
	// inherit both. CertLife is the lifetime of the certificates that this node signs.
	CertLife, ReplaceAfter string
	// AutoGroups reports that groups_per_region is 0, which joining nodes also inherit.
	AutoGroups bool

	// Web is webcert.Service.Expiring.
	Web func() (peerop.CertificateHealth, bool)
	// Mesh returns the node's mesh, which is built from this Manager's credentials.
	Mesh func() *mesh.Mesh
	// Ready is closed once the node's store is open. Enrollment requests wait for it.
	Ready <-chan struct{}
	// Stop stops the node with an error. It must work from the call of Open on.
	Stop func(error)
}

// Manager holds a node's certificates and serves enrollment.
type Manager struct {
	cfg     Config
	cluster *cluster.Cluster
	log     *slog.Logger

	credentials atomic.Pointer[identity.Credentials]
	installing  sync.Mutex // serializes renewal and Reload
	addresses   atomic.Pointer[addressBook]
	authorities authorities
}

// New returns a Manager, registers its operations and subscribes it to directory changes.
// Call Load before using it.
func New(cfg Config) *Manager {
	m := &Manager{cfg: cfg, cluster: cfg.Cluster, log: cfg.Log}
	m.authorities.dir = filepath.Join(cfg.DataDir, SignerFolder)
	m.addresses.Store(&addressBook{})
	m.register()
	cfg.Directory.Watch(dirsync.Watcher{After: func(a dirsync.Applied) { m.updateMesh(a.Old, a.New) }})
	return m
}

// Load reads the certificates and keys from disk. Its errors are *configerr.Error.
func (m *Manager) Load() error {
	credentials, err := readCredentials(m.cfg.CAFile, m.cfg.CertFile, m.cfg.KeyFile)
	if err == nil {
		err = m.authorities.load()
	}
	if err != nil {
		return &configerr.Error{Field: "tls", Problem: err.Error()}
	}
	m.credentials.Store(&credentials)
	m.loadAddresses()
	return nil
}

// Open gives the mesh the nodes and keys of the saved directory. It must be called before
// the mesh runs. If this node is revoked, it calls Stop.
func (m *Manager) Open() error {
	m.updateMesh(directory.New(geo.Rank), m.cluster.State())
	return nil
}

// Run keeps the node certificate current until ctx ends.
func (m *Manager) Run(ctx context.Context) error {
	m.recordRun()
	var workers sync.WaitGroup
	workers.Go(func() { m.renewPeriodically(ctx) })
	workers.Go(func() { m.rememberAddresses(ctx) })
	workers.Go(func() { m.registerAddress(ctx) })
	<-ctx.Done()
	workers.Wait()
	return nil
}

// Credentials returns the node's current certificate and the cluster's root.
func (m *Manager) Credentials() identity.Credentials { return *m.credentials.Load() }

// SiteCertificate reports whether the node's certificate is loaded and is that of a site node.
func (m *Manager) SiteCertificate() bool {
	if m == nil || m.credentials.Load() == nil {
		return false
	}
	name, err := identity.NameOf(m.Credentials().Cert.Leaf, m.cfg.ClusterName)
	return err == nil && name.Site
}

// Root returns the cluster's root certificate.
func (m *Manager) Root() *x509.Certificate { return m.Credentials().Root }

// CertificateExpiry returns when the node's current certificate expires.
func (m *Manager) CertificateExpiry() time.Time { return m.Credentials().Cert.Leaf.NotAfter }

var (
	metricCertificateLeft     = metric.New("certificate_left_seconds", "Time until a certificate expires; negative after it has expired.", "setting")
	metricCertificateLifetime = metric.New("certificate_lifetime_seconds", "Length of a certificate's validity period.", "setting")
	metricSigns               = metric.New("signs", "1 for each region whose certificates this node signs; 0 for its own region if it is not a signer.", "authority")
)

// Collect reports the certificate metrics.
func (m *Manager) Collect(out metric.Sink) {
	out.Gauge(metricCertificateLeft, m.CertificateExpiry().Sub(m.cluster.Clock.Latest()).Seconds(), "tls.cert")
	leaf := m.Credentials().Cert.Leaf
	out.Gauge(metricCertificateLifetime, leaf.NotAfter.Sub(leaf.NotBefore).Seconds(), "tls.cert")
	if web, ok := m.cfg.Web(); ok {
		out.Gauge(metricCertificateLeft, time.Until(web.NotAfter).Seconds(), "web.cert")
		out.Gauge(metricCertificateLifetime, web.NotAfter.Sub(web.NotBefore).Seconds(), "web.cert")
	}
	held := m.authorities.all()
	for region := range held {
		out.Bool(metricSigns, true, region)
	}
	if held[m.cluster.Region] == nil {
		out.Bool(metricSigns, false, m.cluster.Region)
	}
}
