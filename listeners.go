package starling

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"sync"

	"github.com/starling-im/starling/api"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/connlimit/realip"
	"github.com/starling-im/starling/internal/core/peer"
	"github.com/starling-im/starling/internal/gateway/console"
	"github.com/starling-im/starling/internal/gateway/httpserver"
	"github.com/starling-im/starling/internal/gateway/loopback"
	"github.com/starling-im/starling/internal/gateway/mcpserver"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/internal/ops/nearest"
	"github.com/starling-im/starling/internal/ops/pki"
	"github.com/starling-im/starling/internal/ops/status"
	"github.com/starling-im/starling/internal/wanem"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/web"
	"github.com/starling-im/starling/wire"
)

// buildListeners builds the components through which clients and other nodes reach this node.
func (a *assembly) buildListeners() error {
	cfg := a.cfg
	a.signals = relay.NewSignals(relay.SignalsConfig{
		Self: cfg.Node, Parent: a.upstream.SignalParent, Clean: a.filters.Text, Seen: a.inbox.LastSeen, MaySee: a.blocks.MaySee, Sent: a.hooks.OnAggregate,
		Place: a.upstream.InboxPlace, ParentAt: a.upstream.PresenceParent,
		BatchRenewals: func() bool { return a.cluster.Supports(directory.LevelRelease05) },
		Send: func(node string, f *wire.Frame, below int) bool {
			link := a.peers.Link(node)
			return link != nil && link.Offer(f, below)
		},
	})
	a.cluster.OnAppEnded(a.signals.EndApp)
	a.runs = append(a.runs, func(ctx context.Context) error { a.signals.Run(ctx); return nil })
	a.sessionConfig = sync.OnceValue(a.sharedSessionConfig)
	a.door = edge.New(edge.Config{
		Node: cfg.Node, Region: cfg.Region, SystemApp: directory.SystemApp, AppSecrets: a.keyring.App, GuestSecret: a.keyring.Guests, Now: a.cluster.Clock.Latest, Log: a.log,
		InFlight: cfg.sessionLimits().InFlight, TokenLife: cfg.tokenLife(),
		Connections: cfg.MaxSessions, Memory: a.env.Memory, Sockets: a.env.sessionFiles(),
		NearlyShort: a.env.NearlyShort,
		PerAddress:  cfg.ConnectionsPerAddress, GuestsPerAddress: cfg.GuestsPerAddress, PerSecondFrom: cfg.ConnectRatePerAddress,
		Key: a.tenants.Key, KeyOf: a.tenants.KeyOf, CheckKeyUser: a.limited.CheckKeyUser, IssuerByClaims: a.tenants.IssuerByClaims, CheckUser: a.access.CheckUser,
		Guests: a.tenants.Guests, Takes: a.tenants.Takes, Expelled: a.access.RevokedAt, App: a.tenants.App, Fingerprint: directory.Fingerprint,
		LongIssuerTokens: a.access.LongIssuerTokens, Serve: a.serveClient, Closed: a.drain.Closed,
		Quota: a.usage.AdmitConnection, UserQuota: a.usage.AdmitUserConnection, GuestQuota: a.usage.AdmitGuestConnection, CheckBackend: a.revocations.Ready,
		OnToken: a.retention.NoteToken, External: a.access.ChannelsOf,
		ReservedForBot: a.access.ReservedForBot, AwaitBots: a.bots.AwaitFirstCopy,

		OnProfileClaims: a.profiles.TakeClaims, OnHomeClaim: a.homes.TakeClaim, AtSite: a.cluster.AtSite, Earliest: a.cluster.Now, UnknownSince: a.cluster.Clock.UnknownSince,
		SignedIn: a.signIns.SignedIn, WatchSignIn: a.signIns.Watch,
		HTTP: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { a.http.ServeHTTP(w, r) }),
	})
	shortLived := &identity.ShortLived{Secrets: a.keyring.Transport, Now: a.cluster.Clock.Latest}
	if err := a.buildMesh(shortLived); err != nil {
		return err
	}
	proxies, err := realip.Parse(cfg.TrustedProxies)
	if err != nil {
		return err
	}
	a.collectors = append(a.collectors, func(out metric.Sink) { a.http.ConnectionMetrics(out) })
	a.buildStatus()
	a.callers = add(a, loopback.New(loopback.Config{
		Tasks: &a.tasks, Limits: cfg.sessionLimits(), Door: a.door, NewSession: a.newSession, CountCall: a.usage.CountAPICall,
	}))
	a.http = add(a, httpserver.New(httpserver.Config{
		Cluster: a.cluster, Registry: a.registry, Tasks: &a.tasks, Mesh: a.mesh, Door: a.door, Log: a.log,
		Listener: a.env.HTTP, AdminListener: a.env.Admin, ClusterName: cfg.Cluster, MetricsNetworks: networks(cfg.MetricsNetworks),
		PlainListener: a.env.PlainHTTP, TrustedProxies: proxies, AdvertiseClients: cfg.AdvertiseClients,
		MaxConnections: a.env.httpFiles(), ConnectionsPerAddress: cfg.ConnectionsPerAddress,
		API:     api.WithDiscovery(api.New(a.callers.Authenticate), func() bool { return a.status.Stats().Ready }),
		MCP:     mcpserver.NewHandler(mcpserver.Config{Version: a.env.Version, Authenticate: a.door.Authenticate, Caller: a.callers.Caller}),
		Console: a.buildConsole(), Files: a.attachments, WriteError: a.attachments.Refuse, Avatars: a.profiles, Functions: a.functions.Handler(),
		Stats: a.status.Stats, Metrics: a.status.MetricsHandler(), ServeLog: a.logs.ServeHTTP, ServeDebug: a.status.ServeDebug, ServeClock: a.timeSync.ServeHTTP,
		ServeRegion: a.pki.ServeRegion, RootCertificate: a.pki.Root, WebCertificate: a.webCerts.Certificate, ACMEChallenge: a.webCerts.Challenge,
		CertificateHashes: shortLived.Hashes, ClientAddr: a.webCerts.ClientAddr, Nearest: a.nearest, Alternates: a.drain.Alternates,
		Waiting: a.catchUp.Waiting, SignIn: a.signIns, RenewPush: a.push.ServeRenewal, Unsubscribe: a.missed.ServeUnsubscribe,
		ServeLogin: a.sso.ServeChat, ServeTURN: a.calls.Relay().ServeConn, Incoming: a.incoming,
	}))
	return nil
}

