// Package opstool defines the tools with which a language model inspects a cluster, for
// edge-node doctor --ai and for an operator's MCP client.
//
// Each tool calls one fixed operation that changes nothing, and whose result has no message
// text, room names, URLs of hooks, log lines or secrets. Keep it so when you add one: the
// results go to a third party.
package opstool

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
)

// MaxListBytes limits the JSON size of the list in a result, to spare a model's context.
const MaxListBytes = 12 << 10

// A Tool is a read-only query.
type Tool struct {
	Name, Title, Description string
	// Parameters is the JSON Schema of the arguments.
	Parameters json.RawMessage

	run func(context.Context, admin.Caller, []byte) (any, error)
}

// define returns a tool whose arguments are decoded into A. properties is that part of its schema.
func define[A any](name, title, description, properties string, run func(context.Context, admin.Caller, A) (any, error)) Tool {
	return Tool{
		Name: name, Title: title, Description: description,
		Parameters: json.RawMessage(`{"type":"object","properties":{` + properties + `},"additionalProperties":false}`),
		run: func(ctx context.Context, c admin.Caller, arguments []byte) (any, error) {
			var args A
			decoder := json.NewDecoder(bytes.NewReader(arguments))
			decoder.DisallowUnknownFields()
			if err := decoder.Decode(&args); err != nil {
				return nil, fmt.Errorf("invalid arguments for %s: %.200s", name, err)
			}
			return run(ctx, c, args)
		},
	}
}

// All returns all tools.
func All() []Tool { return slices.Clone(tools) }

// Call runs a tool with an operator's caller, and returns a JSON object.
func Call(ctx context.Context, c admin.Caller, name, arguments string) (json.RawMessage, error) {
	var names []string
	for _, t := range tools {
		if names = append(names, t.Name); t.Name != name {
			continue
		}
		result, err := t.run(ctx, c, []byte(cmp.Or(strings.TrimSpace(arguments), "{}")))
		if err != nil {
			return nil, err
		}
		return json.Marshal(result)
	}
	return nil, fmt.Errorf("unknown tool %.64q: nothing can be changed here, and the tools are %s", name, strings.Join(names, ", "))
}

// fit returns the rows that fit into MaxListBytes, and the number of the others.
func fit[T any](rows []T) (kept []T, omitted int) {
	left := MaxListBytes
	for i, row := range rows {
		text, err := json.Marshal(row)
		if left -= len(text) + 1; err != nil || left < 0 {
			return rows[:i], len(rows) - i
		}
	}
	return append([]T{}, rows...), 0
}

// listResult returns a result that has a list under a name. cut says that the list is already incomplete.
func listResult[T any](name string, rows []T, cut bool) map[string]any {
	kept, omitted := fit(rows)
	result := map[string]any{name: kept}
	if cut || omitted > 0 {
		result["incomplete"] = true
	}
	return result
}
