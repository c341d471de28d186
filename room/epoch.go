package room

// A group that is recovered with data loss starts a new epoch, because its rooms may reuse seqs
// that clients have already seen. One stored value changes the epoch of all its rooms, including
// future ones.

// tableGroupEpoch has a single key, whose value is the group's epoch.
const (
	tableGroupEpoch   = 'g'
	groupEpochVersion = 1
)

// groupEpoch is the epoch of a group in memory.
type groupEpoch struct {
	value   uint64
	known   bool // value has been loaded from the store
	changed bool // since the last call of Renewed
}

// renew applies a Renew, the first command of a new group epoch.
func (m *Machine) renew(s Store, c *Command) Result {
	if c.Placement > m.currentEpoch(s) {
		m.epoch.value, m.epoch.changed = c.Placement, true
		m.value = appendNumber(m.value[:0], groupEpochVersion, c.Placement)
		s.Set([]byte{tableGroupEpoch}, m.value)
	}
	return Result{Ack: Ack{Epoch: m.epoch.value}}
}

func (m *Machine) currentEpoch(r Reader) uint64 {
	if !m.epoch.known {
		m.epoch = groupEpoch{value: readGroupEpoch(r), known: true}
	}
	return m.epoch.value
}

// Renewed reports whether the group has started a new epoch since the last call. Call it after the
// writes of Apply are committed.
func (m *Machine) Renewed() bool {
	news := m.epoch.changed
	m.epoch.changed = false
	return news
}

func readGroupEpoch(r Reader) uint64 {
	v, ok := r.Get([]byte{tableGroupEpoch})
	if !ok {
		return 0
	}
	return must(decodeNumber("group epoch", v, groupEpochVersion))
}

// Epoch returns a room's epoch, which increases when the room may have lost events, as after
// recovery from quorum loss. It never decreases. For a room that does not exist, Epoch returns the
// epoch in which the room would be created.
func Epoch(r Reader, id ID) uint64 {
	s, ok := Load(r, id)
	if !ok {
		s.Epoch = 1
	}
	return s.Epoch + readGroupEpoch(r)
}
