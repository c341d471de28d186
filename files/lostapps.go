package files

import (
	"context"
	"slices"

	"github.com/starling-im/starling/blob"
)

// DeletedApp identifies an app whose files may be deleted; see Config.DeletedApps.
type DeletedApp struct {
	Name, ID string
	// AnyID selects all apps of that name that no longer exist.
	AnyID bool
}

// spareLostApps finds the apps that neither exist nor were deleted, and returns the records of all
// other apps. The pass keeps every object of a lost app.
func (t *gcPass) spareLostApps(ctx context.Context, records []blob.Listed) []blob.Listed {
	if t.files.cfg.DeletedApps == nil {
		return records
	}
	deleted, only := t.files.cfg.DeletedApps()
	if !only {
		return records
	}
	t.lost = map[string]bool{}
	return slices.DeleteFunc(records, func(record blob.Listed) bool {
		folder := appOf(record.Name)
		if _, decided := t.lost[folder]; !decided {
			_, exists := t.apps[folder]
			t.lost[folder] = !exists && !t.files.belongsTo(ctx, record.Name, deleted)
		}
		if t.lost[folder] {
			t.unreadable[fileOf(record.Name)] = true // keeps its index entries
		}
		return t.lost[folder]
	})
}

// belongsTo reports whether a record is known to belong to one of the apps.
func (f *Files) belongsTo(ctx context.Context, record string, apps []DeletedApp) bool {
	sealed, readErr := f.cfg.Store.Get(ctx, record)
	return slices.ContainsFunc(apps, func(app DeletedApp) bool {
		if same := f.identityFolder(app.Name, app.ID) == appOf(record); same || !app.AnyID || readErr != nil {
			return same
		}
		_, err := f.decodeRecord(app.Name, record, sealed)
		return err == nil
	})
}
