// Package keyset keeps the public keys of issuers: the identity providers that sign
// tokens for users of apps. Each has a key set (RFC 7517) at a URL.
//
// It promises that a key which was there at the last fetch is known here for
// Config.Life, whether or not the issuer can be reached and the node was started again
// meanwhile; that no client waits for an issuer; and that strangers who come with
// made-up keys cause no more than a request in ten seconds.
package keyset

import (
	"cmp"
	"context"
	"crypto"
	"log/slog"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/wire"
)

// Life is how long a key set is good after it was fetched, unless Config says otherwise.
const Life = 7 * 24 * time.Hour

const (
	// refreshEvery is how old a key set becomes, and so for how long a key is taken that
	// its issuer has given up; failedAgain is the pause after a fetch that failed.
	refreshEvery = 15 * time.Minute
	failedAgain  = time.Minute
	// unknownAgain is the time between two fetches of a set for the sake of keys that are
	// not in it.
	unknownAgain = 10 * time.Second
	// unnamedRefreshInterval replaces refreshEvery while tokens are matched without a kid.
	unnamedRefreshInterval = time.Minute
	// fetchesAtOnce bounds the fetches of a node.
	fetchesAtOnce = 16
	// maxMissing bounds the keys that are remembered as not being in a set, and kidBytes
	// their ids.
	maxMissing = 256
	kidBytes   = 256
	// toldAgain is how often it is logged that a set cannot be fetched: a site may be cut
	// off for days.
	toldAgain = time.Hour
	// comeAgain is when a client is to come again whose key is just being looked for.
	comeAgain = 200 * time.Millisecond
)

// Store keeps key sets on the node's disk.
type Store interface {
	// Keep makes a record durable; nil removes it.
	Keep(url string, record []byte) error
	// Each calls fn with all records. What fn gets is good until it returns.
	Each(fn func(url string, record []byte) error) error
}

// Config says how a Cache works.
type Config struct {
	Store Store
	// Life is how long a key set is good after it was fetched (default Life).
	Life time.Duration
	// Transport fetches; nil = that of net/http, which goes by the environment's proxies.
	Transport http.RoundTripper
	Log       *slog.Logger
}

// Cache has the key sets of issuers. It is safe for concurrent use. Use Open, then Run.
type Cache struct {
	cfg     Config
	client  http.Client
	wake    chan struct{} // holds a token when a fetch may be due
	work    sync.WaitGroup
	changed func(url string) // see OnChange

	mu      sync.Mutex
	sets    map[string]*set // by URL
	fetches int             // under way
}

// set is one key set, with what became of its fetches.
type set struct {
	keys    keys
	fetched time.Time // when keys were; zero: never
	due     time.Time // when to fetch next
	began   time.Time // the last fetch
	busy    bool      // it goes on
	// begun counts the fetches, and done is the last of them that succeeded.
	begun, done uint64
	// missing are the kids that clients had and the set did not, with the fetch that was
	// the last one then.
	missing map[string]uint64
	failure error     // of the last fetch
	told    time.Time // when one was last logged
}

// Open reads what the node has kept before; Run keeps it fresh.
func Open(cfg Config) (*Cache, error) {
	cfg.Life = cmp.Or(cfg.Life, Life)
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	c := &Cache{cfg: cfg, client: newClient(cfg.Transport), wake: make(chan struct{}, 1), sets: make(map[string]*set)}
	return c, cfg.Store.Each(func(url string, b []byte) error {
		s, err := decode(b)
		if err != nil {
			cfg.Log.Warn("cannot read a cached key set from the disk; fetching it again", "url", url, "err", err)
		}
		c.sets[url] = s
		return nil
	})
}

// OnChange sets a function that is called after a fetch has changed the keys of the set at a URL.
// It must be called before Run.
func (c *Cache) OnChange(changed func(url string)) { c.changed = changed }

// Want has the cache keep the sets at these URLs, which are in order, and no others.
func (c *Cache) Want(urls []string) {
	c.mu.Lock()
	var gone []string
	for url := range c.sets {
		if _, wanted := slices.BinarySearch(urls, url); !wanted {
			delete(c.sets, url)
			gone = append(gone, url)
		}
	}
	for _, url := range urls {
		if c.sets[url] == nil {
			c.sets[url] = newSet()
		}
	}
	c.mu.Unlock()
	c.look()
	for _, url := range gone {
		c.keep(url, nil)
	}
}

// Key returns a key of the set at a URL by its kid, nil if the set does not have it. It
// does not block: the error, overloaded or issuer_away, tells a client to come again.
func (c *Cache) Key(url, kid string) (crypto.PublicKey, error) { return c.KeyFor(url, kid, "") }

