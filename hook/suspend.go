package hook

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/starling-im/starling/directory"
)

// disableRetryDelay is the time between two attempts to store that a webhook is disabled,
// and the timeout of each.
const disableRetryDelay = 5 * time.Second

// statusError is a response with a status of 400 or above.
type statusError struct {
	code       int
	retryAfter time.Duration // 0 = the response does not ask for a pause
}

func (e *statusError) Error() string { return fmt.Sprintf("%v with status %d", errResponded, e.code) }
func (e *statusError) Unwrap() error { return errResponded }

// statusOf returns the response that caused err, or the zero value.
func statusOf(err error) statusError {
	if status, ok := errors.AsType[*statusError](err); ok {
		return *status
	}
	return statusError{}
}

// retryAfter reads the Retry-After header, which has seconds or a date (RFC 9110, 10.2.3).
func retryAfter(h http.Header, now time.Time) time.Duration {
	value := h.Get("Retry-After")
	if seconds, err := strconv.ParseUint(value, 10, 32); err == nil || errors.Is(err, strconv.ErrRange) {
		return min(time.Duration(seconds)*time.Second, MaxRetryAfter)
	}
	at, err := http.ParseTime(value)
	if err != nil {
		return 0
	}
	if date, err := http.ParseTime(h.Get("Date")); err == nil { // the endpoint's clock may differ
		now = date
	}
	return min(max(at.Sub(now), 0), MaxRetryAfter)
}

// suspension is a pause that an endpoint has asked for. It applies to all rooms.
type suspension struct {
	cause error          // nil = the endpoint is not suspended
	hook  directory.Hook // as it was called
	until time.Time
	// gone says that the status was 410. storeAt is the time of the next attempt to store that.
	gone    bool
	storeAt time.Time
}

// DisableFunc durably marks a webhook as disabled. After it succeeds, Source.Hooks must report the
// webhook as disabled.
type DisableFunc func(ctx context.Context, app string, h directory.Hook) error

// OnGone sets the function to call when a webhook responds with 410 Gone. Call it before Run. Until
// disable succeeds, this Courier pauses the webhook for GonePause at a time.
func (c *Courier) OnGone(disable DisableFunc) { c.disable = disable }

// Resume restarts delivery to a webhook whose endpoint has requested a pause, for example with
// Retry-After, and clears its last failure.
func (c *Courier) Resume(app, hook string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.endpoints[hookKey{app, hook}]; e != nil {
		e.suspension, e.failure = suspension{}, nil
	}
}

// suspend pauses an endpoint if the failed call to h asks for that, and returns err. It is
// called without mu.
func (c *Courier) suspend(e *endpoint, h directory.Hook, err error) error {
	status := statusOf(err)
	wait, gone := status.retryAfter, status.code == http.StatusGone
	switch {
	case gone:
		wait = GonePause
	case wait == 0 && status.code == http.StatusTooManyRequests:
		wait = ThrottlePause
	case wait == 0:
		return err
	}
	until := time.Now().Add(wait)
	c.mu.Lock()
	defer c.mu.Unlock()
	if !e.suspension.gone && (gone || until.After(e.suspension.until)) {
		cause := fmt.Errorf("%w; delivery is paused until %s", err, until.UTC().Format(time.RFC3339))
		e.suspension = suspension{cause: cause, hook: h, until: until, gone: gone}
		if gone {
			c.log.Warn("a webhook responded with 410 Gone and is disabled; run edge-node webhooks put to enable it", "app", e.app, "hook", e.hook)
		}
	}
	return err
}

// suspended reports whether an endpoint must not be called now. It ends a suspension that
// has expired, or whose webhook was replaced. It is called with mu held.
func (c *Courier) suspended(e *endpoint) bool {
	var current directory.Hook
	for h := range c.webhooks(e.app) {
		if h.Name == e.hook {
			current = h
		}
	}
	s := &e.suspension
	if s.cause != nil && (current.URL != s.hook.URL || current.Since != s.hook.Since || !time.Now().Before(s.until)) {
		*s = suspension{}
	}
	return current.Disabled || s.cause != nil || c.caller.refusesAll()
}

// storeDisabled starts to store that an endpoint is gone, if that is due. It is called with mu held.
func (c *Courier) storeDisabled(e *endpoint) {
	if !e.suspension.gone || c.disable == nil || time.Now().Before(e.suspension.storeAt) || !c.table.Running() {
		return
	}
	e.suspension.storeAt = time.Now().Add(disableRetryDelay)
	s := e.suspension
	c.table.Go(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, disableRetryDelay)
		defer cancel()
		if err := c.disable(ctx, e.app, s.hook); err != nil {
			c.log.Debug("cannot store that a webhook is disabled", "app", e.app, "hook", e.hook, "err", err)
			return
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		if e.suspension.until.Equal(s.until) { // the stored flag replaces the suspension
			e.suspension = suspension{}
		}
	})
}
