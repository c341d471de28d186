package simcluster

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
)

// A PoP is a region of geo.Pops, and the number of its nodes.
type PoP struct {
	Region string
	Nodes  int
}

// TenPoPs are those of the reference deployment.
var TenPoPs = []PoP{{"fra", 3}, {"iad", 3}, {"sin", 3}, {"lhr", 1}, {"sjc", 1}, {"nrt", 1}, {"syd", 1}, {"gru", 1}, {"maa", 1}, {"jnb", 1}}

const (
	sharedName = "chat.example.test"
	// SharedAddr is the one address that clients are given. It resolves to the first node.
	SharedAddr  = sharedName + ":443"
	webhookHost = "backend.example.test"
	// firstClientSubnet is above those of all nodes.
	firstClientSubnet = 100 << 8
)

// A Deployment is a cluster as docs/guide/production.md builds it: one node with the settings of
// "setup --chat", which the others join. Nodes have private addresses and public names. The app has
// push providers and a webhook.
type Deployment struct {
	*PushWorld
	Webhook *OwnBackend
	// Users are those of [Deployment.Populate].
	Users []*Resident

	clientHosts []string
}

// NewDeployment starts the PoPs in order, in the caller's synctest bubble. The caller must call Close.
func NewDeployment(t *testing.T, pops ...PoP) *Deployment {
	w := NewWorld(t, pops[0].Region)
	d := &Deployment{PushWorld: &PushWorld{World: w, Providers: pushtest.New(), Seen: map[string]int{}}, Webhook: NewOwnBackend(0, 1)}
	w.Survive, w.Before, w.Peers[0].Signer = geo.SurviveNode, d.configure, true
	d.giveAuthorities(w.Peers[0].ID)
	d.Resolve(SharedAddr, w.Peers[0].ID)
	w.StartAll()
	d.Configure(d.Providers.Setup())
	w.PutHook("backend", directory.Hook{
		Name: "backend", Kind: directory.Webhook, URL: "https://" + webhookHost, Secrets: [][]byte{d.Webhook.Secret}, Since: time.Now().UnixMilli(),
	})
	d.Server = w.AsServer()
	d.Clients = append(d.Clients, d.Server)
	d.Open(pops...)
	return d
}

// Close disconnects all clients and stops all nodes.
func (d *Deployment) Close() {
	CloseAll(d.Clients...)
	d.Net.Heal()
	d.StopAll()
}

// PublicAddr returns the public_address of a node.
func PublicAddr(node string) string { return node + "." + SharedAddr }

// Resolve points an address at a node, as DNS does for clients.
func (d *Deployment) Resolve(addr, node string) {
	d.newAddrs.Store(addr, d.Peers[d.PeerIndex(node)].Addr)
}

func (d *Deployment) configure(n *NodeSetup) {
	cfg := &n.Config
	cfg.Limits, cfg.GroupsPerRegion, cfg.PublicAddress = starling.Production, 0, PublicAddr(cfg.Node)
	d.Resolve(cfg.PublicAddress, cfg.Node)
	if _, atSite := d.siteSubnets.Load(d.PeerIndex(cfg.Node)); !atSite {
		cfg.Reachability = starling.ReachFull
	}
	for i := range cfg.Apps {
		app := &cfg.Apps[i]
		app.Open, app.ChatPage, app.Calls, app.TeamDomain = false, true, true, sharedName
	}
	n.Env.Transport = Tripper(func(r *http.Request) (*http.Response, error) {
		if r.URL.Host == webhookHost {
			return d.Webhook.RoundTrip(r)
		}
		return d.Providers.RoundTrip(r)
	})
}

// giveAuthorities lets a node sign for the regions of TenPoPs, as "cluster region" does.
func (d *Deployment) giveAuthorities(node string) {
	folder := filepath.Join(node, starling.SignerFolder)
	OK(d.T, os.MkdirAll(d.Path(folder), 0o700))
	for _, pop := range TenPoPs {
		authority, err := d.Root.ForRegion(pop.Region, time.Now())
		OK(d.T, err)
		key, err := authority.KeyPEM()
		OK(d.T, err)
		d.Write(filepath.Join(folder, pop.Region+".crt"), authority.PEM())
		d.Write(filepath.Join(folder, pop.Region+".key"), key)
	}
}

