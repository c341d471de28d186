package conversations

import (
	"slices"
	"sync"

	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/seal"
)

const (
	maxMirrorBytes = 128 << 20
	// maxMirrorMessages limits the messages that one mirror lists. Its entries are then derived again.
	maxMirrorMessages = 512
	// These estimate the memory of a mirror, and of an entry without its texts and lists.
	mirrorBytes, authorBytes, baseBytes = 600, 64, 720
)

// mirrors lets this node derive the entries of rooms in other nodes' replicas by itself, for as long as
// the rooms get only ordinary messages.
type mirrors struct {
	mu    sync.Mutex // keeps a mirror that has missed a report from returning to the cache
	rooms cache[room.ID, *mirror]
}

// mirror has entries that a replica has derived, and all changes that its feed has reported since
// before the first of those requests.
type mirror struct {
	origin
	news    peerop.NewMessages // merged; Head is 0 before the first report
	counts  []uint64           // the room's messages up to each of news.Authors
	members map[string]*base
	since   uint64 // the lowest head in members; 0 = there are none
	bytes   int
}

// origin is how a mirror's entries were read. The keys are included so that removing one hides its texts.
type origin struct {
	source *source
	group  uint32
	keys   *seal.Ring
}

// open returns a room's mirror. Call it before the request whose result goes to remember.
func (ms *mirrors) open(id room.ID, from origin) *mirror {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	m, ok := ms.rooms.get(id)
	if !ok || m.origin != from {
		m = &mirror{origin: from, members: map[string]*base{}, bytes: mirrorBytes}
		ms.rooms.put(id, m, m.bytes)
	}
	return m
}

// remember adds a derived item to a mirror, unless that has ended meanwhile.
func (ms *mirrors) remember(m *mirror, it *item) {
	b := newBase(it)
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if current, _ := ms.rooms.get(it.id); current != m {
		return
	}
	m.bytes += b.size() - m.members[it.User].size()
	if delete(m.members, it.User); b != nil {
		m.members[it.User] = b
		if m.since == 0 || b.entry.Head < m.since {
			m.since = b.entry.Head
		}
	}
	ms.rooms.put(it.id, m, m.bytes)
}

// report adds new messages to a room's mirror. If news is nil, something else has changed, and the mirror ends.
func (ms *mirrors) report(from *source, id room.ID, news *peerop.NewMessages) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	m, ok := ms.rooms.get(id)
	if !ok || m.source != from {
		return
	}
	if news == nil || len(m.counts)+len(news.Authors) > maxMirrorMessages {
		ms.rooms.delete(id)
		return
	}
	m.news.Room.Head, m.news.Room.Count = news.Room.Head, news.Room.Count
	for i, author := range news.Authors {
		m.news.Authors, m.counts = append(m.news.Authors, author), append(m.counts, news.Room.Count-uint64(len(news.Authors)-1-i))
		m.news.Room.Last, m.news.Silent, m.bytes = news.Room.Last, news.Silent, m.bytes+authorBytes
	}
	ms.rooms.put(id, m, m.bytes)
}

// derive returns an item's current entry and its origin, or false if a replica must derive it.
func (ms *mirrors) derive(it *item) (result peerop.DerivedEntry, from origin, ok bool) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	m, _ := ms.rooms.get(it.id)
	if m == nil || !m.members[it.User].serves(it) {
		return result, from, false
	}
	result, ok = m.members[it.User].advance(it, m)
	return result, m.origin, ok
}

// coverage returns the origin of a room's mirror, and whether that has reached a seq and shows only
// ordinary messages after it.
func (ms *mirrors) coverage(id room.ID, seq uint64) (origin, bool) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	m, _ := ms.rooms.get(id)
	if m == nil || m.since == 0 {
		return origin{}, false
	}
	return m.origin, m.since <= seq && seq <= max(m.since, m.news.Room.Head)
}

func (ms *mirrors) dropIf(match func(room.ID, *mirror) bool) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	ms.rooms.deleteFunc(match)
}

// base is an entry as a replica has derived it. It is immutable.
type base struct {
	entry    room.Conversation
	mentions []room.Mention
	alert    uint64
	level    string
	call     uint64
	// These describe the inbox's entry from which it was derived.
	stored         storedState
	storedRead     uint64
	storedMentions []uint64
}

// storedState is what a user's marks, other than a hidden range, leave unchanged.
type storedState struct {
	role                room.Role
	epoch, head, blocks uint64
}

func stateOf(it *item) storedState {
	return storedState{it.Entry.Role, it.Entry.Epoch, it.Entry.Head, it.inbox.blocks.version}
}

// newBase returns nil for an entry that needs more than its room's new messages to stay right.
func newBase(it *item) *base {
	if it.result.Entry == nil {
		return nil
	}
	c := it.result.Entry.Conversation
	sameHistory := it.Entry.Head == 0 || it.Entry.Epoch == c.Epoch
	complete := c.OwnMore == 0 && c.Read <= c.Head
	if c.Role < room.Member || !sameHistory || !complete {
		return nil
	}
	c.Mentions = slices.Clone(c.Mentions)
	r := it.result
	return &base{c, r.Mentions, r.Alert, r.Level, r.GroupCall, stateOf(it), it.Entry.Read, it.Entry.Mentions}
}

