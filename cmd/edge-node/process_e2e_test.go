//go:build e2e

package main

import (
	"bytes"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/starling-im/starling/cmd/edge-node/internal/benchcmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// TestAllKilled kills every process in the middle of a replay and starts the
// mesh again on its data, at other ports: what was acked is there, and the
// same run completes.
func TestAllKilled(t *testing.T) {
	if runtime.GOOS != "linux" {
		return // elsewhere children outlive a killed dev
	}
	t.Parallel()
	home, data := t.TempDir(), t.TempDir()
	acks := filepath.Join(t.TempDir(), "acks.jsonl")
	m := startMesh(t, home, data)
	args := []string{"replay", sample, "--run", "r", "--acks", acks, "--json", "--window", "8"}
	first := program(t, home, append(args, "--rate", "100")...)
	if err := first.Start(); err != nil {
		t.Fatal(err)
	}
	waitFor(t, "some acks", func() bool { b, _ := os.ReadFile(acks); return bytes.Count(b, []byte("\n")) > 50 })
	m.kill()
	_ = first.Process.Kill()
	_ = first.Wait()

	m = startMesh(t, home, data)
	n := checkAcks(t, home, acks)
	s := lines[benchcmd.Summary](t, output(t, home, "", args...))[0]
	if s.Acked != 300 || s.Events != 300 || s.Before < n || len(s.Anomalies()) > 0 {
		t.Errorf("after %d acks the same run: %+v", n, s)
	}
	checkAcks(t, home, acks)
	second := program(t, home, "dev", "--data", data, "--context", "second")
	var says bytes.Buffer
	second.Stderr = &says
	if err := second.Run(); err == nil || !strings.Contains(says.String(), "in use by another edge-node") {
		t.Errorf("a second dev on the same data: %v, %s", err, says.String())
	}
	m.stop(t)
}

// checkAcks looks each acked message up in the export and returns how many
// there were.
func checkAcks(t *testing.T, home, path string) int {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	at := make(map[string][]uint64)
	for _, e := range lines[cli.ExportedEvent](t, output(t, home, "", "export", "#ubuntu", "--json")) {
		at[e.ID] = append(at[e.ID], e.Seq)
	}
	acks := lines[cli.ExportedEvent](t, string(b))
	for _, a := range acks {
		if !slices.Equal(at[a.ID], []uint64{a.Seq}) {
			t.Errorf("%s was acked with seq %d and is at %d", a.ID, a.Seq, at[a.ID])
		}
	}
	return len(acks)
}
