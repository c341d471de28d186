package webcert

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/caddyserver/certmagic"
	"golang.org/x/net/idna"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/configerr"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/keyring"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/mesh"
)

// storeTimeout is how long a node waits for a cluster that can store values. It then orders on its own.
const storeTimeout = time.Minute

// Config configures a Service.
type Config struct {
	Cluster  *cluster.Cluster
	Registry *query.Registry
	Store    *appstore.Store
	Keyring  *keyring.Ring
	Log      *slog.Logger

	// DataDir is the node's data folder.
	DataDir string
	// Listen is the address that the node listens on, and Addr the one at which other nodes reach it.
	Listen, Addr string
	// PublicAddress and SharedAddress are the settings of these names.
	PublicAddress, SharedAddress string
	// ClientAddr is the address in links to this node if the cluster has no shared one.
	ClientAddr string
	// Direct is set if clients are sent to this node, at PublicAddress or else Addr.
	Direct bool
	// CertFile and KeyFile hold the node's own certificate, if it has one.
	CertFile, KeyFile string
	// ACMENames get certificates from the directory at the URL ACMEAuthority, with the contact ACMEEmail.
	ACMENames                []string
	ACMEAuthority, ACMEEmail string
}

// Service holds a node's web certificates.
type Service struct {
	cfg     Config
	runID   string
	files   webFiles
	cluster *clusterRepository
	local   *folderRepository

	selecting sync.Mutex // keeps an older selection from replacing a newer one
	selection atomic.Pointer[selection]
	clients   sync.Map // name to the *acmeClient of its renewer
	// These read the cluster's document and fill peerChallenges. The first blocks without a quorum.
	refresher, peerRefresher refresher
	peerChallenges           atomic.Pointer[map[string]string] // contents by file
}

// New returns a Service. Call Load before using it.
func New(cfg Config) *Service {
	cfg.ACMENames, cfg.ACMEAuthority = slices.Clone(cfg.ACMENames), cmp.Or(cfg.ACMEAuthority, certmagic.LetsEncryptProductionCA)
	for i, name := range cfg.ACMENames {
		cfg.ACMENames[i], _ = idna.ToASCII(strings.ToLower(strings.TrimSpace(name))) // the authority refuses an invalid name
	}
	s := &Service{cfg: cfg, runID: rand.Text(), refresher: make(refresher), peerRefresher: make(refresher)}
	s.setPeerChallenges(nil)
	query.Handle(cfg.Registry, peerop.OwnChallenges, s.ownChallenges)
	s.selection.Store(&selection{outdated: make(chan struct{})})
	s.files.certFile, s.files.keyFile, s.files.onChange = cfg.CertFile, cfg.KeyFile, s.reselect
	s.cluster = newClusterRepository(cfg.Store, s.reselect)
	s.local = &folderRepository{dir: filepath.Join(cfg.DataDir, "acme"), onChange: s.reselect}
	cfg.Keyring.OnChange(s.reselect) // wakes the renewers
	return s
}

// Load reads the node's own certificates from disk. Its errors are *configerr.Error.
func (s *Service) Load() error {
	if err := s.local.load(); err != nil && len(s.cfg.ACMENames) > 0 {
		return &configerr.Error{Field: "acme", Problem: "cannot read " + s.local.dir + ": " + err.Error()}
	}
	s.reselect()
	return s.Reload()
}

// Reload reads the files of web.cert again. If they are invalid, the previous certificate stays.
func (s *Service) Reload() error {
	_, err := s.files.load()
	return err
}

// Certificate returns the browser-trusted certificate for a server name, or nil if there is none.
func (s *Service) Certificate(serverName string) *tls.Certificate {
	return s.selection.Load().choose(serverName).cert
}

// ClientAddr returns the address for links to the cluster, such as invitations.
func (s *Service) ClientAddr() string { return cmp.Or(s.sharedAddress(), s.cfg.ClientAddr) }

func (s *Service) sharedAddress() string {
	return cmp.Or(s.selection.Load().shared.Address, s.cfg.SharedAddress)
}

func (s *Service) reselect() {
	s.selecting.Lock()
	defer s.selecting.Unlock()
	close(s.selection.Swap(s.cfg.selectFrom(s.files.current.Load(), s.cluster.get(), s.local.get())).outdated)
}

func (s *Service) changed() <-chan struct{} { return s.selection.Load().outdated }

