// Package moderation suspends users from an app.
//
// Package revocations mirrors suspensions, so that each node enforces them without a request, also while
// it is cut off. Package access refuses the user's tokens and other credentials, package tenant ends open
// sessions, and [Service.PreSend] refuses what others send in the user's name.
package moderation

import (
	"context"
	"log/slog"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/audit"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/revocations/entry"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Config configures a Service.
type Config struct {
	Cluster     *cluster.Cluster
	Revocations Revocations
	Registry    *query.Registry
	Directory   Directory
	Log         *slog.Logger
	// End is access.Service.End, and Record is audit.Log.Record.
	End    func(ctx context.Context, e *access.Ending) error
	Record func(app string, e admin.AuditEntry)
}

// Directory is the part of dirsync.Directory that changes the directory.
type Directory interface {
	Change(ctx context.Context, id, user string, change directory.Change) error
}

// Revocations is the part of revocations.Mirror that records suspensions.
type Revocations interface {
	Admit(p relay.Peer) error
	Suspended(app, user string) bool
	BeingErased(app, user string) bool
	SuspendedByOperator(app, user string) bool
	SuspendedSince(app, user string) int64
	SignedOutAt(app, user string) int64
	Reachable(app string) bool
	Sync(ctx context.Context, app string) error
	Append(ctx context.Context, app string, entries ...entry.Entry) error
}

// Service serves the operations on suspensions.
type Service struct {
	cfg Config
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg}
	query.Handle(cfg.Registry, admin.SuspendUser, s.suspend)
	query.Handle(cfg.Registry, admin.Suspensions, s.suspensions)
	query.Handle(cfg.Registry, admin.RestoreSuspensions, s.restore)
	return s
}

// PreSend returns the step that refuses the content of suspended users, and changes to the audit log.
// It also refuses what a backend sends for an ID that is being erased.
func (s *Service) PreSend() router.Step {
	return router.Step{Name: "moderation", Plan: func(c room.Command) (router.Plan, error) {
		switch {
		case c.ID.Room == audit.Room:
			return router.Plan{}, wire.Errorf(wire.CodeForbidden, "the audit log cannot be changed")
		case s.cfg.Revocations.Suspended(c.ID.App, c.User) && isUserContent(&c):
			return router.Plan{}, access.ErrSuspended
		case isFromBackend(&c) && s.cfg.Revocations.BeingErased(c.ID.App, c.User) && isUserContent(&c):
			return router.Plan{}, access.BeingErasedError(c.User)
		}
		return router.Plan{Command: c}, nil
	}}
}
