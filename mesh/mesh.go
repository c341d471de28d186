package mesh

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/feature/call/voicelink"
	"github.com/starling-im/starling/internal/testkit/egress"
)

// Config holds a node's identity, credentials and network settings.
type Config struct {
	// Node, Region and Cluster are 1 to 63 letters, digits, '-', '_' or '.'.
	Node, Region, Cluster string
	// Advertise is the host:port at which others reach this node.
	Advertise string
	// Conn is the UDP socket shared by clients, links and gossip. The caller closes it after Run
	// returns.
	Conn net.PacketConn
	// Divert, if set, sees each packet from Conn first, and returns true if it belongs to another
	// protocol. It must not block, or keep packet or replier. It may keep the result of replier, which
	// sends to from, from the address that the packet arrived at, and reports whether it could.
	Divert func(packet []byte, from netip.AddrPort, replier func() func([]byte) bool) bool
	// Credentials hold the node's certificate, which names it with a SPIFFE ID, and the roots that
	// verify peers. Mesh.Renew replaces the certificate.
	Credentials identity.Credentials
	// Web returns the certificate for clients that request a TLS server name other than the
	// cluster's (see identity.ServerName). If Web is nil or returns nil, the node's certificate is
	// used.
	Web func(name string) *tls.Certificate
	// Hashed returns the certificate that browsers pin by hash for WebTransport. It is served over
	// HTTP/3 for names that Web has no certificate for, other than the cluster's. If Hashed is nil,
	// the node's certificate is used.
	Hashed func() (*tls.Certificate, error)
	// Secret is the 32-byte cluster secret. The keys for session tickets, address validation,
	// stateless resets and packet forwarding are derived from it.
	Secret []byte
	// GossipKeys are the gossip encryption keys, of 16, 24 or 32 bytes each. The first encrypts,
	// and all decrypt. Mesh.SetGossipKeys replaces them.
	GossipKeys [][]byte
	// Seeds are addresses to contact in order to join the cluster. Peers are static members, which
	// get a link even before gossip reports them; their addresses are also seeds.
	Seeds []string
	Peers []Member
	// Outbound marks a node that cannot accept connections, for example behind NAT. It dials its
	// peers itself, and reaches other outbound-only nodes through linked nodes.
	Outbound bool
	// DialTCP connects to a node's TCP port, for links where UDP is blocked; nil disables that
	// fallback. TCPOnly makes dials skip UDP, and requires DialTCP.
	DialTCP func(ctx context.Context, addr string) (net.Conn, error)
	TCPOnly bool
	// UplinkRegions, if set, are the only regions in which a site node chooses its hub.
	UplinkRegions []string
	// UplinkBulkRate, if positive, caps files and snapshots on a site node's uplink, in bytes per
	// second and direction.
	UplinkBulkRate int
	// NoForwarding keeps the node from forwarding packets between other nodes. Otherwise ForwardRate
	// limits those, in bytes per second; the default is 100 Mbit/s.
	NoForwarding bool
	ForwardRate  int
	// Sockets, if positive, lowers the connection limit of Mesh.LimitTCP from 4,096.
	Sockets int
	// Version is the software version advertised to peers.
	Version string
	// AwaitSite, if set, is called for each link from a site's node. Until it returns, that node does
	// not count this one as alive. ctx ends with the link.
	AwaitSite func(ctx context.Context, node string)
	// Clients serves an accepted client connection and must close it. It may continue in goroutines
	// that count in running, which Run waits for. ctx is canceled when the mesh stops. If Clients is
	// nil, clients are rejected. A stream that it accepts counts against the client's limit of 32 until
	// it has ended and its ReleaseStreamCredit was called.
	Clients func(ctx context.Context, c *quic.Conn, running *sync.WaitGroup)
	// Enroll returns the response to an enrollment request from a peer that has no certificate yet.
	// If it is nil, this node does not offer enrollment.
	Enroll func(ctx context.Context, remote net.Addr, request []byte) []byte
	// Refused, if set, is called for each peer that fails authentication or admission. err wraps
	// one of this package's errors.
	Refused func(remote net.Addr, err error)
	// LastRun is the Mesh.RunRecord of the last process that used this node's data. It exposes clones.
	LastRun string
	// Now is the clock for checking certificate expiry; nil means time.Now.
	Now func() time.Time
	// Clock, if set, answers probes with the system clock, and a word for any doubt about it.
	Clock func() (system time.Time, doubt string)
	Log   *slog.Logger
}

