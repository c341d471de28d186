package index

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/room"
)

const (
	// checkInterval is how often the node looks for new replicas, and for hash keys that must be replaced.
	// It looks sooner after a start, when its replicas open.
	firstCheck, checkInterval = 2 * time.Second, time.Minute
	// roundsPerDelay limits how often the backlog is searched for rooms that are due.
	roundsPerDelay, urgentPause = 4, 100 * time.Millisecond
	// maxSettleEvents is how far behind an index may be that is brought up to date before a purge, and not deleted.
	maxSettleEvents = 64 << 10
)

// Run keeps the index current until ctx ends.
func (x *Index) Run(ctx context.Context) error {
	for check := firstCheck; ctx.Err() == nil; check = min(2*check, checkInterval) {
		wait := check
		if !x.cfg.Enabled() {
			wait = min(wait, x.cfg.Delay/roundsPerDelay)
		} else if next := x.Update(ctx, time.Now()); !next.IsZero() {
			wait = min(wait, max(time.Until(next), x.cfg.Delay/roundsPerDelay))
		}
		wake := x.wake
		if x.cfg.DiskShort() { // the backlog only grows
			wake = nil
		}
		select {
		case <-time.After(wait):
		case <-wake:
			backoff.Sleep(ctx, urgentPause)
		case <-ctx.Done():
		}
	}
	return nil
}

// Update indexes the rooms that are due by a time, and returns when the next one is, or zero. It takes at
// most half of a core.
func (x *Index) Update(ctx context.Context, by time.Time) (next time.Time) {
	roundStart := time.Now()
	for _, group := range x.cfg.Store.Groups() {
		var b *backlog
		err := x.exclusively(ctx, func() (err error) {
			b, err = x.prepare(ctx, group, false)
			return err
		})
		var due []room.ID
		if err == nil && !x.cfg.DiskShort() {
			due, _ = x.dueRooms(b, maxTime(by, time.Now()))
			slices.SortFunc(due, byKeyDescending)
		}
		for len(due) > 0 && err == nil && x.isTracking(group, b) {
			if x.cfg.DiskShort() { // a long history, or a busy room, can keep this loop running
				break
			}
			start := time.Now()
			err = x.exclusively(ctx, func() (err error) {
				due, err = x.step(group, b, due, (*step).advance)
				return err
			})
			x.pause(ctx, time.Since(start), roundStart)
		}
		if err != nil {
			x.cfg.Log.Debug("cannot update the index of a replica; retrying", "group", group, "err", err)
		} else if _, at := x.dueRooms(b, by); next.IsZero() || !at.IsZero() && at.Before(next) {
			next = at
		}
	}
	return next
}

// byKeyDescending orders rooms so that steps, which take them from the end, read each block of the store once.
func byKeyDescending(a, b room.ID) int {
	return cmp.Or(cmp.Compare(b.App, a.App), cmp.Compare(b.Room, a.Room))
}

