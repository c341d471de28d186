// Package e2eebackup stores each user's backup of the messages of end-to-end encrypted rooms.
//
// A backup consists of records in its user's inbox. One has the ID of the key, and each other one names
// a segment: a file of that inbox, which package attachment keeps for as long as the record.
//
// Its tests run on clusters, in test/mesh.
package e2eebackup

import (
	"context"

	"golang.org/x/sync/errgroup"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/feature/attachment"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// maxConcurrentDeletions limits the records that one call deletes at once.
const maxConcurrentDeletions = 16

// Config lists what the operations need.
type Config struct {
	Cluster    *cluster.Cluster
	Registry   *query.Registry
	Router     Router
	Usage      Usage
	Encryption Encryption
	Files      Files
}

// Router is the part of router.Router that reads and writes the records of an inbox.
type Router interface {
	Records(ctx context.Context, app, user, collection, name string, linearizable bool) ([]room.Event, error)
	SendWait(ctx context.Context, c room.Command) (*wire.Ack, error)
}

// Usage is the part of usage.Meter that limits sends.
type Usage interface {
	AdmitSend(id room.ID, user string) (done func(error), err error)
}

// Encryption is the part of e2ee.Service that knows whether the feature is available.
type Encryption interface {
	CheckEnabled(app string) error
	RequireLevel6(feature string) error
}

// Files is the part of attachment.Service that finds a file that a peer may download.
type Files interface {
	Find(ctx context.Context, p relay.Peer, room, file string) (attachment.File, error)
}

type service struct{ cfg Config }

// Register registers the operations on backups.
func Register(cfg Config) {
	s := &service{cfg}
	query.Handle(cfg.Registry, admin.E2EEBackup, s.showBackup)
	query.Handle(cfg.Registry, admin.E2EECreateBackup, s.createBackup)
	query.Handle(cfg.Registry, admin.E2EEUpdateBackup, s.updateBackup)
	query.Handle(cfg.Registry, admin.E2EEDeleteBackup, s.deleteBackup)
}

// An account is a user of an app.
type account struct{ app, user string }

func (a account) inbox() room.ID { return room.ID{App: a.app, Room: room.InboxID(a.user)} }

// accountOf returns the caller, if that can have an inbox.
func accountOf(p relay.Peer) (account, error) {
	if (room.ID{App: p.User, Room: p.User}).Validate() != nil || room.OfMesh(p.User) {
		return account{}, wire.Errorf(wire.CodeBadRequest, "invalid user ID %.200q", p.User)
	}
	return account{p.App, p.User}, nil
}

// retryConflicts leaves all other errors to the client.
var retryConflicts = retry.Policy{
	Delay: cluster.RetryDelay,
	If:    func(e *wire.Error) bool { return e.Code == wire.CodeConflict },
}

// deleteRecords tries all records, also after an error, and returns the first error.
func (s *service) deleteRecords(ctx context.Context, a account, names []string) error {
	var deletions errgroup.Group
	deletions.SetLimit(maxConcurrentDeletions)
	for _, name := range names {
		deletions.Go(func() error {
			_, err := s.cfg.Router.SendWait(ctx, room.PutRecord(a.app, a.user, room.RecordE2EEBackup, name, ""))
			return err
		})
	}
	return deletions.Wait()
}
