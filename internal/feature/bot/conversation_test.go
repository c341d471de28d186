package bot

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/bot/llm"
	"github.com/starling-im/starling/room"
)

func said(user, text string) room.Event { return room.Event{User: user, Content: text} }

func replied(user, text string, to uint64) room.Event {
	return room.Event{User: user, Content: text, Detail: &room.Detail{ReplyTo: to}}
}

func answered(text string, to uint64, asker string, state room.StreamState) room.Event {
	return room.Event{User: "bot", Content: text, Detail: &room.Detail{ReplyTo: to, Subject: asker, Stream: &room.Stream{State: state}}}
}

func render(messages []llm.Message) string {
	var turns []string
	for _, m := range messages {
		turns = append(turns, m.Role[:1]+"="+strings.ReplaceAll(m.Content, "\n\n", " + "))
	}
	return strings.Join(turns, " | ")
}

func TestConversation(t *testing.T) {
	const done, failed = room.StreamDone, room.StreamFailed
	direct := room.DirectID("al", "bot")
	group := []room.Event{said("al", "@bot q1"), answered("a1", 1, "al", done), said("bo", "@bot q2"), answered("a2", 3, "bo", done), said("al", "@bot q3")}
	for name, c := range map[string]struct {
		room      string
		askerOnly bool
		messages  []room.Event // their seqs count from 1
		trigger   int
		want      string
	}{
		"speakers are named in groups": {"lobby", false, group, 5, "u=al: q1 | a=a1 | u=bo: q2 | a=a2 | u=al: q3"},
		"only the asker's context":     {"lobby", true, group, 5, "u=al: q1 | a=a1 | u=al: q3"},
		"later messages are left out":  {"lobby", false, group, 3, "u=al: q1 | a=a1 | u=bo: q2"},
		"a late answer follows its question": {direct, false,
			[]room.Event{said("al", "q1"), said("al", "q2"), answered("a1", 1, "al", done), answered("", 2, "al", room.StreamOpen)}, 2, "u=q1 | a=a1 | u=q2"},
		"failures and commands are left out": {direct, false,
			[]room.Event{said("al", "q1"), answered("sorry", 1, "al", failed), said("al", "/stop"), said("al", "/help"), answered("help", 4, "al", done), said("al", "q2")}, 6, "u=q1 + q2"},
		"a regenerated answer replaces the first": {direct, false,
			[]room.Event{said("al", "q1"), answered("a1", 1, "al", done), said("al", "/regenerate"), answered("a2", 3, "al", done), said("al", "q2")}, 5, "u=q1 | a=a2 | u=q2"},
		"regenerating takes the sender's last question": {"lobby", false, append(slices.Clone(group[:4]), said("al", "/regenerate")), 5, "u=al: q1"},
		"regenerating by reply": {direct, false,
			[]room.Event{said("al", "q1"), answered("a1", 1, "al", done), said("al", "q2"), replied("al", "/regenerate", 2)}, 4, "u=q1"},
		"another user's answer is not regenerated": {"lobby", false, append(slices.Clone(group[:4]), replied("al", "/regenerate", 4)), 5, "u="},
		"a reply quotes its message": {"lobby", false,
			[]room.Event{said("bo", "one"), said("cy", "two"), replied("al", "@bot true?", 1)}, 3, "u=bo: one + cy: two + > bo: one + al: true?"},
		"notices are removed": {direct, false,
			[]room.Event{said("al", "q1"), answered(approvalHeading+"x\n\na1\n\n"+sourcesHeading+"- [1] a.md", 1, "al", done), said("al", "q2")}, 3, "u=q1 | a=a1 | u=q2"},
	} {
		bots, messages := slices.Clone(testBots), slices.Clone(c.messages)
		bots[0].AskerContextOnly = c.askerOnly
		for i := range messages {
			messages[i].Seq = uint64(i + 1)
		}
		load := func(seq uint64) room.Event { return messages[seq-1] }
		p := prompt{conversation: newTranscript(&bots[0], bots, c.room, messages).conversation(&messages[c.trigger-1], load)}
		if built, _ := p.build(1000); render(built) != c.want {
			t.Errorf("%s: the prompt is %q, want %q", name, render(built), c.want)
		}
	}
}

