package erasurelog

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// ReadLife is how long one read of an erasure log is used.
const ReadLife = 5 * time.Second

// Router is the part of router.Router that reads rooms.
type Router interface {
	Read(ctx context.Context, id room.ID, h *wire.History, maxBytes int) (*wire.Page, error)
	RoomCutOff(id room.ID) bool
}

// A Reader reads the apps' erasure logs, and caches their ends.
type Reader struct {
	router    Router
	pageBytes func(int) int

	mu    sync.Mutex
	tails map[string]tail // by app
}

type tail struct {
	erased      room.Erased
	since, read time.Time
}

// NewReader returns a Reader. pageBytes is cluster.Cluster.PageBytes.
func NewReader(router Router, pageBytes func(int) int) *Reader {
	return &Reader{router: router, pageBytes: pageBytes, tails: map[string]tail{}}
}

// Cached returns a recent result of Since that begins no later than since.
func (r *Reader) Cached(app string, since time.Time) (room.Erased, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	t, ok := r.tails[app]
	return t.erased, ok && !t.since.After(since) && time.Since(t.read) < ReadLife
}

// Cache remembers a result of Since.
func (r *Reader) Cache(app string, since time.Time, erased room.Erased) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.tails, func(_ string, t tail) bool { return time.Since(t.read) >= ReadLife })
	r.tails[app] = tail{erased, since, time.Now()}
}

// ErasedAfter reports whether a user is known to have been erased at or after a time.
func (r *Reader) ErasedAfter(ctx context.Context, app, user string, since time.Time) bool {
	erased, ok := r.Cached(app, since)
	if !ok && !r.router.RoomCutOff(room.ID{App: app, Room: room.ErasedRoom}) {
		var err error
		erased, err = r.Since(ctx, app, since)
		if err == nil {
			r.Cache(app, since, erased)
		}
	}
	at, found := erased[user]
	return found && at >= since.UnixMilli()
}

// Since reads an app's erasure log from a time on.
func (r *Reader) Since(ctx context.Context, app string, since time.Time) (room.Erased, error) {
	erased, log := room.Erased{}, room.ID{App: app, Room: room.ErasedRoom}
	return erased, r.EachEventSince(ctx, log, since.UnixMilli(), func(e *room.Event) error {
		Note(erased, e)
		return nil
	})
}

// EachEventSince visits a room's events from a time on, in Unix milliseconds.
func (r *Reader) EachEventSince(ctx context.Context, id room.ID, since int64, visit func(*room.Event) error) error {
	for h := (&wire.History{FromMs: since, Linearizable: true}); ; {
		page, err := r.router.Read(ctx, id, h, r.pageBytes(wire.PageBytes))
		for _, e := range page.GetEvents() {
			if err := visit(new(e.Room())); err != nil {
				return err
			}
			h.FromMs, h.AfterSeq = 0, e.Seq
		}
		if !page.GetHasMore() {
			return err
		}
	}
}
