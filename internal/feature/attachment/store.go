package attachment

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/internal/configerr"
	"github.com/starling-im/starling/wire"
)

const (
	// pingTimeout is how long the bucket may take to respond before it counts as unreachable.
	pingTimeout = 3 * time.Second
	// pingLife is how long the result of a ping is used.
	pingLife = 2 * time.Second
)

// A store is this node's folder or the shared bucket.
type store struct {
	node    string // "" for the bucket
	objects blob.Store
	files   *files.Files

	reviews, repairs *workQueue // see reconcile
	sweeps           trigger
	marked           sync.Map     // time.Time by fileRef; see releaseMarked
	written          sync.Map     // *files.Record by fileRef; see confirmWrite
	warned           atomic.Int64 // the minute of the latest warning about a failed deletion
}

// openStores creates the stores from the settings that they share.
func (s *Service) openStores(shared files.Config) error {
	open := func(node string, objects blob.Store) *store {
		cfg := shared
		cfg.Node, cfg.Store = node, objects
		cfg.DeletedApps = func() ([]files.DeletedApp, bool) { return s.deletedApps(node == "") }
		if node != "" {
			cfg.Route, cfg.Replicate = s.routeUpload, s.replicateUpload
		}
		st := &store{node: node, objects: objects, reviews: newWorkQueue(), repairs: newWorkQueue(), sweeps: make(trigger, 1)}
		cfg.Changed = func(r files.Record) { s.recordChanged(st, r) }
		st.files = files.New(cfg)
		s.stores = append(s.stores, st)
		return st
	}
	s.local = open(s.cfg.Cluster.Node, guardedFolder{blob.Folder(filepath.Join(s.cfg.DataDir, "files")), s.cfg.Space})
	if s.files = s.local.files; s.cfg.Bucket == "" {
		return nil
	}
	openBucket := s.cfg.OpenBucket
	if openBucket == nil {
		openBucket = blob.NewBucket
	}
	objects, err := openBucket(s.cfg.Bucket, s.cfg.BucketEndpoint)
	if err != nil {
		return &configerr.Error{Field: "files", Problem: err.Error()}
	}
	s.bucket = open("", gatedBucket{objects, s.rehearsal})
	return nil
}

// tends reports whether this node does the background work of a store. For the bucket, one node does.
func (s *Service) tends(st *store) bool {
	return st == s.local || !s.rehearsal() && s.cfg.Cluster.Coordinators()[0] == s.cfg.Cluster.Node
}

// sourceFunc adapts a function to files.Source.
type sourceFunc func(ctx context.Context, name string) ([]byte, error)

func (f sourceFunc) Get(ctx context.Context, name string) ([]byte, error) { return f(ctx, name) }

// source is files.Config.Far. It fails at once for a store that is known to be unreachable.
func (s *Service) source(node string) files.Source {
	return sourceFunc(func(ctx context.Context, name string) ([]byte, error) {
		switch {
		case node == s.local.node:
			return s.local.objects.Get(ctx, name)
		case node == "" && s.bucketUp():
			return s.bucket.objects.Get(ctx, name)
		case node == "":
			return nil, errBucketDown
		case !s.cfg.Cluster.Reachable(node):
			return nil, unreachable(node, errors.New("it is offline"))
		}
		return remoteStore{s.transport, node}.Get(ctx, name)
	})
}

// servedStore is what other nodes read: this node's folder, and through it the bucket, which they
// may not reach or not have in their settings yet.
type servedStore struct {
	blob.Store
	service *Service
}

func (st servedStore) Get(ctx context.Context, name string) ([]byte, error) {
	data, err := st.Store.Get(ctx, name)
	if errors.Is(err, fs.ErrNotExist) && st.service.bucketUp() {
		return st.service.bucket.objects.Get(ctx, name)
	}
	return data, err
}

var errBucketDown = wire.Errorf(wire.CodeUnavailable, "the bucket cannot be reached").After(time.Second)

// bucketState is the result of the latest ping of the bucket.
type bucketState struct {
	pings    singleflight.Group
	retrying atomic.Bool

	mu      sync.Mutex
	down    bool
	checked time.Time
}

func (b *bucketState) last() (down, fresh bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.down, time.Since(b.checked) < pingLife
}

// bucketUp reports whether there is a bucket that responds. During an outage it does not wait;
// a ping in the background notices the end.
func (s *Service) bucketUp() bool {
	down, fresh := s.bucketState.last()
	if down && !fresh && !s.bucketState.retrying.Swap(true) {
		s.cfg.Tasks.Go(func() {
			defer s.bucketState.retrying.Store(false)
			s.pingBucket()
		})
	}
	return s.bucket != nil && !down && (fresh || s.pingBucket())
}

func (s *Service) pingBucket() (up bool) {
	b := &s.bucketState
	_, err, _ := b.pings.Do("", func() (any, error) {
		ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), pingTimeout)
		defer cancel()
		err := s.bucket.files.Ping(ctx)
		b.mu.Lock()
		defer b.mu.Unlock()
		if err != nil && !b.down && s.cfg.Tasks.Context().Err() == nil {
			s.cfg.Log.Warn("the bucket for attachments cannot be reached", "err", err)
		} else if err == nil && b.down {
			s.cfg.Log.Info("the bucket for attachments responds again")
		}
		b.down, b.checked = err != nil, time.Now()
		return nil, err
	})
	return err == nil
}