// KeyFor is like Key, but returns only a key for the algorithm alg; "" = any. If the token
// or the set has no kid, the set must have exactly one key for the algorithm.
func (c *Cache) KeyFor(url, kid, alg string) (crypto.PublicKey, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.sets[url]
	if s == nil { // the directory has just named it
		return nil, errFetching(comeAgain)
	}
	now := time.Now()
	old := now.Sub(s.fetched).Abs() >= c.cfg.Life // a clock that was reset must not extend its life
	if key, named := s.keys.find(kid, alg); !old && (key != nil || named || kid == "") {
		if !named { // no unknown kid will reveal that the issuer has replaced its key
			c.fetchBy(s, s.began.Add(unnamedRefreshInterval))
		}
		return key, nil
	}
	first, asked := s.missing[kid]
	switch {
	case len(kid) > kidBytes || asked && s.done > first && !old:
		return nil, nil
	case !asked && len(s.missing) < maxMissing:
		s.missing[kid] = s.begun
	}
	c.fetchBy(s, s.began.Add(unknownAgain))
	switch {
	case s.failure == nil:
		return nil, errFetching(max(0, s.due.Sub(now)) + comeAgain)
	case s.fetched.IsZero():
		return nil, errAway("the node has not fetched the key set of the token's issuer yet")
	case old:
		return nil, errAway("the node could not fetch the key set of the token's issuer for %v", c.cfg.Life)
	}
	return nil, errAway("the node does not have the token's key and cannot refresh the issuer's key set")
}

// Cached returns a key of the last fetched set at a URL, however old, or nil if that set lacks it.
// fetched is false if there is no such set. Cached starts no fetch.
func (c *Cache) Cached(url, kid, alg string) (key crypto.PublicKey, fetched bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.sets[url]
	if s == nil || s.fetched.IsZero() {
		return nil, false
	}
	key, _ = s.keys.find(kid, alg)
	return key, true
}

// fetchBy makes the next fetch of a set start no later than at a time. It is called with mu held.
func (c *Cache) fetchBy(s *set, at time.Time) {
	if !s.busy && at.Before(s.due) {
		s.due = at
		c.look()
	}
}

func errFetching(wait time.Duration) error {
	return wire.Errorf(wire.CodeOverloaded, "the node is fetching the key set of the token's issuer; retry later").After(wait)
}

func errAway(why string, args ...any) error {
	return wire.Errorf(wire.CodeIssuerAway, why+": retry later (edge-node apps issuers list shows the cause), or use a token signed with an app key", args...).After(unknownAgain + comeAgain)
}

// look has Run look for fetches that are due.
func (c *Cache) look() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// Run fetches the key sets, and again when they are due, until ctx ends.
func (c *Cache) Run(ctx context.Context) {
	defer c.work.Wait()
	next := time.NewTimer(0)
	defer next.Stop()
	for {
		select {
		case <-c.wake:
		case <-next.C:
		case <-ctx.Done():
			return
		}
		next.Reset(c.start(ctx))
	}
}

// start begins the fetches that are due, and returns how long the next one has time.
func (c *Cache) start(ctx context.Context) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, pause := time.Now(), refreshEvery
	for url, s := range c.sets {
		if s.busy || c.fetches == fetchesAtOnce { // it looks again when one is over
			continue
		}
		if wait := s.due.Sub(now); wait > 0 {
			pause = min(pause, wait)
			continue
		}
		s.busy, s.began = true, now
		s.begun++
		c.fetches++
		c.work.Go(func() {
			if c.refresh(ctx, url, s) && c.changed != nil {
				c.changed(url)
			}
		})
	}
	return pause
}

// refresh fetches a set once, and reports whether its keys have changed.
func (c *Cache) refresh(ctx context.Context, url string, s *set) (changed bool) {
	body, keys, err := fetch(ctx, &c.client, url)
	now := time.Now()
	if err == nil {
		c.keep(url, encode(now, body))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.look()
	c.fetches--
	s.busy = false
	if ctx.Err() != nil {
		return false
	}
	if err != nil {
		if s.failure == nil || now.Sub(s.told) >= toldAgain {
			s.told = now
			c.cfg.Log.Warn("cannot fetch a key set; check the issuer's URL", "url", url, "fetched", s.fetched, "max_age", c.cfg.Life, "err", err)
		}
		s.failure, s.due = err, now.Add(failedAgain)
		return false
	}
	if s.failure != nil {
		c.cfg.Log.Info("fetched a key set after earlier failures", "url", url)
	}
	if len(keys.skipped) > 0 && !slices.Equal(keys.skipped, s.keys.skipped) {
		c.cfg.Log.Warn("skipped keys of a key set; tokens signed with them are refused", "url", url, "keys", keys.skipped)
	}
	changed = !reflect.DeepEqual(s.keys, keys)
	s.keys, s.fetched, s.failure, s.due, s.done = keys, now, nil, now.Add(refreshEvery), s.begun
	maps.DeleteFunc(s.missing, func(_ string, first uint64) bool { return first+2 < s.done })
	return changed
}

func (c *Cache) keep(url string, record []byte) {
	if err := c.cfg.Store.Keep(url, record); err != nil {
		c.cfg.Log.Error("cannot write a key set to the disk", "url", url, "err", err)
	}
}

// Stats are the figures of one key set.
type Stats struct {
	URL string
	// Fetched is when it was fetched last, zero if never.
	Fetched time.Time
	// Failure is why the last fetch brought nothing, nil if it did.
	Failure error
}

// Stats returns the figures of all sets, by URL.
func (c *Cache) Stats() []Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make([]Stats, 0, len(c.sets))
	for _, url := range slices.Sorted(maps.Keys(c.sets)) {
		s := c.sets[url]
		all = append(all, Stats{url, s.fetched, s.failure})
	}
	return all
}
