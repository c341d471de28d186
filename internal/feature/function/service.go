package function

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/failures"
	"github.com/starling-im/starling/internal/feature/function/colocate"
	"github.com/starling-im/starling/internal/feature/function/deploy"
	"github.com/starling-im/starling/internal/feature/function/logbuffer"
	"github.com/starling-im/starling/internal/feature/function/sandbox"
	"github.com/starling-im/starling/internal/feature/usage"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

const (
	consumerName = "functions"
	// maxRooms limits the rooms whose events a node handles at once, and maxRoomsPerApp those of one app.
	maxRooms, maxRoomsPerApp = 2048, 256
)

// Config configures a Service.
type Config struct {
	Cluster   *cluster.Cluster
	Registry  *query.Registry
	Replicas  *replica.Replicas
	Keys      *replica.Keys
	Router    *router.Router
	Consumers *consumers.Set
	Store     *appstore.Store
	Sandbox   *sandbox.Pool
	Log       *slog.Logger
	// HTTP serves fetch. It applies the address rules, and follows redirects only on the same host.
	HTTP *http.Client

	Deployed *deploy.Service
	Usage    *usage.Meter
	// Failures learns whether each run succeeded; may be nil.
	Failures *failures.Tracker
}

// Service runs functions.
type Service struct {
	cfg    Config
	rooms  roomCache
	logs   logbuffer.Buffer
	calls  appCounts // in progress
	turns  appCounts // rooms whose events are being handled
	placer colocate.Placer
	stats  stats

	arrivals chan room.ID // rooms whose companion may be in the wrong place

	forwarded forwardedRequests
}

// New returns a Service, and registers its consumer and operations.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, arrivals: make(chan room.ID, maxQueuedArrivals)}
	s.placer = colocate.Placer{Cluster: cfg.Cluster, Registry: cfg.Registry, Router: cfg.Router, Log: cfg.Log, MayHaveState: s.mayHaveState}
	cfg.Consumers.Add(consumers.Consumer{
		Name: consumerName, Wants: s.wants, Handle: s.handle, WaitsForRestore: true,
		Timeout: consumers.NoTimeout, MaxConcurrent: maxRooms, MaxPerApp: maxRoomsPerApp,
	})
	cfg.Deployed.OnChange(s.changed)
	cfg.Cluster.OnAppEnded(s.changed)
	cfg.Cluster.OnAppEnded(s.rooms.endApp)
	cfg.Replicas.Observe(replica.Observer{Moved: func(_ uint32, id room.ID) { s.checkPlacementLater(id) }})
	query.Handle(cfg.Registry, admin.CallFunction, s.call)
	query.Handle(cfg.Registry, peerop.CallFunction, s.callAtLeader)
	query.Handle(cfg.Registry, admin.FunctionLogs, s.listLogs)
	query.Handle(cfg.Registry, peerop.FunctionLogs, s.localLogs)
	query.Handle(cfg.Registry, admin.FunctionFailures, s.listFailures)
	query.Handle(cfg.Registry, peerop.FunctionFailures, s.localFailures)
	query.Handle(cfg.Registry, admin.ReplayFunction, s.replay)
	query.Handle(cfg.Registry, peerop.ReplayFunction, s.replayAtLeader)
	cfg.Usage.Users().AddFunctionTrigger(s.Runs)
	return s
}

// Run runs schedules and maintains companions until ctx ends. Events run in the consumer set.
func (s *Service) Run(ctx context.Context) error {
	var loops sync.WaitGroup
	loops.Go(func() { s.runSchedules(ctx) })
	loops.Go(func() { s.runMaintenance(ctx) })
	loops.Wait()
	return nil
}

// changed is called after an app's functions have changed on this node.
func (s *Service) changed(app string) {
	s.logs.Keep(app, func(name string) bool { return s.find(app, name) != nil })
}

// find returns a function from this node's copy, or nil.
func (s *Service) find(app, name string) *deploy.Function {
	for _, f := range s.cfg.Deployed.Functions(app) {
		if f.Name == name {
			return f
		}
	}
	return nil
}

// appCounts counts something in total and by app. The zero value is ready to use.
type appCounts struct {
	mu    sync.Mutex
	total int
	apps  map[string]int
}

// add changes an app's count, and returns the new counts.
func (c *appCounts) add(app string, n int) (total, ofApp int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.apps == nil {
		c.apps = map[string]int{}
	}
	c.total += n
	if c.apps[app] += n; c.apps[app] == 0 {
		delete(c.apps, app)
	}
	return c.total, c.apps[app]
}

// isPublic reports whether functions may run in a room and send to it.
func isPublic(name string) bool {
	return !strings.HasPrefix(name, room.InboxID("")) && !slices.ContainsFunc(room.Parties(name), room.OfMesh)
}

// digest returns a short ID for a list of values.
func digest(values ...any) string {
	h := sha256.New()
	for _, v := range values {
		fmt.Fprint(h, v, "\x00")
	}
	return fmt.Sprintf("%.16x", h.Sum(nil))
}

// cut returns valid UTF-8 of at most limit bytes.
func cut(text string, limit int) string {
	const mark = "…"
	if text = strings.ToValidUTF8(text, "\uFFFD"); len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit-len(mark)], "") + mark
}
