// Package chatai turns a Starling user into a bot that answers with a language model.
//
//	err := chatai.Run(ctx, c, func(ctx context.Context, t *chatai.Trigger) error {
//		return t.Pipe(model.Stream(ctx, t.Messages))
//	}, chatai.Options{})
//
// Each direct message and each mention gets exactly one answer in its room, also across restarts
// and with several instances of the bot. The handler may run more than once for it. A room gets one
// answer at a time. Users can send /stop and /regenerate.
package chatai

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/wire"
)

// retryDelay is the wait before an interrupted subscription or pass over a room starts again.
const retryDelay = time.Second

// A Handler writes the answer to a trigger. ctx ends when the answer is cancelled or the bot stops,
// and the handler must then return. If it returns an error, panics or writes no text, the room
// sees a failed answer.
type Handler func(ctx context.Context, t *Trigger) error

// Options configure a bot. A zero field selects its default.
type Options struct {
	// Rooms are subscribed to, in addition to direct rooms and those that the bot is a member of.
	// Open rooms never notify an inbox, so they must be named here.
	Rooms []string
	// ContextMessages limits the messages of a context (default 50, at most 200).
	ContextMessages int
	// ContextBytes limits their text (default 32 KiB). The question is always included.
	ContextBytes int
	// MaxHops limits the streamed messages in one chain of replies, which stops bots that answer
	// each other (default 3).
	MaxHops int
	// Concurrency limits the rooms that are served at once (default 32).
	Concurrency int
	// MaxAge is the age above which a trigger is ignored (default one hour).
	MaxAge time.Duration
	// Takeover is how long another instance's answer may stop growing before this instance restarts
	// it (default 20 s). It must be less than the 60 s after which the answer fails.
	Takeover time.Duration
	// FailureText is what a failed answer says. The error is not shown, because it may contain secrets.
	FailureText string
	// Log receives errors of the handler and of requests (default slog.Default).
	Log *slog.Logger
}

func (o Options) withDefaults() (Options, error) {
	for _, field := range []struct {
		name     string
		negative bool
	}{
		{"ContextMessages", o.ContextMessages < 0}, {"ContextBytes", o.ContextBytes < 0}, {"MaxHops", o.MaxHops < 0},
		{"Concurrency", o.Concurrency < 0}, {"MaxAge", o.MaxAge < 0}, {"Takeover", o.Takeover < 0},
	} {
		if field.negative {
			return o, fmt.Errorf("chatai: Options.%s must not be negative", field.name)
		}
	}
	if o.ContextMessages > wire.PageEvents {
		return o, fmt.Errorf("chatai: Options.ContextMessages is %d: must be at most %d", o.ContextMessages, wire.PageEvents)
	}
	if o.Takeover >= time.Minute {
		return o, fmt.Errorf("chatai: Options.Takeover is %v: must be less than a minute", o.Takeover)
	}
	o.ContextMessages, o.ContextBytes = cmp.Or(o.ContextMessages, 50), cmp.Or(o.ContextBytes, 32<<10)
	o.MaxHops, o.Concurrency = cmp.Or(o.MaxHops, 3), cmp.Or(o.Concurrency, 32)
	o.MaxAge, o.Takeover = cmp.Or(o.MaxAge, time.Hour), cmp.Or(o.Takeover, 20*time.Second)
	o.FailureText = cmp.Or(o.FailureText, "The bot could not answer. Try again later.")
	o.Log = cmp.Or(o.Log, slog.Default())
	return o, nil
}

type bot struct {
	Options
	c       *client.Client
	name    string
	handler Handler
	work    sync.WaitGroup

	mu      sync.Mutex
	workers map[string]*worker // the rooms that have work, and the named rooms
	waiting []*worker
	running int
}

