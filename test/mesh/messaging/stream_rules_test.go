package messaging_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/seal"
	"github.com/starling-im/starling/wire"
)

// streamView is what one reader has seen of a streamed message.
type streamView struct {
	mu      sync.Mutex
	growing string // the text of the last update while the message was open
	last    client.StreamUpdate
	err     error
}

// viewStream reads a message in the background.
func viewStream(t *testing.T, c *client.Client, room string, seq uint64) *streamView {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	f, err := c.Follow(ctx, room, 0)
	ok(t, err)
	v := new(streamView)
	go func() {
		defer cancel()
		for u, err := range f.ReadStream(ctx, seq) {
			v.mu.Lock()
			if v.last, v.err = u, err; u.State == client.StreamOpen {
				v.growing = u.Reasoning + u.Text
			}
			v.mu.Unlock()
		}
	}()
	return v
}

// expect waits two seconds and compares the view.
func (v *streamView) expect(t *testing.T, growing string, state client.StreamState, final string) {
	t.Helper()
	time.Sleep(2 * time.Second)
	v.mu.Lock()
	defer v.mu.Unlock()
	if state == client.StreamOpen {
		final = v.last.Text
	}
	if v.err != nil || v.growing != growing || max(v.last.State, client.StreamOpen) != state || v.last.Text != final {
		t.Errorf("saw %q grow, then %v with %q and %v; want %q, then %v with %q", v.growing, v.last.State, v.last.Text, v.err, growing, state, final)
	}
}

func rawOpen(a *simcluster.Asker, room, id string) uint64 {
	open := &wire.Detail{Stream: &wire.StreamInfo{State: wire.StreamState_STREAM_STATE_OPEN}}
	f := a.Ask(&wire.Frame{Body: &wire.Frame_Publish{Publish: &wire.Publish{Room: room, ClientMsgId: id, Kind: wire.Kind_KIND_MESSAGE, Detail: open}}})
	if f.GetAck() == nil {
		a.T.Fatalf("cannot open a stream: %v", f)
	}
	return f.GetAck().Seq
}

func rawAppend(a *simcluster.Asker, room string, seq uint64, offset uint32, text string) *wire.Frame {
	return a.Ask(&wire.Frame{Body: &wire.Frame_Append{Append: &wire.Append{Room: room, Seq: seq, Offset: offset, Text: text}}})
}

// An answer of 940 bytes in 150 deltas stores two events, and costs a reader at most 8 KiB even if
// no two deltas are gathered.
func TestStreamCost(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, _ *client.Client) {
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "hello"})
		reader := w.RawAs("bob")
		defer reader.Conn.CloseWithError(0, "")
		follow := reader.Ask(&wire.Frame{Body: &wire.Frame_Follow{Follow: &wire.Follow{Room: "lobby", FromHead: true}}}).Id
		before := len(reader.Said.String())
		out := simcluster.StartStream(t, alice, client.Message{Room: "lobby"}, "")
		text := strings.Repeat("0123456789", 94)
		go func() {
			for i := range 150 {
				time.Sleep(2 * wire.DeltaInterval)
				_, _ = out.WriteString(text[i*940/150 : (i+1)*940/150])
			}
			time.Sleep(time.Second)
			_ = out.Close()
		}()
		got, deltas := "", 0
		f := reader.Ask(&wire.Frame{Body: &wire.Frame_ReadStream{ReadStream: &wire.ReadStream{Follow: follow, Seq: out.Seq()}}})
		for ; f.GetDelta() != nil && !f.GetDelta().Last; f, _ = reader.Frames.Frame() {
			got, deltas = got+f.GetDelta().Text, deltas+1
		}
		time.Sleep(time.Second)
		bytes := len(reader.Said.String()) - before
		if t.Logf("%d deltas, %d bytes", deltas, bytes); got != text || deltas != 150 || bytes > 8<<10 {
			t.Errorf("read %d of 940 bytes in %d deltas, for %d bytes in all", len(got), deltas, bytes)
		}
		if events := w.Events(alice, "lobby"); len(events) != 3 || events[2].Content != text {
			t.Errorf("the room has %d events, want a message and two for the stream", len(events))
		}
	})
}

