package forwarder

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/rtp"

	"github.com/starling-im/starling/internal/feature/call/calltest"
	"github.com/starling-im/starling/internal/feature/call/media"
	"github.com/starling-im/starling/internal/feature/call/turnrelay"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

const (
	nodeAddr, password = "10.0.0.1:7400", "secret"
	latency            = 20 * time.Millisecond
)

// fixture is one call on one node. A TURN username stands for the participant of that ID.
type fixture struct {
	*Call
	t       *testing.T
	net     *simnet.Net
	relay   *turnrelay.Relay
	lines   sync.Map // a participant's host: the simnet.Line toward it
	distant sync.Map // a participant's host: its latency, if that is not the usual one
	ended   atomic.Int32

	mu   sync.Mutex
	sent []media.Packet // to other nodes
}

func grantOf(username string) turnrelay.Grant {
	return turnrelay.Grant{Password: password, App: "app", Call: username, User: username}
}

func newRelay() *turnrelay.Relay {
	authorize := func(_ context.Context, username string) (turnrelay.Grant, error) { return grantOf(username), nil }
	return turnrelay.New(turnrelay.Config{Node: "fra-1", Authorize: authorize})
}

func serveUDP(relay *turnrelay.Relay, conn net.PacketConn) {
	for p := make([]byte, 2048); ; {
		n, from, err := conn.ReadFrom(p)
		if err != nil {
			return
		}
		relay.ServePacket(p[:n], from.(*net.UDPAddr).AddrPort(), func() func([]byte) bool {
			return func(p []byte) bool { _, err := conn.WriteTo(p, from); return err == nil }
		})
	}
}

// simulate runs a test in a bubble, which also fails if a goroutine outlives the call.
func simulate(t *testing.T, test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{t: t, relay: newRelay()}
		f.net = simnet.New(t, simnet.Options{
			Latency: func(from, to netip.Addr) time.Duration {
				for _, host := range []netip.Addr{from, to} {
					if d, ok := f.distant.Load(host.String()); ok {
						return d.(time.Duration)
					}
				}
				return latency
			},
			Line: func(_, to netip.Addr) simnet.Line {
				line, _ := f.lines.LoadOrStore(to.String(), simnet.Line{})
				return line.(simnet.Line)
			},
		})
		tcp := f.net.Listen(nodeAddr)
		defer tcp.Close()
		go f.relay.Run(t.Context())
		go serveUDP(f.relay, f.net.Conn(nodeAddr))
		go func() {
			for c, err := tcp.Accept(); err == nil; c, err = tcp.Accept() {
				go f.relay.ServeConn(c, func() {})
			}
		}()
		forwarder := New(Config{Relay: f.relay})
		f.Call = forwarder.Open(func(p media.Packet) {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.sent = append(f.sent, p)
		})
		defer forwarder.Wait()
		defer f.Close()
		test(t, f)
	})
}

// takeSent returns the packets of one kind that went to other nodes since the last call.
func (f *fixture) takeSent(kind media.Kind) []media.Packet {
	f.mu.Lock()
	defer f.mu.Unlock()
	sent := f.sent
	f.sent = nil
	return slices.DeleteFunc(sent, func(p media.Packet) bool { return p.Kind != kind })
}

type member struct {
	*calltest.Client
	peer *Peer
}

func hostOf(id uint32) string { return fmt.Sprintf("10.1.%d.%d", id/256, id%256) }

func (f *fixture) participant(id uint32, offer string) Participant {
	return Participant{ID: id, Grant: grantOf(fmt.Sprint(id)), Offer: offer, OnEnd: func() { f.ended.Add(1) }}
}

func relayOf(id uint32, conn net.PacketConn, addr string) calltest.Relay {
	return calltest.Relay{Conn: conn, Addr: addr, Username: fmt.Sprint(id), Password: password}
}

// join connects a participant over UDP, who may send everything.
func (f *fixture) join(id uint32) member { return f.joinOver(id, f.net.Conn(hostOf(id)+":5000")) }

func (f *fixture) joinOver(id uint32, conn net.PacketConn) member {
	f.t.Helper()
	client := calltest.New(f.t)
	peer, answer, err := f.Join(f.t.Context(), f.participant(id, client.Offer()))
	must(f.t, err)
	must(f.t, client.Connect(f.t.Context(), relayOf(id, conn, nodeAddr), answer))
	peer.Allow(true, true)
	return member{client, peer}
}

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func wantSources(t *testing.T, what string, got []uint32, want ...uint32) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: got the sources %v, want %v", what, got, want)
	}
}

func only(kind media.Kind, packets []calltest.Packet) []calltest.Packet {
	return slices.DeleteFunc(slices.Clone(packets), func(p calltest.Packet) bool { return p.Kind != kind })
}

// wantContinuous checks that each slot looks like the stream of a single source.
func wantContinuous(t *testing.T, packets []calltest.Packet) {
	t.Helper()
	last := map[uint32]calltest.Packet{}
	for _, p := range packets {
		before, seen := last[p.Slot]
		last[p.Slot] = p
		step, pictures := int32(p.Timestamp-before.Timestamp), (p.Picture-before.Picture)&0x7fff
		sameFrame := p.Kind == media.Screen && pictures == 0
		if seen && (p.Seq != before.Seq+1 || pictures > 1 || step < 0 || step == 0 && !sameFrame || step > 5*90000) {
			t.Fatalf("%+v follows %+v", p, before)
		}
	}
}

// recorder is a track that keeps its packets.
type recorder []*rtp.Packet

func (r *recorder) WriteRTP(p *rtp.Packet) error {
	*r = append(*r, p.Clone())
	return nil
}
