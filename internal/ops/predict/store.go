package predict

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/wire"
)

const (
	// notePrefix is the first byte of the keys of stored records. The record's ID
	// and the region follow. Older releases never read these keys.
	notePrefix = 'r'
	// maxRegions limits the histories on one node. Each site is a region.
	maxRegions = 4096
	// expireInterval is how often a node deletes one old record of each region. It is
	// measured without the wall clock, so a wrong date cannot erase a history at once.
	expireInterval = 6 * time.Hour
)

// Store is the node's local storage (consensus.Host).
type Store interface {
	Keep(...consensus.Note) error
	Notes(prefix []byte, fn func(consensus.Note) error) error
}

func noteKey(region string, id uint32) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{notePrefix}, id), region...)
}

// Open loads the stored histories. It skips records that it cannot read, which
// other nodes then supply.
func (s *Service) Open() error {
	defer close(s.opened)
	err := s.cfg.Store().Notes([]byte{notePrefix}, func(n consensus.Note) error {
		if len(n.Key) <= 5 {
			return nil
		}
		id, region := binary.BigEndian.Uint32(n.Key[1:]), string(n.Key[5:])
		r, err := decode(id, n.Value)
		if err == nil {
			_, err = s.merge(region, r)
		}
		if err != nil {
			s.cfg.Log.Warn("skipping a stored record of the load history", "region", region, "record", id, "err", err)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("reading the load history from the data folder: %w", err)
	}
	return nil
}

// merge adds a record to a region's history in memory. It returns the resulting
// record if that has changed, otherwise nil.
func (s *Service) merge(region string, r *record) (*record, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.histories[region]
	if h == nil {
		if len(s.histories) >= maxRegions && region != s.cluster.Region {
			return nil, wire.Errorf(wire.CodeUnavailable, "node %s already holds the load history of %d regions, which is the limit", s.cluster.Node, maxRegions)
		}
		h = history{}
		s.histories[region] = h
	}
	changed := h.merge(r)
	if changed == never {
		return nil, nil
	}
	if region == s.cluster.Region {
		s.changed = min(s.changed, changed)
	}
	return h[r.id], nil
}

// save merges a record and writes the result to disk.
func (s *Service) save(ctx context.Context, region string, r *record) error {
	if err := s.lockDisk(ctx); err != nil {
		return err
	}
	defer s.unlockDisk()
	merged, err := s.merge(region, r)
	if merged == nil {
		return err
	}
	return s.cfg.Store().Keep(consensus.Note{Key: noteKey(region, r.id), Value: merged.encode()})
}

// lockDisk keeps writes in the order of their changes, and behind Open.
func (s *Service) lockDisk(ctx context.Context) error {
	select {
	case <-s.opened:
	default:
		return wire.Errorf(wire.CodeUnavailable, "node %s is starting", s.cluster.Node)
	}
	select {
	case s.writing <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *Service) unlockDisk() { <-s.writing }

// expire deletes one record of each region that is outside the retention period.
func (s *Service) expire(ctx context.Context, now int64) {
	if s.lockDisk(ctx) != nil {
		return
	}
	defer s.unlockDisk()
	var notes []consensus.Note
	s.mu.Lock()
	for region, h := range s.histories {
		if id, ok := h.expired(now); ok {
			notes = append(notes, consensus.Note{Key: noteKey(region, id)})
			delete(h, id)
		}
		if len(h) == 0 {
			delete(s.histories, region)
		}
	}
	s.mu.Unlock()
	if len(notes) > 0 {
		_ = s.cfg.Store().Keep(notes...) // a failed write stops the node
	}
}

// history returns a snapshot of a region's history.
func (s *Service) history(region string) history {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.histories[region])
}

// heldRegions returns this node's region, then the others of which it holds records.
func (s *Service) heldRegions() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(s.histories)), func(r string) bool { return r == s.cluster.Region })
	return append([]string{s.cluster.Region}, others...)
}
