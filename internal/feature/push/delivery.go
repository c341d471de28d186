package push

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/failures"
	"github.com/starling-im/starling/internal/feature/conversations"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/setup"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/room"
)

const (
	// maxQueueTime limits a delivery's wait for its origin. It then starts again, with current texts.
	maxQueueTime = 10 * time.Second
	// maxCheckWait limits how long a delivery holds a request slot while its inbox waits for another node.
	maxCheckWait = 500 * time.Millisecond
	// pushCPU estimates the CPU time of a notification, so that a region that pushes much gets more groups.
	pushCPU = 500 * time.Microsecond
	// minDeviceBackoff and maxDeviceBackoff bound the pause after a device's request has failed.
	minDeviceBackoff, maxDeviceBackoff = 10 * time.Second, 5 * time.Minute
)

// delivery is a series of messages to one device.
type delivery struct {
	inbox    *inboxState
	settings setup.Settings
	device   *deviceState
	ticket   *ticket
	messages []*message
	unread   conversations.UnreadQuery
	badge    *int // nil until the first request
	allRead  bool // nothing was unread then
}

// deliver sends a job's messages and records the result. Those that it has not finished are tried
// again if they are still due.
func (s *Service) deliver(job *delivery) {
	tasks.GrowStack()
	done, last := s.sendAll(job)
	s.origins.release(job.ticket)
	st, d := job.inbox, job.device
	st.visiting <- struct{}{}
	defer func() { <-st.visiting }()
	for _, m := range job.messages[:done] {
		m.record(d, time.Time{})
		if !m.empty {
			d.failures, d.badge = 0, cmp.Or(job.badge, d.badge)
			st.allRead = st.allRead || job.allRead
		}
	}
	if failed(last) {
		d.failures++
		d.notBefore = time.Now().Add(max(last.RetryAfter, consumer.RetryDelay(minDeviceBackoff, maxDeviceBackoff, d.failures)))
		job.messages[done].record(d, time.Now().Add(last.RepeatAfter))
	} else if done < len(job.messages) {
		d.notBefore = time.Now().Add(unfinishedDelay)
		d.refund(len(job.messages) - done)
	}
	d.running = false
	s.settle(st)
}

// failed includes a device that is gone, in case its removal has failed.
func failed(r provider.Result) bool { return r.Outcome == provider.Retry || r.Outcome == provider.Gone }

// sendAll returns how many messages it has finished, and any result that has stopped it.
func (s *Service) sendAll(job *delivery) (done int, _ provider.Result) {
	inbox, d := job.inbox.key.ID, job.device.device
	ctx, cancel := s.cfg.Cluster.WithApp(s.cfg.Tasks.Context(), inbox.App)
	defer cancel()
	ended, mayRead, err := s.confirm(inbox, d)
	if ended || err != nil {
		if ended {
			s.removeGone(ctx, inbox.App, ownerOf(inbox), d)
		}
		return 0, provider.Result{Outcome: provider.Retry}
	}
	if !mayRead {
		job.settings.Privacy = admin.PushPrivacyNone
	}
	s.composeAll(ctx, job)
	for i, m := range job.messages {
		isClosed := m.change != nil && !s.cfg.Access.MaySeeRoom(inbox.App, ownerOf(inbox), m.notification.Room)
		revealsClosedRoom := isClosed && !m.notification.Clear
		if m.empty || s.suspended(inbox) || revealsClosedRoom {
			continue
		}
		if result, attempted := s.attempt(ctx, job, m); !attempted || failed(result) || result.BadToken {
			return i, result
		}
	}
	return len(job.messages), provider.Result{}
}

// suspended reports whether the owner of an inbox is suspended. The devices stay registered.
func (s *Service) suspended(inbox room.ID) bool {
	return s.cfg.Access.Check(device{}.credential(inbox)) == access.ErrSuspended
}

// hasEnded is like revoked, but makes no request.
func (s *Service) hasEnded(inbox room.ID, d device) bool {
	return access.Ended(s.cfg.Access.Check(d.credential(inbox)))
}

