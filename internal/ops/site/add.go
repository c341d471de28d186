package site

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/core/residency"
	"github.com/starling-im/starling/internal/core/sendcheck"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const (
	defaultTokenSeconds = 24 * 60 * 60
	maxTokenSeconds     = 7 * defaultTokenSeconds
	secretBytes         = 32
)

// reservedNames are the prefixes of room IDs that the rule of a site must not capture.
var reservedNames = []string{"dm", "inbox", directory.SystemApp}

// add handles admin.AddSite. After a failure, repeating it completes the site.
func (s *Service) add(ctx context.Context, p relay.Peer, a admin.AddSiteArgs) (added admin.AddedSite, err error) {
	if err := checkAddArgs(a); err != nil {
		return added, err
	}
	state, err := s.current(ctx)
	if err != nil {
		return added, err
	}
	if err := s.cfg.Cluster.Require(directory.LevelDerivedLists, "a limited site"); err != nil && a.Options.Limited {
		return added, err
	}
	if err := checkResidency(state, a); err != nil {
		return added, err
	}
	if err := s.admitChecks(ctx, p, state, a); err != nil {
		return added, err
	}
	if err := s.put(ctx, p, state, a); err != nil {
		return added, err
	}
	for _, app := range a.Apps {
		if on := (directory.AppSettings{App: app, Settings: directory.Settings{ChatPage: true}}); a.Options.ChatPage {
			if err := s.change(ctx, p, directory.Change{SetApp: on}); err != nil {
				return added, err
			}
		}
	}
	added.Tokens = []admin.TokenInfo{}
	for range cmp.Or(a.Options.Nodes, 1) - len(state.SiteNodes(a.Site)) {
		// Every node is a signer, so that it can renew its certificate offline.
		token, err := admin.CreateJoinToken.Call(ctx, s.cfg.Registry.As(p), admin.CreateJoinTokenArgs{
			ID: rand.Text(), Region: a.Site, Seconds: cmp.Or(a.Options.TokenSeconds, defaultTokenSeconds), Signer: true,
		})
		if err != nil {
			return added, err
		}
		added.Tokens = append(added.Tokens, token)
	}
	added.Site = s.describeOne(ctx, a.Site)
	return added, nil
}

func checkAddArgs(a admin.AddSiteArgs) error {
	switch o, err := a.Options, identity.CheckName("site", a.Site); {
	case err != nil:
		return wire.Errorf(wire.CodeBadRequest, "%v", err)
	case slices.Contains(reservedNames, a.Site):
		return wire.Errorf(wire.CodeBadRequest, "invalid site name %q: room IDs that start with %[1]s/ are reserved", a.Site)
	case cmp.Or(o.Nodes, 1) != 1 && o.Nodes != directory.MaxSiteNodes:
		return wire.Errorf(wire.CodeBadRequest, "invalid node count %d: a site has 1 node or %d", o.Nodes, directory.MaxSiteNodes)
	case o.TokenSeconds < 0 || o.TokenSeconds > maxTokenSeconds:
		return wire.Errorf(wire.CodeBadRequest, "invalid token lifetime of %d seconds: must be between one second and one week", o.TokenSeconds)
	}
	return nil
}

// admitChecks returns an error if the site would bypass a pre-send check of an app that it does not have yet.
func (s *Service) admitChecks(ctx context.Context, p relay.Peer, state *directory.State, a admin.AddSiteArgs) error {
	was, exists := state.Site(a.Site)
	site := directory.Site{Name: a.Site, Limited: a.Options.Limited || was.Limited}
	for _, name := range a.Apps {
		if exists && was.Removed == 0 && was.HasApp(name) {
			continue
		}
		app, _ := state.App(name)
		var functions []admin.FunctionInfo
		if app.BeforeSendFunctions != "" {
			var err error
			if functions, err = admin.AllFunctions(ctx, s.cfg.Registry.As(p), name); err != nil {
				return err
			}
		}
		for _, check := range sendcheck.All(app.Hooks, functions) {
			if check.BypassedAt(site) {
				return check.Refusal(name, site)
			}
		}
	}
	return nil
}

// checkResidency refuses to give a site an app whose residency rule the site's own rule would override.
func checkResidency(state *directory.State, a admin.AddSiteArgs) error {
	was, _ := state.Site(a.Site)
	for _, app := range a.Apps {
		if a.Options.Exception || was.HasApp(app) {
			continue
		}
		rules := residency.RulesOf(state, app)
		if c := residency.CheckRules(residency.WithSite(rules, directory.Site{Name: a.Site}), rules); c != nil {
			return wire.Errorf(wire.CodeConflict, "the rooms %s/* would be stored at the site and in any region, "+
				"against the residency rule %q of app %s: accept that with --exception",
				a.Site, c.Overridden.Pattern, app)
		}
	}
	return nil
}

// put writes the site's record. If the site gets a new signer, this node keeps it.
func (s *Service) put(ctx context.Context, p relay.Peer, state *directory.State, a admin.AddSiteArgs) error {
	was, exists := state.Site(a.Site)
	o, complete := a.Options, len(state.SiteNodes(a.Site)) >= cmp.Or(a.Options.Nodes, 1)
	switch {
	case removing(state, was):
		return wire.Errorf(wire.CodeConflict, "site %q is being removed: finish that with %s", a.Site,
			shellcmd.Format("edge-node sites remove %s", a.Site))
	case len(unrecovered(state, was)) > 0:
		return wire.Errorf(wire.CodeConflict, "the rooms of the removed site %q are not recovered: run %s", a.Site,
			shellcmd.Format("edge-node sites recover %s", a.Site))
	case exists && o.Groups != 0 && o.Groups != was.Groups:
		return wire.Errorf(wire.CodeConflict, "site %q was added with a group count of %d: use edge-node groups add for more", a.Site, was.Groups)
	case o.SignerKey == "" && (!exists || was.Removed != 0):
		return wire.Errorf(wire.CodeBadRequest, "site %q needs a new signer, which the root CA issues", a.Site)
	}
	site := directory.Site{Name: a.Site, Apps: a.Apps, Limited: o.Limited, Groups: cmp.Or(o.Groups, 1), Secret: make([]byte, secretBytes), Added: s.cfg.Cluster.Now().UnixMilli()}
	_, _ = rand.Read(site.Secret) // never fails
	if complete || o.SignerKey == "" {
		return s.change(ctx, p, directory.Change{PutSite: site})
	}
	signer, err := identity.Load([]byte(o.SignerChain), []byte(o.SignerKey))
	if err != nil {
		return wire.Errorf(wire.CodeBadRequest, "invalid signer: %v", err)
	}
	if site.Signer, err = s.cfg.PKI.CheckSiteSigner(ctx, a.Site, signer); err != nil {
		return err
	}
	if err := s.change(ctx, p, directory.Change{PutSite: site}); err != nil {
		return err
	}
	return s.cfg.PKI.AddAuthority(ctx, signer)
}
