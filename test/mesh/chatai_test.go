package mesh_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/chatai"
	"github.com/starling-im/starling/client"
)

// runChatAI runs a bot until stop is called.
func (w *world) runChatAI(user string, handler chatai.Handler, rooms ...string) (stop func()) {
	c := w.dial(user, 0)
	ctx, cancel := context.WithCancel(w.t.Context())
	done := make(chan error, 1)
	go func() {
		done <- chatai.Run(ctx, c, handler, chatai.Options{Rooms: rooms, Log: slog.New(slog.DiscardHandler)})
	}()
	return func() {
		cancel()
		ok(w.t, errors.Join(<-done, c.Close()))
	}
}

// wantAnswers waits, and compares the streamed messages of a room.
func wantAnswers(t *testing.T, c *client.Client, room string, wait time.Duration, want ...string) {
	t.Helper()
	time.Sleep(wait)
	page, err := c.Messages(t.Context(), room, client.Range{}, client.Linearizable())
	ok(t, err)
	var got []string
	for _, e := range page.Events {
		if s := e.StreamInfo(); s != nil {
			got = append(got, fmt.Sprintf("%s %v: %s", e.User, s.State, e.Content))
		}
	}
	if fmt.Sprintf("%q", got) != fmt.Sprintf("%q", want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// quoteContext answers with the context that it was given.
func quoteContext(_ context.Context, t *chatai.Trigger) error {
	_, err := io.Copy(t, strings.NewReader(fmt.Sprint(t.Messages)))
	return err
}

// Two instances answer each trigger once, also those from before they started and after a restart.
func TestChatAIAnswersOnce(t *testing.T) {
	atOneNode(t, func(t *testing.T, w *world, alice, bob *client.Client) {
		var calls atomic.Int32
		handler := func(ctx context.Context, t *chatai.Trigger) error { calls.Add(1); return quoteContext(ctx, t) }
		direct := client.DirectRoom("alice", "bot")
		say(t, alice, client.Message{Room: direct, Content: "one"})
		time.Sleep(2 * time.Second)
		stopFirst, stopSecond := w.runChatAI("bot", handler), w.runChatAI("bot", handler, "lobby")
		time.Sleep(2 * time.Second)
		say(t, bob, client.Message{Room: "lobby", Content: "not for bots"})
		say(t, alice, client.Message{Room: "lobby", Content: "hi", Detail: &client.Detail{Mentions: []string{"bot"}}})
		member := w.dial("bot", 0) // the inbox reports mentions in the rooms that the bot has joined
		defer member.Close()
		_, err := alice.Create(t.Context(), "yard", client.AccessMembers)
		ok(t, err)
		say(t, member, client.Message{Room: "yard", Kind: client.KindJoin})
		say(t, alice, client.Message{Room: "yard", Content: "here too", Detail: &client.Detail{Mentions: []string{"bot"}}})
		wantAnswers(t, alice, "lobby", 5*time.Second, "bot done: [{user bob: not for bots} {user alice: hi}]")
		wantAnswers(t, alice, "yard", 0, "bot done: [{user alice: here too}]")
		stopFirst()
		stopSecond()
		say(t, alice, client.Message{Room: direct, Content: "two"})
		defer w.runChatAI("bot", handler, "lobby")()
		wantAnswers(t, alice, direct, 5*time.Second, "bot done: [{user one}]", "bot done: [{user one} {assistant [{user one}]} {user two}]")
		if calls.Load() != 4 {
			t.Errorf("the handler ran %d times for 4 triggers", calls.Load())
		}
	})
}

func TestChatAITakesOver(t *testing.T) {
	atOneNode(t, func(t *testing.T, w *world, alice, _ *client.Client) {
		direct := client.DirectRoom("alice", "bot")
		stop := w.runChatAI("bot", func(ctx context.Context, t *chatai.Trigger) error {
			for ctx.Err() == nil {
				_, _ = t.WriteString("and ")
				time.Sleep(time.Second)
			}
			return ctx.Err()
		})
		say(t, alice, client.Message{Room: direct, Content: "one"})
		time.Sleep(3 * time.Second)
		defer w.runChatAI("bot", quoteContext)()
		wantAnswers(t, alice, direct, time.Minute, "bot open: ") // it still grows
		stop()
		wantAnswers(t, alice, direct, 25*time.Second, "bot done: [{user one}]")
	})
}

func TestChatAIFailuresAndCancel(t *testing.T) {
	atOneNode(t, func(t *testing.T, w *world, alice, _ *client.Client) {
		direct := client.DirectRoom("alice", "bot")
		defer w.runChatAI("bot", func(ctx context.Context, t *chatai.Trigger) error {
			switch t.Message.Content {
			case "error":
				return t.Pipe(func(yield func(string, error) bool) {
					_ = yield("half", nil) && yield("", errors.New("key sk-1 refused"))
				})
			case "panic":
				panic("oops")
			case "wait":
				_, _ = t.WriteString("so far")
				<-ctx.Done()
				return ctx.Err()
			}
			return nil
		})()
		for _, text := range []string{"error", "panic", "nothing", "wait", "/stop"} {
			say(t, alice, client.Message{Room: direct, Content: text})
			time.Sleep(3 * time.Second)
		}
		question := say(t, alice, client.Message{Room: direct, Content: "wait"})
		time.Sleep(3 * time.Second)
		_, err := alice.CancelStream(t.Context(), direct, question+1)
		ok(t, err)
		say(t, alice, client.Message{Room: direct, Content: "nothing"}) // answered only if the handler has returned
		const failure = "The bot could not answer. Try again later."
		wantAnswers(t, alice, direct, 5*time.Second, "bot failed: half\n\n"+failure, "bot failed: "+failure, "bot failed: "+failure,
			"bot cancelled: so far", "bot cancelled: so far", "bot failed: "+failure)
	})
}

func TestChatAILimitsHops(t *testing.T) {
	atOneNode(t, func(t *testing.T, w *world, alice, _ *client.Client) {
		reply := func(_ context.Context, t *chatai.Trigger) error { _, err := t.WriteString("no, you"); return err }
		defer w.runChatAI("alice", reply)()
		defer w.runChatAI("bot", reply)()
		direct := client.DirectRoom("alice", "bot")
		say(t, alice, client.Message{Room: direct, Content: "you"})
		wantAnswers(t, alice, direct, 20*time.Second, "bot done: no, you", "alice done: no, you", "bot done: no, you")
	})
}
