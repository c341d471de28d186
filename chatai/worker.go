package chatai

import (
	"context"
	"errors"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/wire"
)

// A worker answers the triggers of one room in order. Its durable cursor is the bot's read position.
type worker struct {
	*bot
	room   string
	cursor uint64        // all events up to here are handled
	epoch  uint64        // of cursor; 0 if unknown
	woken  chan struct{} // holds a token when the room may have new events

	// Guarded by the bot's lock.
	dirty     bool // the room may have events that the current pass does not see
	scheduled bool // it is waiting or running
}

// catchUp handles the events after the cursor.
func (w *worker) catchUp(ctx context.Context) error {
	for {
		page, err := w.nextPage(ctx)
		if err != nil || len(page.Events) == 0 {
			return err
		}
		for _, e := range page.Events {
			if time.Since(e.Time) <= w.MaxAge && mayTrigger(e, w.name) {
				if err := w.handle(ctx, e); err != nil {
					return err
				}
			}
			w.cursor = e.Seq
		}
		if _, err := w.c.Read(ctx, w.name, page.Events[len(page.Events)-1]); err != nil || !page.More {
			return err
		}
	}
}

// nextPage reads the events after the cursor. It skips a past that is older than MaxAge.
func (w *worker) nextPage(ctx context.Context) (client.Page, error) {
	page, err := w.c.History(ctx, w.room, w.cursor, 0, client.Linearizable())
	if err != nil {
		return page, err
	}
	restored := w.cursor > page.Head || w.epoch != 0 && w.epoch != page.Epoch
	w.epoch = page.Epoch
	if restored || page.More && len(page.Events) > 0 && time.Since(page.Events[len(page.Events)-1].Time) > w.MaxAge {
		w.cursor = 0
		return w.c.History(ctx, w.room, 0, 0, client.Linearizable(), func(h *wire.History) { h.FromMs = max(1, time.Now().Add(-w.MaxAge).UnixMilli()) })
	}
	return page, nil
}

// handle answers the message that e is or completes. After an error, it must be called again.
func (w *worker) handle(ctx context.Context, e client.Event) error {
	seq := e.Seq
	if e.Kind == client.KindEdit {
		seq = e.Detail.Target
	}
	trigger, err := w.c.Message(ctx, w.room, seq)
	if errors.Is(err, client.ErrNotFound) {
		return nil
	}
	if err != nil || trigger.Content == "" || !addresses(trigger, w.name) || commandOf(trigger, w.name) == commandStop {
		return err
	}
	if hops, err := w.hops(ctx, trigger); err != nil || hops >= w.MaxHops {
		return err
	}
	err = w.answer(ctx, trigger)
	if err != nil && ctx.Err() == nil && !temporary(err) { // the bot is muted, for example
		w.Log.Warn("the room refused an answer", "room", w.room, "seq", seq, "err", err)
		return nil
	}
	return err
}

// hops counts the streamed messages in the chain of replies that ends with e, up to MaxHops.
func (w *worker) hops(ctx context.Context, e client.Event) (n int, err error) {
	for err == nil && e.StreamInfo() != nil {
		if n++; n >= w.MaxHops || e.Detail.ReplyTo == 0 {
			break
		}
		e, err = w.c.Said(ctx, w.room, e.Detail.ReplyTo)
	}
	if errors.Is(err, client.ErrNotFound) {
		err = nil
	}
	return n, err
}

// watchForStop cancels an answer when its asker sends /stop. It returns when ctx ends.
func (w *worker) watchForStop(ctx context.Context, trigger client.Event, answer uint64) {
	for checked := trigger.Seq; ; {
		page, err := w.c.History(ctx, w.room, checked, 0, client.Linearizable())
		for _, e := range page.Events {
			if checked = e.Seq; e.User == trigger.User && commandOf(e, w.name) == commandStop {
				_, err = w.c.CancelStream(ctx, w.room, answer)
				break
			}
		}
		if err != nil && ctx.Err() == nil {
			w.Log.Warn("cannot check for /stop", "room", w.room, "err", err)
		}
		if page.More && len(page.Events) > 0 {
			continue
		}
		select {
		case <-w.woken:
		case <-ctx.Done():
			return
		}
	}
}
