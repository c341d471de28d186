package retention

import (
	"bytes"
	"encoding/binary"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/room"
)

// Pending and completed scrubs are node-local records, so they survive a restart.
// Each key starts with one of these prefixes and the group.
const (
	// movedRoomPrefix marks a room that moved to a group that this region must not store.
	// The key ends with the app, a zero byte and the room.
	movedRoomPrefix = 's'
	// scheduledPrefix marks a scrub that this node must order. The key ends with the number
	// of scrubs that the group had by then, and the period at whose end the scrub is due.
	scheduledPrefix = 'o'
	// completedPrefix holds, as its value, the last ordered scrub that the local replica completed.
	completedPrefix = 'z'
	// localScrubPrefix marks a due scrub of the node-local records. The number of an app's deletion
	// takes the place of the group, or 0 after an erasure.
	localScrubPrefix = 'E'
	// lastScrubPrefix holds when the local replica was last scrubbed; see lastScrubVersion.
	lastScrubPrefix = 'w'
	// searchedPrefix marks a group whose rooms this node has searched for copies of history.
	searchedPrefix = 'c'
	// siteSendPrefix holds a siteSend. A hash of its ID takes the place of the group.
	siteSendPrefix = 'W'
	// cutsPrefix alone holds a cutlog.State. Followed by a cutlog.User, it holds cutlog.Issues.
	cutsPrefix = 'C'
)

func groupKey(prefix byte, group uint32) []byte {
	return binary.BigEndian.AppendUint32([]byte{prefix}, group)
}

func keyGroup(key []byte) uint32 { return binary.BigEndian.Uint32(key[1:]) }

func movedRoomRecord(group uint32, id room.ID) consensus.Note {
	return consensus.Note{Key: append(groupKey(movedRoomPrefix, group), id.App+"\x00"+id.Room...), Value: []byte{1}}
}

func parseMovedRoom(key []byte) (group uint32, id room.ID) {
	app, name, _ := bytes.Cut(key[5:], []byte{0})
	return keyGroup(key), room.ID{App: string(app), Room: string(name)}
}

// scheduledScrub is a scrub that this node must order.
type scheduledScrub struct {
	group  uint32
	scrubs uint64 // the group's number of scrubs when this one was scheduled
	period uint64
}

func (s scheduledScrub) key() []byte {
	key := binary.BigEndian.AppendUint64(groupKey(scheduledPrefix, s.group), s.scrubs)
	return binary.BigEndian.AppendUint64(key, s.period)
}

func parseScheduledScrub(key []byte) scheduledScrub {
	return scheduledScrub{group: keyGroup(key), scrubs: binary.BigEndian.Uint64(key[5:]), period: binary.BigEndian.Uint64(key[13:])}
}

func completedRecord(group uint32, scrub uint64) consensus.Note {
	return consensus.Note{Key: groupKey(completedPrefix, group), Value: binary.BigEndian.AppendUint64(nil, scrub)}
}

func parseCompleted(n consensus.Note) (group uint32, scrub uint64) {
	return keyGroup(n.Key), binary.BigEndian.Uint64(n.Value)
}
