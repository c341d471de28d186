//go:build e2e

package main

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/wire"
)

// numberedFile is the content of a file that differs from all others, and takes no memory.
type numberedFile uint64

func (f numberedFile) ReadAt(p []byte, offset int64) (int, error) {
	if clear(p); offset < 8 {
		copy(p, binary.LittleEndian.AppendUint64(nil, uint64(f))[offset:])
	}
	return len(p), nil
}

func sendNumberedFile(b *testing.B, c *client.Client, room string, n int, size int64) client.File {
	f, err := c.Upload(b.Context(), room, "file", "", io.NewSectionReader(numberedFile(n), 0, size), nil)
	if err == nil {
		_, err = c.Publish(b.Context(), f.Message(room))
	}
	if err != nil {
		b.Error(err)
	}
	return f
}

func startFileBench(b *testing.B) (m *devMesh, data string, c *client.Client) {
	data = b.TempDir()
	m = startMesh(b, b.TempDir(), data, "--regions", "fra", "--nodes", "3", "--limits", "bench", "--log-level", "error")
	passes(b.Context(), 10*time.Second) // the feature level rises, and the leaders settle
	return m, data, m.enterRoom(b, 0, "alice", "quiet").Client
}

func (m *devMesh) fileCopies(b *testing.B, node int) int {
	return int(figure(b, m.Nodes[node].QUIC, `starling_file_copies_total{result="ok"}`))
}

// BenchmarkFilesInTransit compares the latency of sends on an idle cluster with that during uploads,
// and with that while a node that has lost its files gets them back.
func BenchmarkFilesInTransit(b *testing.B) {
	const fileMiB = 16
	for _, mib := range []int{128, 1024} {
		b.Run(fmt.Sprint(mib, "MiB"), func(b *testing.B) {
			m, data, uploader := startFileBench(b)
			sender := m.enterRoom(b, 1, "bob", "quiet").Client
			measure := func(name string, work func()) {
				var done atomic.Bool
				var took []time.Duration
				start := time.Now()
				go func() { work(); done.Store(true) }()
				for ; len(took) == 0 || !done.Load(); passes(b.Context(), 10*time.Millisecond) {
					took = append(took, timeSend(b, sender, "hello"))
				}
				b.ReportMetric(quantileMicros(took, 0.99)/1000, name+"-p99-ms")
				b.ReportMetric(time.Since(start).Seconds(), name+"-s")
			}
			awaitCopies := func(n int) {
				for m.fileCopies(b, 2) < n && !b.Failed() {
					passes(b.Context(), 3*time.Second)
				}
			}
			measure("idle", func() { passes(b.Context(), 20*time.Second) })
			measure("upload", func() {
				for n := range mib / fileMiB {
					sendNumberedFile(b, uploader, "lobby", n, fileMiB<<20)
				}
			})
			awaitCopies(mib / fileMiB)
			folder := filepath.Join(data, m.Nodes[2].ID, "files")
			cli.Must(os.Rename(folder, folder+".lost"))
			awaitObjects := func(n int) {
				for objectsIn(folder) < n {
					passes(b.Context(), time.Second)
				}
			}
			awaitObjects(1)
			measure("repair", func() { awaitObjects(objectsIn(folder + ".lost")) })
		})
	}
}

// BenchmarkSendsBesideTransfers alternates five times between sends alone, and sends beside a client
// that uploads as fast as it can. It reports the medians of the rounds.
func BenchmarkSendsBesideTransfers(b *testing.B) {
	const rounds, sends, fileMiB = 5, 500, 16
	m, _, uploader := startFileBench(b)
	sender := m.enterRoom(b, 1, "bob", "quiet").Client
	p99 := func() float64 {
		var took []time.Duration
		for ; len(took) < sends; passes(b.Context(), 10*time.Millisecond) {
			took = append(took, timeSend(b, sender, "hello"))
		}
		return quantileMicros(took, 0.99) / 1000
	}
	results, n := map[string][]float64{}, 0
	for range rounds {
		alone := p99()
		var stop atomic.Bool
		var uploaded atomic.Int64
		var uploads sync.WaitGroup
		start := time.Now()
		uploads.Go(func() {
			for ; !stop.Load() && !b.Failed(); n++ {
				sendNumberedFile(b, uploader, "lobby", n, fileMiB<<20)
				uploaded.Add(fileMiB)
			}
		})
		beside := p99()
		round := map[string]float64{"alone-p99-ms": alone, "beside-p99-ms": beside, "ratio": beside / alone, "MiB/s": float64(uploaded.Load()) / time.Since(start).Seconds()}
		stop.Store(true)
		uploads.Wait()
		passes(b.Context(), 2*time.Second) // the last copy
		b.Log(round)
		for unit, value := range round {
			results[unit] = append(results[unit], value)
		}
	}
	for unit, values := range results {
		slices.Sort(values)
		b.ReportMetric(values[rounds/2], unit)
	}
}

