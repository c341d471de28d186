//go:build e2e

package main

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/bot/llm"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
)

var (
	benchAnswers     = flag.Int("answers", 500, "concurrent answers in BenchmarkConcurrentAnswers")
	benchConnections = flag.Int("connections", 0, "client connections in BenchmarkConcurrentAnswers; 0 = one per answer")
	benchDeltas      = flag.Int("deltas", 300, "deltas per answer in BenchmarkConcurrentAnswers")
)

const (
	benchDelta = "birds."
	benchPace  = time.Second / 30
)

// startAnswerBench starts one node process with a bot, and returns a direct client of the same model.
func startAnswerBench(b *testing.B, model *llmtest.Server) (*devMesh, *llm.Client) {
	url, transport := serveModel(b, model), new(http.Transport)
	b.Cleanup(transport.CloseIdleConnections)
	return startMesh(b, b.TempDir(), b.TempDir(), "--regions", "fra", "--ai", url), &llm.Client{BaseURL: url, HTTP: &http.Client{Transport: transport}}
}

func promptOf(text string) llm.Request {
	return llm.Request{Messages: []llm.Message{{Role: "user", Content: text}}}
}

func reportQuantile(b *testing.B, name string, q float64, direct, relayed []time.Duration) {
	ms := func(all []time.Duration) float64 {
		slices.Sort(all)
		return all[int(q*float64(len(all)-1))].Seconds() * 1000
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(ms(direct), "direct-"+name+"-ms")
	b.ReportMetric(ms(relayed), "node-"+name+"-ms")
	b.ReportMetric(ms(relayed)-ms(direct), "added-"+name+"-ms")
}

// BenchmarkFirstDelta measures the time from sending a question to reading the first delta, in turn
// directly from the model and through a node. The model answers at once, so it hides none of the node's work.
func BenchmarkFirstDelta(b *testing.B) {
	model := new(llmtest.Server)
	m, modelClient := startAnswerBench(b, model)
	alice := m.enterRoom(b, 0, "alice", "lobby")
	// measure holds the rest of the answer back until ask has seen its first delta.
	measure := func(ask func(ctx context.Context, gotText func()) error) (took time.Duration) {
		ctx, cancel := context.WithTimeout(b.Context(), patience)
		defer cancel()
		hold := make(chan struct{})
		model.Enqueue(llmtest.Reply{Text: "Starlings are birds.", Hold: hold, HoldAfter: 1})
		start := time.Now()
		if err := ask(ctx, sync.OnceFunc(func() { took = time.Since(start); close(hold) })); err != nil {
			b.Fatal(err)
		}
		return took
	}
	var direct, relayed []time.Duration
	for b.Loop() {
		direct = append(direct, measure(func(ctx context.Context, gotText func()) error {
			_, err := modelClient.Chat(ctx, promptOf("What are starlings?"), func(string, string) error { gotText(); return nil })
			return err
		}))
		relayed = append(relayed, measure(func(ctx context.Context, gotText func()) error {
			return alice.watchAnswer(ctx, "What are starlings?", func(string) { gotText() })
		}))
	}
	reportQuantile(b, "p50", 0.5, direct, relayed)
	reportQuantile(b, "p99", 0.99, direct, relayed)
}

// watchAnswer asks the assistant and passes each new piece of the answer to added.
func (u chatUser) watchAnswer(ctx context.Context, question string, added func(string)) error {
	seq, err := u.ask(ctx, question)
	if err != nil {
		return err
	}
	last, err := u.read(ctx, seq, func(update client.StreamUpdate) bool {
		if update.Added != "" {
			added(update.Added)
		}
		return false
	})
	if err == nil && (last.State != client.StreamDone || last.Attempt != 0) {
		return fmt.Errorf("the answer ended as %+v", last)
	}
	return err
}

// answerRound is one set of concurrent answers. The model starts them once it has all requests.
type answerRound struct {
	ctx      context.Context
	requests atomic.Int64
	all      chan struct{}
	start    time.Time
	sent     [][]atomic.Int64 // by answer and delta: nanoseconds after start
}

func (r *answerRound) reply(request llmtest.Request) llmtest.Reply {
	words := strings.Fields(request.Last())
	i, err := strconv.Atoi(words[len(words)-1])
	if err != nil {
		return llmtest.Reply{Status: http.StatusBadRequest}
	}
	if int(r.requests.Add(1)) == len(r.sent) {
		close(r.all)
	}
	select {
	case <-r.all:
	case <-r.ctx.Done():
	}
	return llmtest.Reply{
		Deltas: slices.Repeat([]string{benchDelta}, *benchDeltas), Pace: benchPace,
		Delay:   benchPace * time.Duration(i) / time.Duration(len(r.sent)), // spread evenly
		OnDelta: func(delta int) { r.sent[i][delta].Store(int64(time.Since(r.start))) },
	}
}

// runAnswerRound returns how long each delta took from the model to its reader.
func runAnswerRound(b *testing.B, current *atomic.Pointer[answerRound], ask func(ctx context.Context, i int, added func(string)) error) []time.Duration {
	ctx, cancel := context.WithTimeout(b.Context(), patience+benchPace*time.Duration(*benchDeltas))
	defer cancel()
	r := &answerRound{ctx: ctx, all: make(chan struct{}), start: time.Now()}
	for range *benchAnswers {
		r.sent = append(r.sent, make([]atomic.Int64, *benchDeltas))
	}
	current.Store(r)
	delays, errs := make([][]time.Duration, *benchAnswers), make([]error, *benchAnswers)
	var readers sync.WaitGroup
	for i := range delays {
		readers.Go(func() {
			size := 0
			errs[i] = ask(ctx, i, func(text string) {
				for size += len(text); len(delays[i]) < min(size/len(benchDelta), *benchDeltas); {
					delays[i] = append(delays[i], time.Since(r.start)-time.Duration(r.sent[i][len(delays[i])].Load()))
				}
			})
		})
	}
	readers.Wait()
	for i, err := range errs {
		if err != nil || len(delays[i]) != *benchDeltas {
			b.Fatalf("answer %d has %d deltas, and the model got %d requests: %v", i, len(delays[i]), r.requests.Load(), err)
		}
	}
	return slices.Concat(delays...)
}

// BenchmarkConcurrentAnswers streams -answers answers of 30 deltas/s, in turn directly from the model
// and through one node, each in its own room. It reports the delay of
// the deltas, and how far the node's peak resident memory exceeds that of the node with idle
// clients (added-MiB) and without clients (with-clients-MiB). The model and the readers run in this
// process; their processor time and the node's show whether the machine was saturated.
func BenchmarkConcurrentAnswers(b *testing.B) {
	var round atomic.Pointer[answerRound]
	m, modelClient := startAnswerBench(b, &llmtest.Server{Script: func(r llmtest.Request) llmtest.Reply { return round.Load().reply(r) }})
	empty := statusMiB(b, m.Nodes[0].PID, "VmRSS")
	var users []chatUser
	for i := range *benchAnswers {
		if *benchConnections <= 0 || i < *benchConnections {
			users = append(users, m.enterRoom(b, 0, fmt.Sprint("user-", i), fmt.Sprint("room-", i)))
			continue
		}
		shared := users[i%*benchConnections]
		follow, err := shared.Follow(b.Context(), fmt.Sprint("room-", i), 0)
		if err != nil {
			b.Fatal(err)
		}
		users = append(users, chatUser{shared.Client, follow})
	}
	idle := statusMiB(b, m.Nodes[0].PID, "VmRSS")
	var direct, relayed []time.Duration
	var nodeCPU, ownCPU float64
	for b.Loop() {
		direct = append(direct, runAnswerRound(b, &round, func(ctx context.Context, i int, added func(string)) error {
			_, err := modelClient.Chat(ctx, promptOf(fmt.Sprint("question ", i)), func(text, _ string) error { added(text); return nil })
			return err
		})...)
		nodeCPU, ownCPU = nodeCPU-processCPU(b, m.Nodes[0].PID), ownCPU-processCPU(b, os.Getpid())
		relayed = append(relayed, runAnswerRound(b, &round, func(ctx context.Context, i int, added func(string)) error {
			return users[i].watchAnswer(ctx, fmt.Sprint("question ", i), added)
		})...)
		nodeCPU, ownCPU = nodeCPU+processCPU(b, m.Nodes[0].PID), ownCPU+processCPU(b, os.Getpid())
	}
	reportQuantile(b, "p50", 0.5, direct, relayed)
	reportQuantile(b, "p99", 0.99, direct, relayed)
	peak := statusMiB(b, m.Nodes[0].PID, "VmHWM")
	b.ReportMetric(peak-idle, "added-MiB")
	b.ReportMetric(peak-empty, "with-clients-MiB")
	b.ReportMetric(nodeCPU*1e6/float64(len(relayed)), "node-cpu-µs/delta")
	b.ReportMetric(ownCPU*1e6/float64(len(relayed)), "bench-cpu-µs/delta")
}

// processCPU returns the processor time that a process has used, in seconds.
func processCPU(b *testing.B, pid int) float64 {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		b.Fatal(err)
	}
	var user, system float64 // in ticks of 10 ms
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	if _, err := fmt.Sscan(fields[11]+" "+fields[12], &user, &system); err != nil {
		b.Fatal(err)
	}
	return (user + system) / 100
}

// statusMiB reads a memory figure of a process.
func statusMiB(b *testing.B, pid int, field string) float64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		b.Fatal(err)
	}
	var kib float64
	_, value, _ := strings.Cut(string(status), field+":")
	if _, err := fmt.Sscan(value, &kib); err != nil {
		b.Fatalf("%s: %v", field, err)
	}
	return kib / 1024
}
