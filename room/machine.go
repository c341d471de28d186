package room

import "strings"

// Config configures a Machine. Encode and Decode are required.
type Config struct {
	// Encode returns the encoding of an event that is stored and published. It
	// must be the same on every replica, and must not keep the event.
	Encode func(*Event) []byte
	// Decode is the inverse of Encode.
	Decode func([]byte) (Event, error)
	// Group is the ID of the Raft group whose log the Machine applies.
	Group uint32
	// CacheRooms bounds the rooms whose state is kept in memory, about 250
	// bytes each; 0 means 65,536.
	CacheRooms int
	// Changed, if set, is called during Apply for each room whose state is written, with its last seq.
	Changed func(id ID, head uint64)
}

// Result is the outcome of one command: an ack or a refusal.
type Result struct {
	Ack     Ack
	Refusal *Refusal // if set, Ack is empty
}

// Published is a new event to be delivered to its room's subscribers.
type Published struct {
	ID   ID
	Seq  uint64
	Data []byte // as made by Config.Encode
	Told bool   // the event requires inbox updates
	Owed bool   // the room is known to have a webhook backlog, from this event or an earlier one
	// Consumers is Command.Consumers of the event.
	Consumers string
	// PreviousTS is the time of the room's previous event, if the room is in conversation lists and
	// has at most KeptMembers members.
	PreviousTS int64
}

// Machine applies the log of one group to the rooms in the group's store. One
// goroutine at a time may use it.
type Machine struct {
	cfg Config

	// A two-generation cache. A used entry moves to young. When young is full, it replaces old.
	young, old map[ID]*cached
	recent     int // the total number of keys in all cached.recent
	members    memberCache
	dirty      []*cached // to be written at the end of the batch
	published  []Published
	relocated  []ID // see Turned
	removed    removedApps
	purged     bool // see Purged
	moving     moving

	rooms      uint64 // the number of rooms in the group
	roomsKnown bool
	roomsDirty bool
	place      placement
	epoch      groupEpoch

	facts      facts // of the command being applied
	now        int64 // the log's time
	event      Event // scratch, as key and value are
	data       []byte
	key, value []byte
}

// cached is a room in memory. A room that does not exist has the zero State.
type cached struct {
	id      ID
	state   State
	phase   phase
	recent  recent
	imports *importFilter // nil unless this Machine has seen all of a running import
	dirty   bool
	backlog [listeners]backlogStatus
}

// NewMachine returns a Machine for one group.
func NewMachine(cfg Config) *Machine {
	if cfg.CacheRooms <= 0 {
		cfg.CacheRooms = 65_536
	}
	m := &Machine{cfg: cfg}
	m.Reset()
	return m
}

// Reset discards all cached state, and the events not yet returned by Take. Call it after the store
// was replaced, for example by a snapshot.
func (m *Machine) Reset() {
	*m = Machine{cfg: m.cfg, young: make(map[ID]*cached), key: m.key, value: m.value}
}

// Apply applies encoded commands in order and returns one [Result] for each. now is their log time
// in Unix milliseconds. All writes are in s when it returns. It panics with a *Refusal if a command
// or stored value has the format of a later release.
func (m *Machine) Apply(s Store, now int64, commands [][]byte) []any {
	m.now = now
	results := make([]any, len(commands))
	for i, b := range commands {
		results[i] = m.apply(s, b)
	}
	m.flush(s)
	m.facts = facts{}
	return results
}

// Take returns the events created since the last Take, in order. Call it after the writes of Apply
// are committed, so that subscribers can read from the store every event that they receive.
func (m *Machine) Take() []Published {
	p := m.published
	m.published = nil
	return p
}

