package starling

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// What goes for good goes in steps, which whoever asks for it repeats until all are done: users
// or apps are removed from the rooms of each group, and then each replica scrubs its disk.
const (
	queryErase        = "users.erase"          // APP USER GROUP [AFTER]: what the user has said in the next rooms of a group
	queryEraseHere    = "users.erase.here"     // the same, of the group's leader
	queryErasing      = "users.erasing"        // ID APP USER: note it for those who restore a backup
	queryErased       = "users.erased"         // APP [AFTER]: these notes
	queryAppDelete    = "apps.delete"          // ID APP [even-held | GROUP]: the app, or a part of what a group has of it
	queryHeldHere     = "apps.held.here"       // what rooms of an app a node knows that keep all that was said
	queryLeftHere     = "apps.left.here"       // which groups that a node leads have something of an app
	queryScrub        = "groups.scrub"         // GROUP: have all replicas scrub their disks
	queryScrubbed     = "groups.scrubbed"      // how far they are
	queryScrubbedHere = "groups.scrubbed.here" // of one node
)

// RemovedInfo is the answer to the queries "apps.delete" and "groups.scrub".
type RemovedInfo struct {
	Group uint32 `json:"group"`
	// More is left in the group of the app.
	More bool `json:"more"`
	// Scrub is the number of the scrub that all replicas have to do.
	Scrub uint64 `json:"scrub"`
}

// ScrubbedInfo is a replica in the answer to the query "groups.scrubbed". Who does not answer is
// left out.
type ScrubbedInfo struct {
	Group uint32 `json:"group"`
	Node  string `json:"node"`
	// Done is the last scrub that the replica has done, and Wanted the last that it knows of.
	Done   uint64 `json:"done"`
	Wanted uint64 `json:"wanted"`
}

// removalQuery answers the queries above.
func (n *Node) removalQuery(ctx context.Context, p relay.Peer, q *wire.Query) (answer []byte, ok bool, err error) {
	bounds, ok := map[string]arity{
		queryErase: {3, 4}, queryEraseHere: {3, 4}, queryErasing: {3, 3}, queryErased: {1, 2}, queryAppDelete: {2, 3}, queryHeldHere: {0, 0}, queryLeftHere: {0, 0}, queryScrub: {1, 1}, queryScrubbed: {0, 0}, queryScrubbedHere: {0, 0}, queryLeaveErased: {4, 4},
	}[q.What]
	if !ok {
		return nil, false, nil
	}
	if err := bounds.count(q); err != nil {
		return nil, true, err
	}
	var result any
	switch a := q.Args; q.What {
	case queryErase, queryEraseHere:
		result, err = n.erase(ctx, q)
	case queryLeaveErased:
		result, err = n.leaveHere(ctx, q.App, a)
	case queryErasing:
		result, err = n.noteErased(ctx, a[0], a[1], a[2])
	case queryErased:
		result, err = n.erased(ctx, a[0], strings.Join(a[1:], ""))
	case queryAppDelete:
		result, err = n.deleteApp(ctx, p.User, a[0], a[1], a[2:])
	case queryHeldHere:
		result = n.heldHere(q.App)
	case queryLeftHere:
		result = n.leftHere(q.App)
	case queryScrub:
		result, err = n.orderScrub(ctx, a[0])
	case queryScrubbed:
		result = gather(ctx, n, &wire.Query{What: queryScrubbedHere}, n.scrubbedHere())
	default:
		result = n.scrubbedHere()
	}
	if err != nil {
		return nil, true, err
	}
	answer, err = json.Marshal(result)
	return answer, true, err
}

// deleteApp ends an app: its tokens are good for nothing any more. Then it removes a part of what
// a group has of it.
func (n *Node) deleteApp(ctx context.Context, user, id, app string, more []string) (info RemovedInfo, err error) {
	if app == directory.SystemApp {
		return info, wire.Errorf(wire.CodeForbidden, "app %q is the mesh's own", app)
	}
	if len(more) == 0 {
		if err := n.lets(ctx, app); err != nil {
			return info, err
		}
	}
	if len(more) == 0 || more[0] == evenHeld {
		return info, n.dir.change(ctx, id, user, directory.Change{DeleteApp: app})
	}
	if _, ok := n.dir.state().App(app); ok {
		return info, wire.Errorf(wire.CodeConflict, "app %q is there: delete it first", app)
	}
	if info.Group, err = groupOf(more[0]); err != nil {
		return info, err
	}
	ack, err := n.proposeWait(ctx, info.Group, room.RemoveApp(app))
	if info.More = ack.GetSeq() > 0; info.More {
		err = (*scrubber)(n).owe(info.Group) // who asks may be interrupted before they order that
	}
	return info, err
}

