package room

import (
	"encoding/binary"
	"strings"
)

// A named consumer has a backlog record of its own in each room, so one that stalls delays no
// other. Command.Consumers creates the record in the same batch as the event. A Deliver that
// names the consumer advances the record, and deletes it when nothing is left.
const (
	// tableBacklog is keyed by room and consumer name. Values have the format of tableWebhookBacklog,
	// without cursors.
	tableBacklog = 'n'
	// MaxConsumers limits the number of names in Command.Consumers.
	MaxConsumers = 8
	// MaxConsumerNameBytes limits the length of a consumer's name.
	MaxConsumerNameBytes = 32
)

// UsesConsumers reports whether an encoded command names consumers. Releases without named
// consumers answer such a command with newer_format.
func UsesConsumers(command []byte) bool {
	_, command = cutOptions(command)
	return len(command) > 0 && command[0] == consumersVersion
}

// cutConsumers splits an encoded command into its consumer names and the command that they wrap,
// dropping any options.
// inner is nil if the names are empty, truncated or not in canonical form.
func cutConsumers(b []byte) (names, inner []byte) {
	if _, b = cutOptions(b); len(b) == 0 || b[0] != consumersVersion {
		return nil, b
	}
	n, size := binary.Uvarint(b[1:])
	if size <= 0 || n == 0 || b[size] == 0 || n > uint64(len(b)-1-size) {
		return nil, nil
	}
	return b[1+size:][:n], b[1+size+int(n):]
}

// checkConsumers validates c.Consumers.
func (c *Command) checkConsumers() *Refusal {
	if c.Consumers == "" {
		return nil
	}
	limit := MaxConsumers
	switch {
	case c.Kind == Deliver && c.Group == 0 && c.Content == "":
		limit = 1
	case c.Kind >= Claim:
		return refuse(CodeBadRequest, "%v cannot name consumers: this is allowed only for events, and for a deliver command that has no listener and no cursors", c.Kind)
	}
	if n := strings.Count(c.Consumers, ",") + 1; n > limit {
		return refuse(CodeBadRequest, "%v names %d consumers, the limit is %d", c.Kind, n, limit)
	}
	for name := range strings.SplitSeq(c.Consumers, ",") {
		if r := checkName("consumer name", name, MaxConsumerNameBytes); r != nil {
			return r
		}
	}
	return nil
}

func backlogKey(id ID, consumer string) []byte {
	return append(appendKey(nil, tableBacklog, id), consumer...)
}

// markConsumers starts a backlog at the room's last event for each of the consumers that has none.
func (m *Machine) markConsumers(s Store, room *cached, consumers string) {
	if consumers == "" {
		return
	}
	for name := range strings.SplitSeq(consumers, ",") {
		key := backlogKey(room.id, name)
		if _, ok := s.Get(key); !ok {
			s.Set(key, binary.AppendUvarint([]byte{backlogVersion}, room.state.Head-1))
		}
	}
}

// advanceConsumer applies a Deliver that names a consumer.
func advanceConsumer(s Store, c *Command, room *cached) {
	key := backlogKey(room.id, c.Consumers)
	if c.Placement == room.state.Head || room.state.Removed() {
		s.Delete(key)
		return
	}
	s.Set(key, binary.AppendUvarint([]byte{backlogVersion}, c.Placement))
}

// Backlog returns a named consumer's record for a room, or false if it has no backlog there.
func Backlog(r Reader, consumer string, id ID) (Owed, bool) {
	key := backlogKey(id, consumer)
	v, ok := r.Get(key)
	if !ok {
		return Owed{}, false
	}
	return decodeBacklog(key, v), true
}

// BacklogsAfter returns up to limit records of a named consumer, in key order, for the rooms after
// the given one. The zero ID is before all rooms.
func BacklogsAfter(r Reader, consumer string, after ID, limit int) (rooms []Owed) {
	if limit <= 0 {
		return nil
	}
	suffix := "\x00" + consumer
	r.Scan(keyAfter(tableBacklog, after), []byte{tableBacklog + 1}, func(key, value []byte) bool {
		if strings.HasSuffix(string(key), suffix) {
			rooms = append(rooms, decodeBacklog(key, value))
		}
		return len(rooms) < limit
	})
	return rooms
}

// backlogsOf returns the records of all named consumers for a room.
func backlogsOf(r Reader, id ID) (all []Owed) {
	prefix := appendKey(nil, tableBacklog, id)
	r.Scan(prefix, prefixEnd(prefix), func(key, value []byte) bool {
		all = append(all, decodeBacklog(key, value))
		return true
	})
	return all
}

func decodeBacklog(key, value []byte) Owed {
	app, rest, _ := strings.Cut(string(key[1:]), "\x00")
	name, consumer, _ := strings.Cut(rest, "\x00")
	o := decodeOwed(ID{App: app, Room: name}, 0, value)
	o.Consumer = consumer
	return o
}
