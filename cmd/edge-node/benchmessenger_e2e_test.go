//go:build e2e

package main

import (
	"testing"

	"github.com/starling-im/starling/cmd/edge-node/internal/benchcmd/messenger"
)

func TestBenchMessenger(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	startMesh(t, home, t.TempDir(), "--regions", "fra", "--no-sync")
	run := func(args string) string { return output(t, home, "", words(args)...) }
	run("push setup webpush --subject mailto:ops@example.com")
	const bench = "bench messenger --json --name one --users 40 --connected 10 --mix 2:50:2,20:50:1"
	run(bench + " --populate-only")
	r := lines[messenger.Result](t, run(bench+" --populated --devices 40 --rate 100 --duration 500ms --warm-up 0s --reconnect"))[0]
	if r.Messages != 50 || r.Checked != 120 || r.Marks == 0 || r.ReconnectSeconds == 0 || min(r.Delivery.Samples, r.List.Samples, r.Push.Samples) == 0 {
		t.Errorf("messenger: %+v", r)
	}
	if b := lines[messenger.BroadcastResult](t, run("bench broadcast --json --devices 20"))[0]; b.Channel.Samples != 20 || b.Direct.Samples == 0 {
		t.Errorf("broadcast: %+v", b)
	}
}
