// Package llm is a client for OpenAI-compatible model servers: streamed chat completions,
// embeddings and the list of models. It hides the differences between OpenAI, DeepSeek,
// Gemini, Ollama, vLLM and llama.cpp, and bounds the time and memory that a server can take.
// It never repeats a request that a server has accepted: retries are the caller's decision.
package llm

import (
	"encoding/json"
	"net/http"
	"time"
	"unicode/utf8"
)

// Limits on a server's responses. See docs/reference/limits.md.
const (
	// DefaultFirstTokenTimeout is long because a local server may have to load its model.
	DefaultFirstTokenTimeout = 2 * time.Minute
	// DefaultSilenceTimeout bounds the pause between two tokens.
	DefaultSilenceTimeout = 30 * time.Second

	maxEventBytes  = 1 << 20  // one event of a stream, or an answer that is not streamed
	maxOutputBytes = 1 << 20  // text, reasoning and tool calls of one answer
	maxToolCalls   = 64       // in one answer
	maxJSONBytes   = 16 << 20 // a batch of embeddings, or the list of models
	maxErrorBytes  = 16 << 10 // read of an error response
	maxRetryAfter  = time.Hour
)

// Client calls one model server. It is safe for concurrent use and holds no state.
type Client struct {
	// BaseURL is the API's root, such as http://localhost:8080/v1. The "/v1" may be left out.
	BaseURL string
	// Key is sent as a bearer token unless it is empty.
	Key string
	// HTTP makes the requests; nil = http.DefaultClient.
	HTTP *http.Client
	// FirstTokenTimeout bounds the wait for an answer's first token, a batch of embeddings or
	// the list of models. SilenceTimeout bounds the wait for each later token. Keep-alive
	// comments extend neither. Zero selects the default.
	FirstTokenTimeout, SilenceTimeout time.Duration
}

// Message is one turn of a conversation.
type Message struct {
	// Role is "system", "user", "assistant" or "tool". Reasoning is sent only together with
	// ToolCalls. ToolCallID names the call that a "tool" message answers.
	Role, Content, Name, Reasoning, ToolCallID string
	ToolCalls                                  []ToolCall
}

// ToolCall is a model's request to call a tool. Arguments should be a JSON object, but a
// model can produce any text. ID is unique within one Result.
type ToolCall struct{ ID, Name, Arguments string }

// Tool describes a function that the model may call. Parameters is a JSON Schema.
type Tool struct {
	Name, Description string
	Parameters        json.RawMessage
}

// Request asks for the next message of a conversation.
type Request struct {
	Model       string
	Messages    []Message
	Tools       []Tool
	MaxTokens   int      // 0 = the server's default
	Temperature *float64 // nil = the server's default
}

// Values of Result.FinishReason. Others, such as "content_filter", are passed on.
const (
	FinishStop      = "stop"
	FinishLength    = "length"
	FinishToolCalls = "tool_calls"
)

// Result is a model's answer, or the part of it that arrived before an error.
type Result struct {
	Text, Reasoning string
	// ToolCalls is empty if the answer failed or was cut off.
	ToolCalls                 []ToolCall
	FinishReason              string
	InputTokens, OutputTokens int
	// Estimated is set if the server reported no usage and EstimateTokens was used.
	Estimated bool
}

// EstimateTokens estimates a text's length in tokens without knowing the model: four ASCII
// characters, two of another alphabet, or one CJK character count as one token.
func EstimateTokens(text string) int {
	quarters := 0
	for _, r := range text {
		switch {
		case r < utf8.RuneSelf:
			quarters++
		case r < 0x800:
			quarters += 2
		default:
			quarters += 4
		}
	}
	return (quarters + 3) / 4
}

// messageTokens is roughly what a chat template adds to each message.
const messageTokens = 4

// EstimateTokens estimates the size of the prompt, including the tools' descriptions.
func (r Request) EstimateTokens() int {
	n := 0
	for _, m := range r.Messages {
		n += messageTokens + EstimateTokens(m.Content)
		for _, call := range m.ToolCalls {
			n += EstimateTokens(call.Name) + EstimateTokens(call.Arguments)
		}
	}
	for _, t := range r.Tools {
		n += EstimateTokens(t.Name) + EstimateTokens(t.Description) + EstimateTokens(string(t.Parameters))
	}
	return n
}
