package simcluster

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/core/keyring"
	"github.com/starling-im/starling/internal/testkit/simdisk"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/wire"
)

// MoveDemoRoom moves a room to a region, or to the group that its rule requires there.
func (w *World) MoveDemoRoom(name, region string) {
	w.T.Helper()
	args := admin.MoveRoomArgs{App: "demo", Room: name, Region: region}
	for range 100 {
		move, err := OperateOn(w, "fra-1", admin.MoveRoom, args)
		if OK(w.T, err); move.Moved {
			return
		}
		args.From = &move.From
		time.Sleep(200 * time.Millisecond)
	}
	w.T.Fatalf("room %s does not move", name)
}

// StartPlant starts the cluster, and adds the site plant for the app demo.
func (w *World) StartPlant(nodes int) []string {
	w.Survive = geo.SurviveNode
	for _, p := range w.Peers {
		w.Start(p.ID)
	}
	return w.AddSite("plant", nodes, "demo")
}

// SendThrough signs in at a node, sends one message and disconnects.
func (w *World) SendThrough(node, name, text string) {
	w.T.Helper()
	c := w.Dial("pia", w.PeerIndex(node))
	defer c.Close()
	ctx, cancel := context.WithTimeout(w.T.Context(), 20*time.Second)
	defer cancel()
	_, err := c.Publish(ctx, client.Message{Room: name, Content: text})
	OK(w.T, err)
}

// WithSiteCopy runs a test with two ordinary nodes, of which one has the copy of the site plant.
func WithSiteCopy(t *testing.T, level int, test func(*testing.T, *HomesWorld)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &HomesWorld{World: NewWorld(t, "fra", "fra")}
		defer w.Close()
		w.MaxFeatureLevel = level
		w.StartPlant(1)
		test(t, w)
	})
}

// ExpectSiteOffline checks that a request fails within two seconds, and says why.
func (w *World) ExpectSiteOffline(what string, request func(context.Context) error) {
	w.T.Helper()
	ctx, cancel := context.WithTimeout(w.T.Context(), 5*time.Second)
	defer cancel()
	start := time.Now()
	if err := request(ctx); err == nil || !strings.Contains(err.Error(), `" is offline`) || time.Since(start) > 2*time.Second {
		w.T.Errorf("%s returned %v after %v", what, err, time.Since(start))
	}
}

// PlantBox is the node of WithPlantBox's site. Its index is 1.
const PlantBox = "plant-1"

// WithPlantBox runs a test on one cloud node with a bucket, and a site of the app demo.
func WithPlantBox(t *testing.T, test func(*testing.T, *StateWorld)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := PrepareStateWorld(t, "fra")
		withModel := w.Before
		w.UseBucket("")
		withBucket := w.Before
		w.Before = func(n *NodeSetup) {
			if withModel(n); n.ID() != PlantBox {
				withBucket(n)
			}
		}
		w.StartAll()
		defer w.Close()
		w.AddSite("plant", 1, "demo")
		test(t, w)
	})
}

// SessionAtBox connects with one token, which the client cannot replace.
func (w *StateWorld) SessionAtBox(key edge.Key, user string) *client.Client {
	token, err := edge.Mint(key, edge.Claims{User: user, Expires: time.Now().Add(time.Hour)})
	OK(w.T, err)
	cfg := w.ClientConfig(key, user, nil, func() string { return "10.0.1.99" }, 1)
	cfg.Transport, cfg.Token = client.WebSocket, func(context.Context) (string, error) { return token, nil }
	c, err := client.Dial(w.T.Context(), cfg)
	OK(w.T, err)
	w.Clients = append(w.Clients, c)
	return c
}

func (w *StateWorld) ExpectSendAtBox(who string, c *client.Client, works bool) {
	w.T.Helper()
	ctx, cancel := context.WithTimeout(w.T.Context(), 3*time.Second)
	defer cancel()
	if _, err := c.Publish(ctx, client.Message{Room: "plant/line", Content: OldTenantText}); (err == nil) != works {
		w.T.Errorf("a send of %s: got the error %v, want success: %v", who, err, works)
	}
}

// QueryFrame wraps a query in a frame.
func QueryFrame(q *wire.Query) *wire.Frame { return &wire.Frame{Body: &wire.Frame_Query{Query: q}} }

// DefaultUplinkRTT is the round-trip time between a site and any other region.
const DefaultUplinkRTT = 30 * time.Millisecond

// OperateOn calls an operation on a node as an operator.
func OperateOn[A, R any](w *World, node string, op admin.Op[A, R], args A) (result R, err error) {
	answer, err := w.Nodes[node].Node.Operate(w.T.Context(), op.Name, op.Query(args).Args...)
	if err != nil {
		return result, err
	}
	return op.Decode(answer)
}

// AddSite adds a site to the running cluster, as "sites add" and "sites join" do. It returns the
// IDs of the new nodes, which it appends to w.Peers, once the site's groups have all their replicas.
func (w *World) AddSite(name string, nodes int, apps ...string) (ids []string) {
	w.T.Helper()
	w.AwaitDirectory("feature level 3", func(s *directory.State) bool { return s.Level() >= directory.LevelLifecycle })
	return w.addSiteWith(w.SiteArgs(name, nodes, apps...))
}

func (w *World) addSiteWith(args admin.AddSiteArgs) (ids []string) {
	w.T.Helper()
	name, nodes := args.Site, args.Options.Nodes
	added, err := OperateOn(w, w.First().ID(), admin.AddSite, args)
	OK(w.T, err)
	for _, token := range added.Tokens {
		ids = append(ids, w.EnrollSiteNode(name, token.Token))
		w.Start(ids[len(ids)-1])
	}
	w.AwaitDirectory("the replicas of site "+name, func(s *directory.State) bool {
		groups := s.SiteGroups(name)
		return len(groups) > 0 && !slices.ContainsFunc(groups, func(g directory.Group) bool {
			r := g.Replicas()
			site, _ := s.SiteOfNode(r.Voters[0])
			return site.Name != name || len(r.Voters) != nodes || len(g.Allow) == 0 && len(r.Learners) != 1
		})
	})
	time.Sleep(time.Second) // for the site to learn the same
	return ids
}

