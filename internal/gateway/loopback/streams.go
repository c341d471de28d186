package loopback

import (
	"context"
	"sync"

	"github.com/starling-im/starling/api"
	"github.com/starling-im/starling/wire"
)

var _ api.StreamReader = (*caller)(nil)

// ReadStream implements api.StreamReader.
func (c *caller) ReadStream(ctx context.Context, room string, from *wire.ReadStream, each func(*wire.Delta) error) error {
	return c.with(ctx, 0, func(ctx context.Context, s *session) error {
		if c.token != "" { // a draining node refuses it
			if _, err := c.pool.cfg.Door.Identify(c.token); err != nil {
				return err
			}
		}
		return c.readStream(ctx, s, room, from, each)
	})
}

func (c *caller) readStream(ctx context.Context, s *session, room string, from *wire.ReadStream, each func(*wire.Delta) error) (err error) {
	// The subscription only gives the right to read. The session discards its events.
	followed := make(chan error, 1)
	from.Follow = s.Call(&wire.Frame{Body: &wire.Frame_Follow{Follow: &wire.Follow{Room: room, FromHead: true}}}, func(_ *wire.Frame, err error) { followed <- err })
	select {
	case err = <-followed:
	case <-ctx.Done():
		c.pool.cfg.Tasks.Go(func() { // the node knows a subscription only once it has answered
			if <-followed == nil {
				s.unfollow(from.Follow)
			}
		})
		return ctx.Err()
	}
	if err != nil {
		return err
	}
	defer s.unfollow(from.Follow)
	deltas := deltaQueue{ready: make(chan struct{}, 1)}
	defer s.unfollow(s.Call(&wire.Frame{Body: &wire.Frame_ReadStream{ReadStream: from}}, deltas.push))
	return deltas.drain(ctx, each)
}

func (s *session) unfollow(frameID uint64) {
	s.Call(&wire.Frame{Body: &wire.Frame_Unfollow{Unfollow: &wire.Unfollow{Follow: frameID}}}, nil)
}

// deltaQueue keeps a slow HTTP client from blocking the session that it shares with other calls.
// The size limit of a message bounds it.
type deltaQueue struct {
	ready chan struct{} // holds a token when there is something to take

	mu     sync.Mutex
	deltas []*wire.Delta
	err    error
}

func (q *deltaQueue) push(f *wire.Frame, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.err = err; f.GetDelta() != nil {
		q.deltas = append(q.deltas, f.GetDelta())
	}
	select {
	case q.ready <- struct{}{}:
	default:
	}
}

// drain passes the deltas before the last one to each.
func (q *deltaQueue) drain(ctx context.Context, each func(*wire.Delta) error) error {
	for {
		select {
		case <-q.ready:
		case <-ctx.Done():
			return ctx.Err()
		}
		q.mu.Lock()
		deltas, err := q.deltas, q.err
		q.deltas = nil
		q.mu.Unlock()
		for _, d := range deltas {
			if d.Last || ctx.Err() != nil { // each may have blocked while the credential was revoked
				return ctx.Err()
			}
			if err := each(d); err != nil {
				return err
			}
		}
		if err != nil {
			return err
		}
	}
}
