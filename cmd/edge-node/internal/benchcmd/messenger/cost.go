package messenger

import (
	"context"
	"slices"
	"strconv"
	"strings"
)

// Cost is what all nodes together spent on a trial, from its first send until everything had
// arrived. It includes what they spend when idle.
type Cost struct {
	MessageCPU float64 `json:"cpu_ms_per_message"`
	Cores      float64 `json:"cores"`
	// IndexBacklog has the unindexed events before and after. If it grows by all events of the trial,
	// the CPU time includes no indexing.
	IndexBacklog [2]float64 `json:"index_backlog_events"`
}

// A meter reads the nodes' metrics. The zero value reads nothing.
type meter struct {
	nodes []func(context.Context) ([]byte, error)
	// shared marks the nodes that run in the process of an earlier one, as in "edge-node dev".
	shared []bool
}

// A reading is the sum of the nodes' metrics.
type reading struct{ cpuSeconds, indexBacklog float64 }

// newMeter finds the nodes that share a process: they report the same time of the last garbage
// collection. It reads each twice, because a collection may come between two readings.
func newMeter(ctx context.Context, nodes []func(context.Context) ([]byte, error)) meter {
	m := meter{nodes, make([]bool, len(nodes))}
	collections := make([][]float64, len(nodes))
	for range 2 {
		for i, read := range nodes {
			text, err := read(ctx)
			if err != nil {
				return meter{}
			}
			if at, _ := metricValue(text, "go_memstats_last_gc_time_seconds"); at > 0 {
				collections[i] = append(collections[i], at)
			}
		}
	}
	for i, own := range collections {
		earlier := slices.Concat(collections[:i]...)
		m.shared[i] = slices.ContainsFunc(own, func(at float64) bool { return slices.Contains(earlier, at) })
	}
	return m
}

// read returns nil unless every node reports its CPU time, because a partial sum would flatter.
func (m meter) read(ctx context.Context) *reading {
	if len(m.nodes) == 0 {
		return nil
	}
	var sum reading
	for i, read := range m.nodes {
		text, err := read(ctx)
		cpu, found := metricValue(text, "process_cpu_seconds_total")
		if err != nil || !found {
			return nil
		}
		if !m.shared[i] {
			sum.cpuSeconds += cpu
		}
		backlog, _ := metricValue(text, "starling_index_backlog_events")
		sum.indexBacklog += backlog
	}
	return &sum
}

// metricValue returns the value of a metric without labels.
func metricValue(text []byte, name string) (value float64, found bool) {
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, name+" "); ok {
			value, err := strconv.ParseFloat(strings.TrimSpace(rest), 64)
			return value, err == nil
		}
	}
	return 0, false
}

// costOf returns nil if a reading is missing, or shows that a node has restarted.
func costOf(t Trial, before, after *reading) *Cost {
	if before == nil || after == nil || after.cpuSeconds < before.cpuSeconds || t.Messages == 0 {
		return nil
	}
	seconds := (after.cpuSeconds - before.cpuSeconds) / float64(t.Messages)
	return &Cost{1000 * seconds, seconds * t.Rate, [2]float64{before.indexBacklog, after.indexBacklog}}
}

// pushCost returns the ms of CPU that each push adds to a trial with silent messages. It returns 0
// if that is unknown, or lost in noise.
func pushCost(t, silent Trial) float64 {
	if t.Cost == nil || silent.Cost == nil || t.Pushes == 0 {
		return 0
	}
	return max(0, t.Cost.MessageCPU-silent.Cost.MessageCPU) * float64(t.Messages) / float64(t.Pushes)
}
