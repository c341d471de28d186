package attachment

import (
	"context"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/room"
)

// maxLateLinks limits the attachments of sent messages for which a node awaits the end of an outage.
const maxLateLinks = 4096

// linkLater retries link for a message that is sent although its file is unreachable, for up to
// maxSilentWait. It reports false if too many files are waiting.
func (s *Service) linkLater(sender router.Forwarder, c room.Command, ref reference) bool {
	if s.lateLinks.Add(1) > maxLateLinks {
		s.lateLinks.Add(-1)
		return false
	}
	ctx, sent, app := s.cfg.Tasks.Context(), s.cfg.Cluster.Now().UnixMilli(), appIdentity{c.ID.App, s.appID(c.ID.App)}
	head, _ := s.readableHeadSoon(ctx, *sender.Peer, c.ID) // after a failure, the search for the message starts at 0
	c.Content, ref.after = "", &head
	attempt := func() (done bool) {
		ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
		defer cancel()
		return ctx.Err() != nil || !s.appExists(app) || s.age(sent) > maxSilentWait || s.erased(ctx, app.name, c.User, sent) ||
			!isTransient(s.link(ctx, *sender.Peer, sender.Source, c, ref))
	}
	s.cfg.Tasks.Go(func() {
		defer s.lateLinks.Add(-1)
		for n, done := 0, false; !done; n, done = n+1, attempt() {
			backoff.Sleep(ctx, backoff.Exponential(time.Second, maxPassInterval, n))
		}
	})
	return true
}
