package starling

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/connlimit/realip"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/space/budget"
	"github.com/starling-im/starling/internal/ops/health"
	"github.com/starling-im/starling/internal/ops/predict"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/room"
)

// Check returns a *ConfigError for the first field that cannot work.
func (c Config) Check() error {
	self := slices.IndexFunc(c.Peers, func(p Peer) bool { return p.ID == c.Node })
	for _, rule := range []struct {
		bad            bool
		field, problem string
	}{
		{c.Cluster == "", "cluster", "is required"},
		{c.Node == "", "node", "is required: set an ID for this node, such as fra-1"},
		{c.Region == "", "region", "is required: set this node's region, such as fra"},
		{c.Zone != "" && identity.CheckName("zone", c.Zone) != nil, "zone", fmt.Sprintf("is %q: must contain only letters, digits, '-', '_' and '.', such as eu-central-1a", c.Zone)},
		{badAddr(c.Listen), "listen", fmt.Sprintf("is %q: must be host:port", c.Listen)},
		{slices.ContainsFunc(c.AdvertiseClients, badAddr), "advertise_clients", "has an invalid entry: each must be host:port"},
		{c.CallAddress != "" && badAddr(c.CallAddress), "call_address", fmt.Sprintf("is %q: must be host:port", c.CallAddress)},
		{c.ListenHTTP != "" && badAddr(c.ListenHTTP), "listen_http", fmt.Sprintf("is %q: must be host:port", c.ListenHTTP)},
		{c.ListenHTTP != "" && len(c.TrustedProxies) == 0, "listen_http", "requires trusted_proxies: set the address of the proxy, such as 127.0.0.1"},
		{c.ConnectionsPerAddress < 0, "connections_per_address", fmt.Sprintf("is %d: must be 1 or more, or 0 for the default", c.ConnectionsPerAddress)},
		{c.MaxSessions < 0, "max_sessions", fmt.Sprintf("is %d: must be 1 or more, or 0 for the default", c.MaxSessions)},
		{c.GuestsPerAddress < 0, "guests_per_address", fmt.Sprintf("is %d: must be 1 or more, or 0 for the default", c.GuestsPerAddress)},
		{c.ConnectRatePerAddress < 0, "connect_rate_per_address", fmt.Sprintf("is %d: must be 1 or more, or 0 for the default", c.ConnectRatePerAddress)},
		{c.Data == "", "data", "is required: set the path of the data folder"},
		{c.DiskReservePercent < 0 || c.DiskReservePercent > budget.MaxReservePercent, "disk_reserve_percent", fmt.Sprintf("is %d: must be from 0 to %d", c.DiskReservePercent, budget.MaxReservePercent)},
		{self < 0, "peers", fmt.Sprintf("must include this node, %q", c.Node)},
		{self >= 0 && c.Peers[self].Region != c.Region, "peers", fmt.Sprintf("must list node %q in its own region, %q", c.Node, c.Region)},
		{c.TLS.CA == "" || c.TLS.Cert == "" || c.TLS.Key == "", "tls", "requires ca, cert and key"},
		{(c.Web.Cert == "") != (c.Web.Key == ""), "web", "requires both cert and key"},
		{c.Web.Cert != "" && len(c.ACME.Names) > 0, "acme", "cannot be used together with web: set only one of them"},
		{c.maxLevel() < directory.LevelConsumers && slices.ContainsFunc(c.Apps, func(a App) bool { return a.ChatPage }), "apps", "set chat_page, which requires feature level 2: remove max_feature_level"},
		{c.GossipKey == "", "gossip_key", "is required: set the path of the key file"},
		{!slices.Contains([]string{string(geo.SurviveNode), string(geo.SurviveRegion), string(geo.SurviveNone)}, c.Survive), "survive", fmt.Sprintf("is %q: must be node, region or none", c.Survive)},
		{c.GroupsPerRegion < 0 || c.GroupsPerRegion > maxGroupsPerRegion, "groups_per_region", fmt.Sprintf("is %d: must be between 1 and %d, or 0 for automatic", c.GroupsPerRegion, maxGroupsPerRegion)},
		{c.certLife() < minCertLife, "cert_life", fmt.Sprintf("is %q: must be a duration of at least %v, such as 720h", c.CertLife, minCertLife)},
		{c.grace() <= 0, "replace_after", fmt.Sprintf("is %q: must be a positive duration, such as 15m", c.ReplaceAfter)},
		{c.MovesPerHour < 0, "moves_per_hour", fmt.Sprintf("is %d: must be 0 or more", c.MovesPerHour)},
		{c.SearchCacheMB < 0 || c.SearchCacheMB > 1<<20, "search_cache_mb", fmt.Sprintf("is %d: must be from 1 to 1048576, or 0 for the default", c.SearchCacheMB)},
		{c.ScalingSessionsPerNode < 0, "scaling_sessions_per_node", fmt.Sprintf("is %d: must be 1 or more, or 0 for the default", c.ScalingSessionsPerNode)},
		{c.ScalingMinNodes < 0, "scaling_min_nodes", fmt.Sprintf("is %d: must be 1 or more, or 0 for the default", c.ScalingMinNodes)},
		{c.ScalingLead != "" && c.scalingLead() == 0, "scaling_lead", fmt.Sprintf("is %q: must be a multiple of 5m from 5m to 6h, such as 30m", c.ScalingLead)},
		{c.FilesRegion != "" && c.Files == "", "files_region", "requires files: set the bucket, or remove files_region"},
		{c.MaxFeatureLevel < 0, "max_feature_level", fmt.Sprintf("is %d: must be 1 or more, or 0 for no limit", c.MaxFeatureLevel)},
		{c.keySetLife() <= 0, "key_set_life", fmt.Sprintf("is %q: must be a positive duration, such as 168h", c.KeySetLife)},
		{c.ContentKeys != "" && c.ContentKeysFrom != "", "content_keys", "cannot be used together with content_keys_from: set only one of them"},
		{networks(c.HookNetworks) == nil, "hook_networks", "has an invalid entry: each must be a network such as 10.0.0.0/8"},
		{networks(c.LinkPreviewNetworks) == nil, "link_preview_networks", "has an invalid entry: each must be a network such as 10.0.0.0/8"},
		{networks(c.ConsoleNetworks) == nil, "console_networks", "has an invalid entry: each must be a network such as 10.0.0.0/8"},
		{networks(c.MetricsNetworks) == nil, "metrics_networks", "has an invalid entry: each must be a network such as 10.0.0.0/8"},
		{c.Reachability != ReachFull && c.Reachability != ReachOutbound, "reachability", fmt.Sprintf("is %q: must be %s or %s", c.Reachability, ReachFull, ReachOutbound)},
		{c.HookProxy != "" && badProxy(c.HookProxy), "hook_proxy", "must have the form http://[user:password@]host:port"},
		{c.Proxy != "" && badProxy(c.Proxy), "proxy", "must have the form http://[user:password@]host:port"},
		{c.ForwardKbps != 0 && (c.ForwardKbps < 64 || c.ForwardKbps > 10_000_000), "forward_kbps",
			fmt.Sprintf("is %d: must be between 64 and 10000000, or 0 for the default", c.ForwardKbps)},
		{c.UplinkBulkKbps != 0 && (c.UplinkBulkKbps < 8 || c.UplinkBulkKbps > 10_000_000), "uplink_bulk_kbps", fmt.Sprintf("is %d: must be between 8 and 10000000, or 0 for no limit", c.UplinkBulkKbps)},
		{c.Traces != "" && badURL(c.Traces), "traces", "must have the form http[s]://host:port"},
		{c.Limits != Production && c.Limits != Bench, "limits", fmt.Sprintf("is %q: must be %s or %s", c.Limits, Production, Bench)},
		{!slices.Contains([]string{"debug", "info", "warn", "error"}, c.LogLevel), "log_level", fmt.Sprintf("is %q: must be debug, info, warn or error", c.LogLevel)},
	} {
		if rule.bad {
			return &ConfigError{Field: rule.field, Problem: rule.problem}
		}
	}
	if _, err := realip.Parse(c.TrustedProxies); err != nil {
		return &ConfigError{Field: "trusted_proxies", Problem: err.Error()}
	}
	for _, check := range []func() error{c.checkClientAddrs, c.checkPeers, c.checkCosts, c.checkApps} {
		if err := check(); err != nil {
			return err
		}
	}
	return c.checkDirectory()
}

