//go:build e2e

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/oracle"
)

// A guest comes to a mesh, talks, reads what others say, goes, and comes again: each time
// with a client of its own, and so as another device. In both apps there are guests of the
// same names who say things under the same ids. Whatever happens, a guest is let in, and who
// reads sees at least what it says itself.
type guest struct {
	*judged
	rng       *rand.Rand
	app, user string
	transport string
	addrs     []string
	pause     time.Duration // between two sends, on average
	reads     bool
	stays     int
	seen      map[string]uint64 // how far a room was read; the next stay goes on there
	came      *atomic.Int64     // stays of all guests
}

// stayOf is how long a guest stays, on average.
const stayOf = 10 * time.Second

// live comes and goes until ctx ends. Who is there by then, or on the way in, says something
// and waits for its answers.
func (g *guest) live(ctx context.Context) {
	for ctx.Err() == nil {
		g.stay(ctx)
		passes(ctx, below(g.rng, stayOf/5))
	}
}

func (g *guest) stay(ctx context.Context) {
	c, err := g.connect()
	if err != nil {
		if g.t.Context().Err() == nil {
			g.t.Errorf("%s of %s over %s: %v", g.user, g.app, g.transport, err)
		}
		return
	}
	defer c.Close()
	g.stays++
	g.came.Add(1)
	device := fmt.Sprintf("@%d", g.stays)
	l := &lane{c: c, app: g.app, user: g.user, device: device, room: g.rooms[g.rng.IntN(len(g.rooms))]}
	staying, leave := context.WithTimeout(ctx, below(g.rng, 2*stayOf))
	defer leave()
	var watch sync.WaitGroup
	defer watch.Wait()
	reading, stop := context.WithCancel(g.t.Context())
	defer stop()
	if g.reads {
		watch.Go(func() { g.read(reading, c, g.user+device, l.room) })
	}
	for again := true; again; again = staying.Err() == nil {
		l.n++
		g.say(l, fmt.Sprintf("%s of %s says %d", g.user, g.app, l.n))
		passes(staying, below(g.rng, 2*g.pause))
	}
	if ctx.Err() != nil || g.rng.IntN(2) == 0 { // others leave without a word
		l.open.Wait()
		if g.reads {
			g.hears(l)
		}
	}
	l.left.Store(true)
}

// hears waits until a guest has seen all that it has said, for as long as the test does.
func (g *guest) hears(l *lane) {
	for observer := l.user + l.device; g.rec.Cursor(observer, l.app, l.room) < l.last.Load(); passes(g.t.Context(), 20*time.Millisecond) {
		if g.t.Context().Err() != nil {
			g.t.Errorf("%s of %s over %s has seen %s up to %d, and has said %d itself", observer, l.app, g.transport, l.room, g.rec.Cursor(observer, l.app, l.room), l.last.Load())
			return
		}
	}
}

func (g *guest) connect() (*client.Client, error) {
	token, err := cli.TokenSource(g.context, g.app, edge.Claims{User: g.user})
	if err != nil {
		return nil, err
	}
	a := &app{&cli.App{Home: g.home, Context: "default", LogLevel: "error", Transport: g.transport, Stderr: testLog{g.t, g.user}}}
	addrs := slices.Clone(g.addrs)
	g.rng.Shuffle(len(addrs), func(i, k int) { addrs[i], addrs[k] = addrs[k], addrs[i] })
	return a.Dial(g.t.Context(), g.context, cli.DialOptions{Addrs: addrs, Token: token, Timeout: openWithin})
}

// read follows a room from where the last stay ended.
func (g *guest) read(ctx context.Context, c *client.Client, observer, room string) {
	after := g.seen[room]
	f, err := c.Follow(ctx, room, after)
	if err != nil {
		if ctx.Err() == nil {
			g.t.Errorf("%s follows %s after %d: %v", observer, room, after, err)
		}
		return
	}
	defer f.Close()
	g.rec.Add(oracle.Follow{Observer: observer, App: g.app, Room: room, After: after})
	for e, err := range f.Events(ctx) {
		if err != nil {
			if ctx.Err() == nil && !errors.Is(err, client.ErrClosed) {
				g.t.Errorf("%s reads %s after %d: %v", observer, room, g.seen[room], err)
			}
			return
		}
		g.seen[room] = e.Seq
		g.rec.Add(seenBy(observer, g.app, e))
	}
}
