package scan

import (
	"cmp"
	"container/heap"
	"maps"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/feature/search/fulltext"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

type position = peerop.SearchPosition

// PositionOf returns the place of a hit in the order of results.
func PositionOf(hit admin.SearchHit) peerop.SearchPosition {
	return position{TS: hit.TS, Room: hit.Room, Seq: hit.Seq}
}

// job is one request. It first selects the rooms, and then merges them: it always
// continues in the room whose unread part reaches furthest into the present.
type job struct {
	engine  *Engine
	replica Replica
	req     *peerop.SearchRequest
	query   *fulltext.Query
	matcher *fulltext.Matcher
	message fulltext.Message // reused for each message

	selection
	queue roomQueue
	// view counts the reads of the replica, between which rooms can change.
	view int
	// hits are the newest so far, newest first, at most req.Limit.
	hits       []admin.SearchHit
	blocksRead int
	advanced   bool
}

func newJob(e *Engine, replica Replica, req *peerop.SearchRequest) (*job, error) {
	q, err := fulltext.ParseFor(cmp.Or(req.Me, req.Reader), req.Query, time.UTC, req.Named...)
	if err != nil {
		return nil, wire.Errorf(wire.CodeBadRequest, "%v", err)
	}
	if req.Limit < 1 || req.Limit > admin.MaxSearchHits {
		return nil, wire.Errorf(wire.CodeBadRequest, "invalid limit %d: must be from 1 to %d", req.Limit, admin.MaxSearchHits)
	}
	j := &job{engine: e, replica: replica, req: req, query: q, matcher: fulltext.NewMatcher(q), selection: newSelection(req)}
	if req.List == peerop.SearchOpenRooms {
		j.public = replica.Select(publicRooms(req, q))
	}
	return j, nil
}

func (j *job) begin() { j.view++ }

func (j *job) step(r index.View) error {
	if !j.selected() {
		return j.selectRooms(r)
	}
	if len(j.queue) == 0 {
		return nil
	}
	more, err := j.advance(r, j.queue[0])
	if j.advanced = true; more {
		heap.Fix(&j.queue, 0)
	} else {
		heap.Pop(&j.queue)
	}
	return err
}

func (j *job) done(elapsed time.Duration) bool {
	switch {
	case !j.selected():
		return false
	case len(j.queue) == 0, !j.wants(j.queue[0].bound):
		return true
	}
	// A request that ended where it started would be repeated for ever.
	spent := j.blocksRead >= j.engine.cfg.PageBlocks || elapsed >= pageTime
	return spent && j.advanced && j.queue[0].bound.Compare(j.req.Before) < 0
}

// wants reports whether a hit at a position would be among the newest.
func (j *job) wants(p position) bool {
	return len(j.hits) < j.req.Limit || p.Compare(PositionOf(j.hits[len(j.hits)-1])) > 0
}

func (j *job) addHit(hit admin.SearchHit) {
	i, _ := slices.BinarySearchFunc(j.hits, PositionOf(hit), func(h admin.SearchHit, p position) int { return p.Compare(PositionOf(h)) })
	j.hits = slices.Insert(j.hits, i, hit)
	j.hits = j.hits[:min(len(j.hits), j.req.Limit)]
}

func (j *job) result() peerop.SearchResult {
	result := peerop.SearchResult{ListedUpto: j.listedUpto, Elsewhere: slices.Sorted(maps.Keys(j.elsewhere)), Restricted: j.restricted}
	result.Syntax, result.Readable = fulltext.Syntax, j.readable
	if len(j.queue) > 0 {
		result.Reached = &j.queue[0].bound
	}
	result.Hits, result.Reached = Page(j.hits, result.Reached, j.req.Limit)
	return result
}

// Page makes a page of hits that are ordered newest first and complete from the position
// reached on, or entirely if that is nil. It returns the position from which the page is complete.
func Page(hits []admin.SearchHit, reached *peerop.SearchPosition, limit int) ([]admin.SearchHit, *peerop.SearchPosition) {
	size := 0
	for i, hit := range hits {
		if reached != nil && PositionOf(hit).Compare(*reached) < 0 {
			return hits[:i], reached
		}
		if size += sizeOf(hit); i > 0 && size > maxPageBytes {
			return hits[:i], new(PositionOf(hits[i-1]))
		}
		if i+1 == limit {
			return hits[:limit], new(PositionOf(hit))
		}
	}
	return hits, reached
}

// roomQueue is a heap with the newest bound on top.
type roomQueue []*roomScan

func (q roomQueue) Len() int           { return len(q) }
func (q roomQueue) Less(i, k int) bool { return q[i].bound.Compare(q[k].bound) > 0 }
func (q roomQueue) Swap(i, k int)      { q[i], q[k] = q[k], q[i] }
func (q *roomQueue) Push(x any)        { *q = append(*q, x.(*roomScan)) }

func (q *roomQueue) Pop() any {
	last := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return last
}
