// Package rotation replaces the cluster secret while the cluster runs.
//
// A rotation has three steps, each a change of directory.SecretState: all live nodes store the new
// secret, then use it, and then stop accepting the old one. The directory's leader takes the steps,
// so a rotation survives the command and the node that started it. A node fetches a secret that it
// lacks over its links, which depend on certificates only. An offline node or a site catches up the
// same way. See docs/adr/0042-secret-rotation.md.
package rotation

import (
	"context"
	"crypto/rand"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/keyring"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const (
	// MaxGrace limits how long a replaced secret is accepted.
	MaxGrace = 30 * 24 * time.Hour
	// siteGrace is the grace period of the rotation that the first site causes.
	siteGrace = 24 * time.Hour
	// stepInterval is the first pause while a step cannot be taken, and maxStepInterval the longest.
	stepInterval, maxStepInterval = 100 * time.Millisecond, 2 * time.Second
)

// Config configures a Service.
type Config struct {
	Cluster   *cluster.Cluster
	Registry  *query.Registry
	Replicas  *replica.Replicas
	Directory *dirsync.Directory
	Keyring   *keyring.Ring
	Log       *slog.Logger

	// Gossip rotates the gossip key; see pki.Manager.
	Gossip interface {
		NextGossipRotation() uint64
		StepGossip(context.Context) error
	}
	// Reencrypt encrypts the room.NodesOnly rooms of a group that this node leads with the current keys.
	Reencrypt func(ctx context.Context, group uint32) error
}

// Service distributes and rotates the cluster secret.
type Service struct {
	cfg Config

	mu          sync.Mutex
	reencrypted map[uint32]pass // by group
}

// New returns a Service, registers its operations and subscribes the key ring to the directory.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, reencrypted: map[uint32]pass{}}
	query.Handle(cfg.Registry, admin.ClusterSecret, func(ctx context.Context, _ relay.Peer, _ admin.NoArgs) (admin.SecretInfo, error) {
		return s.info(ctx), nil
	})
	query.Handle(cfg.Registry, admin.RotateClusterSecret, s.rotate)
	query.Handle(cfg.Registry, peerop.Keyring, s.share)
	query.Handle(cfg.Registry, peerop.SecretHere, func(context.Context, relay.Peer, admin.NoArgs) (peerop.SecretProgress, error) {
		return s.progress(), nil
	})
	cfg.Directory.Watch(dirsync.Watcher{After: func(dirsync.Applied) {
		if err := cfg.Keyring.Follow(); err != nil {
			cfg.Log.Error("cannot save the key ring", "err", err)
		}
	}})
	cfg.Keyring.SuspendGraceIf(s.graceInDoubt)
	return s
}

// Run fetches secrets, advances rotations and re-encrypts stored data until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	var worker sync.WaitGroup
	defer worker.Wait()
	worker.Go(func() { s.runReencryption(ctx) })
	for pause := stepInterval; ctx.Err() == nil; {
		changed := s.cfg.Cluster.Changed()
		var retry <-chan time.Time
		if wait, unfinished := s.work(ctx); unfinished {
			retry = time.After(max(wait, pause))
		}
		select {
		case <-changed:
			pause = stepInterval
		case <-retry:
			pause = min(2*pause, maxStepInterval)
		case <-ctx.Done():
		}
	}
	return nil
}

func (s *Service) atSite() bool { return s.cfg.Cluster.State().IsSite(s.cfg.Cluster.Region) }

// share handles peerop.Keyring.
func (s *Service) share(_ context.Context, p relay.Peer, _ admin.NoArgs) (peerop.Keys, error) {
	state := s.cfg.Cluster.State()
	node, ok := state.Node(p.Node)
	if !ok || state.IsRevoked(p.Node) {
		return peerop.Keys{}, wire.Errorf(wire.CodeForbidden, "node %q is not a member of the cluster", p.Node)
	}
	keys, err := s.cfg.Keyring.Share(node.Region)
	// A secret that is newer than this node's directory may follow the caller's revocation.
	keys.Secrets = slices.DeleteFunc(slices.Clone(keys.Secrets), func(secret peerop.Secret) bool { return secret.Version > state.Secret().Version })
	return keys, err
}