func (a *assembly) buildConsole() http.Handler {
	return console.New(console.Config{
		Cluster: a.cluster, Registry: a.registry, SSO: a.sso, Secret: a.secret, Disabled: a.cfg.NoConsole, Networks: networks(a.cfg.ConsoleNetworks),
		IdleTimeout: a.cfg.tokenLife(), Page: web.ConsoleHandler(), Caller: a.callers.Vouched, Revoked: a.access.RevokedAt, Record: a.audit.Record,
	})
}

// botToolClient returns the client for bots' tool calls, which also reaches this node's room tools.
func (a *assembly) botToolClient() *http.Client {
	caller := func(id edge.Identity) api.Caller { return a.callers.Vouched(id, nil) }
	return &http.Client{Transport: mcpserver.ForBots(a.env.Version, caller, a.outbound.Transport)}
}

func (a *assembly) buildMesh(shortLived *identity.ShortLived) (err error) {
	cfg := a.cfg
	if a.conn = a.env.Conn; cfg.WAN {
		var peers []wanem.Peer
		for _, p := range cfg.Peers {
			peers = append(peers, wanem.Peer{Region: p.Region, Addr: p.Addr})
		}
		a.conn = wanem.Wrap(a.conn, cfg.Region, peers)
	}
	a.mesh, err = mesh.New(mesh.Config{
		Node: cfg.Node, Region: cfg.Region, Cluster: cfg.Cluster, Advertise: cfg.addr(), Conn: a.conn, Divert: a.calls.Relay().ServePacket,
		Credentials: a.pki.Credentials(), Web: a.webCerts.Certificate, Hashed: shortLived.Certificate, Secret: a.keyring.Transport()[0], GossipKeys: a.pki.GossipKeys(),
		Peers: a.pki.KnownMembers(), Seeds: a.pki.Seeds(), Enroll: a.pki.Enroll, AwaitSite: a.cluster.AwaitRelease, LastRun: pki.LastRun(cfg.Data),
		Outbound: cfg.Reachability == ReachOutbound, DialTCP: a.env.DialTCP, TCPOnly: cfg.Proxy != "",
		UplinkRegions: cfg.UplinkRegions, UplinkBulkRate: cfg.UplinkBulkKbps * 125,
		NoForwarding: cfg.NoForwarding, ForwardRate: cfg.ForwardKbps * 125,
		Version: a.env.Version, Clients: a.door.ServeQUIC, Clock: a.systemClock, Now: a.cluster.Clock.Latest, Log: a.log,
	})
	if err != nil {
		return err
	}
	a.followTransportSecrets()
	network := peer.NetworkOf(a.mesh)
	a.peers.Attach(network)
	network.Handle(mesh.StreamFiles, a.attachments.HandleStream)
	add(a, a.calls.NewTrunk(a.mesh))
	a.runs = append(a.runs, a.mesh.Run)
	return nil
}

