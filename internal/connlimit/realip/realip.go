// Package realip finds the address of a client behind trusted proxies, from the
// X-Forwarded-For header or a PROXY protocol header.
package realip

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/pires/go-proxyproto"
)

// Proxies are the networks whose statements about client addresses are believed.
type Proxies []netip.Prefix

// Parse reads a list of IP addresses and networks.
func Parse(entries []string) (Proxies, error) {
	var all Proxies
	for _, entry := range entries {
		text := strings.TrimSpace(entry)
		p, err := netip.ParsePrefix(text)
		if ip, notAddr := netip.ParseAddr(text); notAddr == nil {
			p, err = ip.Prefix(ip.BitLen())
		}
		if err != nil {
			return nil, fmt.Errorf("has the invalid entry %q: must be an IP address or a network such as 10.0.0.0/8", entry)
		}
		if p.Addr().Is4In6() && p.Bits() >= 96 {
			p = netip.PrefixFrom(p.Addr().Unmap(), p.Bits()-96)
		}
		if p.Bits() == 0 {
			return nil, fmt.Errorf("has the entry %q, which lets every client choose its own address: list only the proxies", entry)
		}
		all = append(all, p)
	}
	return all, nil
}

// Contains reports whether ip is a trusted proxy.
func (p Proxies) Contains(ip netip.Addr) bool {
	ip = ip.Unmap().WithZone("")
	return slices.ContainsFunc(p, func(network netip.Prefix) bool { return network.Contains(ip) })
}

// unknown stands for a client whose address a proxy did not state in a usable form.
// The proxy's own address would be wrong, because it may have privileges.
var unknown = netip.AddrPortFrom(netip.IPv4Unspecified(), 0)

// Client returns the client of a request that came from peer, and whether a trusted
// proxy forwarded the request.
//
// Each proxy appends its own peer to X-Forwarded-For. The client is therefore the last
// entry that is not a trusted proxy. The entries before it may be forged.
func (p Proxies) Client(peer netip.AddrPort, h http.Header) (client netip.AddrPort, forwarded bool) {
	if !p.Contains(peer.Addr()) {
		return peer, false
	}
	lines := h.Values("X-Forwarded-For")
	if len(lines) == 0 {
		if HasForwardingHeader(h) {
			return unknown, true
		}
		return peer, false
	}
	for _, entry := range slices.Backward(strings.Split(strings.Join(lines, ","), ",")) {
		if client = parseEntry(strings.TrimSpace(entry)); !p.Contains(client.Addr()) {
			break
		}
	}
	return client, true
}

// forwardingHeaders are added by HTTP proxies, and by no client that connects directly.
var forwardingHeaders = []string{
	"X-Forwarded-For", "X-Forwarded-Proto", "X-Forwarded-Host", "X-Real-Ip", "Forwarded", "Via",
}

// HasForwardingHeader reports whether a request says that a proxy has forwarded it.
func HasForwardingHeader(h http.Header) bool {
	return slices.ContainsFunc(forwardingHeaders, func(name string) bool { return h.Get(name) != "" })
}

// parseEntry reads an address. Some proxies add a port or brackets.
func parseEntry(entry string) netip.AddrPort {
	if a, err := netip.ParseAddrPort(entry); err == nil {
		return netip.AddrPortFrom(a.Addr().Unmap().WithZone(""), a.Port())
	}
	if ip, err := netip.ParseAddr(strings.Trim(entry, "[]")); err == nil {
		return netip.AddrPortFrom(ip.Unmap().WithZone(""), 0)
	}
	return unknown
}

// headerBuffer holds the longest header of version 1, which must be read in one piece.
const headerBuffer = 128

// ReadHeader reads a PROXY protocol header of version 1 or 2, if r starts with one.
// The client is nil if there is no header, or if the proxy speaks for itself, as in a
// health check. The bytes in rest were read from r but are not part of the header.
func ReadHeader(r io.Reader) (client *net.TCPAddr, rest []byte, err error) {
	in := bufio.NewReaderSize(r, headerBuffer)
	header, err := proxyproto.Read(in)
	switch {
	case errors.Is(err, proxyproto.ErrNoProxyProtocol):
	case err != nil:
		return nil, nil, err
	case header.Command.IsProxy():
		if client, _ = header.SourceAddr.(*net.TCPAddr); client == nil {
			client = net.TCPAddrFromAddrPort(unknown)
		}
	}
	rest, _ = in.Peek(in.Buffered())
	return client, rest, nil
}
