package llm

import (
	"encoding/json"
	"net/http"
	"strings"
)

// chatRequest is the body of POST /chat/completions.
type chatRequest struct {
	Model               string          `json:"model"`
	Messages            []chatMessage   `json:"messages"`
	Tools               []chatTool      `json:"tools,omitempty"`
	MaxTokens           int             `json:"max_tokens,omitempty"`
	MaxCompletionTokens int             `json:"max_completion_tokens,omitempty"`
	Temperature         *float64        `json:"temperature,omitempty"`
	Stream              bool            `json:"stream"`
	StreamOptions       map[string]bool `json:"stream_options,omitempty"`
}

type chatMessage struct {
	Role       string     `json:"role"`
	Content    string     `json:"content"`
	Name       string     `json:"name,omitempty"`
	Reasoning  string     `json:"reasoning_content,omitempty"`
	ToolCallID string     `json:"tool_call_id,omitempty"`
	ToolCalls  []chatTool `json:"tool_calls,omitempty"`
}

// chatTool is a tool's description, or a call to it.
type chatTool struct {
	ID       string       `json:"id,omitempty"`
	Type     string       `json:"type"`
	Function chatFunction `json:"function"`
}

type chatFunction struct {
	Name        string          `json:"name"`
	Description string          `json:"description,omitempty"`
	Parameters  json.RawMessage `json:"parameters,omitempty"`
	Arguments   string          `json:"arguments,omitempty"`
}

func newChatRequest(r Request) *chatRequest {
	body := &chatRequest{
		Model: r.Model, MaxTokens: r.MaxTokens, Temperature: r.Temperature,
		Stream: true, StreamOptions: map[string]bool{"include_usage": true},
	}
	for _, m := range r.Messages {
		body.Messages = append(body.Messages, newChatMessage(m))
	}
	// llama.cpp would continue a trailing assistant message, and repeat it in its answer.
	if n := len(r.Messages); n > 0 && r.Messages[n-1].Role == "assistant" {
		body.Messages = append(body.Messages, chatMessage{Role: "user", Content: "Continue."})
	}
	for _, t := range r.Tools {
		if len(t.Parameters) == 0 {
			t.Parameters = json.RawMessage(`{"type":"object","properties":{}}`)
		}
		body.Tools = append(body.Tools, chatTool{Type: "function", Function: chatFunction{Name: t.Name, Description: t.Description, Parameters: t.Parameters}})
	}
	return body
}

func newChatMessage(m Message) chatMessage {
	out := chatMessage{Role: m.Role, Content: m.Content, Name: safeName(m.Name), ToolCallID: m.ToolCallID}
	for _, call := range m.ToolCalls {
		out.Reasoning = m.Reasoning // DeepSeek requires it with tool calls
		if !json.Valid([]byte(call.Arguments)) {
			call.Arguments = "{}" // servers parse them for the chat template, and fail the request
		}
		out.ToolCalls = append(out.ToolCalls, chatTool{ID: call.ID, Type: "function", Function: chatFunction{Name: call.Name, Arguments: call.Arguments}})
	}
	return out
}

// safeName fits a user ID to the strictest rule for participants' names: [a-zA-Z0-9_-]{1,64}.
func safeName(name string) string {
	name = strings.Map(func(r rune) rune {
		if r == '-' || r >= '0' && r <= '9' || r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' {
			return r
		}
		return '_'
	}, name)
	return name[:min(len(name), 64)]
}

// adapt changes an optional parameter that the server has rejected, and reports whether it
// did. Each change can happen only once.
func (r *chatRequest) adapt(e *Error) bool {
	if e.Kind != BadRequest || e.Status != http.StatusBadRequest && e.Status != http.StatusUnprocessableEntity {
		return false
	}
	message := strings.ToLower(e.Detail)
	switch {
	case r.MaxTokens != 0 && strings.Contains(message, "max_completion_tokens"): // OpenAI's reasoning models
		r.MaxTokens, r.MaxCompletionTokens = 0, r.MaxTokens
	case r.Temperature != nil && strings.Contains(message, "temperature") && strings.Contains(message, "unsupported"):
		r.Temperature = nil
	case r.StreamOptions != nil && strings.Contains(message, "stream_options"):
		r.StreamOptions = nil
	default:
		return false
	}
	return true
}
