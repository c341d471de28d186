package chatcmd

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	tea "charm.land/bubbletea/v2"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/wire"
)

// newTestScreen returns a screen of 80 columns and its input.
func newTestScreen() (*screen, chan client.Message) {
	typed := make(chan client.Message, chatUnsent)
	s := newScreen(func() (string, string) { return "fra-1", "fra" }, "alice", "lobby", typed)
	s.Init()
	s.Update(tea.WindowSizeMsg{Width: 80, Height: 24})
	return s, typed
}

func press(s *screen, key rune) { s.Update(tea.KeyPressMsg{Code: key, Text: string(key)}) }

func TestLongMessagesCostNothingPerKey(t *testing.T) {
	s, _ := newTestScreen()
	for i := range maxScrollback {
		s.Update(saidMsg{{Room: "lobby", Seq: uint64(i + 1), User: "bob", Kind: client.KindMessage, Content: strings.Repeat("words ", wire.Content/6)}})
	}
	began := time.Now()
	const keys = 50
	for range keys {
		press(s, 'x')
		_ = s.View()
	}
	if per := time.Since(began) / keys; per > 20*time.Millisecond {
		t.Errorf("a key takes %v", per)
	}
	view := s.View().Content
	if !strings.Contains(view, "… 31 KB in total; see edge-node export lobby") || strings.Count(view, "\n") != 23 {
		t.Errorf("the screen shows\n%s", view)
	}
}

func TestPaste(t *testing.T) {
	s, typed := newTestScreen()
	text := "func f() {\r\n\treturn // ␤\r\n}"
	s.Update(tea.PasteMsg{Content: text})
	if view := s.View().Content; !strings.Contains(view, "{␤␉return // ␤␤}") {
		t.Errorf("the input shows\n%s", view)
	}
	s.Update(tea.KeyPressMsg{Code: tea.KeyEnter})
	if m := <-typed; m.Content != strings.ReplaceAll(text, "\r", "") {
		t.Errorf("sent is %q", m.Content)
	}
	whole := strings.Repeat("é", wire.Content/2)
	s.Update(tea.PasteMsg{Content: whole})
	s.Update(tea.PasteMsg{Content: "y"})
	if s.note == "" || !strings.Contains(s.note, "too_large") {
		t.Errorf("too much is pasted, and the status line says %q", s.note)
	}
	press(s, 'z')
	s.Update(tea.KeyPressMsg{Code: tea.KeyEnter})
	if !strings.Contains(s.note, "too_large") || s.input.Value() != whole+"z" {
		t.Errorf("too long a text: note %q, input of %d bytes", s.note, len(s.input.Value()))
	}
	s.Update(tea.KeyPressMsg{Code: tea.KeyBackspace})
	s.Update(tea.KeyPressMsg{Code: tea.KeyEnter})
	if m := <-typed; m.Content != whole {
		t.Errorf("sent are %d bytes of %d", len(m.Content), len(whole))
	}
}

func TestCommandsOfTheScreen(t *testing.T) {
	s, typed := newTestScreen()
	s.input.SetValue("/nosuch thing")
	s.Update(tea.KeyPressMsg{Code: tea.KeyEnter})
	if s.note != "unknown command /nosuch; type // to start a message with /" || len(typed) > 0 {
		t.Errorf("/nosuch: %q, %d sent", s.note, len(typed))
	}
	s.Update(tea.WindowSizeMsg{Width: 40, Height: 24})
	s.input.SetValue("/help")
	s.Update(tea.KeyPressMsg{Code: tea.KeyEnter})
	for _, want := range []string{"/me", "/join", "/leave", "/quit", "//text", "PgDn"} {
		if view := s.View().Content; !strings.Contains(view, want) || len(typed) > 0 || s.input.Value() != "" {
			t.Errorf("/help does not show %s; %d sent:\n%s", want, len(typed), view)
		}
	}
	if s.input.SetValue("//help"); s.enter() != nil || (<-typed).Content != "/help" {
		t.Error("// does not stand for /")
	}
}

