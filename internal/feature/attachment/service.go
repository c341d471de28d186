package attachment

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/core/keyring"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/core/space"
	"github.com/starling-im/starling/internal/feature/retention/erasurelog"
	"github.com/starling-im/starling/internal/feature/usage"
	"github.com/starling-im/starling/internal/feature/usage/keylimit"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/internal/tasks/keyed"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// fileCache limits the bytes that a node caches of files stored elsewhere.
	fileCache = 2 << 30
	// fileCacheLife limits how long it caches them, and so how long the file of a
	// deleted message can remain on a node that has served it.
	fileCacheLife = time.Hour
)

// Config configures a Service.
type Config struct {
	// GroupInfo is e2ee.Service.GroupInfo.
	GroupInfo func(context.Context, room.ID) (file string, seq uint64, _ error)

	Cluster  *cluster.Cluster
	Access   Access
	Registry *query.Registry
	Keys     *replica.Keys
	Router   *router.Router
	Tasks    *tasks.Group
	Log      *slog.Logger

	// DataDir is the node's data folder.
	DataDir string
	// Bucket is the URL of the shared bucket (the configuration key files), and
	// BucketEndpoint its endpoint. Without a bucket, files are stored in DataDir.
	Bucket, BucketEndpoint string
	// Keyring signs URLs and names objects.
	Keyring *keyring.Ring

	// OpenStream opens a stream to a node (mesh.Mesh.Open with mesh.StreamFiles).
	OpenStream func(ctx context.Context, node string) (consensus.Stream, error)
	// Closed returns why the node accepts no new clients, or nil if it does
	// (edge.Config.Closed). Such a node accepts no uploads either.
	Closed func() error

	Usage *usage.Meter
	Space *space.Monitor

	Replicas *replica.Replicas
	Index    *index.Index

	// CatchUp is dirsync.Directory.CatchUp.
	CatchUp func(context.Context) error

	// Site returns the site in a node's certificate (mesh.Mesh.Site).
	Site func(node string) string
	// SiteAccess is limited.Service.Access.
	SiteAccess func(ctx context.Context, site string, id room.ID, group uint32) (peerop.RoomAccess, error)
	// BucketRegion is the setting files_region.
	BucketRegion string
	// OpenBucket replaces blob.NewBucket if it is not nil.
	OpenBucket func(address, endpoint string) (blob.Store, error)
}

// Access is the part of access.Service that decides whether the token behind a URL is still valid.
type Access interface {
	TokenOf(relay.Peer) access.Credential
	Check(access.Credential) error
	Confirm(access.Credential) error
	MaySeeRoom(app, user, room string) bool
}

// Service stores and serves attachments.
type Service struct {
	cfg           Config
	local, bucket *store   // bucket may be nil
	stores        []*store // local first
	cache         *blob.Cache
	parts         *partCache
	files         *files.Files // of local; it also serves the files of all other stores
	transport     *peerTransport
	handedOff     map[handoffKey]bool
	purges        chan appIdentity
	bucketProbe   bucketProbe
	erasures      *erasurelog.Reader
	created       atomic.Int64 // of the cluster; see clusterCreated

	bucketState    bucketState
	fetchSlots     keyed.Semaphores // by node
	contentLocks   keyed.Semaphores // by app and file
	verifying      sync.Map         // see suspect
	pacer          pacer
	inventory      inventory
	digests        sync.Map // knownDigest by replicaKey
	revisits       sync.Map // revisit by fileRef
	moved          sync.Map // the rooms that have entered or left a local replica
	auditRequested atomic.Bool
	indexes        sync.Map // *referenceIndex by group
	seen           seenMarks
	removed        removedMarks
	lateLinks      lateLinks
	outages        outages
	waiting        sync.Map // the fileRefs for which a review has lately found a waiting message
	stalls         stalls
	opened         openedFiles
	sending        sendsInFlight
	exemptUploads  *keylimit.Limiter
	report         atomic.Pointer[auditReport]

	indexing, comparisons, audits trigger

	copies, copyFailures, damagedCopies atomic.Uint64
	repairTime                          atomic.Int64 // of the latest pass
}