// SiteArgs returns the arguments that add a site with a new signer.
func (w *World) SiteArgs(name string, nodes int, apps ...string) admin.AddSiteArgs {
	signer, err := w.Root.ForSite(name, time.Now())
	OK(w.T, err)
	key, err := signer.KeyPEM()
	OK(w.T, err)
	return admin.AddSiteArgs{Site: name, Apps: apps, Options: admin.SiteOptions{Nodes: nodes, SignerChain: string(signer.PEM()), SignerKey: string(key)}}
}

// AwaitDirectory waits until the directory of the first running node meets a condition.
func (w *World) AwaitDirectory(what string, holds func(*directory.State) bool) {
	w.T.Helper()
	for end := time.Now().Add(time.Minute); !holds(w.First().Directory()); time.Sleep(200 * time.Millisecond) {
		if time.Now().After(end) {
			w.T.Fatalf("timed out waiting for %s; the groups are %+v", what, w.First().Directory().Groups())
		}
	}
}

// EnrollSiteNode joins a new machine with a token, writes its files and returns its ID.
func (w *World) EnrollSiteNode(site, token string) string {
	w.T.Helper()
	i := len(w.Peers)
	w.siteSubnets.Store(i, site)
	return w.EnrollAt(fmt.Sprintf("10.%d.%d.1", i/256, i%256), site, token)
}

// EnrollAt joins a signer of a region or site on a host.
func (w *World) EnrollAt(host, site, token string) string {
	w.T.Helper()
	i, through := len(w.Peers), w.Host(w.First().ID())+":7400"
	key, err := identity.NewKey()
	OK(w.T, err)
	csr, err := identity.SigningRequest(key, "")
	OK(w.T, err)
	request, err := json.Marshal(admin.Enrollment{V: 1, Token: token, CSR: csr, Region: site, Addr: host + ":7400"})
	OK(w.T, err)
	conn := w.Net.Conn(host + ":7399")
	defer conn.Close()
	answer, err := mesh.Enroll(w.T.Context(), mesh.Question{Addr: through, Cluster: "sim", Pin: w.Root.Pin(), Request: request, Conn: conn})
	OK(w.T, err)
	var e admin.Enrolled
	if OK(w.T, json.Unmarshal(answer, &e)); e.Code != "" {
		w.T.Fatalf("the cluster refused a node of site %s: %s: %s", site, e.Code, e.Message)
	}
	keyText, err := identity.EncodeKey(key)
	OK(w.T, err)
	signer := filepath.Join(starling.SignerFolder, site)
	OK(w.T, os.MkdirAll(w.Path(filepath.Join(e.Node, starling.SignerFolder)), 0o700))
	w.Write(e.Node+".pem", []byte(e.Chain))
	w.Write(e.Node+".key", keyText)
	for name, content := range map[string]string{
		"gossip.key": base64.StdEncoding.EncodeToString(e.Secret), starling.DirectoryFile: string(e.Copy),
		signer + ".crt": e.AuthorityChain, signer + ".key": e.AuthorityKey,
	} {
		w.Write(filepath.Join(e.Node, name), []byte(content))
	}
	OK(w.T, keyring.Install(w.Path(e.Node), e.Keyring))
	w.Lists.Lock()
	defer w.Lists.Unlock()
	w.Peers = append(w.Peers, starling.Peer{ID: e.Node, Region: site, Addr: e.Addr, Signer: true})
	w.Disks[e.Node], w.Clocks[e.Node], w.Enrolled[e.Node] = simdisk.New(uint64(i)), &WallClock{}, e
	return e.Node
}

// configureForSites gives a site's node only what it got when it joined, and keeps such nodes out of
// the configuration of the others.
func (w *World) configureForSites(cfg *starling.Config) {
	e, atSite := w.Enrolled[cfg.Node]
	cfg.Peers = slices.DeleteFunc(slices.Clone(cfg.Peers), func(p starling.Peer) bool {
		return p.ID != cfg.Node && (atSite || w.Enrolled[p.ID].Node != "")
	})
	if atSite {
		cfg.Regions, cfg.Seeds, cfg.Directory, cfg.Survive = e.Regions, e.Seeds, e.Directory, e.Survive
		cfg.GossipKey, cfg.Reachability, cfg.Apps = filepath.Join(cfg.Data, "gossip.key"), starling.ReachOutbound, nil
	}
}

// SubnetOf returns the position in w.Peers of the node whose subnet has an address.
func SubnetOf(addr netip.Addr) int { return int(addr.As4()[1])<<8 | int(addr.As4()[2]) }

// PeerIndex returns the position of a node in w.Peers, which Dial takes.
func (w *World) PeerIndex(id string) int {
	return slices.IndexFunc(w.Peers, func(p starling.Peer) bool { return p.ID == id })
}

// UplinkEnds returns the hosts of a site's nodes, and those of all other nodes.
func (w *World) UplinkEnds(site string) (inside, outside []string) {
	for _, p := range w.Peers {
		if p.Region == site {
			inside = append(inside, w.Host(p.ID))
		} else {
			outside = append(outside, w.Host(p.ID))
		}
	}
	return inside, outside
}

// CutSite cuts a site's uplink until w.Net.Heal.
func (w *World) CutSite(site string) { w.Net.Cut(w.UplinkEnds(site)) }
