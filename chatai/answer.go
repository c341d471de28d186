package chatai

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/client"
)

// maxAttempts is how often an answer is generated before it fails, so that a question that crashes
// the bot is given up.
const maxAttempts = 3

// Trigger is a message that the bot must answer. It is an io.Writer for the answer's text, so
// io.Copy pipes a reader into the room.
type Trigger struct {
	// Message is the direct message or the mention. For /regenerate, it is that command.
	Message client.Event
	// Messages is the conversation up to the question, oldest first. Outside direct rooms, users'
	// messages start with "NAME: ".
	Messages []Message
	// InputTokens and OutputTokens are stored with the answer if the handler sets them.
	InputTokens, OutputTokens int

	w *client.StreamWriter
}

// Write adds to the answer, as client.StreamWriter.Write does.
func (t *Trigger) Write(p []byte) (int, error) { return t.w.Write(p) }

// WriteString is Write for a string.
func (t *Trigger) WriteString(s string) (int, error) { return t.w.WriteString(s) }

// WriteReasoning adds to the model's reasoning, which readers get apart from the answer.
func (t *Trigger) WriteReasoning(s string) error { return t.w.WriteReasoning(s) }

// Pipe adds each piece of a model's stream to the answer. It returns the first error of the stream
// or of Write.
func (t *Trigger) Pipe(pieces iter.Seq2[string, error]) error {
	for piece, err := range pieces {
		if err == nil {
			_, err = t.w.WriteString(piece)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// answer returns nil once the answer to a trigger has ended, whoever wrote it. Every instance
// derives the same message, so the room keeps only one.
func (w *worker) answer(ctx context.Context, trigger client.Event) error {
	m := client.Message{Room: w.room, ID: fmt.Sprint("answer-", trigger.Seq), Detail: &client.Detail{ReplyTo: trigger.Seq}}
	if d := trigger.Detail; d != nil {
		m.Detail.Thread, m.Detail.TTL = d.Thread, d.TTL
	}
	stalledAttempt, tried := int64(-1), false
	for {
		writer, err := w.c.OpenStream(ctx, m, client.RestartIf(func(e client.Event) bool { return int64(e.StreamInfo().Attempt) == stalledAttempt }))
		if err == nil {
			err, tried = w.generate(ctx, trigger, writer), true
		}
		other, ok := errors.AsType[*client.StreamStopped](err)
		if !ok {
			return err
		}
		if other.State != client.StreamOpen {
			return nil
		}
		// An instance does not take an answer back, or two would take turns on a slow model.
		attempt, stalled, err := w.watch(ctx, other, !tried)
		if !stalled {
			return err
		}
		stalledAttempt = int64(attempt)
	}
}

// watch waits for the end of another instance's answer. If impatient, it also returns when an
// attempt has not grown for Takeover.
func (w *worker) watch(ctx context.Context, answer *client.StreamStopped, impatient bool) (attempt uint32, stalled bool, err error) {
	follow, err := w.c.FollowFromHead(ctx, w.room)
	if err != nil {
		return 0, false, err
	}
	var draining sync.WaitGroup
	defer draining.Wait()
	defer follow.Close()
	draining.Go(func() {
		for range follow.Events(ctx) { // a full queue would pause the stream
		}
	})
	reading, stop := context.WithCancel(ctx)
	defer stop()
	timer := time.AfterFunc(w.Takeover, func() {
		if impatient {
			stop()
		}
	})
	defer timer.Stop()
	attempt = answer.Attempt
	for u, err := range follow.ReadStream(reading, answer.Seq) {
		if err != nil && ctx.Err() == nil && reading.Err() != nil {
			return attempt, true, nil
		}
		if err != nil {
			return 0, false, err
		}
		attempt = u.Attempt
		timer.Reset(w.Takeover)
	}
	return 0, false, nil
}

// generate runs the handler and ends the answer. If ctx ends, the answer stays open.
func (w *worker) generate(ctx context.Context, trigger client.Event, writer *client.StreamWriter) error {
	var watching sync.WaitGroup
	defer watching.Wait() // End stops the writer, and so does the end of ctx
	watching.Go(func() { w.watchForStop(writer.Context(), trigger, writer.Seq()) })
	t := &Trigger{Message: trigger, w: writer}
	err := w.runHandler(writer.Context(), t)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	end := client.StreamEnd{InputTokens: t.InputTokens, OutputTokens: t.OutputTokens}
	if errors.Is(err, client.ErrTooLarge) && writer.Full() {
		err = nil // it ends as too long
	}
	if err != nil {
		if _, stopped := errors.AsType[*client.StreamStopped](context.Cause(writer.Context())); !stopped {
			w.Log.Error("cannot answer", "room", w.room, "seq", trigger.Seq, "err", err)
		}
		end.State, end.Text = client.StreamFailed, strings.TrimSpace(writer.Text()+"\n\n"+w.FailureText)
	}
	return writer.End(ctx, end)
}

// runHandler builds the context and calls the handler.
func (w *worker) runHandler(ctx context.Context, t *Trigger) (err error) {
	if t.w.Attempt() >= maxAttempts {
		return fmt.Errorf("gave up after %d attempts", maxAttempts)
	}
	if t.Messages, err = w.contextOf(ctx, t.Message, t.w.Seq()); err != nil {
		return fmt.Errorf("cannot read the context: %w", err)
	}
	if len(t.Messages) == 0 {
		return errors.New("there is no question to answer")
	}
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the handler panicked: %v\n%s", p, debug.Stack())
		}
	}()
	if err = w.handler(ctx, t); err == nil && t.w.Text() == "" {
		err = errors.New("the handler wrote no text")
	}
	return err
}
