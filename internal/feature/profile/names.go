package profile

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/residency"
	"github.com/starling-im/starling/internal/feature/home/localstore"
	"github.com/starling-im/starling/internal/feature/profile/mention"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const (
	// maxCachedNames limits the names that a node remembers until its next sweep.
	maxCachedNames = 100_000
	// maxNameLookups limits the lookups that one call of Names runs at once.
	maxNameLookups = 8
)

// nameCache spares a lookup for each recipient of a mention, and for each letter typed after an "@".
type nameCache struct {
	mu    sync.Mutex
	names map[appUser]string
}

func (c *nameCache) get(who appUser) (string, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	name, ok := c.names[who]
	return name, ok
}

func (c *nameCache) put(who appUser, name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.names == nil || len(c.names) >= maxCachedNames {
		c.names = map[appUser]string{}
	}
	c.names[who] = name
}

func (c *nameCache) forget(who appUser) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.names, who)
}

func (c *nameCache) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.names = nil
}

// Names returns users' display names, with "" for those who have none or are unreachable. A name
// from another node may be sweepInterval old.
func (s *Service) Names(ctx context.Context, app string, users []string) map[string]string {
	names := make(map[string]string, len(users))
	var missing []string
	for _, user := range users {
		if _, seen := names[user]; seen || checkUser(user) != nil {
			continue
		}
		name, cached := s.names.get(appUser{app, user})
		if names[user] = name; !cached {
			missing = append(missing, user)
		}
	}
	found, _ := s.lookUpNames(ctx, app, missing)
	maps.Copy(names, found)
	return names
}

// lookUpNames reads users' display names from replicas of their inboxes, and caches them. It reports
// whether it has reached all of them.
func (s *Service) lookUpNames(ctx context.Context, app string, users []string) (names map[string]string, complete bool) {
	names, complete = map[string]string{}, true
	var mu sync.Mutex
	var lookups errgroup.Group
	lookups.SetLimit(maxNameLookups)
	for batch := range slices.Chunk(users, admin.MaxProfileLookups) {
		lookups.Go(func() error {
			answers := s.lookup(ctx, app, batch, false)
			mu.Lock()
			defer mu.Unlock()
			for i, found := range answers {
				if found.Profile != nil {
					names[batch[i]] = found.Profile.Name
				}
				if found.Unavailable {
					complete = false
				} else {
					s.names.put(appUser{app, batch[i]}, names[batch[i]])
				}
			}
			return nil
		})
	}
	_ = lookups.Wait() // a failed lookup is an answer too
	return names, complete
}

// WithNames returns a text for people to read, with names in place of the IDs of mentioned users.
func (s *Service) WithNames(ctx context.Context, app, text string, mentioned []string) string {
	names := s.Names(ctx, app, mentioned)
	for user, name := range names {
		names[user] = cmp.Or(name, mention.Unnamed(user))
	}
	return mention.Replace(text, mentioned, names)
}

// AdmitQuery checks the size of a query for users, and the caller's rate.
func (s *Service) AdmitQuery(p relay.Peer, query string) error {
	if len(query) > admin.MaxUserQueryBytes {
		return wire.TooLarge("the query", uint64(len(query)), admin.MaxUserQueryBytes)
	}
	return s.searches.admit(p)
}

// Matching returns those of the users who match a query. Whole words come first, then short names.
func (s *Service) Matching(ctx context.Context, app string, users []string, query string) []string {
	ctx, cancel := context.WithTimeout(ctx, groupTimeout)
	defer cancel()
	// The members of a large room would fill a site's uplink, so its copies are good enough.
	names, atSite := map[string]string{}, s.cfg.Cluster.AtSite()
	var others []string
	for _, user := range users {
		var copied admin.Profile
		if atSite && json.Unmarshal([]byte(s.cfg.Local.Get(localstore.Profile.Key(app, user))), &copied) == nil {
			names[user] = copied.Name
		} else {
			others = append(others, user)
		}
	}
	maps.Copy(names, s.Names(ctx, app, others))
	m, exact := newMatcher(query), newNameMatcher(query)
	rank := map[string]int{}
	for user, name := range names {
		switch text := searchText(user, name); {
		case user == query:
			rank[user] = 0
		case exact.matchesText(user, text):
			rank[user] = len(name)
		case m.matchesText(user, text), beginsID(user, query):
			rank[user] = len(name) + admin.MaxProfileNameBytes
		}
	}
	return slices.SortedFunc(maps.Keys(rank), func(a, b string) int { return cmp.Or(rank[a]-rank[b], strings.Compare(a, b)) })
}

// IsBot reports whether a user is one of an app's bots.
func (s *Service) IsBot(app, user string) bool { return s.cfg.Bots.IsBot(app, user) }

// NearName is like [Service.Name] for a name that will be passed to other regions. It gives up if the
// user's inbox is bound to some regions, or not in this one.
func (s *Service) NearName(ctx context.Context, app, user string) (name string, known bool) {
	c, inbox := s.cfg.Cluster, inboxOf(app, user)
	if _, located := s.cfg.Router.Known(inbox); !located && !c.HoldsAllRooms() {
		return "", false
	}
	if g, _ := c.State().Group(s.cfg.Router.LikelyGroup(inbox)); g.Region != c.Region || residency.InUse(c.State()) {
		return "", false
	}
	if name, ok := s.localName(inbox); ok {
		return name, true
	}
	found := s.lookup(ctx, app, []string{user}, false)[0]
	if found.Profile != nil {
		name = found.Profile.Name
	}
	return name, !found.Unavailable
}
