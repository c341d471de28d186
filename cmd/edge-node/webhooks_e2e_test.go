//go:build e2e

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/nodecmd"
)

// backend is one in a process of its own, which starts again whenever it was killed.
type backend struct {
	t          *testing.T
	addr, file string
}

// run returns after ctx has ended, with the number of times that the backend was killed.
func (b *backend) run(ctx context.Context) (kills int) {
	for {
		cmd := exec.CommandContext(ctx, os.Args[0])
		cmd.Env = append(os.Environ(), asBackend+"="+b.addr, asBackend+"_FILE="+b.file)
		_ = cmd.Run()
		if ctx.Err() != nil {
			return kills
		}
		kills++
	}
}

// told returns the events of a room by their seqs, as often as they came. It fails the test
// where one came before the one in front of it, or is not signed.
func (b *backend) told(secret, room string) [][]string {
	b.t.Helper()
	text, err := os.ReadFile(b.file)
	if err != nil {
		return nil
	}
	verifier, err := standardwebhooks.NewWebhook(secret)
	if err != nil {
		b.t.Fatal(err)
	}
	events := [][]string{nil}
	for _, d := range lines[delivery](b.t, string(text[:bytes.LastIndexByte(text, '\n')+1])) {
		if err := verifier.Verify([]byte(d.Body), d.Header); err != nil {
			b.t.Fatalf("%v of %s", err, d.Body)
		}
		var e struct {
			Data struct {
				Room string
				Seq  int
			}
		}
		if err := json.Unmarshal([]byte(d.Body), &e); err != nil || e.Data.Seq > len(events) {
			b.t.Fatalf("behind %d comes %s: %v", len(events)-1, d.Body, err)
		}
		if e.Data.Room != room {
			continue
		}
		if e.Data.Seq == len(events) {
			events = append(events, nil)
		}
		events[e.Data.Seq] = append(events[e.Data.Seq], d.Body)
	}
	return events[1:]
}

// A backend that fails often and is killed again and again hears of each message, in order,
// while nodes are killed too. A replay brings the same again, byte by byte.
func TestWebhooks(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	m := startMesh(t, home, t.TempDir())
	free, err := nodecmd.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	b := &backend{t: t, addr: free.Addr(), file: filepath.Join(t.TempDir(), "told.jsonl")}
	free.Close()
	ctx, stop := context.WithCancel(t.Context())
	kills := make(chan int, 1)
	go func() { kills <- b.run(ctx) }()
	defer func() {
		stop()
		t.Logf("the backend was killed %d times", <-kills)
	}()
	secret := strings.TrimSpace(output(t, home, "", "webhooks", "put", cli.DevApp, "crm", fmt.Sprintf("http://%s/in", b.addr)))

	replayWithKill(t, m)
	// Each restart of the backend lengthens the node's backoff, and takes seconds on a busy
	// machine. The deadline therefore applies to progress, not to all deliveries together.
	waitForAll := func(what string, count func() int) {
		t.Helper()
		for want := 50; want <= 300; want += 50 {
			waitFor(t, fmt.Sprintf("%s of %d events", what, want), func() bool { return count() >= want })
		}
	}
	waitForAll("delivery", func() int { return len(b.told(secret, "#ubuntu")) })

	before := b.told(secret, "#ubuntu")
	if said := output(t, home, "", "webhooks", "replay", cli.DevApp, "crm", "--room", "#ubuntu", "--from", "1"); said != "rooms scheduled for redelivery: 1\n" {
		t.Errorf("replay says %q", said)
	}
	again := func() (n int) {
		for i, copies := range b.told(secret, "#ubuntu") {
			if len(copies) > len(before[i]) {
				n++
			}
			for _, c := range copies {
				if c != copies[0] {
					t.Fatalf("an event was\n%s, and is\n%s", copies[0], c)
				}
			}
		}
		return n
	}
	waitForAll("redelivery", again)
	m.stop(t)
}
