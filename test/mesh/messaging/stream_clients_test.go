package messaging_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// trickle writes five bytes every 100 ms, so that writes end inside characters.
func trickle(t *testing.T, out *client.StreamWriter, text string) {
	t.Helper()
	for piece := range slices.Chunk([]byte(text), 5) {
		_, err := out.Write(piece)
		ok(t, err)
		time.Sleep(100 * time.Millisecond)
	}
}

func numberedText(words int) string {
	var b strings.Builder
	for i := range words {
		fmt.Fprint(&b, i, "é你😀 ")
	}
	return b.String()
}

func wantStopped(t *testing.T, err error, state client.StreamState) {
	t.Helper()
	if stopped, is := errors.AsType[*client.StreamStopped](err); !is || stopped.State != state {
		t.Errorf("got %v, want a writer stopped in the state %v", err, state)
	}
}

func TestStreamReadersCatchUp(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, _ *simcluster.World, alice, bob *client.Client) {
		root := simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "question"})
		out := simcluster.OpenStream(t, alice, client.Message{Room: "lobby", Detail: &client.Detail{Thread: root}})
		prompt, slow := simcluster.LogStream(t, bob, "lobby", out.Seq(), 0), simcluster.LogStream(t, bob, "lobby", out.Seq(), 2*time.Second)
		ok(t, out.WriteReasoning("let me think"))
		half := numberedText(10)
		trickle(t, out, half)
		late := simcluster.LogStream(t, bob, "lobby", out.Seq(), 0)
		trickle(t, out, half)
		time.Sleep(3 * time.Second)
		ok(t, out.End(t.Context(), client.StreamEnd{InputTokens: 3, OutputTokens: 20}))
		for _, l := range []*simcluster.StreamLog{prompt, slow, late} {
			l.GrewTo(t, half+half)
		}
		if first := late.Updates[0]; !strings.HasPrefix(first.Text, half) || first.Reasoning != "let me think" {
			t.Errorf("the late reader began with %+v", first)
		}
		if len(prompt.Updates) < 40 || len(slow.Updates) > 6 {
			t.Errorf("the prompt reader got %d updates and the slow one %d", len(prompt.Updates), len(slow.Updates))
		}
		after := simcluster.LogStream(t, bob, "lobby", out.Seq(), 0)
		if after.Ended(t, client.StreamDone, half+half) != 0 || after.Updates[0].OutputTokens != 20 || after.Updates[0].Reasoning != "let me think" {
			t.Errorf("after the end, a reader got %+v", after.Updates)
		}
		simcluster.LogStream(t, bob, "lobby", root, 0).Ended(t, client.StreamDone, "question")
		missing := simcluster.LogStream(t, bob, "lobby", 99, 0)
		if <-missing.Done; !errors.Is(missing.Err, client.ErrNotFound) {
			t.Errorf("reading a message that does not exist: %v", missing.Err)
		}
	})
}

// The writer and a reader lose their node, or the room loses its leader, or both at once.
func TestStreamSurvivesLostNode(t *testing.T) {
	for _, lost := range []string{"edge", "leader", "both"} {
		t.Run(lost, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := simcluster.NewRegion(t, 4)
				for _, p := range w.Peers {
					w.Start(p.ID)
				}
				defer w.StopAll()
				plan := w.Until("a leader", 20*time.Second, func(p starling.GroupPlan) bool { return len(p.Voters) == 3 && p.Next == "" })
				time.Sleep(5 * time.Second)
				leader := slices.IndexFunc(w.Peers, func(p starling.Peer) bool { return p.ID == plan.Leader })
				edge, spare, victim := (leader+1)%4, (leader+2)%4, leader
				if lost == "edge" {
					victim = edge
				} else if lost == "both" {
					edge = leader
				}
				alice, bob := w.Dial("alice", edge, spare), w.Dial("bob", edge, spare)
				defer alice.Close()
				defer bob.Close()
				out := simcluster.OpenStream(t, alice, client.Message{Room: "lobby"})
				reader := simcluster.LogStream(t, bob, "lobby", out.Seq(), 0)
				half := numberedText(10)
				trickle(t, out, half)
				w.Kill(w.Peers[victim].ID, 0)
				trickle(t, out, half)
				time.Sleep(20 * time.Second)
				late := simcluster.LogStream(t, bob, "lobby", out.Seq(), 0)
				time.Sleep(time.Second)
				ok(t, out.Close())
				reader.GrewTo(t, half+half)
				late.GrewTo(t, half+half)
				if node, _ := alice.Node(); node == w.Peers[victim].ID || len(w.Events(bob, "lobby")) != 2 {
					t.Errorf("the writer is at %s, and the room has %+v", node, w.Events(bob, "lobby"))
				}
			})
		})
	}
}

