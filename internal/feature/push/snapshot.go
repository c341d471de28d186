package push

import (
	"cmp"
	"slices"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/feature/conversations"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/setup"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// snapshot is an inbox at one instant.
type snapshot struct {
	after, head uint64   // the events that are not finished
	devices     []device // those that nodes send to
	changes     []change
	preferences preferences

	// These are set from feature level 4.
	derived  bool
	updates  []entryUpdate
	lowered  uint64 // see readUpdates
	notices  []userNotice
	unlisted bool // another notice waits for its entry
	recount  recount
	unread   *conversations.Unread // nil until it is needed
}

func (s *Service) readInbox(st *inboxState, settings setup.Settings, enabled bool, notices []receipt) (*snapshot, error) {
	id, inbox := st.key.ID, &snapshot{derived: s.cfg.Lists.Enabled() || len(notices)+len(st.overlays) > 0}
	changes := s.cfg.Lists.Changes(id)
	unchanged := st.records.head != 0 && st.records.changes == changes && slices.Equal(settings.DeviceKey, st.records.key)
	useRecords := func() {
		inbox.after, inbox.head, inbox.preferences = st.records.head, st.records.head, st.records.preferences
		inbox.devices = slices.DeleteFunc(slices.Clone(st.records.devices), func(d device) bool {
			return !enabled || d.Provider == provider.Other || !settings.Credentials.Has(d.Provider) || s.badTokens.has(id.App, settings.Credentials.APNs, d)
		})
	}
	if unchanged = unchanged && st.delivered >= st.records.head; unchanged && len(notices) == 0 {
		useRecords()
		return inbox, nil
	}
	decrypter := s.cfg.Keys.Decrypter(id)
	err := s.cfg.Replicas.Read(st.key.Group, func(store consensus.Reader) {
		// Entries must not be newer than the head, or a stored alert would pass for a finished one.
		if state, _ := room.Load(store, id); !unchanged || state.Head != st.records.head {
			st.readRecords(store, decrypter.Decode, state, settings.DeviceKey, changes)
		}
		if useRecords(); len(inbox.devices) == 0 {
			return
		}
		if st.delivered < inbox.head {
			inbox.readBacklog(store, decrypter.Decode, st)
		}
		for _, r := range notices {
			if n, ready := readNotice(store, decrypter.Decode, id, r, &st.records, s.cfg.Cluster.Now().UnixMilli()); ready {
				inbox.notices = append(inbox.notices, n)
			} else {
				inbox.unlisted = true
			}
		}
	})
	if err = cmp.Or(err, decrypter.Err()); err != nil {
		st.records = records{}
	}
	return inbox, err
}

// records are a user's devices and preferences, which stay valid until the inbox has another event.
type records struct {
	changes     uint32 // conversations.Service.Changes before they were read
	head        uint64 // 0 = they must be read
	key         []byte
	devices     []device
	preferences preferences
	blocks      bool // the user may have blocked others
}

func (st *inboxState) readRecords(r room.Reader, decode func([]byte) (room.Event, error), state room.State, key []byte, changes uint32) {
	id := st.key.ID
	if state.Head < max(st.scanned, st.delivered) { // it was erased
		st.reset()
	}
	if st.records = (records{changes: changes, head: state.Head, key: key}); state.Access == room.Inbox {
		st.records.devices, st.records.preferences = localDevices(r, decode, id, key), localPreferences(r, decode, id)
		st.records.blocks = room.RecordsVersion(r, id, room.RecordBlocks) > 0
	}
}

// readBacklog reads what the unfinished events have changed.
func (inbox *snapshot) readBacklog(r room.Reader, decode func([]byte) (room.Event, error), st *inboxState) {
	id := st.key.ID
	backlog, ok := room.Backlog(r, consumerName, id)
	if !ok {
		return
	}
	inbox.after = max(backlog.After, st.delivered)
	threads := room.ThreadAlertChanges(r, decode, id, inbox.after, inbox.head)
	for _, c := range append(room.AlertChanges(r, decode, id, inbox.after, inbox.head), threads...) {
		inbox.changes = append(inbox.changes, change{c, isSilent(r, decode, id, c.AlertsChanged)})
	}
	if after := max(inbox.after, st.scanned); inbox.derived && after < inbox.head {
		inbox.updates, inbox.lowered = readUpdates(r, decode, id, after, inbox.head)
	}
}

// isSilent reports whether an inbox update alerted nobody. It is false for one that was replaced.
func isSilent(r room.Reader, decode func([]byte) (room.Event, error), inbox room.ID, seq uint64) bool {
	events := room.Read(r, inbox, seq-1, 1, wire.PageBytes)
	if len(events) == 0 {
		return false
	}
	e, err := decode(events[0])
	return err == nil && e.Detail != nil && e.Detail.Silent
}
