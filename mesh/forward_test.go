package mesh

import (
	"encoding/binary"
	"net/netip"
	"testing"
	"testing/synctest"

	"github.com/starling-im/starling/internal/testkit/simnet"
)

// A forwarded packet is unwrapped intact only if it comes from the same cluster.
func TestForwardingRequiresClusterKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimCluster(t, simnet.Options{})
		forwarder := func(secret string) *forwarder {
			cfg := w.config("a", addrA)
			cfg.Secret = []byte(secret)
			m, err := New(cfg)
			if err != nil {
				t.Fatal(err)
			}
			return m.forwarder
		}
		const ours, theirs = "0123456789abcdef0123456789abcdef", "another cluster's, of 32 bytes  "
		receiver, unknownAddr := forwarder(ours), netip.MustParseAddrPort("10.0.0.99:1")
		for _, client := range []string{"192.0.2.7:5000", "[2001:db8::7]:5000"} {
			for secret, good := range map[string]bool{ours: true, theirs: false} {
				by, sent := forwarder(secret), []byte{}
				by.writeNode = func(p []byte, _ netip.AddrPort) { sent = append(sent, p...) }
				by.forward(toOwner, []byte("\x40 a packet"), netip.MustParseAddrPort(client), unknownAddr)
				n, from := receiver.inbound(sent, unknownAddr)
				if good && (string(sent[:n]) != "\x40 a packet" || from.String() != client) || !good && (n != len(sent) || from != unknownAddr) {
					t.Errorf("same cluster %v: %q from %v", good, sent[:n], from)
				}
			}
		}
		if _, ok := receiver.paths.find(netip.MustParseAddrPort("192.0.2.7:5000")); !ok {
			t.Error("no return path was recorded")
		}
	})
}

// Spoofed addresses fill at most two generations, and the newest entry survives.
func TestReturnPathsAreBounded(t *testing.T) {
	var w returnPaths
	client := func(i uint32) netip.AddrPort {
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte(binary.BigEndian.AppendUint32(nil, i))), 1)
	}
	const forged = 3 * maxReturnPaths
	for i := range uint32(forged) {
		w.learn(client(i), tag{})
	}
	if n := len(w.young) + len(w.old); n > 2*maxReturnPaths {
		t.Errorf("%d are kept", n)
	}
	_, first := w.find(client(0))
	if _, last := w.find(client(forged - 1)); first || !last {
		t.Errorf("the first is known: %v, the last: %v", first, last)
	}
}
