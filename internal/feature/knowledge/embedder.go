package knowledge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/feature/bot/llm"
	"github.com/starling-im/starling/internal/feature/knowledge/record"
	"github.com/starling-im/starling/internal/feature/knowledge/textindex"
	"github.com/starling-im/starling/relay"
)

const (
	// batchPassages is how many passages are embedded and stored together.
	batchPassages = 32
	// maxRateLimitWaits limits how often one batch waits for the provider's rate limit.
	maxRateLimitWaits = 8
	// maxServerRetries limits the repetitions of a batch after a server error. The first waits serverRetryDelay.
	maxServerRetries, serverRetryDelay = 4, 200 * time.Millisecond
	// resumeAfter is how long embedding must have made no progress before a search starts it again.
	resumeAfter = 2 * time.Minute
	// awaitTimeout is how long admin.EmbedKnowledge waits.
	awaitTimeout = 4 * time.Second
)

// embedderStatus describes the goroutine that embeds an app's passages on this node. The node that
// takes a write starts one. If two nodes embed a passage, the model is paid twice and nothing else is lost.
type embedderStatus struct {
	done    chan struct{} // not nil while it runs
	again   bool          // a write has arrived during the current pass
	failure string

	// checkedAt is when a search last found the room at the seq checkedSeq with passages pending.
	checkedAt  time.Time
	checkedSeq uint64
}

// pending returns the passages that lack a vector, grouped by document, and the number of all. Without a model, both are zero.
func (st *state) pending() (pending []*passage, total int) {
	if st.model.id == 0 {
		return nil, 0
	}
	for _, seq := range slices.Sorted(maps.Keys(st.documents)) {
		for _, p := range st.documents[seq].split() {
			if total++; p.vector(st.model.id) == nil {
				pending = append(pending, p)
			}
		}
	}
	return pending, total
}

// startEmbedding makes this node embed the pending passages, and returns a channel that is closed when it stops.
func (s *Service) startEmbedding(c *appCopy) <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := &c.embedder
	if e.again = true; e.done == nil {
		e.done, e.failure = make(chan struct{}), ""
		s.cfg.Tasks.Go(func() { s.runEmbedder(s.cfg.Tasks.Context(), c) })
	}
	return e.done
}

// resumeEmbedding continues after a failure or the loss of a node: it starts embedding if nothing was written for resumeAfter.
func (s *Service) resumeEmbedding(c *appCopy) {
	c.mu.Lock()
	e := &c.embedder
	stalled := e.checkedSeq == c.state.applied && time.Since(e.checkedAt) >= resumeAfter
	if stalled || e.checkedSeq != c.state.applied {
		e.checkedAt, e.checkedSeq = time.Now(), c.state.applied
	}
	c.mu.Unlock()
	if stalled {
		s.startEmbedding(c)
	}
}

func (s *Service) awaitEmbeddings(ctx context.Context, _ relay.Peer, a admin.AppArgs) (admin.EmbeddingStatus, error) {
	c, err := s.current(ctx, a.App)
	if err != nil {
		return admin.EmbeddingStatus{}, err
	}
	select {
	case <-s.startEmbedding(c):
	case <-time.After(awaitTimeout):
	case <-ctx.Done():
	}
	return c.status(), nil
}

func (s *Service) runEmbedder(ctx context.Context, c *appCopy) {
	e := &c.embedder
	for failure := ""; ; {
		c.mu.Lock()
		if !e.again || failure != "" {
			close(e.done)
			e.done, e.failure = nil, failure
			c.mu.Unlock()
			return
		}
		e.again = false
		pending, _ := c.state.pending()
		c.mu.Unlock()
		for batch := range slices.Chunk(pending, batchPassages) {
			if err := s.embedBatch(ctx, c, batch); err != nil {
				if failure = describe(err); ctx.Err() == nil {
					s.cfg.Log.Warn("cannot embed documents; they are searched by words only", "app", c.app, "err", failure)
				}
				break
			}
		}
	}
}

// embedBatch stores the vectors of those passages that still lack one.
func (s *Service) embedBatch(ctx context.Context, c *appCopy, batch []*passage) error {
	c.mu.RLock()
	m, used := c.state.model, c.state.vectorBytes
	var texts []string
	batch = slices.DeleteFunc(slices.Clone(batch), func(p *passage) bool {
		return m.id == 0 || c.state.documents[p.doc.seq] != p.doc || p.vector(m.id) != nil
	})
	for _, p := range batch {
		texts = append(texts, p.Text())
	}
	c.mu.RUnlock()
	if len(batch) == 0 {
		return nil
	}
	if used+len(batch)*m.dimensions > MaxVectorBytes {
		return fmt.Errorf("the app's vectors have reached the limit of %d MiB: remove documents, or use a model with fewer dimensions", MaxVectorBytes>>20)
	}
	vectors, err := s.embedPatiently(ctx, c.app, m, texts)
	if err != nil {
		return err
	}
	byDocument := map[uint64][]embedding{}
	for i, p := range batch {
		byDocument[p.doc.seq] = append(byDocument[p.doc.seq], embedding{p.hash, vectors[i]})
	}
	var records []record.Record
	for seq, embeddings := range byDocument {
		records = append(records, vectorRecords(seq, m.id, embeddings)...)
	}
	if err := s.write(ctx, c, records...); err != nil {
		return err
	}
	c.mu.RLock()
	obsolete := c.state.model.id != m.id || slices.ContainsFunc(batch, func(p *passage) bool { return p.doc.gone })
	c.mu.RUnlock()
	if obsolete {
		s.collect(ctx, c)
	}
	return nil
}

// embedPatiently is embed, but waits when the provider limits the rate, and briefly when it fails.
func (s *Service) embedPatiently(ctx context.Context, app string, m model, texts []string) ([]textindex.Vector, error) {
	for waits := 0; ; waits++ {
		vectors, err := s.embed(ctx, app, m, m.PassagePrefix, texts)
		switch e, ok := errors.AsType[*llm.Error](err); {
		case !ok || ctx.Err() != nil:
			return vectors, err
		case e.Kind == llm.RateLimited && waits < maxRateLimitWaits:
			backoff.Sleep(ctx, min(time.Minute, cmp.Or(e.RetryAfter, time.Second<<waits)))
		case e.Kind == llm.Server && waits < maxServerRetries:
			backoff.Sleep(ctx, min(time.Minute, cmp.Or(e.RetryAfter, serverRetryDelay<<waits)))
		default:
			return nil, err
		}
	}
}
