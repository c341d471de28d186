package api_test

import (
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

// balanced is the socket of a client that knows only a load balancer's address. The balancer
// forwards packets to a node of its choice and passes replies only from that node.
type balanced struct {
	*simnet.Conn
	choice atomic.Pointer[netip.AddrPort]
}

var balancer = net.UDPAddrFromAddrPort(netip.MustParseAddrPort("10.9.9.9:443"))

func (b *balanced) choose(addr string) {
	a := netip.MustParseAddrPort(addr)
	b.choice.Store(&a)
}

func (b *balanced) WriteTo(p []byte, _ net.Addr) (int, error) {
	return b.Conn.WriteTo(p, net.UDPAddrFromAddrPort(*b.choice.Load()))
}

func (b *balanced) ReadFrom(p []byte) (int, net.Addr, error) {
	for {
		n, from, err := b.Conn.ReadFrom(p)
		if err != nil || from.String() == b.choice.Load().String() {
			return n, balancer, err
		}
	}
}

// A UDP load balancer repeatedly switches nodes during a session. The nodes forward the packets to
// the node that owns the session, so the session survives.
func TestBalancerChangesItsChoice(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewRegion(t, 3)
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		w.Until("three voters", 30*time.Second, func(p starling.GroupPlan) bool { return len(p.Voters) == 3 && p.Next == "" })
		speaker := w.Dial("alice", 0)
		defer speaker.Close()
		path := &balanced{Conn: w.Net.Conn("10.0.1.98:9000")}
		path.choose(w.Peers[0].Addr)
		tr := &quic.Transport{Conn: path}
		defer tr.Close()
		cfg := w.ClientConfig(w.Key, "bob", tr, nil)
		cfg.Addrs, cfg.Transport = []string{balancer.String()}, client.QUIC
		c, err := client.Dial(t.Context(), cfg)
		ok(t, err)
		defer c.Close()
		_, err = speaker.Publish(t.Context(), client.Message{Room: "lobby", Content: "first"})
		ok(t, err)
		f, err := c.Follow(t.Context(), "lobby", 0)
		ok(t, err)
		_, err = f.Next(t.Context())
		ok(t, err)
		for i := range 12 {
			path.choose(w.Peers[i%3].Addr)
			began := time.Now()
			for _, who := range []*client.Client{c, speaker} { // a client's path is unknown until it sends
				_, err := who.Publish(t.Context(), client.Message{Room: "lobby", Content: fmt.Sprint("round ", i)})
				ok(t, err)
				_, err = f.Next(t.Context())
				ok(t, err)
			}
			if took := time.Since(began); took > time.Second {
				t.Errorf("change %d takes %v", i, took)
			}
			time.Sleep(time.Duration(i) * time.Second)
		}
		if ends := c.Ends(); ends != (client.Ends{}) {
			t.Errorf("sessions ended: %+v", ends)
		}
		w.StopAll()
	})
}
