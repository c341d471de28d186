package mesh

import (
	"errors"
	"net"
	"net/netip"
	"testing"
	"time"
)

var loopback4 = netip.MustParseAddr("127.0.0.1")

// listenLoopback opens a socket that is closed with the test.
func listenLoopback(t *testing.T, addr netip.Addr) (*net.UDPConn, netip.AddrPort) {
	t.Helper()
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(addr, 0)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn, addrPort(conn.LocalAddr())
}

// expectPacket reads one packet, and returns its sender and control messages.
func expectPacket(t *testing.T, conn *net.UDPConn, want string) (from netip.AddrPort, oob []byte) {
	t.Helper()
	_ = conn.SetReadDeadline(time.Now().Add(time.Minute))
	p, oob := make([]byte, 2048), make([]byte, 128)
	n, oobn, _, from, err := conn.ReadMsgUDPAddrPort(p, oob)
	if err != nil || string(p[:n]) != want {
		t.Fatalf("received %q, %v; want %q", p[:n], err, want)
	}
	return from, oob[:oobn]
}

func TestPacketWriterSendsWithoutAllocating(t *testing.T) {
	conn, local := listenLoopback(t, loopback4)
	peer, remote := listenLoopback(t, loopback4)
	socket := &forwardingUDP{UDPConn: conn, writer: newPacketWriter(conn), f: new(forwarder)}
	p, to := []byte("packet"), net.UDPAddrFromAddrPort(remote)
	allocs := testing.AllocsPerRun(20, func() {
		if n, _, err := socket.WriteMsgUDP(p, nil, to); n != len(p) || err != nil {
			t.Fatalf("wrote %d bytes: %v", n, err)
		}
	})
	if allocs > 0 && !underRace { // the race detector empties pools
		t.Errorf("%v allocations per packet", allocs)
	}
	if from, _ := expectPacket(t, peer, "packet"); from != local {
		t.Errorf("the packet came from %v, want %v", from, local)
	}
}

func TestPacketWriterAfterClose(t *testing.T) {
	conn, local := listenLoopback(t, loopback4)
	w := newPacketWriter(conn)
	_ = conn.Close()
	if _, _, err := w.write([]byte("packet"), nil, local); !errors.Is(err, net.ErrClosed) {
		t.Errorf("got %v, want net.ErrClosed", err)
	}
}
