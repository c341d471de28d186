package backup

import (
	"context"
	"fmt"
	"path"
	"slices"
	"time"
)

// orphanAge is how old an object must be that no backup has before it is deleted: that of
// a backup under way will be had.
const orphanAge = 24 * time.Hour

// Keep deletes all but the newest backups of one app ("" = of those of all apps), and then
// the objects that no backup has. It returns how many backups are deleted. A failed deletion
// does not stop the others.
func (a *Archive) Keep(ctx context.Context, newest int, app string) (deleted int, err error) {
	all, err := a.listIntact(ctx)
	if err != nil {
		return 0, err
	}
	old := -max(1, newest)
	for _, m := range all {
		if m.App == app {
			old++
		}
	}
	return a.prune(ctx, all, func(m *Manifest) bool {
		if m.App != app || old <= 0 {
			return false
		}
		old--
		return true
	})
}

// Delete deletes the backup with this name, and then the objects that no backup uses. It
// refuses the newest backup of an app, or of all apps: a running backup may build on it.
func (a *Archive) Delete(ctx context.Context, name string) error {
	all, err := a.listIntact(ctx)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(m *Manifest) bool { return m.Name == name })
	if i < 0 {
		return fmt.Errorf("backup %q does not exist", name)
	}
	if !slices.ContainsFunc(all[i+1:], func(m *Manifest) bool { return m.App == all[i].App }) {
		return fmt.Errorf("cannot delete backup %s: it is the newest, and the next backup builds on it; create a newer backup first", name)
	}
	_, err = a.prune(ctx, all, func(m *Manifest) bool { return m == all[i] })
	return err
}

// listIntact lists all backups, and fails if one is damaged.
func (a *Archive) listIntact(ctx context.Context) ([]*Manifest, error) {
	all, harms, err := a.List(ctx)
	if err != nil {
		return nil, err
	}
	if len(harms) > 0 { // it may have objects that no other backup has
		return nil, &Damaged{harms[0].Object, harms[0].Problem + "; no backup is deleted while a damaged one exists"}
	}
	return all, nil
}

// prune deletes the backups that drop selects, and then the objects that no other backup uses.
func (a *Archive) prune(ctx context.Context, all []*Manifest, drop func(*Manifest) bool) (deleted int, err error) {
	had := map[string]bool{}
	var failures []error
	for _, m := range all {
		if drop(m) {
			err := a.store.Delete(ctx, m.file)
			if err == nil {
				deleted++
				continue
			}
			failures = append(failures, err) // the backup stays, and needs its objects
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
		if !had[l.Name] && time.Since(l.Changed) > orphanAge && ctx.Err() == nil {
			if err := a.store.Delete(ctx, l.Name); err != nil {
				failures = append(failures, err)
			}
		}
	}
	if len(failures) > 0 {
		return deleted, fmt.Errorf("could not delete %d of the backup objects; first error: %w", len(failures), failures[0])
	}
	return deleted, ctx.Err()
}
