package backup

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// RestoreOptions configures Restore. The zero value restores the whole backup.
type RestoreOptions struct {
	App string // the only app to restore; empty for all apps
	// Anywhere restores an app even if it exists in the cluster without a data residency rule that
	// it had in the backup. Otherwise Restore fails with ErrUnbound.
	Anywhere bool
	// Until, if not zero, restores to a point in time: later events are omitted.
	Until time.Time
	// Progress, if not nil, receives the running totals. Calls are never concurrent.
	Progress func(Progress)
	// NoFiles leaves out attachments.
	NoFiles bool
	// MergeSettings adds to an existing app the keys and settings that only the backup has.
	MergeSettings bool
	// IntoNewApp restores the rooms of an app that the cluster has deleted into a new app of its name.
	IntoNewApp bool
	// KeepSignIns keeps the devices of the backup signed in, unless a backup or the cluster knows that they
	// were signed out. Later sign-outs are undone. Without it, a restore signs all devices out.
	KeepSignIns bool
	// DryRun changes nothing, and returns what the restore would do with apps and rooms.
	DryRun bool
	// Homes are regions, separated by commas. They replace each list of home regions of which the cluster
	// has none.
	Homes string
	// Undelete restores these rooms although a later backup records their deletion. The cluster must not
	// have them, not even as deleted rooms. It has one ID in each line, so that RestoreOptions stays comparable.
	Undelete string
	// Rehearse turns the cluster's outgoing effects off before it restores anything, until
	// admin.EndRehearsal. The cluster must have no rooms, or rehearse already.
	Rehearse bool
	// RefuseEffects fails with an *EffectsError, before any change, if an app that is new to the cluster has
	// Effects. It does not apply to a rehearsal or a dry run.
	RefuseEffects bool
	// Starting, if not nil, is called once while the apps are still paused, with what the end of the
	// restore will start. It is not called in a cluster that rehearses.
	Starting func(Effects)
}

// Restored is the result of a restore.
type Restored struct {
	Progress // the data imported into the cluster
	// Present counts the rooms that were left unchanged because the cluster already had all their
	// backed-up events.
	Present int `json:"present"`
	// Apps lists the apps that the restore created.
	Apps []string `json:"apps"`
	// Failed lists the first 1,000 rooms that could not be restored. Failures counts all of them.
	Failed   []Failure `json:"failed"`
	Failures int       `json:"failures"`
	// Unknown describes later backups that could not be read. Users and keys whose deletion is
	// recorded only in those backups may have been restored.
	Unknown []string `json:"unknown,omitempty"`
	// UnfinishedErasures counts the erasures that the cluster does not finish in the restored rooms: it has
	// refused them, or they would delete content that is HeldContent.Unprotected.
	UnfinishedErasures int `json:"unfinished_erasures,omitzero"`
	// Undecided lists the first 1,000 erased users who have content from after their erasure. UndecidedCount counts all of them.
	Undecided      []UndecidedUser `json:"undecided,omitempty"`
	UndecidedCount int             `json:"undecided_count,omitzero"`
	// Held lists the first 1,000 exceptions from erasures, unprotected ones first. HeldCount counts all of them.
	Held      []HeldContent `json:"held,omitempty"`
	HeldCount int           `json:"held_count,omitzero"`
	// LaterHolds lists the first 1,000 rooms that get a legal hold which they have in the archive's newest state,
	// but not at the restored time. LaterHoldCount counts all of them.
	LaterHolds     []LaterHold `json:"later_holds,omitempty"`
	LaterHoldCount int         `json:"later_hold_count,omitzero"`
	// Deleted lists the first 1,000 rooms that are left out because they were deleted. DeletedCount counts all of them.
	Deleted      []DeletedRoom `json:"deleted,omitempty"`
	DeletedCount int           `json:"deleted_count,omitzero"`
	// ErasedUsers counts the users whose data is left out because they were erased.
	ErasedUsers int `json:"erased_users,omitzero"`
	// SignIns counts the devices and invitations of the restored users, and KeptSignIns those that still work.
	SignIns     int `json:"sign_ins,omitzero"`
	KeptSignIns int `json:"kept_sign_ins,omitzero"`
	// Files is the result for attachments.
	Files RestoredFiles `json:"files,omitzero"`
	// Settings says what became of each app's keys and settings.
	Settings []admin.RestoredApp `json:"settings,omitempty"`
	// Effects counts what the restore starts or, with Rehearsal, what stays off.
	Effects Effects `json:"effects,omitzero"`
	// Rehearsal reports that the cluster has no outgoing effects; see RestoreOptions.Rehearse.
	Rehearsal bool `json:"rehearsal,omitzero"`
}

// Failure names a room that could not be restored, and the reason.
type Failure struct {
	App  string `json:"app"`
	Room string `json:"room"`
	Why  string `json:"why"`
}

