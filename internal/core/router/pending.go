package router

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/origin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/space/budget"
	"github.com/starling-im/starling/pending"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// pendingRetryDelay is when to retry a send that must not overtake a pending one.
	pendingRetryDelay = 200 * time.Millisecond
	// maxPendingRooms bounds the rooms that a node lists; the oldest come first.
	maxPendingRooms = 200
	// pendingNotePrefix is the first byte of the note keys of pending sends.
	pendingNotePrefix = 'p'
)

// Open loads the sends that this node has accepted and not yet committed.
func (rt *Router) Open() (err error) {
	rt.pending, err = pending.Open(pending.Config{
		Store: pendingStore{rt.cfg.Replicas.Host()}, Moment: rt.Generation, Publish: rt.publishPending, Log: rt.cfg.Log,
		Seal: rt.cfg.Keys.Encrypt, Open: rt.cfg.Keys.Decrypt, Check: rt.checkPending, Unrestricted: unrestricted, DirectChanged: rt.directChanged,
	})
	if err != nil {
		return fmt.Errorf("loading pending sends from the data folder: %w", err)
	}
	return nil
}

// unrestricted is pending.Config.Unrestricted, for the commands that can have files.
func unrestricted(c room.Command) bool {
	p, _ := origin.Peer(c.Caller).(*relay.Peer)
	return p != nil && p.Reader() == c.User && !p.Guest && p.Rooms == "" && p.Lacks&(grant.Read|grant.Send) == 0 &&
		p.External == "" &&
		slices.Contains([]room.Kind{room.Message, room.Action, room.Edit, room.Later}, c.Kind)
}

// CheckPendingWith registers a check of stored sends; see pending.Config.Check. It must be called
// before the node runs.
func (rt *Router) CheckPendingWith(check func(c room.Command, accepted time.Time) error) {
	rt.pendingChecks = append(rt.pendingChecks, check)
}

// StorePendingIf registers a condition for storing an accepted send; any other is sent directly. It must
// not block, and must be registered before the node runs.
func (rt *Router) StorePendingIf(storable func(room.Command) bool) { rt.storable = storable }

// OnDirectPending registers pending.Config.DirectChanged. It must be called before [Router.Open].
func (rt *Router) OnDirectPending(changed func(room.ID)) { rt.directChanged = changed }

// HoldPendingWith registers a function that returns a retryable error while an app's pending sends
// must wait. It must not block, and must be registered before the node runs.
func (rt *Router) HoldPendingWith(hold func(app string) error) {
	rt.pendingHold = hold
	rt.CheckPendingWith(func(c room.Command, _ time.Time) error { return hold(c.ID.App) })
}

// publishPending is Publish for a send whose app may be put on hold while it is in flight.
func (rt *Router) publishPending(c room.Command, generation uint64, done Done) {
	app := c.ID.App
	rt.publish(c, generation, true, func(ack *wire.Ack, err error) {
		if err != nil && rt.pendingHold != nil && !wire.AsError(err).Retryable {
			err = cmp.Or(rt.pendingHold(app), err)
		}
		done(ack, err)
	})
}

type pendingCheck func(c room.Command, accepted time.Time) error

func (rt *Router) checkPending(c room.Command, accepted time.Time) error {
	for _, check := range rt.pendingChecks {
		if err := check(c, accepted); err != nil {
			return err
		}
	}
	return nil
}

// Pending returns the queue of pending sends, or nil before [Router.Open].
func (rt *Router) Pending() *pending.Queue { return rt.pending }

// Check verifies the invariants of the pending queue.
func (rt *Router) Check() error { return rt.pending.Check() }

// Submit publishes a command from a client session, unless it would overtake
// pending sends or the room's content may not pass through this region.
func (rt *Router) Submit(c room.Command, generation uint64, done Done) {
	if user, overtakes := rt.overtakesPending(&c); overtakes {
		e := wire.Errorf(wire.CodeOutOfOrder, "this node still has earlier messages from user %q queued for the room", user)
		if rt.Waits(c.ID) {
			e = rt.cfg.Peers.OfflineError(e.Code)
		}
		done(nil, e.After(pendingRetryDelay))
		return
	}
	// Checked here and not in Publish, so that already stored sends can leave.
	if err := rt.cfg.Cluster.CheckTransit(c.ID, rt.LikelyGroup(c.ID)); err != nil {
		done(nil, err)
		return
	}
	if c.Kind == room.Later {
		rt.setSigner(&c)
	}
	rt.Publish(c, generation, rt.cfg.Tracer.Published(&c, done))
}

