package knowledge

import (
	"cmp"
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/feature/knowledge/record"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const (
	// maxUploadIDBytes keeps the message IDs of an upload within their limit.
	maxUploadIDBytes = 32
	// maxPageSources limits a page of documents.
	maxPageSources = 400
)

func (s *Service) add(ctx context.Context, _ relay.Peer, a admin.AddKnowledgeArgs) (result admin.KnowledgeAdded, err error) {
	docs := a.Batch.Documents
	if err := cmp.Or(checkBaseName(a.Base), checkDocuments(docs)); err != nil {
		return result, err
	}
	fillPieces(docs)
	c, err := s.writable(ctx, a.App)
	if err != nil {
		return result, err
	}
	c.mu.RLock()
	records, result, err := c.state.planAdd(a.App, a.Base, docs)
	c.mu.RUnlock()
	if err == nil {
		err = s.write(ctx, c, records...)
	}
	s.collect(ctx, c) // also after a refusal: abandoned uploads count against the limits
	if err != nil {
		return result, err
	}
	s.startEmbedding(c)
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, d := range docs {
		if isLast(d) && c.state.uploads[d.Piece.Upload] != nil {
			return result, wire.Errorf(wire.CodeConflict, "pieces of document %q are missing: add it again", d.Source)
		}
	}
	return result, nil
}

// fillPieces makes each whole text the only piece of an upload.
func fillPieces(docs []admin.KnowledgeDocument) {
	for i, d := range docs {
		if d.Piece == nil {
			docs[i].Piece = &admin.KnowledgePiece{Upload: rand.Text(), Size: len(d.Text), SHA256: hashOf(d.Text)}
		}
	}
}

func isLast(d admin.KnowledgeDocument) bool { return d.Piece.Offset+len(d.Text) == d.Piece.Size }

func checkDocuments(docs []admin.KnowledgeDocument) error {
	if len(docs) == 0 || len(docs) > admin.MaxKnowledgeBatch {
		return wire.Errorf(wire.CodeBadRequest, "one call takes 1 to %d documents, not %d", admin.MaxKnowledgeBatch, len(docs))
	}
	seen := map[string]bool{}
	for _, d := range docs {
		if err := admin.CheckKnowledgeSource(d.Source); err != nil {
			return err
		}
		switch p := d.Piece; {
		case seen[d.Source]:
			return wire.Errorf(wire.CodeBadRequest, "document %q is given twice", d.Source)
		case d.Text == "", p == nil && strings.TrimSpace(d.Text) == "":
			return wire.Errorf(wire.CodeBadRequest, "document %q has no text", d.Source)
		case !utf8.ValidString(d.Text), strings.Contains(d.Text, "\x00"):
			return wire.Errorf(wire.CodeBadRequest, "document %q is not text: it must be UTF-8 without NUL characters", d.Source)
		case p == nil:
		case p.Size > admin.MaxKnowledgeText:
			return wire.Errorf(wire.CodeTooLarge, "document %q has %d bytes of text, but the limit is %d: split it", d.Source, p.Size, admin.MaxKnowledgeText)
		case p.Upload == "" || len(p.Upload) > maxUploadIDBytes || p.Size < 0 || p.Offset < 0 || p.Offset > p.Size-len(d.Text):
			return wire.Errorf(wire.CodeBadRequest, "invalid piece of document %q: it needs an upload ID of 1 to %d bytes, and must lie within the size", d.Source, maxUploadIDBytes)
		}
		seen[d.Source] = true
	}
	return nil
}

// planAdd returns the records that add documents, if they are within the app's limits.
func (st *state) planAdd(
	app, name string, docs []admin.KnowledgeDocument,
) (records []record.Record, result admin.KnowledgeAdded, err error) {
	b := st.bases[name]
	if b == nil {
		if len(st.bases) >= MaxBases {
			return nil, result, wire.Errorf(wire.CodeTooMany, "app %q has %d knowledge bases, which is the limit: remove one", app, len(st.bases))
		}
		b = new(base)
	}
	if b.records == 0 {
		records = append(records, record.Record{Kind: record.KindBase, Base: name})
	}
	count, bytes := len(st.documents)+len(st.uploads), st.textBytes
	for _, d := range docs {
		old, counter := b.sources[d.Source], &result.Added
		if old != nil && old.sha256 == d.Piece.SHA256 {
			counter = &result.Unchanged
		} else {
			records = append(records, textRecords(name, d.Source, d.Text, *d.Piece)...)
			if bytes += d.Piece.Size - d.Piece.Offset; st.uploads[d.Piece.Upload] == nil {
				count++
			}
			if old != nil {
				counter, count, bytes = &result.Replaced, count-1, bytes-old.size
			}
		}
		if isLast(d) {
			*counter++
		}
	}
	switch {
	case count > MaxDocuments:
		return nil, result, wire.Errorf(wire.CodeTooMany, "app %q would have %d documents, but the limit is %d: remove some", app, count, MaxDocuments)
	case bytes > MaxTextBytes:
		return nil, result, wire.Errorf(wire.CodeTooMany, "the documents of app %q would have %d bytes of text, but the limit is %d: remove some", app, bytes, MaxTextBytes)
	}
	return records, result, nil
}