// fetch asks linked nodes for missing keys. It never takes keys from another site.
func (s *Service) fetch(ctx context.Context) {
	c := s.cfg.Cluster
	for _, n := range c.State().Nodes() {
		if s.cfg.Keyring.Complete() {
			return
		}
		if m, _ := c.View().Member(n.ID); n.ID == c.Node || !m.Linked || c.State().IsSite(n.Region) && n.Region != c.Region {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
		keys, err := query.Call(ctx, s.cfg.Registry, n.ID, peerop.Keyring, admin.NoArgs{})
		if cancel(); err != nil {
			s.cfg.Log.Debug("cannot fetch the key ring", "peer", n.ID, "err", err)
		} else if err := s.cfg.Keyring.Add(keys); err != nil {
			s.cfg.Log.Error("cannot save the key ring", "err", err)
		}
	}
}

// rotate handles admin.RotateClusterSecret.
func (s *Service) rotate(ctx context.Context, p relay.Peer, a admin.RotateSecretArgs) (info admin.SecretInfo, err error) {
	if most := int64(MaxGrace.Seconds()); a.GraceSeconds < 0 || a.GraceSeconds > most {
		return info, wire.Errorf(wire.CodeBadRequest, "invalid grace period of %d seconds: must be between 0 and %d", a.GraceSeconds, most)
	}
	if s.atSite() {
		return info, wire.Errorf(wire.CodeForbidden, "a site cannot rotate the cluster secret: use a node of an ordinary region")
	}
	s.cfg.Directory.AwaitLevel(ctx, directory.LevelLifecycle)
	if err := s.cfg.Cluster.Require(directory.LevelLifecycle, "rotating the cluster secret"); err != nil {
		return info, err
	}
	if err := s.start(ctx, p.User, time.Duration(a.GraceSeconds)*time.Second); err != nil {
		return info, err
	}
	return s.info(ctx), nil
}

// start announces a new secret. It replaces one that is announced but not in use yet.
func (s *Service) start(ctx context.Context, user string, grace time.Duration) error {
	if err := s.cfg.Directory.CatchUp(ctx); err != nil {
		return err
	}
	next := s.cfg.Keyring.State()
	next.Version++
	secret := keyring.NewSecret(next.Version)
	if err := s.cfg.Keyring.Add(peerop.Keys{Secrets: []peerop.Secret{secret}}); err != nil {
		return err
	}
	next.Next, next.GraceEnd, next.Gossip = secret.ID, 0, s.cfg.Gossip.NextGossipRotation()
	if grace > 0 {
		next.GraceEnd = s.cfg.Cluster.Now().Add(grace).UnixMilli()
	}
	return s.put(ctx, user, next)
}

func (s *Service) put(ctx context.Context, user string, state directory.SecretState) error {
	return s.cfg.Directory.Change(ctx, "secret/"+rand.Text(), user, directory.Change{PutSecret: state})
}

// Enroll returns the keys for a new node of a region; see [keyring.Ring.Enroll]. For the first site,
// it waits for the rotation that separates the keys of apps.
func (s *Service) Enroll(ctx context.Context, region string) (secret, file []byte, err error) {
	ring := s.cfg.Keyring
	for s.cfg.Cluster.State().IsSite(region) && (ring.State().Current == directory.InitialSecret || !ring.Complete()) {
		select {
		case <-time.After(stepInterval):
		case <-ctx.Done():
			return nil, nil, wire.Errorf(wire.CodeUnavailable, "the keys for site %q are not ready: check edge-node secret, and retry", region)
		}
	}
	return ring.Enroll(region)
}

func (s *Service) progress() (p peerop.SecretProgress) {
	if version := s.cfg.Keyring.State().Version; s.cfg.Keyring.Complete() {
		p.Version = version
	}
	p.Reencrypting = slices.ContainsFunc(s.cfg.Replicas.Leading(), func(group uint32) bool { return !s.isReencrypted(group) })
	return p
}

var metricVersion = metric.New("cluster_secret_version", "Steps of cluster secret rotations that this node has completed; 0 while it lacks a secret.")

// Collect reports the node's progress.
func (s *Service) Collect(out metric.Sink) { out.Gauge(metricVersion, float64(s.progress().Version)) }
