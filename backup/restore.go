package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"math"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// RestoreOptions say what of a backup is restored. The zero value is all of it.
type RestoreOptions struct {
	App string // the only one; "" = all
	// Anywhere: also rooms that a rule kept in some regions, of which the mesh has no more.
	Anywhere bool
	// Until leaves out what was said later; zero = nothing.
	Until time.Time
	// Progress is called from time to time, from one goroutine after the other; may be nil.
	Progress func(Progress)
}

// Restored is what became of a restore.
type Restored struct {
	Progress // what was put into the mesh
	// Present are rooms that were there with all of the backup, and were left as they are.
	Present int `json:"present"`
	// Apps are those that were not there.
	Apps []string `json:"apps"`
	// Failed are rooms that are not restored, the first thousand of them, and Failures how
	// many there are.
	Failed   []Failure `json:"failed"`
	Failures int       `json:"failures"`
	// Unknown says in words what could not be read of later backups: who was erased then may be back.
	Unknown []string `json:"unknown,omitempty"`
}

// Failure is a room that is not restored.
type Failure struct {
	App  string `json:"app"`
	Room string `json:"room"`
	Why  string `json:"why"`
}

const (
	// lanes are how many questions a restore asks at one time. Each room has one of them.
	lanes = 16
	// laneRooms are as many as are in one question.
	laneRooms = 256
	// failuresKept bounds Restored.Failed.
	failuresKept = 1000
)

// restoration is a backup being restored.
type restoration struct {
	mesh  Mesh
	have  map[room.ID]known
	until int64 // Unix ms
	epoch uint64
	lost  map[room.ID]bool       // of which something is damaged; for who reads the archive
	users map[string]room.Erased // by app
	knows []string               // apps in which the mesh knows of some who were erased
	RestoreOptions
	waiting budget

	mu   sync.Mutex
	done Restored
	held map[room.ID]*wire.Part // the last parts of inboxes that open at the end: see runInOrder
}

// Restore puts rooms of a backup into a mesh, where they go on in another epoch, which tells
// clients that followed them before. It overwrites nothing: a room that is there with
// another history is a Failure. The error is of what ends the restore; begun again, it goes
// on where it was.
func (a *Archive) Restore(ctx context.Context, mesh Mesh, m *Manifest, o RestoreOptions) (*Restored, error) {
	now := time.Now().UnixMilli()
	r := &restoration{waiting: newBudget(waitingBytes), mesh: mesh, RestoreOptions: o, until: math.MaxInt64, lost: map[room.ID]bool{}, users: map[string]room.Erased{}, epoch: uint64(now)}
	r.done.Apps, r.done.Failed, r.held = []string{}, []Failure{}, map[room.ID]*wire.Part{}
	if !o.Until.IsZero() {
		r.until = o.Until.UnixMilli()
	}
	if err := r.apps(ctx, a, m); err != nil {
		return &r.done, err
	}
	have, err := a.rooms(ctx, m)
	if err != nil {
		return &r.done, err
	}
	if err := r.erased(ctx, a, m); err != nil {
		return &r.done, fmt.Errorf("cannot read the list of erased users: %w", err)
	}
	r.have = have
	r.leaveOut()
	return &r.done, r.runInOrder(ctx, a, m)
}

// apps brings those into the mesh that it lacks.
func (r *restoration) apps(ctx context.Context, a *Archive, m *Manifest) error {
	apps, err := a.apps(ctx, m)
	if err != nil {
		return err
	}
	if r.App != "" {
		if apps = slices.DeleteFunc(apps, func(x directory.App) bool { return x.Name != r.App }); len(apps) == 0 {
			return wire.Errorf(wire.CodeNotFound, "backup %s has no app %q", m.Name, r.App)
		}
	}
	there, err := r.mesh.Apps(ctx)
	if err != nil {
		return err
	}
	for _, app := range apps {
		if i := slices.IndexFunc(there, func(x directory.App) bool { return x.Name == app.Name }); i >= 0 && !r.Anywhere {
			if err := sameBounds(app, there[i]); err != nil {
				return err
			}
		}
	}
	for _, app := range apps {
		present, err := r.mesh.AdoptApp(ctx, app)
		if err != nil {
			return fmt.Errorf("cannot restore app %s: %w", app.Name, err)
		}
		if !present {
			r.done.Apps = append(r.done.Apps, app.Name)
			continue
		}
		users, err := r.mesh.Erased(ctx, app.Name)
		if err != nil {
			return fmt.Errorf("cannot get the erased users of app %s: %w", app.Name, err)
		}
		if len(users) > 0 {
			r.users[app.Name], r.knows = users, append(r.knows, app.Name)
		}
	}
	return nil
}

