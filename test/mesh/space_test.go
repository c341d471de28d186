package mesh_test

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/wire"
)

// leaveSpace sets the level of some disks, or frees them with "", and waits until all nodes know.
func (w *world) leaveSpace(level string, nodes ...string) {
	for _, id := range nodes {
		if w.disks[id].Heal(); level != "" {
			ok(w.t, w.disks[id].Inflict(shortages[level]))
		}
	}
	time.Sleep(10 * time.Second)
}

func (w *world) expectNoSpace(c *client.Client) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), 5*time.Second)
	defer cancel()
	if _, err := c.Publish(ctx, client.Message{Room: "lobby", Content: "refused"}); err == nil || !strings.Contains(err.Error(), "out of disk space") {
		w.t.Errorf("a send to full disks: %v", err)
	}
}

func TestFullDisksRefuseFilesAndThenMessages(t *testing.T) {
	inDoctorWorld(t, func(w *world) {
		t, ids := w.t, []string{"fra-1", "fra-2", "fra-3"}
		w.startAll()
		alice := w.dial("alice", 0)
		defer alice.Close()
		file, _ := w.sendLabeled(alice, "lobby", "early")

		w.leaveSpace("no-files", ids[1:]...) // the node of the client has space
		_, err := alice.Upload(t.Context(), "lobby", "late", "", bytes.NewReader(labeled("late")), nil)
		if wire.Code(err) != wire.CodeTooMany || len(w.holdersOf("late")) > 0 {
			t.Errorf("an upload to short disks: %v", err)
		}
		seq := say(t, alice, client.Message{Room: "lobby", Content: "still fits"})
		found := w.awaitFindings("fra-1", 0, "critical disk_full: node fra-2", "critical disk_full: node fra-3")
		w.expectText(found[0], "refuses new files")

		w.leaveSpace("full", ids[1:]...)
		w.expectNoSpace(alice)
		settled := make(chan error, 1)
		say(t, alice, client.Message{Room: "kitchen", Content: "waits", Level: client.LevelAccepted, Settled: func(_ client.Ack, err error) { settled <- err }})

		w.leaveSpace("critical", ids...)
		w.expectNoSpace(alice)
		w.expectFile(alice, "lobby", file)
		say(t, alice, client.Message{Room: "lobby", Kind: client.KindRecall, Detail: &client.Detail{Target: seq}})
		short := directory.AppSettings{App: "demo", Settings: directory.Settings{KeepS: 60}}
		ok(t, w.first().Change(t.Context(), "short", directory.Change{SetApp: short}))
		time.Sleep(time.Minute)
		page, err := alice.Messages(t.Context(), "lobby", client.Range{}, client.Linearizable())
		if ok(t, err); page.Cut < seq || len(settled) > 0 {
			t.Errorf("messages up to %d of %d have expired, and %d accepted sends have ended", page.Cut, seq, len(settled))
		}

		w.leaveSpace("", ids...)
		if len(settled) == 0 {
			t.Fatal("the accepted send still waits")
		}
		ok(t, <-settled)
		w.sendLabeled(alice, "lobby", "late")
	})
}

// The node hands over its groups and stores no more of them, but its clients notice nothing.
func TestOneFullDiskStopsNobody(t *testing.T) {
	inDoctorWorld(t, func(w *world) {
		t := w.t
		w.startAll()
		leaders, _ := w.leadersAndTerms()
		full := leaders[len(leaders)-1]
		at := int(full[len(full)-1] - '1')
		alice, other := w.dial("alice", at), w.peers[(at+1)%3].ID
		defer alice.Close()
		say(t, alice, client.Message{Room: "lobby", Content: "first"})
		seen := w.observe(t.Context(), alice, "lobby")

		w.leaveSpace("critical", full)
		if leaders, _ := w.leadersAndTerms(); slices.Contains(leaders, full) {
			t.Fatalf("the leaders are %v", leaders)
		}
		entries := w.nodes[full].node.Entries(1)
		file, seq := w.sendLabeled(alice, "lobby", "elsewhere")
		time.Sleep(time.Second)
		w.expectFile(alice, "lobby", file)
		if now := w.nodes[full].node.Entries(1); now != entries || slices.Contains(w.holdersOf("elsewhere"), full) {
			t.Errorf("%s took %d entries, and %v have the file", full, now-entries, w.holdersOf("elsewhere"))
		}
		if got := len(seen.events(t)); got != int(seq) {
			t.Errorf("the subscriber at %s has %d of %d events", full, got, seq)
		}

		w.stop(other) // now the group needs the paused replica
		time.Sleep(20 * time.Second)
		w.expectNoSpace(alice)
		say(t, alice, client.Message{Room: "lobby", Kind: client.KindRecall, Detail: &client.Detail{Target: 1}})
		w.start(other)

		w.leaveSpace("", full)
		w.awaitHolders("elsewhere", "fra-1", "fra-2", "fra-3")
		seq = say(t, alice, client.Message{Room: "lobby", Content: "last"})
		if time.Sleep(time.Second); len(seen.events(t)) != int(seq) {
			t.Errorf("the subscriber has %d of %d events", len(seen.events(t)), seq)
		}
	})
}

func TestReplicaServesNoReadsUntilItCatchesUp(t *testing.T) {
	inDoctorWorld(t, func(w *world) {
		w.startAll()
		alice := w.dial("alice", 0)
		defer alice.Close()
		seq := say(w.t, alice, client.Message{Room: "lobby", Content: "deleted"})
		w.leaveSpace("critical", "fra-1")
		say(w.t, alice, client.Message{Room: "lobby", Kind: client.KindRecall, Detail: &client.Detail{Target: seq}})
		time.Sleep(time.Second)
		w.kill("fra-2", 0)
		w.kill("fra-3", 0)
		w.leaveSpace("", "fra-1")
		ctx, cancel := context.WithTimeout(w.t.Context(), 20*time.Second)
		defer cancel()
		if page, err := alice.History(ctx, "lobby", 0, 0); err == nil {
			w.t.Errorf("the stale replica serves %+v", page.Events)
		}
	})
}

// The first send bypasses the pending queue, because the disk is full.
func TestAcceptedSendsKeepOrderWhenSpaceReturns(t *testing.T) {
	inDoctorWorld(t, func(w *world) {
		w.startAll()
		alice := w.dial("alice", 0)
		defer alice.Close()
		first := say(w.t, alice, client.Message{Room: "lobby", Content: "hello"}) + 1
		w.leaveSpace("full", "fra-1")
		w.cutOffNode("fra-1")
		for _, text := range []string{"one", "two"} {
			alice.Send(w.t.Context(), client.Message{Room: "lobby", Content: text, Level: client.LevelAccepted}, func(client.Ack, error) {})
			time.Sleep(100 * time.Millisecond)
			w.disks["fra-1"].Heal()
			time.Sleep(time.Second)
		}
		time.Sleep(time.Minute)
		w.net.Heal()
		time.Sleep(time.Minute)
		page, err := alice.History(w.t.Context(), "lobby", first-1, 0)
		if ok(w.t, err); len(page.Events) != 2 || page.Events[0].Content != "one" {
			w.t.Errorf("the room has %+v", page.Events)
		}
	})
}
