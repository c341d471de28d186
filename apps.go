package starling

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// What backups have of the directory: apps with their keys, homes and rules, but not the
// mesh's own.
const (
	queryApps     = "apps.copy"  // [AFTER]: the apps after this one, as package directory has them
	queryAppAdopt = "apps.adopt" // ID APP [REGION,REGION…]: APP is one of those, the regions replace homes that are not here
)

var appQueries = map[string]arity{
	queryApps: {0, 1}, queryAppAdopt: {2, 3},
	queryApp: {0, 2}, queryAppSet: {2, 16}, queryAppKeys: {1, 1}, queryKeyPut: {3, 7}, queryKeyDelete: {3, 3}, queryAppToken: {1, 1},
}

// AdoptedInfo is the answer to the query "apps.adopt".
type AdoptedInfo struct {
	// Present: the mesh has an app of that name, which stays as it is.
	Present bool     `json:"present"`
	Homes   []string `json:"homes"`
}

// appQuery does what an operator asks for whole apps; ok is false if it is nothing of this.
func (n *Node) appQuery(ctx context.Context, p relay.Peer, q *wire.Query) (answer []byte, ok bool, err error) {
	bounds, ok := appQueries[q.What]
	if !ok {
		return nil, false, nil
	}
	if err := bounds.count(q); err != nil {
		return nil, true, err
	}
	if q.What == queryApps {
		after := strings.Join(q.Args, "")
		apps := slices.DeleteFunc(n.dir.state().Apps(), func(a directory.App) bool { return a.Name <= after || a.Name == directory.SystemApp })
		page := fitting(apps)
		if len(page) == 0 {
			page = apps[:min(1, len(apps))] // too large, which is said then
		}
		answer, err = json.Marshal(page)
		return answer, true, err
	}
	if q.What != queryAppAdopt {
		result, err := n.tenantQuery(ctx, p, q)
		if err != nil {
			return nil, true, err
		}
		answer, err = json.Marshal(result)
		return answer, true, err
	}
	var app directory.App
	if err := json.Unmarshal([]byte(q.Args[1]), &app); err != nil {
		return nil, true, wire.Errorf(wire.CodeBadRequest, "the app cannot be read: %v", err)
	}
	info, err := n.adoptApp(ctx, q.Args[0], p.User, app, q.Args[2:])
	if err != nil {
		return nil, true, err
	}
	answer, err = json.Marshal(info)
	return answer, true, err
}

// adoptApp brings an app of another mesh into this one. What is at home in regions that
// are not here has the others for its homes, or those that the operator names.
func (n *Node) adoptApp(ctx context.Context, id, user string, app directory.App, instead []string) (info AdoptedInfo, err error) {
	if is, ok := n.dir.state().App(app.Name); ok {
		return AdoptedInfo{Present: true, Homes: is.Homes}, nil
	}
	if err := n.vacant(ctx, app.Name); err != nil {
		return info, err
	}
	if system, _ := n.dir.state().App(directory.SystemApp); len(app.Homes) == 0 { // it is new, and at home everywhere
		app.Homes = system.Homes
	}
	homes := func(of []string) ([]string, error) {
		here := slices.DeleteFunc(slices.Clone(of), func(r string) bool { return n.strange([]string{r}) != "" })
		switch {
		case len(here) > 0:
			return here, nil
		case len(instead) > 0:
			return strings.Split(instead[0], ","), nil
		}
		return nil, wire.Errorf(wire.CodeNotFound, "app %q is at home in %s, of which this mesh has no node: say with --homes where it is to be", app.Name, strings.Join(of, ", "))
	}
	if app.Homes, err = homes(app.Homes); err != nil {
		return info, err
	}
	for i, r := range app.Rules {
		if app.Rules[i].Homes, err = homes(r.Homes); err != nil {
			return info, err
		}
	}
	return AdoptedInfo{Homes: app.Homes}, n.dir.change(ctx, id, user, directory.Change{PutApp: app})
}