// overtakesPending reports whether a command would overtake pending sends of its user, or of the
// session or call that sent it, and whose they are.
func (rt *Router) overtakesPending(c *room.Command) (user string, overtakes bool) {
	if rt.pending.Holds(c.ID, c.User) {
		return c.User, true
	}
	scope := origin.Of(c.Caller).Scope
	return c.Sender, scope != "" && rt.pending.Holds(c.ID, string(scope))
}

// Accept is [Router.Submit] for a command that may be stored on this node until
// its room is reachable. The final outcome of a stored command goes to later.
func (rt *Router) Accept(c room.Command, generation uint64, done Done, later func(*wire.Ack, error) bool) {
	rt.dropReturnAfter(&c)
	if err := rt.cfg.Keys.Require(&c); err != nil {
		done(nil, err)
		return
	}
	if err := cmp.Or(rt.resolveVisibility(&c), rt.resolveArchive(&c)); err != nil {
		done(nil, err)
		return
	}
	if (c.UsesThreads() || c.SetsNotifications()) && !rt.cfg.Cluster.Supports(directory.LevelLifecycle) { // an older release could not read the stored command
		rt.submitUnstored(c, generation, done)
		return
	}
	// A forward reads its source with the session's rights, which a stored command does not have.
	if c.ID == cluster.DirectoryRoom || !rt.mayStore(c.ID) || c.Detail != nil && c.Detail.Forward != nil || rt.followsUnstored(&c) {
		rt.submitUnstored(c, generation, done)
		return
	}
	if rt.storable != nil && !rt.storable(c) || !rt.mayStoreScheduled(&c) {
		rt.submitUnstored(c, generation, done)
		return
	}
	rt.setOptions(&c) // an older release may have to read the stored command
	rt.setSigner(&c)
	rt.pending.Accept(c, rt.cfg.Tracer.Published(&c, done), rt.cfg.Tracer.Settled(&c, later))
}

// mayStore reports whether a room's content may be written to this node's disk.
func (rt *Router) mayStore(id room.ID) bool {
	if rt.ruleExcludesNode(id) {
		return false
	}
	return rt.cfg.Cluster.MayStoreHere(rt.LikelyGroup(id)) && rt.cfg.Cluster.OwnDiskLevel() < budget.Full
}

// mayStoreScheduled is false if a command schedules a message for a room that must not be on this node's disk.
func (rt *Router) mayStoreScheduled(c *room.Command) bool {
	if c.Kind != room.Later || c.Detail == nil || c.Detail.Conversation == nil {
		return true
	}
	return rt.mayStore(room.ID{App: c.ID.App, Room: c.Detail.Conversation.Room})
}

// Watch reports a room's pending sends to notify until stop is called.
func (rt *Router) Watch(id room.ID, notify func(*wire.Pending)) (stop func()) {
	return rt.pending.Watch(id, notify)
}

func (rt *Router) localPending(admin.NoArgs) []admin.PendingInfo {
	rows := []admin.PendingInfo{}
	for _, r := range rt.pending.Rooms() {
		if len(rows) == maxPendingRooms {
			break
		}
		rows = append(rows, admin.PendingInfo{
			Node: rt.cfg.Cluster.Node, App: r.ID.App, Room: r.ID.Room, Sends: r.Sends, Refused: r.Refusals, Since: r.Oldest.UnixMilli(),
		})
	}
	return rows
}

func sortPending(rows []admin.PendingInfo) []admin.PendingInfo {
	slices.SortFunc(rows, func(a, b admin.PendingInfo) int {
		return cmp.Or(cmp.Compare(a.Since, b.Since), cmp.Compare(a.Node, b.Node), cmp.Compare(a.Room, b.Room))
	})
	return query.Fit(rows)
}

// pendingStore implements pending.Store with the notes of the node's store.
type pendingStore struct{ host replica.Host }

func (s pendingStore) key(k []byte) []byte { return append([]byte{pendingNotePrefix}, k...) }

func (s pendingStore) Keep(records []pending.Record) error {
	notes := make([]consensus.Note, len(records))
	for i, r := range records {
		notes[i] = consensus.Note{Key: s.key(r.Key), Value: r.Value}
	}
	return s.host.Keep(notes...)
}

func (s pendingStore) Get(key []byte) ([]byte, error) { return s.host.Note(s.key(key)) }

func (s pendingStore) Each(fn func(pending.Record) error) error {
	return s.host.Notes([]byte{pendingNotePrefix}, func(note consensus.Note) error {
		return fn(pending.Record{Key: note.Key[1:], Value: note.Value})
	})
}
