package llm_test

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/internal/feature/bot/llm"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
)

func TestMessageReturnsAsItCame(t *testing.T) {
	var sent struct{ Messages json.RawMessage }
	c := clientOf(func(w http.ResponseWriter, r *http.Request) {
		if err := json.NewDecoder(r.Body).Decode(&sent); err != nil {
			t.Error(err)
		}
		_, _ = io.WriteString(w, deltas(
			`{"role":"assistant","refusal":null,"reasoning":"ha","channel":"analysis","seal":"x","blocks":[{"index":0,"type":"t","text":"a"}]}`,
			`{"reasoning":"ha","channel":"analysis","seal":"x","notes":"1","blocks":[{"index":0,"type":"t","text":"b","signature":"s"},{"index":1,"data":"d"}]}`,
			`{"content":"<think>hm</think>","notes":"2"}`, `{"content":"Wait."}`,
			`{"tool_calls":[{"index":0,"id":"own","function":{"name":"f","arguments":"{","hint":1}}]}`,
			`{"tool_calls":[{"index":0,"function":{"arguments":"}"},"extra":{"n":12345678901234567891}}]}`)+done)
	})
	request := llm.Request{Model: "m", Tools: []llm.Tool{{Name: "f"}}}
	result, err := c.Chat(t.Context(), request, nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Messages = []llm.Message{result.Message(), {Role: "tool", ToolCallID: "renamed", Content: "3"}}
	request.Messages[0].ToolCalls[0].ID = "renamed"
	for model, want := range map[string]string{
		"m": `[{"blocks":[{"index":0,"signature":"s","text":"ab","type":"t"},{"data":"d","index":1}],"channel":"analysis",` +
			`"content":"\u003cthink\u003ehm\u003c/think\u003eWait.","notes":"12","reasoning":"haha","role":"assistant","seal":"x",` +
			`"tool_calls":[{"extra":{"n":12345678901234567891},"function":{"arguments":"{}","hint":1,"name":"f"},"id":"own","type":"function"}]},` +
			`{"content":"3","role":"tool","tool_call_id":"own"}]`,
		"fallback": `[{"content":"Wait.","role":"assistant","tool_calls":[{"function":{"arguments":"{}","name":"f"},"id":"renamed","type":"function"}]},` +
			`{"content":"3","role":"tool","tool_call_id":"renamed"}]`,
	} {
		request.Model = model
		if _, err := c.Chat(t.Context(), request, nil); err != nil || string(sent.Messages) != want {
			t.Errorf("%s got %s, %v\nwant %s", model, sent.Messages, err, want)
		}
	}
}

// After a failover, a model gets tool calls without their Original.
func TestDialectsTakeRestoredCallsAndReportWindows(t *testing.T) {
	request := llm.Request{Model: llmtest.Model, Tools: []llm.Tool{{Name: "f"}}, Messages: []llm.Message{
		{Role: "assistant", ToolCalls: []llm.ToolCall{{ID: "c", Name: "f"}}}, {Role: "tool", ToolCallID: "c"},
	}}
	for _, d := range llmtest.Dialects {
		c := (&llmtest.Server{Dialect: d, Window: 4096}).Client()
		c.Memory = new(llm.Memory)
		if _, err := c.Chat(t.Context(), request, nil); err != nil {
			t.Errorf("%s: %s", d.Name, llm.Describe(err))
		}
		if c.DiscoverWindow(t.Context(), llmtest.Model); (c.Window(llmtest.Model) == 4096) != d.ReportsWindow() {
			t.Errorf("%s: the window is %d", d.Name, c.Window(llmtest.Model))
		}
	}
}

func TestMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &llmtest.Server{Dialect: llmtest.DialectOf("Anthropic")}
		c, request := s.Client(), llm.Request{Model: "m", Temperature: new(0.5)}
		c.Memory = new(llm.Memory)
		for _, step := range []struct {
			name     string
			change   func()
			requests int
			fails    bool
		}{
			{"a change that does not help", func() { s.Enqueue(llmtest.Reply{Status: 400}) }, 2, true},
			{"is not remembered", func() {}, 2, false},
			{"one that helps is", func() {}, 1, false},
			{"another model", func() { request.Model = "n" }, 2, false},
			{"another app", func() { c.Scope = "shop" }, 2, false},
			{"a deleted app", func() { c.Memory.Forget("shop") }, 2, false},
			{"an hour later", func() { <-time.After(time.Hour) }, 2, false},
			{"the operator's field stays", func() { c.Fields = map[string]json.RawMessage{"temperature": []byte("1")} }, 1, true},
			{"null removes a field", func() { c.Fields["temperature"] = []byte("null") }, 1, false},
		} {
			step.change()
			before := len(s.Requests())
			if _, err := c.Chat(t.Context(), request, nil); (err != nil) != step.fails || len(s.Requests())-before != step.requests {
				t.Errorf("%s: got %v after %d requests", step.name, err, len(s.Requests())-before)
			}
		}
	})
}

