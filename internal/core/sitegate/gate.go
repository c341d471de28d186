// Package sitegate confines the nodes of a site to that site's apps and groups. A node passes
// through its [Gate] every frame, answer and Raft message that it exchanges with a node of another
// site. Whatever has no rule here is refused, in both directions.
//
// An operation that must cross a site's uplink needs a line in operations.go. Package mesh limits
// the kinds of streams, and package attachment checks the requests for files.
// docs/adr/0040-site-trust.md explains the design.
//
// A limited site must pass a second check, which keeps it to its own rooms and users. An operation
// that such a site needs also has a line in limitedoperations.go (docs/adr/0055-limited-sites.md).
package sitegate

import (
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Config holds the dependencies of a Gate.
type Config struct {
	Cluster *cluster.Cluster
	// Site returns the site in a node's certificate; see mesh.Mesh.Site.
	Site func(node string) string
	Log  *slog.Logger
}

// Gate implements peer.Gate and consensus.Trust.
type Gate struct {
	cfg   Config
	users Users
	sites sync.Map // *account by site
}

// account is what a Gate remembers of a site.
type account struct {
	refused atomic.Uint64
	logging rate.Sometimes
	changes *rate.Limiter
}

// New returns a Gate.
func New(cfg Config) *Gate { return &Gate{cfg: cfg} }

func (g *Gate) account(site string) *account {
	a, ok := g.sites.Load(site)
	if !ok {
		a, _ = g.sites.LoadOrStore(site, &account{logging: rate.Sometimes{First: 20, Interval: time.Minute}, changes: rate.NewLimiter(changeRate, changeBurst)})
	}
	return a.(*account)
}

// siteOf returns a node's site, or "". The directory answers for nodes that have never connected.
func (g *Gate) siteOf(node string) string {
	if site := g.cfg.Site(node); site != "" {
		return site
	}
	site, _ := g.cfg.Cluster.State().SiteOfNode(node)
	return site.Name
}

// Confined reports whether a node belongs to a site other than this node's.
func (g *Gate) Confined(node string) bool {
	site := g.siteOf(node)
	return site != "" && site != g.cfg.Cluster.Region
}

// scope is what a confined node is trusted with. It is empty once the node is locked out.
type scope struct {
	state *directory.State
	node  string
	site  directory.Site
}

func (g *Gate) scopeOf(node string) scope {
	s := scope{state: g.cfg.Cluster.State(), node: node}
	if site, _ := s.state.SiteOfNode(node); site.Name == g.siteOf(node) && site.Removed == 0 && !s.state.IsRevoked(node) {
		s.site = site
	}
	return s
}

func (s scope) lockedOut() bool { return s.site.Name == "" }

func (s scope) hasApp(app string) bool { return s.site.HasApp(app) }

func (s scope) isRegion(region string) bool { return !s.lockedOut() && region == s.site.Name }

func (s scope) hasGroup(id uint32) bool {
	g, _ := s.state.Group(id)
	return s.isRegion(g.Region)
}

func (s scope) hasNode(id string) bool {
	n, _ := s.state.Node(id)
	return s.isRegion(n.Region)
}

// reaches reports whether the site may use an app's rooms in a group.
func (s scope) reaches(app string, group uint32) bool {
	return s.hasApp(app) && group != 0 && s.state.GroupHolds(group, app)
}

// errRefused is the same for all requests, so that it does not reveal which apps exist.
var errRefused = wire.Errorf(wire.CodeForbidden, "a site's nodes are not trusted with this request: send it to a node of an ordinary region")

// errOtherApp is errRefused for an app that is not the site's.
var errOtherApp = wire.Errorf(wire.CodeForbidden, "%s", errRefused.Message)

// IsRefusal reports whether an error comes from a node's gate. Only its text tells it from a room's.
func IsRefusal(err error) bool {
	return wire.Code(err) == wire.CodeForbidden && strings.Contains(err.Error(), " not trusted with this ")
}

func allowIf(ok bool) error {
	if !ok {
		return errRefused
	}
	return nil
}

// checkApp refuses an app that is not the site's. A site may not know yet that its app was deleted.
func (s scope) checkApp(app string) error {
	if slices.Contains(s.site.DeletedApps, app) {
		return cluster.AppEnded(app)
	}
	if !s.hasApp(app) {
		return errOtherApp
	}
	return nil
}

// Shares implements consensus.Trust.
func (g *Gate) Shares(node string, group uint32) bool {
	c := g.cfg.Cluster
	return c.State().MayReplicate(c.Region, group) && (!g.Confined(node) || g.scopeOf(node).hasGroup(group))
}

// Trusts implements consensus.Trust.
func (g *Gate) Trusts(node string) (trusts, trusted bool) {
	c := g.cfg.Cluster
	return !g.Confined(node), !c.State().IsSite(c.Region) || g.siteOf(node) == c.Region
}

// Foreign implements consensus.Trust.
func (g *Gate) Foreign(group uint32) bool {
	site, ok := g.cfg.Cluster.State().SiteOfGroup(group)
	return ok && site.Name != g.cfg.Cluster.Region
}

// Applicable implements consensus.Trust.
func (*Gate) Applicable(command []byte) bool { return room.Applicable(command) }

var metricRefused = metric.New("site_requests_refused_total", "Requests from a site's nodes that were refused because the site is not trusted with them.", "site")

// Collect reports the refusals.
func (g *Gate) Collect(out metric.Sink) {
	for _, site := range g.cfg.Cluster.State().Sites() {
		out.Counter(metricRefused, g.account(site.Name).refused.Load(), site.Name)
	}
}
