package llm_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/starling-im/starling/internal/feature/bot/llm"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
)

var question = llm.Request{Model: "m", Messages: []llm.Message{{Role: "user", Content: "What is a starling?"}}}

func clientOf(h http.HandlerFunc) *llm.Client {
	return &llm.Client{BaseURL: llmtest.URL, HTTP: &http.Client{Transport: llmtest.Transport(h)}}
}

func responding(status int, body string) *llm.Client {
	return clientOf(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	})
}

// chat asks the question, and checks that the deltas add up to the result.
func chat(t *testing.T, c *llm.Client) (llm.Result, error) {
	t.Helper()
	var text, reasoning strings.Builder
	result, err := c.Chat(t.Context(), question, func(a, b string) error {
		if a+b == "" || !utf8.ValidString(a) || !utf8.ValidString(b) {
			t.Errorf("got the delta %q, %q", a, b)
		}
		text.WriteString(a)
		reasoning.WriteString(b)
		return nil
	})
	if result.Text != text.String() || result.Reasoning != reasoning.String() {
		t.Errorf("the deltas add up to %q and %q, but the result is %+v", &text, &reasoning, result)
	}
	return result, err
}

func kindOf(err error) llm.Kind {
	if e, ok := errors.AsType[*llm.Error](err); ok {
		return e.Kind
	}
	return 0
}

func deltas(objects ...string) (events string) {
	for _, o := range objects {
		events += `data: {"choices":[{"finish_reason":null,"delta":` + o + "}]}\n\n"
	}
	return events
}

func finish(reason string) string {
	return `data: {"choices":[{"finish_reason":"` + reason + `","delta":{}}]}` + "\n\n"
}

const done = "data: [DONE]\n\n"

var hi = deltas(`{"content":"Hi"}`)

