package sandbox

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// rewriteCall is a typical check before a send. Each number gives other code.
func rewriteCall(number int) Call {
	code := fmt.Appendf(nil, `export function beforeSend(m) { return {action: 'rewrite', content: m.content.replaceAll('teh', 'the')} } // %d`, number)
	return Call{
		App: "a", Function: fmt.Sprint(number), Module: module(JavaScript, code), Export: "beforeSend", Steps: BeforeSendSteps,
		Input:   []byte(`{"room":"general","user":"alice","type":"text","content":"teh quick brown fox jumps over teh lazy dog, and then it does so once more for luck"}`),
		Context: []byte(`{"app":"a","function":"f","room":"general","user":"alice"}`),
	}
}

const rewritten = `{"action":"rewrite","content":"the quick brown fox jumps over the lazy dog, and then it does so once more for luck"}`

// warmPool returns a pool whose child process has loaded the engine.
func warmPool(b *testing.B) *Pool {
	p := start(b, New(childConfig(b)))
	mustCall(b, p, rewriteCall(0), rewritten)
	return p
}

// processorTime returns the processor time of this process and the worker, or 0 without Linux's /proc.
func processorTime(p *Pool) (total time.Duration) {
	for _, pid := range []int{os.Getpid(), p.current().pid} {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
		for _, thread := range threads {
			var nanoseconds int64
			stat, _ := os.ReadFile(thread)
			_, _ = fmt.Sscan(string(stat), &nanoseconds)
			total += time.Duration(nanoseconds)
		}
	}
	return total
}

func measure(b *testing.B, p *Pool, next func() Call) {
	var times []time.Duration
	var steps uint64
	before := processorTime(p)
	for b.Loop() {
		c := next()
		begin := time.Now()
		steps = mustCall(b, p, c, rewritten).Steps
		times = append(times, time.Since(begin))
	}
	slices.Sort(times)
	b.ReportMetric(float64((processorTime(p)-before).Microseconds())/float64(b.N), "cpu-µs/op")
	b.ReportMetric(float64(times[len(times)/2].Microseconds()), "p50-µs")
	b.ReportMetric(float64(times[len(times)*99/100].Microseconds()), "p99-µs")
	b.ReportMetric(float64(steps), "steps")
}

func BenchmarkWarmCall(b *testing.B) {
	c := rewriteCall(0)
	measure(b, warmPool(b), func() Call { return c })
}

// BenchmarkColdCall loads new code and starts an instance for each call.
func BenchmarkColdCall(b *testing.B) {
	n := 0
	measure(b, warmPool(b), func() Call { n++; return rewriteCall(n) })
}

// BenchmarkCallBesideEndlessGuests is BenchmarkWarmCall while another app runs eight endless loops.
// Its processor time includes theirs.
func BenchmarkCallBesideEndlessGuests(b *testing.B) {
	p := warmPool(b)
	ctx, cancel := context.WithCancel(b.Context())
	var loops sync.WaitGroup
	defer loops.Wait()
	defer cancel()
	for range 8 {
		loops.Go(func() {
			for ctx.Err() == nil {
				_, _ = p.Call(ctx, Call{App: "b", Module: script(`for (;;);`), Export: "onCall"})
			}
		})
	}
	c := rewriteCall(0)
	measure(b, p, func() Call { return c })
}

// BenchmarkWarmFunctions reports the worker's peak resident memory with 200 functions, on Linux.
func BenchmarkWarmFunctions(b *testing.B) {
	const functions = 200
	p := warmPool(b)
	for b.Loop() {
		for i := range functions {
			mustCall(b, p, rewriteCall(i), rewritten)
		}
	}
	if starts := p.counters.starts.Load(); starts != functions {
		b.Errorf("%d instances were started, so they did not all stay warm", starts)
	}
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.current().pid))
	_, line, _ := strings.Cut(string(status), "VmHWM:")
	var kibibytes float64
	_, _ = fmt.Sscan(line, &kibibytes)
	b.ReportMetric(kibibytes/1024, "worker-MiB")
}
