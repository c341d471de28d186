package starling

import (
	"encoding/base64"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/keyset"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// Config is what a node has to be told. It is read from a file, the
// environment and flags by edge-node; see docs/reference/config.md.
type Config struct {
	Cluster string `koanf:"cluster" help:"name of the mesh; part of every node's identity"`
	Node    string `koanf:"node" help:"id of this node, unique in the mesh and kept for ever"`
	Region  string `koanf:"region" help:"region of this node"`
	Zone    string `koanf:"zone" help:"what fails together with this node within its region, such as an availability zone or a rack; voters of a group are spread over zones"`
	Listen  string `koanf:"listen" help:"host:port, for UDP (clients, links and gossip) and for TCP (HTTPS: /healthz, /metrics)"`
	// AdvertiseClients is for nodes that clients do not reach at their own addresses.
	AdvertiseClients []string `koanf:"advertise_clients" help:"host:port at which clients come in, the nearest first, if not at each node's own: those of balancers; clients that are asked to go elsewhere go there"`
	Data             string   `koanf:"data" help:"folder of everything that this node keeps"`
	// Peers are the nodes of a new mesh, this one included. They decide where
	// groups live at first; afterwards the directory says who there is, and gossip where.
	Peers []Peer `koanf:"peers" help:"the nodes of a new mesh, this one included: id, region, addr"`
	// Regions may have no nodes yet: a mesh can begin with one node.
	Regions []string `koanf:"regions" help:"regions of a new mesh, that of the directory first; default those of peers"`
	Seeds   []string `koanf:"seeds" help:"host:port of other nodes, or a service that DNS has (SRV), for one that came in with a join token"`
	// Directory are the first voters of group 0, for a node that came later.
	Directory       []string `koanf:"directory" help:"nodes that founded the directory; default chosen among peers"`
	CertLife        string   `koanf:"cert_life" help:"how long the certificates are good for that this node signs, such as 720h"`
	TLS             TLS      `koanf:"tls" help:"PEM files of this node's identity"`
	Web             Web      `koanf:"web" help:"PEM files of a certificate that browsers trust"`
	ACME            ACME     `koanf:"acme" help:"names for which this node gets a certificate that browsers trust by itself"`
	GossipKey       string   `koanf:"gossip_key" help:"file with the key of the gossip: 32 bytes in base64"`
	Survive         string   `koanf:"survive" help:"what a room outlives: node (three nodes of its region), region (three regions), none"`
	GroupsPerRegion int      `koanf:"groups_per_region" help:"Raft groups per region"`
	Apps            []App    `koanf:"apps" help:"tenants of a new mesh: name, open, homes, keys"`
	// ReplaceAfter is for nodes that do not come back; see geo.FailedGrace.
	ReplaceAfter string `koanf:"replace_after" help:"how long a node may be gone before its replicas are made anew elsewhere, such as 15m"`
	// MovesPerHour lets rooms follow their people; see homing.
	MovesPerHour int `koanf:"moves_per_hour" help:"rooms that this node may bring to its region in an hour, out of those homes that their app names, because their people are there; 0 = none"`
	// KeySetLife is for sites that are cut off from the identity providers of apps.
	KeySetLife string `koanf:"key_set_life" help:"how long an issuer's key set is good after it was last fetched, such as 168h"`
	// ContentKeys are in a file, or from a program that asks whoever keeps them.
	ContentKeys     string `koanf:"content_keys" help:"file with the keys that encrypt what is said in apps, on all disks; read again each minute"`
	ContentKeysFrom string `koanf:"content_keys_from" help:"program that prints these keys instead, with its arguments, as for a key management service"`
	// HookNetworks are for backends that are not on the public internet.
	Files         string   `koanf:"files" help:"s3://bucket/prefix for the files of the whole mesh; default each node keeps those that it gets in its data folder"`
	FilesEndpoint string   `koanf:"files_endpoint" help:"URL of what speaks S3 there; default that of AWS"`
	HookNetworks  []string `koanf:"hook_networks" help:"private networks in which hooks of apps may be, such as 10.0.0.0/8"`
	// MetricsNetworks are for a Prometheus that comes over the internet.
	MetricsNetworks []string `koanf:"metrics_networks" help:"networks from which /metrics may be read, such as 203.0.113.7/32; default private ones; this machine always may"`
	// Reachability and Proxy are of links between nodes; clients reach a node as they may.
	Reachability string `koanf:"reachability" help:"full, or outbound: nobody can dial this node, as behind a NAT or a firewall, so it dials all others"`
	Proxy        string `koanf:"proxy" help:"http://host:port of an HTTP proxy that links to other nodes go through, by TCP"`
	// Costs are of links of this node; those that are not named are free.
	Costs    []Cost `koanf:"costs" help:"what a GB costs on links of this node: to, price"`
	Traces   string `koanf:"traces" help:"http[s]://host:port of a collector of OpenTelemetry that gets traces of some messages; default $OTEL_EXPORTER_OTLP_ENDPOINT, else none"`
	Limits   string `koanf:"limits" help:"production, or bench: rates off, memory limits on"`
	WAN      bool   `koanf:"wan" help:"delay packets to other regions by their measured round-trip times; for trying things out on one machine"`
	LogLevel string `koanf:"log_level" help:"debug, info, warn or error"`
	NoSync   bool   `koanf:"no_sync" help:"do not wait for the disk; acknowledged messages can be lost"`
	// MaxFeatureLevel keeps a rollback possible during an upgrade; see docs/reference/feature-levels.md.
	MaxFeatureLevel int `koanf:"max_feature_level" help:"highest feature level that this node advertises; holds the cluster at that level so that a rollback stays possible; 0 = no limit"`
}

// Peer is a node of the mesh as the configuration names it.
type Peer struct {
	ID     string `koanf:"id" json:"id" help:"the node's id"`
	Region string `koanf:"region" json:"region" help:"its region"`
	Addr   string `koanf:"addr" json:"addr" help:"its host:port as others reach it"`
	Key    string `koanf:"key" json:"key,omitempty" help:"its public key: base64 of the PKIX form; not checked if it is missing"`
	Signer bool   `koanf:"signer" json:"signer,omitzero" help:"it signs certificates, with the authorities in the folder signer of its data"`
}

// Cost is the price of a GB on the links to a node, or to all nodes of a region. A
// link has one price: the higher one if its ends say different ones.
type Cost struct {
	To    string  `koanf:"to" json:"to" help:"a node's id, or a region; the node counts if both are named"`
	Price float64 `koanf:"price" json:"price" help:"per GB, in one unit of money for the whole mesh: 0.01 is worth a detour of 10 ms"`
}

// TLS names the PEM files of a node's identity.
type TLS struct {
	CA   string `koanf:"ca" help:"PEM file of the root above the nodes' certificates"`
	Cert string `koanf:"cert" help:"PEM file of this node's certificate"`
	Key  string `koanf:"key" help:"PEM file of its private key"`
}

// Web names the PEM files of a certificate that browsers trust, if there is one. Clients
// that ask for the mesh by its own name, see identity.ServerName, are shown the node's.
type Web struct {
	Cert string `koanf:"cert" help:"PEM file of a certificate for a name at which browsers find this node, and of those above it; read again when it changes"`
	Key  string `koanf:"key" help:"PEM file of its private key"`
}

// ACME names the hosts for which a node obtains web certificates by itself (RFC 8555).
type ACME struct {
	Names     []string `koanf:"names" help:"names at which browsers find this node, and no other one; the authority looks at port 443 of each, which must lead to the node's TCP port"`
	Email     string   `koanf:"email" help:"to whom the authority writes about the certificates"`
	Authority string   `koanf:"authority" help:"URL of the directory of an authority that speaks ACME"`
}

// letsEncrypt is the default ACME directory.
const letsEncrypt = "https://acme-v02.api.letsencrypt.org/directory"

// App is a tenant of a new mesh. An open app's rooms come to be at first use,
// and anyone of the app may send to them. Each room lives in one of the homes.
type App struct {
	Name  string   `koanf:"name" help:"the app's name, which is in every token"`
	Open  bool     `koanf:"open" help:"rooms come to be at first use, and anyone of the app may send"`
	Homes []string `koanf:"homes" help:"regions that the rooms spread over; default all"`
	Keys  []AppKey `koanf:"keys" help:"keys that sign the app's tokens"`
	// Guests, as directory.Settings has it.
	Guests bool `koanf:"guests" help:"who has no token may come in, with the rights of an outsider"`
	// ChatPage needs feature level 2. It is written only if set, because older releases refuse the key.
	ChatPage bool `koanf:"chat_page,omitempty" help:"serve the chat page for this app at /chat/NAME/ on every node"`
}

// AppKey signs tokens of an app; the secret is base64 of at least 32 bytes.
type AppKey struct {
	ID     string   `koanf:"id" help:"the kid of the tokens"`
	Secret string   `koanf:"secret" help:"at least 32 bytes in base64"`
	Scopes []string `koanf:"scopes" help:"what its tokens may do at most: read, send, manage, act_as; default all"`
}

// DefaultConfig is what a configuration starts from.
func DefaultConfig() Config {
	return Config{Cluster: "starling", Listen: "127.0.0.1:7400", Data: "data", Survive: string(geo.SurviveRegion), GroupsPerRegion: 4, CertLife: identity.NodeLife.String(), ACME: ACME{Authority: letsEncrypt}, ReplaceAfter: geo.FailedGrace.String(), KeySetLife: keyset.Life.String(), Reachability: ReachFull, Limits: Production, LogLevel: "info"}
}

// The profiles of Config.Limits.
const (
	Production = "production"
	Bench      = "bench"
)

// The values of Config.Reachability.
const (
	ReachFull     = "full"
	ReachOutbound = "outbound"
)

// grace is how long a node may be gone, 0 if that is no time.
func (c Config) grace() time.Duration {
	d, _ := time.ParseDuration(c.ReplaceAfter)
	return d
}

// keySetLife is how long the keys of issuers are good, 0 if that is no time.
func (c Config) keySetLife() time.Duration {
	d, _ := time.ParseDuration(c.KeySetLife)
	return d
}

// certLife is how long signed certificates are good for, 0 if that is no time.
func (c Config) certLife() time.Duration {
	d, _ := time.ParseDuration(c.CertLife)
	return d
}

// addr is the address at which others reach this node, which need not be the
// one that it listens on.
func (c Config) addr() string {
	for _, p := range c.Peers {
		if p.ID == c.Node {
			return p.Addr
		}
	}
	return c.Listen
}

func readKey(file string) ([]byte, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, &ConfigError{Field: "gossip_key", Problem: err.Error()}
	}
	key, err := base64.StdEncoding.DecodeString(strings.TrimSpace(string(text)))
	if err != nil || len(key) != 32 {
		return nil, &ConfigError{Field: "gossip_key", Problem: fmt.Sprintf("%s does not hold 32 bytes in base64", file)}
	}
	return key, nil
}

