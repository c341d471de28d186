package client

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/wire"
)

const (
	// maxCachedProfiles limits a ProfileCache. It drops the least recently used.
	maxCachedProfiles = 2048
	// profileMaxAge is how long a cached profile is used. It bounds the staleness for users who are
	// not watched, and for erased users, because an erasure does not notify watchers.
	profileMaxAge = time.Minute
	// profileRetryDelay is the pause after a changed profile could not be fetched.
	profileRetryDelay = 2 * time.Second
)

// ProfileCache keeps recently used profiles up to date. It watches their users and fetches a
// profile again when it changes. These watches share the limit wire.Watches with Presence.Watch,
// which has priority. It is safe for concurrent use.
type ProfileCache struct {
	c    *Client
	once sync.Once // sets c

	mu         sync.Mutex
	entries    map[string]*cachedProfile
	clock      uint64 // orders uses and requests
	onChange   func(Profile)
	refreshing bool
	notifying  sync.Mutex // held while onChange runs
}

type cachedProfile struct {
	profile Profile
	known   bool
	expires time.Time
	// The clock at the last use, at the start of the request that gave the profile, and at the
	// last announcement of another version.
	used, fetched, changed uint64
	announced              uint64 // the last version that presence gave
}

func (e *cachedProfile) stale() bool { return e.changed > e.fetched }

// ProfileCache returns the client's cache of user profiles. The cache is empty and watches no users
// until its first Get.
func (c *Client) ProfileCache() *ProfileCache {
	c.profiles.once.Do(func() { c.profiles.c, c.profiles.entries = c, map[string]*cachedProfile{} })
	return &c.profiles
}

// OnChange sets the function that is called when a cached profile changes. For a user who no
// longer exists, only User is set. each must not block or call Get, SetProfile or SetAvatar; it is not
// called by two goroutines at once.
func (pc *ProfileCache) OnChange(each func(Profile)) {
	pc.mu.Lock()
	defer pc.mu.Unlock()
	pc.onChange = each
}

// Get is like Client.Profiles, but asks only for the users that are missing or out of date. The
// caller must not modify the profiles' Fields.
func (pc *ProfileCache) Get(ctx context.Context, users ...string) (Profiles, error) {
	result := Profiles{Known: map[string]Profile{}}
	var missing []string
	fresh := false // a lagging replica must not replace a cached profile with an older one
	pc.mu.Lock()
	pc.clock++
	began, now := pc.clock, time.Now()
	for _, user := range slices.Compact(slices.Sorted(slices.Values(users))) {
		e := pc.entries[user]
		if e != nil {
			e.used = began
		}
		switch {
		case e == nil || e.stale() || !now.Before(e.expires):
			missing, fresh = append(missing, user), fresh || e != nil
		case e.known:
			result.Known[user] = e.profile
		default:
			result.Unknown = append(result.Unknown, user)
		}
	}
	pc.mu.Unlock()
	found, err := pc.c.lookUpProfiles(ctx, missing, fresh)
	if err != nil {
		return Profiles{}, err
	}
	pc.store(found, began, fresh)
	if len(missing) > 0 { // the app may have been watching them, and the versions are not repeated
		pc.announce(pc.c.presence.latest())
	}
	pc.c.watchProfiles(users)
	maps.Copy(result.Known, found.Known)
	result.Unknown, result.Unavailable = append(result.Unknown, found.Unknown...), found.Unavailable
	return result, nil
}

func (pc *ProfileCache) tick() uint64 {
	pc.mu.Lock()
	defer pc.mu.Unlock()
	pc.clock++
	return pc.clock
}

// written updates the cache with the result of the client's own change.
func (pc *ProfileCache) written(p Profile, began uint64) {
	pc.mu.Lock()
	e := pc.entries[p.User]
	if e != nil && e.fetched > began { // a later request may or may not have seen the change
		began = e.fetched
	}
	newer := e != nil && p.Version > e.profile.Version
	pc.mu.Unlock()
	if newer {
		pc.store(Profiles{Known: map[string]Profile{p.User: p}}, began, true)
	}
}

