package turnrelay

import (
	"bytes"
	"errors"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/stun/v4"
	"github.com/pion/turn/v5"
)

func TestMediaFlowsWithinACall(t *testing.T) {
	overBothTransports(t, func(t *testing.T, f *fixture) {
		alice := f.join("app/1/alice")
		bob := f.challenge(f.net.Conn("[2001:db8::7]:5000"), "app/1/bob")
		check(t, "allocation over IPv6", bob.allocate(), success)
		check(t, "delivery without a permission", alice.reaches(bob), false)
		check(t, "bob's channel", bob.bind(alice.relayed), success)

		bob.write([]byte(channelData[:9])) // padding is optional over UDP
		m, sender := &stun.Message{Raw: alice.read()}, stun.XORMappedAddress{}
		check(t, "decoding", errors.Join(m.Decode(), sender.GetFromAs(m, stun.AttrXORPeerAddress)), nil)
		payload, _ := m.Get(stun.AttrData)
		check(t, "type", m.Type, stun.NewType(stun.MethodData, stun.ClassIndication))
		check(t, "payload", string(payload), "media")
		check(t, "sender", sender.String(), stun.XORMappedAddress(bob.relayed).String())

		alice.write(indication(bob.relayed, "media"))
		check(t, "indication to channel", string(bob.read()), channelData)
		<-time.After(time.Minute)
		check(t, "usage during the call", f.usage.Load(), 10)
		check(t, "alice's channel", alice.bind(bob.relayed), success)
		alice.write([]byte(channelData))
		check(t, "channel to channel", string(bob.read()), channelData)

		check(t, "release", alice.ask(stun.MethodRefresh, raw(stun.AttrLifetime, 0, 0, 0, 0)), success)
		check(t, "usage", f.usage.Load(), 15)
		check(t, "stats", f.Stats(), Stats{Allocations: 1, Packets: 3, Bytes: 15})
		<-time.After(10 * time.Minute)
		check(t, "allocations after their lifetime", f.Stats().Allocations, 0)
	})
}

func TestLongCallRenewsItsNonce(t *testing.T) {
	over(t, "udp", func(t *testing.T, f *fixture) {
		alice := f.join("app/1/alice")
		for alice.ask(stun.MethodRefresh) == success {
			<-time.After(9 * time.Minute)
		}
		check(t, "old nonce", alice.ask(stun.MethodRefresh), stun.CodeStaleNonce)
		check(t, "new nonce", f.challenge(alice.conn, alice.username).ask(stun.MethodRefresh), success)
	})
}

func TestDifferentCallsConnectNothing(t *testing.T) {
	overBothTransports(t, func(t *testing.T, f *fixture) {
		for username, want := range map[string]bool{"app/1/bob": true, "app/2/bob": false, "app/2/alice": false, "other/1/bob": false} {
			alice, other := f.join("app/1/alice"), f.join(username)
			check(t, "indication to "+username, alice.reaches(other), want)
			check(t, "channel", alice.bind(other.relayed), success)
			alice.write([]byte(channelData))
			check(t, "channel data to "+username, len(other.read()) > 0, want)
		}
	})
}

func TestOtherHostsReceiveNothing(t *testing.T) {
	overBothTransports(t, func(t *testing.T, f *fixture) {
		bob := f.join("app/1/bob")
		otherNode := New(Config{Node: "fra-2"}).ip.String()
		for host, want := range map[string]stun.ErrorCode{"10.0.0.1": stun.CodeForbidden, "10.0.0.2": stun.CodeForbidden, otherNode: success} {
			alice, at := f.join("app/1/alice"), peer{IP: net.ParseIP(host), Port: bob.relayed.Port}
			listener := &device{conn: f.net.Conn(stun.XORMappedAddress(at).String())}
			check(t, "permission for "+host, alice.ask(stun.MethodCreatePermission, at), want)
			alice.bind(at)
			alice.write(indication(at, "media"))
			alice.write([]byte(channelData))
			check(t, "bytes received for "+host, len(listener.read())+len(bob.read()), 0)
		}
		wantTCP := raw(stun.AttrRequestedTransport, 6, 0, 0, 0)
		check(t, "TCP allocation", f.dial("app/1/alice").ask(stun.MethodAllocate, wantTCP), stun.CodeInsufficientCapacity)
	})
}