// BenchmarkFileAmongReferences times an upload with its message, and a deletion until the file is
// refused, on one node whose room has many references to 1,000 files. The audit must complete.
// To keep the set-up short, each message attaches one file and names 24 in its text.
func BenchmarkFileAmongReferences(b *testing.B) {
	const distinct, senders, samples = 1000, 40, 200
	m := startMesh(b, b.TempDir(), b.TempDir(), "--regions", "fra", "--nodes", "1", "--limits", "bench", "--log-level", "error")
	alice, bob := m.enterRoom(b, 0, "alice", "quiet").Client, m.enterRoom(b, 0, "bob", "quiet").Client
	publish := func(m client.Message) uint64 {
		ack, err := alice.Publish(b.Context(), m)
		cli.Must(err)
		return ack.Seq
	}
	var stored []client.File
	for n := range distinct {
		stored = append(stored, sendNumberedFile(b, alice, "lobby", n, 100))
	}
	references := distinct
	for _, n := range []int{100_000, 1_000_000} {
		for references < n {
			var sends sync.WaitGroup
			for range senders {
				some, text := stored[references%distinct:][:25], ""
				references += len(some)
				for _, f := range some[1:] {
					text += f.ID + " "
				}
				sends.Go(func() {
					publish(client.Message{Room: "lobby", Content: text, Detail: &client.Detail{Attachments: some[:1]}})
				})
			}
			sends.Wait()
		}
		passes(b.Context(), 10*time.Second)
		var status admin.FileStatusInfo
		began := time.Now()
		out, err := program(b, m.home, "files", "status", "--json").Output()
		if err != nil || json.Unmarshal(out, &status) != nil || status.Files != distinct || len(status.Unchecked) > 0 {
			b.Fatalf("the audit returned %s, %v", out, err)
		}
		b.ReportMetric(time.Since(began).Seconds(), fmt.Sprint("audit-s-at-", n))
		var uploads, deletions []time.Duration
		for i := range samples {
			start := time.Now()
			f, err := alice.Upload(b.Context(), "lobby", "file", "", io.NewSectionReader(numberedFile(n+i), 0, 100), nil)
			cli.Must(err)
			seq := publish(f.Message("lobby"))
			uploads, start = append(uploads, time.Since(start)), time.Now()
			publish(client.Message{Room: "lobby", Kind: client.KindRecall, Detail: &client.Detail{Target: seq}})
			if _, err := bob.Download(b.Context(), "lobby", f.ID, io.Discard, nil); wire.Code(err) != wire.CodeNotFound {
				b.Fatalf("the download of a deleted file returned %v", err)
			}
			deletions = append(deletions, time.Since(start))
		}
		b.ReportMetric(quantileMicros(uploads, 0.5)/1000, fmt.Sprint("upload-ms-at-", n))
		b.ReportMetric(quantileMicros(deletions, 0.5)/1000, fmt.Sprint("deletion-ms-at-", n))
	}
}

// BenchmarkFileMemory reports the highest peak memory of three nodes that store and serve one file.
func BenchmarkFileMemory(b *testing.B) {
	for _, mib := range []int64{128, 1024} {
		b.Run(fmt.Sprint(mib, "MiB"), func(b *testing.B) {
			m, _, c := startFileBench(b)
			_, err := c.Download(b.Context(), "lobby", sendNumberedFile(b, c, "lobby", 0, mib<<20).ID, io.Discard, nil)
			cli.Must(err)
			peak := 0.0
			for _, n := range m.Nodes {
				peak = max(peak, statusMiB(b, n.PID, "VmHWM"))
			}
			b.ReportMetric(peak, "peak-MiB")
		})
	}
}