func TestStreamCancelStopsTheWriter(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, _ *simcluster.World, alice, bob *client.Client) {
		question := simcluster.Say(t, bob, client.Message{Room: "lobby", Content: "question"})
		out := simcluster.OpenStream(t, alice, client.Message{Room: "lobby", Content: "so far", Detail: &client.Detail{ReplyTo: question}})
		reader := simcluster.LogStream(t, bob, "lobby", out.Seq(), 0)
		time.Sleep(90 * time.Second) // heartbeats keep it open
		if state, err := bob.CancelStream(t.Context(), "lobby", out.Seq()); state != client.StreamCancelled {
			t.Errorf("cancel: %v, %v", state, err)
		}
		time.Sleep(2 * time.Second)
		wantStopped(t, context.Cause(out.Context()), client.StreamCancelled)
		_, err := out.WriteString("more")
		wantStopped(t, err, client.StreamCancelled)
		wantStopped(t, out.Close(), client.StreamCancelled)
		reader.Ended(t, client.StreamCancelled, "so far")

		out = simcluster.OpenStream(t, alice, client.Message{Room: "lobby", Content: "oops"})
		reader = simcluster.LogStream(t, bob, "lobby", out.Seq(), 0)
		time.Sleep(100 * time.Millisecond)
		simcluster.Say(t, alice, client.Message{Room: "lobby", Kind: client.KindRecall, Detail: &client.Detail{Target: out.Seq()}})
		wantStopped(t, out.Close(), client.StreamCancelled)
		if n := reader.Ended(t, client.StreamCancelled, ""); !reader.Updates[n].Removed {
			t.Errorf("a recalled message ended with %+v", reader.Updates[n])
		}
	})
}

func TestStreamRestart(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, _ *simcluster.World, alice, bob *client.Client) {
		m := client.Message{Room: "lobby", ID: "answer"}
		first := simcluster.OpenStream(t, alice, m)
		reader := simcluster.LogStream(t, bob, "lobby", first.Seq(), 0)
		trickle(t, first, "a first try")
		_, err := alice.OpenStream(t.Context(), m, client.RestartIf(func(client.Event) bool { return false }))
		wantStopped(t, err, client.StreamOpen)
		second := simcluster.OpenStream(t, alice, m)
		trickle(t, second, "another")
		wantStopped(t, first.Close(), client.StreamOpen)
		ok(t, second.Close())
		open := reader.Ended(t, client.StreamDone, "another")
		if u := reader.Updates[open-1]; second.Seq() != first.Seq() || u.Attempt != 1 || u.Text != "another" {
			t.Errorf("the restart has seq %d, and grew to %+v", second.Seq(), u)
		}
		_, err = alice.OpenStream(t.Context(), m)
		wantStopped(t, err, client.StreamDone)
	})
}

func TestStreamTooLong(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, _ *simcluster.World, alice, bob *client.Client) {
		out := simcluster.OpenStream(t, alice, client.Message{Room: "lobby"})
		reader := simcluster.LogStream(t, bob, "lobby", out.Seq(), 0)
		ok(t, out.WriteReasoning(strings.Repeat("想", 5000)))
		if n, err := out.WriteString(strings.Repeat("你", 20000)); n != 32766 || !errors.Is(err, client.ErrTooLarge) {
			t.Errorf("wrote %d bytes: %v", n, err)
		}
		time.Sleep(time.Second)
		ok(t, out.Close())
		if open := reader.Ended(t, client.StreamTooLong, strings.Repeat("你", 32766/3)); len(reader.Updates[open].Reasoning) != 8190 {
			t.Errorf("%d bytes of reasoning are stored", len(reader.Updates[open].Reasoning))
		}
	})
}
