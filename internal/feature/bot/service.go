package bot

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/core/streams"
	"github.com/starling-im/starling/internal/failures"
	"github.com/starling-im/starling/internal/feature/attachment"
	"github.com/starling-im/starling/internal/feature/bot/llm"
	"github.com/starling-im/starling/internal/feature/function"
	"github.com/starling-im/starling/internal/feature/knowledge"
	"github.com/starling-im/starling/internal/feature/usage"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

// maxRooms limits the rooms in which a node answers at once, and maxRoomsPerApp those of one app.
const maxRooms, maxRoomsPerApp = 2048, 1024

// Config configures a Service.
type Config struct {
	Cluster   *cluster.Cluster
	Registry  *query.Registry
	Replicas  *replica.Replicas
	Keys      *replica.Keys
	Router    *router.Router
	Consumers *consumers.Set
	Streams   *streams.Service
	Log       *slog.Logger
	// HTTP calls model servers, and ToolHTTP tools.
	HTTP, ToolHTTP *http.Client
	// Failures learns whether each answer succeeded or its model failed; may be nil.
	Failures *failures.Tracker

	Catalog   Catalog
	Functions *function.Service
	Knowledge *knowledge.Service
	Usage     *usage.Meter
	// IsExternal is access.Service.IsExternal.
	IsExternal func(app, user string) bool
	// Names is profile.Service.Names.
	Names func(ctx context.Context, app string, users []string) map[string]string

	Attachments *attachment.Service
	// Worker is the command line of the process that parses documents; see document.Read.
	Worker []string
}

// Catalog is this node's copy of the apps' bots. catalog.Service implements and documents it.
type Catalog interface {
	Bots(app string) []admin.Bot
	Created(app, bot string) time.Time
	Current(app string) bool
	Ready(ctx context.Context, app string) error
}

// Service answers triggers. Its work runs in the consumer set.
type Service struct {
	cfg      Config
	models   llm.Memory
	stats    stats
	warnings rate.Sometimes

	parallel          slots // by room: the answers beside each bot's first
	reads, imageBytes slots // by asker

	mu       sync.Mutex
	awaiting map[answerKey]*job // the answers on this node that wait for an approval
}

// New returns a Service, and registers its consumer and operations.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, awaiting: map[answerKey]*job{}, warnings: rate.Sometimes{First: 20, Interval: 10 * time.Second}}
	s.stats.since = time.Now()
	s.parallel = slots{perNode: maxParallel, perApp: maxParallelPerApp, perHolder: maxParallelPerRoom}
	s.reads = slots{perNode: maxReads, perApp: maxReads / 2, perHolder: 1}
	s.imageBytes = slots{perNode: maxImageBytes, perApp: maxImageBytes / 2, perHolder: maxAskerImageBytes}
	cfg.Consumers.Add(consumers.Consumer{
		Name: "bots", Wants: s.wants, Handle: s.handle, WaitsForRestore: true,
		Timeout: consumers.NoTimeout, MaxConcurrent: maxRooms, MaxPerApp: maxRoomsPerApp,
	})
	cfg.Cluster.OnAppEnded(s.models.Forget)
	query.Handle(cfg.Registry, admin.ApproveToolCall, s.approve)
	query.Handle(cfg.Registry, peerop.ApproveToolCall, s.approveAtLeader)
	return s
}

// wants reports whether a command may concern a bot. It runs on the sender's node; the leader decides.
func (s *Service) wants(app directory.App, c *room.Command) bool {
	if app.StoreVersion == "" { // bots are kept in the app store
		return false
	}
	e := room.Event{User: c.User, Kind: c.Kind, Type: c.Type, Content: c.Content, Detail: c.Detail}
	if !mayConcernBot(c.ID.Room, &e) {
		return false
	}
	if !s.cfg.Catalog.Current(app.Name) { // the app may have a new bot
		return true
	}
	switch bots := s.cfg.Catalog.Bots(app.Name); {
	case len(bots) == 0:
		return false
	case c.Kind == room.Edit: // the message's mentions are not known here
		return true
	case c.Kind == room.Invite:
		return findBot(bots, detailOf(&e).Subject) != nil
	default:
		return strings.HasPrefix(textOf(&e), "/") || len(addressed(bots, c.ID.Room, &e)) > 0
	}
}

// warn logs a problem that an operator may have to fix. A provider's outage must not flood the log.
func (s *Service) warn(message string, j *job, problem string) {
	s.warnings.Do(func() { s.cfg.Log.Warn(message, "app", j.id.App, "bot", j.bot, "err", problem) })
}

// findBot returns the bot of that name, or nil.
func findBot(bots []admin.Bot, name string) *admin.Bot {
	for i := range bots {
		if bots[i].Name == name {
			return &bots[i]
		}
	}
	return nil
}
