package oracle

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// record fills a recorder with what ten followers saw of so many sends to
// twenty rooms, as clients tell it: every event has strings of its own.
func record(r *Recorder, sends int) {
	const rooms, observers = 20, 10
	var names, followers []string
	for i := range max(rooms, observers) {
		names, followers = append(names, fmt.Sprint("room-", i)), append(followers, fmt.Sprint("follower-", i))
	}
	for n := range sends {
		room, seq := names[n%rooms], uint64(n/rooms+1)
		at := int64(1_000_000 * (n + 1))
		s := Send{App: "demo", Room: room, User: "user", Device: "one", N: int(seq), ID: fmt.Sprintf("user-%s-%d", room, seq), Hash: seq, Call: at, Return: at + 500, Outcome: Acked, Seq: seq}
		r.Add(s)
		for o := range observers {
			r.Add(Seen{
				Observer: followers[o], App: "demo", Room: strings.Clone(room), Seq: seq,
				User: strings.Clone(s.User), ID: strings.Clone(s.ID), Hash: s.Hash, At: at + 300 + int64(o),
			})
		}
	}
	for _, room := range names {
		for o := range observers {
			r.Add(Follow{Observer: followers[o], App: "demo", Room: room, Since: 1})
		}
		end := int64(1_000_000 * (sends + 1))
		r.Add(Read{Observer: followers[0], App: "demo", Room: room, Head: uint64(sends / rooms), Call: end, Return: end, Linearizable: true, Complete: true})
	}
	for n := range int64(200) {
		step := int64(1_000_000 * sends / 200)
		r.Add(Whole{From: n * step, Until: (n + 1) * step, Ends: 1000, Reaches: 1000})
	}
}

// manySends is enough to outgrow the processor's caches, and little enough to wait for.
const manySends = 200_000

func BenchmarkRecord(b *testing.B) {
	for b.Loop() {
		var before, after runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&before)
		r := new(Recorder)
		record(r, manySends)
		runtime.GC()
		runtime.ReadMemStats(&after)
		b.ReportMetric(float64(after.HeapAlloc-before.HeapAlloc)/(10*manySends), "B/seen")
		runtime.KeepAlive(r)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/(10*manySends), "ns/seen")
}

func BenchmarkCheck(b *testing.B) {
	r := new(Recorder)
	record(r, manySends)
	h := r.History()
	b.ReportAllocs()
	for b.Loop() {
		if found := Check(h); len(found) > 0 {
			b.Fatal(Report(found))
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/(10*manySends), "ns/seen")
}