// sites are the peers as package geo sees them.
func (c Config) sites() []geo.Site {
	sites := make([]geo.Site, len(c.Peers))
	for i, p := range c.Peers {
		sites[i] = geo.Site{Node: p.ID, Region: p.Region}
	}
	return sites
}

// regions returns the regions of a new mesh: those of all peers, in order and once
// each, if it has no list of its own.
func (c Config) regions() []string {
	if len(c.Regions) > 0 {
		return c.Regions
	}
	var regions []string
	for _, p := range c.Peers {
		regions = append(regions, p.Region)
	}
	slices.Sort(regions)
	return slices.Compact(regions)
}

// directoryVoters are the nodes of group 0: like those of a group whose home
// is the first region, so that every node computes the same ones.
func (c Config) directoryVoters() []string {
	if len(c.Directory) > 0 {
		return c.Directory
	}
	return geo.Voters(c.regions()[0], geo.Survive(c.Survive), c.sites(), geo.Pops(), "directory")
}

// firstDirectory is the directory of a new mesh.
func (c Config) firstDirectory() directory.Init {
	first := directory.Init{}
	for _, p := range c.Peers {
		first.Nodes = append(first.Nodes, directory.Node{ID: p.ID, Region: p.Region, Addr: p.Addr, Key: p.Key, Signer: p.Signer})
	}
	id := uint32(1)
	for _, region := range c.regions() {
		for range c.GroupsPerRegion {
			voters := geo.Voters(region, geo.Survive(c.Survive), c.sites(), geo.Pops(), fmt.Sprint("group/", id))
			if len(voters) == 0 { // no node is there yet: the first one keeps a place for those that come
				voters = []string{c.Peers[0].ID}
			}
			first.Groups = append(first.Groups, directory.Group{ID: id, Region: region, Voters: voters})
			id++
		}
	}
	for _, a := range c.Apps {
		app := directory.App{Name: a.Name, Open: a.Open, Homes: a.Homes, Settings: directory.Settings{Guests: a.Guests, ChatPage: a.ChatPage}}
		if len(app.Homes) == 0 {
			app.Homes = c.regions()
		}
		for _, k := range a.Keys {
			secret, _ := base64.StdEncoding.DecodeString(k.Secret) // checked before
			app.Keys = append(app.Keys, directory.Key{ID: k.ID, Secret: secret, Scopes: k.Scopes})
		}
		first.Apps = append(first.Apps, app)
	}
	return first
}

