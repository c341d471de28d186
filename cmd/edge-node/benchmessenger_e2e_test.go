//go:build e2e

package main

import (
	"runtime"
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
	// The first run leaves two communities, and the second adds a third.
	const realistic = "bench messenger --json --realistic --name two --users 40 --connected 10 --mix 2:50:2,20:50:1"
	r = lines[messenger.Result](t, run(realistic+" --populate-only --rate 0.8"))[0]
	if r.Users != 80 || r.Checked != 240 {
		t.Errorf("populated: %+v", r)
	}
	r = lines[messenger.Result](t, run(realistic+" --populated --devices 40 --rate 1.2 --duration 3s --warm-up 0s"))[0]
	if r.Users != 120 || r.Connected != 30 || r.Checked != 360 || r.FirstPush.Samples == 0 {
		t.Errorf("realistic: %+v", r)
	}
	repeated := r.Silent != nil && r.Silent.Messages == 4 && r.Silent.Push.Samples == 0
	if runtime.GOOS == "linux" && (r.Cost == nil || !repeated) {
		t.Errorf("cost %+v, without pushes %+v", r.Cost, r.Silent)
	}
	if b := lines[messenger.BroadcastResult](t, run("bench broadcast --json --devices 20"))[0]; b.Channel.Samples != 20 || b.Direct.Samples == 0 {
		t.Errorf("broadcast: %+v", b)
	}
}
