package push

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/setup"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/room"
)

// inboxState is what the leader of an inbox remembers.
type inboxState struct {
	key consumer.Key
	residence

	visiting  chan struct{} // a lock for the fields below
	head      uint64        // they have the inbox's events up to this one; 0 = it must be read
	seen      uint32        // conversations.Service.Changes before that read
	delivered uint64        // the inbox's events are finished up to this one
	records   records
	devices   []*deviceState // those that nodes send to
	topics    map[topicKey]*topic
	changes   map[topicKey]*change
	versions  uint64        // counts those of all changes
	deletions []deletion    // oldest first
	allRead   bool          // the user has had nothing unread, so no later read ends an earlier leader's alert
	started   chan struct{} // closed when the last delivery has ended
}

// records are a user's devices and preferences.
type records struct {
	key         deviceKey
	devices     []device
	gone        []device // browsers that may still renew their subscription
	preferences preferences
	blocks      uint64 // the version of the user's blocks; 0 = there are none
}

// deviceState schedules the deliveries to one registration.
type deviceState struct {
	device
	origin    string
	running   bool // a delivery is under way
	failures  int
	notBefore time.Time // after a failure; even a ring waits for it
	refilled  time.Time // when its allowance is deviceBurst again
	nextBadge time.Time // no push that only sets the badge goes earlier
	badge     *int      // the last that it was sent; nil = unknown
	recount   recount
	// shown has the message that a browser last received about each topic; see change.showsDeleted.
	shown map[*topic]uint64
}

// reset forgets what was read and sent.
func (st *inboxState) reset() {
	st.topics, st.changes = map[topicKey]*topic{}, map[topicKey]*change{}
	st.head, st.records, st.devices, st.deletions, st.allRead = 0, records{}, nil, nil, false
}

// snapshot is what one read has found new in an inbox.
type snapshot struct {
	head    uint64
	records records
	stored  []storedChange
	updates []entryUpdate
	threads map[*topic]room.Conversation // the entries of those with a change
	lowered uint64                       // the first event that may have lowered the badge, or 0
	notices []userNotice
}

// refresh brings the topics up to the inbox, which has at least minHead events, and to the notices
// that have arrived. st.visiting is held.
func (s *Service) refresh(ctx context.Context, st *inboxState, minHead uint64) (setup.Settings, error) {
	settings, enabled, err := s.settings(ctx, st.key.ID.App)
	if err != nil {
		return settings, err
	}
	notices, seen := s.memory.notices(st), s.cfg.Lists.Changes(st.key.ID)
	inbox := &snapshot{head: st.head, records: st.records}
	current := st.head >= max(1, minHead) && st.seen == seen && slices.Equal(settings.DeviceKey, st.records.key)
	if current && !slices.ContainsFunc(notices, st.needsStore) {
		s.readNotices(nil, nil, st, inbox, notices)
	} else if err := s.readInbox(st, inbox, settings.DeviceKey, notices); err != nil {
		return settings, err
	}
	st.head, st.seen, st.records = inbox.head, seen, inbox.records
	s.selectDevices(st, settings.Credentials)
	if !enabled || len(st.devices) == 0 {
		s.skip(st, notices)
		return settings, nil
	}
	wall := s.cfg.Cluster.Now()
	s.applyEvents(ctx, st, inbox, wall)
	for i := range inbox.notices {
		st.applyNotice(&inbox.notices[i], wall)
		s.memory.applied(st, inbox.notices[i].notice)
	}
	for _, c := range st.changes {
		c.decide(st.records.preferences, st.devices, wall)
	}
	return settings, nil
}

// skip finishes everything for an inbox that nothing can be sent to.
func (s *Service) skip(st *inboxState, notices []receipt) {
	if st.head == 0 { // rooms must look for the inbox elsewhere
		s.memory.drop(st.key)
		s.deviceless.changed(st.key.Group, st.key.ID)
	}
	for _, r := range notices {
		s.memory.applied(st, r.notice)
	}
	st.delivered = st.head
	st.reset()
}

func (s *Service) readInbox(st *inboxState, inbox *snapshot, key deviceKey, notices []receipt) error {
	tasks.GrowStack()
	id := st.key.ID
	decrypter := s.cfg.Keys.Decrypter(id)
	err := s.cfg.Replicas.Read(st.key.Group, func(r consensus.Reader) {
		state, _ := room.Load(r, id)
		if state.Head < max(st.head, st.delivered) { // it was erased
			st.delivered = 0
			st.reset()
		}
		inbox.head = state.Head
		hasRecord := inbox.readEvents(r, decrypter.Decode, st)
		if hasRecord || st.head == 0 || !slices.Equal(key, st.records.key) {
			inbox.records = readRecords(r, decrypter.Decode, id, key)
		}
		s.readNotices(r, decrypter.Decode, st, inbox, notices)
	})
	return cmp.Or(err, decrypter.Err())
}

// needsStore reports whether the memory of an unchanged inbox is not enough to read a notice.
func (st *inboxState) needsStore(from receipt) bool {
	hasReply := slices.ContainsFunc(from.notice.Messages, func(m peerop.NoticeMessage) bool { return m.Thread != 0 })
	return hasReply || st.records.blocks != 0 || st.topics[topicKey{room: from.notice.Room}] == nil
}

// readNotices uses r and decode only if the inbox has changed, or needsStore says so.
func (s *Service) readNotices(r room.Reader, decode replica.Decoder, st *inboxState, inbox *snapshot, notices []receipt) {
	for _, from := range notices {
		n := userNotice{receipt: from}
		if t := st.topics[topicKey{room: from.notice.Room}]; t != nil && inbox.head == st.head {
			n.entry = t.entry
		} else {
			n.entry, _ = room.ConversationOf(r, decode, st.key.ID, from.notice.Room)
		}
		if n.read(r, st.key.ID, &inbox.records, s.cfg.Cluster.Now().UnixMilli()) {
			inbox.notices = append(inbox.notices, n)
		}
	}
}

func readRecords(r room.Reader, decode replica.Decoder, inbox room.ID, key deviceKey) records {
	all := storedDevices(r, decode, inbox, key)
	devices := usable(all)
	gone := slices.DeleteFunc(all, func(d device) bool { return d.Gone.IsZero() })
	return records{key, devices, gone, localPreferences(r, decode, inbox), room.RecordsVersion(r, inbox, room.RecordBlocks)}
}

// selectDevices follows the user's registrations and the app's providers.
func (s *Service) selectDevices(st *inboxState, credentials provider.Credentials) {
	s.removeExpired(st)
	known := st.devices
	st.devices = nil
	for _, d := range st.records.devices {
		if d.Provider == provider.Other || !credentials.Has(d.Provider) || s.badTokens.has(st.key.ID.App, credentials.APNs, d) {
			continue
		}
		if i := slices.IndexFunc(known, func(old *deviceState) bool { return old.version == d.version }); i >= 0 {
			st.devices = append(st.devices, known[i])
		} else {
			st.devices = append(st.devices, &deviceState{device: d, origin: cmp.Or(d.Origin(), d.Provider+d.Environment)})
		}
	}
}
