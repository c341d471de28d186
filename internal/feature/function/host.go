package function

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/journal"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Limits of one function's state in one room. A host call beyond them throws.
const (
	maxStateKeys     = 1000
	maxStateKeyBytes = 256
	maxStateBytes    = 128 << 10 // of keys and JSON values together
)

// Limits of one run. A run that exceeds them is stopped.
const (
	maxSends     = 10
	maxLogLines  = 100
	maxLogBytes  = 32 << 10
	maxHistories = 10
)

const (
	// defaultHistory and maxHistory are the messages that one history call returns, and
	// maxHistoryBytes limits their stored size.
	defaultHistory, maxHistory, maxHistoryBytes = 20, 100, 256 << 10
	// maxHistoryPages limits the reads of one history call in a room that has few messages among its events.
	maxHistoryPages = 8
	// minSecretBytes is the length from which secrets are removed from logs and errors.
	minSecretBytes = 6
)

type none struct{}

// hostCalls has the handlers of host calls, by name.
var hostCalls = map[string]hostCall{
	"log": decoded((*run).hostLog), "secret": decoded((*run).secret), "fetch": decoded((*run).fetch),
	"state.get": decoded((*run).stateGet), "state.set": decoded((*run).stateSet), "state.delete": decoded((*run).stateDelete),
	"state.keys": decoded((*run).stateKeys), "send": decoded((*run).send), "history": decoded((*run).history),
}

type hostCall func(r *run, ctx context.Context, args []byte) (any, error)

func decoded[A, R any](handle func(*run, context.Context, A) (R, error)) hostCall {
	return func(r *run, ctx context.Context, text []byte) (any, error) {
		var args A
		if err := json.Unmarshal(text, &args); err != nil {
			if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && wrong.Field != "" {
				return nil, fmt.Errorf("%s cannot be this %.40s", wrong.Field, wrong.Value)
			}
			return nil, errors.New("the arguments must be a JSON object")
		}
		return handle(r, ctx, args)
	}
}

// host is the run's sandbox.Host.
func (r *run) host(ctx context.Context, op string, args []byte) ([]byte, error) {
	handle := hostCalls[op]
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case handle == nil:
		return nil, fmt.Errorf("unknown host call %.40q", op)
	case r.export == admin.ExportBeforeSend && op != "log" && op != "secret" && op != "fetch":
		return nil, fmt.Errorf("%s is not available in beforeSend, which runs again when a send is retried: use onMessage", op)
	case r.readOnly != "" && (op == "state.set" || op == "state.delete" || op == "send"):
		return nil, fmt.Errorf("%s is not available in %s", op, r.readOnly)
	}
	result, err := handle(r, ctx, args)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", op, err)
	}
	return json.Marshal(result)
}

func (r *run) hostLog(_ context.Context, a struct{ Level, Text string }) (none, error) {
	r.used.logLines++
	if r.used.logBytes += min(len(a.Text), maxLineBytes); r.used.logLines > maxLogLines || r.used.logBytes > maxLogBytes {
		return none{}, r.abort(r.fail("the function logged more than the limit of %d lines or %d bytes in one run", maxLogLines, maxLogBytes))
	}
	if a.Level != "debug" && a.Level != "warn" && a.Level != "error" {
		a.Level = "info"
	}
	r.log(a.Level, r.redact(a.Text))
	return none{}, nil
}

func (r *run) log(level, text string) {
	r.s.logs.add(r.room.id.App, logEntry(r.s, r.fn.Name, r.fn.Version, r.export, r.room.id.Room, level, text))
}

// redact removes the function's secrets from a text that others may read.
func (r *run) redact(text string) string {
	for _, secret := range r.fn.Secrets {
		if len(secret) >= minSecretBytes {
			text = strings.ReplaceAll(text, secret, "[secret]")
		}
	}
	return text
}

func (r *run) secret(_ context.Context, a struct{ Name string }) (map[string]string, error) {
	value, ok := r.fn.Secrets[a.Name]
	if !ok {
		return nil, fmt.Errorf("function %q has no secret %.100q", r.fn.Name, a.Name)
	}
	return map[string]string{"value": value}, nil
}

// entry is the arguments and the result of the calls on one key.
type entry struct {
	Key   string          `json:"key,omitempty"`
	Value json.RawMessage `json:"value,omitempty"`
}

func (r *run) stateGet(_ context.Context, a entry) (entry, error) {
	return entry{Value: r.values[a.Key]}, nil
}

