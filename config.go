package starling

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/ops/placement"
	"github.com/starling-im/starling/internal/ops/predict"
	"github.com/starling-im/starling/internal/textfile"
	"github.com/starling-im/starling/keyset"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// Config is what a node has to be told. It is read from a file, the
// environment and flags by edge-node; see docs/reference/config.md.
type Config struct {
	Cluster string `koanf:"cluster" help:"cluster name; part of every node's identity"`
	Node    string `koanf:"node" help:"permanent ID of this node, unique in the cluster"`
	Region  string `koanf:"region" help:"region of this node"`
	Zone    string `koanf:"zone" help:"failure domain within the region, such as an availability zone or a rack; a group's voters are spread across zones"`
	Listen  string `koanf:"listen" help:"host:port for UDP (clients, node links and gossip) and TCP (HTTPS: /healthz, /metrics)"`
	// PublicAddress and SharedAddress are written only if set, because older releases refuse the keys.
	PublicAddress string `koanf:"public_address,omitempty" help:"host:port at which clients reach this node, such as fra-1.chat.example.com:443; only nodes of one region may share it; default: its address in peers, or none behind a proxy"`
	SharedAddress string `koanf:"shared_address,omitempty" help:"host:port under which users know the whole cluster, such as chat.example.com:443; set it on one node, and all nodes outside sites inherit it, with that node's web.cert or ACME settings"`
	// AdvertiseClients is for nodes that clients do not reach at their own addresses.
	AdvertiseClients []string `koanf:"advertise_clients" help:"host:port of the load balancers that clients connect to, nearest first; the node redirects clients to these addresses, not to other nodes"`
	// CallAddress is written only if set, because older releases refuse the key.
	CallAddress string `koanf:"call_address,omitempty" help:"host:port at which the audio and video of calls reach this node, over UDP and TCP; default: public_address, unless clients come through a proxy, or else its address in peers"`
	// The settings for reverse proxies: see docs/guide/reverse-proxy.md.
	TrustedProxies        []string `koanf:"trusted_proxies" help:"addresses or networks of reverse proxies whose X-Forwarded-For and PROXY protocol headers are trusted, such as 10.0.0.0/24"`
	ListenHTTP            string   `koanf:"listen_http" help:"host:port for HTTP without TLS, for a proxy that terminates TLS; requires trusted_proxies"`
	ConnectionsPerAddress int      `koanf:"connections_per_address" help:"maximum unauthenticated connections from one client address; 0 = 256, or fewer on a node with low limits of sessions or open files"`
	GuestsPerAddress      int      `koanf:"guests_per_address" help:"maximum guest sessions from one client address; 0 = 256"`
	ConnectRatePerAddress int      `koanf:"connect_rate_per_address" help:"maximum new sessions per second from one client address; 0 = 1000"`
	Data                  string   `koanf:"data" help:"data folder of this node"`
	DiskReservePercent    int      `koanf:"disk_reserve_percent,omitempty" help:"share of the data folder's disk that the node leaves free, from 0 to 50; set it to the threshold at which Kubernetes evicts pods from that disk"`
	// Peers are the nodes of a new mesh, this one included. They decide where
	// groups live at first; afterwards the directory says who there is, and gossip where.
	Peers []Peer `koanf:"peers" help:"initial nodes of a new cluster, including this one: id, region, addr"`
	// Regions may have no nodes yet: a mesh can begin with one node.
	Regions []string `koanf:"regions" help:"regions of a new cluster, starting with the directory's region; default: the regions of peers"`
	Seeds   []string `koanf:"seeds" help:"host:port of other nodes, or a DNS SRV name; set automatically when the node joins with a join token"`
	// Directory are the first voters of group 0, for a node that came later.
	Directory       []string `koanf:"directory" help:"initial members of the directory group; default: chosen from peers"`
	CertLife        string   `koanf:"cert_life" help:"lifetime of the certificates that this node signs, such as 720h"`
	TLS             TLS      `koanf:"tls" help:"PEM files of this node's identity"`
	Web             Web      `koanf:"web" help:"PEM files of a certificate that browsers trust"`
	ACME            ACME     `koanf:"acme" help:"automatic web certificates through ACME"`
	GossipKey       string   `koanf:"gossip_key" help:"file with the gossip key: 32 bytes in base64"`
	Survive         string   `koanf:"survive" help:"failure that a room tolerates: node (needs three nodes in its region, or borrowed voters), region (needs three regions) or none"`
	GroupsPerRegion int      `koanf:"groups_per_region" help:"Raft groups per region of a new cluster; 0 starts with few and adds more as a region needs them"`
	Apps            []App    `koanf:"apps" help:"initial apps of a new cluster: name, open, homes, keys"`
	// ReplaceAfter is for nodes that do not come back; see geo.FailedGrace.
	ReplaceAfter string `koanf:"replace_after" help:"how long a node may be down before its replicas are rebuilt on other nodes, such as 15m"`
	// MovesPerHour lets rooms follow their people; see homing.
	MovesPerHour int `koanf:"moves_per_hour" help:"maximum rooms per hour that this node moves to its own region, closer to their users; rooms stay within the app's home regions; 0 = none"`
	// The settings of the gauge of wanted nodes: see docs/guide/scaling.md.
	ScalingSessionsPerNode int    `koanf:"scaling_sessions_per_node" help:"sessions that one node should carry, for the gauge of wanted nodes; 0 = 5000"`
	ScalingMinNodes        int    `koanf:"scaling_min_nodes" help:"fewest nodes that the region wants; 0 = 1"`
	ScalingLead            string `koanf:"scaling_lead" help:"how long before the forecast load a node is wanted, from 5m to 6h in steps of 5m; default: 30m"`
	// The next three are written only if set, because older releases refuse the keys.
	MaxSessions   int  `koanf:"max_sessions,omitempty" help:"maximum client connections of this node, of which one app may use 15/16; 0 = as many as fit into its memory"`
	ShiftLeaders  bool `koanf:"shift_leaders" help:"move leadership off a node whose disk or links degrade, one node at a time; must be set on all nodes"`
	SearchCacheMB int  `koanf:"search_cache_mb" help:"has no effect: search uses a stored index"`
	// KeySetLife is for sites that are cut off from the identity providers of apps.
	KeySetLife string `koanf:"key_set_life" help:"how long an issuer's key set (JWKS) stays valid after the last fetch, such as 168h"`
	// ContentKeys are in a file, or from a program that asks whoever keeps them.
	ContentKeys     string `koanf:"content_keys" help:"file with the keys that encrypt message content at rest; reloaded every minute"`
	ContentKeysFrom string `koanf:"content_keys_from" help:"command, with arguments, that prints the content keys, for example from a key management service; cannot be combined with content_keys"`
	// HookNetworks are for backends that are not on the public internet.
	Files         string   `koanf:"files" help:"s3://bucket/prefix for the attachments of all rooms except those of sites; default: the data folders of each room's replicas"`
	FilesEndpoint string   `koanf:"files_endpoint" help:"URL of the S3-compatible service; default: AWS"`
	HookNetworks  []string `koanf:"hook_networks" help:"private networks that webhooks, pre-send hooks, bots, functions, knowledge bases, email and push notifications may call, such as 10.0.0.0/8"`
	// HookProxy is for networks that allow outbound requests only through a proxy.
	HookProxy string `koanf:"hook_proxy" help:"http://[user:password@]host:port of an HTTP proxy for webhooks, pre-send hooks, bots, functions, knowledge bases, email, push notifications and link previews; the address rules still apply"`
	// LinkPreviewNetworks is separate from HookNetworks, because any user can choose the URL of a preview.
	LinkPreviewNetworks []string `koanf:"link_preview_networks,omitempty" help:"private networks whose pages get link previews, such as 10.1.2.0/24; users can then read their titles, descriptions and images"`
	// MetricsNetworks are for a Prometheus that comes over the internet.
	MetricsNetworks []string `koanf:"metrics_networks" help:"networks that may read /metrics, such as 203.0.113.7/32; default: private networks; this machine is always allowed"`
	// The settings of the admin console: see docs/guide/console.md. They are written only if set, because older releases refuse the keys.
	NoConsole       bool     `koanf:"no_console,omitempty" help:"do not serve the admin console at /console/"`
	ConsoleNetworks []string `koanf:"console_networks" help:"the only networks that may use the admin console, such as 10.0.0.0/8; default: all"`
	// Reachability and Proxy are of links between nodes; clients reach a node as they may.
	Reachability string `koanf:"reachability" help:"full or outbound; an outbound node, such as one behind NAT or a firewall, accepts no links and dials all other nodes"`
	Proxy        string `koanf:"proxy" help:"http://host:port of an HTTP proxy for links to other nodes, over TCP"`
	// NoForwarding and ForwardKbps are about the packets of other nodes' detours and tunnels.
	NoForwarding bool `koanf:"no_forwarding,omitempty" help:"do not forward packets between other nodes that cannot reach each other"`
	ForwardKbps  int  `koanf:"forward_kbps,omitempty" help:"limit for the packets that this node forwards between other nodes, in kbit/s; default: 100000"`
	// UplinkBulkKbps and UplinkRegions apply to the node of a site, from feature level 4.
	UplinkBulkKbps int      `koanf:"uplink_bulk_kbps,omitempty" help:"at a site: limit for files and snapshots on this node's uplink, in kbit/s per direction; default: none"`
	UplinkRegions  []string `koanf:"uplink_regions,omitempty" help:"at a site: the only regions to which this node connects its uplink, overriding residency limits; default: all that they allow"`
	// Costs are of links of this node; those that are not named are free.
	Costs    []Cost `koanf:"costs" help:"price per GB on this node's links: to, price"`
	Traces   string `koanf:"traces" help:"http[s]://host:port of an OpenTelemetry collector for sampled message traces; default: $OTEL_EXPORTER_OTLP_ENDPOINT, if set"`
	Limits   string `koanf:"limits" help:"production, or bench (no rate limits on sends, signals and queries; tokens last up to 24h)"`
	WAN      bool   `koanf:"wan" help:"delay packets to other regions by their measured round-trip times; for tests on one machine"`
	LogLevel string `koanf:"log_level" help:"debug, info, warn or error"`
	NoSync   bool   `koanf:"no_sync" help:"skip fsync; acknowledged messages can be lost"`
	// MaxFeatureLevel keeps a rollback possible during an upgrade; see docs/reference/feature-levels.md.
	MaxFeatureLevel int `koanf:"max_feature_level" help:"highest feature level that this node advertises; holds the cluster at that level so that a rollback stays possible; 0 = no limit"`
	// FilesRegion is checked against the residency rules of rooms.
	FilesRegion string `koanf:"files_region" help:"region of the bucket in files, as named in placement rules; rooms whose rule excludes it keep their attachments on nodes; if unset, all rooms with a residency rule do"`
}