// Only the author appends. Outsiders learn nothing, and a reader or writer who is removed stops.
func TestStreamRights(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, bob *client.Client) {
		w.ActAs = "*"
		server := w.Dial("server", 0)
		defer server.Close()
		simcluster.CreateGroup(t, server, alice, "team", "bob", "carol")
		out := simcluster.StartStream(t, bob, client.Message{Room: "team"}, "first")
		carol, eve := w.RawAs("carol"), w.RawAs("eve")
		defer carol.Conn.CloseWithError(0, "")
		defer eve.Conn.CloseWithError(0, "")
		read := func(a *simcluster.Asker) *wire.Frame {
			follow := a.Ask(&wire.Frame{Body: &wire.Frame_Follow{Follow: &wire.Follow{Room: "team"}}}).Id
			return a.Ask(&wire.Frame{Body: &wire.Frame_ReadStream{ReadStream: &wire.ReadStream{Follow: follow, Seq: out.Seq(), App: "demo", Room: "team"}}})
		}
		cancel := func(a *simcluster.Asker) *wire.Frame {
			return a.Ask(&wire.Frame{Body: &wire.Frame_CancelStream{CancelStream: &wire.CancelStream{Room: "team", Seq: out.Seq(), Rank: wire.Role_ROLE_OWNER}}})
		}
		got := fmt.Sprint([]string{
			rawAppend(carol, "team", out.Seq(), 5, "x").GetError().GetCode(), cancel(carol).GetError().GetCode(), read(carol).GetDelta().GetText(),
			rawAppend(eve, "team", out.Seq(), 5, "x").GetError().GetCode(), cancel(eve).GetError().GetCode(), read(eve).GetError().GetCode(),
		})
		if want := "[not_found forbidden first not_found not_found unavailable]"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}

		simcluster.Say(t, alice, client.Message{Room: "team", Kind: client.KindKick, Detail: &client.Detail{Subject: "carol"}})
		time.Sleep(time.Second)
		_, _ = out.WriteString(" secret")
		view := viewStream(t, alice, "team", out.Seq())
		view.expect(t, "first secret", client.StreamOpen, "")
		for _, a := range []*simcluster.Asker{carol, eve} {
			if a.Ask(&wire.Frame{Body: &wire.Frame_Ping{Ping: &wire.Ping{}}}); strings.Contains(a.Said.String(), "secret") {
				t.Errorf("%s received text without being a member", a.Welcome.User)
			}
		}
		simcluster.Say(t, alice, client.Message{Room: "team", Kind: client.KindMute, Detail: &client.Detail{Subject: "bob", Until: time.Now().Add(time.Hour)}})
		view.expect(t, "first secret", client.StreamCancelled, "first secret")

		// The leader has not yet heard of this stream when its author is banned.
		seq := rawOpen(eve, "lobby", "unnoticed")
		simcluster.Say(t, server, client.Message{Room: "lobby", Kind: client.KindBan, Detail: &client.Detail{Subject: "eve"}})
		if f := rawAppend(eve, "lobby", seq, 0, "still here"); f.GetError().GetCode() != wire.CodeForbidden && f.GetAppended().GetState() != wire.StreamState_STREAM_STATE_CANCELLED {
			t.Errorf("a banned user appends: %v", f)
		}
		viewStream(t, alice, "lobby", seq).expect(t, "", client.StreamCancelled, "")
	})
}

