package linkpreview

import (
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// The limits of one node.
const (
	// cacheLife is also how long a deleted message's preview can stay in memory.
	cacheLife  = 10 * time.Minute
	maxEntries = 2048

	maxFetches          = 32
	maxAppFetches       = 16
	maxUserFetches      = 4
	maxFetchesPerMinute = 60 // of one user
	retryDelay          = 2 * time.Second
)

// key includes the room, so that a quick answer does not reveal the links of other rooms.
type key struct {
	room room.ID
	url  string
}

// entry is a fetch, running or finished. A failure is kept too, as a zero info.
type entry struct {
	key     key
	account string // the user who caused the fetch
	started time.Time
	expiry  *time.Timer

	done chan struct{}
	info admin.LinkPreviewInfo // valid once done is closed
}

func (e *entry) finish(info admin.LinkPreviewInfo) {
	e.info = info
	close(e.done)
}

func (e *entry) running() bool {
	select {
	case <-e.done:
		return false
	default:
		return true
	}
}

// cache holds the recent fetches, from which it also derives the rate limits.
type cache struct {
	mu      sync.Mutex
	entries map[key]*entry
}

func newCache() *cache { return &cache{entries: map[key]*entry{}} }

// acquire returns the entry of a link. If it is new, the caller must finish it.
func (c *cache) acquire(k key, account string) (_ *entry, isNew bool, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.entries[k]; e != nil {
		return e, false, nil
	}
	if err := c.admit(k.room.App, account); err != nil {
		return nil, false, err
	}
	if len(c.entries) >= maxEntries {
		c.remove(c.oldestFinished())
	}
	e := &entry{key: k, account: account, started: time.Now(), done: make(chan struct{})}
	e.expiry = time.AfterFunc(cacheLife, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.remove(e)
	})
	c.entries[k] = e
	return e, true, nil
}

// admit returns an error if another fetch would exceed a limit.
func (c *cache) admit(app, account string) error {
	var all, ofApp, ofUser, recent int
	for _, e := range c.entries {
		sameApp := e.key.room.App == app
		sameUser := sameApp && e.account == account
		if sameUser && time.Since(e.started) < time.Minute {
			recent++
		}
		if !e.running() {
			continue
		}
		all++
		if sameApp {
			ofApp++
		}
		if sameUser {
			ofUser++
		}
	}
	switch {
	case recent >= maxFetchesPerMinute:
		return wire.Errorf(wire.CodeRateLimited, "a user may request at most %d new link previews per minute", maxFetchesPerMinute).After(time.Minute)
	case all >= maxFetches || ofApp >= maxAppFetches || ofUser >= maxUserFetches:
		return wire.Errorf(wire.CodeOverloaded, "too many link previews are being fetched; retry later").After(retryDelay)
	}
	return nil
}

func (c *cache) oldestFinished() (oldest *entry) {
	for _, e := range c.entries {
		if !e.running() && (oldest == nil || e.started.Before(oldest.started)) {
			oldest = e
		}
	}
	return oldest
}

func (c *cache) remove(e *entry) {
	if e.expiry.Stop(); c.entries[e.key] == e {
		delete(c.entries, e.key)
	}
}

func (c *cache) endApp(app string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.entries {
		if e.key.room.App == app {
			c.remove(e)
		}
	}
}
