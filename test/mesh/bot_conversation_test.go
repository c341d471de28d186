package mesh_test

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
)

func sayFine(llmtest.Request) llmtest.Reply { return llmtest.Reply{Text: "fine"} }

// expectKnown asks a question, and checks whether the model gets a text with it.
func (w *botWorld) expectKnown(c *client.Client, room, text string, want bool) {
	w.t.Helper()
	w.expectAnswer(w.askBot(c, room, "@helper and then?"), client.StreamDone, "fine")
	if prompt := strings.Join(w.lastPrompt(), "\n"); strings.Contains(prompt, text) != want {
		w.t.Errorf("%q is in the prompt: %v, want %v:\n%s", text, !want, want, prompt)
	}
}

func (w *botWorld) deleteMessage(c *client.Client, room string, seq uint64) {
	w.post(c, client.Message{Room: room, Kind: client.KindRecall, Detail: &client.Detail{Target: seq}})
}

func TestBotSearchesWithEarlierTurns(t *testing.T) {
	withBot(t, admin.Bot{Knowledge: []string{"help"}}, func(t *testing.T, w *botWorld, alice *client.Client, dm string) {
		_, err := admin.AddKnowledge.Call(t.Context(), w.operator(), admin.AddKnowledgeArgs{App: "demo", Base: "help", Batch: admin.KnowledgeBatch{
			Documents: []admin.KnowledgeDocument{{Source: "tent.md", Text: "Dome tent: 2400 grams."}, {Source: "returns.md", Text: "Returns: thirty days."}},
		}})
		ok(t, err)
		w.model.Script = sayFine
		if sources := w.askBot(alice, dm, "Do you sell a dome tent?").StreamInfo().BotData().Sources; len(sources) > 0 {
			t.Errorf("an answer that uses no source has %v", sources)
		}
		w.expectKnown(alice, dm, "2400 grams", true)
		w.model.Enqueue(llmtest.Reply{Text: "Within thirty days."})
		if got := w.askBot(alice, dm, "Returns?").Content; !strings.Contains(got, "returns.md") || strings.Contains(got, "tent.md") || len(w.model.Requests()) != 3 {
			t.Errorf("after %d requests, the answer is %q", len(w.model.Requests()), got)
		}
	})
}

func TestBotRemembersToolResults(t *testing.T) {
	chat := admin.BotTool{Name: "chat", Type: admin.BotToolMCP, URL: toolset.RoomURL}
	withBot(t, admin.Bot{Tools: []admin.BotTool{botTools[0], chat}}, func(t *testing.T, w *botWorld, alice *client.Client, dm string) {
		bob := w.user("bob", 0)
		w.model.Script = sayFine
		w.model.Enqueue(callTool("look"))
		first := w.askBot(alice, "lobby", "@helper tea?")
		w.expectKnown(alice, "lobby", "tool result", true)
		w.expectKnown(bob, "lobby", "tool result", false)
		w.deleteMessage(alice, "lobby", first.Detail.ReplyTo)
		w.expectKnown(alice, "lobby", "tool result", false)
		if n := len(w.toolCalls()); n != 1 {
			t.Errorf("the tool was called %d times", n)
		}

		w.model.Enqueue(callTool("look"))
		w.askBot(alice, dm, "tea?")
		w.putBot(admin.Bot{Name: "helper", Tools: []admin.BotTool{chat}, AskerContextOnly: true})
		w.expectKnown(alice, dm, "tool result", false)

		// Now only the tool shows bob's messages to the model.
		lunch := w.post(bob, client.Message{Room: "kitchen", Content: "lunch is at noon"})
		w.expectKnown(alice, "kitchen", "lunch", false)
		w.model.Enqueue(llmtest.Reply{ToolCalls: []llm.ToolCall{{ID: "c1", Name: "chat_read_history", Arguments: "{}"}}})
		w.askBot(alice, "kitchen", "@helper news?")
		w.expectKnown(alice, "kitchen", "lunch", true)
		w.deleteMessage(bob, "kitchen", lunch)
		w.expectKnown(alice, "kitchen", "lunch", false)
	})
}