// /quit waits for messages in flight, but not for those that cannot be sent. A second /quit does not wait.
func TestScreenLeavesAfterAcks(t *testing.T) {
	enter := func(s *screen, line string) tea.Cmd {
		s.input.SetValue(line)
		_, cmd := s.Update(tea.KeyPressMsg{Code: tea.KeyEnter})
		return cmd
	}
	quits := func(cmd tea.Cmd) bool { return cmd != nil && cmd() == tea.Quit() }
	s, typed := newTestScreen()
	enter(s, "one")
	enter(s, "two")
	first, second := <-typed, <-typed
	if cmd := enter(s, "/quit"); cmd == nil || !s.leaving || !strings.Contains(s.View().Content, "quitting when 2 messages are acknowledged") {
		t.Errorf("/quit with two pending shows\n%s", s.View().Content)
	}
	if enter(s, "three"); len(typed) > 0 {
		t.Error("who leaves goes on talking")
	}
	if _, cmd := s.Update(settleMsg{id: first.ID}); cmd != nil {
		t.Error("it ends before the event is there")
	}
	s.Update(settleMsg{id: second.ID, err: errNotText})
	if _, cmd := s.Update(saidMsg{{Room: "lobby", Seq: 1, User: "alice", ID: first.ID, Kind: client.KindMessage, Content: "one"}}); !quits(cmd) {
		t.Error("it does not end once nothing is on its way")
	}
	s, _ = newTestScreen()
	if !quits(enter(s, "/quit")) {
		t.Error("it waits for nothing")
	}
	enter(s, "one")
	enter(s, "/quit")
	if _, cmd := s.Update(tea.KeyPressMsg{Code: 'd', Mod: tea.ModCtrl}); !quits(cmd) {
		t.Error("a second /quit still waits")
	}
}

// Messages that the node has queued are marked, also other users', and the chat does not wait for them.
func TestScreenShowsWhatIsKept(t *testing.T) {
	s, typed := newTestScreen()
	s.input.SetValue("one")
	s.Update(tea.KeyPressMsg{Code: tea.KeyEnter})
	own := <-typed
	if own.Level != client.LevelAccepted {
		t.Errorf("what is typed is to be %v", own.Level)
	}
	s.Update(settleMsg{id: own.ID, kept: true})
	s.Update(keptMsg{{ID: own.ID, User: "alice", Kind: client.KindMessage, Content: "one"}, {ID: "b", User: "bob", Kind: client.KindMessage, Content: "two"}})
	view := s.View().Content
	if strings.Count(view, "queued") != 2 || strings.Count(view, "one") != 1 || !strings.Contains(view, "bob: two") || s.text.outstanding() > 0 {
		t.Errorf("the screen shows\n%s", view)
	}
	s.Update(keptMsg{})
	s.Update(saidMsg{{Seq: 1, ID: own.ID, User: "alice", Kind: client.KindMessage, Content: "one"}})
	if view = s.View().Content; strings.Contains(view, "queued") {
		t.Errorf("the screen still shows\n%s", view)
	}
}

func TestTranscript(t *testing.T) {
	tr := transcript{width: 20, height: 3}
	for seq, text := range []string{"one", "two\nlines", "a text of more than one row"} {
		tr.add(eventBlock(client.Event{Seq: uint64(seq + 1), User: "bob", Kind: client.KindAction, Content: text}))
	}
	tr.addPending(pendingBlock("m", client.Event{User: "al", Kind: client.KindMessage, Content: "hi"}))
	shows := func(want ...string) {
		t.Helper()
		for _, w := range want {
			if !strings.Contains(tr.view(), w) {
				t.Errorf("no %q in\n%s", w, tr.view())
			}
		}
		if n := strings.Count(tr.view(), "\n") + 1; n != tr.height {
			t.Errorf("%d rows", n)
		}
	}
	shows("…", "al: hi")
	tr.markFailed("m", "no")
	shows("not sent")
	tr.removePending("m")
	tr.scroll(1000)
	shows("one", "* bob two", "lines")
	tr.add(eventBlock(client.Event{Seq: 4, User: "bob", Kind: client.KindMessage, Content: "x"}))
	shows("one")
	tr.resize(80, 10)
	shows("a text of more than one row", "one", "bob")
}

// The status line shows why the chat waits. Until that line exists, standard error does.
func TestWaitsOnTheScreen(t *testing.T) {
	var early []string
	state := &linkState{early: func(why string) { early = append(early, why) }}
	noSession(state.logger(), false)
	noSession(state.logger(), true)
	s, _ := newTestScreen()
	s.transport = client.WebSocket
	state.listen(func(text string) { s.Update(linkMsg{text}) })
	noSession(state.logger(), true)
	if shown := s.View().Content; len(early) != 1 || !strings.Contains(shown, "fra-1 (fra)  waiting: too_many") {
		t.Errorf("told early: %q; the screen shows\n%s", early, shown)
	}
	state.logger().Info("session")
	if shown := s.View().Content; !strings.Contains(shown, "connected over websocket") {
		t.Errorf("back again the screen shows\n%s", shown)
	}
}

// noSession is the client's log record for two nodes that are full or unreachable.
func noSession(log *slog.Logger, full bool) {
	err := errors.New("a:1 is away")
	if full {
		said := wire.Errorf(wire.CodeTooMany, "user %q already has 16 connections", "many")
		err = errors.Join(fmt.Errorf("a:1: %w", said), fmt.Errorf("b:1: %w", said))
	}
	log.Info("cannot open a session", "err", err, "full", full)
}