// Peer is a node of the mesh as the configuration names it.
type Peer struct {
	ID     string `koanf:"id" json:"id" help:"node ID"`
	Region string `koanf:"region" json:"region" help:"region of the node"`
	Addr   string `koanf:"addr" json:"addr" help:"host:port at which other nodes reach the node"`
	Key    string `koanf:"key" json:"key,omitempty" help:"public key of the node, PKIX in base64; not checked if omitted"`
	Signer bool   `koanf:"signer" json:"signer,omitzero" help:"the node signs certificates with the CAs in the signer folder of its data folder"`
}

// Cost is the price of a GB on the links to a node, or to all nodes of a region. A
// link has one price: the higher one if its ends say different ones.
type Cost struct {
	To    string  `koanf:"to" json:"to" help:"node ID or region; an entry for a node overrides the entry for its region"`
	Price float64 `koanf:"price" json:"price" help:"price per GB, in one currency for the whole cluster; 0.01 justifies a detour of 10 ms"`
}

// TLS names the PEM files of a node's identity.
type TLS struct {
	CA   string `koanf:"ca" help:"PEM file of the cluster's root CA certificate"`
	Cert string `koanf:"cert" help:"PEM file of this node's certificate"`
	Key  string `koanf:"key" help:"PEM file of the node certificate's private key"`
}