// minCertLife leaves time for a renewal and its second try.
const minCertLife = 30 * time.Second

// checkDirectory makes sure that the directory will take what this
// configuration says of a new mesh: once written it cannot be taken back.
func (c Config) checkDirectory() error {
	first := directory.Change{Init: c.firstDirectory()}
	if _, err := directory.New(geo.Rank).Apply(first); err != nil {
		return &ConfigError{Field: "peers and apps", Problem: "do not form a valid directory: " + err.Error()}
	}
	if n := len(directory.Encode(first)); n > room.ContentBytes {
		return &ConfigError{Field: "groups_per_region", Problem: fmt.Sprintf("and peers produce an initial directory of %d bytes; the limit is %d: start with fewer groups or peers", n, room.ContentBytes)}
	}
	return nil
}

// directoryVoters are the nodes of group 0: like those of a group whose home
// is the first region, so that every node computes the same ones.
func (c Config) directoryVoters() []string {
	if len(c.Directory) > 0 {
		return c.Directory
	}
	return geo.Voters(c.regions()[0], geo.Survive(c.Survive), c.sites(), geo.Pops(), "directory")
}

// maxGroupsPerRegion bounds what a new mesh starts with.
const maxGroupsPerRegion = 256

func (c Config) checkPeers() error {
	seen := map[string]bool{}
	for i, p := range c.Peers {
		field := fmt.Sprintf("peers[%d]", i)
		switch {
		case p.ID == "" || p.Region == "":
			return &ConfigError{Field: field, Problem: "requires id and region"}
		case badAddr(p.Addr):
			return &ConfigError{Field: field, Problem: fmt.Sprintf("has the invalid addr %q: must be host:port", p.Addr)}
		case seen[p.ID]:
			return &ConfigError{Field: field, Problem: fmt.Sprintf("has the duplicate id %q", p.ID)}
		}
		seen[p.ID] = true
	}
	for i, addr := range c.Seeds {
		if badAddr(addr) && !mesh.IsService(addr) {
			return &ConfigError{Field: fmt.Sprintf("seeds[%d]", i), Problem: fmt.Sprintf("is %q: must be host:port or a DNS SRV name such as _starling._udp.example.org", addr)}
		}
	}
	return nil
}