func (c Config) check() error {
	err := errors.Join(identity.CheckName("cluster", c.Cluster), identity.CheckName("node", c.Node), identity.CheckName("region", c.Region))
	switch {
	case err != nil:
		return err
	case c.Conn == nil:
		return errors.New("mesh: Config.Conn is required")
	case c.TCPOnly && c.DialTCP == nil:
		return errors.New("mesh: Config.TCPOnly requires DialTCP")
	case c.Outbound && len(c.Advertise) > metaAddrOutbound:
		return fmt.Errorf("mesh: Config.Advertise of an outbound node is longer than %d bytes", metaAddrOutbound)
	case len(c.Advertise) > metaAddr || len(c.Version) > nameMax:
		return fmt.Errorf("mesh: Config.Advertise must have at most %d bytes, and Config.Version at most %d", metaAddr, nameMax)
	case len(c.Secret) != 32:
		return fmt.Errorf("%w: Config.Secret has %d bytes, not 32", ErrGossipKey, len(c.Secret))
	case len(c.GossipKeys) == 0:
		return fmt.Errorf("%w: Config.GossipKeys is required", ErrGossipKey)
	case c.Credentials.Roots == nil:
		return fmt.Errorf("%w: Config.Credentials is required", ErrNoCertificate)
	}
	if _, _, err := net.SplitHostPort(c.Advertise); err != nil {
		return fmt.Errorf("mesh: Config.Advertise %q: %w", c.Advertise, err)
	}
	return c.checkCert(c.Credentials.Cert)
}

// checkCert makes sure that a certificate is this node's.
func (c Config) checkCert(cert tls.Certificate) error {
	if cert.Leaf == nil {
		return fmt.Errorf("%w: Config.Credentials contains no certificate", ErrNoCertificate)
	}
	name, err := identity.NameOf(cert.Leaf, c.Cluster)
	switch {
	case err != nil:
		return err
	case name.Node != c.Node:
		return fmt.Errorf("%w: the certificate is for node %s, not for %s", ErrOtherNode, name.Node, c.Node)
	case name.Region != c.Region:
		return fmt.Errorf("%w: the certificate is for %q, not for %q", ErrOtherRegion, name.Region, c.Region)
	}
	return nil
}

// Mesh is one node's endpoint in the cluster: its socket, member list and links. Its methods are
// safe for concurrent use.
type Mesh struct {
	cfg      Config
	log      *slog.Logger
	seeds    []string
	handlers map[byte]Handler
	table    *table
	resolver resolver
	cert     atomic.Pointer[tls.Certificate]
	admitted atomic.Pointer[Admission]
	site     bool     // this node belongs to a site
	sites    sync.Map // see Site
	leaf     leaf
	gossip   *gossip
	keyring  *memberlist.Keyring
	tunnels  *tunnels
	process  process
	stop     context.CancelCauseFunc // ends Run

	transport  *quic.Transport
	forwarder  *forwarder
	wg         sync.WaitGroup // all of Run's goroutines
	linkConns  sync.Map       // *quic.Conn of links, whose windows may grow
	handshakes handshakes
	tickets    tickets
	meter      meter

	pendingProbes probeTable

	newFlowFilter func(leaf string) voicelink.Filter

	onDatagram func(node string, p []byte)
	onScreen   Handler // not among handlers, because no link serves it

	mu            sync.Mutex // guards the fields below and every attempt
	refusals      int        // since the last log line
	refusalLogged time.Time
	duplicates    map[string]Duplicate // at most one for each admitted node
	linked        processLog           // the processes that have had a link
	contested     processLog           // those refused with errContested
	newcomer      bool                 // this process has a new address, and has had no link yet
}

// New validates cfg and returns a Mesh, which is inactive until [Mesh.Run] is called.
func New(cfg Config) (*Mesh, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	name, _ := identity.NameOf(cfg.Credentials.Cert.Leaf, cfg.Cluster) // check has read it
	cfg.Outbound = cfg.Outbound || name.Site
	m := &Mesh{cfg: cfg, site: name.Site, log: cfg.Log, handlers: make(map[byte]Handler), seeds: slices.Clone(cfg.Seeds)}
	m.process, m.newcomer = newProcess(cfg)
	m.duplicates, m.linked, m.contested = map[string]Duplicate{}, processLog{}, processLog{}
	_, m.resolver.noDNS = cfg.Conn.(egress.NoDNS)
	if m.leaf.retry = make(chan struct{}, 1); m.site {
		m.resolver.extra = dialTimeout
	}
	var peers []Member
	for _, p := range cfg.Peers {
		if p.ID == cfg.Node {
			continue
		}
		if err := identity.CheckName("peer", p.ID); err != nil {
			return nil, err
		}
		peers, m.seeds = append(peers, p), append(m.seeds, p.Addr)
	}
	m.seeds = slices.DeleteFunc(m.seeds, func(addr string) bool { return addr == "" || addr == cfg.Advertise })
	slices.Sort(m.seeds)
	m.seeds = slices.Compact(m.seeds)
	m.table = newTable(m.Self(), peers)
	m.cert.Store(&cfg.Credentials.Cert)
	m.admitted.Store(&Admission{})
	m.gossip = newGossip(m)
	ring, err := memberlist.NewKeyring(cfg.GossipKeys, cfg.GossipKeys[0])
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrGossipKey, err)
	}
	m.keyring = ring
	m.tickets.secret, m.tickets.web = cfg.Secret, m.web
	m.forwarder = newForwarder(m)
	m.transport = m.newTransport()
	m.tunnels = newTunnels(m)
	return m, nil
}

