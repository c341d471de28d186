package mesh_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/core/keyring"
	"github.com/starling-im/starling/internal/testkit/simdisk"
	"github.com/starling-im/starling/mesh"
)

// defaultUplinkRTT is the round-trip time between a site and any other region.
const defaultUplinkRTT = 30 * time.Millisecond

// operateOn calls an operation on a node as an operator.
func operateOn[A, R any](w *world, node string, op admin.Op[A, R], args A) (result R, err error) {
	answer, err := w.nodes[node].node.Operate(w.t.Context(), op.Name, op.Query(args).Args...)
	if err != nil {
		return result, err
	}
	return op.Decode(answer)
}

// addSite adds a site to the running cluster, as "sites add" and "sites join" do. It returns the
// IDs of the new nodes, which it appends to w.peers, once the site's groups have all their replicas.
func (w *world) addSite(name string, nodes int, apps ...string) (ids []string) {
	w.t.Helper()
	w.awaitDirectory("feature level 3", func(s *directory.State) bool { return s.Level() >= directory.LevelLifecycle })
	return w.addSiteWith(w.siteArgs(name, nodes, apps...))
}

func (w *world) addSiteWith(args admin.AddSiteArgs) (ids []string) {
	w.t.Helper()
	name, nodes := args.Site, args.Options.Nodes
	added, err := operateOn(w, w.first().ID(), admin.AddSite, args)
	ok(w.t, err)
	for _, token := range added.Tokens {
		ids = append(ids, w.enrollSiteNode(name, token.Token))
		w.start(ids[len(ids)-1])
	}
	w.awaitDirectory("the replicas of site "+name, func(s *directory.State) bool {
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

// siteArgs returns the arguments that add a site with a new signer.
func (w *world) siteArgs(name string, nodes int, apps ...string) admin.AddSiteArgs {
	signer, err := w.root.ForSite(name, time.Now())
	ok(w.t, err)
	key, err := signer.KeyPEM()
	ok(w.t, err)
	return admin.AddSiteArgs{Site: name, Apps: apps, Options: admin.SiteOptions{Nodes: nodes, SignerChain: string(signer.PEM()), SignerKey: string(key)}}
}

// awaitDirectory waits until the directory of the first running node meets a condition.
func (w *world) awaitDirectory(what string, holds func(*directory.State) bool) {
	w.t.Helper()
	for end := time.Now().Add(time.Minute); !holds(w.first().Directory()); time.Sleep(200 * time.Millisecond) {
		if time.Now().After(end) {
			w.t.Fatalf("timed out waiting for %s; the groups are %+v", what, w.first().Directory().Groups())
		}
	}
}

// enrollSiteNode joins a new machine with a token, writes its files and returns its ID.
func (w *world) enrollSiteNode(site, token string) string {
	w.t.Helper()
	i := len(w.peers)
	w.siteSubnets.Store(i, site)
	return w.enrollAt(fmt.Sprintf("10.%d.%d.1", i/256, i%256), site, token)
}

// enrollAt joins a signer of a region or site on a host.
func (w *world) enrollAt(host, site, token string) string {
	w.t.Helper()
	i, through := len(w.peers), w.host(w.first().ID())+":7400"
	key, err := identity.NewKey()
	ok(w.t, err)
	csr, err := identity.SigningRequest(key, "")
	ok(w.t, err)
	request, err := json.Marshal(admin.Enrollment{V: 1, Token: token, CSR: csr, Region: site, Addr: host + ":7400"})
	ok(w.t, err)
	conn := w.net.Conn(host + ":7399")
	defer conn.Close()
	answer, err := mesh.Enroll(w.t.Context(), mesh.Question{Addr: through, Cluster: "sim", Pin: w.root.Pin(), Request: request, Conn: conn})
	ok(w.t, err)
	var e admin.Enrolled
	if ok(w.t, json.Unmarshal(answer, &e)); e.Code != "" {
		w.t.Fatalf("the cluster refused a node of site %s: %s: %s", site, e.Code, e.Message)
	}
	keyText, err := identity.EncodeKey(key)
	ok(w.t, err)
	signer := filepath.Join(starling.SignerFolder, site)
	ok(w.t, os.MkdirAll(w.path(filepath.Join(e.Node, starling.SignerFolder)), 0o700))
	w.write(e.Node+".pem", []byte(e.Chain))
	w.write(e.Node+".key", keyText)
	for name, content := range map[string]string{
		"gossip.key": base64.StdEncoding.EncodeToString(e.Secret), starling.DirectoryFile: string(e.Copy),
		signer + ".crt": e.AuthorityChain, signer + ".key": e.AuthorityKey,
	} {
		w.write(filepath.Join(e.Node, name), []byte(content))
	}
	ok(w.t, keyring.Install(w.path(e.Node), e.Keyring))
	w.lists.Lock()
	defer w.lists.Unlock()
	w.peers = append(w.peers, starling.Peer{ID: e.Node, Region: site, Addr: e.Addr, Signer: true})
	w.disks[e.Node], w.clocks[e.Node], w.enrolled[e.Node] = simdisk.New(uint64(i)), &wallClock{}, e
	return e.Node
}

// configureForSites gives a site's node only what it got when it joined, and keeps such nodes out of
// the configuration of the others.
func (w *world) configureForSites(cfg *starling.Config) {
	e, atSite := w.enrolled[cfg.Node]
	cfg.Peers = slices.DeleteFunc(slices.Clone(cfg.Peers), func(p starling.Peer) bool {
		return p.ID != cfg.Node && (atSite || w.enrolled[p.ID].Node != "")
	})
	if atSite {
		cfg.Regions, cfg.Seeds, cfg.Directory, cfg.Survive = e.Regions, e.Seeds, e.Directory, e.Survive
		cfg.GossipKey, cfg.Reachability, cfg.Apps = filepath.Join(cfg.Data, "gossip.key"), starling.ReachOutbound, nil
	}
}

// subnetOf returns the position in w.peers of the node whose subnet has an address.
func subnetOf(addr netip.Addr) int { return int(addr.As4()[1])<<8 | int(addr.As4()[2]) }

// peerIndex returns the position of a node in w.peers, which dial takes.
func (w *world) peerIndex(id string) int {
	return slices.IndexFunc(w.peers, func(p starling.Peer) bool { return p.ID == id })
}

// uplinkEnds returns the hosts of a site's nodes, and those of all other nodes.
func (w *world) uplinkEnds(site string) (inside, outside []string) {
	for _, p := range w.peers {
		if p.Region == site {
			inside = append(inside, w.host(p.ID))
		} else {
			outside = append(outside, w.host(p.ID))
		}
	}
	return inside, outside
}

// cutSite cuts a site's uplink until w.net.Heal.
func (w *world) cutSite(site string) { w.net.Cut(w.uplinkEnds(site)) }
