package llm

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// maxInlinedRefs limits the references that are expanded in one schema, because nested ones multiply.
const maxInlinedRefs = 32

// basicSchema reduces a schema to the keywords that Gemini knows. Other constraints move into the
// descriptions, where the model still reads them.
func basicSchema(schema json.RawMessage) json.RawMessage {
	r := schemaReducer{root: decodeObject(schema)}
	out, _ := json.Marshal(r.reduce(r.root, nil)) // it was decoded from JSON
	return out
}

type schemaReducer struct {
	root    object
	inlined int
}

// reduce returns the basic form of a schema, which lies within the targets of refs.
func (r *schemaReducer) reduce(value any, refs []string) object {
	schema, _ := value.(object)
	out, notes := object{}, ""
	if ref, ok := schema["$ref"].(string); ok {
		out = r.inline(ref, refs)
	} else if all, _ := schema["allOf"].([]any); len(all) == 1 {
		out, schema = r.reduce(all[0], refs), without(maps.Clone(schema), "allOf")
	}
	for _, keyword := range slices.Sorted(maps.Keys(schema)) {
		switch value := schema[keyword]; keyword {
		case "$ref", "$defs", "definitions", "$schema", "$id", "$comment", "title":
		case "type", "description", "enum", "required", "nullable", "minimum", "maximum", "minItems", "maxItems":
			out[keyword] = value
		case "items":
			out[keyword] = r.reduce(value, refs)
		case "properties":
			named, _ := value.(object)
			properties := object{}
			for _, name := range slices.Sorted(maps.Keys(named)) {
				properties[name] = r.reduce(named[name], refs)
			}
			out[keyword] = properties
		case "anyOf", "oneOf":
			list, _ := value.([]any)
			branches := make([]object, len(list))
			for i, branch := range list {
				branches[i] = r.reduce(branch, refs)
			}
			out["anyOf"] = branches
		default:
			text, _ := json.Marshal(value)
			notes += fmt.Sprintf(" (%s: %s)", keyword, text)
		}
	}
	if description, _ := out["description"].(string); notes != "" {
		out["description"] = strings.TrimSpace(description + notes)
	}
	return out
}

// inline returns the target of a reference. One that is recursive or beyond the limit keeps only its type.
func (r *schemaReducer) inline(ref string, refs []string) object {
	target := r.root
	for _, name := range strings.Split(ref, "/")[1:] {
		target, _ = target[name].(object)
	}
	if target != nil && r.inlined < maxInlinedRefs && !slices.Contains(refs, ref) {
		r.inlined++
		return r.reduce(target, append(refs, ref))
	}
	if kind, ok := target["type"].(string); ok {
		return object{"type": kind}
	}
	return object{}
}