func TestBotReadsAttachments(t *testing.T) {
	withBot(t, admin.Bot{}, func(t *testing.T, w *botWorld, alice *client.Client, dm string) {
		upload := func(c *client.Client, room, name, content string) client.File {
			f, err := c.Upload(t.Context(), room, name, "", strings.NewReader(content), nil)
			ok(t, err)
			return f
		}
		ask := func(f client.File) client.Event {
			return w.awaitReply(alice, dm, w.post(alice, client.Message{Room: dm, Content: "see", Detail: &client.Detail{Attachments: []client.File{f}}}), hasEnded)
		}
		w.model.Script = sayFine
		first := ask(upload(alice, dm, "notes.txt", "The code is 4711."))
		w.expectAnswer(ask(upload(alice, dm, "bad.pdf", "text")), client.StreamFailed,
			"I could not answer: attachment 1 cannot be read: the content is not PDF, despite the file's name.")
		w.expectKnown(alice, dm, "4711", true)
		w.expectKnown(alice, dm, "bad.pdf", false)
		w.deleteMessage(alice, dm, first.Detail.ReplyTo)
		w.expectKnown(alice, dm, "4711", false)

		// The bot is a member of bob's room, but alice is not.
		w.expectAnswer(ask(upload(w.user("bob", 0), client.DirectRoom("bob", "helper"), "b.txt", "bob's secret")), client.StreamFailed,
			"I could not answer: attachment 1 cannot be read: it does not exist, or you may not open it.")
		w.expectKnown(alice, dm, "bob's secret", false)
		w.expectAnswer(ask(upload(alice, dm, "a.bin", "\x00\x01\x02")), client.StreamDone, "fine")
		w.expectKnown(alice, dm, "cannot open this kind", true)
		script, err := alice.Upload(t.Context(), dm, "a.sql", "application/sql", strings.NewReader("select 'gr\xfcn';"), nil)
		ok(t, err)
		ask(script)
		w.expectKnown(alice, dm, "select 'grün';", true)
		archive := "PK\x03\x04" + strings.Repeat("uncompressed text ", 50)
		w.expectAnswer(ask(upload(alice, dm, "a.jar", archive)), client.StreamDone, "fine")

		images := func() []llm.Image {
			requests := w.model.Requests()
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
		w.model.Enqueue(llmtest.NoImages)
		if got := ask(file).Content; !strings.Contains(got, "images") || !strings.HasSuffix(got, "fine") {
			t.Errorf("without image support, the answer is %q", got)
		}
		if w.askBot(alice, dm, "never mind"); len(images()) > 0 {
			t.Error("the refused image was sent again")
		}
		w.model.Enqueue(llmtest.Reply{Status: 400, Body: "unknown wording"})
		w.expectAnswer(ask(file), client.StreamFailed,
			"I could not answer: the model server rejected the request (HTTP 400), possibly because of the attached images.")
		if w.askBot(alice, dm, "never mind"); len(images()) > 0 {
			t.Error("the image of a failed answer was sent again")
		}
		ask(file)
		if w.askBot(alice, dm, "and its color?"); len(images()) != 1 {
			t.Error("a follow-up lacks an image that the model has accepted")
		}
	})
}

func TestBotKeepsNewestImage(t *testing.T) {
	withBot(t, admin.Bot{}, func(t *testing.T, w *botWorld, alice *client.Client, dm string) {
		w.model.Script = func(r llmtest.Request) llmtest.Reply {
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
			seq := w.post(alice, client.Message{Room: dm, Content: "width?", Detail: &client.Detail{Attachments: []client.File{file}}})
			w.expectAnswer(w.awaitReply(alice, dm, seq, hasEnded), client.StreamDone, strconv.Itoa(width))
		}
		w.expectAnswer(w.askBot(alice, dm, "sure?"), client.StreamDone, "32")
	})
}

func TestBotDoesNotDelayOtherAskers(t *testing.T) {
	withBot(t, admin.Bot{Tools: botTools}, func(t *testing.T, w *botWorld, alice *client.Client, _ string) {
		bob, carol := w.user("bob", 0), w.user("carol", 0)
		w.model.Script = sayFine
		w.model.Enqueue(callTool("order"), llmtest.Reply{End: llmtest.Stall})
		order := w.post(alice, client.Message{Room: "lobby", Content: "@helper tea"})
		w.awaitReply(alice, "lobby", order, awaitsApproval)
		w.post(bob, client.Message{Room: "lobby", Content: "@helper slow"})
		next := w.post(bob, client.Message{Room: "lobby", Content: "@helper next"})
		time.Sleep(time.Second)
		start := time.Now()
		quick := w.askBot(carol, "lobby", "@helper quick")
		if took := time.Since(start); took > time.Second || len(w.replies(bob, "lobby", next)) > 0 {
			t.Errorf("carol waited for %v, and bob's second question has %d answers", took, len(w.replies(bob, "lobby", next)))
		}
		w.expectPrompt("user: carol: quick")

		// The cursor is still before carol's question, so the next leader reads it again.
		w.kill("fra-1", 100)
		w.startAll()
		w.post(alice, client.Message{Room: "lobby", Content: "/approve"})
		w.awaitReply(alice, "lobby", order, hasEnded)
		w.awaitReply(bob, "lobby", next, hasEnded)
		if again := w.replies(bob, "lobby", quick.Detail.ReplyTo); len(again) != 1 || again[0].StreamInfo().Attempt != 0 || len(w.toolCalls()) != 1 {
			t.Errorf("carol has the answers %+v, after %d tool calls", again, len(w.toolCalls()))
		}
	})
}

func TestRevisedAnswerKeepsItsApproval(t *testing.T) {
	withBot(t, admin.Bot{Tools: botTools}, func(t *testing.T, w *botWorld, alice *client.Client, dm string) {
		w.model.Enqueue(callTool("order"), llmtest.Reply{Text: "Hm.\n</think>Done."})
		seq := w.post(alice, client.Message{Room: dm, Content: "tea"})
		w.awaitReply(alice, dm, seq, awaitsApproval)
		w.post(alice, client.Message{Room: dm, Content: "/approve"})
		if got := w.awaitReply(alice, dm, seq, hasEnded).Content; !strings.HasSuffix(got, " Approved.\n\nDone.") {
			t.Errorf("the answer is %q", got)
		}
	})
}

// One failure costs an answer one attempt, and the next leader reads the question's file too.
func TestReturningLeaderWaitsForAnswers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newBotWorld(t, "fra", "iad", "lhr")
		defer w.close()
		w.putBot(admin.Bot{Name: "helper"})
		w.model.Script = func(llmtest.Request) llmtest.Reply {
			return llmtest.Reply{Text: strings.Repeat("word ", 45), Pace: time.Second}
		}
		alice := w.user("alice", 0, 1, 2)
		w.post(alice, client.Message{Room: "lobby", Content: "hello"})
		leader := w.leaderOf("lobby")
		file, err := alice.Upload(t.Context(), "lobby", "notes.txt", "", strings.NewReader("The code is 4711."), nil)
		ok(t, err)
		seq := w.post(alice, client.Message{Room: "lobby", Content: "@helper read", Detail: &client.Detail{Attachments: []client.File{file}}})
		time.Sleep(time.Second)
		w.kill(leader, 100)
		w.awaitReply(alice, "lobby", seq, func(e client.Event) bool { return e.StreamInfo().Attempt > 0 })
		w.start(leader)
		got := w.awaitReply(alice, "lobby", seq, hasEnded).StreamInfo()
		if prompt := strings.Join(w.lastPrompt(), "\n"); got.State != client.StreamDone || got.Attempt != 1 || !strings.Contains(prompt, "4711") {
			t.Errorf("the answer is %v after %d restarts, with the prompt %q", got.State, got.Attempt, prompt)
		}
		if now := w.leaderOf("lobby"); now != leader {
			t.Errorf("%s leads, want %s", now, leader)
		}
	})
}
