package push

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/feature/push/setup"
)

const (
	// maxDeliveryAlerts limits the conversations that a device is notified of at once. The others
	// follow at the usual pace.
	maxDeliveryAlerts = 16
	// minDeviceBackoff and maxDeviceBackoff bound the pause after a device's request has failed.
	minDeviceBackoff, maxDeviceBackoff = 10 * time.Second, 5 * time.Minute
	// collectInterval is how often an inbox looks for the results of slow deliveries.
	collectInterval = time.Second
)

// inboxState is what the leader of an inbox remembers between visits.
type inboxState struct {
	key consumer.Key
	residence

	visiting  chan struct{} // a lock for the fields below
	delivered uint64        // the inbox's events are finished up to this one
	records   records
	alerts    alerts
	devices   map[string]*deviceState
	asked     time.Time     // when the user's sessions were last looked up
	paced     time.Time     // the end of the pause after the last delivery to any device
	started   chan struct{} // closed when that delivery has ended

	overlays  map[string]*overlay // by room
	active    map[string]*activeOverlay
	versions  uint64     // counts the changes of overlays
	scanned   uint64     // they have the inbox's events up to this one
	deletions []deletion // oldest first
	// sure reports that the user has had nothing unread, so that overlays have all notifications.
	sure bool
}

// deviceState schedules the deliveries to one device.
type deviceState struct {
	version   uint64
	running   chan report // nil unless a delivery is under way
	failures  int
	notBefore time.Time
	badge     *int // the last that it was sent; nil = unknown
	recount   recount
}

func newInboxState(key consumer.Key) *inboxState {
	st := &inboxState{key: key, visiting: make(chan struct{}, 1), residence: residence{receipts: map[string]receipt{}}}
	st.reset()
	return st
}

// reset forgets what was sent.
func (st *inboxState) reset() {
	st.alerts, st.devices, st.overlays, st.active = alerts{}, map[string]*deviceState{}, map[string]*overlay{}, map[string]*activeOverlay{}
	st.delivered, st.scanned, st.sure, st.deletions = 0, 0, false, nil
}

// collect follows the user's registrations, and applies the results of finished deliveries.
func (st *inboxState) collect(devices []device) {
	maps.DeleteFunc(st.devices, func(name string, ds *deviceState) bool {
		return !slices.ContainsFunc(devices, func(d device) bool { return d.name == name && d.version == ds.version })
	})
	for _, d := range devices {
		ds := st.devices[d.name]
		if ds == nil {
			ds = &deviceState{version: d.version}
			st.devices[d.name] = ds
		}
		select {
		case r := <-ds.running:
			ds.running = nil
			st.apply(d, ds, r)
		default:
		}
	}
}

func (st *inboxState) apply(d device, ds *deviceState, r report) {
	for _, m := range r.done {
		a := st.alerts[topic(m.Room, m.thread)]
		if a == nil {
			continue
		}
		if !m.empty {
			a.pushed[d.name] = m.seq
		}
		if a.AlertsChanged == m.AlertsChanged {
			a.done[d.name] = true
		}
	}
	for _, a := range st.alerts {
		if r.held != nil && a.AlertsChanged == r.held.AlertsChanged {
			a.held[d.name] = r.heldUntil
		}
	}
	if ds.badge = cmp.Or(r.badge, ds.badge); r.allRead && !st.sure {
		st.sure = true
		for _, o := range st.overlays {
			o.unsure = false
		}
	}
	if len(r.done) > 0 {
		ds.failures = 0
	}
	if r.failed {
		ds.failures++
		ds.notBefore = r.ended.Add(max(r.retryAfter, consumer.RetryDelay(minDeviceBackoff, maxDeviceBackoff, ds.failures)))
	}
}

// startDeliveries starts one delivery for each device that has something due and is not pausing.
func (s *Service) startDeliveries(ctx context.Context, settings setup.Settings, st *inboxState, inbox *snapshot, now time.Time) {
	type variant struct {
		alert *alert
		quiet bool
	}
	key, messages := st.key, map[variant]*message{} // shared by the devices
	for _, d := range inbox.devices {
		ds := st.devices[d.name]
		if ds.running != nil || now.Before(ds.notBefore) {
			continue
		}
		due := st.alerts.due(d, now)
		if len(due) == 0 && !s.wrongBadge(ctx, st, inbox, d) {
			continue
		}
		t, later := s.origins.admit(originKey{key.ID.App, cmp.Or(d.Origin(), d.Provider+d.Environment)}, ds.failures > 0, now)
		if t == nil {
			ds.notBefore = later
			continue
		}
		job := delivery{inbox: key, credentials: settings.Credentials, device: d, ticket: t, head: inbox.head, recent: st.recent()}
		if len(due) == 0 {
			job.messages = append(job.messages, badgeMessage(key.ID, settings))
		}
		due = due[:min(len(due), maxDeliveryAlerts)]
		for _, a := range due {
			v := variant{a, a.quiet(d)}
			if messages[v] == nil {
				messages[v] = s.startMessage(st, settings, a, v.quiet)
			}
			job.messages = append(job.messages, messages[v])
		}
		st.alerts.sending(due)
		running, ended := make(chan report, 1), make(chan struct{})
		ds.running, ds.notBefore, st.paced, st.started = running, now.Add(pace), now.Add(pace), ended
		s.cfg.Tasks.Go(func() {
			defer close(ended)
			running <- s.deliver(job)
		})
	}
}

// result returns how far all devices are notified, and the time of the next visit.
func (st *inboxState) result(inbox *snapshot, now time.Time) consumer.Result {
	result := consumer.Result{Delivered: st.alerts.finished(inbox.devices, inbox.head, now)}
	for _, d := range inbox.devices {
		ds := st.devices[d.name]
		if ds.recount.event != 0 {
			result.Delivered = min(result.Delivered, ds.recount.event-1)
			visitAt(&result, latest(ds.notBefore, now.Add(collectInterval)))
		}
		if ds.running != nil {
			result.Keep = true
			visitAt(&result, latest(ds.notBefore, now.Add(collectInterval)))
			continue
		}
		for _, a := range st.alerts {
			if a.owed(d, now) {
				visitAt(&result, latest(latest(ds.notBefore, a.deadline), a.held[d.name]))
			}
		}
	}
	if st.alerts.needPresence(now) {
		visitAt(&result, st.asked.Add(pace))
	}
	if now.Before(st.paced) {
		result.Keep = true
		visitAt(&result, st.paced)
	}
	return result
}

// visitAt asks for a visit no later than t.
func visitAt(result *consumer.Result, t time.Time) {
	if result.RetryAt.IsZero() || t.Before(result.RetryAt) {
		result.RetryAt = t
	}
}

// hasProgress reports whether losing the state would repeat a notification or end a device's backoff.
func (st *inboxState) hasProgress() bool {
	for _, a := range st.alerts {
		if a.open && len(a.done)+len(a.held) > 0 {
			return true
		}
	}
	for _, ds := range st.devices {
		if ds.failures > 0 {
			return true
		}
	}
	return false
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
