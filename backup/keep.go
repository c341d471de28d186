package backup

import (
	"context"
	"path"
	"time"
)

// orphanAge is how old an object must be that no backup has before it is deleted: that of
// a backup under way will be had.
const orphanAge = 24 * time.Hour

// Keep deletes all but the newest backups of one app ("" = of those of all apps), and then
// the objects that no backup has. It returns how many backups are deleted.
func (a *Archive) Keep(ctx context.Context, newest int, app string) (deleted int, err error) {
	all, harms, err := a.List(ctx)
	if err != nil {
		return 0, err
	}
	if len(harms) > 0 { // it may have objects that no other backup has
		return 0, &Damaged{harms[0].Object, harms[0].Problem + "; no backup is deleted while a damaged one exists"}
	}
	old := -max(1, newest)
	for _, m := range all {
		if m.App == app {
			old++
		}
	}
	had := map[string]bool{}
	for _, m := range all {
		if m.App == app && old > 0 {
			old--
			if err := a.store.Delete(ctx, m.file); err != nil {
				return deleted, err
			}
			deleted++
			continue
		}
		for o := range m.objects() {
			had[path.Join(objects, o.Hash)] = true
		}
	}
	listed, err := a.store.List(ctx, objects)
	if err != nil {
		return deleted, err
	}
	for _, l := range listed {
		if !had[l.Name] && time.Since(l.Changed) > orphanAge {
			if err := a.store.Delete(ctx, l.Name); err != nil {
				return deleted, err
			}
		}
	}
	return deleted, nil
}
