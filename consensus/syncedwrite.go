package consensus

import (
	"encoding/binary"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
)

// writesKey stores the number of a group's last durable write. Each such write includes it, so
// comparing it with the watermark reveals lost writes.
const (
	writesVersion = 1
	writesKey     = "writes"
)

// sync writes b durably, and calls move to update the group's watermark. The WAL and the watermark
// are synced concurrently. Once sync returns, the write may be acknowledged.
func (s *store) sync(b *pebble.Batch, group uint32, move func(*watermark)) error {
	if s.watermarks == nil {
		return s.commit(b, s.write)
	}
	defer s.stall.begin()()
	return s.try(func() error { return s.writeSynced(b, group, move, func() {}) })
}

// writeSynced does the work of sync. It calls queued once b has its place in the write-ahead log.
func (s *store) writeSynced(b *pebble.Batch, group uint32, move func(*watermark), queued func()) error {
	t := s.watermarks.get(group)
	n, err := s.claim(b, t, group, move)
	if err != nil {
		return err
	}
	queued()
	if err := b.SyncWait(); err != nil {
		return err
	}
	if err := b.Close(); err != nil || s.err() != nil {
		return err
	}
	s.watermarks.markSynced(t, n)
	return nil
}

// claim numbers b and appends it to the WAL. It updates the watermark first, so that any WAL sync
// that covers b also syncs its number.
func (s *store) claim(b *pebble.Batch, t *watermark, group uint32, move func(*watermark)) (uint64, error) {
	t.order.Lock()
	defer t.order.Unlock()
	s.watermarks.mu.Lock()
	n, target := t.writes+1, t.entry
	t.writes = n
	move(t)
	if t.loss != lossNone && t.entry.less(target) {
		t.entry = target // never lower the catch-up target
	}
	s.watermarks.dirty = true
	s.watermarks.mu.Unlock()
	if err := b.Set(key(tableMeta, group, writesKey), encodeWrites(n), nil); err != nil {
		return 0, err
	}
	return n, s.db.ApplyNoSyncWait(b, s.write)
}

func encodeWrites(n uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{writesVersion}, n)
}

// writes returns the number of the last durable write that the store holds of
// a group, 0 if there is none.
func (s *store) writes(group uint32) (uint64, error) {
	value, ok, err := s.get(key(tableMeta, group, writesKey))
	if err != nil || !ok {
		return 0, err
	}
	if err := checkVersion("write counter", value, writesVersion); err != nil {
		return 0, err
	}
	if len(value) != 9 {
		return 0, fmt.Errorf("write counter has an invalid length of %d bytes", len(value))
	}
	return binary.BigEndian.Uint64(value[1:]), nil
}

// detectLoss compares a starting group's stored state with its watermark, and persists the loss
// state before the group writes anything. empty means that there is neither a log nor a snapshot;
// last is the newest entry.
func (s *store) detectLoss(group uint32, empty bool, last logID) (lossState, error) {
	if s.watermarks == nil {
		return lossNone, nil
	}
	n, err := s.writes(group)
	if err != nil {
		return lossNone, err
	}
	g := s.watermarks
	g.mu.Lock()
	known := g.groups[group] != nil
	g.mu.Unlock()
	t := g.get(group)
	d := lossNone
	g.update(func() {
		switch {
		case !known && empty:
			t.loss = lossEmpty
		case !known:
			t.writes, t.synced, t.entry = n, n, last
			if g.lostIncarnation > 0 {
				t.loss = lossStaleDisk
			}
		case n < t.synced && t.loss != lossEmpty && t.loss != lossStaleDisk:
			t.loss = lossCertain
		case n < t.writes && t.loss == lossNone:
			t.loss = lossUncertain
		}
		d = t.loss
	})
	return d, s.err()
}
