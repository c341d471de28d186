// Package tasks tracks goroutines that outlive the request that started them.
package tasks

import (
	"context"
	"sync"
)

// Group is a set of goroutines that share a context. Unlike a sync.WaitGroup,
// it allows Go to be called at any time, also during Wait. The zero Group is
// ready to use.
type Group struct {
	ctx context.Context

	mu      sync.Mutex
	running int
	idle    chan struct{} // closed when running drops to zero
}

// Start sets the group's context. Call it before the group is shared between goroutines.
func (g *Group) Start(ctx context.Context) { g.ctx = ctx }

// Context returns the context given to Start, which tells the goroutines when to stop.
func (g *Group) Context() context.Context {
	if g.ctx == nil {
		return context.Background()
	}
	return g.ctx
}

// Go runs fn in a new goroutine.
func (g *Group) Go(fn func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.running++; g.running == 1 {
		g.idle = make(chan struct{})
	}
	go func() {
		defer g.done()
		fn()
	}()
}

func (g *Group) done() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.running--; g.running == 0 {
		close(g.idle)
	}
}

// Wait returns once no goroutine of the group is running.
func (g *Group) Wait() {
	g.mu.Lock()
	idle := g.idle
	g.mu.Unlock()
	if idle != nil {
		<-idle
	}
}
