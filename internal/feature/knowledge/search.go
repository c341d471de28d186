package knowledge

import (
	"cmp"
	"context"
	"math"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/feature/knowledge/textindex"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const (
	defaultHits = 10
	// MaxHits limits the hits of one search.
	MaxHits = 100
	// MaxQueryBytes is how much of a query is used.
	MaxQueryBytes = 2 << 10
	// MaxEmbeddedTurns limits the earlier turns that are embedded with a query. The others count by their words.
	MaxEmbeddedTurns = 2
	// queryTimeout limits the wait for a query's embedding.
	queryTimeout = 3 * time.Second
)

// Search returns up to limit passages of a knowledge base, best first; 0 means 10. It ranks by words
// alone if the embedding server fails, and uses this node's copy if the room's leader is unreachable.
// The error is not_found if the knowledge base does not exist. earlier holds the turns of the
// conversation that the query continues, the most relevant first.
func (s *Service) Search(ctx context.Context, app, kb, query string, limit int, earlier ...string) ([]admin.KnowledgeHit, error) {
	result, err := s.search(ctx, admin.SearchKnowledgeArgs{App: app, Base: kb, Query: query, Limit: limit}, earlier...)
	return result.Hits, err
}

func (s *Service) serveSearch(ctx context.Context, p relay.Peer, a admin.SearchKnowledgeArgs) (admin.KnowledgeResult, error) {
	if strings.TrimSpace(a.Query) == "" {
		return admin.KnowledgeResult{}, wire.Errorf(wire.CodeBadRequest, "the query is empty")
	}
	result, err := s.search(ctx, a)
	left := query.MaxListBytes
	if p.Operator {
		left = wire.CopyBytes
	}
	result.Hits = query.FitWithin(result.Hits, &left)
	return result, err
}

func (s *Service) search(ctx context.Context, a admin.SearchKnowledgeArgs, earlier ...string) (result admin.KnowledgeResult, err error) {
	if a.Limit < 0 || a.Limit > MaxHits {
		return result, wire.Errorf(wire.CodeBadRequest, "invalid limit %d: must be from 1 to %d", a.Limit, MaxHits)
	}
	c, err := s.copyOf(a.App)
	if err != nil {
		return result, err
	}
	if result.Warning, err = s.syncOrKeep(ctx, c); err != nil {
		return result, err
	}
	c.mu.RLock()
	b, m := c.state.bases[a.Base], c.state.model
	stale := b != nil && b.stale
	c.mu.RUnlock()
	if b == nil {
		return result, noBase(a.App, a.Base)
	}
	if stale {
		s.update(c, func(*state) { b.refresh() })
	}
	missing := false
	q := textindex.Query[*passage]{Text: cut(a.Query, MaxQueryBytes), Limit: cmp.Or(a.Limit, defaultHits), VectorOf: func(p *passage) textindex.Vector {
		v := p.vector(m.id)
		missing = missing || v == nil && !p.doc.gone
		return v
	}}
	for _, text := range earlier {
		q.Earlier = append(q.Earlier, textindex.Turn{Text: text})
	}
	if m.id != 0 {
		embedCtx, cancel := context.WithTimeout(ctx, queryTimeout)
		vectors, err := s.embed(embedCtx, a.App, m, m.QueryPrefix, append([]string{q.Text}, earlier[:min(len(earlier), MaxEmbeddedTurns)]...))
		if cancel(); err != nil {
			result.Warning = cmp.Or(result.Warning, "searched by words only: "+describe(err))
		} else {
			q.Vector = vectors[0]
			for i, v := range vectors[1:] {
				q.Earlier[i].Vector = v
			}
		}
	}
	if result.Hits = rank(c, b, q); missing {
		result.Warning = cmp.Or(result.Warning, "some passages are not embedded yet, and were searched by words only")
		s.resumeEmbedding(c)
	}
	return result, nil
}

func rank(c *appCopy, b *base, q textindex.Query[*passage]) []admin.KnowledgeHit {
	c.mu.RLock()
	if b.stale { // a write has arrived meanwhile
		c.mu.RUnlock()
		c.mu.Lock()
		defer c.mu.Unlock()
		b.refresh()
	} else {
		defer c.mu.RUnlock()
	}
	hits := []admin.KnowledgeHit{}
	for _, h := range b.index.Search(q) {
		hits = append(hits, admin.KnowledgeHit{Source: h.Passage.doc.source, Score: math.Ceil(h.Score*1e4) / 1e4, Text: h.Passage.Text()})
	}
	return hits
}

// syncOrKeep is sync, but accepts a complete copy with a warning if the leader does not answer.
func (s *Service) syncOrKeep(ctx context.Context, c *appCopy) (warning string, err error) {
	s.preload(ctx, c)
	err = retries.Do(ctx, func() error {
		head, err := s.readHead(ctx, c)
		if err == nil {
			return s.catchUp(ctx, c, head)
		}
		if !wire.AsError(err).Retryable {
			return err
		}
		if s.syncNearby(ctx, c); c.isComplete() {
			warning = "searched this node's copy, which may be outdated: " + wire.AsError(err).Message
			return nil
		}
		return err
	})
	return warning, err
}

// cut returns the start of a text, in whole characters.
func cut(text string, bytes int) string { return strings.ToValidUTF8(text[:min(len(text), bytes)], "") }
