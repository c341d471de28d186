package predict

import (
	"context"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// Measurement is a node's load, apart from its sessions.
type Measurement struct {
	// These three count since the node started. A CPU of 0 is unknown.
	Messages, Deliveries uint64
	CPU                  time.Duration
	// These two are in bytes, or 0 if unknown.
	Memory, Disk uint64
}

type reading struct {
	Measurement
	at time.Time // monotonic, so that rates survive a change of the clock
}

// readings holds the earlier counters from which a node computes its rates.
type readings struct {
	started      time.Time
	older, newer reading // at least half a step apart
}

func newReadings() readings {
	start := reading{at: time.Now()}
	return readings{started: start.at, older: start, newer: start}
}

func (r *readings) add(m Measurement) {
	if time.Since(r.newer.at) >= admin.LoadStep/2 {
		r.older, r.newer = r.newer, reading{m, time.Now()}
	}
}

// load returns the node's load, with rates over about the last step. The result
// is the same just before and just after add, so the asker's clock does not matter.
func (r *readings) load(open int, m Measurement) peerop.NodeLoad {
	base := r.newer
	if time.Since(base.at) < admin.LoadStep/2 {
		base = r.older
	}
	young, period := time.Since(r.started) < admin.LoadStep, time.Since(base.at)
	if young { // it did nothing in the rest of the step
		base, period = reading{}, admin.LoadStep
	}
	values := make([]float32, seriesCount)
	values[sessions] = float32(open)
	values[messages] = float32(float64(m.Messages-min(base.Messages, m.Messages)) / period.Seconds())
	values[deliveries] = float32(float64(m.Deliveries-min(base.Deliveries, m.Deliveries)) / period.Seconds())
	values[cpu] = float32(max(0, m.CPU-base.CPU).Seconds() / period.Seconds())
	values[memory], values[disk] = float32(m.Memory), float32(m.Disk)
	for series, known := range map[int]bool{cpu: m.CPU > 0, memory: m.Memory > 0, disk: m.Disk > 0} {
		if !known {
			values[series] = missing
		}
	}
	return peerop.NodeLoad{Young: young, Values: values}
}

func (s *Service) handleCurrentLoad(context.Context, relay.Peer, admin.NoArgs) (peerop.NodeLoad, error) {
	select {
	case <-s.opened:
	default:
		return peerop.NodeLoad{}, wire.Errorf(wire.CodeUnavailable, "node %s is starting", s.cluster.Node)
	}
	open, m := s.cfg.Sessions(), s.cfg.Measure()
	s.mu.Lock()
	defer s.mu.Unlock()
	load := s.readings.load(open, m)
	load.Time = s.cluster.Now().Unix()
	return load, nil
}