func (r *run) stateKeys(_ context.Context, a struct{ Prefix string }) (map[string][]string, error) {
	keys := []string{}
	for key := range r.values {
		if strings.HasPrefix(key, a.Prefix) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return map[string][]string{"keys": keys}, nil
}

func (r *run) stateSet(_ context.Context, a entry) (none, error) {
	var value bytes.Buffer
	switch {
	case a.Key == "" || len(a.Key) > maxStateKeyBytes:
		return none{}, fmt.Errorf("the key has %d bytes: must have 1 to %d", len(a.Key), maxStateKeyBytes)
	case !utf8.Valid(a.Value) || json.Compact(&value, a.Value) != nil:
		return none{}, fmt.Errorf("the value of %q must be JSON in UTF-8: to remove a key, use state.delete", a.Key)
	}
	r.ownValues()
	size := r.stateBytes + len(a.Key) + value.Len()
	if old, exists := r.values[a.Key]; exists {
		size -= len(a.Key) + len(old)
	} else if len(r.values) >= maxStateKeys {
		return none{}, fmt.Errorf("the state has %d keys, which is the limit for a function in one room", maxStateKeys)
	}
	if size > maxStateBytes {
		return none{}, fmt.Errorf("the state would have %d bytes, and the limit for a function in one room is %d", size, maxStateBytes)
	}
	r.values[a.Key], r.stateBytes = value.Bytes(), size
	return none{}, nil
}

func (r *run) stateDelete(_ context.Context, a entry) (none, error) {
	if old, exists := r.values[a.Key]; exists {
		r.ownValues()
		delete(r.values, a.Key)
		r.stateBytes -= len(a.Key) + len(old)
	}
	return none{}, nil
}

// ownValues copies the state before its first change, so that a failed run leaves none.
func (r *run) ownValues() {
	if r.ownsValues {
		return
	}
	own := make(map[string]json.RawMessage, len(r.values)+1)
	maps.Copy(own, r.values)
	for key, value := range own {
		r.stateBytes += len(key) + len(value)
	}
	r.values, r.ownsValues = own, true
}

type sendArgs struct {
	Content, Type, Room string
	ReplyTo, Thread     uint64
	Mentions            []string
	Silent              bool
}

func (r *run) send(_ context.Context, a sendArgs) (none, error) {
	if len(r.sends) == maxSends {
		return none{}, r.abort(r.fail("the function sent more than the limit of %d messages in one run", maxSends))
	}
	m := journal.Message{
		ID: messageID(r.hops+1, r.key, len(r.sends)), Room: cmp.Or(a.Room, r.room.id.Room), Type: a.Type, Content: a.Content,
		ReplyTo: a.ReplyTo, Thread: a.Thread, Mentions: a.Mentions, Silent: a.Silent, Subject: r.subject,
	}
	if err := commandOf(r.room.id.App, r.fn.author(), m).Validate(); err != nil {
		return none{}, err
	}
	if !isPublic(m.Room) {
		return none{}, fmt.Errorf("functions cannot send to room %q", m.Room)
	}
	r.sends = append(r.sends, m)
	return none{}, nil
}

type historyArgs struct {
	Limit  int
	Before uint64
}

func (r *run) history(_ context.Context, a historyArgs) (map[string][]message, error) {
	if r.used.histories++; r.used.histories > maxHistories {
		return nil, r.abort(r.fail("the function read the history more than the limit of %d times in one run", maxHistories))
	}
	limit := cmp.Or(a.Limit, defaultHistory)
	if limit < 0 || limit > maxHistory {
		return nil, fmt.Errorf("the limit is %d: must be 1 to %d", limit, maxHistory)
	}
	messages := []message{}
	err := r.s.read(r.room, func(v view) {
		epoch, size := room.Epoch(v.store, v.id), 0
		for page := 0; page < maxHistoryPages && len(messages) < limit && size < maxHistoryBytes/2; page++ {
			events, first := v.messages(room.Range{Before: a.Before, Newest: true, Limit: limit - len(messages)})
			for _, e := range slices.Backward(events) {
				messages, size = append(messages, messageOf(v.id, epoch, e)), size+len(e.Content)
			}
			if a.Before = first; first <= v.state.Cut+1 {
				break
			}
		}
	})
	if err != nil {
		return nil, r.abort(wire.AsError(err)) // not the function's fault
	}
	slices.Reverse(messages)
	return map[string][]message{"messages": messages}, nil
}
