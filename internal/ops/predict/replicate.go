package predict

import (
	"bytes"
	"context"
	"crypto/sha256"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const (
	// outsideCopies is how many nodes of other regions hold a region's history.
	outsideCopies = 2
	// insidePartners is how many nodes of a region every other holder compares
	// itself with when they appear.
	insidePartners = 2
	// repairTimeout limits the repairs of one tick. The next tick resumes them.
	repairTimeout = 30 * time.Second
	// transferTimeout limits the exchange of one record, which has up to 41 kB.
	transferTimeout = 5 * time.Second
)

// A holder is another node's copy of a region's history.
type holder struct{ region, node string }

// holders returns the reachable nodes that should hold a region's history: all of
// its own, sorted by name, and outsideCopies others. Rendezvous hashing picks
// those, so they rarely change when other nodes come and go.
func (s *Service) holders(region string) (inside, outside []string) {
	type ranked struct {
		node string
		rank [sha256.Size]byte
	}
	var others []ranked
	for _, m := range s.cluster.View().Members {
		switch {
		case m.Site && m.Region != region, !s.cluster.Reachable(m.ID):
		case m.Region == region:
			inside = append(inside, m.ID)
		case !m.Site:
			others = append(others, ranked{m.ID, sha256.Sum256([]byte(region + "\x00" + m.ID))})
		}
	}
	slices.SortFunc(others, func(a, b ranked) int { return bytes.Compare(a.rank[:], b.rank[:]) })
	for _, o := range others[:min(outsideCopies, len(others))] {
		outside = append(outside, o.node)
	}
	return inside, outside
}

func (s *Service) withoutSelf(nodes []string) []string {
	return slices.DeleteFunc(nodes, func(node string) bool { return node == s.cluster.Node })
}

// publish saves a record of this node's region and sends it to the other holders.
// It returns the number of copies. Holders whose history differs are repaired later.
func (s *Service) publish(ctx context.Context, r *record) (copies int, err error) {
	region := s.cluster.Region
	if err := s.save(ctx, region, r); err != nil {
		return 0, err
	}
	args := peerop.MergeLoadArgs{Region: region, Record: peerop.LoadRecord{ID: r.id, Data: r.encode()}}
	own := s.history(region).checksum(s.slot())
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	inside, outside := s.holders(region)
	var calls sync.WaitGroup
	copies = 1
	for _, node := range s.withoutSelf(append(inside, outside...)) {
		calls.Go(func() {
			theirs, err := query.Call(ctx, s.cfg.Registry, node, peerop.AppendLoad, args)
			s.mu.Lock()
			defer s.mu.Unlock()
			if err == nil {
				copies++
			}
			if err != nil || theirs != own {
				s.differing[node] = true
			}
		})
	}
	calls.Wait()
	return copies, nil
}

// repair compares this node's histories with those of nodes that have become its
// partners, or that publish found to differ. Without such nodes it sends nothing.
// A region's history therefore moves on to new nodes even if the region has none left.
func (s *Service) repair(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, repairTimeout)
	defer cancel()
	s.mu.Lock()
	differing := slices.Sorted(maps.Keys(s.differing))
	clear(s.differing)
	s.mu.Unlock()
	view, regions := s.cluster.View(), s.heldRegions()
	if len(differing) == 0 && view == s.settledView && len(regions) == s.settledRegions {
		return
	}
	s.settledView, s.settledRegions = view, len(regions)
	compared := map[holder]bool{}
	for _, region := range regions {
		inside, outside := s.holders(region)
		inside = s.withoutSelf(inside)
		for _, node := range slices.Concat(inside[:min(insidePartners, len(inside))], s.withoutSelf(outside)) {
			h := holder{region, node}
			if compared[h] = s.compared[h] || s.reconcile(ctx, h) == nil; !compared[h] {
				s.settledView = nil
			}
		}
	}
	s.compared = compared
	for _, node := range differing {
		_ = s.reconcile(ctx, holder{s.cluster.Region, node}) // after a failure, the next sample finds the difference again
	}
}

// reconcile exchanges the records in which this node and another holder differ.
func (s *Service) reconcile(ctx context.Context, h holder) error {
	listCtx, cancel := context.WithTimeout(ctx, query.GatherTimeout+s.cluster.UplinkDelay(h.node))
	defer cancel()
	theirs, err := query.Call(listCtx, s.cfg.Registry, h.node, peerop.LoadChecksums, peerop.LoadRegionArgs{Region: h.region})
	if err != nil {
		return err
	}
	own := s.history(h.region)
	ours := own.checksums(s.slot())
	ids := slices.AppendSeq(slices.Collect(maps.Keys(ours)), maps.Keys(theirs))
	slices.Sort(ids)
	for _, id := range slices.Compact(ids) {
		if ours[id] == theirs[id] {
			continue
		}
		offer := peerop.LoadRecord{ID: id}
		if own[id] != nil {
			offer.Data = own[id].encode()
		}
		if err := s.exchange(ctx, h, offer); err != nil {
			return err
		}
	}
	return nil
}

func (s *Service) exchange(ctx context.Context, h holder, offer peerop.LoadRecord) error {
	timeout := transferTimeout
	if s.cluster.BeyondUplink(h.node) {
		timeout = repairTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	answer, err := query.Call(ctx, s.cfg.Registry, h.node, peerop.ExchangeLoad, peerop.MergeLoadArgs{Region: h.region, Record: offer})
	if err != nil {
		return err
	}
	return s.receive(ctx, h.region, answer)
}

// receive saves another node's record, unless it is empty or not current by this node's clock.
func (s *Service) receive(ctx context.Context, region string, sent peerop.LoadRecord) error {
	if len(sent.Data) == 0 {
		return nil
	}
	r, err := decode(sent.ID, sent.Data)
	if err != nil {
		return wire.Errorf(wire.CodeBadRequest, "record %d of the load history of %q: %v", sent.ID, region, err)
	}
	if !r.current(s.slot()) {
		return nil
	}
	return s.save(ctx, region, r)
}

func (s *Service) handleAppend(ctx context.Context, _ relay.Peer, a peerop.MergeLoadArgs) (uint32, error) {
	err := s.receive(ctx, a.Region, a.Record)
	return s.history(a.Region).checksum(s.slot()), err
}

func (s *Service) handleChecksums(_ context.Context, _ relay.Peer, a peerop.LoadRegionArgs) (map[uint32]uint32, error) {
	return s.history(a.Region).checksums(s.slot()), nil
}

func (s *Service) handleExchange(ctx context.Context, _ relay.Peer, a peerop.MergeLoadArgs) (peerop.LoadRecord, error) {
	answer := peerop.LoadRecord{ID: a.Record.ID}
	if err := s.receive(ctx, a.Region, a.Record); err != nil {
		return answer, err
	}
	if r := s.history(a.Region)[answer.ID]; r != nil {
		if data := r.encode(); !bytes.Equal(data, a.Record.Data) {
			answer.Data = data
		}
	}
	return answer, nil
}
