package webhook

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/sendcheck"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// hooksJSON limits the size of an app's hooks as JSON, where one character can take
// six bytes. An app that does not fit into one response would break every backup.
const hooksJSON = 24 << 10

// list handles admin.Hooks.
func (s *Service) list(ctx context.Context, _ relay.Peer, a admin.AppArgs) ([]admin.HookInfo, error) {
	app, ok := s.cfg.Cluster.State().App(a.App)
	if !ok {
		return nil, cluster.NoApp(a.App)
	}
	stats := query.Gather(ctx, s.cfg.Registry, peerop.HookStats, peerop.HookStatsArgs{App: a.App})
	infos := []admin.HookInfo{}
	for _, h := range app.Hooks {
		h.Secrets = nil
		info := admin.HookInfo{Hook: h}
		if h.Kind == directory.Filter {
			s.cfg.Filters.Describe(a.App, &info)
		}
		for _, stat := range stats {
			if stat.Hook == h.Name {
				info.Rooms += stat.Rooms
				info.Failure = max(info.Failure, stat.Failure)
			}
		}
		if h.Disabled {
			info.Failure = disabledNotice
		}
		infos = append(infos, info)
	}
	return infos, nil
}

// localStats handles peerop.HookStats.
func (s *Service) localStats(_ context.Context, _ relay.Peer, a peerop.HookStatsArgs) ([]peerop.HookStat, error) {
	stats := []peerop.HookStat{}
	for _, stat := range s.dispatcher.Stats(a.App) {
		stats = append(stats, peerop.HookStat{Hook: stat.Hook, Rooms: stat.Rooms, Failure: stat.Failure})
	}
	return stats, nil
}

// update stores the hook that build returns, and lists the app's hooks.
func (s *Service) update(ctx context.Context, p relay.Peer, id, appName string, build func(directory.App) (directory.Hook, error)) ([]admin.HookInfo, error) {
	app, ok := s.cfg.Cluster.State().App(appName)
	if !ok {
		return nil, cluster.NoApp(appName)
	}
	h, err := build(app)
	if err != nil {
		return nil, err
	}
	change := directory.Change{PutHook: directory.AppHook{App: appName, Hook: h}}
	if err := s.cfg.Directory.Change(ctx, id, query.CallerName(p), change); err != nil {
		return nil, err
	}
	if err := s.cfg.Filters.DeleteUnusedList(ctx, appName, h.Name); err != nil {
		return nil, err
	}
	return s.list(ctx, p, admin.AppArgs{App: appName})
}

// put adds or replaces a hook.
func (s *Service) put(ctx context.Context, p relay.Peer, a admin.PutHookArgs) ([]admin.HookInfo, error) {
	return s.update(ctx, p, a.ID, a.App, func(app directory.App) (directory.Hook, error) {
		if a.Hook.Kind == directory.Filter {
			return s.cfg.Filters.Place(ctx, app, a.Hook, s.tryHook)
		}
		h, err := prepareHook(app, a.Hook, s.cfg.Cluster.Now())
		if err == nil && h.URL != "" && !p.Grants(grant.Read, "") {
			err = wire.Errorf(wire.CodeForbidden, "setting a hook with a URL also requires the read scope, because the hook receives messages")
		}
		if err == nil {
			err = s.admitCheck(app, h)
		}
		return h, err
	})
}

// admitCheck returns why an app cannot have a pre-send hook.
func (s *Service) admitCheck(app directory.App, h directory.Hook) error {
	check, ok := sendcheck.OfHook(h)
	if !ok {
		return nil
	}
	if err := check.Validate(); err != nil {
		return err
	}
	if check.Open || check.OpenAtSites {
		return s.cfg.Cluster.Require(directory.LevelRelease08, "a pre-send hook that fails open")
	}
	stored, _ := app.Hook(h.Name)
	if old, ok := sendcheck.OfHook(stored); ok {
		return check.Admit(s.cfg.Cluster.State(), app.Name, &old)
	}
	return check.Admit(s.cfg.Cluster.State(), app.Name, nil)
}

