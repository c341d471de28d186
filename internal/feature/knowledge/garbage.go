package knowledge

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"time"

	"github.com/starling-im/starling/internal/feature/knowledge/record"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// uploadTimeout is the time after its last part at which an incomplete upload is garbage.
const uploadTimeout = time.Hour

// seqRange is the first and the last seq of what one recall deletes.
type seqRange [2]uint64

// isGarbage reports whether recalling a record would change no result.
func (st *state) isGarbage(seq uint64, s *stored, now time.Time) bool {
	switch s.kind {
	case record.KindModel:
		return seq != st.model.seq
	case record.KindRemoved:
		return s.superseded
	case record.KindVectors:
		return s.doc == nil || s.doc.gone || s.modelID != st.model.id
	case record.KindText:
		return s.doc == nil || s.doc.gone || s.doc.parts != nil && now.Sub(time.UnixMilli(s.doc.timeMs)) > uploadTimeout
	}
	return false
}

// ranges returns few ranges that contain the selected records and no others.
func (st *state) ranges(selected func(uint64, *stored) bool) (ranges []seqRange) {
	var seqs []uint64
	for seq, s := range st.live {
		if selected(seq, s) {
			seqs = append(seqs, seq)
		}
	}
	slices.Sort(seqs)
	for _, seq := range seqs {
		if n := len(ranges); n > 0 && seq-ranges[n-1][0] < room.RangeEvents && !st.hasRecord(ranges[n-1][1]+1, seq) {
			ranges[n-1][1] = seq
		} else {
			ranges = append(ranges, seqRange{seq, seq})
		}
	}
	return ranges
}

func (st *state) hasRecord(from, before uint64) bool {
	for seq := from; seq < before; seq++ {
		if st.live[seq] != nil {
			return true
		}
	}
	return false
}

func (st *state) garbage(now time.Time) []seqRange {
	return st.ranges(func(seq uint64, s *stored) bool { return st.isGarbage(seq, s, now) })
}

// documentsOf returns the documents that sources name, themselves or as folders, and the positions of sources that name none.
func (b *base) documentsOf(sources []string) (docs map[*document]bool, missing []int) {
	docs = map[*document]bool{}
	var names []string
	for i, source := range sources {
		if d := b.sources[source]; d != nil {
			docs[d] = true
			continue
		}
		if names == nil {
			names = slices.Sorted(maps.Keys(b.sources))
		}
		if source == "" || source[len(source)-1] != '/' {
			source += "/"
		}
		first, _ := slices.BinarySearch(names, source)
		last, _ := slices.BinarySearch(names, source[:len(source)-1]+"0") // the character after the slash
		for _, name := range names[first:last] {
			docs[b.sources[name]] = true
		}
		if first == last {
			missing = append(missing, i)
		}
	}
	return docs, missing
}

// collect deletes the garbage of a copy, whoever left it.
func (s *Service) collect(ctx context.Context, c *appCopy) {
	c.mu.RLock()
	ranges := c.state.garbage(s.cfg.Cluster.Clock.Cutoff(0))
	c.mu.RUnlock()
	if err := s.recall(ctx, c, ranges); err != nil {
		s.cfg.Log.Warn("cannot delete replaced records of a knowledge base; the app's next write deletes them", "app", c.app, "err", err)
	}
}

func (s *Service) recall(ctx context.Context, c *appCopy, ranges []seqRange) error {
	return inParallel(ctx, ranges, func(ctx context.Context, r seqRange) error {
		err := s.send(ctx, c, rand.Text(), room.Recall, "", room.Detail{Target: r[0], Upto: r[1]})
		if wire.Code(err) == wire.CodeNotFound { // another writer was first
			return nil
		}
		return err
	})
}
