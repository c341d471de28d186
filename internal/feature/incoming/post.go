package incoming

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/connlimit"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/webhook/slacktext"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const pathPrefix = "/v1/webhooks/"

// Pattern is the route of [Service.ServeHTTP].
const Pattern = "POST " + pathPrefix + "{app}/{id}/{secret}"

const (
	maxPayloadBytes = 256 << 10
	// maxConcurrentParses limits the payloads that a node converts at once. One can take 20 MiB.
	maxConcurrentParses = 2
	// A node takes postBurst requests for a webhook, and then one per postInterval. They can share messages.
	postBurst, postInterval = 1000, 50 * time.Millisecond
	// postTimeout covers a failover, and is within the server's limit for a response.
	postTimeout = 8 * time.Second
	// roleTimeout limits one attempt to read the creator's role, so that the next finds a new leader.
	roleTimeout = 3 * time.Second
)

var retries = retry.Policy{Delay: cluster.RetryDelay, MaxDelay: time.Second, UseRetryAfter: true}

// An answer is a response in Slack's form: a status, and one word of plain text.
type answer struct {
	status int
	text   string
}

var (
	posted      = answer{http.StatusOK, "ok"}
	invalid     = answer{http.StatusBadRequest, slacktext.ErrInvalidPayload.Error()}
	wrongSecret = answer{http.StatusForbidden, "invalid_token"}
	prohibited  = answer{http.StatusForbidden, "action_prohibited"}
	notItsRoom  = answer{http.StatusForbidden, "channel_not_allowed"}
	noWebhook   = answer{http.StatusNotFound, "no_service"}
	noRoom      = answer{http.StatusNotFound, "channel_not_found"}
	roomDeleted = answer{http.StatusGone, "channel_is_archived"}
	tooLarge    = answer{http.StatusRequestEntityTooLarge, "payload_too_large"}
	tooOften    = answer{http.StatusTooManyRequests, "rate_limited"}
	unavailable = answer{http.StatusServiceUnavailable, "service_unavailable"}
)

// ServeHTTP posts a message.
func (s *Service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxPayloadBytes)
	a := s.post(r)
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	if a == tooOften || a == unavailable {
		w.Header().Set("Retry-After", "1")
	}
	w.WriteHeader(a.status)
	_, _ = io.WriteString(w, a.text) // without a line break: senders compare it
}

func (s *Service) post(r *http.Request) answer {
	ctx, cancel := context.WithTimeout(retry.ForClient(r.Context()), postTimeout)
	defer cancel()
	app := r.PathValue("app")
	all, err := s.current(ctx, app)
	h, exists := all[r.PathValue("id")]
	switch {
	case err != nil:
		return unavailable
	case !exists || s.hasEnded(app, h):
		return noWebhook
	case !hmac.Equal(h.Hash, hashOf(r.PathValue("secret"))):
		return wrongSecret
	}
	a := s.accept(ctx, r, app, h)
	if a == tooOften {
		s.notifyRate(ctx, app, h)
	}
	return a
}

// accept reads and delivers a request that has the webhook's secret.
func (s *Service) accept(ctx context.Context, r *http.Request, app string, h webhook) answer {
	if !s.posts.Allow(h.ID) {
		return tooOften
	}
	connlimit.Authenticated(ctx)
	body, err := io.ReadAll(r.Body)
	if _, exceeds := errors.AsType[*http.MaxBytesError](err); exceeds {
		return tooLarge
	}
	if err != nil {
		return invalid
	}
	select {
	case s.parsing <- struct{}{}:
	case <-ctx.Done():
		return unavailable
	}
	post, err := func() (slacktext.Post, error) {
		defer func() { <-s.parsing }()
		if h.Format == admin.WebhookMattermost {
			return slacktext.ParseMattermost(payloadOf(r, body))
		}
		return slacktext.ParseWebhook(payloadOf(r, body))
	}()
	post.Text = strings.Clone(room.Shorten(post.Text, room.ContentBytes)) // frees the rest
	if err != nil {
		return answer{http.StatusBadRequest, err.Error()}
	}
	return s.deliver(ctx, room.ID{App: app, Room: h.Room}, h, post)
}

