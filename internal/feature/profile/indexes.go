package profile

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxIndexBytes limits the estimated memory of a node's name indexes.
	maxIndexBytes = 256 << 20
	// maxIndexChanges limits the changed users that wait for one index. Beyond it, the index is built anew.
	maxIndexChanges = 10_000
	// indexWait is how long a search waits for an index to be built.
	indexWait = 500 * time.Millisecond
	// indexLife is how long an index stays in memory after its last use.
	indexLife = 24 * time.Hour
	// indexRetryDelay is the time between two attempts to build an index that does not fit.
	indexRetryDelay = time.Hour
	// sweepInterval limits how long an old name stays in memory.
	sweepInterval = time.Minute
)

var errIndexesFull = errors.New("the name indexes have reached their memory limit")

type appGroup struct {
	app   string
	group uint32
}

// indexes keeps the name indexes of a node's replicas. The first search builds an index from the
// stored profiles. An apply only notes who has changed, and the next search reads those users again.
type indexes struct {
	read     func(group uint32, read func(consensus.Reader)) error
	name     func(r consensus.Reader, inbox room.ID) (string, error)
	tasks    *tasks.Group
	maxBytes int
	building chan struct{} // has one slot, so that builds use one core

	mu  sync.Mutex // never held during a read of a replica
	all map[appGroup]*liveIndex
}

func newIndexes(background *tasks.Group, read func(uint32, func(consensus.Reader)) error, name func(consensus.Reader, room.ID) (string, error)) *indexes {
	return &indexes{read: read, name: name, tasks: background, maxBytes: maxIndexBytes, building: make(chan struct{}, 1), all: map[appGroup]*liveIndex{}}
}

// liveIndex is an index that follows a replica.
type liveIndex struct {
	appGroup
	built chan struct{}

	mu    sync.Mutex
	index *index // nil until it is built, and after a failure

	// indexes.mu guards these.
	changed map[string]bool
	expires time.Time
	bytes   int
}

func newLiveIndex(key appGroup) *liveIndex {
	return &liveIndex{appGroup: key, built: make(chan struct{}), changed: map[string]bool{}, expires: time.Now().Add(indexRetryDelay)}
}

// use calls fn with the current index, or with nil if there is none yet.
func (xs *indexes) use(ctx context.Context, key appGroup, fn func(*index)) {
	xs.mu.Lock()
	l := xs.all[key]
	if l == nil {
		l = newLiveIndex(key)
		xs.all[key] = l
		xs.tasks.Go(func() { xs.build(xs.tasks.Context(), l) })
	}
	xs.mu.Unlock()
	select {
	case <-l.built:
	case <-ctx.Done():
	case <-time.After(indexWait):
	}
	l.mu.Lock()
	if xs.refresh(l); l.index == nil {
		l.mu.Unlock()
		fn(nil)
		return
	}
	defer l.mu.Unlock()
	xs.mu.Lock()
	l.expires = time.Now().Add(indexLife)
	xs.mu.Unlock()
	fn(l.index)
}

func (xs *indexes) build(ctx context.Context, l *liveIndex) {
	defer close(l.built)
	x := newIndex()
	var err error
	for after, more := "", true; more && err == nil; err = cmp.Or(err, ctx.Err()) {
		xs.building <- struct{}{} // for one page, so that a large app does not keep a small one waiting
		err = xs.load(l, x, func(r consensus.Reader) []string {
			users := usersAfter(r, l.app, "", after, replica.ScanPage)
			if more = len(users) > 0; more {
				after = users[len(users)-1]
			}
			return users
		})
		<-xs.building
	}
	if err == nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.index = x
	}
}

// refresh reads the users who have changed. The caller holds l.mu.
func (xs *indexes) refresh(l *liveIndex) {
	for l.index != nil {
		var users []string
		xs.mu.Lock()
		for user := range l.changed {
			delete(l.changed, user)
			if users = append(users, user); len(users) == replica.ScanPage {
				break
			}
		}
		xs.mu.Unlock()
		if len(users) > 0 && xs.load(l, l.index, func(consensus.Reader) []string { return users }) != nil {
			l.index = nil
		}
		if len(users) < replica.ScanPage {
			return
		}
	}
}