// evenHeld says that an app is to be deleted though rooms of it keep all that was said.
const evenHeld = "even-held"

// lets refuses to have an app go of which a room keeps all that was said, by its setting hold. One
// that is being removed already has no say any more.
func (n *Node) lets(ctx context.Context, app string) error {
	if _, ok := n.dir.state().App(app); !ok {
		return nil
	}
	if missing := n.missingGroups(); len(missing) > 0 {
		return wire.Errorf(wire.CodeUnavailable, "group %d cannot be reached: nobody knows whether one of its rooms is under hold", missing[0]).After(time.Second)
	}
	held := gather(ctx, n, &wire.Query{What: queryHeldHere, App: app}, n.heldHere(app))
	if len(held) == 0 {
		return nil
	}
	return wire.Errorf(wire.CodeForbidden, "room %q keeps all that was said, by its setting hold: take that away, or say --even-held", slices.Min(held))
}

// heldHere returns a room of an app that keeps all that was said, for each group here that has one.
func (n *Node) heldHere(app string) []string {
	rooms := []string{}
	groups, _ := n.host.Held()
	for _, group := range groups {
		_ = n.host.Read(group, func(r consensusReader) { rooms = append(rooms, room.Held(r, app)...) })
	}
	return fitting(rooms)
}

// vacant refuses the name of an app whose deletion was interrupted: the next one would have its rooms.
// Groups that do not answer are not waited for, or no app could be made while any box is cut off.
func (n *Node) vacant(ctx context.Context, app string) error {
	if left := gather(ctx, n, &wire.Query{What: queryLeftHere, App: app}, n.leftHere(app)); len(left) > 0 {
		return wire.Errorf(wire.CodeConflict, "group %d still has rooms of an earlier app %q: take another name, or delete that again", slices.Min(left), app)
	}
	return nil
}

func (n *Node) leftHere(app string) (groups []uint32) {
	for _, s := range n.host.Status() {
		_ = n.host.Read(s.ID, func(r consensusReader) {
			if s.State == "leader" && room.HasApp(r, app) {
				groups = append(groups, s.ID)
			}
		})
	}
	return groups
}

func (n *Node) orderScrub(ctx context.Context, arg string) (info RemovedInfo, err error) {
	if info.Group, err = groupOf(arg); err != nil {
		return info, err
	}
	ack, err := n.proposeWait(ctx, info.Group, scrubCommand)
	info.Scrub = ack.GetSeq()
	return info, err
}

// noteScrubbed is the first byte of the key of the last scrub of a group that its replica on this
// node was ordered to do, and has done.
const noteScrubbed = 'z'

func scrubbedNote(group uint32, done uint64) consensus.Note {
	return consensus.Note{Key: binary.BigEndian.AppendUint32([]byte{noteScrubbed}, group), Value: binary.BigEndian.AppendUint64(nil, done)}
}

func (n *Node) scrubbedHere() []ScrubbedInfo {
	done := map[uint32]uint64{}
	_ = n.host.Notes([]byte{noteScrubbed}, func(k consensus.Note) error {
		done[binary.BigEndian.Uint32(k.Key[1:])] = binary.BigEndian.Uint64(k.Value)
		return nil
	})
	infos := []ScrubbedInfo{}
	held, _ := n.host.Held()
	for _, group := range held {
		info := ScrubbedInfo{Group: group, Node: n.cfg.Node, Done: done[group]}
		_ = n.host.Read(group, func(r consensusReader) { info.Wanted = room.Scrubs(r) })
		infos = append(infos, info)
	}
	return infos
}

// ordered scrubs the groups whose log says so, once for each time.
func (s *scrubber) ordered(ctx context.Context) error {
	for _, i := range (*Node)(s).scrubbedHere() {
		if i.Done >= i.Wanted {
			continue
		}
		within, cancel := context.WithTimeout(ctx, scrubWithin)
		err := s.host.Scrub(within, i.Group)
		cancel()
		if err == nil {
			err = s.host.Keep(scrubbedNote(i.Group, i.Wanted))
		}
		if err != nil {
			return err
		}
		s.log.Info("audit: the disk is scrubbed of what was removed", "group", strconv.Itoa(int(i.Group)), "scrub", i.Wanted)
	}
	return nil
}
