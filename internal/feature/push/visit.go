package push

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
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

// visit is the consumer of inboxes.
func (s *Service) visit(ctx context.Context, r consumer.Range, state *any) (consumer.Result, error) {
	st, _ := (*state).(*inboxState)
	if st == nil {
		registered := false
		if err := s.cfg.Replicas.Read(r.Group, func(store consensus.Reader) { registered = hasDevice(store, r.ID) }); err != nil {
			return consumer.Result{}, err
		}
		if !registered {
			return consumer.Result{Delivered: r.Head}, nil
		}
		st = newInboxState(r.Key)
	}
	if term, leads := s.cfg.Replicas.Led()[r.Group]; leads && s.cfg.Lists.Enabled() {
		s.memory.mu.Lock()
		st = s.memory.open(r.Key, term, st)
		s.memory.mu.Unlock()
	}
	st.visiting <- struct{}{}
	defer func() { <-st.visiting }()
	*state, st.delivered = st, max(st.delivered, r.After)
	result, err := s.advance(ctx, st)
	if !result.Keep && !result.RetryAt.IsZero() && st.hasProgress() {
		result.Keep = s.kept.keep(r.Key, result.RetryAt, time.Now())
	}
	return result, err
}

// advance starts the deliveries that are due for an inbox, and says when to come back. It never waits
// for a provider or for the user. st.visiting is held.
func (s *Service) advance(ctx context.Context, st *inboxState) (consumer.Result, error) {
	id, notices := st.key.ID, s.memory.notices(st)
	settings, enabled, err := s.settings(ctx, id.App)
	if err != nil {
		return consumer.Result{}, err
	}
	inbox, err := s.readInbox(st, settings, enabled, notices)
	if err != nil {
		return consumer.Result{}, err
	}
	if len(inbox.devices) == 0 {
		st.reset()
		if inbox.head == 0 { // rooms must look for the inbox elsewhere
			s.memory.drop(st.key)
		} else {
			s.memory.confirm(st, notices, time.Now())
		}
		return consumer.Result{Delivered: inbox.head}, nil
	}
	if inbox.derived {
		inbox.changes = s.applyOverlays(ctx, st, inbox)
	}
	now := time.Now()
	st.alerts.update(inbox.changes, now, s.cfg.Cluster.Now())
	st.collect(inbox.devices)
	st.noteRecount(inbox, now)
	st.alerts.suppress(inbox.preferences, inbox.devices, s.cfg.Cluster.Now())
	if st.alerts.needPresence(now) && now.Sub(st.asked) >= pace {
		online, err := s.presence.online(ctx, id.App, ownerOf(id))
		if err != nil {
			return consumer.Result{}, err
		}
		st.alerts.setPresence(online)
		st.asked, now = now, time.Now()
	}
	s.startDeliveries(ctx, settings, st, inbox, now)
	result := st.result(inbox, now)
	inMemory := inbox.derived && s.settle(st, inbox, &result, now)
	if !inMemory && !result.RetryAt.IsZero() { // an inbox without a backlog is not visited, and its state is dropped
		result.Delivered = min(result.Delivered, inbox.head-1)
	}
	st.delivered = max(st.delivered, result.Delivered)
	return result, nil
}

func (s *Service) readInbox(st *inboxState, settings setup.Settings, enabled bool, notices []receipt) (*snapshot, error) {
	id, inbox := st.key.ID, &snapshot{derived: s.cfg.Lists.Enabled() || len(notices)+len(st.overlays) > 0}
	decrypter := s.cfg.Keys.Decrypter(id)
	err := s.cfg.Replicas.Read(st.key.Group, func(store consensus.Reader) {
		state, here := room.Load(store, id)
		if inbox.after, inbox.head = state.Head, state.Head; !here || !enabled || state.Access != room.Inbox {
			return
		}
		if state.Head < max(st.scanned, st.delivered) { // it was erased
			st.reset()
		}
		if digest := [8]byte(state.Digest[:]); digest != st.records.digest || !slices.Equal(settings.DeviceKey, st.records.key) {
			st.records = records{digest, settings.DeviceKey, localDevices(store, decrypter.Decode, id, settings.DeviceKey), localPreferences(store, decrypter.Decode, id)}
		}
		inbox.devices = slices.DeleteFunc(slices.Clone(st.records.devices), func(d device) bool {
			return d.Provider == provider.Other || !settings.Credentials.Has(d.Provider) || s.badTokens.has(id.App, settings.Credentials.APNs, d)
		})
		if inbox.preferences = st.records.preferences; len(inbox.devices) == 0 {
			return
		}
		if st.delivered < state.Head {
			inbox.readBacklog(store, decrypter.Decode, st)
		}
		for _, r := range notices {
			if n, ready := readNotice(store, decrypter.Decode, id, r, inbox.preferences.level, s.cfg.Cluster.Now().UnixMilli()); ready {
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
	digest      [8]byte
	key         []byte
	devices     []device
	preferences preferences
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