// await waits for a condition on the selection or the directory. It returns false if ctx ends first.
func (s *Service) await(ctx context.Context, condition func() bool) bool {
	for ctx.Err() == nil {
		selected, applied := s.changed(), s.cfg.Cluster.Changed()
		if condition() {
			return true
		}
		select {
		case <-selected:
		case <-applied:
		case <-ctx.Done():
		}
	}
	return false
}

// canShare reports whether this node may use the cluster's document.
func (s *Service) canShare() bool {
	c := s.cfg.Cluster
	_, hasStore := c.State().App(directory.SystemApp)
	return hasStore && !c.AtSite() && c.Supports(directory.LevelConsumers)
}

// Run keeps the certificates current until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	var workers sync.WaitGroup
	defer workers.Wait()
	workers.Go(func() { s.files.watch(ctx, s.cfg.Log) })
	workers.Go(func() {
		if s.cfg.SharedAddress == "" {
			s.unshare(ctx)
		} else if s.await(ctx, s.canShare) {
			s.share(ctx)
		}
	})
	if !s.await(ctx, func() bool { return len(s.selection.Load().subjects) > 0 }) {
		return nil
	}
	workers.Go(func() { s.refresher.run(ctx, s.cluster.refresh) })
	workers.Go(func() {
		s.peerRefresher.run(ctx, func(ctx context.Context) error { s.setPeerChallenges(s.askPeers(ctx)); return nil })
	})
	starting, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	s.await(starting, func() bool { return s.cfg.Cluster.AtSite() || s.canShare() })
	s.renewAll(ctx)
	return nil
}

// renewAll runs a renewer for each subject until ctx ends.
func (s *Service) renewAll(ctx context.Context) {
	running := map[subject]func(){} // each stops its renewer and waits for it
	stopExcept := func(kept []subject) {
		for of, stop := range running {
			if !slices.Contains(kept, of) {
				stop()
				delete(running, of)
			}
		}
	}
	defer stopExcept(nil)
	for sharing := false; ctx.Err() == nil; {
		if sharing != s.canShare() {
			sharing = !sharing
			stopExcept(nil)
		}
		subjects := s.selection.Load().subjects
		stopExcept(subjects)
		for _, of := range subjects {
			if running[of] == nil {
				running[of] = s.startRenewer(ctx, of, sharing)
			}
		}
		s.await(ctx, func() bool { return !slices.Equal(subjects, s.selection.Load().subjects) || sharing != s.canShare() })
	}
}

// startRenewer renews a subject in the node's folder or, if sharing, in the cluster with the folder as the fallback.
func (s *Service) startRenewer(ctx context.Context, of subject, sharing bool) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	start := func(r *renewer) {
		client := newACMEClient(of, answeringStorage{r.storage, s}, s.cfg.Listen)
		s.clients.LoadOrStore(of.name, client) // any client answers the challenges of this process
		r.authority = client
		running.Go(func() {
			defer client.cache.Stop()
			r.run(ctx)
		})
	}
	alone := s.newRenewer(ctx, of, s.local)
	if sharing {
		r := s.newRenewer(ctx, of, s.cluster)
		r.earlier, r.secret = s.local.get(), s.cfg.Keyring.State
		start(r)
		if slices.Contains(s.cfg.ACMENames, of.name) {
			running.Go(func() { r.writeThrough(ctx, s.local) })
		}
		alone.notBefore, alone.log = fallbackTime(s.cluster, r.folder), r.log.With("shared", false)
	}
	start(alone)
	return func() {
		cancel()
		running.Wait()
		s.clients.Delete(of.name)
	}
}

func (s *Service) newRenewer(ctx context.Context, of subject, repo repository) *renewer {
	return &renewer{
		storage: &storage{life: ctx, repo: repo, self: holder{s.cfg.Cluster.Node, s.runID, of.name}, gone: s.gone},
		folder:  of.folder(), changed: s.changed, log: s.cfg.Log.With("name", of.name),
		secret:    func() directory.SecretState { return directory.SecretState{} },
		rehearsal: func() bool { return s.cfg.Cluster.State().Rehearsal() },
	}
}

// gone reports whether a node is known to have stopped, so that its locks are free.
func (s *Service) gone(node string) bool {
	m, known := s.cfg.Cluster.View().Member(node)
	return known && (m.State == mesh.Failed || m.State == mesh.Left)
}