func TestWordings(t *testing.T) {
	for message, want := range map[string]llm.Error{
		"Context size has been exceeded.":                                     {Status: 500, Kind: llm.Server},
		"no worker with a maximum context length is 4096 available":           {Status: 503, Kind: llm.Server},
		"the input length exceeds the context length":                         {Status: 500, Kind: llm.ContextOverflow},
		"Request too large for m on tokens per min (TPM): Limit 30000":        {Status: 429, Kind: llm.ContextOverflow, Window: 30000},
		"rate_limit: Request too large for m on tokens per minute: Limit 600": {Status: 413, Kind: llm.ContextOverflow, Window: 600},
		"input length and `max_tokens` exceed context limit: 9 + 8 > 2000":    {Status: 400, Kind: llm.ContextOverflow, Window: 2000},
		"maximum context length is 1 tokens":                                  {Status: 400, Kind: llm.ContextOverflow},
		"Too many requests for this context window. Retry in 1m2.5s.":         {Status: 429, Kind: llm.RateLimited, RetryAfter: 62500 * time.Millisecond},
		"image input is not supported - hint":                                 {Status: 500, Kind: llm.NoImages},
		"image_url is only supported by certain models.":                      {Status: 400, Kind: llm.NoImages},
		"unknown variant `image_url`, expected `text`":                        {Status: 400, Kind: llm.NoImages},
		"this model is missing data required for image input":                 {Status: 500, Kind: llm.NoImages},
		"m is not a multimodal model":                                         {Status: 400, Kind: llm.NoImages},
		"No endpoints found that support image input":                         {Status: 404, Kind: llm.NoImages},
		"messages[1].content must be a string":                                {Status: 400, Kind: llm.NoImages},
	} {
		_, err := chat(t, responding(want.Status, message))
		want.Detail = message
		if e, ok := errors.AsType[*llm.Error](err); !ok || *e != want {
			t.Errorf("got %#v, want %#v", err, want)
		}
	}
}

func TestBilledTokens(t *testing.T) {
	for report, want := range map[string][2]int{
		`"usage":{"prompt_tokens":20,"completion_tokens":5,"total_tokens":1025}`: {20, 1005},
		`"usage":{"prompt_tokens":20,"completion_tokens":5,"total_tokens":7}`:    {20, 5},
		`"usage":{"total_tokens":30}`:                                            {30, 0},
		`"x_groq":{"usage":{"prompt_tokens":20,"completion_tokens":5}}`:          {20, 5},
	} {
		got, err := chat(t, responding(200, hi+"data: {"+report+"}\n\ndata: {\"usage\":{}}\n\n"+done))
		if err != nil || [2]int{got.InputTokens, got.OutputTokens} != want {
			t.Errorf("%s: got %+v, %v", report, got, err)
		}
	}
}

func TestClosingThinkTagAlone(t *testing.T) {
	for output, want := range map[string]string{
		"Hm. </think>\n\nYes.":   "Yes.",
		"Hm.\n</think>Yes.":      "Yes.",
		"It ends at </think>.":   "It ends at </think>.",
		"```\n</think>\n```":     "```\n</think>\n```",
		"A <think>\n</think>\nB": "A <think>\n</think>\nB",
	} {
		s := new(llmtest.Server)
		s.Enqueue(llmtest.Reply{Text: output})
		got, err := s.Client().Chat(t.Context(), question, nil)
		if err != nil || got.Text != want || got.Revised != (want != output) || got.Revised != (got.Reasoning == "Hm.") {
			t.Errorf("%q: got %+v, %v", output, got, err)
		}
	}
}

