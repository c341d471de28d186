package messaging_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

const quotingFunction = `export async function onMessage(m, ctx) {
	if (m.user === "greeter") await ctx.send("quoted " + (await ctx.history({limit: 100})).map(m => m.content))
}`

// A bot that has seen the whole history answers a member and mentions other bots. They, and a
// function that follows the answer, read only what that member may read.
func TestFloorAppliesThroughAChain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.PrepareStateWorld(t, "fra")
		defer w.Close()
		w.StartAll()
		time.Sleep(15 * time.Second) // until the feature level has risen
		for _, bot := range []string{"greeter", "clerk"} {
			w.Call("SetBot", `{"bot":{"name":%q,"url":%q,"model":"m","tools":[{"name":"chat","type":"mcp","url":"starling://room"}]}}`, bot, llmtest.URL)
		}
		w.Call("CreateRoom", `{"room":"team","access":"ACCESS_GROUP","actAs":"mira","members":["greeter","clerk","sdkbot"]}`)
		w.Call("SetSetting", `{"room":"team","actAs":"mira","name":"history_visibility","value":"joined"}`)
		w.Call("SendMessage", `{"room":"team","actAs":"mira","content":"the old secret"}`)
		w.Call("AddMember", `{"room":"team","user":"nova"}`)
		w.Deploy("quote", quotingFunction)
		sdkbot := w.User("sdkbot", 0)

		for _, asker := range []string{"nova", "mira"} {
			w.Model.Enqueue(llmtest.Reply{Text: "@clerk please help"}, llmtest.Reply{Text: "done"})
			var question uint64
			_, err := fmt.Sscan(w.Call("SendMessage", `{"room":"team","actAs":%q,"content":"@greeter hello"}`, asker)["seq"], &question)
			ok(t, err)
			first := w.AwaitReply(sdkbot, "team", question, simcluster.HasEnded)
			w.AwaitReply(sdkbot, "team", first.Seq, simcluster.HasEnded)
			time.Sleep(5 * time.Second)

			page, err := sdkbot.Messages(t.Context(), "team", client.Range{Before: first.Seq, Newest: true}, client.ForAsker("greeter"))
			ok(t, err)
			history, err := json.Marshal(page.Events)
			ok(t, err)
			requests, quotes := w.Model.Requests(), w.FunctionMessages(sdkbot, "team")
			for reader, got := range map[string]bool{
				"the second bot":         strings.Contains(fmt.Sprint(w.LastPrompt()), "old secret"),
				"the second bot's tools": len(requests[len(requests)-1].Tools) > 0,
				"an SDK bot":             strings.Contains(string(history), "old secret"),
				"the function":           strings.Contains(quotes[len(quotes)-1], "old secret"),
			} {
				if got != (asker == "mira") {
					t.Errorf("%s asked, and %s can read the earlier history: %v", asker, reader, got)
				}
			}
		}
	})
}
