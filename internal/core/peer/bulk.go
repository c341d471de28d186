package peer

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/wire"
)

const (
	// maxBulkRequests limits the concurrent bulk requests to one node.
	maxBulkRequests = 32
	// BulkTimeout is how long a caller should wait for a history page. It
	// suffices for maxBulkRequests full pages at the minimum bulk rate.
	BulkTimeout = 10 * time.Second
	// bulkIdleTimeout is how long a bulk session stays open after its last request.
	bulkIdleTimeout = time.Minute
	// bulkOpenTimeout limits the time to open a bulk session.
	bulkOpenTimeout = 5 * time.Second
	// bulkRetryDelay is how long a node that refused a bulk session is asked
	// over its link instead.
	bulkRetryDelay = time.Minute
)

// bulkSession carries large responses from one node. On the link's stream they
// would delay the events behind them.
type bulkSession struct {
	requests *fairSemaphore
	opened   chan struct{} // closed once session is set
	ended    chan struct{}
	session  *client.Session
	lastUsed time.Time // guarded by Peers.bulkMu
}

type subscribersKey struct{}

// ForSubscribers marks the bulk requests made with ctx as catch-up reads for
// lagging subscribers. They queue separately from the app's history requests.
func ForSubscribers(ctx context.Context) context.Context {
	return context.WithValue(ctx, subscribersKey{}, true)
}

// queueKey returns the key under which a bulk request waits for its turn.
func queueKey(ctx context.Context, f *wire.Frame) string {
	app := f.GetHistory().GetApp()
	if ctx.Value(subscribersKey{}) != nil {
		return app + "\x00subscribers" // an app name cannot contain NUL
	}
	return app
}

// AskBulk is like Ask for requests with large responses. It uses the bulk
// session, or the link if the node runs a release without bulk sessions.
func (p *Peers) AskBulk(ctx context.Context, node string, f *wire.Frame) (*wire.Frame, error) {
	return p.unlessOffline(ctx, node, f, p.askBulk)
}

func (p *Peers) askBulk(ctx context.Context, node string, f *wire.Frame) (*wire.Frame, error) {
	link := p.AwaitLink(ctx, node)
	if link == nil {
		return nil, p.errNoLink(node)
	}
	p.stamp(f)
	if p.refusesBulk(node) {
		return p.ask(ctx, node, link.Session, f)
	}
	b := p.bulkSessionTo(node)
	if b == nil {
		return nil, wire.Errorf(wire.CodeUnavailable, "the node is shutting down")
	}
	if b.requests.acquire(ctx, queueKey(ctx, f)) != nil {
		return nil, wire.Errorf(wire.CodeUnavailable, "too many concurrent history requests to node %q; retry later", node).After(cluster.RetryDelay)
	}
	defer b.requests.release()
	select {
	case <-b.opened:
		answer, err := p.ask(ctx, node, b.session, f)
		if err != nil && p.refusesBulk(node) {
			return p.ask(ctx, node, link.Session, f)
		}
		return answer, err
	case <-b.ended:
		if p.refusesBulk(node) {
			return p.ask(ctx, node, link.Session, f)
		}
		return nil, errUnreachable(node)
	case <-ctx.Done():
		return nil, errNoResponse(node)
	}
}

// BulkSessions returns the number of open bulk sessions.
func (p *Peers) BulkSessions() int {
	p.bulkMu.Lock()
	defer p.bulkMu.Unlock()
	return len(p.bulk)
}

// refusesBulk reports whether a node recently refused a bulk session.
func (p *Peers) refusesBulk(node string) bool {
	p.bulkMu.Lock()
	defer p.bulkMu.Unlock()
	at, ok := p.bulkRefused[node]
	return ok && time.Since(at) < bulkRetryDelay
}

// bulkSessionTo returns the bulk session to a node and starts opening it if
// necessary. It returns nil if this node is shutting down.
func (p *Peers) bulkSessionTo(node string) *bulkSession {
	p.bulkMu.Lock()
	defer p.bulkMu.Unlock()
	b := p.bulk[node]
	if b == nil {
		if p.cfg.Tasks.Context().Err() != nil {
			return nil
		}
		b = &bulkSession{requests: newFairSemaphore(maxBulkRequests), opened: make(chan struct{}), ended: make(chan struct{})}
		p.bulk[node] = b
		p.cfg.Tasks.Go(func() {
			err := p.runBulk(p.cfg.Tasks.Context(), node, b)
			p.bulkMu.Lock()
			if p.bulk[node] == b {
				delete(p.bulk, node)
			}
			p.bulkMu.Unlock()
			close(b.ended)
			p.cfg.Log.Debug("history session ended", "peer", node, "err", err)
		})
	}
	b.lastUsed = time.Now()
	return b
}

// runBulk opens a bulk session and runs it until it fails or becomes idle.
func (p *Peers) runBulk(ctx context.Context, node string, b *bulkSession) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	openCtx, cancel := context.WithTimeout(ctx, bulkOpenTimeout)
	s, err := p.mesh.Open(openCtx, node, mesh.StreamHistory)
	cancel()
	if err != nil {
		return err
	}
	b.session = client.NewSession(client.SessionConfig{
		Commands: bulkStream{s, p, node}, MaxFrame: wire.NodeFrame, MaxUnsent: maxUnsentBytes, Packer: p.packer(node),
	})
	close(b.opened)
	var wg sync.WaitGroup
	wg.Go(func() {
		p.awaitIdle(ctx, node, b)
		stop()
	})
	err = b.session.Run(ctx)
	stop()
	wg.Wait()
	return err
}

// awaitIdle waits until a session has been unused for bulkIdleTimeout and then
// unregisters it, so that the next request opens a new one.
func (p *Peers) awaitIdle(ctx context.Context, node string, b *bulkSession) {
	for left := bulkIdleTimeout; left > 0 && ctx.Err() == nil; {
		backoff.Sleep(ctx, left)
		p.bulkMu.Lock()
		left = bulkIdleTimeout - time.Since(b.lastUsed)
		if left <= 0 && p.bulk[node] == b {
			delete(p.bulk, node)
		}
		p.bulkMu.Unlock()
	}
}

// bulkStream records that a node refused the stream kind before the waiting
// requests fail, so that they can fall back to the link.
type bulkStream struct {
	*mesh.Stream
	peers *Peers
	node  string
}

func (s bulkStream) Read(b []byte) (int, error) {
	n, err := s.Stream.Read(b)
	s.recordRefusal(err)
	return n, err
}

func (s bulkStream) Write(b []byte) (int, error) {
	n, err := s.Stream.Write(b)
	s.recordRefusal(err)
	return n, err
}

func (s bulkStream) recordRefusal(err error) {
	if errors.Is(err, mesh.ErrUnknownKind) {
		s.peers.bulkMu.Lock()
		defer s.peers.bulkMu.Unlock()
		s.peers.bulkRefused[s.node] = time.Now()
	}
}
