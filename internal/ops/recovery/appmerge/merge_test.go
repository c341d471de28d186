package appmerge

import (
	"reflect"
	"slices"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
)

func key(id, secret string, scopes ...string) directory.Key {
	return directory.Key{ID: id, Secret: []byte(secret), Scopes: scopes}
}

func TestMerge(t *testing.T) {
	existing := directory.App{
		Name: "shop", Keys: []directory.Key{key("main", "new"), key("reader", "wide"), key("leaked", "l")}, DeletedKeys: Records(key("retired", "r")),
		Rules: []directory.Rule{{Pattern: "eu/de/*"}, {Pattern: "*"}}, Hooks: []directory.Hook{{Name: "crm", Kind: "webhook", URL: "new"}},
		Settings: directory.Settings{KeepS: 1},
	}
	archived := directory.App{
		Name: "shop", Open: true, Keys: []directory.Key{key("main", "old"), key("reader", "narrow", "read"), key("retired", "r")}, DeletedKeys: Records(key("leaked", "l")),
		Rules: []directory.Rule{{Pattern: "eu/*"}}, Hooks: []directory.Hook{{Name: "crm", Kind: "webhook", URL: "old"}}, Issuers: []directory.Issuer{{URL: "login"}},
		Settings: directory.Settings{KeepS: 2, StoreVersion: "v", Guests: true, Quota: directory.Quota{Sends: 3}},
	}
	want, before := existing, existing.Digest()+archived.Digest()
	want.Keys = []directory.Key{{ID: "main", Secret: []byte("new"), OtherSecrets: [][]byte{[]byte("old")}}, key("reader", "wide")}
	want.Rules = []directory.Rule{{Pattern: "eu/de/*"}, {Pattern: "eu/*"}, {Pattern: "*"}}
	want.DeletedKeys, want.Issuers, want.Quota.Sends = slices.Concat(existing.DeletedKeys, archived.DeletedKeys), archived.Issuers, 3
	var report Report
	if got := report.Merge(existing, archived); !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	if existing.Digest()+archived.Digest() != before {
		t.Error("Merge modified an argument")
	}
	var items []string
	for _, item := range report {
		items = append(items, item.Status+" "+item.Name)
	}
	if want := []string{
		"differs open", "note retired", "merged leaked", "merged main", "differs reader", "merged login", "differs crm", "merged eu/*", "differs keep_s", "differs guests", "merged sends",
	}; !slices.Equal(items, want) {
		t.Errorf("got  %q\nwant %q", items, want)
	}
}

func TestMergeCoversEveryField(t *testing.T) {
	covered := []string{"Name", "Open", "Homes", "Rules", "Keys", "Issuers", "Settings", "Hooks", "ID", "DeletedKeys"}
	for _, f := range reflect.VisibleFields(reflect.TypeFor[directory.App]()) {
		if len(f.Index) == 1 && !slices.Contains(covered, f.Name) {
			t.Errorf("Merge and Downgrade must handle App.%s", f.Name)
		}
	}
}

func TestAdoptReportsSecretsOverTheLimit(t *testing.T) {
	var report Report
	var app directory.App
	for i := range directory.MaxOtherSecrets + 2 {
		app = report.Adopt(directory.App{Keys: []directory.Key{key("shop-1", string(rune('a'+i)))}}, app)
	}
	if len(report) != 1 || report[0].Status != admin.ItemFailed || len(app.Keys[0].OtherSecrets) != directory.MaxOtherSecrets {
		t.Errorf("got %+v and %+v", app.Keys, report)
	}
}

func TestMergeNeverWidensGuestSearch(t *testing.T) {
	const named, all = directory.GuestSearchNamed, directory.GuestSearchAll
	for _, c := range []struct {
		existing, archived directory.Settings
		want               string
	}{
		{directory.Settings{}, directory.Settings{Guests: true}, named},
		{directory.Settings{}, directory.Settings{Guests: true, GuestSearch: all}, named},
		{directory.Settings{Guests: true, GuestSearch: named}, directory.Settings{GuestSearch: all}, named},
		{directory.Settings{Guests: true}, directory.Settings{Guests: true}, named},
		{directory.Settings{Guests: true}, directory.Settings{Guests: true, GuestSearch: named}, named},
	} {
		merged := new(Report).Merge(directory.App{Settings: c.existing}, directory.App{Settings: c.archived})
		if got := merged.EffectiveGuestSearch(); got != c.want {
			t.Errorf("%+v with the backup's %+v has %q, want %q", c.existing, c.archived, got, c.want)
		}
	}
}

func TestMergeBringsNoRetention(t *testing.T) {
	var report Report
	archived := directory.App{Settings: directory.Settings{KeepS: 60, KeepMessages: 10}}
	if merged := report.Merge(directory.App{}, archived); merged.KeepS != 0 || merged.KeepMessages != 0 {
		t.Errorf("the app now keeps %d seconds and %d messages", merged.KeepS, merged.KeepMessages)
	}
	if len(report) != 2 || report[0].Status != admin.ItemDiffers || report[1].Name != "keep_messages" {
		t.Errorf("the report is %+v", report)
	}
}

func TestMergeLiftsNoRestriction(t *testing.T) {
	var report Report
	existing := directory.App{Rules: []directory.Rule{{Pattern: "*", Class: directory.Class{Allow: []string{"fra"}}}}}
	archived := directory.App{Rules: []directory.Rule{{Pattern: "hr/*"}}, Settings: directory.Settings{Unsealed: true}}
	if merged := report.Merge(existing, archived); !reflect.DeepEqual(merged, existing) {
		t.Errorf("the app is now %+v", merged)
	}
	if len(report) != 1 || report[0].Status != admin.ItemFailed || report[0].Name != "hr/*" {
		t.Errorf("the report is %+v", report)
	}
}

func TestMergeNeverWidensUserSearch(t *testing.T) {
	for archived, want := range map[string]string{
		directory.SearchByUsers: "", directory.SearchByUsersAlways: "",
		directory.SearchByBackend: directory.SearchByBackend,
	} {
		merged := new(Report).Merge(directory.App{}, directory.App{Settings: directory.Settings{UserSearch: archived}})
		if merged.UserSearch != want {
			t.Errorf("the backup's %q gives %q, want %q", archived, merged.UserSearch, want)
		}
	}
}
