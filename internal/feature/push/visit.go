package push

import (
	"context"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
)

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
	if r.Head != st.records.head {
		st.records = records{}
	}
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
		online, err := s.presence.online(ctx, s.scopeOf(ctx, id.App, ownerOf(id)), ownerOf(id))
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