const (
	// restoreWorkers is the number of concurrent import requests. Each room is assigned to one
	// worker.
	restoreWorkers = 16
	// importBatchSize limits the rooms in one import request.
	importBatchSize = 256
	// maxFailures limits Restored.Failed, Restored.Deleted, Restored.Held, Restored.LaterHolds and Restored.Undecided.
	maxFailures = 1000
)

// restoration is the state of one Restore call.
type restoration struct {
	mesh        Mesh
	caller      admin.Caller // see callerOf
	apps        map[string]*selectedApp
	skipped     map[string]bool // deleted apps
	archived    map[room.ID]archivedRoom
	until       int64 // Unix ms
	epoch       uint64
	lost        map[room.ID]bool       // rooms in damaged objects; used only by the scanning goroutine
	users       map[string]room.Erased // by app
	erasureApps []string               // apps for which the cluster has an erasure log
	holds       map[room.ID]*legalHold
	undeleting  []room.ID   // the rooms of Undelete
	later       []*Manifest // the backups after the restored one
	// lastComplete is when the last complete backup up to the restored one began, in Unix ms.
	lastComplete int64
	progress     map[erasureKey]erasureProgress
	overlaps     map[string]map[string]*overlap // by app and user
	overlapsEnd  int64                          // when the last of them finished, in Unix ms
	late         map[room.ID]*lateErasure
	RestoreOptions
	waiting budget

	mu   sync.Mutex
	done Restored
	held map[room.ID]*wire.Part // the last parts of inboxes that open at the end: see runInOrder
	// unerased has the erased users whose messages in a room are empty, but not deleted.
	unerased map[roomUser]bool
	signIns  map[room.ID]map[string]string // the values of the sign-ins in each inbox, by ID
	effects  map[room.ID]*roomEffects      // nil after the first pass
}

// Restore imports the apps and rooms of backup m into a cluster. Restored rooms get a new epoch,
// from which earlier subscribers learn that the history may have changed.
//
// Restore overwrites nothing: a room that exists with a different history is reported in
// Restored.Failed. An error means that the restore stopped early; calling Restore again resumes it.
//
// An app that is unchanged since its cluster was created becomes the backup's app. For other existing
// apps, Restored.Settings lists what they lack. From feature level 3, the apps' bots, functions, retention
// and scheduled messages wait until a call of Restore returns no error, or until admin.EndRestore.
func (a *Archive) Restore(ctx context.Context, mesh Mesh, m *Manifest, o RestoreOptions) (*Restored, error) {
	now := time.Now().UnixMilli()
	r := &restoration{waiting: newBudget(maxQueuedBytes), mesh: mesh, RestoreOptions: o, until: math.MaxInt64, lost: map[room.ID]bool{}, users: map[string]room.Erased{}, epoch: uint64(now)}
	r.done.Apps, r.done.Failed, r.held = []string{}, []Failure{}, map[room.ID]*wire.Part{}
	r.unerased, r.signIns = map[roomUser]bool{}, map[room.ID]map[string]string{}
	r.effects, r.progress = map[room.ID]*roomEffects{}, map[erasureKey]erasureProgress{}
	if !o.Until.IsZero() {
		r.until = o.Until.UnixMilli()
	}
	if err := r.prepare(ctx, a, m); err != nil {
		return &r.done, err
	}
	if err := r.beginRehearsal(ctx); err != nil {
		return &r.done, err
	}
	if err := r.restoreApps(ctx, a, m); err != nil {
		return &r.done, err
	}
	if err := r.skipErasedRooms(ctx, a, m); err != nil {
		return &r.done, err
	}
	if err := r.loadOverlaps(ctx, a, m); err != nil {
		return &r.done, fmt.Errorf("cannot read the later erasures: %w", err)
	}
	if err := r.loadHolds(ctx, a, m); err != nil {
		return &r.done, fmt.Errorf("cannot read the legal holds: %w", err)
	}
	if err := r.runInOrder(ctx, a, m); err != nil {
		return &r.done, err
	}
	if err := r.restoreHolds(ctx); err != nil {
		return &r.done, err
	}
	r.reportHolds()
	r.reportUndecided()
	if err := r.confirmUndeleted(ctx); err != nil {
		return &r.done, err
	}
	if err := r.restoreSignIns(ctx); err != nil || o.DryRun {
		return &r.done, err
	}
	if err := r.restoreFiles(ctx, a, m); err != nil {
		return &r.done, err
	}
	if err := r.recordErasures(ctx, m); err != nil {
		return &r.done, err
	}
	return &r.done, r.resumeApps(ctx, m)
}