func (c Config) checkApps() error {
	for i, a := range c.Apps {
		field := fmt.Sprintf("apps[%d]", i)
		if a.Name == "" {
			return &ConfigError{Field: field, Problem: "requires a name"}
		}
		for _, home := range a.Homes {
			if !slices.Contains(c.regions(), home) {
				return &ConfigError{Field: field, Problem: fmt.Sprintf("has the home %q, which is not a region of the cluster", home)}
			}
		}
		for _, k := range a.Keys {
			for _, s := range k.Scopes {
				if !slices.Contains(grant.Scopes, s) {
					return &ConfigError{Field: field, Problem: fmt.Sprintf("has the key %q with the invalid scope %q: must be one of %s", k.ID, s, strings.Join(grant.Scopes, ", "))}
				}
			}
			if b, err := base64.StdEncoding.DecodeString(k.Secret); err != nil || len(b) < 32 {
				return &ConfigError{Field: field, Problem: fmt.Sprintf("has the key %q with an invalid secret: must be at least 32 bytes in base64", k.ID)}
			}
		}
	}
	return nil
}

func badAddr(addr string) bool {
	_, port, err := net.SplitHostPort(addr)
	if err != nil || port == "" {
		return true
	}
	_, err = net.LookupPort("udp", port)
	return err != nil
}

func badProxy(proxy string) bool {
	u, err := url.Parse(proxy)
	return err != nil || u.Scheme != "http" || u.Port() == "" || u.Hostname() == ""
}

// networks are those of a list, nil if one is none.
func networks(texts []string) []netip.Prefix {
	all := []netip.Prefix{}
	for _, text := range texts {
		p, err := netip.ParsePrefix(text)
		if err != nil {
			return nil
		}
		all = append(all, p)
	}
	return all
}

// maxCosts limits the prices in a configuration.
const maxCosts = 256