func TestChatFormats(t *testing.T) {
	for name, tt := range map[string]struct{ body, text, reasoning string }{
		"null content first":    {deltas(`{"role":"assistant","content":null}`) + hi + finish("stop") + done, "Hi", ""},
		"reasoning_content":     {deltas(`{"reasoning_content":"Hm"}`) + hi + done, "Hi", "Hm"},
		"reasoning":             {deltas(`{"reasoning":"Hm"}`) + hi + done, "Hi", "Hm"},
		"both reasoning fields": {deltas(`{"reasoning":"Hm","reasoning_content":"Hm"}`) + hi + done, "Hi", "Hm"},
		"keep-alive comments":   {strings.Repeat(": keep-alive\n\n", 1000) + hi + done, "Hi", ""},
		"other fields":          {"\ufeffevent: message\nid: 1\nretry: 5\ndata:\n\n" + hi + done, "Hi", ""},
		"CRLF":                  {strings.ReplaceAll(hi+done, "\n", "\r\n"), "Hi", ""},
		"no blank lines":        {strings.NewReplacer("\n\n", "\n", "data: ", "data:").Replace(hi + hi + done), "HiHi", ""},
		"event of two lines":    {"data: {\"choices\":\ndata: [{\"delta\":{\"content\":\"Hi\"}}]}\n\n" + done, "Hi", ""},
		"no end marker":         {hi + finish("stop"), "Hi", ""},
		"content parts":         {deltas(`{"content":[{"type":"text","text":"Hi"}]}`) + done, "Hi", ""},
		"refusal":               {deltas(`{"content":null,"refusal":"No"}`) + done, "No", ""},
		"invalid UTF-8":         {deltas("{\"content\":\"a\xe9\"}") + done, "a\ufffd", ""},
		"null error":            {`data: {"error":null,"choices":[{"delta":{"content":"Hi"}}]}` + "\n\n" + done, "Hi", ""},
		"not streamed":          {"\n\n" + `{"choices":[{"message":{"content":"<think>Hm</think>Hi"},"finish_reason":"stop"}]}`, "Hi", "Hm"},
	} {
		got, err := chat(t, responding(200, tt.body))
		if err != nil || got.Text != tt.text || got.Reasoning != tt.reasoning || got.FinishReason != llm.FinishStop {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}

func TestChatMalformed(t *testing.T) {
	large := strings.Repeat("x", 1<<19)
	for name, tt := range map[string]struct {
		body, detail string
		kind         llm.Kind
	}{
		"HTML":             {"\n<!doctype html><p>Welcome", "web page", llm.BadRequest},
		"other JSON":       {`{"status":"ok"}`, "not a chat completion", llm.BadRequest},
		"empty":            {"", "empty", llm.Server},
		"plain text":       {"It works", "ended before", llm.Server},
		"cut off":          {hi, "ended before", llm.Server},
		"invalid JSON":     {hi + "data: {\"cho\n\n" + done, "invalid JSON", llm.Server},
		"error event":      {hi + `data: {"error":{"message":"GPU on fire"}}` + "\n\n" + done, "GPU on fire", llm.Server},
		"error with code":  {`data: {"error":{"code":429,"message":"slow down"}}` + "\n\n", "slow down", llm.RateLimited},
		"error field":      {`error: {"code":400,"message":"exceeds the available context size"}` + "\n\n", "context size", llm.ContextOverflow},
		"error object":     {`{"object":"error","message":"no","code":400}`, "no", llm.BadRequest},
		"error as a cause": {hi + finish("error") + done, `"error"`, llm.Server},
		"long line":        {"data: " + large + large, "event has more than", llm.Server},
		"long event":       {strings.Repeat("data: "+large+"\n", 3), "event has more than", llm.Server},
		"long answer":      {strings.Repeat(deltas(`{"content":"`+large+`"}`), 3) + done, "answer has more than", llm.Server},
		"long JSON":        {`{"a":"` + large + large + `"}`, "response has more than", llm.Server},
		"many tool calls":  {strings.Repeat(deltas(`{"tool_calls":[{"function":{"name":"a","arguments":"{}"}}]}`), 65) + done, "64 tool calls", llm.Server},
	} {
		got, err := chat(t, responding(200, tt.body))
		if kindOf(err) != tt.kind || !strings.Contains(llm.Describe(err), tt.detail) || got.FinishReason != "" || got.ToolCalls != nil {
			t.Errorf("%s: got %.200v, %#v", name, got, err)
		}
	}
}

func TestThinkTagsSplitAnywhere(t *testing.T) {
	for _, tt := range []struct{ output, text, reasoning string }{
		{"\n<think>\n1 <2 </t 鸟</think>\n\nA <think> tag", "A <think> tag", "1 <2 </t 鸟"},
		{"<think>\n\n</think>\n\nHi", "Hi", ""},
		{"<think>never closed </thi", "", "never closed </thi"},
		{"<thing> is", "<thing> is", ""},
		{"<thi", "<thi", ""},
		{"Use <think>x</think>", "Use <think>x</think>", ""},
	} {
		runes := []rune(tt.output)
		splits := [][]string{strings.Split(tt.output, "")}
		for i := range runes {
			splits = append(splits, []string{string(runes[:i]), string(runes[i:])})
		}
		for _, pieces := range splits {
			s := new(llmtest.Server)
			s.Enqueue(llmtest.Reply{Deltas: pieces})
			if got, err := chat(t, s.Client()); err != nil || got.Text != tt.text || got.Reasoning != tt.reasoning {
				t.Errorf("%q: got %+v, %v", pieces, got, err)
			}
		}
	}
}

func TestToolCalls(t *testing.T) {
	piece := func(head, function string) string {
		return deltas(`{"tool_calls":[{` + head + `"function":{` + function + `}}]}`)
	}
	const a, b = `"name":"f","arguments":"{\"a\":1}"`, `"name":"f","arguments":"{\"b\":2}"`
	for name, body := range map[string]string{
		"interleaved": piece(`"index":0,"id":"1",`, `"name":"f","arguments":"{\"a\""`) + piece(`"index":1,"id":"2",`, `"name":"f"`) +
			piece(`"index":0,`, `"arguments":":1}"`) + piece(`"index":1,"id":"",`, `"arguments":"{\"b\":2}"`),
		"no index":      piece(`"id":"1",`, `"name":"f","arguments":"{\"a\""`) + piece("", `"arguments":":1}"`) + piece(`"id":"2",`, b),
		"same index":    piece(`"index":0,"id":"1",`, a) + piece(`"index":0,"id":"2",`, b),
		"no ID":         piece("", a) + piece("", b),
		"same ID":       piece(`"index":0,"id":"1",`, a) + piece(`"index":1,"id":"1",`, b),
		"repeated name": piece(`"index":0,`, `"name":"f","arguments":"{\"a\""`) + piece(`"index":0,`, `"name":"f","arguments":":1}"`) + piece(`"index":1,`, b),
		"objects":       piece(`"id":"1",`, `"name":"f","arguments":{"a":1}`) + piece(`"id":"2",`, `"name":"f","arguments":{"b":2}`),
	} {
		got, err := chat(t, responding(200, body+finish("stop")+done))
		if err != nil || len(got.ToolCalls) != 2 || got.FinishReason != llm.FinishToolCalls {
			t.Fatalf("%s: got %+v, %v", name, got, err)
		}
		x, y := got.ToolCalls[0], got.ToolCalls[1]
		if x.Name+x.Arguments+y.Name+y.Arguments != `f{"a":1}f{"b":2}` || x.ID == "" || y.ID == "" || x.ID == y.ID {
			t.Errorf("%s: got %+v", name, got.ToolCalls)
		}
	}
	if got, _ := chat(t, responding(200, piece(`"id":"1",`, `"name":"f"`)+done)); fmt.Sprint(got.ToolCalls) != "[{1 f {}}]" {
		t.Errorf("without arguments: got %+v", got)
	}
	if got, _ := chat(t, responding(200, piece("", `"name":"f","arguments":"{"`)+finish("length")+done)); got.ToolCalls != nil || got.FinishReason != llm.FinishLength {
		t.Errorf("cut off: got %+v", got)
	}
}

func TestUsage(t *testing.T) {
	calls := []llm.ToolCall{{ID: "1", Name: "f", Arguments: `{"鸟":1}`}}
	for name, tt := range map[string]struct {
		reply llmtest.Reply
		want  llm.Result
	}{
		"reported": {
			llmtest.Reply{Reasoning: "Let me see", Text: "A bird.", ToolCalls: calls, InputTokens: 70, OutputTokens: 30},
			llm.Result{Reasoning: "Let me see", Text: "A bird.", ToolCalls: calls, FinishReason: "tool_calls", InputTokens: 70, OutputTokens: 30},
		},
		"missing": {llmtest.Reply{Text: "A bird: 椋鸟", NoUsage: true}, llm.Result{Text: "A bird: 椋鸟", FinishReason: "stop", InputTokens: 9, OutputTokens: 4, Estimated: true}},
		"failed":  {llmtest.Reply{Text: "A bird.", ToolCalls: calls, End: llmtest.Fail}, llm.Result{Text: "A bird.", InputTokens: 9, OutputTokens: 6, Estimated: true}},
		"refused": {llmtest.Overloaded, llm.Result{}},
	} {
		s := new(llmtest.Server)
		s.Enqueue(tt.reply)
		if got, _ := chat(t, s.Client()); !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}

func TestTimeouts(t *testing.T) {
	for name, tt := range map[string]struct {
		reply llmtest.Reply
		took  time.Duration
		kind  llm.Kind
	}{
		"no response":           {llmtest.Reply{Status: 500, Delay: time.Hour}, time.Minute, llm.Timeout},
		"only keep-alives":      {llmtest.Reply{End: llmtest.Stall}, time.Minute, llm.Timeout},
		"silence":               {llmtest.Reply{Text: "a b", Pace: time.Second, End: llmtest.Stall}, 13 * time.Second, llm.Timeout},
		"slow but never silent": {llmtest.Reply{Reasoning: "a b", Text: "c d", Delay: 59 * time.Second, Pace: 11 * time.Second}, 92 * time.Second, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := new(llmtest.Server)
			s.Enqueue(tt.reply)
			c, start := s.Client(), time.Now()
			c.FirstTokenTimeout, c.SilenceTimeout = time.Minute, 12*time.Second
			_, err := chat(t, c)
			if synctest.Wait(); kindOf(err) != tt.kind || time.Since(start) != tt.took || s.Active() != 0 {
				t.Errorf("%s: got %v after %v, with %d active requests", name, err, time.Since(start), s.Active())
			}
		})
	}
}

func TestServerKeepsFinishedResponseOpen(t *testing.T) {
	for _, end := range []string{finish("stop"), done} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			got, err := chat(t, clientOf(func(w http.ResponseWriter, r *http.Request) {
				_, _ = io.WriteString(w, hi+end)
				<-r.Context().Done()
			}))
			if err != nil || got.Text != "Hi" || time.Since(start) > 2*time.Second {
				t.Errorf("%q: got %+v, %v after %v", end, got, err, time.Since(start))
			}
		})
	}
}

func TestStoppingClosesTheRequest(t *testing.T) {
	stop := errors.New("stop")
	for _, byContext := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := new(llmtest.Server)
			s.Enqueue(llmtest.Reply{Text: "a b c", Pace: time.Second})
			ctx, cancel := context.WithCancelCause(t.Context())
			defer cancel(nil)
			got, err := s.Client().Chat(ctx, question, func(string, string) error {
				if byContext {
					cancel(stop)
					return nil
				}
				return stop
			})
			if synctest.Wait(); err != stop || got.Text != "a " || got.InputTokens == 0 || s.Cancelled() != 1 {
				t.Errorf("by context %v: got %+v, %v, with %d cancelled", byContext, got, err, s.Cancelled())
			}
		})
	}
}