func TestImagesAreSentAsParts(t *testing.T) {
	s := new(llmtest.Server)
	messages := []llm.Message{{Role: "user", Content: "What is it?", Images: []llm.Image{{MediaType: "image/png", Data: []byte{0, 255}}}}}
	if _, err := s.Client().Chat(t.Context(), llm.Request{Messages: messages}, nil); err != nil || !reflect.DeepEqual(s.Requests()[0].Messages, messages) {
		t.Errorf("the server got %+v, %v", s.Requests(), err)
	}
}

func TestHeadersStayWithTheirServer(t *testing.T) {
	c := clientOf(func(w http.ResponseWriter, r *http.Request) {
		if r.Host == "other.test" {
			t.Errorf("another server got %v", r.Header)
		}
		w.Header().Set("Location", "https://other.test/v1")
		http.Error(w, "moved for "+strings.Fields(r.Header.Get("X-Auth"))[1], http.StatusTemporaryRedirect)
	})
	c.Headers = map[string]string{"X-Auth": "Token sk-secret"}
	if _, err := chat(t, c); err == nil || !strings.HasSuffix(llm.Describe(err), "moved for [key]") {
		t.Errorf("got %#v", err)
	}
}

func TestPortableSchema(t *testing.T) {
	for schema, want := range map[string]string{
		`{"properties":{"b":{}, "a":{}}}`:                                  `{"properties":{"b":{}, "a":{}}}`,
		`{"properties":{"type":{"type":["null","array"]}}}`:                `{"properties":{"type":{"type":"array"}}}`,
		`{"properties":{"a":{"type":["string","null"]}},"required":["a"]}`: `{"properties":{"a":{"anyOf":[{"type":"string"},{"type":"null"}]}},"required":["a"]}`,
		`{"type":["string","array"],"items":{"type":["number"]}}`:          `{"anyOf":[{"type":"string"},{"items":{"type":"number"},"type":"array"}]}`,
		`{"default":{"type":["a","b"]},"required":[{}],"type":[]}`:         `{"default":{"type":["a","b"]},"required":[{}],"type":[]}`,
	} {
		if got := llm.PortableSchema([]byte(schema)); string(got) != want {
			t.Errorf("%s becomes %s, want %s", schema, got, want)
		}
	}
}

func TestRefusedSchemaIsReduced(t *testing.T) {
	for schema, want := range map[string]string{
		`{"$schema":"s","properties":{"title":{"description":"Size.","exclusiveMinimum":0}}}`:          `{"properties":{"title":{"description":"Size. (exclusiveMinimum: 0)"}}}`,
		`{"items":{"oneOf":[{"const":"a"},true]}}`:                                                     `{"items":{"anyOf":[{"description":"(const: \"a\")"},{}]}}`,
		`{"$defs":{"a":{"type":"string"}},"items":{"allOf":[{"$ref":"#/$defs/a"}]}}`:                   `{"items":{"type":"string"}}`,
		`{"$defs":{"a":{"type":"object","properties":{"b":{"$ref":"#/$defs/a"}}}},"$ref":"#/$defs/a"}`: `{"properties":{"b":{"type":"object"}},"type":"object"}`,
	} {
		var sent []string
		c := clientOf(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			if sent = append(sent, string(body)); len(sent) == 1 {
				http.Error(w, `Unknown name "const" at 'tools[0].function_declarations[0].parameters': Cannot find field.`, http.StatusBadRequest)
				return
			}
			_, _ = io.WriteString(w, hi+done)
		})
		_, err := c.Chat(t.Context(), llm.Request{Tools: []llm.Tool{{Name: "f", Parameters: []byte(schema)}}}, nil)
		if err != nil || !strings.Contains(sent[0], schema) || !strings.Contains(sent[1], `"parameters":`+want) {
			t.Errorf("sent %s, %v; want %s", sent, err, want)
		}
	}
}
