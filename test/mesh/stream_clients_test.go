package mesh_test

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
)

// streamLog holds the updates of one Follow.ReadStream.
type streamLog struct {
	done    chan struct{}
	updates []client.StreamUpdate
	err     error
}

// logStream reads a message in the background, and pauses after each update.
func logStream(t *testing.T, c *client.Client, room string, seq uint64, pause time.Duration) *streamLog {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	f, err := c.FollowFromHead(ctx, room)
	ok(t, err)
	l := &streamLog{done: make(chan struct{})}
	go func() {
		defer close(l.done)
		defer cancel()
		defer f.Close()
		for u, err := range f.ReadStream(ctx, seq) {
			if l.err = err; err == nil {
				l.updates = append(l.updates, u)
			}
			time.Sleep(pause)
		}
	}()
	return l
}

// ended waits for the read, checks that the updates add up to the text, and returns how many came
// while the message was open.
func (l *streamLog) ended(t *testing.T, state client.StreamState, text string) int {
	t.Helper()
	<-l.done
	ok(t, l.err)
	sum := ""
	for _, u := range l.updates {
		if u.Reset {
			sum = ""
		}
		if sum += u.Added; sum != u.Text {
			t.Fatalf("the additions make %q, but the text is %q", sum, u.Text)
		}
	}
	if last := l.updates[len(l.updates)-1]; last.State != state || sum != text {
		t.Errorf("the read ended as %v with %q, want %v with %q", last.State, sum, state, text)
	}
	return len(l.updates) - 1
}

// grewTo checks that the text was complete before the message ended, and never started again.
func (l *streamLog) grewTo(t *testing.T, text string) {
	t.Helper()
	open := l.ended(t, client.StreamDone, text)
	if open == 0 || l.updates[open-1].Text != text || slices.ContainsFunc(l.updates, func(u client.StreamUpdate) bool { return u.Reset }) {
		t.Errorf("the text did not grow to its end without a reset: %+v", l.updates[max(0, open-1):])
	}
}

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

func openStream(t *testing.T, c *client.Client, m client.Message) *client.StreamWriter {
	t.Helper()
	out, err := c.OpenStream(t.Context(), m)
	ok(t, err)
	return out
}

func wantStopped(t *testing.T, err error, state client.StreamState) {
	t.Helper()
	if stopped, is := errors.AsType[*client.StreamStopped](err); !is || stopped.State != state {
		t.Errorf("got %v, want a writer stopped in the state %v", err, state)
	}
}

func TestStreamReadersCatchUp(t *testing.T) {
	atOneNode(t, func(t *testing.T, _ *world, alice, bob *client.Client) {
		root := say(t, alice, client.Message{Room: "lobby", Content: "question"})
		out := openStream(t, alice, client.Message{Room: "lobby", Detail: &client.Detail{Thread: root}})
		prompt, slow := logStream(t, bob, "lobby", out.Seq(), 0), logStream(t, bob, "lobby", out.Seq(), 2*time.Second)
		ok(t, out.WriteReasoning("let me think"))
		half := numberedText(10)
		trickle(t, out, half)
		late := logStream(t, bob, "lobby", out.Seq(), 0)
		trickle(t, out, half)
		time.Sleep(3 * time.Second)
		ok(t, out.End(t.Context(), client.StreamEnd{InputTokens: 3, OutputTokens: 20}))
		for _, l := range []*streamLog{prompt, slow, late} {
			l.grewTo(t, half+half)
		}
		if first := late.updates[0]; !strings.HasPrefix(first.Text, half) || first.Reasoning != "let me think" {
			t.Errorf("the late reader began with %+v", first)
		}
		if len(prompt.updates) < 40 || len(slow.updates) > 6 {
			t.Errorf("the prompt reader got %d updates and the slow one %d", len(prompt.updates), len(slow.updates))
		}
		after := logStream(t, bob, "lobby", out.Seq(), 0)
		if after.ended(t, client.StreamDone, half+half) != 0 || after.updates[0].OutputTokens != 20 || after.updates[0].Reasoning != "let me think" {
			t.Errorf("after the end, a reader got %+v", after.updates)
		}
		logStream(t, bob, "lobby", root, 0).ended(t, client.StreamDone, "question")
		missing := logStream(t, bob, "lobby", 99, 0)
		if <-missing.done; !errors.Is(missing.err, client.ErrNotFound) {
			t.Errorf("reading a message that does not exist: %v", missing.err)
		}
	})
}

