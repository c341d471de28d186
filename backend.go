package starling

import (
	"context"
	"time"

	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/peer"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/e2ee"
	"github.com/starling-im/starling/internal/feature/inbox"
	"github.com/starling-im/starling/internal/feature/retention"
	"github.com/starling-im/starling/internal/ops/nearest"
	"github.com/starling-im/starling/internal/ops/recovery"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// backend implements relay.Backend by passing each request of a session to the component that serves it.
type backend struct {
	cluster  *cluster.Cluster
	peers    *peer.Peers
	registry *query.Registry
	replicas *replica.Replicas
	router   *router.Router
	inbox    *inbox.Service
	recovery *recovery.Service
	erasure  *retention.Service
	e2ee     *e2ee.Service
	access   *access.Service
}

func (a *assembly) backend() relay.Backend {
	return &backend{
		a.cluster, a.peers, a.registry, a.replicas, a.router, a.inbox, a.recovery, a.retention, a.e2ee, a.access,
	}
}

func (b *backend) Moment() uint64 { return b.router.Generation() }

func (b *backend) Publish(c room.Command, generation uint64, done router.Done) {
	b.erasure.NoteSend(&c)
	b.router.Submit(c, generation, done)
}

func (b *backend) Accept(c room.Command, generation uint64, done router.Done, later func(*wire.Ack, error) bool) {
	b.erasure.NoteSend(&c)
	b.router.Accept(c, generation, done, later)
}

func (b *backend) Watch(id room.ID, notify func(*wire.Pending)) (stop func()) {
	return b.router.Watch(id, func(p *wire.Pending) { notify(b.inbox.VisiblePending(id, p)) })
}

func (b *backend) Spread(id room.ID, done func(spread bool)) { b.router.Spread(id, done) }

func (b *backend) Propose(group uint32, command []byte, done router.Done) {
	if !b.replicas.Has(group) {
		done(nil, wire.Errorf(wire.CodeNotLeader, "group %d has no replica on %q", group, b.cluster.Node))
		return
	}
	if err := b.router.CheckClaim(command); err != nil {
		done(nil, err)
		return
	}
	b.replicas.Propose(group, command, done)
}

func (b *backend) History(ctx context.Context, p relay.Peer, id room.ID, h *wire.History, maxBytes int) (*wire.Page, error) {
	if h.Group != nil {
		return b.router.ReadForPeer(ctx, id, h, maxBytes)
	}
	if p.ActAs && h.User != "" { // a backend reads as that user
		if err := b.access.CheckErasure(id.App, h.User); err != nil {
			return nil, err
		}
		if !b.access.MaySeeRoom(id.App, h.User, id.Room) {
			return nil, wire.Errorf(wire.CodeNotFound, "room %s does not exist", id.Room)
		}
	}
	page, err := b.inbox.History(ctx, p, id, h, maxBytes)
	return page, b.finalIfOffline(err)
}

// finalIfOffline keeps an SDK from repeating a request for as long as the site is offline.
func (b *backend) finalIfOffline(err error) error {
	if !b.peers.IsOffline(err) {
		return err
	}
	e := b.peers.OfflineError(wire.CodeUnavailable)
	if cause := wire.AsError(err); cause.OfflineSite != "" && cause.OfflineSite != e.OfflineSite {
		e.Message, e.OfflineSite = cause.Message, cause.OfflineSite
	}
	e.Retryable, e.RetryAfterMs = false, 0
	return e
}

func (b *backend) Readable(p relay.Peer, id room.ID) error {
	if p.Node != "" {
		return nil
	}
	return b.cluster.CheckTransit(id, b.router.LikelyGroup(id))
}

// confirmRefusalWithin limits the wait for the leader when a replica denies access.
const confirmRefusalWithin = time.Second

func (b *backend) Admit(ctx context.Context, p relay.Peer, id room.ID) (relay.Entry, error) {
	page, err := b.router.ReadOrRecent(ctx, id, &wire.History{Limit: router.HeadOnly, User: p.Reader()}, 0)
	if err != nil {
		return relay.Entry{}, err
	}
	if page.Barred { // the replica may not have applied the user's join yet
		ctx, cancel := context.WithTimeout(ctx, confirmRefusalWithin)
		defer cancel()
		if latest, err := b.router.Read(ctx, id, &wire.History{Limit: router.HeadOnly, User: p.Reader(), Linearizable: true}, 0); err == nil {
			page = latest
		}
	}
	b.e2ee.Observe(id, page)
	if page.Barred && page.Deleted { // a barred subscriber waits for the next change of access, and none will come
		return relay.Entry{}, cluster.RoomDeleted(id)
	}
	return relay.Entry{Barred: page.Barred, First: page.FirstSeq, Upto: page.HeadSeq, Receipts: !page.NoReceipts, Silenced: page.Silenced, Muted: page.Muted}, nil
}

func (b *backend) Query(ctx context.Context, p relay.Peer, q *wire.Query) ([]byte, error) {
	if p.Node != "" {
		return b.registry.Serve(ctx, p, q)
	}
	answer, err := b.registry.Serve(retry.ForClient(ctx), p, q)
	return answer, b.finalIfOffline(err)
}

func (b *backend) Copy(ctx context.Context, p relay.Peer, c *wire.Copy) (*wire.Parts, error) {
	return b.recovery.Copy(ctx, p, c)
}

func (b *backend) Adopt(ctx context.Context, parts *wire.Parts) (*wire.Parts, error) {
	return b.recovery.Adopt(ctx, parts)
}

// clientBackend lets the queries of a client find its session.
type clientBackend struct {
	relay.Backend
	session *nearest.Session
}

func (b clientBackend) Query(ctx context.Context, p relay.Peer, q *wire.Query) ([]byte, error) {
	return b.Backend.Query(b.session.Context(ctx), p, q)
}