// prepare reads what the restore needs before it changes the cluster.
func (r *restoration) prepare(ctx context.Context, a *Archive, m *Manifest) (err error) {
	if err := r.selectApps(ctx, a, m); err != nil {
		return err
	}
	switch r.caller, err = callerOf(ctx, r.mesh); {
	case err != nil:
		return err
	case r.caller == nil && (r.DryRun || r.MergeSettings || r.KeepSignIns):
		return errors.New("the node's release cannot make a dry run, merge settings or keep sign-ins: upgrade it")
	case r.DryRun:
		r.mesh = dryMesh{r.mesh, r.caller}
	}
	if r.archived, err = a.rooms(ctx, m); err != nil {
		return err
	}
	maps.DeleteFunc(r.archived, func(id room.ID, _ archivedRoom) bool {
		return r.skipped[id.App] || id.Room == room.RevocationsRoom // see restoreRevocationLog
	})
	if err := r.loadErased(ctx, a, m); err != nil {
		return fmt.Errorf("cannot read the list of erased users: %w", err)
	}
	return r.checkUndelete(ctx, m)
}

// ErrUnbound means that an app to be restored already exists in the cluster, but lacks a data
// residency rule that it has in the backup. See RestoreOptions.Anywhere.
var ErrUnbound = errors.New("a data residency rule is missing")

// checkResidency returns ErrUnbound if the existing app lacks a residency rule of the archived app.
func checkResidency(archived, existing directory.App) error {
	for _, r := range archived.Rules {
		bounds := directory.Class{Allow: r.Allow, Forbid: r.Forbid}
		kept := slices.ContainsFunc(existing.Rules, func(x directory.Rule) bool {
			return x.Pattern == r.Pattern && bounds.Equal(directory.Class{Allow: x.Allow, Forbid: x.Forbid})
		})
		if !bounds.Equal(directory.Class{}) && !kept {
			return fmt.Errorf("%w: app %s already exists without its rule %q%s", ErrUnbound, archived.Name, r.Pattern, bounds.Flags())
		}
	}
	return nil
}

// failDamaged marks the included rooms of a damaged object as failed.
func (r *restoration) failDamaged(ctx context.Context, a *Archive, m *Manifest, p dataObject, include func(room.ID) bool) error {
	return a.index(ctx, m.Layers[p.layer], func(number int, part *wire.Part) error {
		id := room.ID{App: part.App, Room: part.Room}
		if number == p.number && r.archived[id].in(p.layer) && !r.lost[id] && include(id) {
			r.lost[id] = true
			r.failed(id, p.err.Error())
		}
		return nil
	})
}

// objectsOf returns a filter for scan that selects the objects with events of the included rooms.
func (a *Archive) objectsOf(ctx context.Context, m *Manifest, include func(room.ID) bool) (wanted func(layer, number int) bool, err error) {
	type object struct{ layer, number int }
	of := map[object]bool{}
	for i, l := range m.Layers {
		err := a.index(ctx, l, func(number int, p *wire.Part) error {
			if include(room.ID{App: p.App, Room: p.Room}) {
				of[object{i, number}] = true
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return func(layer, number int) bool { return of[object{layer, number}] }, nil
}

// run reads the included rooms from the archive, and passes each part to its room's worker.
func (r *restoration) run(ctx context.Context, a *Archive, m *Manifest, include func(room.ID) bool) error {
	wanted, err := a.objectsOf(ctx, m, include)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	seed := maphash.MakeSeed()
	all := make([]chan *wire.Part, restoreWorkers)
	var running sync.WaitGroup
	for i := range all {
		l := &restoreWorker{r: r, ctx: ctx, partial: make(map[room.ID]partialRoom)}
		all[i] = make(chan *wire.Part, importBatchSize)
		running.Go(func() {
			if err := l.run(all[i], stop); err != nil {
				stop(err)
			}
		})
	}
	err = a.scan(ctx, m, wanted, func(p dataObject) error {
		if damaged := (*Damaged)(nil); errors.As(p.err, &damaged) {
			return r.failDamaged(ctx, a, m, p, include)
		} else if p.err != nil {
			return p.err
		}
		for _, part := range p.parts {
			id := room.ID{App: part.App, Room: part.Room}
			if !include(id) || !r.archived[id].in(p.layer) || r.lost[id] {
				continue
			}
			r.waiting.acquire(part.SizeVT())
			all[maphash.Comparable(seed, id)%restoreWorkers] <- part
		}
		return context.Cause(ctx)
	})
	if err != nil {
		stop(err)
	}
	for _, parts := range all {
		close(parts)
	}
	running.Wait()
	return context.Cause(ctx)
}

func (r *restoration) failed(id room.ID, why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.done.Failures++
	delete(r.signIns, id)
	delete(r.effects, id)
	if len(r.done.Failed) < maxFailures {
		r.done.Failed = append(r.done.Failed, Failure{id.App, id.Room, why})
	}
}
