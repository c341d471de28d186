package hook

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// askAgain is when a sender may try again where messages must not go without an answer.
	askAgain = 200 * time.Millisecond
	// reasonBytes bounds the reason of a rejection that a sender is told.
	reasonBytes = 256
)

// Asker asks the before_send hooks of apps. It is safe for concurrent use.
type Asker struct {
	caller *Caller
	log    *slog.Logger

	mu    sync.Mutex
	hooks map[address]*asked
}

// asked is one hook, with what is known of how it fares.
type asked struct {
	slots  chan struct{}
	silent int       // how often in a row it has said nothing
	rests  time.Time // until then it is not asked
}

// errRests says that a hook is not asked, since it has not answered of late.
var errRests = errors.New("the hook is paused after repeated failures")

// errBusy says that a message did not have its turn in time.
var errBusy = errors.New("too many concurrent requests to the hook")

// answer is what a hook says of a message.
type answer struct {
	Action  string  `json:"action"`  // accept, reject or rewrite; "" = accept
	Reason  string  `json:"reason"`  // of a rejection, for the sender
	Content *string `json:"content"` // that of a rewritten message
}

// NewAsker returns an Asker.
func NewAsker(caller *Caller, log *slog.Logger) *Asker {
	return &Asker{caller: caller, log: log, hooks: map[address]*asked{}}
}

// Ask returns a command as a hook lets it be sent. The errors are *wire.Error: rejected, with
// the hook's reason; hook_away if it gives no answer and messages must not go without one; overloaded if
// too many others wait for it; and shutting_down if ctx ends meanwhile.
func (a *Asker) Ask(ctx context.Context, h directory.Hook, c room.Command, now time.Time) (room.Command, error) {
	said, err := a.ask(ctx, h, &c, now)
	switch {
	case err == nil && said.Action == "reject":
		return c, wire.Errorf(wire.CodeRejected, "%s", reasonOf(said))
	case err == nil && said.Action == "rewrite":
		c.Content = *said.Content
		return c, nil
	case err == nil:
		return c, nil
	case ctx.Err() != nil: // nobody has said that it may go
		return c, wire.Errorf(wire.CodeShuttingDown, "the node shut down while waiting for the app's before_send hook")
	case err == errBusy: // never as if it were away, or who sends a lot would get past it
		return c, wire.Errorf(wire.CodeOverloaded, "the app's before_send hook is already checking %d other messages; retry later", AskedAtOnce).After(askAgain)
	case err != errRests:
		a.log.Warn("a before_send hook did not respond", "app", c.ID.App, "hook", h.Name, "closed", h.Closed, "err", err)
	}
	if !h.Closed {
		return c, nil
	}
	return c, wire.Errorf(wire.CodeHookAway, "the app's before_send hook did not respond; retry later").After(askAgain)
}

// ask asks a hook once, unless it rests. Its answer makes sense, or is an error.
func (a *Asker) ask(ctx context.Context, h directory.Hook, c *room.Command, now time.Time) (said answer, err error) {
	is, ok := a.of(address{c.ID.App, h.Name})
	if !ok {
		return said, errRests
	}
	within := time.Duration(h.WithinMs) * time.Millisecond
	select {
	case is.slots <- struct{}{}:
		defer func() { <-is.slots }()
	case <-time.After(within):
		return said, errBusy
	case <-ctx.Done():
		return said, ctx.Err()
	}
	ctx, cancel := context.WithTimeout(ctx, within) // the wait for a turn is not the hook's fault
	defer cancel()
	// The same question has the same id, whoever asks it again.
	sum := sha256.Sum256([]byte(c.ID.String() + "\x00" + c.User + "\x00" + c.ClientMsgID))
	id := hex.EncodeToString(sum[:16])
	b, err := a.caller.Call(ctx, c.ID.App, h, id, encode(TypeBeforeSend+"."+c.Kind.String(), id, c.ID, 0, room.Event{
		User: c.User, ClientMsgID: c.ClientMsgID, Type: c.Type, Content: c.Content, Detail: c.Detail, TS: now.UnixMilli(),
	}))
	// Whatever it answers, it is there. Else who says what it fails at had nobody be asked about.
	a.heard(is, err == nil || errors.Is(err, errAnswered))
	if err != nil || len(b) == 0 {
		return said, err
	}
	return a.read(h, c, b)
}

// of returns a hook; ok is false if it rests.
func (a *Asker) of(at address) (is *asked, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	is = a.hooks[at]
	if is == nil {
		is = &asked{slots: make(chan struct{}, AskedAtOnce)}
		a.hooks[at] = is
	}
	return is, !time.Now().Before(is.rests)
}

// heard notes whether a hook has said something.
func (a *Asker) heard(is *asked, something bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if is.silent++; something {
		is.silent = 0
	} else if is.silent >= BreaksAfter {
		is.rests = time.Now().Add(BrokenFor)
	}
}

// read reads what a hook says of a command. Where that cannot be sent as the hook wants it, it is
// not sent as it was either.
func (a *Asker) read(h directory.Hook, c *room.Command, b []byte) (said answer, err error) {
	if err := json.Unmarshal(b, &said); err != nil {
		return said, fmt.Errorf("the response is not valid JSON: %w", err)
	}
	switch said.Action {
	case "", "accept", "reject":
		return said, nil
	case "rewrite":
		if said.Content == nil {
			return said, errors.New("the response has the action rewrite but no content")
		}
		is := *c
		is.Rank = room.Owner // only the content is new, and a forward has its author by now
		if c.Detail == nil || !c.Detail.Stream.IsOpen() {
			is.Content = *said.Content
		}
		if err := is.Validate(); err != nil {
			a.log.Warn("a before_send hook returned an invalid rewritten message", "app", c.ID.App, "hook", h.Name, "err", err)
			return answer{Action: "reject", Reason: "the app rewrote this message, and the result is invalid"}, nil
		}
		return said, nil
	}
	return said, fmt.Errorf("invalid action %.40q in the response: must be accept, reject or rewrite", said.Action)
}

// reasonOf is what a sender is told.
func reasonOf(said answer) string {
	reason := strings.ToValidUTF8(said.Reason, "")
	if len(reason) > reasonBytes {
		reason = strings.ToValidUTF8(reason[:reasonBytes], "")
	}
	if reason == "" {
		return "the app rejected this message"
	}
	return reason
}