// store takes the result of a request, and reports the changes.
func (pc *ProfileCache) store(found Profiles, began uint64, fresh bool) {
	pc.notifying.Lock()
	defer pc.notifying.Unlock()
	var changes []Profile
	put := func(p Profile, known bool) {
		e := pc.entries[p.User]
		switch {
		case e == nil:
			e = &cachedProfile{used: began}
			pc.entries[p.User] = e
		case !fresh || began < e.fetched:
			return
		case known != e.known || p.Version != e.profile.Version || p.Name != e.profile.Name || p.Avatar != e.profile.Avatar:
			changes = append(changes, p)
		}
		e.profile, e.known, e.fetched, e.expires = p, known, began, time.Now().Add(profileMaxAge)
	}
	pc.mu.Lock()
	for _, p := range found.Known {
		put(p, true)
	}
	for _, user := range found.Unknown {
		put(Profile{User: user}, false)
	}
	if len(pc.entries) > maxCachedProfiles {
		for _, user := range pc.byUse()[maxCachedProfiles:] {
			delete(pc.entries, user)
		}
	}
	each := pc.onChange
	pc.mu.Unlock()
	for _, p := range changes {
		if each != nil {
			each(p)
		}
	}
}

// byUse returns the cached users, the most recently used first. pc.mu must be held.
func (pc *ProfileCache) byUse() []string {
	return slices.SortedFunc(maps.Keys(pc.entries), func(a, b string) int {
		return cmp.Or(cmp.Compare(pc.entries[b].used, pc.entries[a].used), cmp.Compare(a, b))
	})
}

// watchList returns the app's watch list, filled up with cached users.
func (pc *ProfileCache) watchList(watch []string) []string {
	pc.mu.Lock()
	defer pc.mu.Unlock()
	all := slices.Clone(watch)
	for _, user := range pc.byUse() {
		if len(all) < wire.Watches && !slices.Contains(watch, user) {
			all = append(all, user)
		}
	}
	return all
}

// announce takes the profile versions of watched users.
func (pc *ProfileCache) announce(states []*wire.UserState) {
	pc.mu.Lock()
	defer pc.mu.Unlock()
	for _, state := range states {
		e := pc.entries[state.User]
		if e == nil || e.announced == state.ProfileVersion {
			continue
		}
		if e.announced = state.ProfileVersion; e.announced == e.profile.Version {
			continue
		}
		pc.clock++
		e.changed = pc.clock
		if !pc.refreshing {
			pc.refreshing = true
			pc.c.spawn(pc.refresh)
		}
	}
}

// refresh fetches changed profiles until there are none.
func (pc *ProfileCache) refresh() {
	for ctx := pc.c.ctx; ctx.Err() == nil; {
		users, began := pc.staleUsers()
		if len(users) == 0 {
			return
		}
		found, err := pc.c.lookUpProfiles(ctx, users, true)
		pc.store(found, began, true)
		if err != nil || len(found.Unavailable) > 0 {
			pause(ctx, profileRetryDelay)
		}
	}
}

// staleUsers returns the work of refresh, which must end if there is none.
func (pc *ProfileCache) staleUsers() (users []string, began uint64) {
	pc.mu.Lock()
	defer pc.mu.Unlock()
	for user, e := range pc.entries {
		if e.stale() {
			users = append(users, user)
		}
	}
	pc.refreshing = len(users) > 0
	pc.clock++
	return users, pc.clock
}

// watchProfiles sends the watch list again if that adds one of these users to it.
func (c *Client) watchProfiles(users []string) {
	p := &c.presence
	p.mu.Lock()
	unwatched := func(user string) bool { return !slices.Contains(p.sent, user) }
	again := slices.ContainsFunc(users, unwatched) && slices.ContainsFunc(c.ProfileCache().watchList(p.current.Watch), unwatched)
	p.set = p.set || again
	p.mu.Unlock()
	if l := c.current(); again && l != nil {
		l.sendPresence()
	}
}
