package room

import (
	"bytes"
	"encoding/binary"
	"maps"
	"strings"
)

// tablesOfRooms are those of which a room may have many keys, its events last: as long as there
// are any it is known that something is left.
var tablesOfRooms = []byte{
	tableMember, tableReceipt, tableFold, tableReaction, tableThread, tablePin, tableSetting, tableConversation, tablePlace, tableNewest, tableUntold, tableOwed, tableBacklog, tableStream,
	tableRecord, tableMemberMetadata, tableEvent,
}

// wholeApp in Group has a Remove be for all rooms of an app, not for the one that it names.
const wholeApp = 1

// RemoveApp returns the command that removes a part of all that a group has of an app. It acks
// with how much that was as seq, 0 = nothing was left. Until then the group refuses all for the app.
func RemoveApp(app string) Command {
	return Command{ID: ID{app, "all"}, Kind: Remove, Group: wholeApp}
}

// remove removes a part of a room or an app.
func (m *Machine) remove(s Store, c *Command, room *cached) Result {
	if c.Group == wholeApp {
		return m.removeApp(s, c.ID.App)
	}
	if room.here() && room.state.Deleted {
		return m.empty(s, room)
	}
	if room.here() { // it takes nothing any more, and goes as one that has left
		m.turn(s, room, departed)
		m.countRooms(s, -1)
	}
	if room.phase == departed {
		m.litter(s)
	}
	return m.forget(s, room)
}

// tableRemoved has the apps of which a part was removed, with a 0x00 behind the name: what is
// left of them is no room.
const tableRemoved = 'x'

// removing reports whether a part of an app was removed, and the rest has yet to be.
func (m *Machine) removing(s Reader, app string) bool {
	if !m.removed.known {
		m.removed = removedApps{known: true, apps: map[string]bool{}}
		s.Scan([]byte{tableRemoved}, []byte{tableRemoved + 1}, func(key, _ []byte) bool {
			m.removed.apps[strings.TrimSuffix(string(key[1:]), "\x00")] = true
			return true
		})
	}
	return m.removed.apps[app]
}

// removedApps are those of tableRemoved, as far as they were read.
type removedApps struct {
	known bool
	apps  map[string]bool
}

func (m *Machine) removeApp(s Store, app string) Result {
	if !m.removing(s, app) {
		m.removed.apps[strings.Clone(app)] = true
		s.Set(prefixOfApp(tableRemoved, app), nil)
	}
	m.flush(s) // or what is in memory would come back
	going := func(id ID, r *cached) bool {
		if id.App == app {
			m.recent -= len(r.recent.keys)
		}
		return id.App == app
	}
	maps.DeleteFunc(m.young, going)
	maps.DeleteFunc(m.old, going)
	m.members = members{}
	left := forgetKeys
	for _, table := range append([]byte{tableState, tableTransit, tableMoved}, tablesOfRooms...) {
		n := m.deleteSome(s, prefixOfApp(table, app), &left)
		switch {
		case table == tableState:
			m.countRooms(s, -n)
		case table == tableMoved && n > 0:
			p := m.placed(s)
			p.elsewhere -= uint64(n)
			p.dirty = true
		}
	}
	if left < forgetKeys {
		return Result{Ack: Ack{Seq: uint64(forgetKeys - left)}}
	}
	delete(m.removed.apps, app)
	s.Delete(prefixOfApp(tableRemoved, app))
	return Result{}
}

// HasApp reports whether a group has rooms of an app, or what is left of them while it is removed.
func HasApp(r Reader, app string) bool {
	_, removing := r.Get(prefixOfApp(tableRemoved, app))
	return removing || len(List(r, app, "", 1)) > 0
}

func prefixOfApp(table byte, app string) []byte { return append(append([]byte{table}, app...), 0) }

// deleteSome deletes up to left keys with a prefix, of events with their times in tableLater, and
// counts them.
func (m *Machine) deleteSome(s Store, prefix []byte, left *int) (n int) {
	var keys, times [][]byte
	s.Scan(prefix, prefixEnd(prefix), func(key, value []byte) bool {
		if *left == 0 {
			return false
		}
		*left--
		keys = append(keys, bytes.Clone(key))
		if key[0] == tableEvent {
			if e := must(m.cfg.Decode(value[1:])); e.due() > 0 {
				times = append(times, appendLaterKey(e.due(), stateKeyID(key[:len(key)-8]), e.Seq))
			}
		}
		return true
	})
	for _, key := range append(times, keys...) {
		s.Delete(key)
	}
	return len(keys)
}

// tableScrub has nothing else: how often all replicas of the group were to scrub their disks.
const tableScrub = 'z'

// scrub has each replica remove from its disk what is deleted by now, once it has applied this.
func (m *Machine) scrub(s Store) Result {
	n := Scrubs(s) + 1
	s.Set([]byte{tableScrub}, binary.BigEndian.AppendUint64(nil, n))
	s.Delete(keyLitter)
	return Result{Ack: Ack{Seq: n}}
}

// Scrubs returns how often all replicas of a group were to scrub their disks.
func Scrubs(r Reader) uint64 {
	v, ok := r.Get([]byte{tableScrub})
	if !ok {
		return 0
	}
	return binary.BigEndian.Uint64(v)
}
