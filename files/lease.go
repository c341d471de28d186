package files

import (
	"context"
	"net/http"
	"sync"
	"time"
)

// uploadLeases lets one request at a time write to an upload. A new request preempts the previous
// one, whose client may have disconnected without the node noticing.
type uploadLeases struct {
	mu     sync.Mutex
	active map[string]*uploadLease // by the folder of parts
}

type uploadLease struct {
	released chan struct{}

	mu      sync.Mutex
	revoked bool
	conn    *http.ResponseController
}

// acquire revokes an upload's current lease and waits for its release. On success the caller must
// call release.
func (t *uploadLeases) acquire(ctx context.Context, parts string, conn *http.ResponseController) (*uploadLease, error) {
	mine := &uploadLease{released: make(chan struct{}), conn: conn}
	for {
		t.mu.Lock()
		before := t.active[parts]
		if before == nil {
			if t.active == nil {
				t.active = map[string]*uploadLease{}
			}
			t.active[parts] = mine
			t.mu.Unlock()
			return mine, nil
		}
		t.mu.Unlock()
		before.revoke()
		select {
		case <-before.released:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

func (t *uploadLeases) release(parts string, mine *uploadLease) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.active, parts)
	close(mine.released)
}

// revoke interrupts the holder's current read and refuses further reads.
func (t *uploadLease) revoke() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.revoked = true
	_ = t.conn.SetReadDeadline(time.Unix(1, 0))
}

// extend sets the read deadline and reports whether the lease is still valid. It also moves the
// write deadline, whose expiry would abort an HTTP/2 request.
func (t *uploadLease) extend(until time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.revoked {
		_ = t.conn.SetReadDeadline(until)
		_ = t.conn.SetWriteDeadline(until.Add(writeTimeout))
	}
	return !t.revoked
}
