package keyring

import (
	"cmp"
	"maps"
	"slices"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

const (
	// MaxSecrets limits the secrets that a node keeps for decrypting, besides the initial one.
	MaxSecrets = 256
	// maxSiteSecrets limits the secrets in a site's share. A site also keeps those that it got earlier.
	maxSiteSecrets = 8
)

// Complete reports whether the node has all keys that its state calls for.
func (r *Ring) Complete() bool {
	c, state := r.content.Load(), r.directory()
	site, _ := state.Site(c.Site)
	for _, id := range []string{c.State.Current, cmp.Or(c.State.Next, c.State.Current)} {
		s, ok := r.find(c, id)
		for _, name := range site.Apps {
			app, _ := state.App(name)
			ok = ok && s.Apps[name].Sign != nil && s.Apps[name].AppID == app.ID
		}
		if !ok {
			return false
		}
	}
	return true
}

// Share returns the keys that the nodes of a region may have.
func (r *Ring) Share(region string) (peerop.Keys, error) {
	c, state := r.content.Load(), r.directory()
	site, isSite := state.Site(region)
	switch {
	case site.Removed != 0, c.Site != "" && c.Site != region:
		return peerop.Keys{}, wire.Errorf(wire.CodeForbidden, "this node has no keys for region %q", region)
	case !isSite:
		return c.Keys, nil
	case c.State.Current == directory.InitialSecret:
		return peerop.Keys{}, wire.Errorf(wire.CodeUnavailable, "the keys for site %q are not ready; retry later", region)
	}
	share := peerop.Keys{Site: region, ObjectNames: r.ObjectNames()}
	for _, s := range c.newest(maxSiteSecrets) {
		if c.Site == "" {
			apps := map[string]peerop.AppKeys{}
			for _, name := range site.Apps {
				app, _ := state.App(name)
				keys := peerop.AppKeys{AppID: app.ID, Sign: derive(s.Value, "app signatures", name, app.ID), Store: c.storeKey(s, name)}
				if own := derive(s.Value, "limited site", site.Name, string(site.Secret)); site.Limited {
					keys.Avatars = avatarKey(keys.Sign)
					keys.Sign, keys.Store = derive(own, "app signatures", name, app.ID), derive(own, "app store of", name)
				}
				apps[name] = keys
			}
			s = peerop.Secret{ID: s.ID, Version: s.Version, Value: derive(s.Value, "site", site.Name, string(site.Secret)), Guests: guestKey(s), Apps: apps}
		}
		share.Secrets = append(share.Secrets, s)
	}
	return share, nil
}

// newest returns the last n secrets, and the current one if it is older.
func (c *content) newest(n int) (secrets []peerop.Secret) {
	for i, s := range c.Secrets {
		if i >= len(c.Secrets)-n || s.ID == c.State.Current {
			secrets = append(secrets, s)
		}
	}
	return secrets
}

// Enroll returns what a new node of a region stores: the content of gossip_key and, after the first
// rotation, a file for [Install].
func (r *Ring) Enroll(region string) (secret, file []byte, err error) {
	c := r.content.Load()
	share, err := r.Share(region)
	if err != nil {
		return nil, nil, err
	}
	secret = r.initial
	if site, ok := r.directory().Site(region); ok && c.Site == "" {
		secret = site.Secret
	}
	if c.State.Version > 0 {
		file = encode(secret, &content{share, c.State})
	}
	return secret, file, nil
}

// Add stores more keys, and uses them once they are durable.
func (r *Ring) Add(keys peerop.Keys) error {
	if len(keys.Secrets) == 0 {
		return nil // a site node that has lost its file does not know the key for object names either
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	next := *r.content.Load()
	if next.Secrets = slices.Clone(next.Secrets); keys.Site != "" {
		next.Site, next.ObjectNames = keys.Site, keys.ObjectNames
	}
	for _, s := range keys.Secrets {
		if i := next.index(s.ID); i < 0 {
			next.Secrets = append(next.Secrets, s)
		} else if len(s.Apps) > 0 {
			apps := map[string]peerop.AppKeys{}
			maps.Copy(apps, next.Secrets[i].Apps)
			maps.Copy(apps, s.Apps)
			next.Secrets[i].Apps = apps
		}
	}
	slices.SortFunc(next.Secrets, func(a, b peerop.Secret) int {
		return cmp.Or(cmp.Compare(a.Version, b.Version), cmp.Compare(a.ID, b.ID))
	})
	next.Secrets = next.newest(MaxSecrets)
	if r.holds(&next) {
		return nil
	}
	err := r.save(&next)
	if err == nil {
		r.publish(&next)
	}
	return err
}

// Follow adopts the directory's state unless it is older, and drops a site's keys of deleted apps.
// The change takes effect even if it cannot be saved.
func (r *Ring) Follow() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	next, state := *r.content.Load(), r.directory()
	if state.Secret().Version >= next.State.Version {
		next.State = state.Secret()
	}
	if site, _ := state.Site(next.Site); len(site.DeletedApps) > 0 {
		next.Secrets = slices.Clone(next.Secrets)
		for i := range next.Secrets {
			apps := maps.Clone(next.Secrets[i].Apps)
			maps.DeleteFunc(apps, func(app string, _ peerop.AppKeys) bool {
				return slices.Contains(site.DeletedApps, app) && !site.HasApp(app)
			})
			next.Secrets[i].Apps = apps
		}
	}
	if r.holds(&next) {
		return nil
	}
	r.publish(&next)
	return r.save(&next)
}
