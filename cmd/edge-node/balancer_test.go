//go:build e2e

package main

import (
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// balance forwards UDP as a balancer in front of nodes does: what one client sends comes to the
// node of its choice from one port, and only what that node sends there comes back.
func balance(t *testing.T) (addr string, choose func(node string)) {
	t.Helper()
	front, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	cli.Must(err)
	back, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	cli.Must(err)
	t.Cleanup(func() { _, _ = front.Close(), back.Close() })
	var choice, client atomic.Pointer[net.UDPAddr]
	pass := func(in, out *net.UDPConn, seen func(*net.UDPAddr) (to *net.UDPAddr)) {
		for b := make([]byte, 2048); ; {
			n, from, err := in.ReadFromUDP(b)
			if err != nil {
				return
			}
			if to := seen(from); to != nil {
				_, _ = out.WriteToUDP(b[:n], to)
			}
		}
	}
	go pass(front, back, func(from *net.UDPAddr) *net.UDPAddr { client.Store(from); return choice.Load() })
	go pass(back, front, func(from *net.UDPAddr) *net.UDPAddr {
		if from.String() != choice.Load().String() {
			return nil
		}
		return client.Load()
	})
	return front.LocalAddr().String(), func(node string) {
		to, err := net.ResolveUDPAddr("udp", node)
		cli.Must(err)
		choice.Store(to)
	}
}

// A balancer of UDP chooses another node in the middle of a session, which goes on, also while much
// is sent at once.
func TestBalancerChangesItsChoice(t *testing.T) {
	t.Parallel()
	j := judgedMesh(t, "--regions", "fra", "--nodes", "3")
	addr, choose := balance(t)
	choose(j.Nodes[0].QUIC)
	bob := j.dial(cli.DevApp, "bob", addr)
	text := strings.Repeat("long ", 1000)
	const rounds, each = 6, 50
	f, err := bob.Follow(t.Context(), "lobby", 0)
	cli.Must(err)
	for i := range rounds {
		choose(j.Nodes[i%3].QUIC)
		acks := make(chan error, each)
		for n := range each {
			bob.Send(t.Context(), client.Message{Room: "lobby", Content: fmt.Sprint(i, "/", n, text)}, func(_ client.Ack, err error) { acks <- err })
		}
		began := time.Now()
		for n := range each {
			if e, err := f.Next(t.Context()); err != nil || e.Seq != uint64(i*each+n+1) {
				t.Fatalf("seq %d, %v, where %d belongs", e.Seq, err, i*each+n+1)
			}
		}
		for range each { // an event can arrive before the ack of its send
			if err := <-acks; err != nil {
				t.Error(err)
			}
		}
		t.Logf("%d messages of %d bytes after change %d: %v", each, len(text), i, time.Since(began))
	}
	if ends := bob.Ends(); ends != (client.Ends{}) {
		t.Errorf("sessions ended: %+v", ends)
	}
}
