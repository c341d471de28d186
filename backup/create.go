package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A Mesh is what backups are made of, and restored into. Its functions try again by
// themselves where that may help.
type Mesh interface {
	// Groups returns the groups that have rooms.
	Groups(ctx context.Context) ([]uint32, error)
	// Copy fails with ErrBarred for a group that is to be left out.
	Copy(ctx context.Context, c *wire.Copy) (*wire.Parts, error)
	Adopt(ctx context.Context, p *wire.Parts) (*wire.Parts, error)
	// Apps returns the apps of the directory; AdoptApp brings one in, and reports whether it
	// was there.
	Apps(ctx context.Context) ([]directory.App, error)
	AdoptApp(ctx context.Context, app directory.App) (present bool, err error)
	// Erased returns who was erased in an app.
	Erased(ctx context.Context, app string) (room.Erased, error)
}

// ErrBarred says that the rooms of a group must not be in the archive.
var ErrBarred = errors.New("the group's residency policy does not allow a backup in that region")

// CreateOptions say what a backup has. The zero value is all that is new in all apps.
type CreateOptions struct {
	App string // the only one; "" = all
	// Full: nothing of earlier backups is used.
	Full bool
	// Progress is called from time to time, from one goroutine after the other; may be nil.
	Progress func(Progress)
}

// Progress is how far something is.
type Progress struct {
	Rooms  int    `json:"rooms"`
	Events uint64 `json:"events"`
	Bytes  int64  `json:"bytes"` // of events, as the mesh stores them
}

// Create makes a backup of a mesh. What the last backup of the same apps has is not copied
// again. Where a group cannot be copied there is a backup nevertheless, which says in Lacks
// what it does without.
func (a *Archive) Create(ctx context.Context, mesh Mesh, o CreateOptions) (*Manifest, error) {
	began := time.Now().UTC()
	m := &Manifest{Format: format, Name: began.Format("20060102T150405.000Z"), Began: began, App: o.App, Encrypted: a.key != nil}
	all, _, err := a.List(ctx) // it builds on those that can be read
	if err != nil {
		return nil, fmt.Errorf("cannot read the earlier backups: %w", err)
	}
	if n := len(all); n > 0 && all[n-1].Name >= m.Name {
		return nil, fmt.Errorf("the existing backup %s is not older than the new one: check the clock, or retry later", all[n-1].Name)
	}
	if n := len(all); n > 0 && all[n-1].Encrypted && a.key == nil {
		return nil, fmt.Errorf("%w: the new backup would be unencrypted; give the key, or start a new archive", ErrNoKey)
	}
	c := &creation{mesh: mesh, CreateOptions: o, have: map[room.ID]known{}, half: map[room.ID]room.State{}, gone: map[room.ID]uint32{}, lacks: map[uint32]string{}}
	var lost []directory.App
	if base := baseOf(all, m); base != nil && !o.Full {
		m.Layers = slices.Clone(base.Layers)
		if lost, err = a.apps(ctx, base); err != nil {
			return nil, fmt.Errorf("cannot read the base backup %s (a full backup does not need it): %w", base.Name, err)
		}
		if c.have, err = a.rooms(ctx, base); err != nil {
			return nil, fmt.Errorf("cannot read the base backup %s (a full backup does not need it): %w", base.Name, err)
		}
	}
	if err := a.copyApps(ctx, mesh, m, lost); err != nil {
		return nil, err
	}
	if err := a.merge(ctx, m, c.have); err != nil {
		return nil, err
	}
	c.writer = a.newWriter(ctx, m.Name)
	if err := c.end(m, c.copyAll()); err != nil {
		return nil, err
	}
	m.New, m.Lacks = c.so, c.lacking()
	for _, k := range c.have {
		if k.state.Head > 0 { // else nothing of it could be copied yet
			m.Rooms++
			m.Events += k.state.Head
		}
	}
	m.Ended = time.Now().UTC()
	return m, a.save(ctx, m)
}

// baseOf returns the backup that m can build on, nil if there is none.
func baseOf(all []*Manifest, m *Manifest) *Manifest {
	for _, b := range slices.Backward(all) {
		if b.App == m.App && b.Encrypted == m.Encrypted {
			return b
		}
	}
	return nil
}

// copyApps puts the apps of a mesh into m, and those of the backups before that it has no
// more: their rooms are in m too.
func (a *Archive) copyApps(ctx context.Context, mesh Mesh, m *Manifest, before []directory.App) error {
	apps, err := mesh.Apps(ctx)
	if err != nil {
		return err
	}
	if m.App != "" {
		if apps = slices.DeleteFunc(apps, func(x directory.App) bool { return x.Name != m.App }); len(apps) == 0 {
			return wire.Errorf(wire.CodeNotFound, "app %q not found", m.App)
		}
	}
	for _, b := range before {
		if !slices.ContainsFunc(apps, func(x directory.App) bool { return x.Name == b.Name }) {
			apps = append(apps, b)
		}
	}
	text, err := json.Marshal(apps)
	if err == nil {
		m.Apps, err = a.put(ctx, text)
	}
	return err
}

// tell counts what has come, and tells who looks on.
func (c *creation) tell(parts []*wire.Part) {
	c.knows.Lock()
	defer c.knows.Unlock()
	for _, p := range parts {
		c.so.add(p)
	}
	if c.Progress != nil {
		c.Progress(c.so)
	}
}

// add counts a part.
func (x *Progress) add(p *wire.Part) {
	x.Events += uint64(len(p.Events))
	for _, e := range p.Events {
		x.Bytes += int64(len(e))
	}
	if p.Whole {
		x.Rooms++
	}
}
