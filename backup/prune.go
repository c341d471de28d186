package backup

import (
	"context"
	"fmt"
	"path"
	"slices"
	"time"
)

// orphanAge is the age at which an unreferenced object may be deleted. A younger one may belong to
// a running backup.
const orphanAge = 24 * time.Hour

// Keep prunes old backups. Among the backups whose Manifest.App equals app ("" selects
// whole-cluster backups), it keeps the given number of newest ones, at least one, and deletes the
// rest. It then deletes unreferenced objects that are over a day old. It returns the number of
// deleted backups. A failed deletion does not stop the others.
func (a *Archive) Keep(ctx context.Context, newest int, app string) (deleted int, err error) {
	return a.keep(ctx, newest, app, nil)
}

// KeepAfter is Keep after Create has returned m. If m lacks only some known files, it also keeps the
// newest backup that has each of them. If m lacks anything else, it deletes nothing.
func (a *Archive) KeepAfter(ctx context.Context, m *Manifest, newest int) (deleted int, err error) {
	switch {
	case len(m.Lacks) == 0:
		return a.Keep(ctx, newest, m.App)
	case m.Files != nil && len(m.Files.onlyLacks) > 0:
		return a.keep(ctx, newest, m.App, m.Files.onlyLacks)
	}
	return 0, nil
}

func (a *Archive) keep(ctx context.Context, newest int, app string, missing []fileKey) (deleted int, err error) {
	all, err := a.listIntact(ctx)
	if err != nil {
		return 0, err
	}
	old, spared := -max(1, newest), a.lastHolders(ctx, all, app, missing)
	var stale []StaleGroup // of the newest backup
	for _, m := range all {
		if m.App == app {
			old, stale = old+1, m.Stale
		}
	}
	return a.prune(ctx, all, func(m *Manifest) bool {
		if m.App != app || old <= 0 {
			return false
		}
		old--
		return !spared[m] && !slices.ContainsFunc(stale, func(g StaleGroup) bool { return g.Earlier == m.Name })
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
	all, damage, err := a.List(ctx)
	if err != nil {
		return nil, err
	}
	if len(damage) > 0 { // it may have objects that no other backup has
		return nil, &Damaged{damage[0].Object, damage[0].Problem + "; no backup is deleted while a damaged one exists"}
	}
	return all, nil
}

// prune deletes the backups that drop selects, and then the objects that no other backup uses.
func (a *Archive) prune(ctx context.Context, all []*Manifest, drop func(*Manifest) bool) (deleted int, err error) {
	referenced := map[string]bool{}
	var failures []error
	var kept []*Manifest
	for _, m := range all {
		if drop(m) {
			err := a.store.Delete(ctx, m.file)
			if err == nil {
				deleted++
				continue
			}
			failures = append(failures, err) // the backup stays, and needs its objects
		}
		kept = append(kept, m)
		for o := range m.objects() {
			referenced[path.Join(objects, o.Hash)] = true
		}
	}
	listed, err := a.store.List(ctx, objects)
	if err != nil {
		return deleted, err
	}
	for _, l := range listed {
		if !referenced[l.Name] && time.Since(l.Changed) > orphanAge && ctx.Err() == nil {
			if err := a.store.Delete(ctx, l.Name); err != nil {
				failures = append(failures, err)
			}
		}
	}
	if failures = append(failures, a.pruneFiles(ctx, kept)...); len(failures) > 0 {
		return deleted, fmt.Errorf("could not delete %d of the backup objects; first error: %w", len(failures), failures[0])
	}
	return deleted, ctx.Err()
}
