package sandbox

import (
	"cmp"
	"sync/atomic"

	"github.com/starling-im/starling/internal/metric"
)

var (
	callsMetric     = metric.New("sandbox_calls_total", "Calls of functions on this node, by outcome.", "outcome")
	stepsMetric     = metric.New("sandbox_steps_total", "Steps that functions computed.")
	startsMetric    = metric.New("sandbox_instance_starts_total", "Instances started, each of which delays a call.")
	waitingMetric   = metric.New("sandbox_waiting_calls", "Calls that wait because their app has too many running.")
	instancesMetric = metric.New("sandbox_instances", "Instances of functions in the worker.")
	modulesMetric   = metric.New("sandbox_modules", "Modules loaded in the worker.")
	memoryMetric    = metric.New("sandbox_memory_bytes", "Memory reserved for instances and modules.")
	upMetric        = metric.New("sandbox_worker_up", "1 while the function worker runs. It starts on first use.")
	failuresMetric  = metric.New("sandbox_worker_failures_total", "Times that the function worker stopped or failed to start.")
)

// outcomeIndex numbers the kinds of errors, and success.
var outcomeIndex = map[ErrorKind]int{
	"": 0, Invalid: 1, Exception: 2, OutOfSteps: 3, OutOfMemory: 4, StackOverflow: 5, TooMuchOutput: 6, Timeout: 7, Busy: 8, Unavailable: 9,
}

type counters struct {
	calls                   [10]atomic.Uint64 // by outcomeIndex
	steps, starts, failures atomic.Uint64
}

// Collect reports the pool's metrics.
func (p *Pool) Collect(sink metric.Sink) {
	for kind, i := range outcomeIndex {
		sink.Counter(callsMetric, p.counters.calls[i].Load(), cmp.Or(string(kind), "ok"))
	}
	sink.Counter(stepsMetric, p.counters.steps.Load())
	sink.Counter(startsMetric, p.counters.starts.Load())
	sink.Counter(failuresMetric, p.counters.failures.Load())
	sink.Gauge(waitingMetric, float64(p.calls.waiting()+p.checks.waiting()))
	s := p.current()
	var stats cacheStats
	if s != nil {
		stats = s.cacheStats()
	}
	sink.Bool(upMetric, s != nil)
	sink.Gauge(instancesMetric, float64(stats.instances))
	sink.Gauge(modulesMetric, float64(stats.programs))
	sink.Gauge(memoryMetric, float64(stats.bytes))
}

// current returns the running worker's session, or nil.
func (p *Pool) current() *session {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.session
}
