//go:build e2e

package main

import (
	"bytes"
	"encoding/base64"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/starling-im/starling/cmd/edge-node/internal/benchcmd/messenger"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
)

// TestHostsGenerateLoad drives three nodes from two load hosts, each in its own network namespace.
func TestHostsGenerateLoad(t *testing.T) {
	t.Parallel()
	n := inside(t)
	if n == nil {
		all := map[string][]int{"fra-1": {1}, "fra-2": {2}, "fra-3": {3}, "desk": {9}, "load1": {11}, "load2": {12}}
		newLAN(t, all).again("desk")
		return
	}
	allowPushes := func(string) string { return "export STARLING_HOOK_NETWORKS=10.77.0.0/24" }
	m := machines{network: n, nodes: 3, before: allowPushes}.run(t, t.TempDir())
	output(t, m.home, "", words("push setup webpush --subject mailto:ops@example.com")...)
	// The hosts have no context of their own.
	remote := "ip netns exec " + n.ns("{host}") + " env STARLING_HOME=" + t.TempDir() + " " + thisBinary(t)
	bench := func(flags string) *exec.Cmd {
		const common = "bench messenger --json --users 40 --connected 10 --devices 40 --mix 2:50:2,20:50:1 " +
			"--rate 100 --duration 500ms --warm-up 0s "
		return program(t, m.home, append(words(common+flags), "--remote", remote)...)
	}
	file := filepath.Join(t.TempDir(), "run.jsonl")
	out, err := bench("--hosts load1,load2=fra --output " + file).Output()
	if err != nil {
		t.Fatal(err)
	}
	r := lines[messenger.Result](t, string(out))[0]
	if got, want := [...]int{r.Users, r.Ack.Samples, r.Checked, len(r.Hosts)}, [...]int{80, 50, 240, 2}; got != want {
		t.Errorf("users, acks, checked counts and hosts load1re %v, want %v", got, want)
	}
	if r.Cost == nil || min(r.Delivery.Samples, r.List.Samples, r.Push.Samples) == 0 {
		t.Errorf("figures are missing: %+v", r)
	}
	checkRawResults(t, file, m.home, r)

	for flags, want := range map[string]string{
		"--hosts load1,missing":          "load host missing: the command ended without a reply",
		"--hosts load1,load2=mars":       `load host load2=mars: context "default" has no region "mars"`,
		"--hosts load1 --output " + file: "file exists",
	} {
		cmd := bench(flags)
		cmd.Stderr = nil
		if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), want) {
			t.Errorf("%s: error %v, output %q; want %q", flags, err, out, want)
		}
	}

	// This login keeps what it is sent, and prints a banner.
	script := filepath.Join(t.TempDir(), "login")
	cli.Must(os.WriteFile(script, []byte("head -n 1 >$0.input\necho Welcome\n"), 0o600))
	remote = "sh " + script + " {host}"
	cmd := bench("--hosts load1")
	cmd.Stderr = nil
	out, _ = cmd.CombinedOutput()
	input, _ := os.ReadFile(script + ".input")
	apps := keysIn(input, m.home)
	if !slices.Equal(apps, []string{"demo"}) || !bytes.Contains(out, []byte("invalid reply")) {
		t.Errorf("a host got the keys of %v, and its banner gave %q", apps, out)
	}
}

// keysIn returns the apps whose keys are in a text.
func keysIn(text []byte, homeDir string) (apps []string) {
	mesh, err := home.Load(homeDir, "default")
	cli.Must(err)
	for app, key := range mesh.Keys {
		if bytes.Contains(text, base64.StdEncoding.AppendEncode(nil, key.Secret)) {
			apps = append(apps, app)
		}
	}
	return apps
}

// checkRawResults checks that a file has each host's share of a result, and no key.
func checkRawResults(t *testing.T, file, homeDir string, r messenger.Result) {
	t.Helper()
	raw, err := os.ReadFile(file)
	cli.Must(err)
	if apps := keysIn(raw, homeDir); len(apps) > 0 {
		t.Errorf("the raw results have the keys of %v", apps)
	}
	deliveries, messages := 0, map[string]int{}
	for _, record := range lines[messenger.Record](t, string(raw)) {
		for _, h := range record.Hosts {
			messages[h.Host] += h.Response.Messages
			for _, count := range h.Response.Delays["delivery"].Counts {
				deliveries += count
			}
		}
	}
	if messages["load1"] != 25 || messages["load2=fra"] != 25 || deliveries != r.Delivery.Samples {
		t.Errorf("raw results: messages %v, and %d of %d deliveries", messages, deliveries, r.Delivery.Samples)
	}
}
