package bots_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/chatai"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// Two instances answer each trigger once, also those from before they started and after a restart.
func TestChatAIAnswersOnce(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, bob *client.Client) {
		var calls atomic.Int32
		handler := func(ctx context.Context, t *chatai.Trigger) error {
			calls.Add(1)
			return simcluster.QuoteContext(ctx, t)
		}
		direct := client.DirectRoom("alice", "bot")
		simcluster.Say(t, alice, client.Message{Room: direct, Content: "one"})
		time.Sleep(2 * time.Second)
		stopFirst, stopSecond := w.RunChatAI("bot", handler), w.RunChatAI("bot", handler, "lobby")
		time.Sleep(2 * time.Second)
		simcluster.Say(t, bob, client.Message{Room: "lobby", Content: "not for bots"})
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "hi", Detail: &client.Detail{Mentions: []string{"bot"}}})
		member := w.Dial("bot", 0) // the inbox reports mentions in the rooms that the bot has joined
		defer member.Close()
		_, err := alice.Create(t.Context(), "yard", client.AccessMembers)
		ok(t, err)
		simcluster.Say(t, member, client.Message{Room: "yard", Kind: client.KindJoin})
		simcluster.Say(t, alice, client.Message{Room: "yard", Content: "here too", Detail: &client.Detail{Mentions: []string{"bot"}}})
		simcluster.WantAnswers(t, alice, "lobby", 5*time.Second, "bot done: [{user bob: not for bots} {user alice: hi}]")
		simcluster.WantAnswers(t, alice, "yard", 0, "bot done: [{user alice: here too}]")
		stopFirst()
		stopSecond()
		simcluster.Say(t, alice, client.Message{Room: direct, Content: "two"})
		defer w.RunChatAI("bot", handler, "lobby")()
		simcluster.WantAnswers(t, alice, direct, 5*time.Second, "bot done: [{user one}]", "bot done: [{user one} {assistant [{user one}]} {user two}]")
		if calls.Load() != 4 {
			t.Errorf("the handler ran %d times for 4 triggers", calls.Load())
		}
	})
}

func TestChatAITakesOver(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, _ *client.Client) {
		direct := client.DirectRoom("alice", "bot")
		stop := w.RunChatAI("bot", func(ctx context.Context, t *chatai.Trigger) error {
			for ctx.Err() == nil {
				_, _ = t.WriteString("and ")
				time.Sleep(time.Second)
			}
			return ctx.Err()
		})
		simcluster.Say(t, alice, client.Message{Room: direct, Content: "one"})
		time.Sleep(3 * time.Second)
		defer w.RunChatAI("bot", simcluster.QuoteContext)()
		simcluster.WantAnswers(t, alice, direct, time.Minute, "bot open: ") // it still grows
		stop()
		simcluster.WantAnswers(t, alice, direct, 25*time.Second, "bot done: [{user one}]")
	})
}

func TestChatAIFailuresAndCancel(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, _ *client.Client) {
		direct := client.DirectRoom("alice", "bot")
		defer w.RunChatAI("bot", func(ctx context.Context, t *chatai.Trigger) error {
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
			simcluster.Say(t, alice, client.Message{Room: direct, Content: text})
			time.Sleep(3 * time.Second)
		}
		question := simcluster.Say(t, alice, client.Message{Room: direct, Content: "wait"})
		time.Sleep(3 * time.Second)
		_, err := alice.CancelStream(t.Context(), direct, question+1)
		ok(t, err)
		simcluster.Say(t, alice, client.Message{Room: direct, Content: "nothing"}) // answered only if the handler has returned
		const failure = "The bot could not answer. Try again later."
		simcluster.WantAnswers(t, alice, direct, 5*time.Second, "bot failed: half\n\n"+failure, "bot failed: "+failure, "bot failed: "+failure,
			"bot cancelled: so far", "bot cancelled: so far", "bot failed: "+failure)
	})
}

func TestChatAILimitsHops(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, _ *client.Client) {
		reply := func(_ context.Context, t *chatai.Trigger) error { _, err := t.WriteString("no, you"); return err }
		defer w.RunChatAI("alice", reply)()
		defer w.RunChatAI("bot", reply)()
		direct := client.DirectRoom("alice", "bot")
		simcluster.Say(t, alice, client.Message{Room: direct, Content: "you"})
		simcluster.WantAnswers(t, alice, direct, 20*time.Second, "bot done: no, you", "alice done: no, you", "bot done: no, you")
	})
}
