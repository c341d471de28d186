package bots_test

import (
	"bytes"
	"image"
	"image/jpeg"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/bot/llm"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/internal/feature/bot/toolset"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func sayFine(llmtest.Request) llmtest.Reply { return llmtest.Reply{Text: "fine"} }

// expectKnown asks a question, and checks whether the model gets a text with it.
func expectKnown(w *simcluster.BotWorld, c *client.Client, room, text string, want bool) {
	w.T.Helper()
	w.ExpectAnswer(w.AskBot(c, room, "@helper and then?"), client.StreamDone, "fine")
	if prompt := strings.Join(w.LastPrompt(), "\n"); strings.Contains(prompt, text) != want {
		w.T.Errorf("%q is in the prompt: %v, want %v:\n%s", text, !want, want, prompt)
	}
}

func deleteMessage(w *simcluster.BotWorld, c *client.Client, room string, seq uint64) {
	w.Post(c, client.Message{Room: room, Kind: client.KindRecall, Detail: &client.Detail{Target: seq}})
}

func TestBotSearchesWithEarlierTurns(t *testing.T) {
	simcluster.WithBot(t, admin.Bot{Knowledge: []string{"help"}}, func(t *testing.T, w *simcluster.BotWorld, alice *client.Client, dm string) {
		_, err := admin.AddKnowledge.Call(t.Context(), w.Operator(), admin.AddKnowledgeArgs{App: "demo", Base: "help", Batch: admin.KnowledgeBatch{
			Documents: []admin.KnowledgeDocument{{Source: "tent.md", Text: "Dome tent: 2400 grams."}, {Source: "returns.md", Text: "Returns: thirty days."}},
		}})
		ok(t, err)
		w.Model.Script = sayFine
		if sources := w.AskBot(alice, dm, "Do you sell a dome tent?").StreamInfo().BotData().Sources; len(sources) > 0 {
			t.Errorf("an answer that uses no source has %v", sources)
		}
		expectKnown(w, alice, dm, "2400 grams", true)
		w.Model.Enqueue(llmtest.Reply{Text: "Within thirty days."})
		if got := w.AskBot(alice, dm, "Returns?").Content; !strings.Contains(got, "returns.md") || strings.Contains(got, "tent.md") || len(w.Model.Requests()) != 3 {
			t.Errorf("after %d requests, the answer is %q", len(w.Model.Requests()), got)
		}
	})
}

func TestBotRemembersToolResults(t *testing.T) {
	chat := admin.BotTool{Name: "chat", Type: admin.BotToolMCP, URL: toolset.RoomURL}
	simcluster.WithBot(t, admin.Bot{Tools: []admin.BotTool{botTools[0], chat}}, func(t *testing.T, w *simcluster.BotWorld, alice *client.Client, dm string) {
		bob := w.User("bob", 0)
		w.Model.Script = sayFine
		w.Model.Enqueue(callTool("look"))
		first := w.AskBot(alice, "lobby", "@helper tea?")
		expectKnown(w, alice, "lobby", "tool result", true)
		expectKnown(w, bob, "lobby", "tool result", false)
		deleteMessage(w, alice, "lobby", first.Detail.ReplyTo)
		expectKnown(w, alice, "lobby", "tool result", false)
		if n := len(w.ToolCalls()); n != 1 {
			t.Errorf("the tool was called %d times", n)
		}

		w.Model.Enqueue(callTool("look"))
		w.AskBot(alice, dm, "tea?")
		w.PutBot(admin.Bot{Name: "helper", Tools: []admin.BotTool{chat}, AskerContextOnly: true})
		expectKnown(w, alice, dm, "tool result", false)

		// Now only the tool shows bob's messages to the model.
		lunch := w.Post(bob, client.Message{Room: "kitchen", Content: "lunch is at noon"})
		expectKnown(w, alice, "kitchen", "lunch", false)
		w.Model.Enqueue(llmtest.Reply{ToolCalls: []llm.ToolCall{{ID: "c1", Name: "chat_read_history", Arguments: "{}"}}})
		w.AskBot(alice, "kitchen", "@helper news?")
		expectKnown(w, alice, "kitchen", "lunch", true)
		deleteMessage(w, bob, "kitchen", lunch)
		expectKnown(w, alice, "kitchen", "lunch", false)
	})
}

func TestBotReadsAttachments(t *testing.T) {
	simcluster.WithBot(t, admin.Bot{}, func(t *testing.T, w *simcluster.BotWorld, alice *client.Client, dm string) {
		upload := func(c *client.Client, room, name, content string) client.File {
			f, err := c.Upload(t.Context(), room, name, "", strings.NewReader(content), nil)
			ok(t, err)
			return f
		}
		ask := func(f client.File) client.Event {
			return w.AwaitReply(alice, dm, w.Post(alice, client.Message{Room: dm, Content: "see", Detail: &client.Detail{Attachments: []client.File{f}}}), simcluster.HasEnded)
		}
		w.Model.Script = sayFine
		first := ask(upload(alice, dm, "notes.txt", "The code is 4711."))
		w.ExpectAnswer(ask(upload(alice, dm, "bad.pdf", "text")), client.StreamFailed,
			"I could not answer: attachment 1 cannot be read: the content is not PDF, despite the file's name.")
		expectKnown(w, alice, dm, "4711", true)
		expectKnown(w, alice, dm, "bad.pdf", false)
		deleteMessage(w, alice, dm, first.Detail.ReplyTo)
		expectKnown(w, alice, dm, "4711", false)

		// The bot is a member of bob's room, but alice is not.
		w.ExpectAnswer(ask(upload(w.User("bob", 0), client.DirectRoom("bob", "helper"), "b.txt", "bob's secret")), client.StreamFailed,
			"I could not answer: attachment 1 cannot be read: it does not exist, or you may not open it.")
		expectKnown(w, alice, dm, "bob's secret", false)
		w.ExpectAnswer(ask(upload(alice, dm, "a.bin", "\x00\x01\x02")), client.StreamDone, "fine")
		expectKnown(w, alice, dm, "cannot open this kind", true)
		script, err := alice.Upload(t.Context(), dm, "a.sql", "application/sql", strings.NewReader("select 'gr\xfcn';"), nil)
		ok(t, err)
		ask(script)
		expectKnown(w, alice, dm, "select 'grün';", true)
		archive := "PK\x03\x04" + strings.Repeat("uncompressed text ", 50)
		w.ExpectAnswer(ask(upload(alice, dm, "a.jar", archive)), client.StreamDone, "fine")

		images := func() []llm.Image {
			requests := w.Model.Requests()
			messages := requests[len(requests)-1].Messages
			return messages[len(messages)-1].Images
		}
		var photo bytes.Buffer
		ok(t, jpeg.Encode(&photo, image.NewGray(image.Rect(0, 0, 1920, 8)), nil))
		file := upload(alice, dm, "photo.jpg", photo.String())
		if ask(file); len(images()) != 1 {
			t.Fatalf("the model got %d images", len(images()))
		}
		if size, err := jpeg.DecodeConfig(bytes.NewReader(images()[0].Data)); size.Width != 960 {
			t.Errorf("the image has the width %d: %v", size.Width, err)
		}
		w.Model.Enqueue(llmtest.NoImages)
		if got := ask(file).Content; !strings.Contains(got, "images") || !strings.HasSuffix(got, "fine") {
			t.Errorf("without image support, the answer is %q", got)
		}
		if w.AskBot(alice, dm, "never mind"); len(images()) > 0 {
			t.Error("the refused image was sent again")
		}
		w.Model.Enqueue(llmtest.Reply{Status: 400, Body: "unknown wording"})
		w.ExpectAnswer(ask(file), client.StreamFailed,
			"I could not answer: the model server rejected the request (HTTP 400), possibly because of the attached images.")
		if w.AskBot(alice, dm, "never mind"); len(images()) > 0 {
			t.Error("the image of a failed answer was sent again")
		}
		ask(file)
		if w.AskBot(alice, dm, "and its color?"); len(images()) != 1 {
			t.Error("a follow-up lacks an image that the model has accepted")
		}
	})
}

func TestBotKeepsNewestImage(t *testing.T) {
	simcluster.WithBot(t, admin.Bot{}, func(t *testing.T, w *simcluster.BotWorld, alice *client.Client, dm string) {
		w.Model.Script = func(r llmtest.Request) llmtest.Reply {
			images := r.Messages[len(r.Messages)-1].Images
			if len(images) != 1 {
				return llmtest.Reply{Status: 400, Body: "At most 1 image(s) may be provided in one request."}
			}
			size, _ := jpeg.DecodeConfig(bytes.NewReader(images[0].Data))
			return llmtest.Reply{Text: strconv.Itoa(size.Width)}
		}
		for _, width := range []int{16, 24, 32} {
			var photo bytes.Buffer
			ok(t, jpeg.Encode(&photo, image.NewGray(image.Rect(0, 0, width, 8)), nil))
			file, err := alice.Upload(t.Context(), dm, "photo.jpg", "", bytes.NewReader(photo.Bytes()), nil)
			ok(t, err)
			seq := w.Post(alice, client.Message{Room: dm, Content: "width?", Detail: &client.Detail{Attachments: []client.File{file}}})
			w.ExpectAnswer(w.AwaitReply(alice, dm, seq, simcluster.HasEnded), client.StreamDone, strconv.Itoa(width))
		}
		w.ExpectAnswer(w.AskBot(alice, dm, "sure?"), client.StreamDone, "32")
	})
}

func TestBotDoesNotDelayOtherAskers(t *testing.T) {
	simcluster.WithBot(t, admin.Bot{Tools: botTools}, func(t *testing.T, w *simcluster.BotWorld, alice *client.Client, _ string) {
		bob, carol := w.User("bob", 0), w.User("carol", 0)
		w.Model.Script = sayFine
		w.Model.Enqueue(callTool("order"), llmtest.Reply{End: llmtest.Stall})
		order := w.Post(alice, client.Message{Room: "lobby", Content: "@helper tea"})
		w.AwaitReply(alice, "lobby", order, awaitsApproval)
		w.Post(bob, client.Message{Room: "lobby", Content: "@helper slow"})
		next := w.Post(bob, client.Message{Room: "lobby", Content: "@helper next"})
		time.Sleep(time.Second)
		start := time.Now()
		quick := w.AskBot(carol, "lobby", "@helper quick")
		if took := time.Since(start); took > time.Second || len(w.Replies(bob, "lobby", next)) > 0 {
			t.Errorf("carol waited for %v, and bob's second question has %d answers", took, len(w.Replies(bob, "lobby", next)))
		}
		w.ExpectPrompt("user: carol: quick")

		// The cursor is still before carol's question, so the next leader reads it again.
		w.Kill("fra-1", 100)
		w.StartAll()
		w.Post(alice, client.Message{Room: "lobby", Content: "/approve"})
		w.AwaitReply(alice, "lobby", order, simcluster.HasEnded)
		w.AwaitReply(bob, "lobby", next, simcluster.HasEnded)
		if again := w.Replies(bob, "lobby", quick.Detail.ReplyTo); len(again) != 1 || again[0].StreamInfo().Attempt != 0 || len(w.ToolCalls()) != 1 {
			t.Errorf("carol has the answers %+v, after %d tool calls", again, len(w.ToolCalls()))
		}
	})
}

func TestRevisedAnswerKeepsItsApproval(t *testing.T) {
	simcluster.WithBot(t, admin.Bot{Tools: botTools}, func(t *testing.T, w *simcluster.BotWorld, alice *client.Client, dm string) {
		w.Model.Enqueue(callTool("order"), llmtest.Reply{Text: "Hm.\n</think>Done."})
		seq := w.Post(alice, client.Message{Room: dm, Content: "tea"})
		w.AwaitReply(alice, dm, seq, awaitsApproval)
		w.Post(alice, client.Message{Room: dm, Content: "/approve"})
		if got := w.AwaitReply(alice, dm, seq, simcluster.HasEnded).Content; !strings.HasSuffix(got, " Approved.\n\nDone.") {
			t.Errorf("the answer is %q", got)
		}
	})
}

// One failure costs an answer one attempt, and the next leader reads the question's file too.
func TestReturningLeaderWaitsForAnswers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewBotWorld(t, "fra", "iad", "lhr")
		defer w.Close()
		w.PutBot(admin.Bot{Name: "helper"})
		w.Model.Script = func(llmtest.Request) llmtest.Reply {
			return llmtest.Reply{Text: strings.Repeat("word ", 45), Pace: time.Second}
		}
		alice := w.User("alice", 0, 1, 2)
		w.Post(alice, client.Message{Room: "lobby", Content: "hello"})
		leader := leaderOf(w, "lobby")
		file, err := alice.Upload(t.Context(), "lobby", "notes.txt", "", strings.NewReader("The code is 4711."), nil)
		ok(t, err)
		seq := w.Post(alice, client.Message{Room: "lobby", Content: "@helper read", Detail: &client.Detail{Attachments: []client.File{file}}})
		time.Sleep(time.Second)
		w.Kill(leader, 100)
		w.AwaitReply(alice, "lobby", seq, func(e client.Event) bool { return e.StreamInfo().Attempt > 0 })
		w.Start(leader)
		got := w.AwaitReply(alice, "lobby", seq, simcluster.HasEnded).StreamInfo()
		if prompt := strings.Join(w.LastPrompt(), "\n"); got.State != client.StreamDone || got.Attempt != 1 || !strings.Contains(prompt, "4711") {
			t.Errorf("the answer is %v after %d restarts, with the prompt %q", got.State, got.Attempt, prompt)
		}
		if now := leaderOf(w, "lobby"); now != leader {
			t.Errorf("%s leads, want %s", now, leader)
		}
	})
}