// New returns a Service and registers its operations. The caller passes the
// streams of kind mesh.StreamFiles to HandleStream.
func New(cfg Config) (*Service, error) {
	s := &Service{cfg: cfg, handedOff: map[handoffKey]bool{}, exemptUploads: keylimit.New(exemptInterval, exemptBurst)}
	s.erasures = erasurelog.NewReader(cfg.Router, cfg.Cluster.PageBytes)
	var err error
	if s.cache, err = blob.NewCache(filepath.Join(cfg.DataDir, "files.cache"), fileCache, fileCacheLife); err != nil {
		return nil, err
	}
	if s.parts, err = newPartCache(filepath.Join(cfg.DataDir, "files.cache", "uplink")); err != nil {
		return nil, err
	}
	if err := s.lateLinks.open(filepath.Join(cfg.DataDir, "files.late")); err != nil {
		return nil, err
	}
	s.transport = newPeerTransport(s.dial)
	err = s.openStores(files.Config{
		NameKey: cfg.Keyring.ObjectNames, URLSecrets: cfg.Keyring.FileURLs, Rotated: func() bool { return cfg.Keyring.State().Version > 0 },
		Cache: s.cache, Far: s.source, Pass: s.proxy, OpenPart: s.openPart,
		SlowCopies: func(id room.ID) bool { return s.hasGateways() && s.beyondUplink(id) },
		Replicated: s.replicated, Locate: s.holders, StillSent: s.stillSent, Awaited: s.awaited, MayServe: s.mayServe,
		ReadAhead: func(ctx context.Context, l files.Signed) (context.Context, bool) {
			return s.readAhead(ctx, fileRef{l.App, l.Room, l.File})
		},
		Suspect:  func(node string, r files.Record) { s.suspect(node, refOf(r)) },
		MayCache: func(id room.ID) bool { return cfg.Cluster.MayStoreHere(cfg.Router.LikelyGroup(id)) },
		Seal:     cfg.Keys.EncryptData, Open: cfg.Keys.DecryptData, Old: cfg.Keys.Outdated,
		May: s.checkAccess, Admit: cfg.Usage.AdmitFileBytes, AdmitPart: s.admitPart, Exempt: s.isExempt, Find: s.findReference, Now: cfg.Cluster.Clock.Latest, Earliest: cfg.Cluster.Clock.Earliest, Log: cfg.Log,
		FindUpload: s.findUpload, TrackUploads: s.tracksUploads, AppID: s.appID, Apps: s.appNames, CheckApps: s.checkDirectory, Authorize: s.authorizeURL,
	})
	if err != nil {
		return nil, err
	}
	for _, st := range s.stores {
		isMeasured := func() bool { return st.files.IsMeasured() || !s.tends(st) }
		cfg.Usage.AddFileStore(usage.FileStore{Stored: st.files.Stored, IsMeasured: isMeasured})
	}
	s.registerCopies()
	cfg.Space.OnChange(s.adaptToSpace)
	s.registerPurge()
	s.registerUnused()
	s.registerBackup()
	query.Handle(cfg.Registry, peerop.MayUpload, s.mayUpload)
	query.Handle(cfg.Registry, peerop.FileRooms, s.fileRooms)
	query.Handle(cfg.Registry, peerop.LinkFile, s.linkFile)
	cfg.Keys.AddStore(replica.EncryptedStore{Name: "attachments", Reencrypt: s.reencrypt, DropCache: s.dropCaches})
	query.Handle(cfg.Registry, admin.EraseFiles, s.eraseFiles)
	query.Handle(cfg.Registry, peerop.EraseFiles, s.eraseLocalFiles)
	query.Handle(cfg.Registry, admin.BeginUpload, s.beginUpload)
	query.Handle(cfg.Registry, admin.ShowFile, s.showFile)
	query.Handle(cfg.Registry, peerop.LocateFile, s.locateForPeer)
	return s, nil
}

