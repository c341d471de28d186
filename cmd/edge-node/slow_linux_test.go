//go:build e2e

package main

import (
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/cmd/edge-node/internal/nodecmd"
)

// A detour is a way to a node that can be made slow: it passes on UDP and TCP, and holds
// each piece up for a while.
type detour struct {
	node  string // where it leads to
	addr  string
	delay atomic.Int64 // ns
	ctx   context.Context
	work  sync.WaitGroup

	mu    sync.Mutex
	flows map[string]net.Conn // to the node over UDP, by the address of the client
}

// flowIdle is after how long without an answer the way of a UDP client is forgotten.
const flowIdle = 15 * time.Second

func newDetour(t *testing.T, node string) *detour {
	t.Helper()
	s, err := nodecmd.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.WithoutCancel(t.Context()))
	d := &detour{node: node, addr: s.Addr(), ctx: ctx, flows: map[string]net.Conn{}}
	d.work.Go(func() { d.datagrams(s.UDP) })
	d.work.Go(func() { d.connections(s.TCP) })
	t.Cleanup(func() { stop(); s.Close(); d.work.Wait() })
	return d
}

// datagrams passes on what clients send, and has each answered at its address.
func (d *detour) datagrams(clients net.PacketConn) {
	for p := make([]byte, 1<<16); ; {
		n, from, err := clients.ReadFrom(p)
		if err != nil {
			return
		}
		to := d.flow(clients, from)
		if to == nil {
			continue
		}
		d.later(append([]byte(nil), p[:n]...), func(b []byte) { _, _ = to.Write(b) })
	}
}

func (d *detour) flow(clients net.PacketConn, from net.Addr) net.Conn {
	d.mu.Lock()
	defer d.mu.Unlock()
	if to := d.flows[from.String()]; to != nil {
		return to
	}
	to, err := net.Dial("udp", d.node)
	if err != nil {
		return nil
	}
	d.flows[from.String()] = to
	d.work.Go(func() {
		stop := context.AfterFunc(d.ctx, func() { _ = to.Close() })
		defer stop()
		for p := make([]byte, 1<<16); ; {
			_ = to.SetReadDeadline(time.Now().Add(flowIdle))
			n, err := to.Read(p)
			if timeout, ok := err.(net.Error); err != nil && (!ok || timeout.Timeout() || d.ctx.Err() != nil) {
				break
			}
			if err == nil { // else nobody listens there now
				d.later(append([]byte(nil), p[:n]...), func(b []byte) { _, _ = clients.WriteTo(b, from) })
			}
		}
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.flows, from.String())
		_ = to.Close()
	})
	return to
}

// later passes a datagram on after the delay, so that some may overtake others.
func (d *detour) later(b []byte, pass func([]byte)) {
	if delay := time.Duration(d.delay.Load()); delay > 0 {
		time.AfterFunc(delay, func() { pass(b) })
		return
	}
	pass(b)
}

func (d *detour) connections(l net.Listener) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		d.work.Go(func() {
			defer c.Close()
			to, err := (&net.Dialer{Timeout: 3 * time.Second}).DialContext(d.ctx, "tcp", d.node)
			if err != nil {
				return
			}
			defer to.Close()
			defer context.AfterFunc(d.ctx, func() { _ = c.Close(); _ = to.Close() })()
			var back sync.WaitGroup
			back.Go(func() { d.copy(c, to); _ = c.Close() })
			d.copy(to, c)
			_ = to.Close()
			back.Wait()
		})
	}
}

// copy copies each piece when its time has come, in order.
func (d *detour) copy(to io.Writer, from io.Reader) {
	type piece struct {
		b   []byte
		due time.Time
	}
	pieces := make(chan piece, 64)
	var writing sync.WaitGroup
	writing.Go(func() {
		broken := false
		for p := range pieces {
			passes(d.ctx, time.Until(p.due))
			if !broken {
				_, err := to.Write(p.b)
				broken = err != nil
			}
		}
	})
	for {
		b := make([]byte, 32<<10)
		n, err := from.Read(b)
		if n > 0 {
			pieces <- piece{b[:n], time.Now().Add(time.Duration(d.delay.Load()))}
		}
		if err != nil {
			break
		}
	}
	close(pieces)
	writing.Wait()
}
