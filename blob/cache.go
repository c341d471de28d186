package blob

import (
	"container/list"
	"context"
	"os"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"
)

// Cache keeps copies of objects that are far away in a folder: those that were read last, and none
// for longer than its life. It begins empty.
type Cache struct {
	folder  Folder
	most    int64 // bytes
	life    time.Duration
	fetches singleflight.Group

	mu   sync.Mutex
	has  map[string]*list.Element // of cached
	by   list.List                // the first one was read last
	size int64
}

type cached struct {
	name string
	size int64
	at   time.Time // when it was fetched
}

// NewCache returns a cache in a folder of its own, of which nothing is left that is there.
func NewCache(folder string, most int64, life time.Duration) (*Cache, error) {
	return &Cache{folder: Folder(folder), most: most, life: life, has: map[string]*list.Element{}}, os.RemoveAll(folder)
}

// fetchWithin is how long a fetch may take: it goes on when the first reader has left.
const fetchWithin = time.Minute

// Get returns an object that does not change, and fetches it if it is not there. Those who want one at
// the same time get the same bytes, and must not change them.
func (c *Cache) Get(ctx context.Context, name string, fetch func(context.Context, string) ([]byte, error)) ([]byte, error) {
	if c.fresh(name) {
		if data, err := c.folder.Get(ctx, name); err == nil {
			return data, nil
		}
	}
	fetched := c.fetches.DoChan(name, func() (any, error) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), fetchWithin)
		defer cancel()
		data, err := fetch(ctx, name)
		if err == nil && c.fits(len(data)) && c.folder.put(name, data, notDurable) == nil { // a full disk harms no reader
			c.add(cached{name, int64(len(data)), time.Now()})
		}
		return data, err
	})
	select {
	case is := <-fetched:
		data, _ := is.Val.([]byte)
		return data, is.Err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// SetLimit changes how many bytes the cache may hold, and removes the excess.
func (c *Cache) SetLimit(bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.most = max(bytes, 0); c.size > c.most; {
		c.drop(c.by.Back())
	}
}

func (c *Cache) fits(bytes int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return int64(bytes) <= c.most
}

// notDurable syncs nothing: a cache begins empty.
func notDurable(*os.File) error { return nil }

func (c *Cache) fresh(name string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.has[name]
	if e == nil || time.Since(e.Value.(cached).at) > c.life {
		return false
	}
	c.by.MoveToFront(e)
	return true
}

func (c *Cache) add(x cached) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.has[x.name]; e != nil {
		c.size -= c.by.Remove(e).(cached).size
	}
	c.has[x.name] = c.by.PushFront(x)
	c.size += x.size
	for c.size > c.most {
		c.drop(c.by.Back())
	}
}

// drop removes a copy; c is locked.
func (c *Cache) drop(e *list.Element) {
	x := c.by.Remove(e).(cached)
	delete(c.has, x.name)
	c.size -= x.size
	_ = c.folder.Delete(context.Background(), x.name)
}

// Tidy removes the copies whose life is over.
func (c *Cache) Tidy() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for e := c.by.Front(); e != nil; {
		next := e.Next()
		if time.Since(e.Value.(cached).at) > c.life {
			c.drop(e)
		}
		e = next
	}
}
