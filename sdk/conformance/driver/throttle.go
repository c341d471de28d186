package main

import (
	"context"
	"io"
	"sync"
	"time"
)

// A throttled link carries throttleBytes per throttleInterval in each direction: 32 kbit/s.
const (
	throttleBytes    = 400
	throttleInterval = 100 * time.Millisecond
)

func throttle(_ context.Context, u *user, _ step) (any, error) {
	u.proxy.throttled.Store(true)
	return nil, nil
}

func countConnections(_ context.Context, u *user, _ step) (any, error) {
	u.proxy.mu.Lock()
	defer u.proxy.mu.Unlock()
	return float64(len(u.proxy.sessions)), nil
}

// trickle forwards a session's bytes slowly. Unlike pump, it leaves the node's messages as they are.
func (p *proxy) trickle(s *session) {
	forward := func(from, to *socket, side string) {
		_, err := io.Copy(to.Conn, slowReader{from.in})
		p.mu.Lock()
		defer p.mu.Unlock()
		s.end(side)
		p.logf("the %s's side of the slow connection ended: %v", side, err)
	}
	var both sync.WaitGroup
	both.Go(func() { forward(s.client, s.server, "client") })
	forward(s.server, s.client, "node")
	both.Wait()
}

type slowReader struct{ io.Reader }

func (r slowReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p[:min(len(p), throttleBytes)])
	<-time.After(throttleInterval * time.Duration(n) / throttleBytes)
	return n, err
}