// Web names the PEM files of a certificate that browsers trust, if there is one. Clients
// that ask for the mesh by its own name, see identity.ServerName, are shown the node's.
type Web struct {
	Cert string `koanf:"cert" help:"PEM file of the web certificate and its chain; reloaded when it changes"`
	Key  string `koanf:"key" help:"PEM file of the web certificate's private key"`
}

// ACME names the hosts for which a node obtains web certificates by itself (RFC 8555).
type ACME struct {
	Names     []string `koanf:"names" help:"domain names for ACME certificates, besides the host of public_address; TCP port 443 of each must reach only nodes that have or inherit the name"`
	Email     string   `koanf:"email" help:"contact address for the ACME account"`
	Authority string   `koanf:"authority" help:"directory URL of the ACME CA"`
}

// letsEncrypt is the default ACME directory.
const letsEncrypt = "https://acme-v02.api.letsencrypt.org/directory"

// App is a tenant of a new mesh. An open app's rooms come to be at first use,
// and anyone of the app may send to them. Each room lives in one of the homes.
type App struct {
	Name  string   `koanf:"name" help:"app name, which every token contains"`
	Open  bool     `koanf:"open" help:"create rooms on first use, and let any user of the app send"`
	Homes []string `koanf:"homes" help:"home regions of the app's rooms; default: all"`
	Keys  []AppKey `koanf:"keys" help:"keys that sign the app's tokens"`
	// Guests, as directory.Settings has it.
	Guests bool `koanf:"guests" help:"let clients without a token connect, with the outsider role"`
	// ChatPage needs feature level 2. It is written only if set, because older releases refuse the key.
	ChatPage bool `koanf:"chat_page,omitempty" help:"serve the chat page for this app at /chat/NAME/ on every node"`
	// Calls needs feature level 4, and is also written only if set.
	Calls bool `koanf:"calls,omitempty" help:"let the app's users make voice and video calls"`
	// E2EE needs feature level 5, and is also written only if set.
	E2EE bool `koanf:"e2ee,omitempty" help:"let the app's users create end-to-end encrypted rooms (experimental)"`
	// Locality needs feature level 5, and is also written only if set.
	Locality bool `koanf:"locality,omitempty" help:"move rooms to the regions where their users connect; always on in a cluster that starts with one node"`
	// TeamDomain needs feature level 5, and is also written only if set.
	TeamDomain string `koanf:"team_domain,omitempty" help:"host of the app's chat page; it turns on Web Push, deleting messages at any time and, with chat_page, user search"`
	// UserSearch is also written only if set.
	UserSearch bool `koanf:"user_search,omitempty" help:"let the app's users list and search each other, also outside a team chat"`
}

