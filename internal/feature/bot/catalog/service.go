package catalog

import (
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const (
	// valueName is the name of an app's bots in the app store.
	valueName = "bots"
	// format is the version of document. It is extendedFormat while a bot has settings of feature
	// level 3, which release 0.2.0 would ignore.
	format, extendedFormat = 1, 2
)

// document is the stored form of an app's bots: sorted by name, without defaults.
type document struct {
	Format int         `json:"v"`
	Bots   []admin.Bot `json:"bots"`
	// Created is when each bot was added, in Unix milliseconds. Replacing a bot keeps it.
	Created map[string]int64 `json:"created,omitempty"`
	// Former are the names of deleted bots that stay reserved, sorted. It needs feature level 8.
	Former []string `json:"former,omitempty"`
}

// Config configures a Service.
type Config struct {
	Cluster  *cluster.Cluster
	Registry *query.Registry
	Store    *appstore.Store
	Router   *router.Router
	Log      *slog.Logger

	// CheckAddress returns why this node cannot call a URL (hook.Caller.CheckAddress).
	CheckAddress func(ctx context.Context, url string) error
	// Recheck is edge.Door.Recheck.
	Recheck func(app string) int
}

// Inspector examines a bot as it would answer. bot.Service implements it.
type Inspector interface {
	// Budget returns how a bot divides its model's window.
	Budget(ctx context.Context, app string, b admin.Bot) (admin.BotBudget, error)
	// Test lets a bot answer a question, or a default one. Without mayRead, it runs no tool and
	// searches no knowledge.
	Test(ctx context.Context, app string, b admin.Bot, question string, mayRead bool) admin.BotTest
}

// Service holds the bots of all apps. It is safe for concurrent use.
type Service struct {
	cfg       Config
	stored    *appstore.Document[document, document]
	probes    probes
	inspector Inspector
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg}
	s.stored = appstore.NewDocument(cfg.Store, appstore.DocumentConfig[document, document]{
		Name: valueName, Title: "bots", Decode: decode, View: withDefaults, Merge: merge, MaxConflictDelay: 8 * cluster.RetryDelay,
		OnChange: s.endSessionsOfPeople,
	})
	cfg.Cluster.OnAppEnded(s.probes.endApp)
	query.Handle(cfg.Registry, admin.Bots, s.list)
	query.Handle(cfg.Registry, admin.ShowBot, s.show)
	query.Handle(cfg.Registry, admin.ShowBotBudget, s.budget)
	query.Handle(cfg.Registry, admin.PutBot, s.put)
	query.Handle(cfg.Registry, admin.DeleteBot, s.delete)
	query.Handle(cfg.Registry, admin.TestBot, s.test)
	query.Handle(cfg.Registry, peerop.CheckBotURLs, s.checkURLsHere)
	query.Handle(cfg.Registry, peerop.BotsChanged, s.changed)
	return s
}

// SetInspector must be called before the node runs.
func (s *Service) SetInspector(i Inspector) { s.inspector = i }

// Run waits until ctx ends, and then stops the tests in progress.
func (s *Service) Run(ctx context.Context) error {
	<-ctx.Done()
	s.probes.stop()
	return nil
}

// Bots returns the bots of an app, sorted by name, with their keys and defaults.
// It takes no lock and does no I/O. The caller must not modify the result.
func (s *Service) Bots(app string) []admin.Bot {
	d, _ := s.stored.Get(app)
	return d.Bots
}

// Has reports whether an app has a bot of that name.
func (s *Service) Has(app, name string) bool {
	_, ok := findBot(s.Bots(app), name)
	return ok
}

// Created returns when a bot was added. Like Bots, it takes no lock and does no I/O.
func (s *Service) Created(app, bot string) time.Time {
	if d, ok := s.stored.Get(app); ok {
		return time.UnixMilli(d.Created[bot])
	}
	return time.Time{}
}

// Current reports whether Bots reflects every change that this node's directory announces.
func (s *Service) Current(app string) bool { return s.stored.Current(app) }

// Ready waits until Bots reflects every change that this node's directory announces.
// It makes no request if that is already so.
func (s *Service) Ready(ctx context.Context, app string) error {
	return s.stored.Ready(ctx, app)
}

// changed handles peerop.BotsChanged.
func (s *Service) changed(ctx context.Context, _ relay.Peer, a peerop.BotsChangedArgs) ([]string, error) {
	return []string{s.cfg.Cluster.Node}, s.stored.AwaitUpdate(ctx, a.App)
}

// withDefaults fills in the defaults of each bot.
func withDefaults(_ string, d document) document {
	for i, b := range d.Bots {
		d.Bots[i] = effective(b)
	}
	return d
}

func decode(app string, value []byte) (d document, _ error) {
	if json.Unmarshal(value, &d) != nil || d.Format != format && d.Format != extendedFormat { // the decoder's error could quote a key
		return document{}, wire.Errorf(wire.CodeConflict, "the bots of app %q are stored in format %d, and this release reads up to format %d: upgrade this node", app, d.Format, extendedFormat)
	}
	return d, nil
}

// merge adds the bots of a backup.
func merge(_ string, d *document, archived document) []admin.RestoredItem {
	items := appstore.MergeByName(&d.Bots, archived.Bots, "bot", MaxBots, func(b admin.Bot) string { return b.Name })
	slices.SortFunc(d.Bots, func(a, b admin.Bot) int { return strings.Compare(a.Name, b.Name) })
	if d.Format = max(d.Format, archived.Format); d.Created == nil {
		d.Created = map[string]int64{}
	}
	for _, item := range items {
		if created, known := archived.Created[item.Name]; known && item.Status == admin.ItemMerged {
			d.Created[item.Name] = created
		}
	}
	names := appstore.MergeByName(&d.Former, archived.Former, "bot name", maxFormerBots, func(n string) string { return n })
	slices.Sort(d.Former)
	return append(items, names...)
}
