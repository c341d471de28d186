package llmtest

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"

	"github.com/starling-im/starling/internal/feature/bot/llm"
)

type requestBody struct {
	Model    string
	Messages []struct {
		Role, Content, Name string
		Reasoning           string `json:"reasoning_content"`
		ToolCallID          string `json:"tool_call_id"`
		ToolCalls           []struct {
			ID       string
			Function struct{ Name, Arguments string }
		} `json:"tool_calls"`
	}
	Tools         []struct{ Function llm.Tool }
	MaxTokens     int `json:"max_tokens"`
	Temperature   *float64
	StreamOptions struct {
		IncludeUsage bool `json:"include_usage"`
	} `json:"stream_options"`
}

func parseRequest(r *http.Request) (request Request, wantsUsage bool, err error) {
	request.Host, request.Key = r.Host, strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
	if request.Body, err = io.ReadAll(r.Body); err != nil {
		return request, false, err
	}
	var body requestBody
	if err := json.Unmarshal(request.Body, &body); err != nil {
		return request, false, err
	}
	request.Model, request.MaxTokens, request.Temperature = body.Model, body.MaxTokens, body.Temperature
	for _, m := range body.Messages {
		message := llm.Message{Role: m.Role, Content: m.Content, Name: m.Name, Reasoning: m.Reasoning, ToolCallID: m.ToolCallID}
		for _, call := range m.ToolCalls {
			message.ToolCalls = append(message.ToolCalls, llm.ToolCall{ID: call.ID, Name: call.Function.Name, Arguments: call.Function.Arguments})
		}
		request.Messages = append(request.Messages, message)
	}
	for _, t := range body.Tools {
		request.Tools = append(request.Tools, t.Function)
	}
	return request, body.StreamOptions.IncludeUsage, nil
}
