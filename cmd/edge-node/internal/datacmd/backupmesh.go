package datacmd

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// backupMesh implements backup.Mesh.
type backupMesh struct {
	*client.Client        // connected as an operator
	homes          string // replace home regions that this cluster lacks

	region string          // the archive's region; "" = unspecified
	barred map[uint32]bool // groups whose rooms must not be stored in that region
}

func (a *app) backupMesh(ctx context.Context) (*backupMesh, error) {
	c, err := a.DialOperator(ctx)
	return &backupMesh{Client: c}, err
}

// copyTimeout limits one request. It allows for a leader election.
const copyTimeout = time.Minute

func within(ctx context.Context, ask func(context.Context) (*wire.Parts, error)) (*wire.Parts, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, copyTimeout, fmt.Errorf("no response within %v", copyTimeout))
	defer cancel()
	return ask(ctx)
}

// Copy implements backup.Mesh.
func (m *backupMesh) Copy(ctx context.Context, c *wire.Copy) (*wire.Parts, error) {
	if m.barred[c.Group] {
		return nil, backup.ErrBarred
	}
	return within(ctx, func(ctx context.Context) (*wire.Parts, error) { return m.Client.Copy(ctx, c) })
}

// Adopt implements backup.Mesh.
func (m *backupMesh) Adopt(ctx context.Context, p *wire.Parts) (*wire.Parts, error) {
	return within(ctx, func(ctx context.Context) (*wire.Parts, error) { return m.Client.Adopt(ctx, p) })
}

// Groups implements backup.Mesh. It includes unreachable groups, and notes those that must not
// be stored in the archive's region.
func (m *backupMesh) Groups(ctx context.Context) (ids []uint32, err error) {
	groups, err := cli.ListGroups(ctx, m.Client)
	if err != nil {
		return nil, err
	}
	m.barred = map[uint32]bool{}
	known, err := m.knowsRegion(ctx, groups)
	if err != nil {
		return nil, err
	}
	var apps []directory.App
	isRestricted := func(g admin.GroupInfo) bool { return len(g.Allow)+len(g.Forbid) > 0 }
	if m.region == "" && slices.ContainsFunc(groups, isRestricted) {
		if apps, err = m.Apps(ctx); err != nil {
			return nil, err
		}
	}
	for _, g := range groups {
		switch {
		case g.ID == 0:
		case cluster.OnlyForHomes(apps, directory.Class{Allow: g.Allow, Forbid: g.Forbid}):
			ids = append(ids, g.ID) // creating an app with homes must not stop the scheduled backups of all apps
		case m.region == "" && isRestricted(g) && isAbandoned(g, apps): // nor must deleting that app
		case m.region == "" && len(g.Allow)+len(g.Forbid) > 0:
			return nil, cli.Usagef("the rooms of group %d are restricted to certain regions%s: set --region to the archive's region", g.ID, cli.PolicyText("", g.Allow, g.Forbid))
		case !known && len(g.Allow)+len(g.Forbid) > 0, !(directory.Class{Allow: g.Allow, Forbid: g.Forbid}).Allows(m.region):
			m.barred[g.ID], ids = true, append(ids, g.ID)
		default:
			ids = append(ids, g.ID)
		}
	}
	if len(ids) == len(m.barred) {
		return nil, fmt.Errorf("no group allows its rooms to be stored in %s", m.region)
	}
	return ids, nil
}

// isAbandoned reports whether a restricted group has no rooms, and no rule that could give it any.
func isAbandoned(g admin.GroupInfo, apps []directory.App) bool {
	fills := func(r directory.Rule) bool { return slices.Equal(r.Allow, g.Allow) && slices.Equal(r.Forbid, g.Forbid) }
	hasRule := func(app directory.App) bool { return slices.ContainsFunc(app.Rules, fills) }
	return g.Leader != "" && g.Rooms == 0 && !slices.ContainsFunc(apps, hasRule)
}

// knowsRegion reports whether the archive's region is one of the cluster, and so is not mistyped. A closed
// region counts, although it has no groups.
func (m *backupMesh) knowsRegion(ctx context.Context, groups []admin.GroupInfo) (bool, error) {
	hasGroups := slices.ContainsFunc(groups, func(g admin.GroupInfo) bool { return g.Region == m.region })
	if hasGroups || m.region == "" {
		return hasGroups, nil
	}
	regions, err := admin.Regions.Call(ctx, m, admin.NoArgs{})
	if code := wire.Code(err); code == wire.CodeNotFound || code == wire.CodeForbidden { // an earlier release, or a site
		return false, nil
	}
	return slices.ContainsFunc(regions, func(r admin.RegionInfo) bool { return r.Region == m.region }), err
}

// Apps implements backup.Mesh.
func (m *backupMesh) Apps(ctx context.Context) ([]directory.App, error) {
	return cli.ListApps(ctx, m.Client)
}

// AdoptApp implements backup.Mesh.
func (m *backupMesh) AdoptApp(ctx context.Context, app directory.App) (present bool, err error) {
	info, err := admin.ImportApp.Call(ctx, m, admin.ImportAppArgs{ID: rand.Text(), App: app, Homes: m.homes})
	return info.Present, err
}

// Erased implements backup.Mesh.
func (m *backupMesh) Erased(ctx context.Context, app string) (room.Erased, error) {
	users := room.Erased{}
	for after := uint64(0); ; {
		page, err := admin.Erasures.Call(ctx, m, admin.ErasuresArgs{App: app, After: after})
		if err != nil {
			return nil, err
		}
		if len(page) == 0 {
			return users, nil
		}
		for _, u := range page {
			u.Note(users)
			after = u.Seq
		}
	}
}