func (b *base) size() int {
	if b == nil {
		return 0
	}
	c := &b.entry
	texts := len(c.Last.Text) + len(c.Last.Preview) + len(c.Title) + len(c.Picture)
	return baseBytes + texts + 8*(len(c.Own)+len(c.Hidden)) + authorBytes*len(c.Mentions)
}

// serves reports whether an item's stored entry differs from that of b only by marks.
func (b *base) serves(it *item) bool {
	if b == nil || b.stored != stateOf(it) || it.Entry.Read < b.storedRead {
		return false
	}
	isRead := func(seq uint64) bool { return seq <= it.Entry.Read }
	sameMentions := slices.Equal(it.Entry.Mentions, slices.DeleteFunc(slices.Clone(b.storedMentions), isRead))
	return sameMentions && slices.Equal(it.Entry.Hidden, b.entry.Hidden)
}

// advance applies the mirror's later messages and the user's marks.
func (b *base) advance(it *item, m *mirror) (result peerop.DerivedEntry, ok bool) {
	c, marks := b.entry, &it.Entry.Conversation
	result = peerop.DerivedEntry{Found: true, Alert: b.alert, Level: b.level, GroupCall: b.call}
	c.Own, c.Mentions = slices.Clone(c.Own), slices.Clone(c.Mentions)
	readCount := c.Count
	for i, author := range m.news.Authors {
		if author.Seq <= b.entry.Head {
			continue
		}
		if c.Count++; c.Count != m.counts[i] || it.inbox.blocks.Has(author.User) {
			return result, false
		}
		if author.User == it.User {
			c.Own = append(c.Own, author.Seq)
		}
		if author.Seq <= marks.Read {
			readCount = c.Count
		}
		c.Last, result.Alert = m.news.Room.Last, m.news.Room.Last.Seq
	}
	hasNewMessage := c.Count > b.entry.Count
	c.Head = max(c.Head, m.news.Room.Head)
	if hasNewMessage && m.news.Silent {
		result.Alert = 0
	}
	if marks.ReadCount != marks.Read || marks.Read > c.Head { // see withReadCount
		readCount = marks.ReadCount
	}
	c = c.Marked(&room.Detail{Key: room.MarkRead, Conversation: &room.Conversation{Read: marks.Read, ReadCount: readCount}})
	copyMarks(&c, marks)
	c.Alerts, c.AlertsChanged = marks.Alerts, marks.AlertsChanged
	// Only a replica can tell whether imported history lies between the position and the unread messages.
	readsEarlier := c.Read < b.entry.Head && c.Read > b.entry.Read
	firstUnread := c.Read < b.entry.Head && hasNewMessage && b.entry.ReadCount >= b.entry.Count
	result.Entry = &peerop.Entry{Conversation: c}
	result.Mentions = slices.DeleteFunc(slices.Clone(b.mentions), func(m room.Mention) bool { return m.Seq <= c.Read })
	return result, !readsEarlier && !firstUnread && len(c.Own) <= room.OwnKept
}

// copyMarks copies the fields that only the user sets.
func copyMarks(to, from *room.Conversation) {
	to.Delivered, to.Unread, to.Pinned, to.Archived = from.Delivered, from.Unread, from.Pinned, from.Archived
	to.Muted, to.Hidden, to.Notify, to.ReturnAfter = from.Muted, from.Hidden, from.Notify, from.ReturnAfter
}

// fromMirror derives a watched item without a request, if it can.
func (s *Service) fromMirror(it *item) bool {
	if !it.follows() {
		return false
	}
	result, from, ok := s.mirrors.derive(it)
	if !ok || !s.isCurrent(it.id, from) {
		return false
	}
	if it.tallied {
		s.keepForBadges(from.source)
	}
	it.result, it.source, it.group = result, from.source, from.group
	it.reached, it.found, it.remote = true, true, true
	return true
}

// isCurrent reports whether a mirror's feed works, and is still the right way to read its room.
func (s *Service) isCurrent(id room.ID, from origin) bool {
	c := s.cfg.Cluster
	if from.keys != s.cfg.Keys.Ring() || s.cfg.Replicas.Has(from.group) || !c.AllowsTransit(id, from.group, c.Region) {
		return false
	}
	return s.delivers(from.source) && !s.cfg.Router.GroupCutOff(from.group)
}

// Unaltered reports whether a feed shows that a room in another node's replica has had only ordinary
// messages since a seq. Then no message up to that seq was edited or deleted, and no member has left.
func (s *Service) Unaltered(id room.ID, seq uint64) bool {
	from, ok := s.mirrors.coverage(id, seq)
	return ok && s.isCurrent(id, from)
}
