package knowledge

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"maps"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/knowledge/record"
	"github.com/starling-im/starling/internal/feature/knowledge/textindex"
	"github.com/starling-im/starling/wire"
)

// state is what the events of an app's room add up to.
//
// A reader that starts late finds recalled records empty, and must reach the same state
// as one that saw their content. So a record is recalled only after those that it replaced.
type state struct {
	epoch   uint64
	applied uint64 // the seq of the last event

	live      map[uint64]*stored // the records that are not recalled, by seq
	uploads   map[string]*document
	documents map[uint64]*document // by document.seq
	bases     map[string]*base
	removals  map[string]*stored // the last record of record.KindRemoved, by the hash of the name
	model     model

	textBytes, vectorBytes int
}

// stored describes a record. One that counts for nothing any more is garbage: see state.isGarbage.
type stored struct {
	kind    string
	base    *base
	doc     *document
	modelID uint64
	hashes  []uint64 // of its embeddings

	removedMs  int64 // the time of a record.KindRemoved
	superseded bool  // by a later record.KindRemoved
}

// model is the app's embedding model. Its id is 0 if there is none.
type model struct {
	admin.EmbeddingModel
	seq, id    uint64
	dimensions int
}

type base struct {
	name     string
	records  int    // of record.KindBase
	restored string // see record.Restored
	sources  map[string]*document

	index textindex.Index[*passage]
	added []*document // not in index yet
	stale bool        // index differs from sources
}

type document struct {
	base, source string
	upload       string
	size         int            // of the text, or of the parts so far
	parts        map[int]string // by offset; nil once complete
	seq          uint64         // of the part that completed it
	timeMs       int64          // of its last part
	gone         bool           // replaced, recalled or invalid

	text     string
	sha256   string
	passages []*passage // see split
	vectors  map[vectorKey]textindex.Vector
}

type vectorKey struct{ model, hash uint64 }

type passage struct {
	textindex.Chunk
	doc  *document
	hash uint64
}

func newState(epoch uint64) *state {
	return &state{
		epoch: epoch, live: map[uint64]*stored{}, uploads: map[string]*document{}, documents: map[uint64]*document{},
		bases: map[string]*base{}, removals: map[string]*stored{},
	}
}

// apply adds the next event.
func (st *state) apply(e *wire.Event) error {
	switch {
	case e.Kind == wire.Kind_KIND_RECALL:
		for seq := e.Detail.GetTargetSeq(); seq <= max(e.Detail.GetTargetSeq(), e.Detail.GetUptoSeq()); seq++ {
			st.recall(seq)
		}
	case e.Kind == wire.Kind_KIND_MESSAGE && e.Content != "":
		r, err := record.Decode(e.Seq, e.Content)
		if err != nil {
			return err
		}
		st.live[e.Seq] = st.store(r, e)
	}
	st.applied = e.Seq
	return nil
}

func (st *state) store(r record.Record, e *wire.Event) *stored {
	s := &stored{kind: r.Kind}
	switch r.Kind {
	case record.KindBase:
		s.base = st.baseOf(r.Base)
		s.base.records++
		s.base.restored = r.Restored
	case record.KindRemoved:
		if earlier := st.removals[r.Base]; earlier != nil {
			earlier.superseded = true
		}
		s.removedMs, st.removals[r.Base] = e.TsMs, s
	case record.KindText:
		s.doc = st.addPart(r, e)
	case record.KindModel:
		st.model = model{*cmp.Or(r.Model, new(admin.EmbeddingModel)), e.Seq, r.ModelID, r.Dimensions}
	case record.KindVectors:
		if s.doc, s.modelID = st.documents[r.Document], r.ModelID; s.doc == nil {
			break
		}
		if s.doc.vectors == nil {
			s.doc.vectors = map[vectorKey]textindex.Vector{}
		}
		for _, v := range embeddingsOf(r) {
			if key := (vectorKey{r.ModelID, v.hash}); s.doc.vectors[key] == nil {
				s.doc.vectors[key], s.hashes = v.vector, append(s.hashes, v.hash)
				st.vectorBytes += len(v.vector)
			}
		}
	}
	return s
}

