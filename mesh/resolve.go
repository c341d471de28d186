package mesh

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/testkit/egress"
)

const (
	// dnsCacheTTL and dnsCacheSize limit the age and number of cached results. resolveTimeout
	// limits one lookup.
	dnsCacheTTL    = 10 * time.Second
	dnsCacheSize   = 1024
	resolveTimeout = time.Second
)

// resolver resolves host:port addresses. It caches DNS results, because gossip resolves an address
// for every packet.
type resolver struct {
	dns   net.Resolver
	noDNS bool          // the network is simulated
	extra time.Duration // added to resolveTimeout
	mu    sync.Mutex
	names map[string]resolved
}

type resolved struct {
	addr *net.UDPAddr
	err  error
	at   time.Time
}

func (r *resolver) resolve(ctx context.Context, addr string) (*net.UDPAddr, error) {
	if a, err := netip.ParseAddrPort(addr); err == nil {
		return net.UDPAddrFromAddrPort(a), nil
	}
	now := time.Now()
	r.mu.Lock()
	answer, ok := r.names[addr]
	r.mu.Unlock()
	if ok && now.Sub(answer.at) < dnsCacheTTL {
		return answer.addr, answer.err
	}
	answer = r.lookUp(ctx, addr, now)
	if answer.err != nil && ctx.Err() != nil {
		return nil, answer.err // the caller gave up, so do not cache the failure
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.names == nil || len(r.names) >= dnsCacheSize {
		r.names = make(map[string]resolved)
	}
	r.names[addr] = answer
	return answer.addr, answer.err
}

// cached resolves addr without a DNS query. It returns the zero AddrPort on a cache miss.
func (r *resolver) cached(addr string) netip.AddrPort {
	if a, err := netip.ParseAddrPort(addr); err == nil {
		return netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if answer := r.names[addr]; answer.addr != nil {
		return addrPort(answer.addr)
	}
	return netip.AddrPort{}
}

// IsService reports whether addr is a DNS SRV name (RFC 2782), such as _starling._udp.example.org,
// rather than a host:port.
func IsService(addr string) bool { return strings.HasPrefix(addr, "_") && !strings.Contains(addr, ":") }

// host returns addr as host:port. For an SRV name it picks a random target and ignores priorities,
// because the first target may be down, or be this node.
func (r *resolver) host(ctx context.Context, addr string) (string, error) {
	if r.noDNS {
		return addr, egress.RefuseName(addr)
	}
	if !IsService(addr) {
		return addr, nil
	}
	_, all, err := r.dns.LookupSRV(ctx, "", "", addr)
	if err != nil {
		return "", err
	}
	one := all[rand.N(len(all))]
	return net.JoinHostPort(strings.TrimSuffix(one.Target, "."), strconv.Itoa(int(one.Port))), nil
}

func (r *resolver) lookUp(ctx context.Context, addr string, now time.Time) resolved {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout+r.extra)
	defer cancel()
	answer := resolved{at: now}
	addr, err := r.host(ctx, addr)
	if err != nil {
		answer.err = fmt.Errorf("mesh: %w", err)
		return answer
	}
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		answer.err = fmt.Errorf("mesh: address %q: %w", addr, err)
		return answer
	}
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		answer.err = fmt.Errorf("mesh: address %q: port: %w", addr, err)
		return answer
	}
	ips, err := r.dns.LookupNetIP(ctx, "ip", host)
	if err != nil {
		answer.err = fmt.Errorf("mesh: address %q: %w", addr, err)
		return answer
	}
	answer.addr = net.UDPAddrFromAddrPort(netip.AddrPortFrom(ips[0].Unmap(), uint16(number)))
	return answer
}

// stringAddr is an unresolved address as a net.Addr.
type stringAddr string

func (stringAddr) Network() string  { return "udp" }
func (a stringAddr) String() string { return string(a) }