func (c Config) checkCosts() error {
	if len(c.Costs) > maxCosts {
		return &ConfigError{Field: "costs", Problem: fmt.Sprintf("has %d entries; the limit is %d", len(c.Costs), maxCosts)}
	}
	seen := map[string]bool{}
	for i, cost := range c.Costs {
		field := fmt.Sprintf("costs[%d]", i)
		switch {
		case cost.To == "":
			return &ConfigError{Field: field, Problem: "requires the field to: a node ID or a region"}
		case seen[cost.To]:
			return &ConfigError{Field: field, Problem: fmt.Sprintf("has the duplicate destination %q", cost.To)}
		case !(cost.Price >= 0 && cost.Price <= geo.MaxPrice):
			return &ConfigError{Field: field, Problem: fmt.Sprintf("has the invalid price %v: must be between 0 and %v", cost.Price, geo.MaxPrice)}
		}
		seen[cost.To] = true
	}
	return nil
}

func badURL(address string) bool {
	u, err := url.Parse(address)
	return err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == ""
}

// initialSettings returns the settings of a configured app, without those that the feature level forbids.
func (c Config) initialSettings(a App) directory.Settings {
	s := directory.Settings{Guests: a.Guests, ChatPage: a.ChatPage, Locality: c.startsWithLocality(a)}
	s.Calls = a.Calls && c.maxLevel() >= directory.LevelDerivedLists
	s.E2EE = a.E2EE && c.maxLevel() >= directory.LevelRelease05
	if a.Guests && c.maxLevel() >= directory.LevelRelease07 {
		s.GuestSearch = directory.GuestSearchNamed
	}
	s.AnyRegion = s.Locality && len(a.Homes) == 0
	if a.TeamDomain != "" && c.maxLevel() >= directory.LevelRelease05 {
		s.TeamDomain, s.RecallS = a.TeamDomain, cluster.NoTimeLimit
	}
	switch {
	case a.UserSearch && s.TeamDomain != "" && c.maxLevel() >= directory.LevelRelease08:
		s.UserSearch = directory.SearchByUsersAlways
	case a.UserSearch && c.maxLevel() >= directory.LevelConsumers:
		s.UserSearch = directory.SearchByUsers
	}
	return s
}

func (c Config) checkClientAddrs() error {
	switch {
	case c.PublicAddress != "" && !isClientAddr(c.PublicAddress):
		return &ConfigError{Field: "public_address", Problem: fmt.Sprintf("is %q: must be host:port, such as fra-1.chat.example.com:443", c.PublicAddress)}
	case c.SharedAddress != "" && !isClientAddr(c.SharedAddress):
		return &ConfigError{Field: "shared_address", Problem: fmt.Sprintf("is %q: must be host:port, such as chat.example.com:443", c.SharedAddress)}
	}
	return nil
}

// isClientAddr reports whether clients can use addr as the host and port of a URL.
func isClientAddr(addr string) bool {
	u, err := url.Parse("https://" + addr)
	if err != nil || u.Host != addr || badAddr(addr) {
		return false
	}
	return u.Hostname() != "" && u.Port() != "0" && !net.ParseIP(u.Hostname()).IsUnspecified()
}

// sharedSettings returns the settings that should be equal on all nodes, in a normal form and without secrets.
func (c Config) sharedSettings() map[string]string {
	return map[string]string{
		"survive": c.Survive, "limits": c.Limits, "no_sync": fmt.Sprint(c.NoSync), "files": c.withoutSecrets().Files, "files_region": c.FilesRegion,
		"replace_after": c.grace().String(), "cert_life": c.certLife().String(), "key_set_life": c.keySetLife().String(),
		"hook_networks":             strings.Join(slices.Sorted(slices.Values(c.HookNetworks)), ","),
		"scaling_sessions_per_node": fmt.Sprint(cmp.Or(c.ScalingSessionsPerNode, predict.DefaultSessionsPerNode)),
		"scaling_min_nodes":         fmt.Sprint(max(c.ScalingMinNodes, 1)),
		"scaling_lead":              cmp.Or(c.scalingLead(), predict.DefaultLead).String(),
		health.ShiftSetting:         fmt.Sprint(c.ShiftLeaders),
	}
}