// The writer and a reader lose their node, or the room loses its leader, or both at once.
func TestStreamSurvivesLostNode(t *testing.T) {
	for _, lost := range []string{"edge", "leader", "both"} {
		t.Run(lost, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := newRegion(t, 4)
				for _, p := range w.peers {
					w.start(p.ID)
				}
				defer w.stopAll()
				plan := w.until("a leader", 20*time.Second, func(p starling.GroupPlan) bool { return len(p.Voters) == 3 && p.Next == "" })
				time.Sleep(5 * time.Second)
				leader := slices.IndexFunc(w.peers, func(p starling.Peer) bool { return p.ID == plan.Leader })
				edge, spare, victim := (leader+1)%4, (leader+2)%4, leader
				if lost == "edge" {
					victim = edge
				} else if lost == "both" {
					edge = leader
				}
				alice, bob := w.dial("alice", edge, spare), w.dial("bob", edge, spare)
				defer alice.Close()
				defer bob.Close()
				out := openStream(t, alice, client.Message{Room: "lobby"})
				reader := logStream(t, bob, "lobby", out.Seq(), 0)
				half := numberedText(10)
				trickle(t, out, half)
				w.kill(w.peers[victim].ID, 0)
				trickle(t, out, half)
				time.Sleep(20 * time.Second)
				late := logStream(t, bob, "lobby", out.Seq(), 0)
				time.Sleep(time.Second)
				ok(t, out.Close())
				reader.grewTo(t, half+half)
				late.grewTo(t, half+half)
				if node, _ := alice.Node(); node == w.peers[victim].ID || len(w.events(bob, "lobby")) != 2 {
					t.Errorf("the writer is at %s, and the room has %+v", node, w.events(bob, "lobby"))
				}
			})
		})
	}
}

func TestStreamCancelStopsTheWriter(t *testing.T) {
	atOneNode(t, func(t *testing.T, _ *world, alice, bob *client.Client) {
		question := say(t, bob, client.Message{Room: "lobby", Content: "question"})
		out := openStream(t, alice, client.Message{Room: "lobby", Content: "so far", Detail: &client.Detail{ReplyTo: question}})
		reader := logStream(t, bob, "lobby", out.Seq(), 0)
		time.Sleep(90 * time.Second) // heartbeats keep it open
		if state, err := bob.CancelStream(t.Context(), "lobby", out.Seq()); state != client.StreamCancelled {
			t.Errorf("cancel: %v, %v", state, err)
		}
		time.Sleep(2 * time.Second)
		wantStopped(t, context.Cause(out.Context()), client.StreamCancelled)
		_, err := out.WriteString("more")
		wantStopped(t, err, client.StreamCancelled)
		wantStopped(t, out.Close(), client.StreamCancelled)
		reader.ended(t, client.StreamCancelled, "so far")

		out = openStream(t, alice, client.Message{Room: "lobby", Content: "oops"})
		reader = logStream(t, bob, "lobby", out.Seq(), 0)
		time.Sleep(100 * time.Millisecond)
		say(t, alice, client.Message{Room: "lobby", Kind: client.KindRecall, Detail: &client.Detail{Target: out.Seq()}})
		wantStopped(t, out.Close(), client.StreamCancelled)
		if n := reader.ended(t, client.StreamCancelled, ""); !reader.updates[n].Removed {
			t.Errorf("a recalled message ended with %+v", reader.updates[n])
		}
	})
}

func TestStreamRestart(t *testing.T) {
	atOneNode(t, func(t *testing.T, _ *world, alice, bob *client.Client) {
		m := client.Message{Room: "lobby", ID: "answer"}
		first := openStream(t, alice, m)
		reader := logStream(t, bob, "lobby", first.Seq(), 0)
		trickle(t, first, "a first try")
		_, err := alice.OpenStream(t.Context(), m, client.RestartIf(func(client.Event) bool { return false }))
		wantStopped(t, err, client.StreamOpen)
		second := openStream(t, alice, m)
		trickle(t, second, "another")
		wantStopped(t, first.Close(), client.StreamOpen)
		ok(t, second.Close())
		open := reader.ended(t, client.StreamDone, "another")
		if u := reader.updates[open-1]; second.Seq() != first.Seq() || u.Attempt != 1 || u.Text != "another" {
			t.Errorf("the restart has seq %d, and grew to %+v", second.Seq(), u)
		}
		_, err = alice.OpenStream(t.Context(), m)
		wantStopped(t, err, client.StreamDone)
	})
}

func TestStreamTooLong(t *testing.T) {
	atOneNode(t, func(t *testing.T, _ *world, alice, bob *client.Client) {
		out := openStream(t, alice, client.Message{Room: "lobby"})
		reader := logStream(t, bob, "lobby", out.Seq(), 0)
		ok(t, out.WriteReasoning(strings.Repeat("想", 5000)))
		if n, err := out.WriteString(strings.Repeat("你", 20000)); n != 32766 || !errors.Is(err, client.ErrTooLarge) {
			t.Errorf("wrote %d bytes: %v", n, err)
		}
		time.Sleep(time.Second)
		ok(t, out.Close())
		if open := reader.ended(t, client.StreamTooLong, strings.Repeat("你", 32766/3)); len(reader.updates[open].Reasoning) != 8190 {
			t.Errorf("%d bytes of reasoning are stored", len(reader.updates[open].Reasoning))
		}
	})
}