func TestPromptFitsItsBudget(t *testing.T) {
	p := prompt{system: "system", conversation: conversation{asked: "question"}}
	for i := range 100 {
		p.history = append(p.history, llm.Message{Role: []string{"user", "assistant"}[i%2], Content: strings.Repeat("word ", 20)})
	}
	p.history[99].Content = "newest"
	for _, source := range []string{"a.md", "b.md", "a.md", "c.md"} {
		p.hits = append(p.hits, admin.KnowledgeHit{Source: source, Text: strings.Repeat("字", 100)})
	}
	for budget, wantSources := range map[int]int{300: 1, 650: 2, 800: 2, 2000: 3} {
		messages, sources := p.build(budget)
		size, n := llm.Request{Messages: messages}.EstimateTokens(), len(messages)
		if size > budget || size < budget-70 || len(sources) != wantSources {
			t.Errorf("budget %d: %d tokens with the sources %v", budget, size, sources)
		}
		if messages[1].Role != "user" || messages[n-2].Content != "newest" || messages[n-1].Content != "question" || !strings.Contains(messages[0].Content, "[1] a.md") {
			t.Errorf("budget %d: the prompt is %s", budget, render(messages))
		}
	}
	p.exchange = []llm.Message{{Role: "assistant"}, {Role: "tool", Content: strings.Repeat("字", 5000)}}
	messages, _ := p.build(2000)
	if result := messages[len(messages)-1].Content; (llm.Request{Messages: messages}).EstimateTokens() > 2000 || !strings.HasSuffix(result, cutMark) || !utf8.ValidString(result) {
		t.Errorf("a long tool result was cut to %d bytes", len(result))
	}
}

func TestRecordFitsStreamData(t *testing.T) {
	var r record
	for range maxToolCalls - 1 {
		r.Tools = append(r.Tools, callRecord{Arguments: strings.Repeat("\x01", 4000), Status: statusDone, Result: strings.Repeat("字", 5000)})
	}
	pending := callRecord{Arguments: strings.Repeat("x", 4000), Status: statusAwaiting, After: 7}
	r.Tools = append(r.Tools, pending)
	data := r.encode()
	if got := decodeRecord(data).Tools; len(data) > room.StreamExtraBytes || len(got) != maxToolCalls || got[maxToolCalls-1] != pending || len(r.Tools[0].Result) != 15000 {
		t.Errorf("the data has %d bytes and %d calls", len(data), len(got))
	}
}

func TestInlineJSON(t *testing.T) {
	if got, want := inlineJSON("{\n\"a\":\"`x`\u202e\x1b字\"}"), `{ "a":"\u0060x\u0060\u202e\u001b字"}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestHistoryIsNotStoredInAnyJSONLayout(t *testing.T) {
	const indented = "{\n  \"messages\": [\"text\"]\n}"
	for _, c := range []struct {
		name, result string
		stored       bool
	}{
		{"chat_read_history", `{"messages":["text"]}`, false},
		{"chat_read_history", indented, false},
		{"chat_read_history", ` [ {"content":"text"} ]`, false},
		{strings.Repeat("x", maxCallNameBytes), indented, false},
		{"chat_read_history", "[forbidden] not a member", true},
		{"stock", indented, true},
	} {
		data := record{Tools: []callRecord{{Name: c.name, Status: statusDone, Result: c.result}}}.encode()
		if got := decodeRecord(data).Tools[0].Result; (got == c.result) != c.stored {
			t.Errorf("%s: %q is stored as %q", c.name, c.result, got)
		}
	}
}
