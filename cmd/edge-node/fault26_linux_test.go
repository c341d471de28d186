//go:build e2e

package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// floodGrowth is by how much a node may grow in a flood: all handshakes that may be in
// progress, and garbage.
const floodGrowth = 192 << 20 * underRace

// A node is flooded from very many addresses: by handshakes of which nothing but the first
// packet ever comes, by datagrams that are no QUIC, by connections to its TCP port that say
// nothing, or a byte now and then. Who is there is served all the while, by whatever door they
// came, its memory stays bounded, and when it is over others come in.
//
// The test is not parallel. The flood is paced by the clock, so a node that shares its CPUs with
// other tests drops nearly all packets, and the clients time out.
func TestFault26Flood(t *testing.T) {
	j := judgedMesh(t, "--regions", "fra")
	node := j.Nodes[0]
	guests := map[door]*raw{}
	for _, door := range doors {
		r, err := j.rawClient(rawConfig{node: node.QUIC, user: fmt.Sprint("by ", door), door: door})
		cli.Must(err)
		defer r.close()
		guests[door] = r
	}
	calm := j.acks(j.clients[0], 500*time.Millisecond)
	before := residentBytes(j.pid(node.ID))
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	f := &flood{t: t, ctx: ctx, node: node.QUIC}
	f.work.Go(f.handshakes)
	f.work.Go(f.datagrams)
	f.work.Go(f.connections)
	var took []time.Duration
	for f.begun.Load() < 500 || f.sent.Load() < 5000 || f.opened.Load() < 200 {
		took = append(took, j.acks(j.clients[0], 500*time.Millisecond)...)
		for door, r := range guests {
			if err := r.ask(sayIn("lobby", fmt.Sprint("still here ", len(took)))); err != nil {
				t.Fatalf("over %s: %v", door, err)
			}
		}
		f.grown = max(f.grown, residentBytes(j.pid(node.ID))-before)
	}
	stop()
	f.work.Wait()
	slices.Sort(took)
	t.Logf("%d handshakes, %d datagrams, %d connections; the node has grown by %d MiB; acks at 99 %%: %v before, %v in the flood",
		f.begun.Load(), f.sent.Load(), f.opened.Load(), f.grown>>20, calm[len(calm)*99/100], took[len(took)*99/100])
	if f.grown > floodGrowth {
		t.Errorf("the node has grown by %d MiB", f.grown>>20)
	}
	if ends := j.clients[0].Ends(); ends != (client.Ends{}) {
		t.Errorf("sessions ended: %+v", ends)
	}
	for _, door := range doors {
		r, err := j.rawClient(rawConfig{node: node.QUIC, user: "late", door: door})
		if err != nil {
			t.Errorf("afterwards, over %s: %v", door, err)
			continue
		}
		r.close()
	}
	j.diedOnly(t)
}

// flood is who wants a node to have no time for others. Under the race detector it is as much less as each
// packet takes longer: else it has the one processor that it shares with the clients who are to be served.
type flood struct {
	t    *testing.T
	ctx  context.Context
	node string
	work sync.WaitGroup

	begun, sent, opened atomic.Int64
	grown               int
}

// forged sends each packet from one of many addresses, and hears no answer.
type forged struct {
	net.PacketConn // for its address
	from           []net.PacketConn
	next           atomic.Int64
	ctx            context.Context
}

func (f *flood) forged(network byte, n int) *forged {
	c := &forged{ctx: f.ctx}
	for i := range n {
		s, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, network, byte(i>>8), byte(i+1))})
		if err != nil {
			f.t.Error(err)
			return c
		}
		context.AfterFunc(f.ctx, func() { _ = s.Close() })
		c.from = append(c.from, s)
	}
	c.PacketConn = c.from[0]
	return c
}

func (c *forged) WriteTo(p []byte, to net.Addr) (int, error) {
	return c.from[int(c.next.Add(1))%len(c.from)].WriteTo(p, to)
}

func (c *forged) ReadFrom([]byte) (int, net.Addr, error) {
	<-c.ctx.Done()
	return 0, nil, net.ErrClosed
}

// SetReadBuffer and SetWriteBuffer are what quic-go would like to do.
func (*forged) SetReadBuffer(int) error { return nil }

func (*forged) SetWriteBuffer(int) error { return nil }

// handshakes begins as many as it can.
func (f *flood) handshakes() {
	to, _ := net.ResolveUDPAddr("udp", f.node)
	tr := &quic.Transport{Conn: f.forged(3, 200)}
	defer tr.Close()
	places := make(chan struct{}, 64/underRace)
	var dials sync.WaitGroup
	for f.ctx.Err() == nil {
		places <- struct{}{}
		dials.Go(func() {
			defer func() { <-places }()
			ctx, cancel := context.WithTimeout(f.ctx, 50*time.Millisecond)
			defer cancel()
			protocol := []string{"im/1", "h3"}[f.begun.Add(1)%2]
			_, _ = tr.Dial(ctx, to, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{protocol}}, nil)
		})
	}
	dials.Wait()
}

// datagrams sends noise, some of which looks like gossip, or like a connection's.
func (f *flood) datagrams() {
	to, _ := net.ResolveUDPAddr("udp", f.node)
	from := f.forged(4, 50)
	for p := make([]byte, 1200); f.ctx.Err() == nil; {
		_, _ = rand.Read(p)
		for i := range 50 {
			if _, err := from.WriteTo(p[:1+(i*97)%len(p)], to); err == nil {
				f.sent.Add(1)
			}
			p[0] += 37
		}
		passes(f.ctx, underRace*time.Millisecond)
	}
}

// connections opens them by TCP from many addresses: a third says nothing, a third begins TLS and
// a third HTTP, a byte at a time.
func (f *flood) connections() {
	var open sync.WaitGroup
	for i := 0; f.ctx.Err() == nil && i < 1000; i++ {
		from := &net.TCPAddr{IP: net.IPv4(127, 5, 0, byte(i%250+1))}
		c, err := (&net.Dialer{LocalAddr: from, Timeout: time.Second}).DialContext(f.ctx, "tcp", f.node)
		if err != nil {
			continue
		}
		f.opened.Add(1)
		open.Go(func() {
			defer c.Close()
			f.slowly(c, i%3)
		})
		passes(f.ctx, 2*time.Millisecond)
	}
	open.Wait()
}

func (f *flood) slowly(c net.Conn, how int) {
	says := []byte{22, 3, 1, 2, 0, 1, 0, 1, 252, 3, 3}
	switch how {
	case 0:
		<-f.ctx.Done()
		return
	case 2:
		secure := tls.Client(c, &tls.Config{InsecureSkipVerify: true})
		if secure.HandshakeContext(f.ctx) != nil {
			return
		}
		c, says = secure, fmt.Appendf(nil, "GET / HTTP/1.1\r\nHost: %s\r\nX-Slow: ", f.node)
	}
	for i := 0; f.ctx.Err() == nil; i++ {
		if _, err := c.Write(says[i%len(says):][:1]); err != nil {
			return
		}
		passes(f.ctx, 200*time.Millisecond)
	}
}