// sessionLimits are the bounds of one client session in a limits profile.
func (c Config) sessionLimits() relay.Limits {
	if c.Limits == Bench {
		return relay.Limits{SendsPerSecond: -1, SignalsPerSecond: -1, AsksPerSecond: -1, InFlight: 4096}
	}
	return relay.Limits{}
}

// admission bounds the sends of all clients in a limits profile.
func (c Config) admission() relay.AdmissionConfig {
	if c.Limits == Bench {
		return relay.AdmissionConfig{RoomPerSecond: -1}
	}
	return relay.AdmissionConfig{}
}

// tokenLife is the longest life of a token in a limits profile: a token that
// is typed in while trying things out lasts a day.
func (c Config) tokenLife() time.Duration {
	if c.Limits == Bench {
		return 24 * time.Hour
	}
	return wire.TokenLife
}

// maxLevel returns the highest feature level that the node advertises.
func (c Config) maxLevel() directory.Level {
	if c.MaxFeatureLevel == 0 || c.MaxFeatureLevel > int(directory.MaxLevel) {
		return directory.MaxLevel
	}
	return directory.Level(c.MaxFeatureLevel)
}

// price returns the configured cost of a GB sent to a node. A node's own entry overrides its region's.
func (c Config) price(to geo.Site) (price float64) {
	for _, cost := range c.Costs {
		switch cost.To {
		case to.Node:
			return cost.Price
		case to.Region:
			price = cost.Price
		}
	}
	return price
}

// hidden replaces a secret.
const hidden = "(hidden)"

// withoutSecrets returns a copy that is safe to show to others.
func (c Config) withoutSecrets() Config {
	c.Apps = slices.Clone(c.Apps)
	for i, a := range c.Apps {
		c.Apps[i].Keys = slices.Clone(a.Keys)
		for k := range a.Keys {
			c.Apps[i].Keys[k].Secret = hidden
		}
	}
	if program, arguments, _ := strings.Cut(c.ContentKeysFrom, " "); arguments != "" {
		c.ContentKeysFrom = program + " " + hidden
	}
	for _, address := range []*string{&c.Proxy, &c.Traces, &c.Files, &c.FilesEndpoint, &c.ACME.Authority} {
		u, err := url.Parse(*address)
		switch {
		case err != nil:
			*address = hidden
		case u.User != nil || u.RawQuery != "":
			u.User, u.RawQuery = url.User("hidden"), ""
			*address = u.String()
		}
	}
	return c
}
