package mesh

import (
	"context"
	"net"
	"net/netip"
	"testing"

	"github.com/quic-go/quic-go"
)

// A connected socket accepts replies only from the address that it sent to.
func TestDivertedPacketsAreAnsweredFromTheirDestination(t *testing.T) {
	for _, network := range []string{"udp", "udp4"} {
		conn, err := net.ListenUDP(network, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		f := &forwarder{m: &Mesh{cfg: Config{Conn: conn, Divert: func(p []byte, _ netip.AddrPort, replier func() func([]byte) bool) bool {
			return p[0] == 0 && replier()(p)
		}}}}
		transport := &quic.Transport{Conn: f.socket()}
		defer transport.Close()
		p := make([]byte, 100)
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		_, _, _ = transport.ReadNonQUICPacket(ended, p) // starts the reader

		client, err := net.DialUDP("udp4", nil, &net.UDPAddr{IP: net.IPv4(127, 0, 0, 2), Port: conn.LocalAddr().(*net.UDPAddr).Port})
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		for _, packet := range []string{"\x00first", "\x00through the raw reader"} {
			_, _ = client.Write([]byte(packet))
			expectPacket(t, client, packet)
		}
		_, _ = client.Write([]byte("\x00diverted"))
		_, _ = client.Write([]byte("\x01kept"))
		if n, _, err := transport.ReadNonQUICPacket(t.Context(), p); string(p[:n]) != "\x01kept" {
			t.Errorf("%s: QUIC received %q, %v", network, p[:n], err)
		}
	}
}
