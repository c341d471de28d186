package attachment

import (
	"context"
	"slices"
	"sync"

	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

const (
	// maxRemovedMarks limits the removed files that a node remembers.
	maxRemovedMarks = 65_536
	// removedList is the name of their list in the folder of seenMarks.
	removedList = "removed"
)

// removedMarks has keyed hashes of the files that this node has removed from a store, oldest first. A
// message may attach a file that is yet to be uploaded, but not one of these.
type removedMarks struct {
	mu      sync.Mutex
	marks   []uint64
	unsaved bool
}

func (m *removedMarks) add(mark uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.marks, m.unsaved = append(m.marks[max(0, len(m.marks)+1-maxRemovedMarks):], mark), true
}

// list returns the marks, which the caller must not change.
func (m *removedMarks) list() []uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.marks
}

func (s *Service) saveRemoved(ctx context.Context) {
	m := &s.removed
	m.mu.Lock()
	unsaved := m.unsaved
	m.unsaved = false
	m.mu.Unlock()
	if unsaved && s.replicated() {
		if err := s.seen.folder.Put(ctx, removedList, encodeMarks(m.list())); err != nil {
			s.cfg.Log.Warn("cannot record which attachments were removed", "err", err)
		}
	}
}

// wasRemoved reports whether a reachable node remembers removing a room's file.
func (s *Service) wasRemoved(ctx context.Context, ref fileRef) bool {
	survey, file := s.newSurveyor(), newSurveyed(question{fileRef: ref, Removed: true})
	nodes, _ := s.nodesFor(ref.id())
	survey.ask(file, nodes...)
	survey.flush(ctx)
	return len(file.intact()) == 0 && slices.ContainsFunc(nodes, func(node string) bool { return file.nodes[node].Removed })
}

var errFileAbsent = wire.Errorf(wire.CodeNotFound, "the room does not have it, and this pending send cannot take it from another: upload it again")

// checkAbsent decides about an attachment that its room lacks and cannot get. found is what the stores
// have answered, and stored is set for a pending send.
func (s *Service) checkAbsent(ctx context.Context, ref fileRef, found []peerop.FileLocation, stored bool) error {
	switch {
	case s.hidesFiles(ref.App), slices.ContainsFunc(found, func(l peerop.FileLocation) bool {
		return l.Unknown && (l.Node == "" || s.cfg.Cluster.Reachable(l.Node))
	}):
		return errFilesHidden
	case s.wasRemoved(ctx, ref):
		return errFileDeleted
	case stored && !slices.ContainsFunc(found, func(l peerop.FileLocation) bool { return l.Unknown }):
		return errFileAbsent
	}
	return nil
}
