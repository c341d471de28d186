// Package audit keeps each app's audit log.
//
// The log is a room, [Room], so it is replicated, moved, backed up and deleted like any other.
package audit

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"log/slog"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	auditUser = "starling/audit"
	// entryType is the message type of an entry, with the version of its format.
	entryType = "audit.1"

	// MaxEntries is the number of an app's entries that retention keeps.
	MaxEntries = 100_000
	// maxPendingEntries limits the entries on one node that wait for an unreachable room.
	maxPendingEntries = 1000
	// recordWait is how long an action waits for its entry.
	recordWait = 2 * time.Second
	// entriesPageSize limits the entries in one response.
	entriesPageSize = 50
)

// Room holds an app's audit log, one message for each entry.
var Room = room.DirectID(auditUser, auditUser)

var recordRetries = retry.Policy{Delay: cluster.RetryDelay, MaxDelay: 30 * time.Second, Timeout: 24 * time.Hour}

// Config configures a Log.
type Config struct {
	Cluster  *cluster.Cluster
	Registry *query.Registry
	Router   Router
	Tasks    *tasks.Group
	Log      *slog.Logger
}

// Router is the part of router.Router that reads and writes the audit log.
type Router interface {
	Read(ctx context.Context, id room.ID, h *wire.History, maxBytes int) (*wire.Page, error)
	SendWait(ctx context.Context, c room.Command) (*wire.Ack, error)
}

// Log writes and reads the audit logs.
type Log struct {
	cfg     Config
	pending chan struct{} // has an element for each entry that is being stored
}

// New returns a Log and registers its operation.
func New(cfg Config) *Log {
	l := &Log{cfg: cfg, pending: make(chan struct{}, maxPendingEntries)}
	query.Handle(cfg.Registry, admin.AuditEntries, l.entries)
	return l
}

// Record adds an action that has succeeded to an app's audit log. If the log is unreachable, it keeps
// trying in the background: moderation must not stop with it. Below feature level 4 it does nothing.
func (l *Log) Record(app string, e admin.AuditEntry) {
	if !l.cfg.Cluster.Supports(directory.LevelDerivedLists) {
		return
	}
	lost := func(why any) {
		l.cfg.Log.Warn("cannot add an action to the app's audit log", "app", app, "by", e.By, "action", e.Action, "err", why)
	}
	select {
	case l.pending <- struct{}{}:
	default:
		lost("too many entries are waiting")
		return
	}
	e.TS = l.cfg.Cluster.Now().UnixMilli()
	ctx, done := l.cfg.Cluster.WithApp(l.cfg.Tasks.Context(), app)
	l.cfg.Tasks.Go(func() {
		defer done()
		if err := l.store(ctx, app, e); err != nil {
			lost(err)
		}
		<-l.pending
	})
	select {
	case <-ctx.Done():
	case <-time.After(recordWait):
	}
}

// store bypasses the pre-send chain, so no filter, hook or function sees the entry.
func (l *Log) store(ctx context.Context, app string, e admin.AuditEntry) error {
	content, _ := json.Marshal(e) // strings and numbers
	c := room.Command{
		ID: room.ID{App: app, Room: Room}, User: auditUser, ClientMsgID: rand.Text(), Rank: room.Owner,
		Kind: room.Message, Type: entryType, Content: string(content), Detail: &room.Detail{Silent: true},
	}
	if e.Reason != "" { // text about a user is erased with that user
		c.Detail.Subject = e.Fields["user"]
	}
	return recordRetries.Do(ctx, func() error {
		ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
		defer cancel()
		_, err := l.cfg.Router.SendWait(ctx, c)
		return err
	})
}

// entries handles admin.AuditEntries.
func (l *Log) entries(ctx context.Context, p relay.Peer, a admin.AuditEntriesArgs) (result admin.AuditPage, _ error) {
	h := &wire.History{Folded: true, Newest: true, BeforeSeq: a.Before, Limit: entriesPageSize, Linearizable: true}
	page, err := l.cfg.Router.Read(ctx, room.ID{App: p.App, Room: Room}, h, query.MaxListBytes/2)
	if err != nil {
		return result, err
	}
	for _, event := range slices.Backward(page.Events) {
		entry := admin.AuditEntry{ID: event.Seq}
		if event.Type == entryType && json.Unmarshal([]byte(event.Content), &entry) == nil {
			result.Entries = append(result.Entries, entry)
		}
	}
	if page.FirstSeq > page.CutSeq+1 && len(page.Events) > 0 {
		result.Before = page.FirstSeq
	}
	return result, nil
}