// ErrUnbound says that an app is there already, without a rule that kept rooms in some regions.
var ErrUnbound = errors.New("a data residency rule is missing")

// sameBounds returns an ErrUnbound if an app lacks such a rule of the backup.
func sameBounds(of, is directory.App) error {
	for _, r := range of.Rules {
		bounds := directory.Class{Allow: r.Allow, Forbid: r.Forbid}
		kept := slices.ContainsFunc(is.Rules, func(x directory.Rule) bool {
			return x.Pattern == r.Pattern && bounds.Equal(directory.Class{Allow: x.Allow, Forbid: x.Forbid})
		})
		if !bounds.Equal(directory.Class{}) && !kept {
			return fmt.Errorf("%w: app %s already exists without its rule %q%s", ErrUnbound, of.Name, r.Pattern, bounds.Flags())
		}
	}
	return nil
}

// lose leaves out the included rooms of an object that is damaged.
func (r *restoration) lose(ctx context.Context, a *Archive, m *Manifest, p piece, include func(room.ID) bool) error {
	return a.index(ctx, m.Layers[p.layer], func(number int, part *wire.Part) error {
		id := room.ID{App: part.App, Room: part.Room}
		if number == p.number && r.have[id].in(p.layer) && !r.lost[id] && include(id) {
			r.lost[id] = true
			r.failed(id, p.err.Error())
		}
		return nil
	})
}

// apps reads what a backup has of the directory.
func (a *Archive) apps(ctx context.Context, m *Manifest) (apps []directory.App, err error) {
	text, err := a.get(ctx, m.Apps)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, &apps); err != nil {
		return nil, &Damaged{path.Join(objects, m.Apps.Hash), err.Error()}
	}
	return apps, nil
}

// objectsOf says which objects have events of some rooms.
func (a *Archive) objectsOf(ctx context.Context, m *Manifest, some func(room.ID) bool) (wanted func(layer, number int) bool, err error) {
	type object struct{ layer, number int }
	of := map[object]bool{}
	for i, l := range m.Layers {
		err := a.index(ctx, l, func(number int, p *wire.Part) error {
			if some(room.ID{App: p.App, Room: p.Room}) {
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

// run reads the included rooms from the archive, and gives each part to the lane of its room.
func (r *restoration) run(ctx context.Context, a *Archive, m *Manifest, include func(room.ID) bool) error {
	wanted, err := a.objectsOf(ctx, m, include)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	seed := maphash.MakeSeed()
	all := make([]chan *wire.Part, lanes)
	var running sync.WaitGroup
	for i := range all {
		l := &lane{r: r, ctx: ctx, are: make(map[room.ID]half)}
		all[i] = make(chan *wire.Part, laneRooms)
		running.Go(func() {
			if err := l.run(all[i], stop); err != nil {
				stop(err)
			}
		})
	}
	err = a.scan(ctx, m, wanted, func(p piece) error {
		if damaged := (*Damaged)(nil); errors.As(p.err, &damaged) {
			return r.lose(ctx, a, m, p, include)
		} else if p.err != nil {
			return p.err
		}
		for _, part := range p.parts {
			id := room.ID{App: part.App, Room: part.Room}
			if !include(id) || !r.have[id].in(p.layer) || r.lost[id] {
				continue
			}
			r.waiting.take(part.SizeVT())
			all[maphash.Comparable(seed, id)%lanes] <- part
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
	if len(r.done.Failed) < failuresKept {
		r.done.Failed = append(r.done.Failed, Failure{id.App, id.Room, why})
	}
}
