package bots_test

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func TestKnowledgePrefixes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, models := simcluster.NewWorld(t, "fra"), new(llmtest.Server)
		w.Before = func(n *simcluster.NodeSetup) { n.Env.Transport = llmtest.Transport(models) }
		w.StartAll()
		defer w.StopAll()
		fra := simcluster.KnowledgeAt{World: w, Node: "fra-1"}
		batch := admin.KnowledgeBatch{Documents: []admin.KnowledgeDocument{{Source: "a", Text: "Dome tent."}}}
		_, err := admin.AddKnowledge.Call(t.Context(), fra, admin.AddKnowledgeArgs{App: "demo", Base: "help", Batch: batch})
		ok(t, err)
		for _, step := range []struct {
			query, passage string
			want           []string
		}{
			{"", "", []string{"test", "Dome tent.", "tent"}},
			{"query: ", "", []string{"test", "query: tent"}},
			{"query: ", "passage: ", []string{"passage: test", "passage: Dome tent.", "query: tent"}},
		} {
			before := len(models.Embedded())
			model := admin.EmbeddingModel{URL: llmtest.URL, Model: "e5", QueryPrefix: step.query, PassagePrefix: step.passage}
			_, err = admin.SetEmbeddingModel.Call(t.Context(), fra, admin.SetEmbeddingModelArgs{App: "demo", Model: model})
			ok(t, err)
			_, err = admin.EmbedKnowledge.Call(t.Context(), fra, admin.AppArgs{App: "demo"})
			ok(t, err)
			_, err = admin.SearchKnowledge.Call(t.Context(), fra, admin.SearchKnowledgeArgs{App: "demo", Base: "help", Query: "tent"})
			if got := models.Embedded()[before:]; err != nil || !slices.Equal(got, step.want) {
				t.Errorf("embedded %q, %v; want %q", got, err, step.want)
			}
		}
	})
}
