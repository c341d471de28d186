package llm

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"maps"
	"strings"
)

// object is a JSON object.
type object = map[string]any

// chatBody returns the body of POST /chat/completions in a dialect.
func (c *Client) chatBody(r Request, d dialect) object {
	body := object{"model": r.Model, "messages": chatMessages(r.Messages, c.modelKey(r.Model), d), "stream": true}
	if !d.has(omit("stream_options")) {
		body["stream_options"] = object{"include_usage": true}
	}
	if r.Temperature != nil && !d.has(omitTemperature(*r.Temperature)) {
		body["temperature"] = *r.Temperature
	}
	if r.MaxTokens > 0 {
		name := "max_tokens"
		if d.has(renameMaxTokens) {
			name = "max_completion_tokens"
		}
		body[name] = min(r.MaxTokens, cmp.Or(d.maxOutput, r.MaxTokens))
	}
	if len(r.Tools) > 0 {
		if body["tools"] = chatTools(r.Tools, d); d.has(noReasoningWithTools) {
			body["reasoning_effort"] = "none"
		}
	}
	for name, value := range c.Fields {
		needsTools := name == "tool_choice" || name == "parallel_tool_calls"
		if body[name] = value; string(value) == "null" || needsTools && len(r.Tools) == 0 {
			delete(body, name)
		}
	}
	return body
}

func chatTools(tools []Tool, d dialect) (out []object) {
	for _, t := range tools {
		schema := PortableSchema(t.Parameters)
		if d.has(basicSchemas) {
			schema = basicSchema(schema)
		}
		function := object{"name": t.Name, "parameters": schema}
		if t.Description != "" {
			function["description"] = t.Description
		}
		out = append(out, object{"type": "function", "function": function})
	}
	return out
}

func chatMessages(messages []Message, model modelKey, d dialect) (out []object) {
	ids := map[string]string{} // from the caller's IDs of tool calls to the model's own
	for _, m := range messages {
		if o := m.Original; o != nil && (o.model != model || len(o.calls) != len(m.ToolCalls)) {
			m.Original = nil // another model would not understand it
		}
		message := object{"role": m.Role, "content": chatContent(m)}
		if m.Name != "" {
			message["name"] = safeName(m.Name)
		}
		if m.ToolCallID != "" {
			message["tool_call_id"] = cmp.Or(ids[m.ToolCallID], m.ToolCallID)
		}
		if m.Original != nil {
			d.copyAccepted(message, m.Original.fields)
		}
		if len(m.ToolCalls) > 0 {
			message["tool_calls"] = chatCalls(m, ids, d)
		}
		if m.Role == "assistant" && d.has(fillReasoning) && message["reasoning_content"] == nil {
			message["reasoning_content"] = "(omitted)"
		}
		out = append(out, message)
	}
	// llama.cpp would continue a trailing assistant message, and repeat it in its answer.
	if n := len(messages); n > 0 && messages[n-1].Role == "assistant" {
		out = append(out, object{"role": "user", "content": "Continue."})
	}
	return out
}

// chatContent returns a string, or a list of parts if the message has images.
func chatContent(m Message) any {
	if len(m.Images) == 0 {
		return m.Content
	}
	var parts []object
	if m.Content != "" {
		parts = append(parts, object{"type": "text", "text": m.Content})
	}
	for _, image := range m.Images {
		url := "data:" + image.MediaType + ";base64," + base64.StdEncoding.EncodeToString(image.Data)
		parts = append(parts, object{"type": "image_url", "image_url": object{"url": url}})
	}
	return parts
}

// chatCalls returns the tool calls of a message, and adds their IDs to ids.
func chatCalls(m Message, ids map[string]string, d dialect) (out []object) {
	for i, call := range m.ToolCalls {
		if !json.Valid([]byte(call.Arguments)) {
			call.Arguments = "{}" // servers parse them for the chat template, and fail the request
		}
		encoded, function := object{}, object{"name": call.Name, "arguments": call.Arguments}
		if ids[call.ID] = call.ID; m.Original != nil {
			original := m.Original.calls[i]
			ids[call.ID] = original.id
			d.copyAccepted(encoded, original.fields)
			d.copyAccepted(function, original.functionFields)
		}
		maps.Copy(encoded, object{"id": ids[call.ID], "type": "function", "function": function})
		if i == 0 && d.has(fillSignature) && encoded["extra_content"] == nil { // only the first of parallel calls is signed
			encoded["extra_content"] = object{"google": object{"thought_signature": "skip_thought_signature_validator"}}
		}
		out = append(out, encoded)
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
