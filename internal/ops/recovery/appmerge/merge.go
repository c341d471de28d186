package appmerge

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/residency"
)

// Report lists what became of the items of a backup's app. Its methods do not modify their arguments.
type Report []admin.RestoredItem

// Add appends an item.
func (r *Report) Add(status, kind, name, detail string) {
	*r = append(*r, admin.RestoredItem{Kind: kind, Name: name, Status: status, Detail: detail})
}

// DropDeletedKeys returns the app without the deleted secrets.
func (r *Report) DropDeletedKeys(app directory.App, deleted []directory.DeletedKey) directory.App {
	left := app.WithDeletedKeys(deleted)
	for _, k := range app.Keys {
		if len(NotIn(left, Records(k))) > 0 {
			r.Add(admin.ItemNote, "key", k.ID, "it was deleted, and stays deleted")
		}
	}
	return left
}

// Adopt returns the archived app, which also accepts the keys of the unused app that it replaces.
func (r *Report) Adopt(unused, archived directory.App) directory.App {
	app := archived
	app.ChatPage = app.ChatPage || unused.ChatPage
	if unused.Sealed {
		app.Sealed, app.Unsealed = true, false
	}
	if app.TeamDomain != "" && unused.TeamDomain != "" {
		app.TeamDomain = unused.TeamDomain
	}
	app.Keys = slices.Clone(app.Keys)
	for _, k := range r.DropDeletedKeys(unused, archived.DeletedKeys).Keys {
		if i := keyIndex(app, k.ID); i < 0 {
			app.Keys = append(app.Keys, k)
		} else {
			k.Scopes = app.Keys[i].Scopes
			app.Keys[i] = r.addSecrets(k, app.Keys[i])
		}
	}
	return app
}

func keyIndex(app directory.App, id string) int {
	return slices.IndexFunc(app.Keys, func(k directory.Key) bool { return k.ID == id })
}

func (r *Report) addSecrets(to, from directory.Key) directory.Key {
	for _, secret := range from.Secrets() {
		switch {
		case slices.ContainsFunc(to.Secrets(), func(s []byte) bool { return slices.Equal(s, secret) }):
		case len(to.OtherSecrets) == directory.MaxOtherSecrets:
			r.Add(admin.ItemFailed, "key", to.ID, fmt.Sprintf("its oldest secrets exceed the limit of %d", 1+directory.MaxOtherSecrets))
			return to
		default:
			to.OtherSecrets = append(slices.Clone(to.OtherSecrets), secret)
		}
	}
	return to
}

// Compare lists what the existing app lacks of the archived one.
func (r *Report) Compare(existing, archived directory.App) {
	r.Merge(existing, archived)
	for i, item := range *r {
		if item.Status == admin.ItemMerged {
			(*r)[i].Status = admin.ItemMissing
		}
	}
}

// Merge returns the app with what only the archived one has. Where both have an item, the app's stays.
func (r *Report) Merge(app, archived directory.App) directory.App {
	if !Same(app, archived) {
		r.Add(admin.ItemNote, "identity", app.Name, "the cluster's app is another one than the backup's, and its keys give access to the restored rooms")
	}
	if app.Open != archived.Open {
		r.Add(admin.ItemDiffers, "setting", "open", fmt.Sprint(archived.Open, " in the backup"))
	}
	if !slices.Equal(app.Homes, archived.Homes) {
		r.Add(admin.ItemNote, "setting", "homes", "the app keeps "+strings.Join(app.Homes, ", "))
	}
	app = r.mergeKeys(app, archived)
	app.Issuers = slices.Concat(app.Issuers, missing(r, app.Issuers, archived.Issuers, func(i directory.Issuer) (string, string, any) {
		return "identity provider", i.URL, i
	}))
	app.Hooks = slices.Concat(app.Hooks, missing(r, app.Hooks, archived.Hooks, func(h directory.Hook) (string, string, any) {
		h.Since, h.Disabled = 0, false
		return h.Kind, h.Name, h
	}))
	archived.Rules = r.withoutExceptions(app.Rules, archived.Rules)
	for _, rule := range missing(r, app.Rules, archived.Rules, func(x directory.Rule) (string, string, any) { return "rule", x.Pattern, x }) {
		app.Rules = residency.Insert(app.Rules, rule)
	}
	archived.Settings = r.withoutRetention(app.Settings, archived.Settings)
	archived.Unsealed, archived.Confining = false, ""
	archived.Sealed = archived.Sealed && !app.Unsealed
	archived.StoreVersion, archived.Restoring = "", "" // these are not the operator's settings
	archived.RevocationLog, archived.KeptSignIns, archived.BeforeSendFunctions = false, false, ""
	if archived.Guests && !app.Guests { // the operator may have turned them off
		archived.Guests = false
		r.Add(admin.ItemDiffers, "setting", "guests", "true in the backup")
	}
	if archived.GuestSearch == directory.GuestSearchAll && app.EffectiveGuestSearch() != archived.GuestSearch {
		archived.GuestSearch = "" // a merge never widens what guests find
		r.Add(admin.ItemDiffers, "setting", "guest_search", "all in the backup")
	}
	if archived.GuestSearch == directory.GuestSearchNamed && app.GuestSearch == "" {
		archived.GuestSearch = "" // that is the app's default
	}
	if archived.UserSearch != "" && archived.UserSearch != directory.SearchByBackend && app.UserSearch == "" {
		// Nor what users find. Earlier releases stored SearchByUsers as the default of a team.
		if archived.UserSearch == directory.SearchByUsersAlways || archived.TeamDomain == "" {
			r.Add(admin.ItemDiffers, "setting", "user_search", "users in the backup")
		}
		archived.UserSearch = ""
	}
	if archived.UserInvites && !app.UserInvites { // likewise
		archived.UserInvites = false
		r.Add(admin.ItemDiffers, "setting", "user_invites", "true in the backup")
	}
	if app.TeamDomain != "" { // the new cluster may have another address
		archived.TeamDomain = ""
	}
	r.mergeFields("setting", reflect.ValueOf(&app.Settings).Elem(), reflect.ValueOf(archived.Settings))
	return app
}

