package room

import "encoding/binary"

// A room is deleted by its last event. From then on nobody reads it or says something there, and its
// inboxes and webhooks hear that it is over. After that Remove takes away all that the group has of
// it but its State, so that its name is never given again: clients may still follow it by a seq, and
// have messages for it that they send once more. Any of these would else come to another room.

// deleted is the refusal of a room that was deleted.
func deleted(id ID) *Refusal {
	return refuse(CodeDeleted, "room %s was deleted, and its name cannot be reused", id.Room)
}

// end deletes a room.
func (s *State) end(me *actor) *Refusal {
	if r := s.needs(me, Delete); r != nil {
		return r
	}
	if s.holds(me) {
		return refuse(CodeForbidden, "the messages of room %s cannot be deleted: the room has a legal hold", me.ID.Room)
	}
	s.Deleted = true
	return nil
}

// Removed reports whether nothing is left of a deleted room but its State.
func (s *State) Removed() bool { return s.Deleted && s.Cut == s.Head }

// empty removes a part of what a deleted room has, and acks with its last event as long as something
// is left.
func (m *Machine) empty(s Store, room *cached) Result {
	is := &room.state
	if is.Removed() {
		return Result{}
	}
	left := forgetKeys
	for _, table := range tablesOfRooms {
		m.deleteSome(s, appendKey(nil, table, room.id), &left)
	}
	m.members.forget(room.id)
	m.recent -= len(room.recent.keys)
	room.recent, room.owed = recent{floor: lastReceipt(s, room.id)}, [listeners]owing{}
	if left == 0 {
		return Result{Ack: Ack{Seq: is.Head}}
	}
	is.Members, is.Rules = 0, Rules{Uncounted: is.Uncounted, Deleted: true, Cut: is.Head}
	m.touch(room)
	m.litter(s)
	return Result{}
}

// keyLitter says since when, by the log, something waits to be scrubbed that nobody has ordered yet.
var keyLitter = []byte{tableScrub, tableState}

// litter notes that what was just removed is to go from the disks, too.
func (m *Machine) litter(s Store) {
	if _, some := s.Get(keyLitter); !some {
		s.Set(keyLitter, binary.BigEndian.AppendUint64(nil, uint64(m.now)))
	}
}

// Litter returns since when something that was removed waits to go from the disks, Unix milliseconds;
// 0 = nothing does.
func Litter(r Reader) int64 {
	v, ok := r.Get(keyLitter)
	if !ok {
		return 0
	}
	return int64(binary.BigEndian.Uint64(v))
}

// Removable reports whether Remove may take away what is left of a deleted room: all inboxes have
// heard that it is over, and webhooks and named consumers, too, unless that was before a time, in Unix milliseconds.
func Removable(r Reader, i Info, before int64) bool {
	_, tells := OwedOf(r, Inboxes, i.ID)
	_, owes := OwedOf(r, Webhooks, i.ID)
	owes = owes || len(backlogsOf(r, i.ID)) > 0
	return !tells && (!owes || i.State.TS < before)
}
