package function

import (
	"encoding/json"
	"fmt"
)

// Context describes the running call, and reaches the node. Changes of the state and sent
// messages take effect together and once, if the handler returns no error.
type Context struct {
	App      string `json:"app"`
	Function string `json:"function"`
	Room     string `json:"room"`
	User     string `json:"user"`
	// IdempotencyKey stays the same if the call is repeated.
	IdempotencyKey string `json:"idempotencyKey"`
}

// SendOptions are the optional parts of a message.
type SendOptions struct {
	Type     string   `json:"type,omitempty"`
	Room     string   `json:"room,omitempty"` // the default is the room of the call
	ReplyTo  uint64   `json:"replyTo,omitempty"`
	Thread   uint64   `json:"thread,omitempty"`
	Mentions []string `json:"mentions,omitempty"`
	Silent   bool     `json:"silent,omitempty"`
}

// Request is an HTTP request to one of the function's listed hosts.
type Request struct {
	URL     string            `json:"url"`
	Method  string            `json:"method,omitempty"` // the default is GET
	Headers map[string]string `json:"headers,omitempty"`
	Body    string            `json:"body,omitempty"`
}

// Response is an HTTP response. The names of its headers are in lower case.
type Response struct {
	Status  int               `json:"status"`
	Headers map[string]string `json:"headers"`
	Body    string            `json:"body"`
}

type object = map[string]any

// Get reads a key of the function's state in this room into value, and reports whether it is set.
func (*Context) Get(key string, value any) (found bool, err error) {
	result, err := ask[struct{ Value json.RawMessage }]("state.get", object{"key": key})
	if err != nil || result.Value == nil {
		return false, err
	}
	return true, json.Unmarshal(result.Value, value)
}

// Set stores a value in the state, as JSON.
func (*Context) Set(key string, value any) error {
	return tell("state.set", object{"key": key, "value": value})
}

// Delete removes a key from the state.
func (*Context) Delete(key string) error { return tell("state.delete", object{"key": key}) }

// Keys returns the keys of the state that have a prefix, sorted.
func (*Context) Keys(prefix string) ([]string, error) {
	result, err := ask[struct{ Keys []string }]("state.keys", object{"prefix": prefix})
	return result.Keys, err
}

// Send sends a message. options may be nil.
func (*Context) Send(content string, options *SendOptions) error {
	return tell("send", struct {
		Content string `json:"content"`
		*SendOptions
	}{content, options})
}

// History returns up to limit messages before a sequence number, oldest first. Zeros select the
// default limit and the newest messages.
func (*Context) History(limit int, before uint64) ([]Message, error) {
	result, err := ask[struct{ Messages []Message }]("history", object{"limit": limit, "before": before})
	return result.Messages, err
}

// Fetch makes an HTTP request. It may be repeated if the call is.
func (*Context) Fetch(request Request) (Response, error) { return ask[Response]("fetch", request) }

// Secret returns one of the function's secrets.
func (*Context) Secret(name string) (string, error) {
	result, err := ask[struct{ Value string }]("secret", object{"name": name})
	return result.Value, err
}

// Log adds a line to the function's log. It formats like fmt.Printf.
func (*Context) Log(format string, args ...any) {
	_ = tell("log", object{"level": "info", "text": fmt.Sprintf(format, args...)}) // a failure could only be logged
}

func tell(op string, args any) error {
	_, err := ask[any](op, args)
	return err
}

func ask[Result any](op string, args any) (result Result, err error) {
	data, err := json.Marshal(args)
	if err != nil {
		return result, fmt.Errorf("%s: %w", op, err)
	}
	if data, err = callHost(op, data); err == nil {
		err = decode(data, &result)
	}
	return result, err
}