func TestBadCredentialsAllocateNothing(t *testing.T) {
	overBothTransports(t, func(t *testing.T, f *fixture) {
		check(t, "unknown username", f.dial("nobody").allocate(), stun.CodeUnauthorized)
		alice := f.dial("app/1/alice")
		alice.password = "guess"
		check(t, "wrong password", alice.allocate(), stun.CodeUnauthorized)
		alice.password, alice.conn = password, f.socket()
		check(t, "challenge of another address", alice.allocate(), stun.CodeUnauthorized)
		check(t, "stats", f.Stats(), Stats{RefusedCredentials: 2})
	})
}

func TestClosedCredentialsAllocateNothing(t *testing.T) {
	overBothTransports(t, func(t *testing.T, f *fixture) {
		alice, bob := f.join("app/1/alice"), f.join("app/1/bob")
		f.verdicts.Store(alice.username, func() error { return errors.New("blocked") })
		f.Close(func(g Grant) bool { return g.User == "alice" })
		check(t, "media", alice.reaches(bob) || bob.reaches(alice), false)
		check(t, "refresh", alice.ask(stun.MethodRefresh), stun.CodeUnauthorized)
		check(t, "same socket", alice.allocate(), stun.CodeUnauthorized)
		check(t, "new socket", f.dial(alice.username).allocate(), stun.CodeUnauthorized)
		check(t, "remaining grants", len(f.Grants()), 1)
	})
}

func TestSlowAuthorization(t *testing.T) {
	overBothTransports(t, func(t *testing.T, f *fixture) {
		verdict := make(chan error)
		f.verdicts.Store("app/2/carol", func() error { return <-verdict })
		carol := f.dial("app/2/carol")
		check(t, "before the verdict", carol.allocate(), noAnswer)
		check(t, "another call", f.join("app/1/alice").reaches(f.join("app/1/bob")), true)
		verdict <- ErrRetry
		if f.transport == "tcp" {
			check(t, "closed connection", carol.closedWithin(time.Second), true)
			carol = f.dial(carol.username)
		}
		check(t, "after a temporary failure", carol.allocate(), noAnswer)
		f.Close(func(g Grant) bool { return g.Call == "2" })
		verdict <- nil
		check(t, "closed during the authorization", carol.response(), stun.CodeInsufficientCapacity)
	})
}

func TestOneAddressCannotTakeAllAuthorizations(t *testing.T) {
	over(t, "udp", func(t *testing.T, f *fixture) {
		f.verdicts.Store("app/2/carol", func() error { <-t.Context().Done(); return ErrRetry })
		for port := range uint16(maxPending) {
			f.challenge(f.net.Conn(netip.AddrPortFrom(netip.MustParseAddr("10.2.0.1"), 1+port).String()), "app/2/carol").allocate()
		}
		f.join("app/1/alice")
		check(t, "refusals", f.Stats().RefusedLimit, maxPending-maxPendingPerNetwork)
	})
}

func TestStalledTCPClient(t *testing.T) {
	over(t, "udp", func(t *testing.T, f *fixture) {
		near, far := net.Pipe()
		go f.ServeConn(far, func() {})
		alice, bob := f.join("app/1/alice"), f.challenge(turn.NewSTUNConn(near), "app/1/bob").join()
		for range 3 * maxQueuedPackets {
			alice.write(indication(bob.relayed, "media"))
			<-time.After(time.Millisecond)
		}
		check(t, "another call", f.join("app/2/carol").reaches(f.join("app/2/dave")), true)
		check(t, "drops", f.Stats().Dropped > 0, true)
		<-time.After(stallTimeout)
		check(t, "allocations", f.Stats().Allocations, 3)
	})
}

func TestConnectionWithoutAllocationIsClosed(t *testing.T) {
	over(t, "tcp", func(t *testing.T, f *fixture) {
		check(t, "silent", f.dial("app/1/alice").closedWithin(2*allocateTimeout), true)
		flood := f.dial("app/1/alice")
		flood.write(bytes.Repeat(firstRequest(), 2*requestBurst))
		check(t, "flooding", flood.closedWithin(time.Second), true)
	})
}

