//go:build !386

package mesh

import (
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"
	"testing"
	"unsafe"

	"golang.org/x/net/ipv4"
)

func controlMessage(level, kind int32, data []byte) []byte {
	b := make([]byte, syscall.CmsgSpace(len(data)))
	h := (*syscall.Cmsghdr)(unsafe.Pointer(&b[0]))
	h.Level, h.Type = level, kind
	h.SetLen(syscall.CmsgLen(len(data)))
	copy(b[syscall.CmsgLen(0):], data)
	return b
}

// The socket has a wildcard address, like a node's. It is dual-stack where the system has IPv6.
func TestFastPathKeepsSegmentsECNAndSource(t *testing.T) {
	for _, network := range []string{"udp4", "udp"} {
		conn, err := net.ListenUDP(network, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		peer, remote := listenLoopback(t, loopback4)
		raw, err := peer.SyscallConn()
		if err != nil {
			t.Fatal(err)
		}
		_ = raw.Control(func(fd uintptr) { err = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IP, syscall.IP_RECVTOS, 1) })
		if err != nil {
			t.Fatal(err)
		}
		const ect0 = 2
		source := netip.MustParseAddr("127.0.0.2")
		oob := slices.Concat(
			(&ipv4.ControlMessage{Src: source.AsSlice()}).Marshal(),
			controlMessage(syscall.IPPROTO_UDP, udpSegment, binary.NativeEndian.AppendUint16(nil, 4)),
			controlMessage(syscall.IPPROTO_IP, syscall.IP_TOS, []byte{ect0}),
		)
		if !newPacketWriter(conn).fast.trySend([]byte("aaaabbbbcc"), oob, remote) {
			t.Fatalf("%s: nothing was sent", network)
		}
		for _, want := range []string{"aaaa", "bbbb", "cc"} {
			from, oob := expectPacket(t, peer, want)
			got, err := syscall.ParseSocketControlMessage(oob)
			if from.Addr() != source || err != nil || len(got) != 1 || got[0].Data[0] != ect0 {
				t.Errorf("%s: %q came from %v with %v, %v", network, want, from, got, err)
			}
		}
	}
}

// quic-go tells the errors of sendmsg apart by their *os.SyscallError.
func TestPacketWriterReturnsErrorsOfNet(t *testing.T) {
	conn, local := listenLoopback(t, loopback4)
	_, _, err := newPacketWriter(conn).write(make([]byte, 1<<16), nil, local)
	if e, ok := errors.AsType[*os.SyscallError](err); !ok || e.Syscall != "sendmsg" || !errors.Is(e, syscall.EMSGSIZE) {
		t.Errorf("got %v, want EMSGSIZE of sendmsg", err)
	}
}

func TestFastPathLeavesSomeAddressesToNet(t *testing.T) {
	for _, c := range []struct {
		family int
		to     string
		want   bool
	}{
		{syscall.AF_INET, "[::1]:443", false},
		{syscall.AF_INET6, "[fe80::1%lo]:443", false},
		{syscall.AF_INET6, "[::1]:443", true},
		{0, "127.0.0.1:443", false},
	} {
		if got := new(sendCall).setAddress(c.family, netip.MustParseAddrPort(c.to)); got != c.want {
			t.Errorf("family %d, %s: %v", c.family, c.to, got)
		}
	}
}
