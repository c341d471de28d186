//go:build e2e

package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/feature/search/searchtest"
)

// searchBench is one node process that holds recorded chat.
type searchBench struct {
	*testing.B
	addr    string
	dial    func(edge.Claims) *client.Client
	queries []searchtest.Query
}

// startSearchBench loads the records that STARLING_CHAT names into open rooms.
// If rooms is not 0, alice sends the messages to that many group rooms, which her inbox lists.
func startSearchBench(b *testing.B, rooms int) *searchBench {
	check := func(err error) {
		if err != nil {
			b.Helper()
			b.Fatal(err)
		}
	}
	m := startMesh(b, b.TempDir(), b.TempDir(), "--regions", "fra")
	tool := &cli.App{Home: m.home, Context: "default", LogLevel: "error", Stderr: io.Discard}
	mesh, err := tool.LoadContext()
	check(err)
	records := searchtest.Records(b, cmp.Or(os.Getenv("STARLING_CHAT"), "../../room/testdata/ubuntu.jsonl"))
	s := &searchBench{B: b, addr: m.Nodes[0].QUIC, queries: searchtest.Queries(records, 40), dial: func(claims edge.Claims) *client.Client {
		token, err := cli.TokenSource(mesh, cli.DevApp, claims)
		check(err)
		c, err := tool.Dial(b.Context(), mesh, cli.DialOptions{Addrs: []string{m.Nodes[0].QUIC}, Token: token, InFlight: 2048, Timeout: patience})
		check(err)
		b.Cleanup(func() { _ = c.Close() })
		return c
	}}
	backend := s.dial(edge.Claims{User: cli.ServerUser, ActAs: "*"})
	var sends sync.WaitGroup
	var failed atomic.Int64
	send := func(m client.Message) {
		sends.Add(1)
		backend.Send(b.Context(), m, func(_ client.Ack, err error) {
			if err != nil {
				failed.Add(1)
			}
			sends.Done()
		})
	}
	kinds := map[string]client.Kind{"action": client.KindAction, "join": client.KindJoin, "leave": client.KindLeave}
	for i := range rooms {
		send(client.Message{Room: fmt.Sprint("room-", i), ActAs: "alice", Kind: client.KindCreate, Access: client.AccessGroup})
	}
	sends.Wait()
	for i, r := range records {
		if rooms > 0 {
			if r.Kind == "join" || r.Kind == "leave" {
				continue
			}
			r.From, r.Room = "alice", fmt.Sprint("room-", i/10%rooms) // so that all histories overlap in time
		}
		send(client.Message{Room: r.Room, ActAs: r.From, Kind: kinds[r.Kind], Content: r.Text})
	}
	if sends.Wait(); failed.Load() > 0 {
		b.Fatalf("%d of %d sends failed", failed.Load(), len(records))
	}
	s.awaitInbox(backend, rooms)
	passes(b.Context(), 3*time.Second) // compactions and inbox updates end
	return s
}

// awaitInbox waits until alice's inbox lists all rooms.
func (s *searchBench) awaitInbox(c *client.Client, rooms int) {
	listed := map[string]bool{}
	for after, start := uint64(0), time.Now(); len(listed) < rooms; passes(s.Context(), 50*time.Millisecond) {
		page, err := c.Messages(s.Context(), "inbox/alice", client.Range{After: after})
		if err != nil || time.Since(start) > 30*time.Second {
			s.Fatalf("the inbox lists %d of %d rooms: %v", len(listed), rooms, err)
		}
		for _, e := range page.Events {
			listed[e.Detail.Conversation.Room], after = true, e.Seq
		}
	}
}

func (s *searchBench) search(ctx context.Context, c *client.Client, query string) (hits int, took time.Duration) {
	start := time.Now()
	result, err := c.Search(ctx, client.Search{Query: query})
	if err != nil && ctx.Err() == nil || len(result.Unreachable) > 0 || result.RoomsLimited {
		s.Errorf("%s: %+v, %v", query, result.Unreachable, err)
	}
	return len(result.Hits), time.Since(start)
}

// latency measures a first search, and then 40 queries of each kind, for 20 hits.
func (s *searchBench) latency(alice *client.Client) {
	_, cold := s.search(s.Context(), alice, "qzxqzx")
	took := map[string][]time.Duration{}
	for _, q := range s.queries {
		hits, t := s.search(s.Context(), alice, q.Text)
		if hits == 0 && slices.Contains([]string{"word", "two", "phrase"}, q.Kind) {
			s.Logf("%s finds nothing", q.Text) // only if a letter outside ASCII continues the word
		}
		took[q.Kind], took["warm"] = append(took[q.Kind], t), append(took["warm"], t)
	}
	s.ReportMetric(0, "ns/op")
	s.ReportMetric(cold.Seconds(), "cold-s")
	s.ReportMetric(quantileMicros(took["warm"], 0.5)/1e3, "warm-p50-ms")
	for kind, times := range took {
		s.ReportMetric(quantileMicros(times, 0.95)/1e3, kind+"-p95-ms")
	}
}

// sends measures the time from a send to its ack, with pauses of 2 ms. Ten times it has one second
// without searches, and then one in which a user searches without a pause.
func (s *searchBench) sends(alice *client.Client) {
	bob, took := s.dial(edge.Claims{User: "bob"}), map[string][]time.Duration{}
	measure := func(phase string) {
		for start := time.Now(); time.Since(start) < time.Second; passes(s.Context(), 2*time.Millisecond) {
			took[phase] = append(took[phase], timeSend(s.B, bob, "hello"))
		}
	}
	measure("warm-up")
	searches := 0
	for range 10 {
		measure("quiet")
		ctx, cancel := context.WithCancel(s.Context())
		var searcher sync.WaitGroup
		searcher.Go(func() {
			for ; ctx.Err() == nil; searches++ {
				s.search(ctx, alice, s.queries[searches%len(s.queries)].Text)
			}
		})
		measure("searching")
		cancel()
		searcher.Wait()
	}
	s.ReportMetric(float64(searches)/10, "searches/s")
	for _, phase := range []string{"quiet", "searching"} {
		s.ReportMetric(quantileMicros(took[phase], 0.5), "send-"+phase+"-p50-µs")
		s.ReportMetric(quantileMicros(took[phase], 0.99), "send-"+phase+"-p99-µs")
	}
}

// BenchmarkSearch measures searches of a user who is in all rooms of recorded chat, and sends beside them. Use -benchtime 1x.
func BenchmarkSearch(b *testing.B) {
	s := startSearchBench(b, 0)
	alice := s.dial(edge.Claims{User: "alice"})
	s.latency(alice)
	s.sends(alice)
}

// BenchmarkSearchThousandRooms measures the same searches with the messages spread over 1,000 rooms. Use -benchtime 1x.
func BenchmarkSearchThousandRooms(b *testing.B) {
	s := startSearchBench(b, 1000)
	s.latency(s.dial(edge.Claims{User: "alice"}))
}
