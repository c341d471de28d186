package missed

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/feature/email"
	"github.com/starling-im/starling/room"
)

// maxAppMails limits the mails that a node prepares for one app at once, so that a relay that hangs leaves
// most of maxConcurrentVisits to other apps.
const maxAppMails = 8

// inboxProgress is what an inbox's leader remembers between visits.
type inboxProgress struct {
	notBefore time.Time
	failures  int
	// cut reports that the last attempt found the uplink cut, or a room unreachable.
	cut bool
	// finished and mailed have yet to be stored. Nothing is sent before that, or each failed write would
	// repeat the mail.
	finished selection
	mailed   int64
}

// pending is what one read has found in an inbox.
type pending struct {
	queue
	unread   []*unreadRoom
	unwanted selection
	quiet    bool // the user's quiet hours are in effect
}

// unreadRoom is a conversation with messages for the next mail.
type unreadRoom struct {
	entry      *room.Conversation
	references []reference
}

// due returns when the next mail is due, in Unix milliseconds.
func (p *pending) due(pace pace) int64 {
	first := int64(math.MaxInt64)
	for _, u := range p.unread {
		for _, m := range u.references {
			first = min(first, m.Due)
		}
	}
	return max(first, p.Mailed+pace.delay.Milliseconds())
}

// visitInbox sends a user's mail if that is due. The cursor stays until the queue is empty.
func (s *Service) visitInbox(
	ctx context.Context, r consumer.Range, pace pace, p *inboxProgress,
) (consumer.Result, error) {
	if err := s.saveProgress(r.ID, p); err != nil {
		return consumer.Result{}, err
	}
	found, err := s.readPending(r.Key)
	if err != nil {
		return consumer.Result{}, err
	}
	switch due := found.due(pace); {
	case len(found.unwanted) > 0:
		p.finished = found.unwanted
		return consumer.Result{More: true}, s.saveProgress(r.ID, p)
	case len(found.unread) == 0:
		*p = inboxProgress{}
		return consumer.Result{Delivered: r.Head}, nil
	case due > s.cfg.Cluster.Now().UnixMilli():
		return consumer.Result{RetryAt: s.localTime(due)}, nil
	case time.Now().Before(p.notBefore):
		return consumer.Result{RetryAt: p.notBefore}, nil
	case found.quiet:
		return consumer.Result{RetryAt: time.Now().Add(time.Minute)}, nil
	case !s.admit(r.ID.App):
		return consumer.Result{RetryAt: time.Now().Add(time.Second)}, nil
	}
	defer s.release(r.ID.App)
	p.finished = selection{}
	if err := s.attempt(ctx, r.Key, pace, p); err != nil {
		s.cfg.Log.Debug("cannot mail missed messages yet", "app", r.ID.App, "err", err)
		p.failures++
		p.notBefore = time.Now().Add(pace.retryDelay(p.failures))
	}
	return consumer.Result{More: true}, s.saveProgress(r.ID, p)
}

// attempt sends one mail unless nothing is left to report, and notes in p what it has finished.
func (s *Service) attempt(ctx context.Context, inbox consumer.Key, pace pace, p *inboxProgress) error {
	wasCut := p.cut
	p.cut = p.cut || s.cfg.Offline()
	if err := s.cfg.Replicas.Host().Barrier(ctx, inbox.Group); err != nil { // a newer leader may have sent the mail
		return err
	}
	found, err := s.readPending(inbox)
	if err != nil {
		return err
	}
	address, err := s.addressOf(ctx, inbox.ID)
	if err != nil {
		return err
	}
	if address == "" { // also during a suspension, whose end must not release old mail
		for _, u := range found.unread {
			p.finished.add(u.entry.Room, u.references)
		}
		return nil
	}
	sections, unreachable := s.readRooms(ctx, inbox.ID, found.unread, p.finished)
	p.cut = unreachable != nil || s.cfg.Offline()
	if wasCut && !p.cut {
		p.notBefore = time.Now().Add(pace.settle())
		return nil
	}
	now := s.cfg.Cluster.Now().UnixMilli()
	if !slices.ContainsFunc(sections, func(c section) bool { return c.isDue(now) }) {
		return unreachable
	}
	err = s.cfg.Email.Send(ctx, inbox.ID.App, s.compose(ctx, inbox.ID, address, &found.queue, sections))
	if err != nil && !email.Permanent(err) {
		return err
	}
	for _, c := range sections {
		p.finished.add(c.room, c.references())
	}
	p.mailed, p.failures = s.cfg.Cluster.Now().UnixMilli(), 0
	return nil
}

// addressOf returns the address for the mails of an inbox, or "". A user of single sign-on gets none, because
// the cluster does not learn when the provider disables someone who stays away.
func (s *Service) addressOf(ctx context.Context, inbox room.ID) (string, error) {
	address, err := s.cfg.Email.Address(ctx, inbox.App, ownerOf(inbox))
	if address == "" || err != nil {
		return "", err
	}
	if bound, err := s.cfg.UsesSingleSignOn(ctx, inbox.App, ownerOf(inbox)); bound || err != nil {
		return "", err
	}
	return address, nil
}

func (s *Service) readPending(inbox consumer.Key) (*pending, error) {
	found := &pending{unwanted: selection{}}
	var unreadable error
	err := s.cfg.Replicas.Read(inbox.Group, func(r consensus.Reader) {
		view := s.viewOf(r, inbox.ID)
		found.queue, found.quiet = view.queue(), view.choices.Quiet.Contains(s.cfg.Cluster.Now())
		for _, c := range found.Conversations {
			if len(c.Messages) == 0 {
				continue
			}
			entry := view.entry(c.Room)
			wanted := view.wanted(entry, c.Messages)
			found.unwanted.add(c.Room, without(c.Messages, wanted))
			if len(wanted) > 0 {
				found.unread = append(found.unread, &unreadRoom{entry, wanted})
			}
		}
		unreadable = view.err()
	})
	return found, cmp.Or(err, unreadable)
}

// saveProgress takes the finished references out of the queue. It outlasts the visit, so that it follows an
// inbox that moves while its mail is sent.
func (s *Service) saveProgress(inbox room.ID, p *inboxProgress) error {
	if len(p.finished) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.cfg.Cluster.AppContext(inbox.App), cluster.RequestTimeout)
	defer cancel()
	err := s.update(ctx, inbox, func(q *queue) {
		q.remove(p.finished)
		q.Mailed = max(q.Mailed, p.mailed)
	})
	if err == nil {
		p.finished = nil
	}
	return err
}

// admit takes one of an app's maxAppMails slots, if any is free.
func (s *Service) admit(app string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sending[app] >= maxAppMails {
		return false
	}
	s.sending[app]++
	return true
}

func (s *Service) release(app string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sending[app]--; s.sending[app] == 0 {
		delete(s.sending, app)
	}
}
