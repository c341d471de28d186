package consensus

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"
)

// farCluster is a cluster whose nodes are one round trip apart, and whose paths can be held up in one
// direction. A held path loses nothing, so its messages arrive late.
type farCluster struct {
	*cluster
	def Group

	pathMu sync.Mutex
	held   map[[2]string]chan struct{} // closed when the path is released
}

// newFarCluster starts the nodes, and returns once the first voter leads and has committed a command.
func newFarCluster(t *testing.T, rtt time.Duration, def Group, config func(*Config), names ...string) *farCluster {
	c := &farCluster{cluster: newCluster(t, nil, names...), def: def, held: map[[2]string]chan struct{}{}}
	c.config = func(cfg *Config) {
		from := cfg.Node
		cfg.RTT = func(string) time.Duration { return rtt }
		cfg.Dial = func(_ context.Context, to string, snapshot bool) (Stream, error) {
			s, err := c.dial(from, to, snapshot)
			if err != nil {
				return nil, err
			}
			path := &pathStream{Stream: s, c: c, path: [2]string{from, to}, closed: make(chan struct{})}
			path.sender = withLatency(path, rtt/2)
			return path.sender, nil
		}
		if config != nil {
			config(cfg)
		}
	}
	c.startAll(def)
	time.Sleep(3 * time.Second)
	c.makeLeader(def.Voters[0])
	time.Sleep(3 * time.Second)
	c.mustPropose(def.Voters[0], 1, 1, "first")
	time.Sleep(2 * time.Second)
	return c
}

// hold holds up the paths from each of the one-letter nodes in from to each in to.
func (c *farCluster) hold(from, to string) {
	c.pathMu.Lock()
	defer c.pathMu.Unlock()
	for _, f := range from {
		for _, t := range to {
			if path := [2]string{string(f), string(t)}; c.held[path] == nil {
				c.held[path] = make(chan struct{})
			}
		}
	}
}

// release releases the paths from the one-letter nodes in from.
func (c *farCluster) release(from string) {
	c.pathMu.Lock()
	defer c.pathMu.Unlock()
	for path, released := range c.held {
		if strings.Contains(from, path[0]) {
			close(released)
			delete(c.held, path)
		}
	}
}

func (c *farCluster) releaseAll() { c.release(strings.Join(c.names, "")) }

func (c *farCluster) replica(node string) *group { return c.host(node).group(1) }

// submit proposes a command without waiting for it.
func (c *farCluster) submit(node, command string) {
	c.host(node).Propose(1, []byte(command), func(any, error) {})
}

type pathStream struct {
	Stream
	sender Stream // is closed when a write fails, so that the node notices
	c      *farCluster
	path   [2]string
	once   sync.Once
	closed chan struct{}
}

func (s *pathStream) Write(b []byte) (int, error) {
	s.c.pathMu.Lock()
	released := s.c.held[s.path]
	s.c.pathMu.Unlock()
	if released != nil {
		select {
		case <-released:
		case <-s.closed:
		}
	}
	n, err := s.Stream.Write(b)
	if err != nil {
		_ = s.sender.Close()
	}
	return n, err
}

func (s *pathStream) SetWriteDeadline(time.Time) error { return nil }

func (s *pathStream) Close() error {
	s.once.Do(func() { close(s.closed) })
	return s.Stream.Close()
}
