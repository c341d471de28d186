package filter

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/feature/filter/wordfilter"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const (
	// inlineFilterBytes is the size up to which a filter's entries stay in the
	// directory. Larger lists go to the app's store, which leaves room for webhooks.
	inlineFilterBytes = 2 << 10
	// maxFilterBytes limits the lists that an app has in its store, together.
	maxFilterBytes = 1 << 20
	// listPrefix and a filter's name make the name of its list in the store.
	listPrefix = "filters/"
	// listFormat is the version of filterList.
	listFormat = 1
)

// filterList is the stored form of a filter's entries.
type filterList struct {
	Format  int      `json:"v"`
	Words   []string `json:"words,omitempty"`
	Domains []string `json:"domains,omitempty"`
}

// Place validates a filter and, if its list is large, stores that. It returns the hook for the
// directory. try returns the error with which the directory would refuse a hook now.
func (s *Service) Place(
	ctx context.Context, app directory.App, h directory.Hook, try func(directory.App, directory.Hook) error,
) (directory.Hook, error) {
	list, _ := json.Marshal(filterList{listFormat, h.Words, h.Domains}) // only strings
	total := len(list)
	for _, other := range app.Hooks {
		if other.Stored && other.Name != h.Name {
			info, _ := s.cfg.Store.Stat(app.Name, listPrefix+other.Name) // a missing list has size 0
			total += info.Size
		}
	}
	if len(list) > inlineFilterBytes && total > maxFilterBytes {
		return h, wire.Errorf(wire.CodeTooMany, "the filters of app %q would take %d bytes as JSON, but the limit is %d", app.Name, total, maxFilterBytes)
	}
	if err := wordfilter.Check(h.Words, h.Domains); err != nil {
		return h, wire.Errorf(wire.CodeBadRequest, "invalid filter %q: %v", h.Name, err)
	}
	h.Stored = false
	inlineErr, levelErr := try(app, h), s.cfg.Store.Require()
	switch {
	case inlineErr == nil && (len(list) <= inlineFilterBytes || levelErr != nil):
		return h, nil
	case inlineErr != nil && wire.Code(inlineErr) != wire.CodeTooMany:
		return h, inlineErr
	case levelErr != nil && len(s.cfg.Cluster.NodesBelow(directory.LevelConsumers)) > 0: // waiting would not help
		return h, wire.Errorf(wire.CodeTooMany, "%s; %s", wire.AsError(inlineErr).Message, wire.AsError(levelErr).Message)
	}
	h.Words, h.Domains, h.Stored = nil, nil, true
	if err := try(app, h); err != nil {
		return h, err
	}
	_, err := s.cfg.Store.Put(ctx, app.Name, listPrefix+h.Name, list)
	return h, err
}

// DeleteUnusedList deletes the list of a filter that was deleted or has become small.
func (s *Service) DeleteUnusedList(ctx context.Context, appName, name string) error {
	app, _ := s.cfg.Cluster.State().App(appName)
	if h, _ := app.Hook(name); h.Stored {
		return nil
	}
	if _, err := s.cfg.Store.Stat(appName, listPrefix+name); wire.Code(err) == wire.CodeNotFound {
		return nil
	}
	return s.cfg.Store.Delete(ctx, appName, listPrefix+name)
}

// readList returns a stored list and its hash.
func (s *Service) readList(app, name string) (list filterList, hash string, err error) {
	value, info, err := s.cfg.Store.Get(app, listPrefix+name)
	if err != nil {
		return list, "", listError(app, name, err)
	}
	if json.Unmarshal(value, &list) != nil || list.Format != listFormat {
		return list, "", wire.Errorf(wire.CodeNewerFormat, "this release cannot read the list of filter %q: upgrade this node", name)
	}
	return list, info.SHA256, nil
}

// listError explains why a stored list cannot be read. Messages wait meanwhile: they never bypass a filter.
func listError(app, name string, err error) error {
	if wire.Code(err) == wire.CodeNotFound {
		return wire.Errorf(wire.CodeUnavailable, "the list of filter %q of app %q is missing: finish the restore, or put or delete the filter", name, app)
	}
	return err
}

// Describe adds the size of a stored list, or why this node cannot read it.
func (s *Service) Describe(app string, info *admin.HookInfo) {
	if !info.Stored {
		return
	}
	if list, err := s.compiled(app, info.Name); err != nil {
		info.Failure = wire.AsError(err).Message
	} else {
		info.StoredWords, info.StoredDomains = list.words, list.domains
	}
}

// filterEntries handles admin.FilterEntries.
func (s *Service) filterEntries(_ context.Context, _ relay.Peer, a admin.FilterEntriesArgs) (page admin.FilterPage, err error) {
	app, _ := s.cfg.Cluster.State().App(a.App)
	h, _ := app.Hook(a.Name)
	if h.Kind != directory.Filter {
		return page, wire.Errorf(wire.CodeNotFound, "app %q has no filter %q", a.App, a.Name)
	}
	list := filterList{Words: h.Words, Domains: h.Domains}
	if h.Stored {
		if list, page.Version, err = s.readList(a.App, a.Name); err != nil {
			return page, err
		}
	}
	all := slices.Concat(list.Words, list.Domains)
	from := int(min(uint64(a.Skip), uint64(len(all))))
	entries := query.Fit(all[from:])
	words := min(len(entries), max(0, len(list.Words)-from))
	page.Words, page.Domains, page.More = entries[:words], entries[words:], from+len(entries) < len(all)
	return page, nil
}
