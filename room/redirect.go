package room

import (
	"encoding/binary"
	"math"
	"slices"
)

// noGroup, as Command.Group of an Elsewhere, deletes the redirect.
const noGroup = math.MaxUint32

// DropRedirect returns the command that deletes a group's redirect for a room that no longer exists,
// so that its ID can be used again. It is refused if the group has any of the room's data, or knows
// a newer placement. It needs feature level 3.
func DropRedirect(id ID, placement uint64) Command {
	return Command{ID: id, Kind: Elsewhere, Placement: placement, Group: noGroup}
}

func (m *Machine) dropRedirect(s Store, c *Command, room *cached) Result {
	p := m.loadPlacement(s)
	if room.state.Access != 0 || c.Placement < p.newest {
		return Result{Refusal: refuse(CodeStale, "room %s or its placement has changed", c.ID.Room)}
	}
	if _, ok := Moved(s, c.ID); ok {
		s.Delete(appendKey(nil, tableMoved, c.ID))
		p.elsewhere--
		p.dirty = true
	}
	return Result{}
}

// UpdateRedirect returns the command that points a group's redirect to the group in which a room has
// arrived with the given State.Stay. It has no effect if the group knows of that move or a later one.
// It needs feature level 5.
func UpdateRedirect(id ID, group, stay uint32) Command {
	return Command{ID: id, Kind: Elsewhere, Placement: Staying(stay), Group: group}
}

func (m *Machine) updateRedirect(s Store, c *Command, room *cached, stay uint32) Result {
	_, next, exists := moved(s, c.ID)
	switch {
	case room.active() && room.state.Stay < stay:
		return Result{Refusal: refuse(CodeExists, "room %s is in this group, not in group %d", c.ID.Room, c.Group)}
	case room.active(), next >= stay:
		return Result{}
	case room.phase == departed: // the redirect names the target of the unfinished move
		return Result{Refusal: refuse(CodeStale, "room %s has just moved away, and its old data is not removed yet", c.ID.Room)}
	}
	setRedirect(s, c.ID, c.Group, stay-1)
	if !exists {
		p := m.loadPlacement(s)
		p.elsewhere++
		p.dirty = true
	}
	return Result{}
}

// setRedirect records that a room has left for a group in the given generation.
func setRedirect(s Store, id ID, group, stay uint32) {
	to := binary.BigEndian.AppendUint32([]byte{leftVersion}, group)
	s.Set(appendKey(nil, tableMoved, id), binary.BigEndian.AppendUint32(to, stay))
}

// Redirects is like [List], for the rooms that the group redirects to other groups; see [Moved].
func Redirects(r Reader, app, after string, limit int) []ID {
	return slices.DeleteFunc(Gone(r, ID{app, after}, limit), func(id ID) bool { return id.App != app })
}