func (r *Report) mergeKeys(app, archived directory.App) directory.App {
	archived = r.DropDeletedKeys(archived, app.DeletedKeys)
	for _, d := range archived.DeletedKeys {
		if known, _ := app.DeletedKey(d.Fingerprint); app.HasSecret(d.Fingerprint) || d.Leaked && !known.Leaked {
			r.Add(admin.ItemMerged, "deletion of key", d.ID, "")
		}
	}
	app = app.WithDeletedKeys(archived.DeletedKeys) // it copies Keys
	for _, k := range archived.Keys {
		switch i := keyIndex(app, k.ID); {
		case i < 0:
			app.Keys = append(app.Keys, k)
			r.Add(admin.ItemMerged, "key", k.ID, "")
		case !slices.Equal(slices.Sorted(slices.Values(k.Scopes)), slices.Sorted(slices.Values(app.Keys[i].Scopes))):
			r.Add(admin.ItemDiffers, "key", k.ID, "it has other scopes")
		default:
			before := len(app.Keys[i].OtherSecrets)
			if app.Keys[i] = r.addSecrets(app.Keys[i], k); len(app.Keys[i].OtherSecrets) > before {
				r.Add(admin.ItemMerged, "key", k.ID, "the backup's secret")
			}
		}
	}
	return app
}

// missing returns the archived items whose names no existing item has, and reports all differences.
func missing[T any](r *Report, existing, archived []T, describe func(T) (kind, name string, value any)) (added []T) {
	values := map[string]any{}
	for _, item := range existing {
		_, name, value := describe(item)
		values[name] = value
	}
	for _, item := range archived {
		if kind, name, value := describe(item); values[name] == nil {
			added = append(added, item)
			r.Add(admin.ItemMerged, kind, name, "")
		} else if !reflect.DeepEqual(values[name], value) {
			r.Add(admin.ItemDiffers, kind, name, "")
		}
	}
	return added
}

// withoutExceptions returns the archived rules, except those that would take rooms out of a residency rule.
func (r *Report) withoutExceptions(existing, archived []directory.Rule) []directory.Rule {
	return slices.DeleteFunc(slices.Clone(archived), func(rule directory.Rule) bool {
		if slices.ContainsFunc(existing, func(x directory.Rule) bool { return x.Pattern == rule.Pattern }) {
			return false
		}
		// The backup's own exceptions were accepted when they were made.
		err := residency.CheckRules(residency.Insert(existing, rule), existing, archived)
		if err != nil {
			r.Add(admin.ItemFailed, "rule", rule.Pattern, err.Error())
		}
		return err != nil
	})
}

// withoutRetention returns the archived settings without their retention. An app that has none keeps all
// messages on purpose, and a merged limit would delete them.
func (r *Report) withoutRetention(existing, archived directory.Settings) directory.Settings {
	compare := func(name string, own, other uint32) {
		if other != 0 && other != own {
			r.Add(admin.ItemDiffers, "setting", name, fmt.Sprintf("%d in the backup, %d in the cluster", other, own))
		}
	}
	compare("keep_s", existing.KeepS, archived.KeepS)
	compare("keep_messages", existing.KeepMessages, archived.KeepMessages)
	archived.KeepS, archived.KeepMessages = 0, 0
	return archived
}

// mergeFields fills the zero fields of a struct. Reflection makes it cover future settings.
func (r *Report) mergeFields(kind string, to, from reflect.Value) {
	for i := range to.NumField() {
		name, _, _ := strings.Cut(to.Type().Field(i).Tag.Get("json"), ",")
		switch field, value := to.Field(i), from.Field(i); {
		case value.IsZero() || field.Equal(value):
		case field.Kind() == reflect.Struct:
			r.mergeFields(name, field, value)
		case field.IsZero():
			field.Set(value)
			r.Add(admin.ItemMerged, kind, name, fmt.Sprint(value))
		default:
			r.Add(admin.ItemDiffers, kind, name, fmt.Sprintf("%v in the backup, %v in the cluster", value, field))
		}
	}
}

// Downgrade returns the app without the ID, key history and limits per user of feature level 3.
func (r *Report) Downgrade(app directory.App) directory.App {
	app.ID, app.DeletedKeys, app.Keys = "", nil, slices.Clone(app.Keys)
	q, before := &app.Quota, app.Quota
	q.UserStreams, q.UserUploadBytes, q.UserTokens, q.UserFunctionSeconds, q.UserSearches, q.UserInvitations = 0, 0, 0, 0, 0, 0
	if *q != before {
		r.Add(admin.ItemFailed, "setting", "limits per user", "they need feature level 3: raise the level, and restore with --merge-settings")
	}
	for i, k := range app.Keys {
		if len(k.OtherSecrets) > 0 {
			*r = slices.DeleteFunc(*r, func(x admin.RestoredItem) bool { return x.Kind == "key" && x.Name == k.ID })
			r.Add(admin.ItemFailed, "key", k.ID, "a second secret needs feature level 3: raise the level or delete the cluster's key, and restore with --merge-settings")
			app.Keys[i].OtherSecrets = nil
		}
	}
	return app
}
