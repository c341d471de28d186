package incoming

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"errors"
	"io"
	"mime"
	"net/http"
	"slices"
	"time"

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
	// A webhook may post postBurst messages through a node, and then one per postInterval.
	postBurst, postInterval = 100, time.Second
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
	case !s.posts.Allow(h.ID):
		return tooOften
	}
	connlimit.Authenticated(ctx)
	payload, err := readPayload(r)
	if _, exceeds := errors.AsType[*http.MaxBytesError](err); exceeds {
		return tooLarge
	}
	if err != nil {
		return invalid
	}
	post, err := slacktext.ParseWebhook(payload)
	if err != nil {
		return answer{http.StatusBadRequest, err.Error()}
	}
	c := commandOf(app, h, post)
	if c.Validate() != nil {
		return invalid
	}
	if err := retries.Do(ctx, func() error { return s.checkCreator(ctx, c.ID, h.Creator) }); err != nil {
		return answerTo(err)
	}
	return answerTo(retries.Do(ctx, func() error { return s.send(ctx, h, c) }))
}

// readPayload returns the JSON in a request's body, or in its form field payload. It does not trust the
// content type, because curl sends JSON as a form by default.
func readPayload(r *http.Request) ([]byte, error) {
	body, err := io.ReadAll(r.Body)
	body = bytes.TrimLeft(body, "\ufeff \t\r\n")
	if err != nil || bytes.HasPrefix(body, []byte("{")) {
		return body, err
	}
	form := r.Clone(r.Context())
	if kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); kind != "multipart/form-data" {
		form.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		body = bytes.ReplaceAll(body, []byte(";"), []byte("%3B")) // scripts leave it unescaped, which Go refuses
	}
	form.Body = io.NopCloser(bytes.NewReader(body))
	return []byte(form.PostFormValue("payload")), nil
}

// commandOf returns the command for a post. It has the rank of an admin, since the webhook is no member.
func commandOf(app string, h webhook, post slacktext.Post) room.Command {
	c := room.Command{
		ID: room.ID{App: app, Room: h.Room}, User: h.user(), ClientMsgID: rand.Text(), Kind: room.Message, Rank: room.Admin,
		Content: room.Shorten(post.Text, room.ContentBytes), Access: room.Members, // it creates no room
	}
	mentions := slices.DeleteFunc(post.Mentions, func(user string) bool { return room.ID{App: user, Room: user}.Validate() != nil })
	if len(mentions) > 0 || post.Everyone {
		c.Detail = &room.Detail{Mentions: mentions[:min(len(mentions), room.MentionedUsers)], Here: post.Here}
	}
	if post.Everyone {
		c.Detail.Everyone = room.Member
	}
	return c
}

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
		return wire.Errorf(wire.CodeForbidden, "the webhook's creator is no longer an admin of its room")
	}
	return nil
}

// send may be repeated: the room recognizes the command's ID.
func (s *Service) send(ctx context.Context, h webhook, c room.Command) error {
	if s.hasEnded(c.ID.App, h) {
		return wire.Errorf(wire.CodeUnauthenticated, "the webhook was revoked during its request")
	}
	settle, err := s.cfg.Usage.AdmitSend(c.ID, c.User)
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
