package backup

import (
	"context"
	"encoding/json"
	"maps"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/ops/recovery/appmerge"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Effects counts the things in a backup that reach other systems, or act by themselves, once they
// are restored.
type Effects struct {
	PushDevices int `json:"push_devices"`
	// Webhooks includes pre-send hooks.
	Webhooks          int `json:"webhooks"`
	Bots              int `json:"bots"`
	Functions         int `json:"functions"`
	ScheduledMessages int `json:"scheduled_messages"`
	EmailRelays       int `json:"email_relays"`
	// Logins counts the apps with single sign-on, which uses up refresh tokens at the identity provider.
	Logins int `json:"logins"`
}

// EffectsError is the refusal of a restore with RestoreOptions.RefuseEffects.
type EffectsError struct{ Effects Effects }

func (e *EffectsError) Error() string { return "the restore would reach users or other systems" }

// Effects counts what a restore of m into an empty cluster would start. It uses o.App and o.Until.
func (a *Archive) Effects(ctx context.Context, m *Manifest, o RestoreOptions) (Effects, error) {
	r := &restoration{RestoreOptions: o}
	err := r.selectApps(ctx, a, m)
	if err == nil {
		r.archived, err = a.rooms(ctx, m)
	}
	if err != nil {
		return Effects{}, err
	}
	return r.countEffects(ctx, a, m, r.apps)
}

// checkEffects precedes the first change. It passes an app that the cluster already runs, because the
// restore then makes no second sender.
func (r *restoration) checkEffects(
	ctx context.Context, a *Archive, m *Manifest, plans []admin.RestoredApp, existing map[string]directory.App,
) error {
	if !r.RefuseEffects || r.DryRun || r.done.Rehearsal {
		return nil
	}
	arriving := map[string]*selectedApp{}
	for _, plan := range plans {
		app, own := r.apps[plan.App], existing[plan.App]
		isNew := plan.Action == admin.AppCreated || plan.Action == admin.AppAdopted || own.Restoring != ""
		if isNew || !appmerge.Same(app.identity(), own) {
			arriving[plan.App] = app
		}
	}
	effects, err := r.countEffects(ctx, a, m, arriving)
	if err == nil && effects != (Effects{}) {
		return &EffectsError{effects}
	}
	return err
}

// countEffects reads the inboxes and stores of some apps.
func (r *restoration) countEffects(
	ctx context.Context, a *Archive, m *Manifest, apps map[string]*selectedApp,
) (effects Effects, _ error) {
	include := func(id room.ID) bool {
		return apps[id.App] != nil && (id.Room == room.StoreRoom || strings.HasPrefix(id.Room, room.InboxID("")))
	}
	wanted, err := a.objectsOf(ctx, m, include)
	if err != nil {
		return effects, err
	}
	counter := &restoration{effects: map[room.ID]*roomEffects{}}
	err = a.scan(ctx, m, wanted, func(p dataObject) error {
		for _, part := range p.parts {
			if id := (room.ID{App: part.App, Room: part.Room}); include(id) && r.archived[id].in(p.layer) {
				counter.noteEffects(id, r.beforeCutoff(id, part.Events))
			}
		}
		if isDamaged(p.err) { // its rooms are not restored
			return nil
		}
		return p.err
	})
	effects.addRooms(counter.effects)
	for _, app := range apps {
		effects.addHooks(app.Hooks)
	}
	return effects, err
}

// beforeCutoff returns the events of an inbox or a store that are restored.
func (r *restoration) beforeCutoff(id room.ID, events [][]byte) [][]byte {
	if r.Until.IsZero() || id.Room == room.StoreRoom {
		return events
	}
	for i, encoded := range events {
		if e, err := wire.DecodeEvent(encoded); err == nil && new(e.Room()).CommitTime() > r.Until.UnixMilli() {
			return events[:i]
		}
	}
	return events
}

// roomEffects is what the events of an inbox or an app's store have set up so far.
type roomEffects struct {
	devices   map[string]bool
	scheduled map[uint64]bool // by seq
	store     archivedStore
}

// noteEffects follows the events of a room, in order. Only the first pass needs it.
func (r *restoration) noteEffects(id room.ID, events [][]byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.effects == nil {
		return
	}
	x := r.effects[id]
	if x == nil {
		x = &roomEffects{map[string]bool{}, map[uint64]bool{}, archivedStore{chunks: map[string]string{}}}
	}
	for _, encoded := range events {
		switch wire.EventKind(encoded) {
		case wire.Kind_KIND_RECORD, wire.Kind_KIND_LATER, wire.Kind_KIND_RECALL, wire.Kind_KIND_MESSAGE:
			if e, err := wire.DecodeEvent(encoded); err == nil {
				x.add(id, e)
			}
		}
	}
	if len(x.devices)+len(x.scheduled) > 0 || id.Room == room.StoreRoom { // most inboxes need no memory
		r.effects[id] = x
	}
}

func (x *roomEffects) add(id room.ID, e *wire.Event) {
	_, _, text := room.Unmarked(e.Content)
	switch {
	case id.Room == room.StoreRoom:
		if e.Kind == wire.Kind_KIND_MESSAGE {
			x.store.add(e)
		}
	case e.Kind == wire.Kind_KIND_LATER && !e.Detail.GetUndo(): // a refused one is never sent
		x.scheduled[e.Seq] = true
	case e.Kind == wire.Kind_KIND_RECALL: // the message was sent or cancelled
		first := e.Detail.GetTargetSeq()
		last := max(first, e.Detail.GetUptoSeq())
		maps.DeleteFunc(x.scheduled, func(seq uint64, _ bool) bool { return first <= seq && seq <= last })
	case e.Kind != wire.Kind_KIND_RECORD || e.Detail.GetKey() != room.RecordDevices:
	case text == "":
		delete(x.devices, e.Detail.Subject)
	default:
		x.devices[e.Detail.Subject] = true
	}
}

// decode reads a stored document into v. The cluster reports a damaged one.
func (s *archivedStore) decode(name string, v any) {
	for _, entry := range s.index.Entries {
		if entry.Name != name {
			continue
		}
		if value, ok := s.value(entry); ok {
			_ = json.Unmarshal(value, v)
		}
	}
}

func (e *Effects) addStore(s *archivedStore) {
	var stored struct {
		Bots, Functions []struct{}
		Relays          map[string]struct{}
		Issuer          string
	}
	for _, name := range []string{"bots", "functions", "email/settings", "sso/settings"} {
		s.decode(name, &stored)
	}
	e.Bots += len(stored.Bots)
	e.Functions += len(stored.Functions)
	e.EmailRelays += len(stored.Relays)
	if stored.Issuer != "" {
		e.Logins++
	}
}

func (e *Effects) addRooms(rooms map[room.ID]*roomEffects) {
	for _, x := range rooms {
		e.PushDevices += len(x.devices)
		e.ScheduledMessages += len(x.scheduled)
		e.addStore(&x.store)
	}
}

// addSettings counts what a restore adds to the settings of an app, apart from an imported store.
func (e *Effects) addSettings(app *selectedApp, action string) {
	if action == admin.AppKept && !app.resumed {
		return
	}
	e.addHooks(app.Hooks)
	if app.store != nil {
		e.addStore(app.store)
	}
}

func (e *Effects) addHooks(hooks []directory.Hook) {
	for _, h := range hooks {
		if h.Kind != directory.Filter && !h.Disabled {
			e.Webhooks++
		}
	}
}

// forgetEffects leaves out a room that the cluster already has, unless an interrupted restore has
// brought it and nothing in it has started. r.mu is held.
func (r *restoration) forgetEffects(id room.ID) {
	if app := r.apps[id.App]; app == nil || !app.resumed {
		delete(r.effects, id)
	}
}

// reportEffects runs after the first pass, which has the inboxes and the stores. The apps are still paused.
func (r *restoration) reportEffects() {
	r.done.Effects.addRooms(r.effects)
	r.effects = nil
	if r.Starting != nil && !r.done.Rehearsal {
		r.Starting(r.done.Effects)
	}
}
