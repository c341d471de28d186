package site

import (
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/wire"
)

// storedSecrets lists the documents of an app's store that hold credentials.
var storedSecrets = []struct{ document, what, command string }{
	{"bots", "the API keys, headers and tool secrets of its bots", "edge-node bots put"},
	{"calls/turn-secret", "the secret of its TURN server", "edge-node apps set --turn-secret-file"},
	{"email/settings", "the passwords of its email relays, which are now off", "edge-node email setup"},
	{"functions", "the secrets of its functions", "edge-node functions secrets set"},
	{"push", "its push credentials", "edge-node push setup"},
	{appstore.LoginSettings, "the client secret and refresh tokens of its single sign-on, which is now off", "edge-node sso put"},
}

// exposures lists what the thief of a site has: first the secrets to replace, then the data.
func (s *Service) exposures(state *directory.State, site directory.Site) []admin.Exposure {
	var secrets, data []admin.Exposure
	for _, name := range site.Apps {
		app, _ := state.App(name)
		data = append(data, admin.Exposure{App: name, What: "the rooms, inboxes and files at the site, and the other rooms and files that were read there"})
		if site.Limited {
			secrets = append(secrets, s.contentKeysOf(app)...)
			secrets = append(secrets, signInsOf(app, "the devices of the site's users")...)
			data = append(data, admin.Exposure{App: name, What: "its settings and profiles, and whatever the site's users could read"})
			continue
		}
		secrets = append(secrets, s.secretsOf(app)...)
		secrets = append(secrets, signInsOf(app, "all of the app's devices")...)
		data = append(data, admin.Exposure{App: name, What: "its settings, profiles, bots, functions and knowledge bases"})
	}
	for _, name := range site.DeletedApps {
		data = append(data, admin.Exposure{App: name, What: "the data and secrets of this deleted app, unless the site was online after the deletion"})
	}
	if site.Limited {
		secrets = append(secrets, admin.Exposure{What: "the keys of guests' IDs and of its apps' avatar links", Action: "edge-node secret rotate"})
	} else {
		secrets = append(secrets, admin.Exposure{What: "the keys that sign its apps' download links and resume tokens, and encrypt their settings", Action: "edge-node secret rotate"})
	}
	return slices.Concat(secrets, []admin.Exposure{
		{What: "the key of the site's web certificate", Action: "revoke the certificate, or remove the site's local CA from all devices"},
	}, data, []admin.Exposure{{What: "the names and addresses of the cluster's nodes"}})
}

func signInsOf(app directory.App, ended string) []admin.Exposure {
	if !app.ChatPage {
		return nil
	}
	return []admin.Exposure{{
		App: app.Name, What: "the right to invite users, so " + ended + " are signed out",
		Action: shellcmd.Format("edge-node apps invite %s USER...", app.Name),
	}}
}

func (s *Service) contentKeysOf(app directory.App) []admin.Exposure {
	if !app.Sealed && !slices.Contains(s.cfg.Keys.Ring().Apps(), app.Name) {
		return nil
	}
	return []admin.Exposure{{
		App: app.Name, What: "its content keys, if you gave them to the site",
		Action: shellcmd.Format("edge-node apps content-key %s", app.Name),
	}}
}

func (s *Service) secretsOf(app directory.App) (list []admin.Exposure) {
	add := func(what, action string) {
		list = append(list, admin.Exposure{App: app.Name, What: what, Action: action})
	}
	for _, k := range app.Keys {
		add("key "+k.ID+", which still signs valid tokens", "give your backend a new key, then: "+
			shellcmd.Format("edge-node apps keys delete %s %s --leaked", app.Name, k.ID))
	}
	for _, h := range app.Hooks {
		if len(h.Secrets) > 0 {
			add("the secret of hook "+h.Name, shellcmd.Format("edge-node webhooks secret %s %s", app.Name, h.Name))
		}
	}
	for _, stored := range storedSecrets {
		if _, err := s.cfg.Store.Stat(app.Name, stored.document); wire.Code(err) != wire.CodeNotFound { // if in doubt, list it
			add(stored.what, "revoke them where they were issued, then set new ones with "+stored.command)
		}
	}
	list = append(list, s.contentKeysOf(app)...)
	add("the right to change its hooks, settings, bots and functions until now", "check them for changes that you did not make")
	return list
}
