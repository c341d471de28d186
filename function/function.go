// Package function is for writing Starling functions in Go.
//
// Register handlers in an init function, since main never runs:
//
//	func init() {
//		function.OnMessage(func(ctx *function.Context, m function.Message) error {
//			if m.Content != "/ping" {
//				return nil
//			}
//			return ctx.Send("pong", nil)
//		})
//	}
//
//	func main() {}
//
// Then build a WASI reactor and deploy it:
//
//	GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared -o ping.wasm .
//	edge-node functions deploy APP ping ping.wasm
//
// An instance handles one call at a time, and may be replaced between any two: keep what must
// last in the state. Standard output and error go to the function's log. The package also compiles
// for other systems, where the methods of Context fail.
package function

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// Message is an event of a room. Before a send it has no ID and Seq yet.
type Message struct {
	ID          string `json:"id"`
	Kind        string `json:"kind"`
	App         string `json:"app"`
	Room        string `json:"room"`
	Seq         uint64 `json:"seq"`
	Epoch       uint64 `json:"epoch"`
	Time        int64  `json:"ts_ms"` // Unix milliseconds
	User        string `json:"user"`
	ClientMsgID string `json:"client_msg_id"`
	Type        string `json:"type"`
	Content     string `json:"content"`
	// Gone reports that the content was removed.
	Gone bool `json:"gone"`
	// Detail is the same as in a webhook's event.
	Detail json.RawMessage `json:"detail"`
}

// Verdict is the result of a check before a send. The zero value allows the message.
type Verdict struct{ fields map[string]string }

// Allow lets a message pass unchanged.
func Allow() Verdict { return Verdict{} }

// Reject refuses a message. Its sender sees the reason.
func Reject(reason string) Verdict {
	return Verdict{map[string]string{"action": "reject", "reason": reason}}
}

// Rewrite replaces the content of a message.
func Rewrite(content string) Verdict {
	return Verdict{map[string]string{"action": "rewrite", "content": content}}
}

// Schedule says when OnSchedule's handler runs, and for which room.
type Schedule struct {
	Cron     string `json:"cron"`
	Timezone string `json:"timezone,omitempty"` // an IANA name; the default is UTC
	Room     string `json:"room"`
}

// Tick is one due time of a schedule.
type Tick struct {
	Schedule
	Time int64 `json:"ts_ms"` // Unix milliseconds
}

// Tool describes OnTool's handler to a bot's model.
type Tool struct {
	Description string `json:"description"`
	// Parameters is the JSON Schema of the arguments.
	Parameters json.RawMessage `json:"parameters,omitempty"`
	// ReadOnly tools run without the user's approval.
	ReadOnly bool `json:"readOnly,omitempty"`
}

// BeforeSend registers the check of each message before it is stored. Of its context, only Log,
// Secret and Fetch work.
func BeforeSend(handler func(*Context, Message) (Verdict, error)) {
	register("beforeSend", func(ctx *Context, m Message) (map[string]string, error) {
		verdict, err := handler(ctx, m)
		return verdict.fields, err
	})
}

// OnMessage registers the handler of new messages.
func OnMessage(handler func(*Context, Message) error) { register("onMessage", withoutResult(handler)) }

// OnEvent registers the handler of all events.
func OnEvent(handler func(*Context, Message) error) { register("onEvent", withoutResult(handler)) }

// OnSchedule registers the handler of one or more schedules.
func OnSchedule(handler func(*Context, Tick) error, schedules ...Schedule) {
	description.Schedule = schedules
	register("onSchedule", withoutResult(handler))
}

// OnCall registers the handler of calls from clients and the API. Input and result are converted from and to JSON.
func OnCall[In, Out any](handler func(*Context, In) (Out, error)) { register("onCall", handler) }

// OnTool registers the handler of a bot's tool calls. Arguments and result are converted from and to JSON.
func OnTool[In, Out any](tool Tool, handler func(*Context, In) (Out, error)) {
	description.Tool = &tool
	register("onTool", handler)
}

var (
	handlers    = map[string]func(*Context, []byte) ([]byte, error){}
	description struct {
		Exports  []string   `json:"exports"`
		Schedule []Schedule `json:"schedule,omitempty"`
		Tool     *Tool      `json:"tool,omitempty"`
	}
)

func withoutResult[In any](handler func(*Context, In) error) func(*Context, In) (any, error) {
	return func(ctx *Context, in In) (any, error) { return nil, handler(ctx, in) }
}

func register[In, Out any](name string, handler func(*Context, In) (Out, error)) {
	if handlers[name] != nil {
		panic("function: " + name + " is registered twice")
	}
	handlers[name] = func(ctx *Context, input []byte) ([]byte, error) {
		var in In
		if err := decode(input, &in); err != nil {
			return nil, fmt.Errorf("the input of %s: %w", name, err)
		}
		out, err := handler(ctx, in)
		if err != nil {
			return nil, err
		}
		return json.Marshal(out)
	}
}

// handle answers one call of the host.
func handle(name string, input, callContext []byte) ([]byte, error) {
	if name == "describe" {
		description.Exports = slices.Sorted(maps.Keys(handlers))
		return json.Marshal(description)
	}
	handler := handlers[name]
	if handler == nil {
		return nil, fmt.Errorf("the function does not export %s", name)
	}
	ctx := new(Context)
	if err := decode(callContext, ctx); err != nil {
		return nil, err
	}
	return handler(ctx, input)
}

// decode leaves value unchanged if data is empty.
func decode(data []byte, value any) error {
	if len(data) == 0 {
		return nil
	}
	return json.Unmarshal(data, value)
}