// Open adds nodes until the PoPs have their sizes, and waits until the cluster has adapted to them.
func (d *Deployment) Open(pops ...PoP) {
	d.T.Helper()
	for _, pop := range pops {
		for range pop.Nodes - len(d.NodesIn(pop.Region)) {
			d.join(pop.Region)
		}
	}
	for _, pop := range pops {
		d.Await("a group in "+pop.Region, 3*time.Minute, func() bool { return pop.Nodes < 3 || d.hasOwnGroup(pop.Region) })
	}
	d.Await("links between all nodes", time.Minute, d.allLinked)
	d.awaitSpread(pops)
}

func (d *Deployment) join(region string) {
	token := OperateFirst(d.World, admin.CreateJoinToken, admin.CreateJoinTokenArgs{ID: rand.Text(), Region: region, Seconds: 60, Signer: true})
	d.places.Store(len(d.Peers), region)
	d.Start(d.EnrollAt(fmt.Sprintf("10.0.%d.1", len(d.Peers)), region, token.Token))
}

func (d *Deployment) hasOwnGroup(region string) bool {
	abroad := func(node string) bool { return !slices.Contains(d.NodesIn(region), node) }
	return slices.ContainsFunc(d.First().Directory().Groups(), func(g directory.Group) bool {
		voters := g.Replicas().Voters
		return g.Region == region && len(voters) >= 3 && !slices.ContainsFunc(voters, abroad)
	})
}

func (d *Deployment) allLinked() bool {
	for _, r := range d.Nodes {
		for other := range d.Nodes {
			if !r.Node.Parts.Cluster.Reachable(other) {
				return false
			}
		}
	}
	return true
}

// Await ends the test unless a condition holds in time.
func (d *Deployment) Await(what string, limit time.Duration, holds func() bool) {
	d.T.Helper()
	for end := time.Now().Add(limit); !holds(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			d.T.Fatalf("timed out after %v waiting for %s", limit, what)
		}
	}
}

// NodesIn returns the nodes of a region, also stopped ones.
func (d *Deployment) NodesIn(region string) (nodes []string) {
	for _, p := range d.Peers {
		if p.Region == region {
			nodes = append(nodes, p.ID)
		}
	}
	return nodes
}

// Isolate silently drops all packets between a region's nodes and both other nodes and existing clients.
func (d *Deployment) Isolate(region string) {
	inside, outside := d.UplinkEnds(region)
	d.Net.Cut(inside, append(outside, d.clientHosts...))
}

// HostIn returns a new public IP address, on a network of its own in a city of geo.Pops.
func (d *Deployment) HostIn(city string) string {
	subnet := firstClientSubnet + len(d.clientHosts)
	d.places.Store(subnet, city)
	host := fmt.Sprintf("198.%d.%d.2", subnet>>8, subnet&255)
	d.clientHosts = append(d.clientHosts, host)
	return host
}

// ConfigAt returns the configuration of a client that knows only SharedAddr, and searches for its nearest node.
func (d *Deployment) ConfigAt(host, user string) client.Config {
	tr := &quic.Transport{Conn: d.Net.Conn(host + ":9000")}
	d.T.Cleanup(func() { _ = tr.Close() })
	cfg := d.ClientConfig(d.Key, user, tr, func() string { return host })
	cfg.Addrs, cfg.Nearest = []string{SharedAddr}, true
	return cfg
}

// DialAll connects clients concurrently. Close disconnects them.
func (d *Deployment) DialAll(configs ...client.Config) []*client.Client {
	d.T.Helper()
	clients := make([]*client.Client, len(configs))
	err := d.concurrently(len(configs), func(ctx context.Context, i int) (err error) {
		clients[i], err = client.Dial(ctx, configs[i])
		return err
	})
	d.Clients = append(d.Clients, slices.DeleteFunc(slices.Clone(clients), func(c *client.Client) bool { return c == nil })...)
	OK(d.T, err)
	return clients
}

func (d *Deployment) concurrently(n int, work func(ctx context.Context, i int) error) error {
	ctx, cancel := context.WithTimeout(d.T.Context(), 2*time.Minute)
	defer cancel()
	errs := make([]error, n)
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() { errs[i] = work(ctx, i) })
	}
	all.Wait()
	return errors.Join(errs...)
}