func maxTime(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

func (x *Index) exclusively(ctx context.Context, fn func() error) error {
	select {
	case x.writing <- struct{}{}:
		defer func() { <-x.writing }()
	case <-ctx.Done():
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return fn()
}

// prepare returns a replica's complete backlog. With again, it repeats the checks that it has made before.
func (x *Index) prepare(ctx context.Context, group uint32, again bool) (*backlog, error) {
	if b := x.backlogOf(group); again || time.Since(b.keysChecked) >= checkInterval {
		if err := x.dropObsoleteApps(group); err != nil {
			return nil, err
		}
		x.backlogOf(group).keysChecked = time.Now()
	}
	b := x.backlogOf(group)
	if b.complete && !again { // only the holder of x.writing changes it
		return b, nil
	}
	if err := x.compare(ctx, group, b); err != nil {
		return nil, err
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	b.complete = true
	return b, nil
}

// dropObsoleteApps deletes the index of each app that has no rooms here, or whose hash key must be replaced.
func (x *Index) dropObsoleteApps(group uint32) error {
	x.ciphers.Clear()
	return x.cfg.Store.Derive(group, func(data consensus.Reader, tx Tx) {
		scanPrefix(tx, []byte{tableKey}, func(key, record []byte) bool {
			app := string(key[1 : len(key)-1])
			if x.isCurrent(app, record) && len(room.List(data, app, "", 1)) > 0 {
				return true
			}
			x.forgetBacklog(group)
			for _, table := range tables {
				tx.DeletePrefix(appKey(table, app))
			}
			return true
		})
	})
}

// compare adds the rooms to the backlog whose index is behind, or is left over. It reads no events.
func (x *Index) compare(ctx context.Context, group uint32, b *backlog) (err error) {
	add := func(id room.ID, indexed, head uint64) {
		x.mu.Lock()
		defer x.mu.Unlock()
		l := b.add(id, indexed, time.Now())
		l.indexed, l.head = indexed, max(l.head, head)
	}
	for after, more := (room.ID{}), true; more && err == nil; {
		err = x.cfg.Store.Derive(group, func(data consensus.Reader, tx Tx) {
			rooms := room.ListAll(data, after, replica.ScanPage)
			exists, from, to := map[room.ID]bool{}, []byte{tableHeader}, []byte{tableHeader + 1}
			if after != (room.ID{}) {
				from = append(roomKey(tableHeader, after), 0)
			}
			for _, info := range rooms {
				after, exists[info.ID] = info.ID, true
				h, found := loadHeader(tx, info.ID)
				current := h.head() == info.State.Head && h.describes(data, info.ID, &info.State)
				if !current && (found || !info.State.Removed()) {
					add(info.ID, h.head(), info.State.Head)
				}
			}
			if more = len(rooms) == replica.ScanPage; more {
				to = append(roomKey(tableHeader, after), 0)
			}
			tx.Scan(from, to, func(key, _ []byte) bool {
				if id := roomOf(key); !exists[id] {
					add(id, 0, 0)
				}
				return true
			})
		})
		if err == nil {
			err = ctx.Err()
		}
	}
	return err
}

// step works on the last rooms of a list in one transaction, and returns the rooms that remain.
func (x *Index) step(group uint32, b *backlog, due []room.ID, work func(*step, room.ID) (uint64, outcome)) ([]room.ID, error) {
	type result struct {
		id               room.ID
		changes, indexed uint64
		outcome          outcome
	}
	results := make([]result, min(len(due), stepEvents/roomCost))
	x.mu.Lock() // before the transaction's snapshot, so that a later change is noticed
	for i := range results {
		id := due[len(due)-1-i]
		l := b.add(id, 0, time.Now())
		results[i], l.history = result{id: id, changes: l.changes}, false
	}
	x.mu.Unlock()
	s, done := &step{Index: x, records: map[string][]byte{}}, 0
	err := x.cfg.Store.Derive(group, func(data consensus.Reader, tx Tx) {
		for s.data, s.tx = data, tx; done < len(results) && s.spent < stepEvents; done++ {
			results[done].indexed, results[done].outcome = work(s, results[done].id)
		}
	})
	if err != nil {
		return nil, err
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if due = due[:len(due)-done]; s.outdatedKey {
		b.keysChecked = time.Time{}
		x.wakeUp()
	}
	for _, r := range results[:done] {
		l := b.rooms[r.id.App][r.id.Room]
		switch l.indexed, l.due = r.indexed, time.Now().Add(x.cfg.Delay); {
		case r.outcome == unfinished:
			due = append(due, r.id)
		case r.outcome == upToDate && l.changes == r.changes:
			b.remove(r.id)
		}
	}
	return due, nil
}

// WithoutDeleted removes from a replica's index what has been deleted from its rooms, and then calls
// purge. The index does not change meanwhile.
func (x *Index) WithoutDeleted(ctx context.Context, group uint32, purge func() error) error {
	return x.exclusively(ctx, func() error {
		if !x.cfg.Enabled() {
			return purge()
		}
		b, err := x.prepare(ctx, group, true)
		var due []room.ID
		if err == nil {
			due, _ = x.dueRooms(b, time.Now().Add(x.cfg.Delay))
		}
		for len(due) > 0 && err == nil && ctx.Err() == nil {
			due, err = x.step(group, b, due, (*step).settle)
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			x.forgetBacklog(group)
			_ = x.cfg.Store.Derive(group, func(_ consensus.Reader, tx Tx) { tx.DeletePrefix(nil) }) // fails if the replica does not run
		}
		return purge()
	})
}

// settle is advance for a room that has an index. It deletes one that would take long to bring up to date.
func (s *step) settle(id room.ID) (uint64, outcome) {
	h, found := loadHeader(s.tx, id)
	state, _ := room.Load(s.data, id)
	if found && state.Head <= h.head()+maxSettleEvents && !s.cfg.DiskShort() {
		if indexed, outcome := s.advance(id); outcome != postponed {
			return indexed, outcome
		}
	}
	if s.spent++; found {
		s.drop(id, &h)
	}
	return 0, postponed
}
