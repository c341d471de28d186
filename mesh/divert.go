package mesh

import (
	"net"
	"net/netip"

	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

// diverter offers received packets to Config.Divert. Only the socket's reader uses it.
type diverter struct {
	divert  func([]byte, netip.AddrPort, func() func([]byte) bool) bool
	replier func() func([]byte) bool // bound once, because a closure per packet would allocate

	// The sender and the control messages of the current packet.
	from netip.AddrPort
	oob  []byte
}

func newDiverter(cfg Config) *diverter {
	send := func(p, _ []byte, to netip.AddrPort) bool {
		_, err := cfg.Conn.WriteTo(p, net.UDPAddrFromAddrPort(to))
		return err == nil
	}
	if udp, ok := cfg.Conn.(*net.UDPConn); ok {
		send = newPacketWriter(udp).offer
	}
	d := &diverter{divert: cfg.Divert}
	d.replier = func() func([]byte) bool {
		to, oob := d.from, replySource(d.oob)
		return func(p []byte) bool { return send(p, oob, to) }
	}
	return d
}

// takes reports whether Config.Divert has consumed a packet.
func (d *diverter) takes(p, oob []byte, from netip.AddrPort) bool {
	if d.divert == nil {
		return false
	}
	d.from, d.oob = from, oob
	return d.divert(p, from, d.replier)
}

// replySource returns the control message that sends a reply from the address at which a packet
// arrived. quic-go asks the kernel for that address if the socket listens on all addresses.
func replySource(oob []byte) []byte {
	var v4 ipv4.ControlMessage
	var v6 ipv6.ControlMessage
	var local net.IP
	if v4.Parse(oob) == nil && v4.Dst != nil {
		local = v4.Dst
	} else if v6.Parse(oob) == nil {
		local = v6.Dst
	}
	switch {
	case local == nil:
		return nil
	case local.To4() != nil:
		return (&ipv4.ControlMessage{Src: local}).Marshal()
	}
	return (&ipv6.ControlMessage{Src: local}).Marshal()
}
