package api

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/gateway/apiv1"
)

func (service) AddDocuments(ctx context.Context, r *apiv1.AddDocumentsRequest) (*apiv1.AddDocumentsResponse, error) {
	args := admin.AddKnowledgeArgs{App: r.App, Base: r.KnowledgeBase}
	for _, d := range r.Documents {
		args.Batch.Documents = append(args.Batch.Documents, admin.KnowledgeDocument{Source: d.Source, Text: d.Text})
	}
	result, err := query(ctx, admin.AddKnowledge, args)
	return &apiv1.AddDocumentsResponse{Added: uint32(result.Added), Replaced: uint32(result.Replaced), Unchanged: uint32(result.Unchanged)}, err
}

func (service) ListDocuments(ctx context.Context, r *apiv1.ListDocumentsRequest) (*apiv1.ListDocumentsResponse, error) {
	page, err := query(ctx, admin.KnowledgeSources, admin.KnowledgeSourcesArgs{App: r.App, Base: r.KnowledgeBase, After: r.PageToken})
	response := new(apiv1.ListDocumentsResponse)
	for _, s := range page.Sources {
		response.Documents = append(response.Documents, &apiv1.Document{
			Source: s.Source, Bytes: uint32(s.Bytes), Passages: uint32(s.Passages), Sha256: s.SHA256, Time: timestamppb.New(time.UnixMilli(s.AddedMs)),
		})
		if page.More {
			response.NextPageToken = s.Source
		}
	}
	return response, err
}

func (service) RemoveDocuments(ctx context.Context, r *apiv1.RemoveDocumentsRequest) (*apiv1.RemoveDocumentsResponse, error) {
	result, err := query(ctx, admin.RemoveKnowledge, admin.RemoveKnowledgeArgs{App: r.App, Base: r.KnowledgeBase, Sources: r.Sources})
	response := &apiv1.RemoveDocumentsResponse{Removed: uint32(result.Removed)}
	for _, i := range result.Missing {
		response.Missing = append(response.Missing, r.Sources[i])
	}
	return response, err
}

func (service) ListKnowledgeBases(ctx context.Context, r *apiv1.ListKnowledgeBasesRequest) (*apiv1.ListKnowledgeBasesResponse, error) {
	bases, err := query(ctx, admin.KnowledgeBases, admin.AppArgs{App: r.App})
	response := new(apiv1.ListKnowledgeBasesResponse)
	for _, b := range bases {
		response.KnowledgeBases = append(response.KnowledgeBases, &apiv1.KnowledgeBase{Name: b.Name, Documents: uint32(b.Documents), Bytes: uint32(b.Bytes)})
	}
	return response, err
}

func (service) DeleteKnowledgeBase(ctx context.Context, r *apiv1.DeleteKnowledgeBaseRequest) (*apiv1.RemoveDocumentsResponse, error) {
	result, err := query(ctx, admin.RemoveKnowledge, admin.RemoveKnowledgeArgs{App: r.App, Base: r.KnowledgeBase, All: true})
	return &apiv1.RemoveDocumentsResponse{Removed: uint32(result.Removed)}, err
}

func (service) SearchKnowledge(ctx context.Context, r *apiv1.SearchKnowledgeRequest) (*apiv1.SearchKnowledgeResponse, error) {
	result, err := query(ctx, admin.SearchKnowledge, admin.SearchKnowledgeArgs{App: r.App, Base: r.KnowledgeBase, Query: r.Query, Limit: int(r.Limit)})
	response := &apiv1.SearchKnowledgeResponse{Warning: result.Warning}
	for _, h := range result.Hits {
		response.Hits = append(response.Hits, &apiv1.KnowledgeHit{Source: h.Source, Score: h.Score, Text: h.Text})
	}
	return response, err
}

func (service) GetEmbeddingModel(ctx context.Context, r *apiv1.GetEmbeddingModelRequest) (*apiv1.EmbeddingModel, error) {
	return embeddingModel(query(ctx, admin.Embeddings, admin.AppArgs{App: r.App}))
}

func (service) SetEmbeddingModel(ctx context.Context, r *apiv1.SetEmbeddingModelRequest) (*apiv1.EmbeddingModel, error) {
	model := admin.EmbeddingModel{URL: r.Url, Model: r.Model, Key: r.Key, QueryPrefix: r.QueryPrefix, PassagePrefix: r.PassagePrefix}
	return embeddingModel(query(ctx, admin.SetEmbeddingModel, admin.SetEmbeddingModelArgs{App: r.App, Model: model}))
}

func embeddingModel(s admin.EmbeddingStatus, err error) (*apiv1.EmbeddingModel, error) {
	return &apiv1.EmbeddingModel{
		Url: s.URL, Model: s.Model, HasKey: s.HasKey, Dimensions: uint32(s.Dimensions),
		EmbeddedPassages: uint32(s.Embedded), PendingPassages: uint32(s.Pending), Failure: s.Failure,
		QueryPrefix: s.QueryPrefix, PassagePrefix: s.PassagePrefix,
	}, err
}