func (s *Service) registerCopies() {
	s.indexing, s.comparisons, s.audits = make(trigger, 1), make(trigger, 1), make(trigger, 1)
	s.seen.folder, s.seen.groups = blob.Folder(filepath.Join(s.cfg.DataDir, "files.seen")), map[uint32][]uint64{}
	s.removed.marks = readMarks(s.seen.folder, removedList)
	s.report.Store(&auditReport{started: time.Now(), replaced: make(chan struct{})})
	s.cfg.Replicas.Observe(s.observer())
	s.cfg.Index.AddTagger(tagForFiles)
	// The observer may have missed the first events of a new app with the same name.
	s.cfg.Cluster.OnAppEnded(func(app string) {
		if s.cfg.Cluster.State().LastDeletionOf(app) > 0 || s.indexesApp(app) { // it is also called for every new app
			s.indexes.Clear()
			s.audits.wake()
		}
	})
	query.Handle(s.cfg.Registry, admin.FileStatus, s.fileStatus)
	query.Handle(s.cfg.Registry, peerop.AuditFiles, s.auditNow)
	query.Handle(s.cfg.Registry, peerop.FindFileReference, s.findFileReference)
}

// Run serves other nodes, repairs files and deletes unused ones until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	wg.Go(func() { s.keepProbingBucket(ctx) })
	wg.Go(func() { s.transport.serve(ctx, s.confineSites(s.peerMux())) })
	// A cleanup that began under other object names would take all stored parts for abandoned.
	for s.checkNames() != nil && ctx.Err() == nil {
		backoff.Sleep(ctx, time.Second)
	}
	s.outages.add(room.ID{}) // the node was off
	for _, l := range s.lateLinks.atStart {
		wg.Go(func() { s.retryLink(ctx, l.Name) })
	}
	for _, run := range []func(context.Context){s.watchChanges, s.keepIndexing, s.keepComparing, s.keepAuditing, s.keepVerifying} {
		wg.Go(func() { run(ctx) })
	}
	wg.Go(func() { s.purgeApps(ctx) })
	for _, st := range s.stores {
		for _, run := range []func(context.Context, *store){s.keepSweeping, s.keepReviewing, s.keepRepairing} {
			wg.Go(func() { run(ctx, st) })
		}
	}
	wg.Wait()
	return nil
}

// ServeHTTP serves the uploads and downloads of clients below files.Path.
func (s *Service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	paced := r.WithContext(context.WithValue(r.Context(), roomCheckKey{}, new(time.Time)))
	paced.Body = pacedBody{r.Body, s.pacer.waiter(r.Context())}
	s.files.ServeHTTP(w, paced)
}

// Refuse writes an error as an HTTP response.
func (s *Service) Refuse(w http.ResponseWriter, err error) { s.files.Refuse(w, err) }

// HandleStream serves a stream that another node has opened, until it closes.
func (s *Service) HandleStream(ctx context.Context, node string, stream consensus.Stream) {
	var conn net.Conn = pacedConn{streamConn{stream}, s.pacer.waiter(ctx)}
	if site := s.cfg.Site(node); site != "" && site != s.cfg.Cluster.Region {
		conn = siteConn{conn, site}
	}
	s.transport.accept(ctx, conn)
}

func (s *Service) dial(ctx context.Context, node string) (net.Conn, error) {
	stream, err := s.cfg.OpenStream(ctx, node)
	if err != nil {
		return nil, err
	}
	return streamConn{stream}, nil
}

// checkNames returns an error while this node lacks the key for object names.
func (s *Service) checkNames() error {
	if s.cfg.Cluster.AtSite() && !s.cfg.Keyring.HasShare() {
		return wire.Errorf(wire.CodeUnavailable, "node %q cannot handle files until it has fetched its key ring", s.cfg.Cluster.Node).After(time.Second)
	}
	return nil
}

// checkAccess returns an error if this node may not handle the files of a room.
func (s *Service) checkAccess(id room.ID, upload bool) error {
	if err := s.checkNames(); err != nil {
		return err
	}
	if err := s.cfg.Closed(); upload && err != nil {
		return err
	}
	return s.cfg.Cluster.CheckTransit(id, s.cfg.Router.LikelyGroup(id))
}

func (s *Service) appNames() (names []string) {
	for _, app := range s.cfg.Cluster.State().Apps() {
		names = append(names, app.Name)
	}
	return names
}
