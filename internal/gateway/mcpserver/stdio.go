package mcpserver

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/starling-im/starling/api"
)

// ServeStdio serves one agent over the stdio transport, until in or ctx ends. Requests that
// are in progress at the end of in are still answered.
func ServeStdio(ctx context.Context, agent Agent, version string, in io.Reader, out io.Writer) error {
	transport := &mcp.IOTransport{Reader: io.NopCloser(in), Writer: unclosed{out}, MaxLineLength: api.RequestBytes}
	build := newServer
	if agent.Operator {
		build = newOperatorServer
	}
	return build(version).Run(withAgent(ctx, agent), drainingTransport{transport})
}

type unclosed struct{ io.Writer }

func (unclosed) Close() error { return nil }

type drainingTransport struct{ mcp.Transport }

// Connect implements mcp.Transport.
func (t drainingTransport) Connect(ctx context.Context) (mcp.Connection, error) {
	conn, err := t.Transport.Connect(ctx)
	return &drainingConn{Connection: conn, open: make(map[jsonrpc.ID]bool), answered: make(chan struct{}, 1)}, err
}

// drainingConn reports the end of the input only after the last response. The SDK cancels
// all requests at that moment, which would make a pipe from a file lose its responses.
type drainingConn struct {
	mcp.Connection
	answered chan struct{}

	mu   sync.Mutex
	open map[jsonrpc.ID]bool
}

// Read implements mcp.Connection.
func (c *drainingConn) Read(ctx context.Context) (jsonrpc.Message, error) {
	m, err := c.Connection.Read(ctx)
	if request, ok := m.(*jsonrpc.Request); ok && request.IsCall() {
		c.mu.Lock()
		c.open[request.ID] = true
		c.mu.Unlock()
	}
	if errors.Is(err, io.EOF) {
		c.drain(ctx)
	}
	return m, err
}

// Write implements mcp.Connection.
func (c *drainingConn) Write(ctx context.Context, m jsonrpc.Message) error {
	err := c.Connection.Write(ctx, m)
	if response, ok := m.(*jsonrpc.Response); ok {
		c.mu.Lock()
		delete(c.open, response.ID)
		c.mu.Unlock()
		select {
		case c.answered <- struct{}{}:
		default:
		}
	}
	return err
}

func (c *drainingConn) drain(ctx context.Context) {
	timeout := time.NewTimer(requestTimeout)
	defer timeout.Stop()
	for {
		c.mu.Lock()
		open := len(c.open)
		c.mu.Unlock()
		if open == 0 {
			return
		}
		select {
		case <-c.answered:
		case <-timeout.C:
			return
		case <-ctx.Done():
			return
		}
	}
}
