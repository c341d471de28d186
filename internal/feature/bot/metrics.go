package bot

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/internal/times"
	"github.com/starling-im/starling/room"
)

var (
	answersTotal   = metric.New("bot_answers_total", "Attempts of bots to answer on this node, by outcome.", "outcome")
	answersRunning = metric.New("bot_answers_running", "Answers that bots are writing on this node.")
	firstDelta     = metric.New("bot_first_delta_seconds", "Time from a trigger to the first text or reasoning from the model.")
	toolCallsTotal = metric.New("bot_tool_calls_total", "Finished tool calls of bots, by status.", "status")
)

// outcomeInterrupted counts the attempts that left their message open for another one.
const outcomeInterrupted = "interrupted"

type stats struct {
	since              time.Time
	running            atomic.Int64
	answers, toolCalls counters
	firstDelta         times.Counter
}

// counters counts by label. The zero value is ready to use.
type counters struct {
	mu     sync.Mutex
	totals map[string]uint64
}

func (c *counters) add(label string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.totals == nil {
		c.totals = map[string]uint64{}
	}
	c.totals[label]++
}

// of returns the totals of some labels, including those that are zero.
func (c *counters) of(labels ...string) map[string]uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	totals := map[string]uint64{}
	for _, label := range labels {
		totals[label] = c.totals[label]
	}
	return totals
}

// Collect reports the metrics of bots.
func (s *Service) Collect(sink metric.Sink) {
	sink.CounterByLabel(answersTotal, s.stats.answers.of(
		room.StreamDone.String(), room.StreamCancelled.String(), room.StreamFailed.String(), room.StreamTooLong.String(), outcomeInterrupted))
	sink.Gauge(answersRunning, float64(s.stats.running.Load()))
	sink.Histogram(firstDelta, s.stats.firstDelta.Now(), s.stats.since)
	sink.CounterByLabel(toolCallsTotal, s.stats.toolCalls.of(statusDone, statusFailed, statusDenied, statusUnknown))
}
