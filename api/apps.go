package api

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/wire"
)

func (service) CreateApp(ctx context.Context, r *apiv1.CreateAppRequest) (*apiv1.CreateAppResponse, error) {
	if r.App == "" {
		return nil, wire.Errorf(wire.CodeBadRequest, "CreateApp requires app, the name of the new app")
	}
	id := idOf(ctx, r.ClientMsgId)
	app := directory.App{Name: r.App, Open: r.Open, Homes: r.Homes}
	app.Locality, app.AnyRegion = true, len(r.Homes) == 0
	if err := homesOf(ctx, &app); err != nil {
		return nil, err
	}
	hash := sha256.Sum256([]byte(id))
	// The key is known by the id of the request, so that the same again finds it. Its secret is
	// text, which all libraries take as it is.
	key := directory.Key{ID: r.App + "-" + hex.EncodeToString(hash[:4]), Secret: []byte(rand.Text() + rand.Text())}
	app.Keys = []directory.Key{key}
	is, err := query(ctx, admin.ImportApp, admin.ImportAppArgs{ID: "api/" + id, App: app})
	if err != nil {
		return nil, err
	}
	if is.Present {
		if app, key, err = made(ctx, r.App, key.ID); err != nil {
			return nil, err
		}
	}
	response := &apiv1.CreateAppResponse{App: appOf(app), KeyId: key.ID, Secret: string(key.Secret)}
	if len(r.Homes) > 0 {
		response.Notes = confineNewApp(ctx, r.App)
	}
	return response, nil
}

// confineNewApp keeps an app's rooms off the lenders outside its homes. The app exists and its caller needs the
// key, so a failure is only a note. The doctor reports it too. It does not accept fewer copies, because released
// programs ignore the notes.
func confineNewApp(ctx context.Context, app string) (notes []string) {
	plan, err := query(ctx, admin.Confine, admin.ConfineArgs{App: app, New: true})
	if err != nil {
		return []string{"the app's rooms can have copies outside its homes: " + wire.AsError(err).Message}
	}
	for _, note := range plan.Notes {
		notes = append(notes, strings.Join(append([]string{note.Text}, note.Commands...), " "))
	}
	return notes
}

// homesOf has an app that names no homes live in all regions, and refuses those that there
// are not.
func homesOf(ctx context.Context, app *directory.App) error {
	members, err := query(ctx, admin.Members, admin.NoArgs{})
	if err != nil {
		return err
	}
	var regions []string
	for _, m := range members {
		if !m.Site { // a new app belongs to no site
			regions = append(regions, m.Region)
		}
	}
	slices.Sort(regions)
	regions = slices.Compact(regions)
	for _, home := range app.Homes {
		if !slices.Contains(regions, home) {
			return wire.Errorf(wire.CodeBadRequest, "unknown region %q: no node is in that region, or it is a site", home)
		}
	}
	if len(app.Homes) == 0 {
		app.Homes = regions
	}
	return nil
}

// made finds an app that was there before, if the same request has made it.
func made(ctx context.Context, name, key string) (directory.App, directory.Key, error) {
	for after := ""; ; {
		apps, next, err := appsAfter(ctx, after)
		if err != nil {
			return directory.App{}, directory.Key{}, err
		}
		for _, app := range apps {
			i := slices.IndexFunc(app.Keys, func(k directory.Key) bool { return k.ID == key })
			if app.Name == name && i >= 0 {
				return app, app.Keys[i], nil
			}
		}
		if after = next; after == "" || after >= name {
			return directory.App{}, directory.Key{}, wire.Errorf(wire.CodeExists, "app %q already exists", name)
		}
	}
}

func (service) ListApps(ctx context.Context, r *apiv1.ListAppsRequest) (*apiv1.ListAppsResponse, error) {
	apps, next, err := appsAfter(ctx, r.PageToken)
	page := &apiv1.ListAppsResponse{NextPageToken: next}
	for _, a := range apps {
		page.Apps = append(page.Apps, appOf(a))
	}
	return page, err
}

// appsAfter returns the apps after one, and the one after which there may be more.
func appsAfter(ctx context.Context, after string) (apps []directory.App, next string, err error) {
	apps, size, err := queryPage(ctx, admin.ExportApps, admin.ExportAppsArgs{After: after})
	if n := len(apps); err == nil && more(n, n+1, size) {
		next = apps[n-1].Name
	}
	return apps, next, err
}

func appOf(a directory.App) *apiv1.App {
	is := &apiv1.App{App: a.Name, Homes: a.Homes, Open: a.Open}
	for _, k := range a.Keys {
		is.KeyIds = append(is.KeyIds, k.ID)
	}
	return is
}

func (s service) DeleteApp(ctx context.Context, r *apiv1.DeleteAppRequest) (*apiv1.DeleteAppResponse, error) {
	if err := ctx.Value(callKey{}).(*call).EraseApp(ctx, r.App); err != nil {
		return nil, err
	}
	// The app is deleted even if its progress cannot be read.
	if list, _ := s.ListAppDeletions(ctx, &apiv1.ListAppDeletionsRequest{App: r.App}); len(list.GetDeletions()) > 0 {
		return &apiv1.DeleteAppResponse{Deletion: list.Deletions[0]}, nil
	}
	return &apiv1.DeleteAppResponse{}, nil
}