func (m *Machine) apply(s Store, b []byte) Result {
	c, refusal := decodeCommand(b)
	if refusal == nil {
		refusal = c.checkSupported()
	}
	if refusal != nil && refusal.Code == CodeNewerFormat {
		// Newer replicas apply this command. Refusing it and continuing would make this one
		// diverge.
		panic(refusal)
	}
	if refusal == nil {
		// Validate before building keys, because a name might contain 0x00.
		refusal = c.wellFormed()
	}
	if refusal != nil {
		return Result{Refusal: refusal}
	}
	room := m.room(s, c.ID)
	switch {
	case c.Kind == Claim:
		return m.claim(s, &c, room)
	case c.Kind == Elsewhere:
		return m.elsewhere(s, &c, room)
	case c.Kind == Renew:
		return m.renew(s, &c)
	case c.Kind >= Adopt:
		return m.applyInternal(s, &c, room)
	}
	if m.removing(s, c.ID.App) {
		return Result{Refusal: refuse(CodeNotFound, "app %s is being deleted", c.ID.App)}
	}
	if refusal := m.misplaced(s, &c, room); refusal != nil {
		return Result{Refusal: refusal}
	}
	if c.Options&InDeleted != 0 && c.Kind == Recall && room.state.Deleted {
		return m.recallInDeleted(s, room, &c)
	}
	if c.Options&Derived != 0 && c.Kind.isThreadState() {
		return m.commitThread(s, room, &c)
	}
	if c.revokesDevices() {
		return m.revoke(s, room, &c)
	}
	return m.commit(s, room, &c)
}

// commit applies a command to a room that is in this group, and stores its event.
func (m *Machine) commit(s Store, room *cached, c *Command) Result {
	m.facts = facts{m, s, room}
	created := room.state.Access == 0
	state, out := room.state.apply(c, m.now, &m.facts)
	if out.Refusal == nil {
		out.Ack.Epoch += m.currentEpoch(s)
	}
	if out.Event.Seq == 0 { // refused, or a duplicate
		return Result{Ack: out.Ack, Refusal: out.Refusal}
	}
	successor, refusal := m.successor(s, &state, c, &out)
	if refusal != nil {
		return Result{Refusal: refusal}
	}
	previousTS := room.state.TS * int64(oneIf(state.notifiesAll()))
	room.state = state
	m.touch(room)
	if created {
		m.countRooms(s, 1)
	}
	readsMention := m.mayReadThreadMention(s, room.id, c)
	m.store(s, room, &out)
	updatesInboxes := room.state.needsFanout(c, &out.Event) || room.state.updatesThreads(s, room.id, &out.Event)
	m.markBacklog(s, room, Inboxes, updatesInboxes)
	m.markConsumers(s, room, c.Consumers)
	m.published = append(m.published, Published{ID: room.id, Seq: out.Event.Seq, Data: m.data, Told: updatesInboxes, Owed: m.markBacklog(s, room, Webhooks, c.Owed), Consumers: c.Consumers, PreviousTS: previousTS})
	if c.Kind == Join && c.Options&Derived != 0 {
		m.keepDefaultLevel(s, room, c, uint32(1+len(out.Others)))
	}
	if c.Kind == Mark && c.Detail.Key == MarkHidden {
		m.readHiddenReplies(s, room, c)
	}
	if readsMention {
		m.clearMentionAlerts(s, room, c)
	}
	if successor != "" {
		m.appoint(s, room, c, successor)
	}
	return Result{Ack: out.Ack}
}

// touch schedules a room's state to be written at the end of the batch.
func (m *Machine) touch(room *cached) {
	if !room.dirty {
		room.dirty = true
		m.dirty = append(m.dirty, room)
	}
}

// active reports whether the room exists in this group and is not moving.
func (r *cached) active() bool { return r.phase == present && r.state.Access != 0 }

// room returns a room's state from memory or from the store.
func (m *Machine) room(s Store, id ID) *cached {
	if r, ok := m.young[id]; ok {
		return r
	}
	r, ok := m.old[id]
	if !ok {
		// Clone the ID, which would otherwise keep the whole command in memory.
		r = &cached{id: ID{App: strings.Clone(id.App), Room: strings.Clone(id.Room)}}
		if m.load(s, r) {
			r.recent.floor = lastReceipt(s, id)
		}
	}
	if len(m.young) >= max(1, m.cfg.CacheRooms/2) {
		m.flush(s) // write dirty rooms before they can be evicted
		m.old, m.young = m.young, make(map[ID]*cached)
		m.recent = 0
		for _, r := range m.old {
			m.recent += len(r.recent.keys)
		}
	}
	m.young[r.id] = r
	return r
}

