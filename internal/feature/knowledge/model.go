package knowledge

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/feature/bot/llm"
	"github.com/starling-im/starling/internal/feature/knowledge/record"
	"github.com/starling-im/starling/internal/feature/knowledge/textindex"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const (
	// MaxDimensions limits the length of an embedding.
	MaxDimensions = 8192
	// maxSettingBytes limits each of a model's URL, name, key and prefixes.
	maxSettingBytes = 2048
	// probeTimeout limits the test of a new model.
	probeTimeout = 10 * time.Second
	// minInputBytes is the length below which a text that the server rejects is not shortened further.
	minInputBytes = 200
)

func (s *Service) setModel(ctx context.Context, _ relay.Peer, a admin.SetEmbeddingModelArgs) (status admin.EmbeddingStatus, err error) {
	m := model{EmbeddingModel: a.Model}
	m.URL = strings.TrimSuffix(strings.TrimRight(m.URL, "/"), "/embeddings")
	if err := checkModel(m.EmbeddingModel); err != nil {
		return status, err
	}
	if m.QueryPrefix+m.PassagePrefix != "" {
		if err := s.cfg.Cluster.Require(directory.LevelDerivedLists, "a prefix for embeddings"); err != nil {
			return status, err
		}
	}
	c, err := s.writable(ctx, a.App)
	if err != nil {
		return status, err
	}
	if m.URL != "" {
		probeCtx, cancel := context.WithTimeout(ctx, probeTimeout)
		vectors, err := s.embed(probeCtx, a.App, m, m.PassagePrefix, []string{"test"})
		if cancel(); err != nil {
			return status, wire.Errorf(wire.CodeBadRequest, "cannot use the embedding model %q at %s: %s", m.Model, m.URL, describe(err))
		}
		m.dimensions = len(vectors[0])
		m.id = shortHash(fmt.Sprint(m.URL, "\n", m.Model, "\n", m.dimensions, m.PassagePrefix)) | 1 // a new key keeps the vectors
	}
	r := record.Record{Kind: record.KindModel, Model: &m.EmbeddingModel, ModelID: m.id, Dimensions: m.dimensions}
	if err := s.write(ctx, c, r); err != nil {
		return status, err
	}
	s.collect(ctx, c)
	s.startEmbedding(c)
	return c.status(), nil
}

func checkModel(m admin.EmbeddingModel) error {
	u, err := url.Parse(m.URL)
	switch {
	case m == admin.EmbeddingModel{}:
		return nil
	case max(len(m.URL), len(m.Model), len(m.Key), len(m.QueryPrefix), len(m.PassagePrefix)) > maxSettingBytes:
		return wire.Errorf(wire.CodeBadRequest, "the URL, name, key and prefixes of an embedding model may each have at most %d bytes", maxSettingBytes)
	case llm.CheckQuery(m.URL) != nil:
		return wire.Errorf(wire.CodeBadRequest, "invalid URL of an embedding model: %v", llm.CheckQuery(m.URL))
	case strings.Contains(m.URL, "@"): // the value is not shown, since it may hold a secret
		return wire.Errorf(wire.CodeBadRequest, "the URL of an embedding model must have no user: give a secret as the key")
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		return wire.Errorf(wire.CodeBadRequest, "invalid URL %.80q: must be the base URL of an OpenAI-compatible server, such as http://localhost:8080/v1", m.URL)
	case strings.TrimSpace(m.Model) == "":
		return wire.Errorf(wire.CodeBadRequest, "the name of the embedding model is missing")
	case strings.ContainsFunc(m.Key, func(r rune) bool { return r <= ' ' || r > '~' }):
		return wire.Errorf(wire.CodeBadRequest, "invalid key: must be one word of printable ASCII characters")
	}
	return nil
}

func (s *Service) showModel(ctx context.Context, _ relay.Peer, a admin.AppArgs) (admin.EmbeddingStatus, error) {
	c, err := s.current(ctx, a.App)
	if err != nil {
		return admin.EmbeddingStatus{}, err
	}
	return c.status(), nil
}

func (c *appCopy) status() admin.EmbeddingStatus {
	c.mu.Lock() // pending splits documents
	defer c.mu.Unlock()
	m := c.state.model
	pending, total := c.state.pending()
	status := admin.EmbeddingStatus{URL: m.URL, Model: m.Model, HasKey: m.Key != "", Dimensions: m.dimensions, Embedded: total - len(pending), Pending: len(pending)}
	status.QueryPrefix, status.PassagePrefix = m.QueryPrefix, m.PassagePrefix
	if len(pending) > 0 {
		status.Failure = c.embedder.failure
	}
	return status
}

// embed returns the vector of each text. Models differ in how much input they take and in how
// servers report that, so after a rejection it sends the texts singly, and shortens those that are
// rejected again. A server's own failure never shortens a text.
func (s *Service) embed(ctx context.Context, app string, m model, prefix string, texts []string) ([]textindex.Vector, error) {
	vectors, err := s.callModel(ctx, app, m, prefix, texts)
	e, ok := errors.AsType[*llm.Error](err)
	rejected := ok && (e.Kind == llm.ContextOverflow || e.RefusesContent())
	if !rejected && (!ok || e.Kind != llm.Server) { // some servers fail only on batches
		return vectors, err
	}
	if len(texts) == 1 {
		if !rejected || len(texts[0]) <= minInputBytes {
			return nil, err
		}
		return s.embed(ctx, app, m, prefix, []string{cut(texts[0], len(texts[0])*2/3)})
	}
	for _, text := range texts {
		one, err := s.embed(ctx, app, m, prefix, []string{text})
		if err != nil {
			return nil, err
		}
		vectors = append(vectors, one...)
	}
	return vectors, nil
}

func (s *Service) callModel(ctx context.Context, app string, m model, prefix string, texts []string) (vectors []textindex.Vector, err error) {
	if err := s.cfg.Usage.AdmitTokens(app); err != nil {
		return nil, err
	}
	client := llm.Client{BaseURL: m.URL, Key: m.Key, HTTP: s.cfg.HTTP}
	inputs := make([]string, len(texts))
	for i, text := range texts {
		inputs[i] = prefix + text
	}
	embeddings, tokens, err := client.Embed(ctx, m.Model, inputs)
	if s.cfg.Usage.CountTokens(app, tokens, 0); err != nil {
		return nil, err
	}
	switch n := len(embeddings[0]); {
	case n > MaxDimensions:
		return nil, fmt.Errorf("the model returns %d dimensions, but the limit is %d", n, MaxDimensions)
	case m.dimensions != 0 && n != m.dimensions:
		return nil, fmt.Errorf("the server now returns %d dimensions instead of %d, so its model has changed: set the embedding model again", n, m.dimensions)
	}
	for _, e := range embeddings {
		vectors = append(vectors, textindex.NewVector(e))
	}
	return vectors, nil
}

// describe returns the text of an error for an operator or an app's server.
func describe(err error) string {
	if errors.Is(err, context.DeadlineExceeded) {
		err = &llm.Error{Kind: llm.Timeout}
	}
	return llm.Describe(err)
}