// attempt makes one request, unless the origin is overloaded or paused, the message is outdated, or
// the device's key was marked as leaked during the wait.
func (s *Service) attempt(ctx context.Context, job *delivery, m *message) (result provider.Result, attempted bool) {
	select {
	case job.ticket.requests <- struct{}{}:
		defer func() { <-job.ticket.requests }()
	case <-time.After(maxQueueTime):
		return result, false
	case <-ctx.Done():
		return result, false
	}
	d, n := job.device.device, m.notification
	if job.badge == nil {
		job.unread.Prompt = !n.Clear
		badge, _, allRead := s.badge(ctx, d, job.unread)
		job.badge, job.allRead = &badge, allRead
	}
	if !s.finalCheck(ctx, job, m) || s.origins.paused(job.ticket) || s.hasEnded(job.inbox.key.ID, d) {
		return result, false
	}
	if n.Clear && !d.AcceptsClear() { // a browser's notification stays until something replaces it
		n.Clear, n.Quiet, n.Title = false, true, "Message deleted"
		if m.rung {
			n.Title, n.Body = "Call", "No longer ringing"
		}
	}
	n.Badge = *job.badge
	s.cfg.Replicas.ChargeLeader(job.inbox.key.Group, pushCPU)
	result = s.send(ctx, job.settings.Credentials, d, n)
	s.origins.record(job.ticket, result.ServerDown, time.Now())
	switch {
	case result.Outcome == provider.Rejected:
		s.cfg.Failures.Record(failures.Push, n.App, d.Provider, "the provider rejected a notification")
	case result.Outcome == provider.Retry && !(job.ticket.failing && d.HasURL()): // one user's dead server counts once
		s.cfg.Failures.Record(failures.Push, n.App, d.Provider, "the provider is unreachable or overloaded")
	}
	return result, true
}

// finalCheck returns false if this node has lost the leadership, the device has changed, or the
// message was read, muted or deleted while it waited. It also does if the inbox stays busy.
func (s *Service) finalCheck(ctx context.Context, job *delivery, m *message) bool {
	st := job.inbox
	select {
	case st.visiting <- struct{}{}:
	case <-time.After(maxCheckWait):
		return false
	}
	defer func() { <-st.visiting }()
	if s.cfg.Replicas.Host().Leader(st.key.Group) != s.cfg.Cluster.Node || !s.leads(st) {
		return false
	}
	if _, err := s.refresh(ctx, st, 0); err != nil || !slices.Contains(st.devices, job.device) {
		return false
	}
	switch c, now := m.change, s.cfg.Cluster.Now().UnixMilli(); {
	case c == nil:
		return true
	case st.changes[c.topicKey] != c, m.expires != 0 && m.expires <= now:
		return false
	case m.notification.Clear:
		return c.version == m.version
	default:
		return c.lists(m.seq) && !c.entry.Quiet(now) && m.blocks == st.records.blocks
	}
}

// send makes one request and counts it. It retires a device that is gone.
func (s *Service) send(ctx context.Context, credentials provider.Credentials, d device, n provider.Notification) provider.Result {
	start := s.cfg.Cluster.Now()
	result := s.cfg.Sender.Send(ctx, credentials, d.Device, n)
	if !errors.Is(ctx.Err(), context.Canceled) { // the app may have been deleted
		s.results.add(recipientOf(n.App, n.User), describeResult(start, d, n, result))
	}
	s.badTokens.record(n.App, credentials.APNs, d, result)
	if count := s.requests[[2]string{d.Provider, string(result.Outcome)}]; count != nil {
		count.Add(1)
	}
	switch result.Outcome {
	case provider.Sent:
		s.cfg.Failures.Record(failures.Push, n.App, d.Provider, "")
		return result
	case provider.Gone:
		s.retire(ctx, n.App, n.User, d)
	}
	s.cfg.Log.Debug("a push notification was not accepted", "app", n.App, "provider", d.Provider, "outcome", result.Outcome, "reason", result.Reason)
	return result
}

func (s *Service) removeGone(ctx context.Context, app, user string, d device) {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	if err := s.remove(ctx, app, user, d); err != nil {
		s.cfg.Log.Debug("cannot remove a push device that is gone", "app", app, "err", err)
	}
}
