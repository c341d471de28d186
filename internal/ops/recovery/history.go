package recovery

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/ops/recovery/appmerge"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const (
	// maxHistoryEntries limits the deleted keys, and the deleted apps, that are remembered per app name.
	maxHistoryEntries = 1024
	// historyTimeout is how long a backup waits for the directory's log, and historyRetryDelay how long
	// backups do without the log after it was unreachable.
	historyTimeout, historyRetryDelay = 3 * time.Second, 30 * time.Second
)

// appHistory is what the directory's log says about an app name. The log also has the deletions
// from before feature level 3, of which the directory's state has no record.
type appHistory struct {
	initial string          // setupDigest of the app with which the cluster was created
	current directory.App   // only its name, ID, keys and deleted keys
	ended   []directory.App // likewise, oldest first
}

// histories summarizes the directory's log. It is read on demand, from where the last read ended.
type histories struct {
	mu          sync.Mutex
	epoch, seq  uint64
	apps        map[string]appHistory
	unreachable time.Time // when a read last failed without progress
}

// setupDigest identifies an app's configuration, except for what follows the cluster's regions and keys.
func setupDigest(app directory.App) string {
	app.Homes, app.Restoring, app.Sealed = nil, "", false
	return app.Digest()
}

// note records a change. It may have been refused, so callers check the result against the directory.
func (h *histories) note(c directory.Change) {
	if len(h.apps) == 0 { // only the first Init counts
		for _, app := range c.Init.Apps {
			h.apps[app.Name] = appHistory{initial: setupDigest(app), current: directory.App{Name: app.Name, ID: app.ID, Keys: app.Keys}}
		}
	}
	name := cmp.Or(c.PutApp.Name, c.ReplaceApp.App.Name, c.PutKey.App, c.DeleteKey.App, c.DeleteApp, c.EndApp.App)
	if name == "" {
		return
	}
	a := h.apps[name]
	switch app := &a.current; name {
	case c.PutApp.Name, c.ReplaceApp.App.Name:
		app.Name, app.ID = name, cmp.Or(c.PutApp.ID, c.ReplaceApp.App.ID)
		app.Keys = appendRecent(app.Keys, slices.Concat(c.PutApp.Keys, c.ReplaceApp.App.Keys)...)
	case c.PutKey.App:
		app.Keys = appendRecent(app.Keys, c.PutKey.Key)
	case c.DeleteKey.App:
		var kept []directory.Key
		for _, k := range app.Keys {
			if k.ID == c.DeleteKey.Key.ID {
				app.DeletedKeys = appendRecent(app.DeletedKeys, appmerge.Records(k)...)
			} else {
				kept = append(kept, k)
			}
		}
		app.Keys = kept
	case app.Name: // a deletion of the app
		a = appHistory{ended: appendRecent(a.ended, a.current)}
	}
	h.apps[name] = a
}

func appendRecent[T any](list []T, more ...T) []T {
	list = append(list, more...)
	return list[max(0, len(list)-maxHistoryEntries):]
}

// history returns an app's history up to this node's copy of the directory. With an error it returns
// as much as is known. If optional is set, it does not retry a log that was just unreachable.
func (s *Service) history(ctx context.Context, app string, optional bool) (appHistory, error) {
	h := &s.histories
	h.mu.Lock()
	defer h.mu.Unlock()
	local := s.cfg.Cluster.Copy()
	if h.apps == nil || h.epoch != local.Epoch {
		h.epoch, h.seq, h.apps = local.Epoch, 0, map[string]appHistory{}
	}
	unavailable := wire.Errorf(wire.CodeUnavailable, "cannot read the directory's log").After(time.Second)
	for start := h.seq; h.seq < local.Seq; {
		if optional && time.Since(h.unreachable) < historyRetryDelay {
			return h.apps[app], unavailable
		}
		page, err := s.cfg.Router.Read(ctx, cluster.DirectoryRoom, &wire.History{AfterSeq: h.seq, Limit: wire.PageEvents}, wire.PageBytes)
		if err != nil && h.seq == start {
			h.unreachable = time.Now()
		}
		if err != nil || len(page.Events) == 0 {
			return h.apps[app], unavailable
		}
		for _, e := range page.Events {
			if c, err := directory.Decode([]byte(e.Content)); err == nil {
				h.note(c)
			}
			h.seq = e.Seq
		}
	}
	return h.apps[app], nil
}

// deletedKeys returns the keys that the cluster has deleted from an app, or from the app that now has
// its name.
func (h appHistory) deletedKeys(state *directory.State, app directory.App) []directory.DeletedKey {
	existing, _ := state.App(app.Name)
	all := slices.Concat(h.current.DeletedKeys, existing.DeletedKeys)
	for _, ended := range h.ended {
		if appmerge.Same(ended, app) {
			all = append(all, ended.DeletedKeys...)
		}
	}
	for _, d := range state.Deletions() { // these say which keys have leaked
		if d.App == app.Name && d.ID == app.ID {
			all = append(all, d.DeletedKeys...)
		}
	}
	return appmerge.NotIn(existing, all)
}

// exportHistory handles admin.ExportAppHistory. It also answers on a node that is cut off.
func (s *Service) exportHistory(ctx context.Context, _ relay.Peer, a admin.AppHistoryArgs) (admin.AppHistory, error) {
	ctx, cancel := context.WithTimeout(ctx, historyTimeout)
	defer cancel()
	h, err := s.history(ctx, a.App, true)
	state := s.cfg.Cluster.State()
	app, exists := state.App(a.App)
	if !exists && len(h.ended) > 0 {
		app = h.ended[len(h.ended)-1]
	}
	return admin.AppHistory{
		Revocations: state.Revocations(a.App), Homes: state.UserHomes(a.App), InboxHomes: state.HomesInInboxes(a.App),
		DeletedKeys: appendRecent(h.deletedKeys(state, app)), Suspensions: state.Suspensions(a.App), Pins: pinsOf(state, app),
		NameDeleted: len(h.ended) > 0 || state.LastDeletionOf(a.App) > 0, Complete: err == nil, SignInSalt: state.SignInSalt(a.App),
	}, nil
}