// AppKey signs tokens of an app; the secret is base64 of at least 32 bytes.
type AppKey struct {
	ID     string   `koanf:"id" help:"key ID: the kid header of tokens"`
	Secret string   `koanf:"secret" help:"at least 32 bytes in base64"`
	Scopes []string `koanf:"scopes" help:"scopes that the key's tokens can grant: read, send, manage, act_as; default: all"`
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

// scalingLead returns the lead time of scaling, or 0 if it is unset or invalid.
func (c Config) scalingLead() time.Duration {
	d, _ := time.ParseDuration(c.ScalingLead)
	if d < 0 || d > predict.MaxLead || d%admin.LoadStep != 0 {
		return 0
	}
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
	text, err := textfile.Read(file)
	if err != nil {
		return nil, &ConfigError{Field: "gossip_key", Problem: err.Error()}
	}
	key, err := base64.StdEncoding.DecodeString(strings.TrimSpace(string(text)))
	if err != nil || len(key) != 32 {
		return nil, &ConfigError{Field: "gossip_key", Problem: fmt.Sprintf("file %s must contain 32 bytes in base64", file)}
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

// firstDirectory is the directory of a new mesh.
func (c Config) firstDirectory() directory.Init {
	first := directory.Init{}
	for _, p := range c.Peers {
		first.Nodes = append(first.Nodes, directory.Node{ID: p.ID, Region: p.Region, Addr: p.Addr, Key: p.Key, Signer: p.Signer})
	}
	id := uint32(1)
	for _, region := range c.regions() {
		for i := range c.initialGroups(region) {
			voters := placement.FirstVoters(region, geo.Survive(c.Survive), c.sites(), id, i, c.initialGroups(region))
			if len(voters) == 0 { // no node is there yet: the first one keeps a place for those that come
				voters = []string{c.Peers[0].ID}
			}
			first.Groups = append(first.Groups, directory.Group{ID: id, Region: region, Voters: voters})
			id++
		}
	}
	for _, a := range c.Apps {
		app := directory.App{Name: a.Name, Open: a.Open, Homes: a.Homes, Settings: c.initialSettings(a)}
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

// initialGroups returns the number of groups with which a region starts.
func (c Config) initialGroups(region string) int {
	peers := slices.DeleteFunc(slices.Clone(c.Peers), func(p Peer) bool { return p.Region != region })
	return cmp.Or(c.GroupsPerRegion, geo.GroupsFor(geo.Survive(c.Survive), len(peers)))
}

// startsWithLocality reports whether an app of a new cluster has locality. A cluster that starts with
// several nodes must ask for it, because one of them may run a release that cannot read the setting.
func (c Config) startsWithLocality(a App) bool {
	wanted := a.Locality || len(c.Peers) == 1
	return wanted && a.Name != directory.SystemApp && c.maxLevel() >= directory.LevelRelease05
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

// hookProxy returns the proxy for hooks, or nil.
func (c Config) hookProxy() *url.URL {
	if c.HookProxy == "" {
		return nil
	}
	u, _ := url.Parse(c.HookProxy) // the configuration was checked
	return u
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
	for _, address := range []*string{&c.Proxy, &c.HookProxy, &c.Traces, &c.Files, &c.FilesEndpoint, &c.ACME.Authority} {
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
