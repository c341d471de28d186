package chatai

import (
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
)

// history numbers messages of the form "user text" from 1. "bot>N text" answers message N.
func history(room string, lines ...string) (events []client.Event) {
	for i, line := range lines {
		user, text, _ := strings.Cut(line, " ")
		e := client.Event{Room: room, Seq: uint64(i + 1), User: user, Kind: client.KindMessage, Content: text, Detail: &client.Detail{}}
		if n, ok := strings.CutPrefix(user, "bot>"); ok {
			e.User, e.Detail.ReplyTo, e.Detail.Stream = "bot", uint64(n[0]-'0'), &client.StreamInfo{State: client.StreamDone}
		}
		if strings.HasPrefix(text, "@bot") {
			e.Detail.Mentions = []string{"bot"}
		}
		if e.Removed = text == "gone"; text == "failed" {
			e.Detail.Stream.State = client.StreamFailed
		}
		events = append(events, e)
	}
	return events
}

func TestContext(t *testing.T) {
	direct := client.DirectRoom("ann", "bot")
	for _, c := range []struct {
		name            string
		events          []client.Event
		messages, bytes int
		want            string
	}{
		{"answers follow questions", history(direct, "ann a", "ann b", "bot>1 A", "bot>2 B", "ann c"), 9, 99, "user:a|assistant:A|user:b|assistant:B|user:c"},
		{"names in a group", history("team", "bob hi", "ann @bot a"), 9, 99, "user:bob: hi|user:ann: @bot a"},
		{"omitted", history(direct, "ann gone", "ann a", "bot>2 failed", "ann /stop", "ann b"), 9, 99, "user:a|user:b"},
		{"regenerate twice", history(direct, "ann a", "bot>1 A", "ann /regenerate", "bot>3 B", "ann /regenerate"), 9, 99, "user:a"},
		{"after regenerate", history(direct, "ann a", "bot>1 A", "ann /regenerate", "bot>3 B", "ann b"), 9, 99, "user:a|assistant:B|user:b"},
		{"regenerate in a group", history("team", "ann @bot a", "bot>1 A", "bob @bot b", "bot>3 B", "ann @bot /regenerate"), 9, 99, "user:ann: @bot a"},
		{"nothing to regenerate", history("team", "bob hi", "ann @bot /regenerate"), 9, 99, ""},
		{"message limit", history(direct, "ann a", "bot>1 A", "ann b"), 2, 99, "assistant:A|user:b"},
		{"the question always fits", history(direct, "ann a", "ann long"), 9, 2, "user:long"},
	} {
		var got []string
		for _, m := range fit(dialogue(c.events, "bot"), nil, "bot", c.messages, c.bytes) {
			got = append(got, m.Role+":"+m.Content)
		}
		if strings.Join(got, "|") != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestImportedMessagesAreNoTriggers(t *testing.T) {
	e := history("team", "ann @bot hi")[0]
	if !mayTrigger(e, "bot") {
		t.Error("a mention is no trigger")
	}
	if e.Detail.Sent = time.Unix(1700000000, 0); mayTrigger(e, "bot") {
		t.Error("an imported mention is a trigger")
	}
}

func TestInvalidOptions(t *testing.T) {
	for want, o := range map[string]Options{"MaxHops": {MaxHops: -1}, "201": {ContextMessages: 201}, "1m0s": {Takeover: time.Minute}} {
		if err := Run(t.Context(), nil, nil, o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want an error with %q", o, err, want)
		}
	}
}