func (st *state) baseOf(name string) *base {
	if st.bases[name] == nil {
		st.bases[name] = &base{name: name, sources: map[string]*document{}}
	}
	return st.bases[name]
}

// addPart returns the document that a part belongs to, or nil if it repeats another part.
func (st *state) addPart(r record.Record, e *wire.Event) *document {
	d := st.uploads[r.Upload]
	if d == nil {
		d = &document{base: r.Base, source: r.Source, upload: r.Upload, parts: map[int]string{}}
		st.uploads[r.Upload] = d
	}
	if d.parts[r.Offset] != "" {
		return nil
	}
	d.parts[r.Offset], d.size, d.timeMs = r.Body, d.size+len(r.Body), e.TsMs
	if st.textBytes += len(r.Body); d.size < r.Size {
		return d
	}
	var text strings.Builder
	text.Grow(d.size)
	for _, offset := range slices.Sorted(maps.Keys(d.parts)) {
		if offset != text.Len() {
			return d // the parts overlap, so the upload is never complete
		}
		text.WriteString(d.parts[offset])
	}
	delete(st.uploads, d.upload)
	d.text, d.sha256, d.parts, d.seq = text.String(), hashOf(text.String()), nil, e.Seq
	b := st.baseOf(d.base)
	replaced := b.sources[d.source]
	b.sources[d.source], st.documents[d.seq] = d, d
	b.added, b.stale = append(b.added, d), true
	st.drop(replaced)
	return d
}

func (st *state) recall(seq uint64) {
	s := st.live[seq]
	delete(st.live, seq)
	switch {
	case s == nil:
	case s.kind == record.KindBase:
		s.base.records--
		st.dropIfEmpty(s.base)
	case s.kind == record.KindText:
		st.drop(s.doc)
	case s.kind == record.KindVectors && s.doc != nil:
		for _, hash := range s.hashes {
			st.vectorBytes -= len(s.doc.vectors[vectorKey{s.modelID, hash}])
			delete(s.doc.vectors, vectorKey{s.modelID, hash})
		}
	}
}

// drop ends a document or an upload, and frees its memory.
func (st *state) drop(d *document) {
	if d == nil || d.gone {
		return
	}
	if st.textBytes -= d.size; d.parts != nil {
		delete(st.uploads, d.upload)
	} else {
		b := st.bases[d.base]
		delete(st.documents, d.seq)
		if b.stale = true; b.sources[d.source] == d {
			delete(b.sources, d.source)
		}
		st.dropIfEmpty(b)
	}
	for _, v := range d.vectors {
		st.vectorBytes -= len(v)
	}
	for _, p := range d.passages {
		p.Chunk = textindex.Chunk{} // the index keeps p until the next search
	}
	d.gone, d.text, d.parts, d.passages, d.vectors = true, "", nil, nil, nil
}

func (st *state) dropIfEmpty(b *base) {
	if b.records == 0 && len(b.sources) == 0 {
		delete(st.bases, b.name)
	}
}

// memory estimates the bytes that the state takes.
func (st *state) memory() int {
	const perRecord, perPassage = 700, 250
	bytes := st.textBytes + st.vectorBytes*5/4 + perRecord*len(st.live)
	for _, b := range st.bases {
		bytes += b.index.Bytes() + perPassage*b.index.Len()
	}
	return bytes
}

// split returns a document's passages, and computes them at first use.
func (d *document) split() []*passage {
	if d.passages == nil {
		for _, c := range textindex.Split(d.text) {
			d.passages = append(d.passages, &passage{c, d, shortHash(c.Text())})
		}
	}
	return d.passages
}

func (p *passage) vector(model uint64) textindex.Vector {
	return p.doc.vectors[vectorKey{model, p.hash}]
}

// refresh brings the index up to date.
func (b *base) refresh() {
	if !b.stale {
		return
	}
	var added []*passage
	for _, d := range b.added {
		added = append(added, d.split()...)
	}
	b.index.Update(func(p *passage) bool { return !p.doc.gone }, added, (*passage).Text)
	b.added, b.stale = nil, false
}

func hashOf(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}

func shortHash(text string) uint64 {
	sum := sha256.Sum256([]byte(text))
	return binary.BigEndian.Uint64(sum[:])
}