// load brings some users of an index up to date. After an error, the index must not be used.
func (xs *indexes) load(l *liveIndex, x *index, users func(consensus.Reader) []string) (err error) {
	readErr := xs.read(l.group, func(r consensus.Reader) {
		for _, user := range users(r) {
			inbox := inboxOf(l.app, user)
			if _, exists := room.Load(r, inbox); !exists {
				x.remove(user)
				continue
			}
			name, nameErr := xs.name(r, inbox)
			err = cmp.Or(err, nameErr)
			x.put(user, name)
		}
	})
	xs.mu.Lock()
	defer xs.mu.Unlock()
	if xs.all[l.appGroup] != l {
		return context.Canceled
	}
	if err = cmp.Or(readErr, err); err != nil {
		delete(xs.all, l.appGroup)
		return err
	}
	if l.bytes = x.bytes; !xs.makeRoom(l.app) {
		l.bytes, l.expires = 0, time.Now().Add(indexRetryDelay)
		return errIndexesFull
	}
	return nil
}

// makeRoom evicts indexes of the app that uses the most memory until all fit. It returns false if
// that is the given app. The caller holds xs.mu.
func (xs *indexes) makeRoom(app string) bool {
	for {
		total, byApp := 0, map[string]int{}
		for _, l := range xs.all {
			total += l.bytes
			byApp[l.app] += l.bytes
		}
		if total <= xs.maxBytes {
			return true
		}
		largest := slices.MaxFunc(slices.Collect(maps.Values(xs.all)), func(a, b *liveIndex) int {
			return cmp.Or(cmp.Compare(byApp[a.app], byApp[b.app]), cmp.Compare(a.bytes, b.bytes))
		})
		if byApp[largest.app] == byApp[app] {
			return false
		}
		evicted := newLiveIndex(largest.appGroup) // it delays the next build, or two apps would keep evicting each other
		close(evicted.built)
		xs.all[largest.appGroup] = evicted
	}
}

// noteChange records that a user's name may have changed, or that the inbox has come or gone.
func (xs *indexes) noteChange(key appGroup, user string) {
	xs.mu.Lock()
	defer xs.mu.Unlock()
	if l := xs.all[key]; l != nil {
		if l.changed[strings.Clone(user)] = true; len(l.changed) > maxIndexChanges {
			delete(xs.all, key)
		}
	}
}

func (xs *indexes) drop(match func(*liveIndex) bool) {
	xs.mu.Lock()
	defer xs.mu.Unlock()
	maps.DeleteFunc(xs.all, func(_ appGroup, l *liveIndex) bool { return match(l) })
}

// sweep drops the unused indexes, and refreshes the others.
func (xs *indexes) sweep() {
	xs.drop(func(l *liveIndex) bool { return time.Now().After(l.expires) })
	xs.mu.Lock()
	all := maps.Clone(xs.all)
	xs.mu.Unlock()
	for _, l := range all {
		l.mu.Lock()
		xs.refresh(l)
		l.mu.Unlock()
	}
}

// sweepNames removes old names from memory until ctx ends.
func (s *Service) sweepNames(ctx context.Context) {
	for ; ctx.Err() == nil; backoff.Sleep(ctx, sweepInterval) {
		s.names.clear()
		s.indexes.sweep()
	}
}

// followNames keeps the indexes and the cache of names in step with this node's replicas.
func (s *Service) followNames() {
	changed := func(group uint32, id room.ID) {
		if user, ok := strings.CutPrefix(id.Room, inboxPrefix); ok {
			s.indexes.noteChange(appGroup{id.App, group}, user)
			s.names.forget(appUser{id.App, user})
		}
	}
	s.cfg.Replicas.Observe(replica.Observer{
		Event: func(group uint32, e room.Published) {
			if strings.HasPrefix(e.ID.Room, inboxPrefix) && (e.Seq == 1 || slices.Contains(renamingKinds, room.Kind(wire.EventKind(e.Data)))) {
				changed(group, e.ID)
			}
		},
		Moved: changed,
		Reset: func(group uint32) { s.indexes.drop(func(l *liveIndex) bool { return l.group == group }) },
	})
	s.cfg.Cluster.OnAppEnded(func(app string) {
		s.indexes.drop(func(l *liveIndex) bool { return l.app == app })
		s.names.clear()
	})
}

// renamingKinds are the events of an inbox that can set or erase a name.
var renamingKinds = []room.Kind{room.Record, room.Delete, room.Expire}
