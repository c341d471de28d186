package channels

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxGroupChannels limits the channels of one app that a group lists.
	maxGroupChannels = 50_000
	// maxNodeChannels limits the names in a node's memory. The catalogs that were used longest ago go first.
	maxNodeChannels = 250_000
	// maxChanges limits the changed rooms that wait for one catalog. Beyond it, the catalog is built anew.
	maxChanges = 10_000
	// catalogLife is how long a catalog stays in memory after its last use.
	catalogLife = 24 * time.Hour
	// sweepInterval limits how long an old name stays in memory.
	sweepInterval = time.Minute
)

// listingKinds are the events, besides a room's first, that can change whether and where it is listed.
var listingKinds = []room.Kind{room.Set, room.Delete, room.Recall}

type appGroup struct {
	app   string
	group uint32
}

// A catalog has the channels of one app in one replica. Its first use builds it. After that, an apply only
// notes which room has changed, and the next use reads that room again.
type catalog struct {
	appGroup
	built chan struct{}

	mu    sync.Mutex
	names *nameIndex // nil until it is built, and if that has failed
	full  bool       // it lacks channels because of maxGroupChannels

	// catalogs.mu guards these.
	changed map[string]bool
	used    time.Time
	size    int
}

// catalogs keeps a node's catalogs in step with its replicas.
type catalogs struct {
	cfg Config

	mu  sync.Mutex // never held during a read of a replica
	all map[appGroup]*catalog
}

func newCatalogs(cfg Config) *catalogs {
	cs := &catalogs{cfg: cfg, all: map[appGroup]*catalog{}}
	cfg.Replicas.Observe(replica.Observer{
		Event: func(group uint32, e room.Published) {
			if e.Seq == 1 || slices.Contains(listingKinds, room.Kind(wire.EventKind(e.Data))) {
				cs.noteChange(group, e.ID)
			}
		},
		Moved: cs.noteChange,
		Reset: func(group uint32) { cs.drop(func(c *catalog) bool { return c.group == group }) },
	})
	cfg.Cluster.OnAppEnded(func(app string) { cs.drop(func(c *catalog) bool { return c.app == app }) })
	return cs
}

func (cs *catalogs) noteChange(group uint32, id room.ID) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	c := cs.all[appGroup{id.App, group}]
	if c == nil || len(room.Parties(id.Room)) > 0 {
		return
	}
	c.changed[strings.Clone(id.Room)] = true
	if len(c.changed) > maxChanges {
		delete(cs.all, c.appGroup)
	}
}

func (cs *catalogs) drop(match func(*catalog) bool) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	maps.DeleteFunc(cs.all, func(_ appGroup, c *catalog) bool { return match(c) })
}

// use calls fn with a current catalog.
func (cs *catalogs) use(ctx context.Context, key appGroup, fn func(*catalog) error) error {
	c := cs.open(key)
	select {
	case <-c.built:
	case <-ctx.Done():
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	cs.refresh(c)
	if c.names == nil {
		return wire.Errorf(wire.CodeUnavailable, "the channels of group %d are not loaded yet", key.group).After(cluster.RetryDelay)
	}
	return fn(c)
}

// open returns a catalog. It builds a new one in the background, because that may outlast a request.
func (cs *catalogs) open(key appGroup) *catalog {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	c := cs.all[key]
	if c == nil {
		c = &catalog{appGroup: key, built: make(chan struct{}), changed: map[string]bool{}}
		cs.all[key] = c
		cs.cfg.Tasks.Go(func() { cs.build(c) })
	}
	c.used = time.Now()
	return c
}

func (cs *catalogs) build(c *catalog) {
	defer close(c.built)
	var channels []*position
	selection := index.Selection{App: c.app, Tags: []index.Tag{index.Public}}
	err := cs.cfg.Index.ScanRooms(cs.cfg.Tasks.Context(), c.group, selection, func(rooms []room.Info) (bool, error) {
		var ids []string
		for _, info := range rooms {
			if info.State.Public() {
				ids = append(ids, info.ID.Room)
			}
		}
		found, err := cs.read(c, ids)
		channels = append(channels, found...)
		return len(channels) <= maxGroupChannels, err
	})
	if err != nil {
		cs.abandon(c, err)
		return
	}
	names := newNameIndex(channels[:min(len(channels), maxGroupChannels)])
	c.mu.Lock()
	defer c.mu.Unlock()
	c.names, c.full = names, len(channels) > maxGroupChannels
	cs.resized(c)
}

// read returns the public channels among some rooms.
func (cs *catalogs) read(c *catalog, ids []string) (channels []*position, err error) {
	readErr := cs.cfg.Replicas.Read(c.group, func(r consensus.Reader) {
		for _, name := range ids {
			id := room.ID{App: c.app, Room: name}
			if state, ok := loadPublic(r, id); ok {
				dec := cs.cfg.Keys.Decrypter(id)
				channels = append(channels, new(positionOf(name, settingOf(r, dec.Decode, id, &state, "title", maxTitleBytes))))
				err = cmp.Or(err, dec.Err())
			}
		}
	})
	return channels, cmp.Or(readErr, err)
}

// refresh reads the rooms that have changed. The caller holds c.mu.
func (cs *catalogs) refresh(c *catalog) {
	if c.names == nil {
		return
	}
	cs.mu.Lock()
	changed := slices.Collect(maps.Keys(c.changed))
	clear(c.changed)
	cs.mu.Unlock()
	for ids := range slices.Chunk(changed, replica.ScanPage) {
		channels, err := cs.read(c, ids)
		if err != nil {
			c.names = nil
			cs.abandon(c, err)
			return
		}
		for _, id := range ids {
			c.names.remove(id)
		}
		if space := maxGroupChannels - len(c.names.byRoom); len(channels) > space {
			channels, c.full = channels[:space], true
		}
		for _, p := range channels {
			c.names.add(p)
		}
		cs.resized(c)
	}
}

// abandon makes the next use build a catalog anew.
func (cs *catalogs) abandon(c *catalog, err error) {
	cs.cfg.Log.Debug("cannot read the channels of a group", "app", c.app, "group", c.group, "err", err)
	cs.drop(func(other *catalog) bool { return other == c })
}

// resized enforces maxNodeChannels. The caller holds c.mu.
func (cs *catalogs) resized(c *catalog) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	c.size = len(c.names.byRoom)
	total := 0
	for _, other := range slices.SortedFunc(maps.Values(cs.all), func(a, b *catalog) int { return b.used.Compare(a.used) }) {
		total += other.size
		if total > maxNodeChannels {
			delete(cs.all, other.appGroup)
		}
	}
}

// sweep drops the unused catalogs, and refreshes the others.
func (cs *catalogs) sweep() {
	cs.drop(func(c *catalog) bool { return time.Since(c.used) > catalogLife })
	cs.mu.Lock()
	kept := slices.Collect(maps.Values(cs.all))
	cs.mu.Unlock()
	for _, c := range kept {
		c.mu.Lock()
		cs.refresh(c)
		c.mu.Unlock()
	}
}
