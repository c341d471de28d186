package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/wire"
)

// isRehearsal reports whether a cluster rehearses a restore. cluster may be nil.
func isRehearsal(ctx context.Context, cluster admin.Caller) (bool, error) {
	if cluster == nil {
		return false, nil
	}
	is, err := call(ctx, cluster, admin.Rehearsal, admin.NoArgs{})
	if wire.Code(err) == wire.CodeNotFound { // an earlier release
		return false, nil
	}
	return is, err
}

// beginRehearsal must precede every change of the cluster. It never falls back to an ordinary restore.
func (r *restoration) beginRehearsal(ctx context.Context) (err error) {
	if !r.Rehearse {
		r.done.Rehearsal, err = isRehearsal(ctx, r.caller)
		return err
	}
	errTooOld := errors.New("the node's release cannot rehearse a restore: upgrade it")
	if r.caller == nil {
		return errTooOld
	}
	args := admin.BeginRehearsalArgs{Mode: admin.RestoreApply}
	if r.DryRun {
		args.Mode = admin.RestorePlan
	}
	_, err = call(ctx, r.caller, admin.BeginRehearsal, args)
	if wire.Code(err) == wire.CodeNotFound {
		return errTooOld
	}
	r.done.Rehearsal = err == nil
	return err
}

// markRehearsal sets m.Rehearsal. A spare cluster may have a copy of production's backup job, so it must
// not write to production's archive: its backups would become the newest, and displace the real ones.
func (c *creation) markRehearsal(ctx context.Context, m *Manifest, earlier []*Manifest) (err error) {
	if m.Rehearsal, err = isRehearsal(ctx, c.caller); err != nil || !m.Rehearsal {
		return err
	}
	if i := slices.IndexFunc(earlier, func(b *Manifest) bool { return !b.Rehearsal }); i >= 0 {
		return fmt.Errorf("the cluster rehearses a restore, and backup %s is of a cluster in use: choose a new archive",
			earlier[i].Name)
	}
	return nil
}
