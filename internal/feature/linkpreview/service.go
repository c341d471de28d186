// Package linkpreview describes the web pages that messages link to.
//
// A preview is derived on request by the reader's node, and is neither replicated nor written to
// disk. Every request first reads the message with the caller's rights. So a preview ends with its
// message, its link or the reader's access, and sends, backups and room moves do not involve it.
// The image is re-encoded and returned inline, so that no client contacts the linked server.
package linkpreview

import (
	"context"
	"log/slog"
	"math"
	"net/http"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Config configures a Service.
type Config struct {
	Cluster  *cluster.Cluster
	Registry *query.Registry
	Router   Router
	Tasks    *tasks.Group
	Log      *slog.Logger
	Users    Users
	// Transport must enforce the address rules: users choose the URLs.
	Transport http.RoundTripper
}

// Router is the part of router.Router that reads a message with a user's rights.
type Router interface {
	ReadMessage(ctx context.Context, id room.ID, reader string, thread, seq, head uint64) (*wire.Event, error)
}

// Users is the part of usage.Users that names the account that a user's requests count against.
type Users interface {
	Account(user string) (name string, guest bool)
}

// Service serves link previews.
type Service struct {
	cfg     Config
	fetcher *fetcher
	cache   *cache
}

// New returns a Service and registers its operation.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, fetcher: newFetcher(cfg.Transport), cache: newCache()}
	cfg.Cluster.OnAppEnded(s.cache.endApp)
	query.Handle(cfg.Registry, admin.LinkPreview, s.preview)
	return s
}

// preview handles admin.LinkPreview.
func (s *Service) preview(ctx context.Context, p relay.Peer, a admin.LinkPreviewArgs) (none admin.LinkPreviewInfo, _ error) {
	// At a site, megabytes of pages would compete with messages for the uplink.
	if app, _ := s.cfg.Cluster.State().App(p.App); !app.LinkPreviews || s.cfg.Cluster.AtSite() {
		return admin.LinkPreviewInfo{Disabled: true}, nil
	}
	target, err := parseLink(a.Link)
	if err != nil {
		return none, err
	}
	id := room.ID{App: p.App, Room: a.Room}
	if err := s.checkMessage(ctx, id, p.Reader(), a); err != nil {
		return none, err
	}
	account, _ := s.cfg.Users.Account(p.User)
	e, isNew, err := s.cache.acquire(key{id, target.String()}, account)
	if err != nil {
		return none, err
	}
	if isNew { // other readers share the fetch, so it outlives this request
		s.cfg.Tasks.Go(func() {
			info, err := s.fetcher.fetch(s.cfg.Tasks.Context(), target)
			if err != nil {
				s.cfg.Log.Debug("link preview failed", "app", id.App, "room", id.Room, "seq", a.Seq, "reason", reasonOf(err))
			}
			e.finish(info)
		})
	}
	select {
	case <-e.done:
		return e.info, nil
	case <-ctx.Done():
		return none, wire.Errorf(wire.CodeUnavailable, "the linked page has not answered yet").After(retryDelay)
	}
}

// checkMessage returns an error unless reader can see the link in the message.
func (s *Service) checkMessage(ctx context.Context, id room.ID, reader string, a admin.LinkPreviewArgs) error {
	if a.Seq == 0 {
		return wire.Errorf(wire.CodeBadRequest, "invalid seq 0: must be at least 1")
	}
	// The nearest replica may lack a new message or edit. An unreachable head selects the leader.
	for _, head := range []uint64{0, math.MaxUint64} {
		e, err := s.cfg.Router.ReadMessage(ctx, id, reader, a.Thread, a.Seq, head)
		if e.GetDetail().GetMls() != nil {
			return cluster.RoomEncrypted(id, "link previews")
		}
		if err != nil || e != nil && hasLink(e.Room().Content, a.Link) {
			return err
		}
	}
	return wire.Errorf(wire.CodeNotFound, "message %d of room %q does not exist, does not have this link, or you may not read it", a.Seq, id.Room)
}