func TestStreamFilters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, hook := simcluster.NewWorld(t, "fra"), simcluster.NewOwnBackend(0, 0)
		w.Before = func(n *simcluster.NodeSetup) { n.Env.Transport = hook }
		w.Start("fra-1")
		defer w.StopAll()
		alice := w.Dial("alice", 0)
		w.ActAs = "*"
		server := w.Dial("server", 0) // a backend's streams are filtered too
		defer simcluster.CloseAll(alice, server)
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "hello"})
		w.PutHook("1", directory.Hook{Name: "masked", Kind: directory.Filter, Words: []string{"darn"}, Mask: true})
		w.PutHook("2", directory.Hook{Name: "rejected", Kind: directory.Filter, Words: []string{"heck"}})
		time.Sleep(time.Second)
		tail := strings.Repeat(". ", 24) // exactly what is held back

		out := simcluster.StartStream(t, server, client.Message{Room: "lobby"}, "oh da")
		view := viewStream(t, alice, "lobby", out.Seq())
		view.expect(t, "", client.StreamOpen, "")
		_, _ = out.WriteString("rn " + tail)
		ok(t, out.WriteReasoning("darn "+tail))
		view.expect(t, "**** oh **** ", client.StreamOpen, "")
		ok(t, out.Close())
		if view.expect(t, "**** oh **** ", client.StreamDone, "oh **** "+tail); view.last.Reasoning != "**** "+tail {
			t.Errorf("the stored reasoning is %q", view.last.Reasoning)
		}

		out = simcluster.StartStream(t, server, client.Message{Room: "lobby"}, "what the heck "+tail+tail)
		view = viewStream(t, alice, "lobby", out.Seq())
		view.expect(t, "what the ", client.StreamOpen, "")
		_, err := server.CancelStream(t.Context(), "lobby", out.Seq())
		ok(t, err)
		view.expect(t, "what the ", client.StreamCancelled, "")

		w.PutHook("3", directory.Hook{Name: "judge", Kind: directory.BeforeSend, URL: "https://example.com/ask", Secrets: [][]byte{hook.Secret}, WithinMs: 2000})
		time.Sleep(time.Second)
		out = simcluster.StartStream(t, alice, client.Message{Room: "lobby"}, "unchecked "+tail)
		view = viewStream(t, alice, "lobby", out.Seq())
		view.expect(t, "", client.StreamOpen, "")
		_, err = w.Hook("apps.set", "4", "demo", "stream_unchecked=yes")
		ok(t, err)
		time.Sleep(30 * time.Second) // the writer's next heartbeat
		view.expect(t, "unchecked ", client.StreamOpen, "")

		// A stream can be stopped while a hook that must approve its text is down.
		hook.Mu.Lock()
		hook.Asked = time.Minute
		hook.Mu.Unlock()
		w.PutHook("5", directory.Hook{Name: "judge", Kind: directory.BeforeSend, URL: "https://example.com/ask", Secrets: [][]byte{hook.Secret}, WithinMs: 2000, Closed: true})
		_, err = alice.CancelStream(t.Context(), "lobby", out.Seq())
		ok(t, err)
		view.expect(t, "unchecked ", client.StreamCancelled, "")
	})
}

