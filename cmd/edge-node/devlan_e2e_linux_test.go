//go:build e2e

package main

import (
	"bufio"
	"encoding/json"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/devcmd"
)

// Others in the network of a laptop find the doors of its mesh, at the address that it speaks to the world with.
func TestLAN(t *testing.T) {
	t.Parallel()
	n := newLAN(t, map[string][]int{"laptop": {1, 2}, "phone": {3}})
	n.ip("laptop", "route", "add", "default", "via", "10.77.0.3", "src", "10.77.0.2")
	dev := n.on("laptop", program(t, n.home, "dev", "--json", "--lan", "--regions", "fra,iad"))
	out, err := dev.StdoutPipe()
	cli.Must(err)
	cli.Must(dev.Start())
	line, err := bufio.NewReader(out).ReadBytes('\n')
	var says devcmd.ReadyInfo
	if err != nil || json.Unmarshal(line, &says) != nil || len(says.LAN) != 2 || !strings.HasPrefix(says.LAN[0], "http://10.77.0.2:") || !strings.HasPrefix(says.LAN[1], "http://10.77.0.1:") {
		t.Fatalf("dev says %s, %v", line, err)
	}
	page, _, _ := strings.Cut(says.LAN[0], "?")
	doors, err := n.on("phone", exec.Command("curl", "--silent", "--show-error", page+devcmd.ServersPath[1:])).CombinedOutput()
	var all []devcmd.Endpoint
	if err != nil || json.Unmarshal(doors, &all) != nil || len(all) != 2 || all[0].Door+"/" != page {
		t.Fatalf("of %s a phone hears %s, %v", page, doors, err)
	}
	for _, d := range all {
		if text, err := n.on("phone", exec.Command("curl", "--silent", "--show-error", d.Door)).CombinedOutput(); err != nil || !strings.Contains(string(text), `id="page"`) {
			t.Errorf("at %s a phone finds %s, %v", d.Door, text, err)
		}
	}
	cli.Must(dev.Process.Signal(os.Interrupt))
	cli.Must(dev.Wait())
}

// Who is in no network hears that at once.
func TestNoLAN(t *testing.T) {
	t.Parallel()
	n := newLAN(t, map[string][]int{"alone": {}})
	cmd := n.on("alone", program(t, n.home, "dev", "--lan"))
	cmd.Stderr = nil
	if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), "this machine has no reachable IPv4 address") {
		t.Errorf("%v: %s", err, out)
	}
}
