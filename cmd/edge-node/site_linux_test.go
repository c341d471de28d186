//go:build e2e

package main

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling"
)

// TestFault09SiteCutOff has a site of two boxes whose way to the rest is cut. Its own room goes on;
// 1,000 lines for a room elsewhere wait on one of the boxes, which is killed and started again,
// and are in that room after the cut, once and in order. With STARLING_LONG they are 10,000, and the
// cut lasts a minute.
func TestFault09SiteCutOff(t *testing.T) {
	t.Parallel()
	n := newLAN(t, map[string][]int{"core": {1}, "box1": {11}, "box2": {12}})
	n.found("core", "ward")
	first := n.joins("box1", "ward-1", 11, "ward", "--limits", starling.Bench)
	n.joins("box2", "ward-2", 12, "ward", "--limits", starling.Bench)
	waitFor(t, "the ward's rooms in the ward", func() bool { return n.settled("ward-1", "ward") && len(n.members("ward-2")) == 3 })
	alice, bob := n.chat("ward-1", "alice", "~ward/tea"), n.chat("ward-2", "bob", "~ward/tea")
	far := n.chat("ward-1", "far", "~fra/hall")
	script := n.on("box1", program(t, n.home, "chat", "~fra/hall", "--as", "nurse", "--ack", "accepted", "--data", n.data("ward-1")))
	said := &strings.Builder{}
	script.Stderr = said
	in, err := script.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := script.Start(); err != nil {
		t.Fatal(err)
	}
	fmt.Fprintln(in, "before the cut")
	far.hears("before the cut", 15*time.Second)

	began := time.Now()
	n.ip("sw", "link", "set", "core", "down")
	all := siteLines()
	for i := range all {
		fmt.Fprintln(in, "line", i)
	}
	_ = in.Close()
	if err := script.Wait(); err != nil || !strings.Contains(said.String(), fmt.Sprint(all, " lines are queued on the node")) {
		t.Errorf("the script ends with %v, and says %q", err, said)
	}
	t.Logf("%d lines are safe %v after the cut", all, time.Since(began))
	at := time.Now()
	alice.say("the line is down")
	bob.hears("the line is down", 15*time.Second)
	t.Logf("in the ward a line is heard after %v", time.Since(at))

	kept := func() int {
		sum := 0
		for _, all := range lines[[]starling.PendingInfo](t, n.ask("ward-2", "pending", "--json")) {
			for _, p := range all {
				sum += p.Sends
			}
		}
		return sum
	}
	if err := first.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = first.Wait()
	n.node("box1", "ward-1", "--limits", starling.Bench)
	waitFor(t, "what is pending", func() bool { return kept() == all })
	if os.Getenv("STARLING_LONG") != "" {
		time.Sleep(time.Until(began.Add(time.Minute)))
	}
	n.ip("sw", "link", "set", "core", "up")
	healed := time.Now()
	waitFor(t, "an end of what was pending", func() bool { return kept() == 0 && n.ask("ward-2", "pending", "--json") == "[]\n" })
	t.Logf("all are committed %v after the end of a cut of %v", time.Since(healed), healed.Sub(began))
	n.counts("~fra/hall", all)
}

// siteLines is how many lines wait.
func siteLines() int {
	if os.Getenv("STARLING_LONG") != "" {
		return 10_000
	}
	return 1000
}

// counts reads a room, in which are to be so many lines of a script in their order.
func (n *lan) counts(room string, all int) {
	n.t.Helper()
	next := 0
	for line := range strings.Lines(n.ask("fra-1", "export", room, "--json")) {
		if text := fmt.Sprintf(`"text":"line %d"`, next); strings.Contains(line, text) {
			next++
		} else if strings.Contains(line, `"text":"line `) {
			n.t.Fatalf("%q is where line %d belongs", line, next)
		}
	}
	if next != all {
		n.t.Errorf("the room has %d of %d lines", next, all)
	}
}
