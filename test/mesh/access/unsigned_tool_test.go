package access_test

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func TestDoctorNamesUnsignedTools(t *testing.T) {
	simcluster.WithBot(t, admin.Bot{}, func(t *testing.T, w *simcluster.BotWorld, _ *client.Client, _ string) {
		b := admin.Bot{Name: "helper", URL: llmtest.URL, Model: llmtest.Model, Tools: []admin.BotTool{
			{Name: "refund", Description: "Refunds an order.", URL: llmtest.URL + "/refund"},
			{Name: "chat", Type: admin.BotToolMCP, URL: "starling://room"},
		}}
		earlier, err := json.Marshal(map[string]any{"v": 1, "bots": []admin.Bot{b}}) // as release 0.7.0 stores it
		ok(t, err)
		_, err = w.First().Parts.Store.Put(t.Context(), "demo", "bots", earlier)
		ok(t, err)
		f := findingOf(w.World, "tool_unsigned")
		want := []string{"the tool refund has no secret"}
		if f.Command != "edge-node bots put demo helper" || !slices.Equal(f.Evidence, want) {
			t.Errorf("the finding is %+v", f)
		}
		w.PutBot(b)
		if f := findingOf(w.World, "tool_unsigned"); f.Code != "" {
			t.Errorf("the finding remains: %+v", f)
		}
	})
}