// followTransportSecrets keeps the mesh's secrets equal to those of the key ring.
func (a *assembly) followTransportSecrets() {
	update := func() { a.mesh.SetSecrets(a.keyring.Transport()) }
	update()
	a.keyring.OnChange(update)
}

func (a *assembly) buildStatus() {
	a.status = status.New(status.Config{
		Cluster: a.cluster, Peers: a.peers, Registry: a.registry, Replicas: a.replicas, Mesh: a.mesh, Door: a.door, Hub: a.hub,
		Admission: a.admission, Signals: a.signals, Logs: a.logs, Log: a.log, Zone: a.cfg.Zone, Ready: a.ready, Collectors: a.collectors,
		Pending: a.router.Pending, Draining: a.drain.Draining, Closed: a.drain.Closed, DrainProgress: a.drain.Progress,
		CertificateExpiry: a.pki.CertificateExpiry, RedactedConfig: func() any { return a.cfg.withoutSecrets() },
		RegionSends: a.locality.Sends, Warnings: a.webhooks.Warnings, AdvertiseClients: a.cfg.AdvertiseClients,
		PublicAddress: a.cfg.PublicAddress, Direct: !a.cfg.onlyThroughProxy(),
		Checks: []status.Check{
			{Name: "directory", Run: func() error { return a.cluster.State().Check() }},
			{Name: "mesh", Run: a.mesh.Check},
			{Name: "consensus", Run: func() error { return a.replicas.Host().Check() }},
			{Name: "relay", Run: a.hub.Check},
			{Name: "signals", Run: a.signals.Check},
			{Name: "admission", Run: a.admission.Check},
			{Name: "pending", Run: a.router.Check},
			{Name: "edge", Run: a.door.Check},
			{Name: "webhooks", Run: a.webhooks.CheckDelivery},
			{Name: "before_send", Run: a.router.CheckPreSend},
		},
	})
}

// serveClient is edge.Config.Serve.
func (a *assembly) serveClient(ctx context.Context, c edge.Client, ended func(error)) {
	limits := a.cfg.sessionLimits()
	if c.Operator {
		c.Frames.Allow(wire.BulkFrame)
	}
	if c.Operator || c.ActAs { // as over HTTP, since they make requests for many users
		limits.AsksPerSecond = -1
	}
	session := a.nearest.NewSession(c, func(s *nearest.Session) nearest.Transport {
		return a.sessionWith(clientBackend{a.sessionConfig().Backend, s}, c, limits)
	})
	deviceCtx, releaseDevice := a.inbox.LimitDevices(ctx, c, session.Pin)
	stops := []func(){releaseDevice}
	if !c.ActAs && !c.Operator {
		stops = append(stops, a.online.Connected(c.App, c.User))
	}
	if !session.Searches() { // a search counts when it has ended
		stops = append(stops, a.locality.Connected(c))
	}
	a.channels.JoinDefaults(ctx, c.Identity)
	if c.Failover != nil && !c.Operator && !session.Searches() {
		stops = append(stops, a.drain.FailBack(session, c.Failover))
	}
	stops = append(stops, a.drain.Track(session, !c.Operator))
	session.Start(deviceCtx, func(err error) {
		for _, stop := range slices.Backward(stops) {
			stop()
		}
		ended(err)
	})
}

