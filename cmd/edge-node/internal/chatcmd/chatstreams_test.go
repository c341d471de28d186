package chatcmd

import (
	"context"
	"fmt"
	"strings"
	"testing"

	tea "charm.land/bubbletea/v2"

	"github.com/starling-im/starling/client"
)

func opening(seq uint64, asker string) client.Event {
	return client.Event{Room: "lobby", Seq: seq, User: "bot", Kind: client.KindMessage, Detail: &client.Detail{Subject: asker, Stream: &client.StreamInfo{State: client.StreamOpen}}}
}

func streamEdit(target uint64, text string, s client.StreamInfo) client.Event {
	return client.Event{Room: "lobby", Seq: 99, User: "bot", Kind: client.KindEdit, Content: text, Detail: &client.Detail{Target: target, Stream: &s}}
}

func growth(seq uint64, text string) streamMsg {
	return streamMsg{seq, client.StreamUpdate{StreamInfo: client.StreamInfo{State: client.StreamOpen}, Text: text}}
}

func TestStreamGrowsInPlace(t *testing.T) {
	s, _ := newTestScreen()
	shows := func(msg tea.Msg, want string) {
		t.Helper()
		s.Update(msg)
		if view := s.View().Content; !strings.Contains(view, want) || strings.Contains(view, "edited") || strings.Contains(view, "\x1b]") || strings.Contains(view, "\a") {
			t.Errorf("want %q and no escape sequence of the text:\n%q", want, view)
		}
	}
	shows(saidMsg{opening(1, "alice")}, ": ▍")
	shows(growth(1, "a\x1b"), ": a\uFFFD▍")
	shows(growth(1, "a\x1b]0;title\a"), ": a\uFFFD]0;title\uFFFD▍")
	shows(growth(1, strings.Repeat("row\n", 600)+"newest"), "newest▍")
	shows(saidMsg{streamEdit(1, "", client.StreamInfo{State: client.StreamOpen, Attempt: 1, Restart: true})}, ": ▍")
	shows(growth(1, "of the first attempt"), ": ▍")
	shows(saidMsg{streamEdit(1, "final", client.StreamInfo{State: client.StreamCancelled, Attempt: 1, Data: `{"sources":[{"source":"a\u001b].md"}]}`})}, ": final (cancelled)")
	shows(growth(1, "late"), "sources: a\uFFFD].md")
	if len(s.text.said) != 1 || len(s.text.said[0].rows) != 2 {
		t.Errorf("the screen has %d messages:\n%s", len(s.text.said), s.View().Content)
	}
	shows(saidMsg{streamEdit(7, "opened earlier", client.StreamInfo{State: client.StreamDone})}, ": opened earlier")
}

type recordedActions []string

func (r *recordedActions) CancelStream(_ context.Context, _ string, seq uint64) (client.StreamState, error) {
	*r = append(*r, fmt.Sprint("cancel ", seq))
	return client.StreamCancelled, nil
}

func (r *recordedActions) ApproveToolCall(_ context.Context, _ string, seq uint64, id string, approve bool) error {
	*r = append(*r, fmt.Sprintln(id, seq, approve))
	return nil
}

func TestStreamCommands(t *testing.T) {
	s, typed := newTestScreen()
	actions := new(recordedActions)
	s.streams = actions
	enter := func(line, note string) {
		t.Helper()
		s.input.SetValue(line)
		if _, cmd := s.Update(tea.KeyPressMsg{Code: tea.KeyEnter}); cmd != nil {
			cmd()
		}
		if !strings.Contains(s.note, note) || len(typed) > 0 {
			t.Errorf("%s: the status is %q, and %d messages were sent", line, s.note, len(typed))
		}
	}
	enter("/stop", "no message is being written")
	s.Update(saidMsg{opening(1, "alice"), opening(2, "bob")})
	enter("/approve", "no tool call")
	enter("/stop x", "invalid SEQ")
	enter("/stop", "")
	enter("/stop 2", "")
	s.Update(saidMsg{streamEdit(1, "", client.StreamInfo{State: client.StreamOpen, Data: `{"tools":[{"id":"c1","name":"pay","status":"awaiting_approval"}]}`})})
	s.Update(growth(1, "text"))
	enter("/deny", "")
	if got := fmt.Sprint(*actions); got != "[cancel 1 cancel 2 c1 1 false\n]" || !strings.Contains(s.View().Content, "asks to call pay") {
		t.Errorf("got %q on the screen\n%s", got, s.View().Content)
	}
}

func TestMentions(t *testing.T) {
	for text, want := range map[string]string{
		"@bot hi, (@josé) and @bot.": "bot josé", "请问@assistant你好": "assistant", "@小明 @a.b-c": "小明 a.b-c",
		"ann@example.org https://example.org/@ann @ @@": "", "/leave @bot": "",
	} {
		got := ""
		if d := parseInput(text).detail(); d != nil {
			got = strings.Join(d.Mentions, " ")
		}
		if got != want {
			t.Errorf("%q mentions %q, want %q", text, got, want)
		}
	}
	s, typed := newTestScreen()
	s.input.SetValue("@bot hi")
	s.Update(tea.KeyPressMsg{Code: tea.KeyEnter})
	if m := <-typed; m.Detail == nil || len(m.Detail.Mentions) != 1 {
		t.Errorf("sent %+v", m)
	}
}
