package room

import (
	"bytes"
	"encoding/binary"
	"maps"
	"strings"
)

// roomTables are the tables to clear when a room is removed. Events come last, so a room without
// events has no other data left.
var roomTables = []byte{
	tableMember, tableReceipt, tableFold, tableReaction, tableThread, tablePin, tableSetting, tableConversation, tableDeviceSlot, tableNewest, tableInboxBacklog, tableWebhookBacklog, tableBacklog, tableStream, tableCall,
	tableGroupCall, tableMerged,
	tableRecord, tableMemberMetadata, tableFollower, tableThreadUser, tableReply, tableThreadState, tableThreadList, tableThreadCounts, tableMLS, tableRevoked, tableEvent,
}

// wholeApp, as Command.Group of a Remove, selects all rooms of the app.
const wholeApp = 1

// RemoveApp returns the command that deletes one batch of an app's data from a group. Ack.Seq is
// the number of deleted keys; repeat the command until it is 0. Until then the group refuses new
// events for the app.
func RemoveApp(app string) Command {
	return Command{ID: ID{app, "all"}, Kind: Remove, Group: wholeApp}
}

// remove deletes one batch of the data of a room or an app.
func (m *Machine) remove(s Store, c *Command, room *cached) Result {
	if c.RemovesApp() && c.Placement != 0 {
		return m.purgeApp(s, c.ID.App, c.Placement)
	}
	if c.RemovesApp() {
		return m.removeApp(s, c.ID.App)
	}
	if room.active() && room.state.Deleted {
		return m.removeDeleted(s, room)
	}
	if room.active() { // stop writes, then delete it like a room that has moved out
		m.setPhase(s, room, departed)
		m.countRooms(s, -1)
	}
	if room.phase == departed {
		m.markForPurge(s)
	}
	return m.forget(s, room)
}

// tableRemoved lists the apps whose removal is in progress, and whose rooms are therefore
// incomplete. A key is the app's name and 0x00.
const tableRemoved = 'x'

// removing reports whether an app's removal is in progress.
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

// removedApps caches tableRemoved.
type removedApps struct {
	known bool
	apps  map[string]bool
}

func (m *Machine) removeApp(s Store, app string) Result {
	if !m.removing(s, app) {
		m.removed.apps[strings.Clone(app)] = true
		s.Set(prefixOfApp(tableRemoved, app), nil)
	}
	m.flush(s) // a later flush would write the deleted rooms again
	going := func(id ID, r *cached) bool {
		if id.App == app {
			m.recent -= len(r.recent.keys)
		}
		return id.App == app
	}
	maps.DeleteFunc(m.young, going)
	maps.DeleteFunc(m.old, going)
	m.members = memberCache{}
	left := deleteBatchSize
	for _, table := range append([]byte{tableState, tableTransit, tableMoved}, roomTables...) {
		n := m.deleteSome(s, prefixOfApp(table, app), &left)
		switch {
		case table == tableState:
			m.countRooms(s, -n)
		case table == tableMoved && n > 0:
			p := m.loadPlacement(s)
			p.elsewhere -= uint64(n)
			p.dirty = true
		}
	}
	if left < deleteBatchSize {
		return Result{Ack: Ack{Seq: uint64(deleteBatchSize - left)}}
	}
	delete(m.removed.apps, app)
	s.Delete(prefixOfApp(tableRemoved, app))
	return Result{}
}

// HasApp reports whether a group has rooms of an app, or is still removing the app's data.
func HasApp(r Reader, app string) bool {
	_, removing := r.Get(prefixOfApp(tableRemoved, app))
	return removing || len(List(r, app, "", 1)) > 0
}

func prefixOfApp(table byte, app string) []byte { return append(append([]byte{table}, app...), 0) }

// deleteSome deletes up to *left keys with a prefix, subtracts their number from *left and returns
// it. For events, it also deletes their entries in tableDue.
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
				times = append(times, appendDueKey(e.due(), stateKeyID(key[:len(key)-8]), e.Seq))
			}
		}
		return true
	})
	for _, key := range append(times, keys...) {
		s.Delete(key)
	}
	return len(keys)
}

// tableScrub holds the number of Scrub commands that the group has applied.
const tableScrub = 'z'

// scrub increments the counter that makes each replica purge deleted data from its disk.
func (m *Machine) scrub(s Store) Result {
	n := Scrubs(s) + 1
	s.Set([]byte{tableScrub}, binary.BigEndian.AppendUint64(nil, n))
	s.Delete(keyPurgePending)
	return Result{Ack: Ack{Seq: n}}
}

// Scrubs returns the number of Scrub commands that the group has applied. Each one asks all
// replicas to purge deleted data from their disks.
func Scrubs(r Reader) uint64 {
	v, ok := r.Get([]byte{tableScrub})
	if !ok {
		return 0
	}
	return binary.BigEndian.Uint64(v)
}
