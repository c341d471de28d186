package push

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/failures"
	"github.com/starling-im/starling/internal/feature/conversations"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/room"
)

// maxQueueTime limits a delivery's wait for its origin. It then starts again, with current texts.
const maxQueueTime = 10 * time.Second

// delivery is a series of messages to one device.
type delivery struct {
	inbox       consumer.Key
	credentials provider.Credentials
	device      device
	ticket      *ticket
	messages    []*message
	head        uint64 // of the inbox
	recent      []conversations.Recent
}

// report is the result of a delivery. Messages that are not done are tried again if they are still due.
type report struct {
	done       []*message
	failed     bool // the device must back off
	retryAfter time.Duration
	ended      time.Time
	// held is the message that failed. It must not be repeated before heldUntil.
	held      *message
	heldUntil time.Time
	// badge is that of the last message that is done, and allRead reports that nothing was unread then.
	badge   *int
	allRead bool
}

// deliver sends messages in order until one has to be retried.
func (s *Service) deliver(job delivery) (r report) {
	defer s.origins.release(job.ticket)
	ctx, cancel := s.cfg.Cluster.WithApp(s.cfg.Tasks.Context(), job.ticket.key.app)
	defer cancel()
	if ended, err := s.signedOut(job.inbox.ID, job.device); ended || err != nil {
		if ended {
			s.removeGone(ctx, job.inbox.ID.App, ownerOf(job.inbox.ID), job.device)
		}
		return report{failed: true, ended: time.Now()}
	}
	for _, m := range job.messages {
		<-m.ready
		if m.empty || s.suspended(job.inbox.ID) {
			r.done = append(r.done, m)
			continue
		}
		result, attempted := s.attempt(ctx, job, m)
		switch {
		case !attempted:
			return r
		case result.Outcome == provider.Retry, result.Outcome == provider.Gone: // the latter in case its removal failed
			r.failed, r.retryAfter, r.ended = true, result.RetryAfter, time.Now()
			if result.RepeatAfter > 0 {
				r.held, r.heldUntil = m, r.ended.Add(result.RepeatAfter)
			}
			return r
		case result.BadToken:
			return r
		}
		r.done, r.badge, r.allRead = append(r.done, m), &result.badge, result.allRead
	}
	return r
}

// suspended reports whether the owner of an inbox is suspended. The devices stay registered.
func (s *Service) suspended(inbox room.ID) bool {
	return s.cfg.Revocations.Suspended(inbox.App, ownerOf(inbox))
}

// outcome is the result of a request, with fields as in report.
type outcome struct {
	provider.Result
	badge   int
	allRead bool
}

// attempt makes one request, unless the origin is overloaded or paused, or the message is outdated.
func (s *Service) attempt(ctx context.Context, job delivery, m *message) (result outcome, attempted bool) {
	select {
	case job.ticket.requests <- struct{}{}:
		defer func() { <-job.ticket.requests }()
	case <-time.After(maxQueueTime):
		return result, false
	case <-ctx.Done():
		return result, false
	}
	unread, derived := s.cfg.Lists.Unread(ctx, job.inbox.Group, job.inbox.ID, job.head, job.recent)
	n, current := s.finalCheck(job, m, unread.Badge)
	if !current || s.origins.paused(job.ticket) {
		return result, false
	}
	d := job.device
	if n.Clear && !d.AcceptsClear() { // a browser's ring stays until something replaces it
		n.Clear, n.Quiet, n.Title, n.Body = false, true, "Call", "No longer ringing"
	}
	result = outcome{s.send(ctx, job.credentials, d, n), n.Badge, derived && len(unread.Rooms) == 0}
	s.origins.record(job.ticket, result.ServerDown, time.Now())
	switch {
	case result.Outcome == provider.Rejected:
		s.cfg.Failures.Record(failures.Push, n.App, d.Provider, "the provider rejected a notification")
	case result.Outcome == provider.Retry && !(job.ticket.failing && d.HasURL()): // one user's dead server counts once
		s.cfg.Failures.Record(failures.Push, n.App, d.Provider, "the provider is unreachable or overloaded")
	}
	return result, true
}

// finalCheck returns the notification of a message with the present badge. It returns false if
// this node has lost the leadership, the device has changed, or the message was read, muted or
// deleted while it waited.
func (s *Service) finalCheck(job delivery, m *message, badge uint64) (n provider.Notification, current bool) {
	group, inbox, now := job.inbox.Group, job.inbox.ID, s.cfg.Cluster.Now().UnixMilli()
	if s.cfg.Replicas.Host().Leader(group) != s.cfg.Cluster.Node || m.expires != 0 && m.expires <= now {
		return n, false
	}
	n = m.notification
	if n.Badge = int(badge); s.unchanged(inbox, m) && !job.device.ThreadBadge {
		return n, m.isCurrent(m.Conversation, now)
	}
	_ = s.cfg.Replicas.Read(group, func(r consensus.Reader) { // a group that cannot be read has nothing current
		if _, here := room.Load(r, inbox); !here {
			return
		}
		record, _ := room.RecordOf(r, replica.DecodeEvent, inbox, room.RecordDevices, job.device.name)
		current = record.Seq == job.device.version && m.isCurrent(room.AlertsOf(r, replica.DecodeEvent, inbox, m.Room, m.thread), now)
		if job.device.ThreadBadge {
			n.Badge += int(room.ThreadBadge(r, replica.DecodeEvent, inbox, now))
		}
	})
	return n, current
}

// isCurrent reports whether m agrees with its stored entry and its overlay.
func (m *message) isCurrent(c room.Conversation, now int64) bool {
	if m.overlay != nil {
		view := m.overlay.view.Load()
		c.Alerts, c.AlertsChanged = view.alerts, view.version
	}
	if m.notification.Clear {
		return c.AlertsChanged == m.AlertsChanged
	}
	unread := m.seq > c.Read && m.seq <= c.LastAlert() && !slices.Contains(c.Own, m.seq)
	return unread && !c.Quiet(now) && !c.Over() && (m.thread == 0 && m.overlay == nil || listed(c.Alerts, m.seq))
}

// send makes one request and counts it. It removes a device that is gone.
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
		s.removeGone(ctx, n.App, n.User, d)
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