func TestAllocationLimits(t *testing.T) {
	over(t, "udp", func(t *testing.T, f *fixture) {
		for range MaxUserAllocations {
			f.join("app/1/alice")
		}
		check(t, "user's limit", f.dial("app/2/alice").allocate(), stun.CodeAllocQuotaReached)
		f.join("other/1/alice")
		f.mu.Lock()
		f.apps["other"] += MaxAppAllocations - 1
		f.mu.Unlock()
		check(t, "app's limit", f.dial("other/1/bob").allocate(), stun.CodeAllocQuotaReached)
		f.mu.Lock()
		for port := uint16(1); len(f.allocations) < MaxAllocations; port++ {
			from := source{addr: netip.AddrPortFrom(netip.IPv6Loopback(), port)}
			f.allocations[from] = f.newClient(from, nil)
		}
		f.mu.Unlock()
		check(t, "node's limit", f.dial("app/1/bob").allocate(), stun.CodeAllocQuotaReached)
		f.Close(func(g Grant) bool { return g.App == "app" })
		f.join("app/2/alice")
	})
}

func TestBitRateIsSharedByAUsersAllocations(t *testing.T) {
	over(t, "udp", func(t *testing.T, f *fixture) {
		alice, bob := []*device{f.join("app/1/alice"), f.join("app/1/alice")}, f.join("app/1/bob")
		packet := indication(bob.relayed, strings.Repeat("v", 1000))
		for i := range 2 * MaxBitRate / 8 / 1000 {
			f.ServePacket(packet, addrPort(alice[i%2].conn.LocalAddr()), nil)
		}
		check(t, "bytes", f.Stats().Bytes, MaxBitRate/8)
		check(t, "other direction", bob.reaches(alice[0]), true)
	})
}

func TestAnonymousRequestsAreNotAmplified(t *testing.T) {
	for _, packet := range [][]byte{firstRequest(), stun.MustBuild(stun.TransactionID, stun.BindingRequest).Raw} {
		over(t, "udp", func(t *testing.T, f *fixture) {
			const requests = 2000
			var replied atomic.Int64
			for port := range uint16(requests) {
				f.ServePacket(packet, netip.AddrPortFrom(netip.MustParseAddr("10.2.0.1"), port), func() sendFunc {
					return func(p []byte) bool { replied.Add(int64(len(p))); return true }
				})
				synctest.Wait()
			}
			if excess := int(replied.Load()) - requests*len(packet); excess < 0 || excess > replyBurst {
				t.Errorf("the replies exceed the requests by %d bytes", excess)
			}
		})
	}
}

// The sorter leaves QUIC's packets alone, and no packet from outside a call reaches it.
func FuzzServePacket(f *testing.F) {
	for _, seed := range [][]byte{
		nil, []byte(channelData), []byte("\x40\x00\xff\xff"), []byte("\xc0\x00\x00\x00\x01 QUIC Initial"), firstRequest(),
		indication(peer{IP: net.IPv4(198, 18, 0, 1), Port: firstPort}, "media"), new(device).signed(stun.MethodAllocate, wantUDP),
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, packet []byte) {
		over(t, "udp", func(t *testing.T, f *fixture) {
			alice, carol := f.join("app/1/alice"), f.join("app/2/carol")
			carol.bind(alice.relayed)
			original, discard := bytes.Clone(packet), func() sendFunc { return func([]byte) bool { return true } }
			if f.ServePacket(packet, netip.MustParseAddrPort("10.2.0.1:1"), discard) {
				check(t, "took only STUN from a stranger", stun.IsMessage(packet) && packet[0] == 0, true)
			}
			f.ServePacket(packet, addrPort(carol.conn.LocalAddr()), discard)
			check(t, "packet", string(packet), string(original))
			f.transport = "tcp"
			_, _ = f.socket().WriteTo(packet, nil)
			check(t, "bytes received", len(alice.read()), 0)
			check(t, "allocations", f.Stats().Allocations, 2)
		})
	})
}
