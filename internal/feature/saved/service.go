// Package saved keeps the messages that users save for themselves.
//
// A saved message is a record in the user's inbox (docs/adr/0033-inbox-records.md), so it reaches all
// devices, and is moved, backed up and erased with the inbox. The record has no text. A list reads each
// message from its room's leader, with the user's present rights.
//
// Its tests run on clusters, in test/mesh/messaging/saved_test.go.
package saved

import (
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Config configures the operations.
type Config struct {
	Cluster  *cluster.Cluster
	Registry *query.Registry
	Router   Router
	// Usage limits sends. A change to the list counts as one.
	Usage Usage
}

// Router is the part of router.Router that reads messages and stores the list in an inbox.
type Router interface {
	LikelyGroup(id room.ID) uint32
	RoomCutOff(id room.ID) bool
	Read(ctx context.Context, id room.ID, h *wire.History, maxBytes int) (*wire.Page, error)
	Records(ctx context.Context, app, user, collection, name string, linearizable bool) ([]room.Event, error)
	SendWait(ctx context.Context, c room.Command) (*wire.Ack, error)
}

// Usage is the part of usage.Meter that limits sends.
type Usage interface {
	AdmitSend(id room.ID, user string) (done func(error), err error)
}

type service struct{ cfg Config }

// Register registers the operations.
func Register(cfg Config) {
	s := &service{cfg}
	query.Handle(cfg.Registry, admin.SaveMessage, s.save)
	query.Handle(cfg.Registry, admin.UnsaveMessage, s.unsave)
	query.Handle(cfg.Registry, admin.SavedMessages, s.list)
}

const referenceVersion = 1

// reference is the value of a record. Clients read it too.
type reference struct {
	Version int    `json:"v"`
	Room    string `json:"room"`
	Seq     uint64 `json:"seq"`
	Thread  uint64 `json:"thread,omitzero"`
	// TS tells the message from one that gets its seq after a recovery or a restore.
	TS int64 `json:"ts_ms"`
}

// recordName is a hash, because a room's ID can be longer than a name.
func recordName(a admin.SaveMessageArgs) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d/%s", a.Seq, a.Room))
	return fmt.Sprintf("%x", sum[:12])
}

func inboxOf(p relay.Peer) room.ID { return room.ID{App: p.App, Room: room.InboxID(p.User)} }

func (s *service) checkTransit(id room.ID) error {
	return s.cfg.Cluster.CheckTransit(id, s.cfg.Router.LikelyGroup(id))
}
