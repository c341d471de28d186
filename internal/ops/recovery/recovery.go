package recovery

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/peer"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/room"
)

// Config lists what a Service needs.
type Config struct {
	Cluster   *cluster.Cluster
	Peers     *peer.Peers
	Registry  *query.Registry
	Replicas  *replica.Replicas
	Keys      *replica.Keys
	Router    *router.Router
	Directory *dirsync.Directory
	Store     *appstore.Store
	Tasks     *tasks.Group
	Log       *slog.Logger

	// DataDir is the node's data folder.
	DataDir string
	// CheckAppNameFree returns an error if data of a deleted app of that name remains;
	// see retention.Service.CheckAppNameFree.
	CheckAppNameFree func(ctx context.Context, app string) error
	// ErasedSince is retention.Service.ErasedSince.
	ErasedSince func(ctx context.Context, app string, since time.Time) (room.Erased, error)
	// BeforeRecovery is migration.Service.BeforeRecovery.
	BeforeRecovery func(group uint32)
	// ExportSignIn is signin.Service.Export.
	ExportSignIn func(inbox room.ID, e *room.Event) bool
}

// Service recovers groups and serves backups and restores.
type Service struct {
	cfg Config

	salvageMu sync.Mutex        // allows one salvage at a time
	salvaged  map[uint32]uint64 // by group, the local epoch that was salvaged since the node started
	filesMu   sync.Mutex        // guards the files in RecoveredFolder; never held during a request

	exportsMu sync.Mutex
	exports   map[string]*export // by name

	values     valueUploads
	histories  histories
	lastBackup atomic.Uint64 // in Unix seconds
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, salvaged: map[uint32]uint64{}, exports: map[string]*export{}}
	cfg.Cluster.OnAppPurge(s.purgeSavedApp)
	reg := cfg.Registry
	query.Handle(reg, admin.RecoverGroup, s.recoverGroup)
	query.Handle(reg, admin.RenewGroups, s.renewGroups)
	query.Handle(reg, peerop.Survivors, s.survivors)
	query.Handle(reg, peerop.RoomDigests, s.roomDigests)
	query.Handle(reg, peerop.MessageID, s.messageID)
	query.AllNodes(reg, admin.RecoveredFiles, peerop.RecoveredFiles, func(admin.NoArgs) []admin.RecoveredInfo {
		return listRecovered(cfg.DataDir, cfg.Cluster.Node)
	}, nil)
	query.Handle(reg, admin.ExportApps, s.exportApps)
	query.Handle(reg, admin.ImportApp, s.importApp)
	query.Handle(reg, admin.ExportAppHistory, s.exportHistory)
	query.Handle(reg, admin.ExportReplica, s.exportReplica)
	query.Handle(reg, peerop.ExportReplica, s.exportLocalReplica)
	query.Handle(reg, admin.RestoreApp, s.restoreApp)
	query.Handle(reg, admin.RestoreRevocations, s.restoreRevocations)
	query.Handle(reg, admin.RestoreHold, s.restoreHold)
	query.Handle(reg, admin.RestoreValue, s.restoreValue)
	query.Handle(reg, admin.CompareRooms, s.compareRooms)
	query.Handle(reg, admin.EndRestore, s.endRestore)
	query.Handle(reg, admin.Rehearsal, s.rehearsal)
	query.Handle(reg, admin.BeginRehearsal, s.beginRehearsal)
	query.Handle(reg, admin.EndRehearsal, s.endRehearsal)
	query.Handle(reg, admin.RecordBackup, s.recordBackup)
	query.Handle(reg, peerop.RecordBackup, s.recordBackupLocally)
	return s
}
