package channels

import (
	"context"
	"sync"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// The settings that decide a room's name, and whether it is public.
const settingTitle, settingRead, settingJoin = "title", "needs.read", "needs.join"

// maxKnownRooms limits the rooms of which a node remembers that they exist. Beyond it, it forgets all.
const maxKnownRooms = 10_000

// PreSend returns the step that keeps the names of a team's public channels unique, and audits archiving.
func (s *Service) PreSend() router.Step { return router.Step{Name: "channels", Plan: s.plan} }

func (s *Service) plan(c room.Command) (router.Plan, error) {
	setting := ""
	if c.Kind == room.Set && c.Detail != nil {
		setting = c.Detail.Key
	}
	names := c.Kind == room.Create || mayCreateBySending(&c) ||
		setting == settingTitle || setting == settingRead || setting == settingJoin
	switch {
	case !names && setting != room.SettingArchived, c.Detail.Imported(), c.Options&room.RetryOnly != 0:
	case !s.cfg.Cluster.Supports(directory.LevelRelease07):
	case !names:
		return router.Plan{Command: c, Finished: s.auditor(c.ID, c.User, c.Content != "")}, nil
	case s.isTeam(c.ID.App) && len(room.Parties(c.ID.Room)) == 0:
		return s.planNaming(c), nil
	}
	return router.Plan{Command: c}, nil
}

// mayCreateBySending reports whether a command makes a missing room an open one, which is public.
func mayCreateBySending(c *room.Command) bool { return c.Kind < room.Create && c.Access == room.Open }

func (s *Service) isTeam(name string) bool {
	app, _ := s.cfg.Cluster.State().App(name)
	return app.TeamDomain != ""
}

// auditor returns the function that records that a user has archived or reopened a room.
func (s *Service) auditor(id room.ID, user string, archives bool) func(error) {
	entry := admin.AuditEntry{By: user, Action: "ReopenRoom", Fields: map[string]string{"room": id.Room}}
	if archives {
		entry.Action = "ArchiveRoom"
	}
	return func(err error) {
		if err == nil {
			s.cfg.Tasks.Go(func() { s.cfg.Record(id.App, entry) })
		}
	}
}

// planNaming returns the plan for a command that may give a public channel a name.
func (s *Service) planNaming(c room.Command) router.Plan {
	id := c.ID
	if mayCreateBySending(&c) && s.turns.exists(id) {
		return router.Plan{Command: c}
	}
	previous, own := s.turns.begin(&c)
	n := &naming{Service: s}
	plan := router.Plan{Command: c, Finished: func(err error) {
		n.unlock(err)
		s.turns.end(id, own, err == nil)
	}}
	if own != nil && own.keepsPrivate { // a new group opens after one round trip, and also at an offline site
		if c.Kind == room.Set {
			plan.Command = c.IfPrivate()
		}
		return plan
	}
	plan.Wait = func(c room.Command) (room.Command, error) { return n.check(c, previous) }
	plan.MapError = func(err error) error {
		if n.taken != nil && wire.Code(err) == wire.CodeNotFound {
			return n.taken
		}
		return err
	}
	return plan
}

// A turn is a command in flight that may change a room's name or make it public. A client need not wait
// for one ack before it sends the next command, so a check waits for the turn before its own.
type turn struct {
	done chan struct{}
	// keepsPrivate is set for the creation of a private room, and for the titles that follow it at once.
	keepsPrivate bool
}

// await returns when a turn, which may be nil, has ended.
func (t *turn) await(ctx context.Context) error {
	if t == nil {
		return nil
	}
	select {
	case <-t.done:
		return nil
	case <-ctx.Done():
		return wire.Errorf(wire.CodeUnavailable, "an earlier change of the room is not finished").After(retries.Delay)
	}
}

// turns orders the commands that pass this node.
type turns struct {
	mu    sync.Mutex
	last  map[room.ID]*turn
	known map[room.ID]bool // rooms that exist, so that a send to them needs no check
}

// begin returns the room's last turn, if any, and that of a command. A send needs none of its own behind
// another turn, so that a burst of sends does not wait for each ack.
func (ts *turns) begin(c *room.Command) (previous, own *turn) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	previous, own = ts.last[c.ID], &turn{done: make(chan struct{})}
	followsPrivate := previous != nil && previous.keepsPrivate
	switch {
	case c.Kind == room.Create:
		own.keepsPrivate = c.Access > room.Inbox || !(&room.State{Access: c.Access}).Public()
	case c.Kind == room.Set:
		own.keepsPrivate = followsPrivate && c.Detail.Key == settingTitle
	case previous != nil:
		return previous, nil
	}
	ts.last[c.ID] = own
	return previous, own
}

// end ends a turn, which may be nil.
func (ts *turns) end(id room.ID, t *turn, committed bool) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if committed {
		if len(ts.known) >= maxKnownRooms {
			clear(ts.known)
		}
		ts.known[id] = true
	}
	if t == nil {
		return
	}
	close(t.done)
	if ts.last[id] == t {
		delete(ts.last, id)
	}
}

func (ts *turns) exists(id room.ID) bool {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	return ts.known[id]
}

// forgetRooms runs when an app ends, because another may get its name.
func (ts *turns) forgetRooms(string) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	clear(ts.known)
}