// store writes what a new event adds to its room, and leaves its encoding in m.data.
func (m *Machine) store(s Store, room *cached, out *Outcome) {
	id := room.id
	m.event = out.Event
	m.data = m.cfg.Encode(&m.event)
	m.event = Event{}

	m.key = appendEventKey(m.key[:0], id, out.Event.Seq)
	m.value = append(append(m.value[:0], eventVersion), m.data...)
	s.Set(m.key, m.value)

	if out.Event.Kind == Record {
		m.storeRecord(s, id, &out.Event)
		return
	}
	if out.Event.Kind.isThreadState() {
		m.storeThread(s, id, &out.Event)
		return
	}
	if out.Event.Kind.isInboxState() {
		m.indexInboxState(s, id, &out.Event)
		return
	}
	m.storeReceipt(s, room, out.Event.User, out)
	if out.Event.Detail.Merged() {
		m.storeMerged(s, room, out)
	}
	if out.Person.User != "" {
		m.storeMember(s, room, out.Person)
		m.dropMemberMetadata(s, room, out.Event.Kind, out.Person.User)
	}
	if out.Event.Detail != nil {
		m.updateIndexes(s, id, &out.Event)
	}
	if room.state.Encrypted {
		indexMLS(s, room, &out.Event)
	}
	m.indexFollowers(s, room, &out.Event)
}

// storeReceipt stores a user's deduplication record of a new event.
func (m *Machine) storeReceipt(s Store, room *cached, user string, out *Outcome) {
	m.key = appendReceiptKey(m.key[:0], room.id, user, out.Event.ClientMsgID)
	m.value = out.Receipt.append(m.value[:0])
	room.imports.add(m.key)
	s.Set(m.key, m.value)
	m.recent += room.recent.add(recentKey(user, out.Event.ClientMsgID), m.recent < maxRecentTotal)
}

// storeMember stores a user's membership state.
func (m *Machine) storeMember(s Store, room *cached, is Person) {
	m.key = appendMemberKey(m.key[:0], room.id, is.User)
	room.imports.add(m.key)
	if is.Standing == (Standing{Role: Outsider}) {
		s.Delete(m.key)
	} else {
		m.value = is.append(m.value[:0])
		s.Set(m.key, m.value)
	}
	m.members.put(room.id, is.User, is.Standing)
}

// countRooms adjusts the group's room count.
func (m *Machine) countRooms(s Store, more int) {
	if !m.roomsKnown {
		m.rooms, m.roomsKnown = uint64(CountRooms(s)), true
	}
	m.rooms += uint64(more)
	m.roomsDirty = true
}

// flush writes the state of each room that changed, once.
func (m *Machine) flush(s Store) {
	for i, r := range m.dirty {
		m.writeState(s, r)
		r.dirty = false
		m.dirty[i] = nil
	}
	m.dirty = m.dirty[:0]
	if m.roomsDirty {
		m.value = appendNumber(m.value[:0], countVersion, m.rooms)
		s.Set([]byte{tableCount}, m.value)
		m.roomsDirty = false
	}
	m.flushPlacement(s)
}

// facts implements Facts for the room of the command being applied.
type facts struct {
	m    *Machine
	s    Store
	room *cached
}

func (f *facts) Receipt(user, clientMsgID string) (Receipt, bool) {
	f.m.key = appendReceiptKey(f.m.key[:0], f.room.id, user, clientMsgID)
	if f.room.recent.new(f.m.key[len(f.m.key)-len(clientMsgID)-1-len(user):]) || f.room.imports.lacks(f.m.key) {
		return Receipt{}, false
	}
	v, ok := f.s.Get(f.m.key)
	if !ok {
		return Receipt{}, false
	}
	return must(decodeReceipt(v)), true
}

func (f *facts) Standing(user string) Standing {
	if is, known := f.m.members.get(f.room.id, user); known {
		return is
	}
	f.m.key = appendMemberKey(f.m.key[:0], f.room.id, user)
	if f.room.imports.lacks(f.m.key) {
		return Standing{Role: Outsider}
	}
	is := loadStanding(f.s, f.m.key)
	f.m.members.put(f.room.id, user, is)
	return is
}
