package consensus

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// Check returns what does not fit together in the replicas of this node: what each has applied
// is in its log or its snapshot, the log has no hole, and what waits is counted.
func (h *Host) Check() error {
	if h.down() != nil {
		return nil // it does nothing any more, and has said why
	}
	err := h.s.guard.check()
	for _, g := range h.all() {
		if wrong := g.check(); wrong != nil {
			err = errors.Join(err, fmt.Errorf("group %d: %w", g.cfg.ID, wrong))
		}
	}
	if h.down() != nil {
		return nil
	}
	return err
}

func (g *group) check() error {
	if g.h.group(g.cfg.ID) != g || g.ctx.Err() != nil {
		return nil // it was dropped
	}
	if known := g.h.epochs.of(g.cfg.ID); known < g.epoch {
		return fmt.Errorf("the replica has epoch %d, but the newest known epoch is %d", g.epoch, known)
	}
	if err := g.checkApplied(); err != nil {
		return err
	}
	return errors.Join(g.logs.check(), g.lanes.check(), g.inbox.check())
}

// checkApplied: there is an entry for all that was applied here. It begins with what grows last.
func (g *group) checkApplied() error {
	g.fsm.mu.Lock()
	applied, brought := g.fsm.pos.index, g.fsm.brought
	g.fsm.mu.Unlock()
	if !g.snaps.mu.TryLock() {
		return nil // who has it may wait for the disk
	}
	defer g.snaps.mu.Unlock()
	if !g.logs.mu.TryRLock() {
		return nil
	}
	defer g.logs.mu.RUnlock()
	covered := g.logs.floor
	if covered.Index != g.snaps.meta.Index || covered.Term != g.snaps.meta.Term {
		return fmt.Errorf("the log starts after entry %d, but the snapshot ends at entry %d (index or term mismatch)", covered.Index, g.snaps.meta.Index)
	}
	if last := max(g.logs.last, covered.Index); applied > max(last, brought) {
		return fmt.Errorf("entry %d is applied, but the last stored entry is %d", applied, last)
	}
	return nil
}

// check: the log has no hole, neither in it nor behind the snapshot, and is counted.
func (l *logStore) check() error {
	if !l.mu.TryRLock() {
		return nil // who has it may wait for the disk
	}
	defer l.mu.RUnlock()
	count := 0
	if l.first > 0 {
		count = int(l.last + 1 - l.first)
	}
	if l.first > l.last || count != len(l.sizes.each) || sum(l.sizes.each) != l.sizes.all {
		return fmt.Errorf("the log has the entries %d to %d, which do not match its %d recorded entry sizes", l.first, l.last, len(l.sizes.each))
	}
	if l.first > l.floor.Index+1 {
		return fmt.Errorf("the log has a gap: it starts at entry %d, but the snapshot ends at entry %d", l.first, l.floor.Index)
	}
	bytes, next := 0, l.last+1-uint64(len(l.recent))
	for _, e := range l.recent {
		if e.Index != next {
			return fmt.Errorf("the log cache has entry %d, expected entry %d", e.Index, next)
		}
		next++
		bytes += len(e.Data)
	}
	if bytes != l.bytes || len(l.recent) > count {
		return fmt.Errorf("the log cache has %d of %d entries and uses %d bytes, but its byte counter is %d", len(l.recent), count, bytes, l.bytes)
	}
	return nil
}

// check: the commands that wait are counted, and somebody carries them.
func (l *lanes) check() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	bytes := 0
	for _, p := range l.waiting {
		bytes += len(p.command)
	}
	if bytes != l.bytes || len(l.waiting) > QueuedCommands {
		return fmt.Errorf("the proposal queue is too long or miscounted: %d commands use %d bytes, and the byte counter is %d", len(l.waiting), bytes, l.bytes)
	}
	if l.running < 0 || l.running == 0 && len(l.waiting) > 0 && !l.held {
		return fmt.Errorf("%d commands are queued, but no goroutine is proposing them", len(l.waiting))
	}
	return nil
}

// check: the requests that wait are counted, and somebody takes them.
func (b *inbox) check() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	bytes := 0
	for _, it := range b.queue {
		bytes += it.size
	}
	if bytes != b.bytes || len(b.queue) > inboxMessages {
		return fmt.Errorf("the Raft request queue is too long or miscounted: %d requests use %d bytes, and the byte counter is %d", len(b.queue), bytes, b.bytes)
	}
	if len(b.queue) > 0 && !b.busy && b.g.ctx.Err() == nil {
		return fmt.Errorf("%d requests are queued, but no goroutine is sending them", len(b.queue))
	}
	return nil
}

// check: nothing is durable that was not written.
func (g *guard) check() error {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for group, t := range g.tips {
		if t.synced > t.writes {
			return fmt.Errorf("group %d has %d writes, but %d are marked as durable", group, t.writes, t.synced)
		}
	}
	return nil
}

// checkOrder: entries are applied in their order, each once; for builds that check each step.
func checkOrder(after position, logs []*raft.Log, now position) error {
	if now.index < after.index || now.term < after.term || now.index != logs[len(logs)-1].Index {
		return fmt.Errorf("entry %d of term %d was applied out of order, after entry %d of term %d", now.index, now.term, after.index, after.term)
	}
	return nil
}
