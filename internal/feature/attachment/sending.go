package attachment

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A message is checked against the stores before it is proposed, so a deletion that only searched the
// room could fall between the two. Each side therefore writes before it reads: a send is listed on its
// node before it looks for its files, and a deletion marks its record before it waits for the listed
// sends. Either the send sees the mark and is refused, or the deletion finds the message.

const (
	// maxSendWait is how long a deletion waits for the sends with its file, before it keeps the file.
	maxSendWait = 2 * time.Second
	// lateCommitTime is how long a send stays listed after an error that leaves its outcome open.
	lateCommitTime = 10 * time.Second
)

var errBeingSent = wire.Errorf(wire.CodeConflict, "a message with this file is being sent")

// sendsInFlight lists this node's unanswered sends by their attachments. relay.Admission limits
// their number. The zero value is empty.
type sendsInFlight struct {
	mu    sync.Mutex
	files map[fileRef][]chan struct{} // each is closed when its send ends
}

// begin lists a send until end is called.
func (f *sendsInFlight) begin(refs []fileRef) (end func()) {
	ended := make(chan struct{})
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.files == nil {
		f.files = map[fileRef][]chan struct{}{}
	}
	for _, ref := range refs {
		f.files[ref] = append(f.files[ref], ended)
	}
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		for _, ref := range refs {
			f.files[ref] = slices.DeleteFunc(f.files[ref], func(c chan struct{}) bool { return c == ended })
			if len(f.files[ref]) == 0 {
				delete(f.files, ref)
			}
		}
		close(ended)
	}
}

// await waits for the sends that have a file now, and reports whether one is still unanswered. It
// ignores later ones, so that a stream of refused sends cannot prevent a deletion.
func (f *sendsInFlight) await(ctx context.Context, ref fileRef) (unanswered bool, _ error) {
	f.mu.Lock()
	sends := slices.Clone(f.files[ref])
	f.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, maxSendWait)
	defer cancel()
	for _, ended := range sends {
		select {
		case <-ended:
		case <-ctx.Done():
			return true, nil
		}
	}
	return false, nil
}

// planLinks gives a room the files of a message, and protects its attachments until it is answered.
func (s *Service) planLinks(sender router.Forwarder, c room.Command, refs []reference) router.Plan {
	var attached []fileRef
	for _, ref := range refs {
		if ref.explicit {
			attached = append(attached, fileRef{c.ID.App, destination(&c).Room, ref.ID})
		}
	}
	end, linked := s.sending.begin(attached), false
	link := func(c room.Command) (room.Command, error) {
		err := s.linkAll(sender, c, refs)
		linked = err == nil
		return c, err
	}
	finished := func(err error) {
		if linked && wire.Code(err) == wire.CodeUnavailable {
			time.AfterFunc(lateCommitTime, end)
		} else {
			end()
		}
	}
	return router.Plan{Command: c, Wait: link, Finished: finished}
}

// awaitSends returns once the sends that may have found a file before it was marked are answered, or
// errBeingSent. A node that does not respond must not hold up an erasure, and is ignored. As in
// findWaiting, other sites are not asked.
func (s *Service) awaitSends(ctx context.Context, ref fileRef) error {
	ctx, cancel := context.WithTimeout(ctx, maxSendWait+roomReadTimeout)
	defer cancel()
	nodes, _ := s.nodesFor(ref.id())
	unanswered := make([]bool, len(nodes))
	var calls sync.WaitGroup
	for i, node := range nodes {
		calls.Go(func() { unanswered[i], _ = callNode(ctx, s, node, sendingPath, s.sending.await, ref) })
	}
	calls.Wait()
	if slices.Contains(unanswered, true) {
		return errBeingSent
	}
	return nil
}
