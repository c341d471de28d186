package attachment

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"sync"

	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/internal/core/cluster"
)

// surveyBatch is the number of files in one survey of an audit.
const surveyBatch = 256

// A question asks what a node's folder has of a file. Group and Mark, if set, also ask for
// holding.Seen.
type question struct {
	fileRef
	Group uint32 `json:"group,omitzero"`
	Mark  uint64 `json:"mark,omitzero"`
	// Removed also asks for holding.Removed.
	Removed bool `json:"removed,omitzero"`
}

// A holding is the answer to a question.
type holding struct {
	// At most one of these describes the room's copy. Unknown means that it cannot be read now.
	Intact  bool `json:"intact,omitzero"`
	Damaged bool `json:"damaged,omitzero"`
	Unknown bool `json:"unknown,omitzero"`
	// Since is files.Record.Since of an intact copy.
	Since int64 `json:"since,omitzero"`
	// Content is set if any room of the app has the file there, and Original if a client sent it.
	Content  bool `json:"content,omitzero"`
	Original bool `json:"original,omitzero"`
	// Seen is set if an audit by the node once found a copy.
	Seen bool `json:"seen,omitzero"`
	// Removed is set if the file is among the node's removedMarks.
	Removed bool `json:"removed,omitzero"`
}

type surveyAnswer struct {
	Holdings []holding `json:"holdings"`
	// Bucket identifies the node's bucket settings, and BucketDown is its latest observation.
	Bucket     string `json:"bucket,omitempty"`
	BucketDown bool   `json:"bucket_down,omitzero"`
}

// bucketID leaves out the endpoint, which may differ between sites.
func (s *Service) bucketID() string {
	sum := sha256.Sum256([]byte(strings.TrimRight(s.cfg.Bucket, "/") + "\n" + s.cfg.BucketRegion))
	return hex.EncodeToString(sum[:8])
}

func (s *Service) answerSurvey(ctx context.Context, questions []question) (surveyAnswer, error) {
	answer := surveyAnswer{Holdings: make([]holding, len(questions)), Bucket: s.bucketID()}
	answer.BucketDown, _ = s.bucketState.last()
	for i, q := range questions {
		h := &answer.Holdings[i]
		r, err := s.local.files.Intact(ctx, q.id(), q.File)
		if _, known := s.cfg.Cluster.State().App(q.App); !known { // the directory may lag
			h.Unknown = true
		} else if errors.Is(err, fs.ErrNotExist) {
			r, err = s.local.files.AnyRecord(ctx, q.App, q.File)
		} else {
			h.Intact, h.Damaged, h.Since = err == nil, errors.Is(err, files.ErrDamaged), r.Since
			h.Unknown = !h.Intact && !h.Damaged
		}
		h.Content, h.Original = err == nil, err == nil && r.Original()
		h.Removed = q.Removed && slices.Contains(s.removed.list(), s.markOf(q.fileRef, 0))
		h.Seen = q.Mark != 0 && !h.Intact && s.seen.has(q.Group, q.Mark)
	}
	return answer, ctx.Err()
}

// A surveyed file has the holdings of the nodes that have answered a question about it.
type surveyed struct {
	question
	nodes map[string]holding
}

func newSurveyed(q question) surveyed { return surveyed{q, map[string]holding{}} }

// A surveyor asks nodes about files during one pass. It does not ask a node again that has failed.
type surveyor struct {
	service *Service
	queued  map[string][]surveyed

	mu       sync.Mutex
	failed   map[string]error
	settings map[string]surveyAnswer // without holdings
}

func (s *Service) newSurveyor() *surveyor {
	return &surveyor{service: s, queued: map[string][]surveyed{}, failed: map[string]error{}, settings: map[string]surveyAnswer{}}
}

// ask queues a question for nodes.
func (v *surveyor) ask(file surveyed, nodes ...string) {
	for _, node := range nodes {
		if v.failed[node] == nil && v.service.cfg.Cluster.Serves(node, file.App) {
			v.queued[node] = append(v.queued[node], file)
		}
	}
}

// flush sends the queued questions, in one call per node, and records the answers.
func (v *surveyor) flush(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	var calls sync.WaitGroup
	for node, batch := range v.queued {
		questions := make([]question, len(batch))
		for i, file := range batch {
			questions[i] = file.question
		}
		calls.Go(func() {
			answer, err := callNode(ctx, v.service, node, surveyPath, v.service.answerSurvey, questions)
			v.mu.Lock()
			defer v.mu.Unlock()
			if err != nil {
				v.failed[node] = err
				return
			}
			for i, h := range answer.Holdings[:min(len(batch), len(answer.Holdings))] {
				if !h.Unknown {
					batch[i].nodes[node] = h
				}
			}
			answer.Holdings = nil
			v.settings[node] = answer
		})
	}
	calls.Wait()
	clear(v.queued)
}

// sameBucket reports whether all reachable ordinary nodes have this node's bucket settings. Until then no
// file moves, so that a mistake on one node does no harm.
func (v *surveyor) sameBucket(ctx context.Context) bool {
	alive := v.service.cfg.Cluster.Coordinators()
	for _, node := range alive {
		if _, known := v.settings[node]; !known && v.failed[node] == nil {
			v.queued[node] = nil
		}
	}
	v.flush(ctx)
	for _, node := range alive {
		if v.settings[node].Bucket != v.service.bucketID() {
			return false
		}
	}
	return true
}