func (s *Service) remove(ctx context.Context, _ relay.Peer, a admin.RemoveKnowledgeArgs) (result admin.KnowledgeRemoved, err error) {
	if a.All == (len(a.Sources) > 0) || len(a.Sources) > admin.MaxKnowledgeBatch {
		return result, wire.Errorf(wire.CodeBadRequest, "name either 1 to %d sources, or all", admin.MaxKnowledgeBatch)
	}
	for _, source := range a.Sources {
		if err := admin.CheckKnowledgeSource(source); err != nil {
			return result, err
		}
	}
	c, err := s.writable(ctx, a.App)
	if err != nil {
		return result, err
	}
	c.mu.RLock()
	garbage := c.state.garbage(s.cfg.Cluster.Clock.Cutoff(0))
	ranges, result, err := c.state.planRemove(a)
	c.mu.RUnlock()
	if err == nil && a.All { // recalled records lose the name, which a restore needs
		err = s.write(ctx, c, record.Record{Kind: record.KindRemoved, Base: hashOf(a.Base)})
	}
	if err == nil {
		err = s.recall(ctx, c, garbage) // first, or a replaced version would return
	}
	if err == nil {
		err = s.recall(ctx, c, ranges)
	}
	if err == nil {
		_ = s.sync(ctx, c) // frees this node's memory now; the next call would too
	}
	return result, err
}

// planRemove returns the records of the documents to remove, with their vectors.
func (st *state) planRemove(a admin.RemoveKnowledgeArgs) (ranges []seqRange, result admin.KnowledgeRemoved, err error) {
	b := st.bases[a.Base]
	if b == nil {
		return nil, result, noBase(a.App, a.Base)
	}
	if a.All {
		result.Removed = len(b.sources)
		return st.ranges(func(_ uint64, s *stored) bool {
			return s.base == b || s.doc != nil && !s.doc.gone && s.doc.base == b.name
		}), result, nil
	}
	docs, missing := b.documentsOf(a.Sources)
	return st.ranges(func(_ uint64, s *stored) bool { return docs[s.doc] }), admin.KnowledgeRemoved{Removed: len(docs), Missing: missing}, nil
}

func (s *Service) listBases(ctx context.Context, _ relay.Peer, a admin.AppArgs) ([]admin.KnowledgeBase, error) {
	c, err := s.current(ctx, a.App)
	if err != nil {
		return nil, err
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	bases := []admin.KnowledgeBase{}
	for _, name := range slices.Sorted(maps.Keys(c.state.bases)) {
		info := admin.KnowledgeBase{Name: name}
		for _, d := range c.state.bases[name].sources {
			info.Documents, info.Bytes = info.Documents+1, info.Bytes+d.size
		}
		bases = append(bases, info)
	}
	return bases, nil
}

func (s *Service) listSources(ctx context.Context, _ relay.Peer, a admin.KnowledgeSourcesArgs) (page admin.KnowledgePage, err error) {
	c, err := s.current(ctx, a.App)
	if err != nil {
		return page, err
	}
	c.mu.Lock() // split changes documents
	defer c.mu.Unlock()
	b := c.state.bases[a.Base]
	if b == nil {
		return page, noBase(a.App, a.Base)
	}
	names := slices.DeleteFunc(slices.Collect(maps.Keys(b.sources)), func(name string) bool { return name <= a.After })
	slices.Sort(names)
	page.Sources = []admin.KnowledgeSource{}
	for _, name := range names[:min(len(names), maxPageSources)] {
		d := b.sources[name]
		page.Sources = append(page.Sources, admin.KnowledgeSource{Source: name, Bytes: d.size, Passages: len(d.split()), SHA256: d.sha256, AddedMs: d.timeMs})
	}
	page.Sources = query.Fit(page.Sources)
	page.More = len(page.Sources) < len(names)
	return page, nil
}