// Self returns this node as configured. Its State is always Alive; [Mesh.View] has the current one.
func (m *Mesh) Self() Member {
	return Member{ID: m.cfg.Node, Region: m.cfg.Region, Addr: m.cfg.Advertise, State: Alive, Version: m.cfg.Version, Outbound: m.cfg.Outbound, Site: m.site}
}

// View returns the current snapshot of the cluster's membership.
func (m *Mesh) View() *View { return m.table.view.Load() }

// Handle registers the handler for incoming streams of a kind. It must be called before Run.
func (m *Mesh) Handle(kind byte, h Handler) {
	if kind == StreamScreen {
		m.onScreen = h
		return
	}
	m.handlers[kind] = h
}

// Run joins the cluster and serves connections until ctx ends, then announces the node's departure.
// It returns within 1.5 s of that, after all its goroutines have exited; only a memberlist probe
// may still be waiting for its timeout. It returns an error if it cannot start, and ErrSameNode if
// this process is a clone of a running one.
func (m *Mesh) Run(ctx context.Context) error {
	ctx, m.stop = context.WithCancelCause(ctx)
	defer m.stop(nil)
	net := newGossipNet(m)
	defer net.stop()
	m.handlers[StreamGossip], m.handlers[StreamKeys] = net.serve, m.serveKeys
	m.handlers[StreamTunnel], m.handlers[streamMembers] = m.tunnels.serve, m.serveMembers
	m.handlers[streamPing], m.handlers[streamVisit], m.handlers[streamClock] = servePing, m.serveVisit, m.serveClock
	defer m.forwarder.open()()
	listener, err := m.transport.Listen(m.listenTLS(), m.patient(listenConfig(m.isLink)))
	if err != nil {
		return fmt.Errorf("mesh: listen: %w", err)
	}
	defer m.transport.Close()
	tunnelled, err := m.tunnels.listen(ctx)
	if err != nil {
		return fmt.Errorf("mesh: listen: %w", err)
	}
	defer m.tunnels.close()
	hintBuffers(m.cfg.Conn, m.log)
	leave, err := m.startMembership(ctx, net)
	if err != nil {
		return err
	}

	m.wg.Go(func() { m.accept(ctx, tunnelled) })
	for range accepters {
		m.wg.Go(func() { m.accept(ctx, listener) })
	}
	m.wg.Go(func() { m.maintainLinks(ctx) })
	m.wg.Go(func() { m.measure(ctx) })

	<-ctx.Done()
	if err := leave(); err != nil {
		m.log.Debug("left the cluster without notifying all nodes", "err", err)
	}
	_ = listener.Close()
	_ = tunnelled.Close()
	m.tunnels.end()
	m.wg.Wait()
	if yielded(ctx) {
		return context.Cause(ctx)
	}
	return nil
}

// startMembership starts gossip, or its replacement on a site node. stop announces the departure.
func (m *Mesh) startMembership(ctx context.Context, net *gossipNet) (stop func() error, _ error) {
	if m.site {
		m.gossip.updateMeta(func(self *meta) { self.instance = uint64(m.cfg.Now().UnixNano()) })
		m.wg.Go(func() { m.consultSeeds(ctx) })
		m.wg.Go(func() { m.maintainUplink(ctx) })
		return func() error { return nil }, nil // closing the links does that
	}
	ml, err := m.startGossip(net)
	if err != nil {
		return nil, err
	}
	m.wg.Go(func() { net.receive(m.transport) })
	m.wg.Go(func() { net.receive(m.tunnels.transport) })
	m.wg.Go(func() { m.join(ctx, ml) })
	m.wg.Go(func() { m.gossip.broadcastLoop(ctx, ml.UpdateNode) })
	return func() error {
		if yielded(ctx) {
			return ml.Shutdown()
		}
		return leave(ml)
	}, nil
}

func (m *Mesh) isLink(c *quic.Conn) bool {
	_, ok := m.linkConns.Load(c)
	return ok
}

func (m *Mesh) measure(ctx context.Context) {
	ticker := time.NewTicker(measureInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			m.table.measure()
			m.meter.prune(m.table)
			m.table.detours.prune(m.View())
			m.pendingProbes.prune()
		case <-ctx.Done():
			return
		}
	}
}