// prepareHook validates a hook for an app. A webhook receives the events from the
// time when it was first added.
func prepareHook(app directory.App, h directory.Hook, now time.Time) (directory.Hook, error) {
	for _, kind := range h.Events {
		if !slices.Contains(hook.Kinds(), kind) {
			return h, wire.Errorf(wire.CodeBadRequest, "invalid event kind %.40q: must be one of %s", kind, strings.Join(hook.Kinds(), ", "))
		}
	}
	if h.URL != "" {
		if err := hook.ValidateURL(h.URL); err != nil {
			return h, wire.Errorf(wire.CodeBadRequest, "hook %q: %v", h.Name, err)
		}
	}
	h.Disabled = false
	if h.Kind == directory.BeforeSend {
		h.WithinMs = cmp.Or(h.WithinMs, admin.DefaultHookWithinMs)
	}
	if h.Kind == directory.Webhook {
		old, _ := app.Hook(h.Name)
		h.Since = cmp.Or(old.Since, now.UnixMilli())
	}
	others := slices.DeleteFunc(slices.Clone(app.Hooks), func(other directory.Hook) bool { return other.Name == h.Name })
	if encoded, _ := json.Marshal(append(others, h)); len(encoded) > hooksJSON {
		return h, wire.Errorf(wire.CodeTooMany, "the hooks of app %q use %d bytes as JSON, the limit is %d", app.Name, len(encoded), hooksJSON)
	}
	return h, nil
}

// delete handles admin.DeleteHook. The directory deletes a hook that has only a name.
func (s *Service) delete(ctx context.Context, p relay.Peer, a admin.DeleteHookArgs) ([]admin.HookInfo, error) {
	return s.update(ctx, p, a.ID, a.App, func(app directory.App) (directory.Hook, error) {
		if h, ok := app.Hook(a.Name); ok && (h.Kind == directory.Filter) != a.Filter {
			return directory.Hook{}, wire.Errorf(wire.CodeNotFound, "cannot delete %q of app %q with this command: it is a %s", a.Name, a.App, h.Kind)
		}
		return directory.Hook{Name: a.Name}, nil
	})
}

// rotateSecret handles admin.RotateHookSecret.
func (s *Service) rotateSecret(ctx context.Context, p relay.Peer, a admin.RotateHookSecretArgs) ([]admin.HookInfo, error) {
	return s.update(ctx, p, a.ID, a.App, func(app directory.App) (directory.Hook, error) { return rotated(app, a.Name, a.Secret) })
}

// rotated returns the change that puts a secret before a hook's current one or,
// without a secret, keeps only the current one.
func rotated(app directory.App, name, secret string) (directory.Hook, error) {
	h, ok := app.Hook(name)
	if !ok || len(h.Secrets) == 0 {
		return directory.Hook{}, wire.Errorf(wire.CodeNotFound, "app %q has no hook %q with a secret", app.Name, name)
	}
	next, err := base64.StdEncoding.DecodeString(secret)
	if err != nil {
		return directory.Hook{}, wire.Errorf(wire.CodeBadRequest, "the secret is not valid base64")
	}
	if len(next) == 0 {
		return directory.Hook{Name: name, Secrets: h.Secrets[:1]}, nil
	}
	return directory.Hook{Name: name, Secrets: [][]byte{next, h.Secrets[0]}}, nil
}

// test handles admin.TestHook.
func (s *Service) test(ctx context.Context, _ relay.Peer, a admin.TestHookArgs) (admin.HookTest, error) {
	h, err := s.endpoint(a.App, a.Name)
	if err != nil {
		return admin.HookTest{}, err
	}
	start := time.Now()
	err = s.caller.Test(ctx, h, a.App)
	result := admin.HookTest{Node: s.cfg.Cluster.Node, Ms: time.Since(start).Milliseconds()}
	if err != nil {
		result.Failure = err.Error()
	}
	return result, nil
}

// endpoint returns a hook that has a URL.
func (s *Service) endpoint(appName, name string) (directory.Hook, error) {
	app, _ := s.cfg.Cluster.State().App(appName)
	h, ok := app.Hook(name)
	if !ok || h.URL == "" {
		return h, wire.Errorf(wire.CodeNotFound, "app %q has no webhook %q", appName, name)
	}
	return h, nil
}

// tryHook returns the error with which a hook would be refused now.
func (s *Service) tryHook(app directory.App, h directory.Hook) error {
	_, err := prepareHook(app, h, s.cfg.Cluster.Now())
	if err != nil {
		return err
	}
	if _, err = s.cfg.Cluster.State().Apply(directory.Change{PutHook: directory.AppHook{App: app.Name, Hook: h}}); err != nil {
		return cluster.WireError(err)
	}
	return nil
}
