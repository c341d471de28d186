package filter

import (
	"sync"

	"github.com/starling-im/starling/internal/feature/filter/wordfilter"
)

// listCache holds the compiled lists of stored filters. The zero value is ready to use.
type listCache struct {
	mu   sync.Mutex
	apps map[string]map[string]*compiledList // by app and filter
}

type compiledList struct {
	hash   string
	filter *wordfilter.Filter
	// words and domains count the entries.
	words, domains int
}

// compiled returns the current list of a stored filter.
func (s *Service) compiled(app, name string) (*compiledList, error) {
	info, err := s.cfg.Store.Stat(app, listPrefix+name)
	if err != nil {
		return nil, listError(app, name, err)
	}
	cached := s.lists.get(app, name)
	if cached != nil && cached.hash == info.SHA256 {
		return cached, nil
	}
	// One goroutine compiles. The others use the previous list meanwhile, or wait.
	if cached == nil {
		s.compiling.Lock()
	} else if !s.compiling.TryLock() {
		return cached, nil
	}
	defer s.compiling.Unlock()
	return s.compile(app, name)
}

// compile updates the cache. The caller holds s.compiling.
func (s *Service) compile(app, name string) (*compiledList, error) {
	info, err := s.cfg.Store.Stat(app, listPrefix+name)
	if cached := s.lists.get(app, name); err == nil && cached != nil && cached.hash == info.SHA256 {
		return cached, nil
	}
	list, hash, err := s.readList(app, name)
	if err != nil {
		return nil, err
	}
	c := &compiledList{hash, wordfilter.New(list.Words, list.Domains), len(list.Words), len(list.Domains)}
	s.lists.put(app, name, c)
	return c, nil
}

// storeChanged compiles an app's lists before messages need them, and frees deleted ones.
func (s *Service) storeChanged(app string) {
	s.compiling.Lock()
	defer s.compiling.Unlock()
	current := map[string]*compiledList{}
	for _, info := range s.cfg.Store.List(app, listPrefix) {
		name := info.Name[len(listPrefix):]
		if c, err := s.compile(app, name); err == nil { // otherwise the next message reports the error
			current[name] = c
		}
	}
	s.lists.mu.Lock()
	defer s.lists.mu.Unlock()
	if delete(s.lists.apps, app); len(current) > 0 {
		s.lists.apps[app] = current
	}
}

func (c *listCache) get(app, name string) *compiledList {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.apps[app][name]
}

func (c *listCache) put(app, name string, list *compiledList) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.apps == nil {
		c.apps = map[string]map[string]*compiledList{}
	}
	if c.apps[app] == nil {
		c.apps[app] = map[string]*compiledList{}
	}
	c.apps[app][name] = list
}
