package push

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/feature/push/setup"
)

// maxDeliveryAlerts limits the conversations that a device is notified of at once. The others follow
// in the next delivery.
const maxDeliveryAlerts = 16

// visit is the consumer of inboxes.
func (s *Service) visit(ctx context.Context, r consumer.Range, _ *any) (consumer.Result, error) {
	found, err := s.findDevices(r.Group, r.ID.App, []string{ownerOf(r.ID)})
	none := len(found.WithDevice) == 0
	if err == nil && none { // r.Head may include a registration that the cache has not seen yet
		err = s.cfg.Replicas.Read(r.Group, func(store consensus.Reader) { none = lacksDevice(store, r.ID) })
	}
	if err != nil {
		return consumer.Result{}, err
	}
	if none {
		s.memory.drop(r.Key)
		return consumer.Result{Delivered: r.Head}, nil
	}
	term := s.cfg.Replicas.Led()[r.Group]
	s.memory.mu.Lock()
	st := s.memory.open(r.Key, term)
	s.memory.mu.Unlock()
	if st == nil || term == 0 {
		return consumer.Result{RetryAt: time.Now().Add(sweepInterval)}, nil
	}
	st.visiting <- struct{}{}
	defer func() { <-st.visiting }()
	st.delivered = max(st.delivered, r.After)
	next, err := s.advance(ctx, st, r.Head)
	result := consumer.Result{Delivered: st.delivered}
	if st.delivered < r.Head {
		result.RetryAt = latest(next, time.Now()).Add(recheckInterval)
	}
	return result, err
}

// advance starts the deliveries that are due for an inbox, and returns the time of its next visit. It
// never waits for a provider or for the user. st.visiting is held.
func (s *Service) advance(ctx context.Context, st *inboxState, minHead uint64) (next time.Time, _ error) {
	settings, err := s.refresh(ctx, st, minHead)
	if err != nil {
		return next, err
	}
	st.applySignals(s.memory.takeSignals(st))
	if now := time.Now(); st.nextPresence(now).Equal(now) {
		online, err := s.cfg.Online.Has(ctx, st.key.ID.App, ownerOf(st.key.ID))
		if err != nil {
			return next, err
		}
		st.notePresence(online, now)
	}
	s.startDeliveries(ctx, settings, st)
	return s.settle(st), nil
}

// dueFor returns what a device should receive now: rings, and then the others, oldest first.
func (st *inboxState) dueFor(d *deviceState, now time.Time) (due []*change) {
	for _, c := range st.changes {
		if from, owed := c.due(d, now); owed && !now.Before(from) {
			due = append(due, c)
		}
	}
	slices.SortFunc(due, func(a, b *change) int {
		if a.urgent() == b.urgent() {
			return cmp.Or(cmp.Compare(a.ts, b.ts), cmp.Compare(a.version, b.version))
		}
		if a.urgent() {
			return -1
		}
		return 1
	})
	n := min(len(due), max(0, d.allowance(now)))
	for n < len(due) && due[n].urgent() {
		n++
	}
	return due[:min(n, maxDeliveryAlerts)]
}

// startDeliveries starts one delivery for each device that has something due and is not pausing.
func (s *Service) startDeliveries(ctx context.Context, settings setup.Settings, st *inboxState) {
	now := time.Now()
	_, paused := s.paused.Load(st.key)
	for _, d := range st.devices {
		if paused {
			d.notBefore = latest(d.notBefore, now.Add(recheckInterval))
		}
		if d.running || now.Before(d.notBefore) {
			continue
		}
		due := st.dueFor(d, now)
		if len(due) == 0 && (now.Before(d.nextBadge) || !s.wrongBadge(ctx, st, d)) {
			continue
		}
		t, later := s.origins.admit(originKey{st.key.ID.App, d.origin}, d.failures > 0, now)
		if t == nil {
			d.notBefore = later
			continue
		}
		job := &delivery{inbox: st, settings: settings, device: d, ticket: t, unread: st.unreadQuery()}
		if len(due) == 0 {
			job.messages = append(job.messages, badgeMessage(st.key.ID, settings))
		}
		for _, c := range due {
			job.messages = append(job.messages, newMessage(st, settings, c, d))
		}
		st.sending(due, now)
		d.spend(len(job.messages), now)
		ended := make(chan struct{})
		d.running, st.started = true, ended
		s.cfg.Tasks.Go(func() {
			defer close(ended)
			s.deliver(job)
		})
	}
}
