package api_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// A backend manages its app's knowledge bases. Users, and the backends of other apps, get nothing.
func TestAPIKnowledge(t *testing.T) {
	simcluster.InAPI(t, "other", func(t *testing.T, w *simcluster.World) {
		time.Sleep(15 * time.Second) // for the feature level
		ctx := t.Context()
		var clients []apiv1.KnowledgeServiceClient
		for _, b := range []*simcluster.Backend{w.Backend(w.Key, simcluster.Server, 0), w.Backend(w.Other, simcluster.Server, 0), w.Backend(w.Key, edge.Claims{User: "bob"}, 1)} {
			defer b.HTTP.CloseIdleConnections()
			clients = append(clients, apiv1.NewKnowledgeServiceClient(b.HTTP, b.URL))
		}
		shop, other, bob := clients[0], clients[1], clients[2]
		docs := []*apiv1.Document{{Source: "refunds.md", Text: "Refunds take ten days."}}
		for i := range 450 {
			docs = append(docs, &apiv1.Document{Source: fmt.Sprint("old/", i), Text: "filler"})
		}
		if added, err := shop.AddDocuments(ctx, &apiv1.AddDocumentsRequest{KnowledgeBase: "help", Documents: docs}); err != nil || added.Added != 451 {
			t.Fatalf("added %v, %v", added, err)
		}
		listed := 0
		for r := (&apiv1.ListDocumentsRequest{KnowledgeBase: "help"}); listed == 0 || r.PageToken != ""; {
			page, err := shop.ListDocuments(ctx, r)
			ok(t, err)
			listed, r.PageToken = listed+len(page.Documents), page.NextPageToken
		}
		removed, err := shop.RemoveDocuments(ctx, &apiv1.RemoveDocumentsRequest{KnowledgeBase: "help", Sources: []string{"old", "ol"}})
		if err != nil || listed != 451 || removed.Removed != 450 || !slices.Equal(removed.Missing, []string{"ol"}) {
			t.Errorf("listed %d, removed %v, %v", listed, removed, err)
		}

		for want, c := range map[string]apiv1.KnowledgeServiceClient{"! permission_denied/forbidden": bob, "! not_found/not_found": other} {
			s := &simcluster.Transcript{Ctx: ctx, Room: "none"}
			simcluster.Does(s, c.AddDocuments, &apiv1.AddDocumentsRequest{App: "demo", KnowledgeBase: "help", Documents: docs[1:2]})
			simcluster.Does(s, c.ListDocuments, &apiv1.ListDocumentsRequest{App: "demo", KnowledgeBase: "help"})
			simcluster.Does(s, c.RemoveDocuments, &apiv1.RemoveDocumentsRequest{App: "demo", KnowledgeBase: "help", Sources: []string{"refunds.md"}})
			simcluster.Does(s, c.ListKnowledgeBases, &apiv1.ListKnowledgeBasesRequest{App: "demo"})
			simcluster.Does(s, c.DeleteKnowledgeBase, &apiv1.DeleteKnowledgeBaseRequest{App: "demo", KnowledgeBase: "help"})
			simcluster.Does(s, c.SearchKnowledge, &apiv1.SearchKnowledgeRequest{App: "demo", KnowledgeBase: "help", Query: "refund"})
			simcluster.Does(s, c.SearchKnowledge, &apiv1.SearchKnowledgeRequest{KnowledgeBase: "help", Query: "refund"})
			simcluster.Does(s, c.GetEmbeddingModel, &apiv1.GetEmbeddingModelRequest{App: "demo"})
			simcluster.Does(s, c.SetEmbeddingModel, &apiv1.SetEmbeddingModelRequest{App: "demo"})
			for i := 1; i < len(s.Lines); i += 2 {
				if s.Lines[i] != want {
					t.Errorf("%s %s, want %s", s.Lines[i-1], s.Lines[i], want)
				}
			}
		}

		found, err := shop.SearchKnowledge(ctx, &apiv1.SearchKnowledgeRequest{KnowledgeBase: "help", Query: "refund filler"})
		if err != nil || len(found.Hits) != 1 || found.Hits[0].Source != "refunds.md" || found.Hits[0].Text != docs[0].Text {
			t.Errorf("found %v, %v", found, err)
		}
		_, err = shop.SetEmbeddingModel(ctx, &apiv1.SetEmbeddingModelRequest{Url: "models.test", Model: "m"})
		simcluster.Refuses(t, "a URL without a scheme", err, "invalid_argument/bad_request")
		_, err = shop.DeleteKnowledgeBase(ctx, &apiv1.DeleteKnowledgeBaseRequest{KnowledgeBase: "help"})
		ok(t, err)
		if left, err := shop.ListKnowledgeBases(ctx, &apiv1.ListKnowledgeBasesRequest{}); err != nil || len(left.KnowledgeBases) > 0 {
			t.Errorf("after the deletion: %v, %v", left, err)
		}
	})
}
