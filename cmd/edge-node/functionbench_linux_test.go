//go:build e2e

package main

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/wire"
)

// startFunctionBench starts node processes with some open apps, and returns an operator and a user of each app.
func startFunctionBench(b *testing.B, apps []string, args ...string) (*client.Client, map[string]*client.Client) {
	check := func(err error) {
		b.Helper()
		if err != nil {
			b.Fatal(err)
		}
	}
	m := startMesh(b, b.TempDir(), b.TempDir(), args...)
	tool := &cli.App{Home: m.home, Context: "default", LogLevel: "error", Stderr: io.Discard}
	mesh, err := tool.LoadContext()
	check(err)
	operator, err := tool.DialOperator(b.Context())
	check(err)
	b.Cleanup(func() { _ = operator.Close() })
	users := map[string]*client.Client{}
	for _, name := range apps {
		check(program(b, m.home, "apps", "create", name, "--open").Run())
		out, err := program(b, m.home, "apps", "keys", "create", name, name, "--json").Output()
		check(err)
		var keys []admin.KeyInfo
		check(json.Unmarshal(out, &keys))
		token := func(context.Context) (string, error) {
			return edge.Mint(edge.Key{ID: name, App: name, Secret: []byte(keys[0].Secret)}, edge.Claims{User: "alice", Expires: time.Now().Add(time.Hour)})
		}
		c, err := tool.Dial(b.Context(), mesh, cli.DialOptions{Addrs: []string{m.Nodes[0].QUIC}, Token: token, Timeout: patience})
		check(err)
		b.Cleanup(func() { _ = c.Close() })
		users[name] = c
	}
	return operator, users
}

func timeSend(b *testing.B, c *client.Client, text string) time.Duration {
	ctx, cancel := context.WithTimeout(b.Context(), patience)
	defer cancel()
	start := time.Now()
	if _, err := c.Publish(ctx, client.Message{Room: "lobby", Content: text}); err != nil {
		b.Fatal(err)
	}
	return time.Since(start)
}

func quantileMicros(all []time.Duration, q float64) float64 {
	slices.Sort(all)
	return all[int(q*float64(len(all)-1))].Seconds() * 1e6
}

// BenchmarkBeforeSend measures the time from a send to its ack on one node without fsync. Three apps
// take turns: one has no check, one a function, and one the same check as a webhook on loopback.
func BenchmarkBeforeSend(b *testing.B) {
	apps := []string{"plain", "function", "webhook"}
	operator, users := startFunctionBench(b, apps, "--regions", "fra", "--no-sync")
	deploySource(b, operator, "function", "check", `export const beforeSend = (m) => ({ action: 'rewrite', content: m.content.replaceAll('teh', 'the') })`)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var event struct{ Data struct{ Content string } }
		_ = json.NewDecoder(r.Body).Decode(&event)
		_ = json.NewEncoder(w).Encode(map[string]string{"action": "rewrite", "content": strings.ReplaceAll(event.Data.Content, "teh", "the")})
	}))
	defer server.Close()
	hook := directory.Hook{Name: "check", Kind: directory.BeforeSend, URL: server.URL, WithinMs: 2000, Secrets: [][]byte{make([]byte, 32)}}
	if _, err := admin.PutHook.Call(b.Context(), operator, admin.PutHookArgs{ID: "bench", App: "webhook", Hook: hook}); err != nil {
		b.Fatal(err)
	}
	// For 15 s after a check is added, a node makes senders repeat their first message.
	for start := time.Now(); time.Since(start) < 16*time.Second; passes(b.Context(), 20*time.Millisecond) {
		for _, app := range apps {
			timeSend(b, users[app], "warm up")
		}
	}
	text, took := strings.Repeat("teh quick fox ", 10), map[string][]time.Duration{}
	for i := 0; b.Loop(); i++ {
		for k := range apps {
			app := apps[(i+k)%len(apps)]
			took[app] = append(took[app], timeSend(b, users[app], text))
		}
	}
	b.ReportMetric(0, "ns/op")
	for _, app := range apps {
		page, err := users[app].Messages(b.Context(), "lobby", client.Range{Newest: true, Limit: 1})
		if err != nil || len(page.Events) != 1 || (page.Events[0].Content == text) != (app == "plain") {
			b.Fatalf("the last message of %s is %+v, %v", app, page.Events, err)
		}
		b.ReportMetric(quantileMicros(took[app], 0.5), app+"-p50-µs")
		b.ReportMetric(quantileMicros(took[app], 0.99), app+"-p99-µs")
	}
}

// hostileGuests never end by themselves.
var hostileGuests = map[string]string{
	"loop":     `export function onCall() { for (;;) {} }`,
	"recurse":  `const f = (n) => f(n + 1) + 1; export const onCall = () => f(0)`,
	"allocate": `export function onCall() { for (const all = []; ; ) all.push(new Array(10000).fill(all.length)) }`,
	"log":      `export function onCall() { for (;;) console.log('x'.repeat(100)) }`,
	"send":     `export async function onCall(_, ctx) { for (;;) await ctx.send('x') }`,
}

// BenchmarkHostileGuests measures one app's time from a send to its ack on three nodes, with pauses of 5 ms.
// Each iteration has 3 s without and 3 s with another app's hostile guests, each of which is called
// again 100 ms after it was stopped.
func BenchmarkHostileGuests(b *testing.B) {
	operator, users := startFunctionBench(b, []string{"victim", "hostile"})
	for name, source := range hostileGuests {
		deploySource(b, operator, "hostile", name, source)
	}
	timeSend(b, users["hostile"], "hello") // users can call functions only in rooms that exist
	terms := func() (sum uint64) {
		groups, err := cli.ListGroups(b.Context(), operator)
		if err != nil {
			b.Fatal(err)
		}
		for _, g := range groups {
			sum += g.Term
		}
		return sum
	}
	took, elections := map[string][]time.Duration{}, map[string]uint64{}
	measure := func(phase string) {
		before := terms()
		for start := time.Now(); time.Since(start) < 3*time.Second; passes(b.Context(), 5*time.Millisecond) {
			took[phase] = append(took[phase], timeSend(b, users["victim"], "hello"))
		}
		elections[phase] += terms() - before
	}
	measure("warm-up")
	var stopped atomic.Int64
	for b.Loop() {
		measure("quiet")
		ctx, cancel := context.WithCancel(b.Context())
		var callers sync.WaitGroup
		for name := range hostileGuests {
			callers.Go(func() {
				for ; ctx.Err() == nil; passes(ctx, 100*time.Millisecond) {
					_, err := admin.CallFunction.Call(b.Context(), users["hostile"], admin.CallFunctionArgs{Room: "lobby", Name: name, ID: "1"})
					if wire.Code(err) == wire.CodeRejected {
						stopped.Add(1)
					} else if err == nil || !wire.AsError(err).Retryable {
						b.Errorf("the guest %s ends with %v", name, err)
					}
				}
			})
		}
		measure("hostile")
		cancel()
		callers.Wait()
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(stopped.Load()), "guests-stopped")
	for _, phase := range []string{"quiet", "hostile"} {
		b.ReportMetric(quantileMicros(took[phase], 0.5), phase+"-p50-µs")
		b.ReportMetric(quantileMicros(took[phase], 0.99), phase+"-p99-µs")
		b.ReportMetric(float64(elections[phase]), phase+"-elections")
	}
}
