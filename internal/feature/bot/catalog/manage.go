package catalog

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

func findBot(bots []admin.Bot, name string) (int, bool) {
	return slices.BinarySearchFunc(bots, name, func(b admin.Bot, name string) int { return strings.Compare(b.Name, name) })
}

func noBot(app, name string) error {
	return wire.Errorf(wire.CodeNotFound, "app %q has no bot %.80q", app, name)
}

// current returns the effective bots of an app.
func (s *Service) current(ctx context.Context, app string) ([]admin.Bot, error) {
	if _, ok := s.cfg.Cluster.State().App(app); !ok {
		return nil, cluster.NoApp(app)
	}
	if err := s.Ready(ctx, app); err != nil {
		return nil, err
	}
	return s.Bots(app), nil
}

// bot returns one effective bot.
func (s *Service) bot(ctx context.Context, app, name string) (admin.Bot, error) {
	bots, err := s.current(ctx, app)
	if err != nil {
		return admin.Bot{}, err
	}
	i, ok := findBot(bots, normalName(name))
	if !ok {
		return admin.Bot{}, noBot(app, name)
	}
	return bots[i], nil
}

// list handles admin.Bots.
func (s *Service) list(ctx context.Context, _ relay.Peer, a admin.BotsArgs) (admin.BotPage, error) {
	bots, err := s.current(ctx, a.App)
	infos := []admin.BotInfo{}
	for _, b := range bots {
		if b.Name > a.After {
			infos = append(infos, describe(b))
		}
	}
	page := query.Fit(infos)
	return admin.BotPage{Bots: page, More: len(page) < len(infos)}, err
}

// show handles admin.ShowBot.
func (s *Service) show(ctx context.Context, _ relay.Peer, a admin.BotArgs) (admin.BotInfo, error) {
	b, err := s.bot(ctx, a.App, a.Name)
	return describe(b), err
}

// budget handles admin.ShowBotBudget.
func (s *Service) budget(ctx context.Context, _ relay.Peer, a admin.BotArgs) (admin.BotBudget, error) {
	b, err := s.bot(ctx, a.App, a.Name)
	if err != nil {
		return admin.BotBudget{}, err
	}
	return s.inspector.Budget(ctx, a.App, b)
}

// put handles admin.PutBot.
func (s *Service) put(ctx context.Context, p relay.Peer, a admin.PutBotArgs) (admin.BotInfo, error) {
	b := normalize(a.Bot)
	if err := s.checkPut(p, a.App, b); err != nil {
		return admin.BotInfo{}, err
	}
	if !a.TakeOver {
		if err := s.checkUnused(ctx, a.App, b.Name); err != nil {
			return admin.BotInfo{}, err
		}
	}
	unreachable, err := s.checkURLs(ctx, a.App, b)
	if err != nil {
		return admin.BotInfo{}, err
	}
	var info admin.BotInfo
	err = s.update(ctx, a.App, func(bots []admin.Bot) ([]admin.Bot, error) {
		next, dropped := b, []string(nil)
		i, exists := findBot(bots, b.Name)
		switch {
		case !exists && len(bots) >= MaxBots:
			return nil, wire.Errorf(wire.CodeTooMany, "app %q already has %d bots, which is the limit", a.App, MaxBots)
		case !exists:
			bots = slices.Insert(bots, i, b)
		case !a.ClearKeys:
			next, dropped = keepSecrets(b, bots[i])
		}
		next, generated := withToolSecrets(next)
		if err := validate(next); err != nil { // with the stored headers
			return nil, err
		}
		bots[i], info = next, describe(effective(next))
		for tool, secret := range generated {
			info.Tools[tool].Secret = secret
		}
		info.Warnings = append(dropped, unreachable...)
		return bots, nil
	})
	return info, err
}

func (s *Service) checkPut(p relay.Peer, app string, b admin.Bot) error {
	if _, ok := s.cfg.Cluster.State().App(app); !ok {
		return cluster.NoApp(app)
	}
	if app == directory.SystemApp {
		return wire.Errorf(wire.CodeBadRequest, "the system app %q cannot have bots", app)
	}
	if !p.Grants(grant.Read, "") || !p.Grants(grant.Send, "") {
		return wire.Errorf(wire.CodeForbidden, "putting a bot also requires the read and send scopes, because the bot reads and sends messages")
	}
	if err := s.cfg.Cluster.Require(directory.LevelConsumers, "a bot"); err != nil {
		return err
	}
	if err := validate(b); err != nil {
		return err
	}
	if b.Extended() {
		if err := s.cfg.Cluster.Require(directory.LevelLifecycle, "a bot with auto_context, request or allow"); err != nil {
			return err
		}
	}
	if len(b.Regions) > 0 && !slices.ContainsFunc(b.Regions, s.cfg.Cluster.HasNodesIn) {
		return wire.Errorf(wire.CodeBadRequest, "bot %q: the cluster has no node in the regions %q", b.Name, b.Regions)
	}
	return nil
}

// delete handles admin.DeleteBot.
func (s *Service) delete(ctx context.Context, _ relay.Peer, a admin.BotArgs) (info admin.BotInfo, err error) {
	if _, ok := s.cfg.Cluster.State().App(a.App); !ok {
		return info, cluster.NoApp(a.App)
	}
	err = s.updateDocument(ctx, a.App, func(d *document) (err error) {
		info, err = s.remove(d, a.App, normalName(a.Name), a.Release)
		return err
	})
	return info, err
}

// update stores the bots that change derives from the newest ones, and waits until
// the reachable nodes have them. change may be called more than once.
func (s *Service) update(ctx context.Context, app string, change func([]admin.Bot) ([]admin.Bot, error)) error {
	return s.updateDocument(ctx, app, func(d *document) (err error) {
		d.Bots, err = change(d.Bots)
		return err
	})
}

// updateDocument is update for a change that also concerns the former bots.
func (s *Service) updateDocument(ctx context.Context, app string, change func(*document) error) error {
	err := s.stored.Update(ctx, app, func(d *document) error {
		if err := change(d); err != nil {
			return err
		}
		bots, created := d.Bots, map[string]int64{}
		for _, b := range bots {
			created[b.Name] = cmp.Or(d.Created[b.Name], s.cfg.Cluster.Now().UnixMilli())
		}
		*d = document{Format: format, Bots: bots, Created: created, Former: d.Former}
		if slices.ContainsFunc(bots, admin.Bot.Extended) {
			d.Format = extendedFormat
		}
		return nil
	})
	if err == nil {
		query.Gather(ctx, s.cfg.Registry, peerop.BotsChanged, peerop.BotsChangedArgs{App: app})
	}
	return err
}