func (a *assembly) newSession(c edge.Client, limits relay.Limits) *relay.Session {
	return a.sessionWith(a.sessionConfig().Backend, c, limits)
}

func (a *assembly) sessionWith(backend relay.Backend, c edge.Client, limits relay.Limits) *relay.Session {
	var events func(context.Context) (relay.Stream, error)
	if c.Events != nil {
		open := c.Events // so that the closure does not retain c
		events = func(ctx context.Context) (relay.Stream, error) { return open(ctx) }
	}
	cfg := a.sessionConfig()
	cfg.Peer, cfg.Frames, cfg.Replies, cfg.Events, cfg.Datagram = c.Identity, c.Frames, c.Commands, events, c.Datagram
	cfg.Until, cfg.Refresh, cfg.Backend, cfg.Limits, cfg.Account = c.Until, c.Refresh, backend, limits, a.usage.Account(c.App)
	return relay.NewSession(cfg)
}

// sharedSessionConfig returns what the sessions of all clients have in common.
func (a *assembly) sharedSessionConfig() relay.SessionConfig {
	return relay.SessionConfig{
		Hub: a.hub, Backend: a.backend(), Admission: a.admission, Signals: a.signals,
		Streams: a.streams, Reserved: a.cluster.Reserved, CheckLive: a.e2ee.CheckLive, Defers: a.inbox.Defers, WatchList: a.inbox.WatchList, Refused: a.registry.Refused, Sent: a.status.ObserveUnsent,
		CutOff: a.router.RoomCutOff, Contacts: a.contacts,
	}
}

// contacts is relay.SessionConfig.Contacts. It leaves out the members of channels that do not answer.
func (a *assembly) contacts(ctx context.Context, app, user string, among []string) []string {
	found, _ := a.access.Contacts(ctx, app, user, among)
	return found
}

// refusals counts the clients and requests that each limit has refused; see health.Config.Refusals.
func (a *assembly) refusals() map[string]uint64 {
	totals, quic, sends := a.door.Stats().Limited, a.mesh.Stats(), a.admission.Stats()
	totals["handshakes"] = quic.RefusedByLimit + quic.RefusedByQueue
	totals["send_rate"], totals["sends_in_progress"] = sends.Refused[wire.CodeRateLimited], sends.Refused[wire.CodeOverloaded]
	totals["storage_quota"], totals["subscribed_rooms"] = sends.OverStored, a.hub.Stats().Full
	totals["pending_sends"], totals["api_callers"] = a.router.Pending().Stats().Full, a.callers.Refused()
	a.http.AddRefusals(totals)
	a.usage.AddRefusals(totals)
	return totals
}

func (a *assembly) relayTo(node string) string {
	m, _ := a.mesh.View().Member(node)
	return m.Relay()
}

// siteOf returns the site in the certificate of another node.
func (a *assembly) siteOf(node string) string { return a.mesh.Site(node) }

func (c Config) callAddress() string {
	if c.hasProxy() { // public_address may then be that of a load balancer
		return cmp.Or(c.CallAddress, c.addr())
	}
	return cmp.Or(c.CallAddress, c.PublicAddress, c.addr())
}

// clientAddr returns the address in links to this node.
func (c Config) clientAddr() string {
	if len(c.AdvertiseClients) > 0 {
		return c.AdvertiseClients[0]
	}
	return cmp.Or(c.PublicAddress, c.addr())
}

func (c Config) hasProxy() bool { return len(c.AdvertiseClients)+len(c.TrustedProxies) > 0 }

// onlyThroughProxy reports whether clients have no address of this node or its region besides a proxy's.
func (c Config) onlyThroughProxy() bool { return c.PublicAddress == "" && c.hasProxy() }

// lacksCallAddress reports whether clients come through a proxy, and calls have no way around it.
func (c Config) lacksCallAddress() bool {
	return c.CallAddress == "" && c.hasProxy()
}
