package nearest

import (
	"cmp"
	"context"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/testkit/egress"
	"github.com/starling-im/starling/mesh"
)

// listingLife is how long a listing is used while the link to its node stays up. After a failure, it is
// fetched again after listingRetryDelay.
const listingLife, listingRetryDelay = 10 * time.Minute, 30 * time.Second

// A listing says how clients reach a node.
type listing struct {
	address string // "" until the first attempt to fetch it has ended
	public  bool   // clients at public addresses may learn it
	direct  bool   // see admin.NodeHere.Direct
	due     time.Time
}

// listed reports whether this node keeps a listing of a member. It keeps none across an uplink, nor of a
// node behind another firewall.
func (s *Service) listed(m mesh.Member) bool {
	if m.Region == s.cluster.Region {
		return !m.Outbound || s.cfg.Outbound
	}
	return !m.Site && !m.Outbound && !s.cluster.AtSite()
}

// dueListings returns the members whose listings must be fetched now.
func (s *Service) dueListings(members []mesh.Member) (due []mesh.Member) {
	state, now := s.cluster.State(), time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	present := make(map[string]bool, len(members))
	for _, m := range members {
		if !s.listed(m) || state.IsRevoked(m.ID) {
			continue
		}
		l := s.listings[m.ID]
		switch {
		case !s.isUp(m):
			l.due = time.Time{} // it may return with another address
		case !now.Before(l.due):
			l.due, due = now.Add(listingLife), append(due, m)
		}
		s.listings[m.ID], present[m.ID] = l, true
	}
	maps.DeleteFunc(s.listings, func(node string, _ listing) bool { return !present[node] })
	return due
}

func (s *Service) isUp(m mesh.Member) bool {
	return m.ID == s.cluster.Node || m.Linked && m.State == mesh.Alive
}

func (s *Service) fetchListing(ctx context.Context, m mesh.Member) {
	status := &admin.NodeHere{PublicAddress: s.cfg.PublicAddress, Direct: !s.cfg.Proxied}
	if m.ID != s.cluster.Node {
		status = s.statusOf(ctx, m.ID)
	}
	var fetched listing
	complete := false
	if status != nil {
		fetched = listing{address: strings.ToLower(cmp.Or(status.PublicAddress, m.Addr)), direct: status.Direct}
		fetched.public, complete = s.isPublic(ctx, fetched.address, status.PublicAddress != "")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	old := s.listings[m.ID]
	switch {
	case status == nil:
		fetched = cmp.Or(old.ifFetched(), meshListing(m))
	case !complete && old.address == fetched.address:
		fetched.public = old.public
	}
	if fetched.due = old.due; !complete {
		fetched.due = time.Now().Add(listingRetryDelay)
	}
	s.listings[m.ID] = fetched
}

func (l listing) ifFetched() listing {
	if l.address == "" {
		return listing{}
	}
	return l
}

// meshListing is the listing of a member that has not said how clients reach it.
func meshListing(m mesh.Member) listing {
	addr, _ := netip.ParseAddrPort(m.Addr)
	return listing{address: m.Addr, public: isPublicIP(addr.Addr())}
}

// isPublic reports whether an address is on the internet. A name that the operator has declared public
// is not resolved, because nodes may get another answer than clients.
func (s *Service) isPublic(ctx context.Context, address string, declared bool) (public, known bool) {
	host, _, _ := net.SplitHostPort(address)
	if ip, err := netip.ParseAddr(host); err == nil {
		return isPublicIP(ip), true
	}
	if declared {
		return true, true
	}
	ctx, cancel := context.WithTimeout(ctx, query.GatherTimeout)
	defer cancel()
	ips, err := s.cfg.Lookup(ctx, "ip", host)
	return slices.ContainsFunc(ips, isPublicIP), err == nil
}

// warnIfUnresolved reports a public_address whose DNS record the operator has forgotten.
func (s *Service) warnIfUnresolved(ctx context.Context) {
	if s.cfg.PublicAddress == "" {
		return
	}
	if _, resolves := s.isPublic(ctx, s.cfg.PublicAddress, false); !resolves && ctx.Err() == nil {
		s.cfg.Log.Warn("public_address does not resolve here: without its DNS record, clients and nodes that dial it cannot connect", "public_address", s.cfg.PublicAddress)
	}
}

// A Resolver resolves a host name.
type Resolver func(ctx context.Context, network, host string) ([]netip.Addr, error)

// ResolverFor returns the resolver of a node with the socket conn. A simulated network has no DNS.
func ResolverFor(conn net.PacketConn) Resolver {
	if _, simulated := conn.(egress.NoDNS); simulated {
		return func(context.Context, string, string) ([]netip.Addr, error) { return nil, nil }
	}
	return net.DefaultResolver.LookupNetIP
}

// sharedSpace is used by carrier-grade NAT and overlay networks (RFC 6598).
var sharedSpace = netip.MustParsePrefix("100.64.0.0/10")

func isPublicIP(ip netip.Addr) bool {
	ip = ip.Unmap()
	return ip.IsGlobalUnicast() && !ip.IsPrivate() && !sharedSpace.Contains(ip)
}

// isInside reports whether a client may learn private addresses. None may at a node with a public_address
// on the internet, because source NAT in front of it can make any client look private.
func (s *Service) isInside(client netip.Addr) bool {
	literal, err := netip.ParseAddrPort(s.cfg.PublicAddress)
	facesInternet := s.cfg.PublicAddress != "" && (err != nil || isPublicIP(literal.Addr()))
	return !facesInternet && client.IsValid() && !isPublicIP(client)
}

// listingsPending reports whether a node is up whose listing this node still awaits.
func (s *Service) listingsPending() bool {
	members := s.cluster.View().Members
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(members, func(m mesh.Member) bool { return s.listed(m) && s.isUp(m) && s.listings[m.ID].address == "" })
}
