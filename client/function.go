package client

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/starling-im/starling/wire"
)

// FunctionCall is a request to run the onCall handler of one of the app's server-side functions.
// Pass it to [Client.CallFunction].
type FunctionCall struct {
	// Room holds the state of the call and receives its messages.
	Room     string
	Function string
	// Input is encoded as JSON, of at most 32 KiB.
	Input any
	// ID makes the call's effects happen once, however often it is tried (default: a UUIDv7).
	// Set it to repeat a call safely after ctx has ended or the program has restarted.
	ID string
	// ActAs calls for another user, which the token must allow.
	ActAs string
}

// CallFunction calls a function and decodes its JSON result into output, unless that is nil.
// It retries with the same ID until ctx ends. If the app has used up a daily quota of
// functions, it returns ErrRateLimited without waiting.
func (c *Client) CallFunction(ctx context.Context, call FunctionCall, output any) error {
	var input strings.Builder
	encoder := json.NewEncoder(&input)
	encoder.SetEscapeHTML(false) // escapes would count against the limit
	if err := encoder.Encode(call.Input); err != nil {
		return fmt.Errorf("client: cannot encode the input of function %q: %w", call.Function, err)
	}
	if call.ID == "" {
		call.ID = newID()
	}
	answer, err := c.Query(ctx, "functions.call", call.Room, call.Function, call.ID, strings.TrimSpace(input.String()), call.ActAs)
	if err != nil || output == nil {
		return err
	}
	if err := json.Unmarshal(answer, &struct{ Output any }{output}); err != nil {
		return fmt.Errorf("client: cannot decode the result of function %q: %w", call.Function, err)
	}
	return nil
}

// overFunctionQuota reports whether an error lasts until the next UTC day.
func overFunctionQuota(err error) bool {
	return strings.HasPrefix(wire.AsError(err).Quota, "function_")
}
