package email

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// testTimeout limits a test mail, so that its error arrives before the command gives up.
const testTimeout = 10 * time.Second

// list handles admin.Email.
func (s *Service) list(ctx context.Context, _ relay.Peer, a admin.EmailArgs) ([]admin.EmailRelay, error) {
	if err := s.checkApp(a.App); err != nil {
		return nil, err
	}
	v, err := s.viewOf(ctx, a.App)
	if err != nil {
		return nil, err
	}
	relays := []admin.EmailRelay{}
	for _, site := range slices.Sorted(maps.Keys(v.relays)) {
		relays = append(relays, s.describe(a.App, site, v.relays[site].storedRelay))
	}
	return relays, nil
}

func (s *Service) describe(app, site string, r storedRelay) admin.EmailRelay {
	info := admin.EmailRelay{EmailSettings: r.EmailSettings, Site: site, Revoked: s.isRevoked(app, r)}
	info.Password, info.RefreshToken = "", ""
	if info.CA != "" { // many of them would not fit into one answer
		info.CA = "custom"
	}
	return info
}

// put handles admin.PutEmail. It tests first, so that a mistake does not replace a relay that works.
func (s *Service) put(ctx context.Context, p relay.Peer, a admin.PutEmailArgs) (none admin.EmailRelay, _ error) {
	stamp := s.cfg.Access.Stamp(a.App, "", p.Signer)
	if err := cmp.Or(s.checkWrite(a.App), prepare(&a.Settings)); err != nil {
		return none, err
	}
	if app, _ := s.cfg.Cluster.State().App(a.App); !app.Takes(a.Settings.URL) {
		return none, wire.Errorf(wire.CodeConflict, "app %q does not accept the origin %s: add it with `%s`",
			a.App, a.Settings.URL, shellcmd.Format("edge-node apps set %s --origins", a.App))
	}
	node, err := s.nodeOf(a.App, a.Site)
	if err != nil {
		return none, err
	}
	if _, err := query.Call(ctx, s.cfg.Registry, node, peerop.TryRelay, a); err != nil {
		return none, testFailed(err, "the test mail failed, so nothing was stored")
	}
	r := storedRelay{EmailSettings: a.Settings, Stamp: stamp}
	return s.describe(a.App, a.Site, r), s.stored.Update(ctx, a.App, func(d *document) error {
		if d.setRelay(a.Site, r); len(d.Relays) > maxRelays {
			return wire.Errorf(wire.CodeTooMany, "app %q has %d relays, which is the limit", a.App, maxRelays)
		}
		s.renewKeys(a.App, d)
		return nil
	})
}

// try handles peerop.TryRelay.
func (s *Service) try(ctx context.Context, _ relay.Peer, a admin.PutEmailArgs) (none struct{}, _ error) {
	m := testMail(a.App, a.To)
	if err := cmp.Or(prepare(&a.Settings), clean(&m)); err != nil {
		return none, err
	}
	ctx, cancel := context.WithTimeout(ctx, testTimeout)
	defer cancel()
	if f := s.deliver(ctx, a.App, newRelay(a.Site, storedRelay{EmailSettings: a.Settings}), &m); f != nil {
		return none, f.wireError()
	}
	return none, nil
}

// test handles admin.TestEmail.
func (s *Service) test(ctx context.Context, _ relay.Peer, a admin.TestEmailArgs) (none struct{}, _ error) {
	node, err := s.nodeOf(a.App, a.Site)
	if err != nil {
		return none, err
	}
	ctx, cancel := context.WithTimeout(ctx, testTimeout)
	defer cancel()
	args := peerop.SendMailArgs{App: a.App, Mail: testMail(a.App, a.To)}
	if _, err := query.Call(ctx, s.cfg.Registry, node, peerop.SendMail, args); err != nil {
		return none, testFailed(err, "the test mail failed")
	}
	return none, nil
}

func testMail(app, to string) Message {
	text := fmt.Sprintf("This is a test mail from the Starling app %s. Its relay works.\n", Line(app))
	return Message{To: to, Subject: "Starling test mail", Text: text}
}

// testFailed makes an outage final, because a client would repeat the test instead of showing its cause.
func testFailed(err error, what string) error {
	e := wire.AsError(err)
	if Permanent(err) {
		return wire.Errorf(e.Code, "%s: %s", what, e.Message)
	}
	return wire.Errorf(wire.CodeConflict, "%s: %s", what, e.Message)
}

// nodeOf returns a node that sends an app's mails at a site, or this node for "".
func (s *Service) nodeOf(app, name string) (string, error) {
	c := s.cfg.Cluster
	if name == "" {
		return c.Node, s.checkApp(app)
	}
	switch site, exists := c.State().Site(name); {
	case !exists || site.Removed != 0 || !site.HasApp(app):
		return "", wire.Errorf(wire.CodeNotFound, "app %q has no site %.100q", app, name)
	case site.Limited:
		return "", wire.Errorf(wire.CodeForbidden, "the limited site %q sends no email: it gets no secrets of the app", name)
	}
	for _, node := range c.State().SiteNodes(name) {
		if node.ID == c.Node || c.Reachable(node.ID) {
			return node.ID, nil
		}
	}
	return "", wire.Errorf(wire.CodeConflict, "site %q is offline, and cannot send a test mail", name)
}

// delete handles admin.DeleteEmail.
func (s *Service) delete(ctx context.Context, _ relay.Peer, a admin.DeleteEmailArgs) (none struct{}, _ error) {
	if err := s.checkWrite(a.App); err != nil {
		return none, err
	}
	return none, s.stored.Update(ctx, a.App, func(d *document) error {
		if _, exists := d.Relays[a.Site]; !exists {
			return wire.Errorf(wire.CodeNotFound, "app %q has no such relay: see `%s`",
				a.App, shellcmd.Format("edge-node email show --app %s", a.App))
		}
		delete(d.Relays, a.Site)
		return nil
	})
}

func (s *Service) checkWrite(app string) error {
	if s.cfg.Cluster.AtSite() {
		return wire.Errorf(wire.CodeForbidden, "a site cannot change the email settings: use an ordinary node")
	}
	return cmp.Or(s.checkApp(app), s.cfg.Cluster.Require(directory.LevelRelease07, "email"))
}