func (s *Service) deliver(ctx context.Context, id room.ID, h webhook, post slacktext.Post) answer {
	var forOthers bool
	err := retries.Do(ctx, func() error { return s.checkCreator(ctx, id, h.Creator) })
	if errors.Is(err, errNotAdmin) {
		s.notifyRefusal(ctx, id.App, h, admin.WebhookCreatorNotAdmin)
	}
	if err == nil {
		forOthers, err = s.isForOthers(ctx, id.App, h, post.Channel)
	}
	if err != nil {
		return answerTo(err)
	}
	if forOthers {
		s.notifyRefusal(ctx, id.App, h, otherChannel)
		return notItsRoom
	}
	s.resolveMentions(ctx, id, &post)
	return s.publish(ctx, id.App, h, post)
}

func (s *Service) sendPost(ctx context.Context, app string, h webhook, post slacktext.Post) answer {
	c := commandOf(app, h, post)
	if c.Validate() != nil {
		return invalid
	}
	return answerTo(retries.Do(ctx, func() error { return s.send(ctx, h, c) }))
}

// commandOf returns the command for a post. It has the rank of an admin, since the webhook is no member.
func commandOf(app string, h webhook, post slacktext.Post) room.Command {
	c := room.Command{
		ID: room.ID{App: app, Room: h.Room}, User: h.user(), ClientMsgID: rand.Text(), Kind: room.Message, Rank: room.Admin,
		Content: room.Shorten(post.Text, room.ContentBytes), Access: room.Members, // it creates no room
	}
	mentions := slices.DeleteFunc(post.Mentions, func(user string) bool { return room.ID{App: user, Room: user}.Validate() != nil })
	if len(mentions) > 0 || post.Everyone || post.Color != "" {
		c.Detail = &room.Detail{Mentions: mentions[:min(len(mentions), room.MentionedUsers)], Here: post.Here}
	}
	if post.Color != "" {
		c.Detail.Metadata = `{"color":"` + post.Color + `"}`
	}
	if post.Everyone {
		c.Detail.Everyone = room.Member
	}
	return c
}

var errNotAdmin = wire.Errorf(wire.CodeForbidden, "the webhook's creator is no longer an admin of its room")

// checkCreator refuses a post unless the user who knows the URL still has the rights with which it sends.
func (s *Service) checkCreator(ctx context.Context, id room.ID, creator string) error {
	if creator == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, roleTimeout)
	defer cancel()
	shown, err := s.cfg.ShowRoom(ctx, id, afterAllUsers, creator)
	if ctx.Err() != nil {
		return wire.Errorf(wire.CodeUnavailable, "the leader of room %q does not respond", id.Room).After(cluster.RetryDelay)
	}
	if err != nil && wire.Code(err) != wire.CodeNotFound { // a room is not found by those who may not read it
		return err
	}
	if !isAdmin(shown.Self) {
		return errNotAdmin
	}
	return nil
}

// send may be repeated: the room recognizes the command's ID.
func (s *Service) send(ctx context.Context, h webhook, c room.Command) error {
	if s.hasEnded(c.ID.App, h) {
		return wire.Errorf(wire.CodeUnauthenticated, "the webhook was revoked during its request")
	}
	settle, err := s.cfg.Usage.AdmitMessage(c.ID, c.User)
	if err != nil {
		return err
	}
	_, err = router.Await(ctx, func(done router.Done) { s.cfg.Router.Submit(c, s.cfg.Router.Generation(), done) })
	settle(err)
	return err
}

func answerTo(err error) answer {
	if err == nil {
		return posted
	}
	if wire.AsError(err).Reason == wire.ReasonArchived {
		return roomDeleted // Slack's answer for an archived channel
	}
	switch wire.Code(err) {
	case wire.CodeBadRequest, wire.CodeTooLarge:
		return invalid
	case wire.CodeUnauthenticated:
		return noWebhook
	case wire.CodeNotFound:
		return noRoom
	case wire.CodeDeleted:
		return roomDeleted
	case wire.CodeRateLimited:
		return tooOften
	}
	if e := wire.AsError(err); e.Retryable || e.Unknown() {
		return unavailable
	}
	return prohibited
}
