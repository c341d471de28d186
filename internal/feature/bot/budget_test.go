package bot

import (
	"strings"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/bot/llm"
)

func TestDivide(t *testing.T) {
	for _, c := range []struct {
		auto             bool
		window, overhead int
		want             budget
	}{
		{false, 0, 20000, budget{3072, 2048}},
		{true, 0, 0, budget{3072, 2048}},
		{false, 100000, 20000, budget{3072, 2048}},
		{false, 2000, 0, budget{900, 900}},
		{true, 10000, 1000, budget{5952, 2048}},
		{true, 1000000, 0, budget{maxAutoContextTokens, 2048}},
		{true, 4000, 5000, budget{0, minOutputTokens}},
	} {
		if got := divide(new(admin.Bot{AutoContext: c.auto}.WithDefaults()), c.window, c.overhead); got != c.want {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestPromptPartsShareTheBudget(t *testing.T) {
	long := strings.Repeat("word ", 5000)
	p := prompt{
		conversation: conversation{asked: "question", history: []llm.Message{{Role: "user", Content: "HISTORY"}}},
		tools:        []llm.Tool{{Description: long}}, images: make([]llm.Image, 4),
		documents: []string{"DOCUMENT " + long}, earlier: []string{"EARLIER", "HUGE " + long},
		exchange: []llm.Message{{Role: "assistant"}, {Role: "tool", Content: long[:4000] + "END"}, {Role: "tool", Content: "3"}},
	}
	messages, _ := p.build(3072)
	for part, want := range map[string]bool{"HISTORY": true, "DOCUMENT": true, "EARLIER": true, "END": true, "HUGE": false} {
		if strings.Contains(render(messages), part) != want {
			t.Errorf("%s is in the prompt: %v", part, !want)
		}
	}
	if size := (llm.Request{Messages: messages}).TextTokens(); size > 3072 || len(messages[0].Images) != 4 {
		t.Errorf("the prompt has %d tokens and %d images", size, len(messages[0].Images))
	}
}

func TestThumbnailsReplaceTilesOnce(t *testing.T) {
	p := prompt{images: make([]llm.Image, 8), thumbnails: make([]llm.Image, 1), enlarged: true, documents: []string{"8 " + tilesNote, "text"}}
	if !p.useThumbnails() || p.useThumbnails() || len(p.images) != 1 || len(p.documents) != 1 {
		t.Errorf("the prompt has %d images and the documents %q", len(p.images), p.documents)
	}
}