// Run makes the client's user a bot until ctx ends, and then returns nil. Unfinished answers stay
// open, so that another instance or the next run restarts them. Run returns an error if the client
// ends, or if the bot cannot read its inbox or one of Options.Rooms.
func Run(ctx context.Context, c *client.Client, handler Handler, options Options) error {
	options, err := options.withDefaults()
	if err != nil {
		return err
	}
	if handler == nil {
		return errors.New("chatai: the handler is nil")
	}
	b := &bot{Options: options, c: c, name: c.User(), handler: handler, workers: map[string]*worker{}}
	running, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	b.work.Go(func() {
		stop(b.subscribe(running, client.InboxRoom(b.name), func() error { return b.scanInbox(running) }, func(e client.Event) { b.conversation(running, e) }))
	})
	for _, room := range options.Rooms {
		wake := func() error { b.wake(running, room, 0); return nil }
		b.work.Go(func() {
			stop(b.subscribe(running, room, wake, func(e client.Event) {
				if mayTrigger(e, b.name) {
					b.wake(running, room, 0)
				}
			}))
		})
	}
	b.work.Wait()
	if ctx.Err() != nil {
		return nil
	}
	return context.Cause(running)
}

// subscribe calls catchUp for a room's past and each for its new events. It starts again if its
// position is lost.
func (b *bot) subscribe(ctx context.Context, room string, catchUp func() error, each func(client.Event)) error {
	for {
		follow, err := b.c.FollowFromHead(ctx, room)
		if err == nil {
			for err = catchUp(); err == nil; {
				var e client.Event
				if e, err = follow.Next(ctx); err == nil {
					each(e)
				}
			}
			follow.Close()
		}
		var tooFar *client.TooFar
		var restored *client.EpochChanged
		if !errors.As(err, &tooFar) && !errors.As(err, &restored) {
			return fmt.Errorf("chatai: cannot read room %q: %w", room, err)
		}
		backoff.Sleep(ctx, retryDelay)
	}
}

// scanInbox visits the conversations that changed within MaxAge.
func (b *bot) scanInbox(ctx context.Context) error {
	for in := (client.Range{Newest: true}); ; {
		page, err := b.c.Messages(ctx, client.InboxRoom(b.name), in, client.Linearizable())
		if err != nil {
			return err
		}
		done := page.First <= page.Cut+1
		for _, e := range page.Events {
			if time.Since(e.Time) > b.MaxAge {
				done = true
			} else {
				b.conversation(ctx, e)
			}
		}
		if in.Before = page.First; done {
			return nil
		}
	}
}

// conversation wakes the room of an inbox event if the bot has not read all of it.
func (b *bot) conversation(ctx context.Context, e client.Event) {
	if e.Detail == nil || e.Detail.Conversation == nil {
		return
	}
	c := e.Detail.Conversation
	outside := c.Role == client.RoleInvited || c.Role == client.RoleOutsider
	if c.Deleted || c.Head <= c.Read || c.Role == client.RoleBanned || outside && len(c.Mentions) == 0 {
		return
	}
	b.wake(ctx, c.Room, c.Read)
}

// wake schedules a pass over a room. If the room has no worker, the pass starts after the event read.
func (b *bot) wake(ctx context.Context, room string, read uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	w := b.workers[room]
	if w == nil {
		w = &worker{bot: b, room: room, cursor: read, woken: make(chan struct{}, 1)}
		b.workers[room] = w
	}
	select {
	case w.woken <- struct{}{}:
	default:
	}
	if w.dirty = true; !w.scheduled {
		w.scheduled, b.waiting = true, append(b.waiting, w)
	}
	b.dispatch(ctx)
}

// dispatch starts waiting workers as far as Concurrency allows. b is locked.
func (b *bot) dispatch(ctx context.Context) {
	for len(b.waiting) > 0 && b.running < b.Concurrency && ctx.Err() == nil {
		w := b.waiting[0]
		b.waiting, w.dirty = b.waiting[1:], false
		b.running++
		b.work.Go(func() { b.serve(ctx, w) })
	}
}

// serve runs one pass of a worker.
func (b *bot) serve(ctx context.Context, w *worker) {
	err := w.catchUp(ctx)
	if err != nil && ctx.Err() == nil {
		b.Log.Warn("cannot serve a room", "room", w.room, "err", err)
	}
	again := temporary(err)
	if again {
		backoff.Sleep(ctx, retryDelay)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.running--
	switch w.scheduled = w.dirty || again; {
	case w.scheduled:
		b.waiting = append(b.waiting, w)
	case !slices.Contains(b.Rooms, w.room):
		delete(b.workers, w.room)
	}
	b.dispatch(ctx)
}

// temporary reports whether the request that failed with err should be made again.
func temporary(err error) bool {
	var unknown *client.Unknown
	return errors.As(err, &unknown) || wire.Code(err) != "" && wire.AsError(err).Retryable
}