// Open text is on no disk, even without a key. With one, the stored parts are encrypted, and erasing
// the user that an answer is for removes them.
func TestStreamAtRest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewSealed(t, seal.NewKey("demo", time.Now()))
		defer w.StopAll()
		const room, answer, reasoning, data = "~fra/lobby", "dGhlIGFuc3dlcg", "dGhlIHJlYXNvbmluZw", `{"error":"dGhlIGRhdGE"}`
		bob, mia := w.Dial("bob", 2), w.DialOf(w.Other, "mia", 1)
		w.ActAs = "*"
		server := w.Dial("server", 1)
		defer simcluster.CloseAll(bob, mia, server)
		simcluster.Say(t, bob, client.Message{Room: room, Content: "why?"})
		plain := simcluster.StartStream(t, mia, client.Message{Room: room}, answer)
		out := simcluster.StartStream(t, server, client.Message{Room: room, Detail: &client.Detail{Subject: "bob"}}, answer)
		ok(t, out.WriteReasoning(reasoning))
		view := viewStream(t, bob, room, out.Seq())
		view.expect(t, reasoning+answer, client.StreamOpen, "")
		ok(t, out.End(t.Context(), client.StreamEnd{Data: data}))
		if view.expect(t, reasoning+answer, client.StreamDone, answer); view.last.Reasoning != reasoning || view.last.Data != data {
			t.Errorf("stored: %+v", view.last.StreamInfo)
		}
		for _, text := range []string{answer, reasoning, "dGhlIGRhdGE"} {
			if where := w.Found(text); len(where) > 0 {
				t.Errorf("%s is in %q", text, where)
			}
		}
		ok(t, plain.Close())
		if time.Sleep(time.Second); len(w.Found(answer)) == 0 {
			t.Error("the search does not find the stored text of the app without a key")
		}

		open := simcluster.StartStream(t, server, client.Message{Room: room, Detail: &client.Detail{Subject: "bob"}}, answer)
		simcluster.EraseUser(t, &simcluster.Fatal{Operating: simcluster.Operating{World: w}, Node: "fra-1"}, "bob")
		if time.Sleep(30 * time.Second); open.Context().Err() == nil {
			t.Error("the answer to an erased user goes on")
		}
		for _, e := range w.Events(server, room) {
			if e.Content != "" || e.StreamInfo() != nil {
				t.Errorf("after the erasure, event %d has %q and %+v", e.Seq, e.Content, e.StreamInfo())
			}
		}
	})
}

// A message whose writer has gone ends with its text. So does one that a backup caught open, which
// no leader of the restored cluster has heard of.
func TestAbandonedStreamEnds(t *testing.T) {
	t.Parallel()
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "iad")
		w.Survive = geo.SurviveNone
		w.Start("iad-1")
		defer w.StopAll()
		alice := w.Dial("alice", 0)
		defer alice.Close()
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "hello"})
		ok(t, simcluster.StartStream(t, alice, client.Message{Room: "lobby"}, "whole").Close())
		writer := w.RawAs("bob")
		seq := rawOpen(writer, "lobby", "abandoned")
		rawAppend(writer, "lobby", seq, 0, "half")
		ok(t, writer.Conn.CloseWithError(0, ""))
		manifest, err := archive.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
		ok(t, err)
		expect := func(want string) {
			t.Helper()
			got := ""
			for _, seq := range []uint64{2, seq} {
				e, err := alice.Message(t.Context(), "lobby", seq)
				ok(t, err)
				got += fmt.Sprintf("%v:%s ", e.StreamInfo().State, e.Content)
			}
			if got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		time.Sleep(wire.StreamIdleTimeout - 5*time.Second)
		expect("done:whole open: ")
		time.Sleep(10 * time.Second)
		expect("done:whole failed:half ")

		w.Replace()
		time.Sleep(20 * time.Second)
		if done, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, manifest, backup.RestoreOptions{}); err != nil || done.Failures > 0 {
			t.Fatalf("restore: %+v, %v", done, err)
		}
		time.Sleep(wire.StreamIdleTimeout + 15*time.Second)
		expect("done:whole failed: ")
	})
}

func TestStreamNeedsFeatureLevel(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.MaxFeatureLevel = 1
		w.StartAll()
		defer w.StopAll()
		a := w.RawAs("alice")
		defer a.Conn.CloseWithError(0, "")
		open := &wire.Detail{Stream: &wire.StreamInfo{State: wire.StreamState_STREAM_STATE_OPEN}}
		f := a.Ask(&wire.Frame{Body: &wire.Frame_Publish{Publish: &wire.Publish{Room: "lobby", ClientMsgId: "m", Kind: wire.Kind_KIND_MESSAGE, Detail: open}}})
		if !strings.Contains(f.GetError().GetMessage(), "fra-1") {
			t.Errorf("got %v, want an error that names the node to upgrade", f)
		}
	})
}
